-- Objects that depend on the parts of a table, or on names in the body of a function.

-- A literal or ON CONFLICT names an index or a constraint.
CREATE TABLE t (a int CONSTRAINT k UNIQUE, b int, c int CONSTRAINT l UNIQUE, d int CONSTRAINT pk PRIMARY KEY);
--> CREATE TABLE
CREATE INDEX i ON t (b);
--> CREATE INDEX
CREATE VIEW names AS SELECT 'i'::regclass::text AS plain, 'l'::regclass::text AS key;
--> CREATE VIEW
CREATE VIEW primary_name AS SELECT 'pk'::regclass::text;
--> CREATE VIEW
CREATE PROCEDURE put(x int, y int) BEGIN ATOMIC INSERT INTO t (a, d) VALUES (x, y) ON CONFLICT ON CONSTRAINT k DO NOTHING; END;
--> CREATE PROCEDURE
ALTER TABLE t RENAME CONSTRAINT k TO m;
--> ALTER TABLE
ALTER TABLE t RENAME CONSTRAINT pk TO k;
--> ALTER TABLE
CALL put(1, 1);
--> CALL
CALL put(1, 2);
--> CALL
CALL put(2, 1);
--> ERROR 23505: duplicate key value violates unique constraint "k"
SELECT pg_get_functiondef('put'::regproc) LIKE '%ON CONSTRAINT m %';
--> SELECT 1 (?column? 16)
--> ["t"]
SELECT conname FROM pg_depend JOIN pg_constraint c ON c.oid = refobjid WHERE objid = 'put'::regproc;
--> SELECT 1 (conname 19)
--> ["m"]
DROP INDEX i;
--> ERROR 2BP01
ALTER TABLE t DROP b;
--> ERROR 2BP01
ALTER TABLE t DROP CONSTRAINT k;
--> ERROR 2BP01
ALTER TABLE t DROP CONSTRAINT l;
--> ERROR 2BP01
ALTER TABLE t DROP CONSTRAINT m;
--> ERROR 2BP01
ALTER TABLE t DROP CONSTRAINT m, ADD CONSTRAINT m UNIQUE (b);
--> ERROR 2BP01
ALTER TABLE t DROP CONSTRAINT m CASCADE;
--> ALTER TABLE
DROP INDEX i CASCADE;
--> DROP INDEX
SELECT to_regclass('names'), to_regproc('put');
--> SELECT 1 (to_regclass 2205, to_regproc 24)
--> [null,null]

-- CASCADE belongs to one command of ALTER TABLE.
CREATE TABLE p (id int PRIMARY KEY, code int UNIQUE, a int, b int, spare int);
--> CREATE TABLE
CREATE TABLE child (code int REFERENCES p (code));
--> CREATE TABLE
CREATE MATERIALIZED VIEW of_a AS SELECT a FROM p;
--> SELECT 0
CREATE VIEW grouped AS SELECT b FROM p GROUP BY id;
--> CREATE VIEW
ALTER TABLE p DROP a, DROP spare CASCADE;
--> ERROR 2BP01
ALTER TABLE p DROP spare CASCADE, DROP CONSTRAINT p_pkey;
--> ERROR 2BP01
ALTER TABLE p DROP spare CASCADE, DROP code;
--> ERROR 2BP01
ALTER TABLE p DROP spare, DROP a CASCADE, DROP CONSTRAINT p_pkey CASCADE, DROP CONSTRAINT p_code_key CASCADE;
--> ALTER TABLE
INSERT INTO child VALUES (1);
--> INSERT 0 1
SELECT to_regclass('of_a'), to_regclass('grouped');
--> SELECT 1 (to_regclass 2205, to_regclass 2205)
--> [null,null]

-- A sequence goes with its column or its table.
CREATE TYPE part AS ENUM ('a');
--> CREATE TYPE
CREATE TABLE owner (a serial, b int GENERATED ALWAYS AS IDENTITY);
--> CREATE TABLE
CREATE TABLE parted (n serial, key part) PARTITION BY LIST (key);
--> CREATE TABLE
CREATE TABLE borrower (a int DEFAULT nextval('owner_a_seq'), b int DEFAULT nextval('owner_b_seq'), c int DEFAULT nextval('parted_n_seq'));
--> CREATE TABLE
ALTER TABLE owner DROP a;
--> ERROR 2BP01
ALTER TABLE owner ALTER b DROP IDENTITY;
--> ERROR 2BP01
ALTER TABLE owner DROP a CASCADE;
--> ALTER TABLE
DROP TYPE part CASCADE;
--> DROP TYPE
INSERT INTO borrower DEFAULT VALUES RETURNING *;
--> INSERT 0 1 (a 23, b 23, c 23)
--> [null,"1",null]

-- Indexes and constraints have separate names, except for keys.
CREATE TABLE two (a int CONSTRAINT same CHECK (a > 0) CONSTRAINT two_key UNIQUE);
--> CREATE TABLE
CREATE INDEX same ON two (a);
--> CREATE INDEX
ALTER INDEX same RENAME TO other;
--> ALTER INDEX
ALTER TABLE two RENAME CONSTRAINT other TO third;
--> ERROR 42704
ALTER TABLE two RENAME CONSTRAINT two_key TO child;
--> ERROR 42P07
SELECT conname FROM pg_constraint WHERE conrelid = 'two'::regclass ORDER BY 1;
--> SELECT 2 (conname 19)
--> ["same"]
--> ["two_key"]
ALTER TABLE two RENAME CONSTRAINT same TO other;
--> ALTER TABLE

-- A field has the collation of its attribute.
CREATE COLLATION numbers (provider = icu, locale = 'en-u-kn');
--> CREATE COLLATION
CREATE TYPE labelled AS (label text COLLATE numbers);
--> CREATE TYPE
CREATE TABLE labels (v labelled);
--> CREATE TABLE
INSERT INTO labels VALUES (ROW('10')), (ROW('9'));
--> INSERT 0 2
SELECT min((v).label), count(*) FILTER (WHERE (v).label > '9') FROM labels;
--> SELECT 1 (min 25, count 20)
--> ["9","1"]

-- The names in a body follow the objects that come and go.
CREATE FUNCTION "+"() RETURNS int IMMUTABLE RETURN 1;
--> CREATE FUNCTION
CREATE FUNCTION third() RETURNS int IMMUTABLE RETURN 3;
--> CREATE FUNCTION
CREATE FUNCTION bound() RETURNS int IMMUTABLE LANGUAGE sql AS 'SELECT "+"()';
--> CREATE FUNCTION
CREATE TABLE limited (a int CHECK (a <= bound()));
--> CREATE TABLE
DROP FUNCTION "+";
--> DROP FUNCTION
INSERT INTO limited VALUES (1);
--> ERROR 42883
CREATE FUNCTION "+"() RETURNS int IMMUTABLE RETURN 2;
--> CREATE FUNCTION
INSERT INTO limited VALUES (2);
--> INSERT 0 1
ALTER FUNCTION "+" RENAME TO second;
--> ALTER FUNCTION
ALTER FUNCTION third RENAME TO "+";
--> ALTER FUNCTION
INSERT INTO limited VALUES (3);
--> INSERT 0 1
CREATE OR REPLACE FUNCTION "+"() RETURNS int IMMUTABLE RETURN 0;
--> CREATE FUNCTION
INSERT INTO limited VALUES (1);
--> ERROR 23514: new row for relation "limited" violates check constraint "limited_a_check"
CREATE TYPE grade AS ENUM ('a', 'c');
--> CREATE TYPE
CREATE TABLE graded (g grade);
--> CREATE TABLE
CREATE FUNCTION is_late(x text) RETURNS bool IMMUTABLE LANGUAGE sql AS $$SELECT x::grade > 'a'$$;
--> CREATE FUNCTION
CREATE TABLE late (x text CHECK (is_late(x)), y text CHECK ((ROW(y::grade)::graded).g > 'a'));
--> CREATE TABLE
ALTER TYPE grade ADD VALUE 'b' BEFORE 'c';
--> ALTER TYPE
INSERT INTO late VALUES ('b', 'b');
--> INSERT 0 1

-- The search path of a later schema change does not capture those names.
CREATE FUNCTION folded(text) RETURNS text IMMUTABLE RETURN lower($1);
--> CREATE FUNCTION
CREATE FUNCTION in_sql(x text) RETURNS text IMMUTABLE LANGUAGE sql AS 'SELECT public.folded(x)';
--> CREATE FUNCTION
CREATE FUNCTION in_code(x text) RETURNS text IMMUTABLE LANGUAGE plpgsql SET search_path = public AS 'BEGIN RETURN folded(x); END';
--> CREATE FUNCTION
CREATE TABLE guarded (a text CHECK (in_sql(a) <> 'x'), b text);
--> CREATE TABLE
CREATE UNIQUE INDEX ON guarded (in_code(b));
--> CREATE INDEX
CREATE SCHEMA mine;
--> CREATE SCHEMA
SET search_path = mine, public;
--> SET
CREATE FUNCTION folded(text) RETURNS text IMMUTABLE RETURN '';
--> CREATE FUNCTION
CREATE OR REPLACE FUNCTION folded(text) RETURNS text IMMUTABLE RETURN $1;
--> CREATE FUNCTION
ALTER TABLE guarded ADD c int;
--> ALTER TABLE
RESET search_path;
--> RESET
INSERT INTO guarded VALUES ('X');
--> ERROR 23514: new row for relation "guarded" violates check constraint "guarded_a_check"
INSERT INTO guarded (b) VALUES ('a'), ('A');
--> ERROR 23505: duplicate key value violates unique constraint "guarded_in_code_idx"
