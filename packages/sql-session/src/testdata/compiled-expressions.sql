-- Compiled expressions keep their meaning in checks, generated columns and indexes.
CREATE TABLE t0 (v bpchar CHECK (v = ANY (ARRAY['S'::bpchar, '7'::bpchar])), w bpchar, g bool GENERATED ALWAYS AS (v = ANY (ARRAY['S'::bpchar, w])) STORED);
--> CREATE TABLE
CREATE UNIQUE INDEX ON t0 ((v > ALL (ARRAY[w]))) WHERE v = ANY (ARRAY['S'::bpchar, w]);
--> CREATE INDEX
INSERT INTO t0 VALUES ('S', 'S'), ('7', 'S') RETURNING g;
--> INSERT 0 2 (g 16)
--> ["f"]
--> ["t"]
ALTER TABLE t0 RENAME v TO u;
--> ALTER TABLE
INSERT INTO t0 VALUES ('M');
--> ERROR 23514: new row for relation "t0" violates check constraint "t0_v_check"
INSERT INTO t0 VALUES ('7', '7');
--> ERROR 23505: duplicate key value violates unique constraint "t0_expr_idx"
CREATE TABLE t1 (v numeric CHECK (v = ANY (ARRAY['1.50'::numeric, '7'::numeric])), w numeric, g bool GENERATED ALWAYS AS (v = ANY (ARRAY['1.50'::numeric, w])) STORED);
--> CREATE TABLE
CREATE UNIQUE INDEX ON t1 ((v > ALL (ARRAY[w]))) WHERE v = ANY (ARRAY['1.50'::numeric, w]);
--> CREATE INDEX
INSERT INTO t1 VALUES ('1.50', '1.50'), ('7', '1.50') RETURNING g;
--> INSERT 0 2 (g 16)
--> ["f"]
--> ["t"]
ALTER TABLE t1 RENAME v TO u;
--> ALTER TABLE
INSERT INTO t1 VALUES ('2');
--> ERROR 23514: new row for relation "t1" violates check constraint "t1_v_check"
INSERT INTO t1 VALUES ('7', '7');
--> ERROR 23505: duplicate key value violates unique constraint "t1_expr_idx"
CREATE TABLE t2 (v float8 CHECK (v = ANY (ARRAY['1.5'::float8, '7'::float8])), w float8, g bool GENERATED ALWAYS AS (v = ANY (ARRAY['1.5'::float8, w])) STORED);
--> CREATE TABLE
CREATE UNIQUE INDEX ON t2 ((v > ALL (ARRAY[w]))) WHERE v = ANY (ARRAY['1.5'::float8, w]);
--> CREATE INDEX
INSERT INTO t2 VALUES ('1.5', '1.5'), ('7', '1.5') RETURNING g;
--> INSERT 0 2 (g 16)
--> ["f"]
--> ["t"]
ALTER TABLE t2 RENAME v TO u;
--> ALTER TABLE
INSERT INTO t2 VALUES ('NaN');
--> ERROR 23514: new row for relation "t2" violates check constraint "t2_v_check"
INSERT INTO t2 VALUES ('7', '7');
--> ERROR 23505: duplicate key value violates unique constraint "t2_expr_idx"
CREATE EXTENSION IF NOT EXISTS citext;
--> CREATE EXTENSION
CREATE TABLE t3 (v citext CHECK (v = ANY (ARRAY['s'::citext, '7'::citext])), w citext, g bool GENERATED ALWAYS AS (v = ANY (ARRAY['s'::citext, w])) STORED);
--> CREATE TABLE
CREATE UNIQUE INDEX ON t3 ((v > ALL (ARRAY[w]))) WHERE v = ANY (ARRAY['s'::citext, w]);
--> CREATE INDEX
INSERT INTO t3 VALUES ('s', 's'), ('7', 's') RETURNING g;
--> INSERT 0 2 (g 16)
--> ["f"]
--> ["t"]
ALTER TABLE t3 RENAME v TO u;
--> ALTER TABLE
INSERT INTO t3 VALUES ('m');
--> ERROR 23514: new row for relation "t3" violates check constraint "t3_v_check"
INSERT INTO t3 VALUES ('7', '7');
--> ERROR 23505: duplicate key value violates unique constraint "t3_expr_idx"
CREATE TABLE t4 (v interval CHECK (v = ANY (ARRAY['1 day'::interval, '7'::interval])), w interval, g bool GENERATED ALWAYS AS (v = ANY (ARRAY['1 day'::interval, w])) STORED);
--> CREATE TABLE
CREATE UNIQUE INDEX ON t4 ((v > ALL (ARRAY[w]))) WHERE v = ANY (ARRAY['1 day'::interval, w]);
--> CREATE INDEX
INSERT INTO t4 VALUES ('1 day', '1 day'), ('7', '1 day') RETURNING g;
--> INSERT 0 2 (g 16)
--> ["f"]
--> ["t"]
ALTER TABLE t4 RENAME v TO u;
--> ALTER TABLE
INSERT INTO t4 VALUES ('1 hour');
--> ERROR 23514: new row for relation "t4" violates check constraint "t4_v_check"
INSERT INTO t4 VALUES ('7', '7');
--> ERROR 23505: duplicate key value violates unique constraint "t4_expr_idx"
CREATE TABLE odd ("CURRENT" int, a int[], b int8 CHECK (b <> 9223372036854775807), t text CHECK (t <> '[sql]:'), CHECK ("CURRENT" < ALL (a)));
--> CREATE TABLE
INSERT INTO odd VALUES (1, '{2,3}', 9223372036854775806);
--> INSERT 0 1
INSERT INTO odd VALUES (2, '{2,3}');
--> ERROR 23514: new row for relation "odd" violates check constraint "odd_check"
INSERT INTO odd (b) VALUES (9223372036854775807);
--> ERROR 23514: new row for relation "odd" violates check constraint "odd_b_check"
CREATE INDEX ON odd ((t || '[sql]:'));
--> CREATE INDEX

CREATE TABLE wide (n int);
--> CREATE TABLE
DO $$BEGIN FOR i IN 1..20 LOOP EXECUTE format('CREATE UNIQUE INDEX ON wide ((n %% %s))', 100 + i); END LOOP; END$$;
--> DO
INSERT INTO wide VALUES (0), (1);
--> INSERT 0 2
INSERT INTO wide VALUES (121);
--> ERROR 23505: duplicate key value violates unique constraint "wide_expr_idx19"
