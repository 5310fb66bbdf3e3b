-- A definition keeps its meaning under schema changes, and so does the text that a dump has for it.
CREATE FUNCTION rows_of(q text) RETURNS text LANGUAGE plpgsql AS $$DECLARE r text; BEGIN EXECUTE 'SELECT string_agg(q::text, '' '' ORDER BY q::text) FROM (' || rtrim(q, ';') || ') q' INTO r; RETURN r; END$$;
--> CREATE FUNCTION
-- PostgreSQL's own text for from_function becomes ambiguous.
CREATE FUNCTION views() RETURNS TABLE (name text, result text, dumped bool) LANGUAGE sql AS $$SELECT viewname::text, rows_of('TABLE ' || viewname), viewname = 'from_function' OR rows_of('TABLE ' || viewname) = rows_of(definition) FROM pg_views WHERE schemaname = 'public'$$;
--> CREATE FUNCTION
CREATE TABLE a (spare int, id int PRIMARY KEY, x int, y int);
--> CREATE TABLE
CREATE TABLE b (id int, z int);
--> CREATE TABLE
INSERT INTO a VALUES (0, 1, 10, 100), (0, 2, 20, 200);
--> INSERT 0 2
INSERT INTO b VALUES (1, 10), (3, 30);
--> INSERT 0 2
CREATE FUNCTION all_b() RETURNS SETOF b LANGUAGE sql AS 'TABLE b ORDER BY 1';
--> CREATE FUNCTION
CREATE FUNCTION f(n numeric) RETURNS text IMMUTABLE RETURN 'numeric' || n;
--> CREATE FUNCTION
CREATE DOMAIN positive AS int CHECK (VALUE > 0);
--> CREATE DOMAIN
CREATE TYPE pair AS (l int, r int);
--> CREATE TYPE
CREATE VIEW outer_column AS SELECT id FROM a WHERE EXISTS (SELECT FROM b WHERE z = x);
--> CREATE VIEW
CREATE VIEW shadowed AS SELECT id FROM a t WHERE EXISTS (SELECT FROM b t WHERE z = x);
--> CREATE VIEW
CREATE VIEW natural_join AS SELECT id, x, z FROM a NATURAL FULL JOIN b WHERE id > 0;
--> CREATE VIEW
CREATE VIEW using_join AS SELECT j.x, z FROM (a JOIN b USING (id)) j;
--> CREATE VIEW
CREATE VIEW star AS SELECT*FROM"b" UNION ALL TABLE b;
--> CREATE VIEW
CREATE VIEW star_in_row AS SELECT ROW(b.*)::text FROM ONLY (b);
--> CREATE VIEW
CREATE VIEW alias_list AS SELECT k, r, y FROM a AS t (p, k, r);
--> CREATE VIEW
CREATE VIEW labels AS WITH w AS (SELECT x::text, (SELECT z FROM b WHERE b.id = a.id), f(y) FROM a ORDER BY x) SELECT x, z, f FROM w;
--> CREATE VIEW
CREATE VIEW grouped_by_label AS SELECT z / 100 AS x, count(*) FROM b GROUP BY x;
--> CREATE VIEW
CREATE VIEW repeated AS SELECT f(x), max(f(y)) FROM a GROUP BY f(x) HAVING max(f(y)) > '' ORDER BY f(x);
--> CREATE VIEW
CREATE VIEW whole_row AS SELECT to_jsonb(x) ? 'none' AS has, (x).z, (SELECT x) IS NULL AS absent FROM b x;
--> CREATE VIEW
CREATE VIEW from_function AS SELECT x, z, ordinality FROM a, all_b() WITH ORDINALITY;
--> CREATE VIEW
CREATE VIEW scalar_function AS SELECT f FROM f(n => 1);
--> CREATE VIEW
CREATE VIEW fields AS SELECT (p).*, (ARRAY[p])[1].l AS first FROM (SELECT ROW(x, y)::pair AS p FROM a) s;
--> CREATE VIEW
CREATE VIEW casts AS SELECT positive FROM (SELECT positive(x) FROM a) s;
--> CREATE VIEW
CREATE VIEW built_in AS SELECT lower('A'::varchar), f('1');
--> CREATE VIEW
CREATE VIEW locking AS SELECT x FROM a FOR UPDATE OF a;
--> CREATE VIEW
SELECT * FROM views();
--> SELECT 17 (name 25, result 25, dumped 16)
--> ["alias_list","(1,10,100) (2,20,200)","t"]
--> ["built_in","(a,numeric1)","t"]
--> ["casts","(10) (20)","t"]
--> ["fields","(10,100,10) (20,200,20)","t"]
--> ["from_function","(10,10,1) (10,30,2) (20,10,1) (20,30,2)","t"]
--> ["grouped_by_label","(0,2)","t"]
--> ["labels","(10,10,numeric100) (20,,numeric200)","t"]
--> ["locking","(10) (20)","t"]
--> ["natural_join","(1,10,10) (2,20,) (3,,30)","t"]
--> ["outer_column","(1)","t"]
--> ["repeated","(numeric10,numeric100) (numeric20,numeric200)","t"]
--> ["scalar_function","(numeric1)","t"]
--> ["shadowed","(1)","t"]
--> ["star","(1,10) (1,10) (3,30) (3,30)","t"]
--> ["star_in_row","(\"(1,10)\") (\"(3,30)\")","t"]
--> ["using_join","(10,10)","t"]
--> ["whole_row","(f,10,f) (f,30,f)","t"]
SET timezone = 'Asia/Tokyo';
--> SET
ALTER TABLE a DROP spare;
--> ALTER TABLE
ALTER TABLE b ADD x int DEFAULT 30;
--> ALTER TABLE
ALTER TABLE a ADD z int;
--> ALTER TABLE
ALTER TYPE pair ADD ATTRIBUTE more int;
--> ALTER TYPE
CREATE FUNCTION f(n int) RETURNS text IMMUTABLE RETURN 'int';
--> CREATE FUNCTION
CREATE FUNCTION f(text) RETURNS text IMMUTABLE RETURN 'text';
--> CREATE FUNCTION
CREATE FUNCTION lower(varchar) RETURNS text IMMUTABLE RETURN 'captured';
--> CREATE FUNCTION
SELECT * FROM views();
--> SELECT 17 (name 25, result 25, dumped 16)
--> ["alias_list","(1,10,100) (2,20,200)","t"]
--> ["built_in","(a,numeric1)","t"]
--> ["casts","(10) (20)","t"]
--> ["fields","(10,100,10) (20,200,20)","t"]
--> ["from_function","(10,10,1) (10,30,2) (20,10,1) (20,30,2)","t"]
--> ["grouped_by_label","(0,2)","t"]
--> ["labels","(10,10,numeric100) (20,,numeric200)","t"]
--> ["locking","(10) (20)","t"]
--> ["natural_join","(1,10,10) (2,20,) (3,,30)","t"]
--> ["outer_column","(1)","t"]
--> ["repeated","(numeric10,numeric100) (numeric20,numeric200)","t"]
--> ["scalar_function","(numeric1)","t"]
--> ["shadowed","(1)","t"]
--> ["star","(1,10) (1,10) (3,30) (3,30)","t"]
--> ["star_in_row","(\"(1,10)\") (\"(3,30)\")","t"]
--> ["using_join","(10,10)","t"]
--> ["whole_row","(f,10,f) (f,30,f)","t"]
CREATE VIEW literals AS SELECT 'a'::regclass::text AS a, 'pair[]'::regtype::text AS b, extract(epoch FROM '2026-01-01'::timestamptz)::int8 AS d;
--> CREATE VIEW
RESET timezone;
--> RESET
-- Names change places.
ALTER TABLE a RENAME x TO t;
--> ALTER TABLE
ALTER TABLE a RENAME y TO x;
--> ALTER TABLE
ALTER TABLE a RENAME id TO y;
--> ALTER TABLE
ALTER TABLE b RENAME z TO "Z z";
--> ALTER TABLE
ALTER TABLE a RENAME TO w;
--> ALTER TABLE
ALTER TABLE b RENAME TO a;
--> ALTER TABLE
CREATE OR REPLACE FUNCTION all_b() RETURNS SETOF a LANGUAGE sql AS 'TABLE a ORDER BY 1';
--> CREATE FUNCTION
ALTER FUNCTION all_b RENAME TO all_a;
--> ALTER FUNCTION
ALTER FUNCTION f(numeric) RENAME TO g;
--> ALTER FUNCTION
ALTER TYPE pair RENAME ATTRIBUTE l TO first;
--> ALTER TYPE
ALTER TYPE pair RENAME TO couple;
--> ALTER TYPE
ALTER DOMAIN positive RENAME TO natural_number;
--> ALTER DOMAIN
DROP FUNCTION f(int), lower(varchar);
--> DROP FUNCTION
SELECT * FROM views();
--> SELECT 18 (name 25, result 25, dumped 16)
--> ["alias_list","(1,10,100) (2,20,200)","t"]
--> ["built_in","(a,numeric1)","t"]
--> ["casts","(10) (20)","t"]
--> ["fields","(10,100,10) (20,200,20)","t"]
--> ["from_function","(10,10,1) (10,30,2) (20,10,1) (20,30,2)","t"]
--> ["grouped_by_label","(0,2)","t"]
--> ["labels","(10,10,numeric100) (20,,numeric200)","t"]
--> ["literals","(w,couple[],1767193200)","t"]
--> ["locking","(10) (20)","t"]
--> ["natural_join","(1,10,10) (2,20,) (3,,30)","t"]
--> ["outer_column","(1)","t"]
--> ["repeated","(numeric10,numeric100) (numeric20,numeric200)","t"]
--> ["scalar_function","(numeric1)","t"]
--> ["shadowed","(1)","t"]
--> ["star","(1,10) (1,10) (3,30) (3,30)","t"]
--> ["star_in_row","(\"(1,10)\") (\"(3,30)\")","t"]
--> ["using_join","(10,10)","t"]
--> ["whole_row","(f,10,f) (f,30,f)","t"]
SELECT pg_get_viewdef('alias_list');
--> SELECT 1 (pg_get_viewdef 25)
--> [" SELECT t.k,\n    t.r,\n    t.x AS y\n   FROM w t(k, r, x, z);"]
ALTER TABLE w DROP t;
--> ERROR 2BP01
ALTER TABLE w ALTER t TYPE bigint;
--> ERROR 0A000
ALTER TYPE couple DROP ATTRIBUTE r;
--> ERROR 2BP01
DROP FUNCTION g;
--> ERROR 2BP01
ALTER TABLE a DROP x;
--> ALTER TABLE
ALTER TABLE w DROP t CASCADE;
--> ALTER TABLE
SELECT name FROM views();
--> SELECT 7 (name 25)
--> ["built_in"]
--> ["grouped_by_label"]
--> ["literals"]
--> ["scalar_function"]
--> ["star"]
--> ["star_in_row"]
--> ["whole_row"]
DROP TABLE a, w CASCADE;
--> DROP TABLE
-- GROUP BY relies on a primary key.
CREATE TABLE keyed (id int PRIMARY KEY, name text);
--> CREATE TABLE
CREATE VIEW by_key AS SELECT name, count(*) FROM keyed GROUP BY id;
--> CREATE VIEW
SELECT conname FROM pg_depend JOIN pg_constraint c ON c.oid = refobjid WHERE classid = 'pg_rewrite'::regclass;
--> SELECT 1 (conname 19)
--> ["keyed_pkey"]
ALTER TABLE keyed DROP CONSTRAINT keyed_pkey;
--> ERROR 2BP01
ALTER TABLE keyed DROP CONSTRAINT keyed_pkey CASCADE;
--> ALTER TABLE
TABLE by_key;
--> ERROR 42P01
-- A standard body that writes.
CREATE TABLE counts (k int PRIMARY KEY, n int);
--> CREATE TABLE
CREATE FUNCTION bump(key int, step couple) RETURNS int BEGIN ATOMIC INSERT INTO counts (k, n) VALUES (key, 0) ON CONFLICT (k) DO UPDATE SET n = counts.n + excluded.k; INSERT INTO counts VALUES (-1, 0) ON CONFLICT DO NOTHING; MERGE INTO counts USING (SELECT key AS id) s ON k = id WHEN MATCHED THEN UPDATE SET n = n + 100; UPDATE counts SET n = n + step.r WHERE k = bump.key RETURNING n; END;
--> CREATE FUNCTION
SELECT bump(1, ROW(1, 5, 0));
--> SELECT 1 (bump 23)
--> ["105"]
ALTER TABLE counts RENAME n TO key;
--> ALTER TABLE
ALTER TABLE counts RENAME k TO id;
--> ALTER TABLE
ALTER TABLE counts RENAME TO s;
--> ALTER TABLE
ALTER TYPE couple RENAME ATTRIBUTE r TO second;
--> ALTER TYPE
ALTER FUNCTION bump RENAME TO raise;
--> ALTER FUNCTION
SELECT raise(1, ROW(1, 5, 0));
--> SELECT 1 (raise 23)
--> ["211"]
ALTER TABLE s DROP key;
--> ERROR 2BP01
CREATE FUNCTION same(anyelement) RETURNS anyelement RETURN $1;
--> ERROR 42P13
-- Expressions of a table.
CREATE FUNCTION h(bigint) RETURNS bigint IMMUTABLE RETURN $1 % 10;
--> CREATE FUNCTION
CREATE TABLE t (id int, g bigint GENERATED ALWAYS AS (h(id)) STORED, d bigint DEFAULT h(12), at timestamptz DEFAULT 'now');
--> CREATE TABLE
CREATE UNIQUE INDEX ON t (h(id));
--> CREATE INDEX
INSERT INTO t VALUES (1), (11) ON CONFLICT (h(id)) DO NOTHING;
--> INSERT 0 1
CREATE FUNCTION h(int) RETURNS bigint IMMUTABLE RETURN 100;
--> CREATE FUNCTION
ALTER TABLE t ADD z int;
--> ALTER TABLE
INSERT INTO t VALUES (11) ON CONFLICT (h(id)) DO NOTHING;
--> ERROR 42P10
DROP FUNCTION h(int) CASCADE;
--> DROP FUNCTION
INSERT INTO t VALUES (2), (12) ON CONFLICT (h(id)) DO NOTHING;
--> INSERT 0 1
SELECT sum(g), sum(d), count(DISTINCT at) FROM t;
--> SELECT 1 (sum 1700, sum 1700, count 20)
--> ["3","4","1"]
SELECT pg_get_expr(adbin, adrelid) FROM pg_attrdef WHERE adrelid = 't'::regclass AND adnum < 4;
--> SELECT 2 (pg_get_expr 25)
--> ["h((12)::bigint)"]
--> ["h((id)::bigint)"]
ALTER TABLE t ALTER id TYPE bigint;
--> ERROR 0A000
ALTER TABLE t DROP id;
--> ERROR 2BP01
ALTER TABLE t DROP id CASCADE;
--> ALTER TABLE
SELECT attname FROM pg_attribute WHERE attrelid = 't'::regclass AND attnum > 0 AND NOT attisdropped;
--> SELECT 3 (attname 19)
--> ["at"]
--> ["d"]
--> ["z"]
-- Labels in partition bounds.
CREATE TYPE state AS ENUM ('new', 'done');
--> CREATE TYPE
CREATE TABLE tasks (s state) PARTITION BY LIST (s);
--> CREATE TABLE
CREATE TABLE tasks_new PARTITION OF tasks FOR VALUES IN ('new');
--> CREATE TABLE
CREATE TABLE tasks_rest PARTITION OF tasks DEFAULT;
--> CREATE TABLE
INSERT INTO tasks VALUES ('new');
--> INSERT 0 1
ALTER TYPE state RENAME VALUE 'new' TO 'open';
--> ALTER TYPE
ALTER TYPE state ADD VALUE 'new';
--> ALTER TYPE
INSERT INTO tasks VALUES ('new'), ('open');
--> INSERT 0 2
SELECT tableoid::regclass, s FROM tasks WHERE s IN ('open', 'new');
--> SELECT 3 (tableoid 2205, s enum)
--> ["tasks_new","open"]
--> ["tasks_new","open"]
--> ["tasks_rest","new"]
SELECT count(*) FROM tasks WHERE s = 'open';
--> SELECT 1 (count 20)
--> ["2"]
-- Compiled expressions follow their functions and types, but stored values stay.
CREATE DOMAIN amount AS int;
--> CREATE DOMAIN
CREATE TABLE compiled (a int CHECK (a::amount IS NOT NULL), g bigint GENERATED ALWAYS AS (h(a)) STORED);
--> CREATE TABLE
INSERT INTO compiled VALUES (1);
--> INSERT 0 1
CREATE OR REPLACE FUNCTION h(bigint) RETURNS bigint IMMUTABLE RETURN $1 + 100;
--> CREATE FUNCTION
ALTER DOMAIN amount ADD CHECK (VALUE > 0);
--> ALTER DOMAIN
INSERT INTO compiled VALUES (-1);
--> ERROR 23514: value for domain amount violates check constraint "amount_check"
INSERT INTO compiled VALUES (2);
--> INSERT 0 1
TABLE compiled;
--> SELECT 2 (a 23, g 20)
--> ["1","1"]
--> ["2","102"]
-- A literal keeps its type when that of its column changes.
CREATE TABLE retyped (n int CHECK (n > '9'), d date CHECK (d <= '2020-01-01 10:00' AND h(1) > 0), CHECK (retyped IS NOT NULL));
--> CREATE TABLE
ALTER TABLE retyped ALTER n TYPE text;
--> ERROR 42883
ALTER TABLE retyped ALTER d TYPE timestamp;
--> ALTER TABLE
INSERT INTO retyped VALUES (10, '2020-01-01 05:00');
--> ERROR 23514: new row for relation "retyped" violates check constraint "retyped_d_check"
SELECT pg_get_constraintdef(oid) FROM pg_constraint WHERE conname = 'retyped_d_check';
--> SELECT 1 (pg_get_constraintdef 25)
--> ["CHECK (((d <= '2020-01-01'::date) AND (h((1)::bigint) > 0)))"]
ALTER TABLE retyped RENAME TO whole;
--> ALTER TABLE
ALTER TABLE whole ADD retyped int DEFAULT 1;
--> ALTER TABLE
INSERT INTO whole VALUES (10, NULL);
--> ERROR 23514: new row for relation "whole" violates check constraint "retyped_check"
-- Further forms of names.
CREATE SCHEMA named;
--> CREATE SCHEMA
CREATE TABLE u (a int CONSTRAINT first UNIQUE, b int CONSTRAINT second UNIQUE, c int);
--> CREATE TABLE
INSERT INTO u VALUES (1, 20), (2, 10);
--> INSERT 0 2
CREATE FUNCTION of_domain(amount) RETURNS int RETURN 1;
--> CREATE FUNCTION
CREATE PROCEDURE put() BEGIN ATOMIC INSERT INTO u VALUES (3, 10) ON CONFLICT ON CONSTRAINT first DO NOTHING; END;
--> CREATE PROCEDURE
CREATE VIEW oids AS SELECT '{u,first}'::regclass[]::text AS a, 'named'::regnamespace::text AS b, 'of_domain(amount)'::regprocedure::text AS c, of_domain(2);
--> CREATE VIEW
CREATE VIEW row_fields AS SELECT (y).b, x<>y AS differ FROM u x JOIN u y USING (a);
--> CREATE VIEW
CREATE VIEW rows_from AS SELECT * FROM ROWS FROM (h(1), generate_series(1, 2));
--> CREATE VIEW
CREATE VIEW unused_window AS SELECT a FROM u WINDOW w AS (ORDER BY c);
--> CREATE VIEW
CREATE FUNCTION of_domain(int) RETURNS int RETURN 2;
--> CREATE FUNCTION
ALTER SCHEMA named RENAME TO renamed;
--> ALTER SCHEMA
ALTER DOMAIN amount RENAME TO quantity;
--> ALTER DOMAIN
ALTER FUNCTION h RENAME TO k;
--> ALTER FUNCTION
ALTER TABLE u RENAME CONSTRAINT first TO third;
--> ALTER TABLE
ALTER TABLE u RENAME CONSTRAINT second TO first;
--> ALTER TABLE
ALTER TABLE u RENAME a TO z;
--> ALTER TABLE
ALTER TABLE u RENAME b TO a;
--> ALTER TABLE
ALTER TABLE u RENAME TO v;
--> ALTER TABLE
ALTER TABLE v DROP c;
--> ERROR 2BP01
CALL put();
--> ERROR 23505: duplicate key value violates unique constraint "first"
SELECT * FROM views();
--> SELECT 6 (name 25, result 25, dumped 16)
--> ["built_in","(a,numeric1)","t"]
--> ["oids","(\"{v,third}\",renamed,\"of_domain(quantity)\",1)","t"]
--> ["row_fields","(10,f) (20,f)","t"]
--> ["rows_from","(,2) (101,1)","t"]
--> ["scalar_function","(numeric1)","t"]
--> ["unused_window","(1) (2)","t"]
CREATE DOMAIN score AS int;
--> CREATE DOMAIN
CREATE TABLE replaced (a int CONSTRAINT is_low CHECK (a < 5), b int CONSTRAINT is_single UNIQUE, c score[] CONSTRAINT is_kept CHECK (c IS NOT NULL));
--> CREATE TABLE
CREATE TABLE old_oids AS SELECT conname::text, oid::int8 AS own, conindid::int8 AS of_index FROM pg_constraint WHERE conrelid = 'replaced'::regclass;
--> SELECT 3
ALTER TABLE replaced DROP CONSTRAINT is_low, ADD CONSTRAINT is_low CHECK (a < 9), DROP CONSTRAINT is_single, ADD CONSTRAINT is_single UNIQUE (a);
--> ALTER TABLE
SELECT o.conname, own = oid::int8, of_index = conindid::int8 FROM old_oids o JOIN pg_constraint c ON c.conname = o.conname ORDER BY 1;
--> SELECT 3 (conname 25, ?column? 16, ?column? 16)
--> ["is_kept","t","t"]
--> ["is_low","f","t"]
--> ["is_single","f","f"]
INSERT INTO replaced VALUES (1, 1, '{1}') RETURNING pg_typeof(c[1])::text, pg_typeof(c[1:1])::text;
--> INSERT 0 1 (pg_typeof 25, pg_typeof 25)
--> ["score","score[]"]
