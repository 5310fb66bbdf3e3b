-- The hashes of these names are equal.
CREATE SCHEMA customer_4918;
--> CREATE SCHEMA
CREATE SCHEMA customer_6324;
--> CREATE SCHEMA
CREATE TABLE customer_4918.t AS SELECT 'a' x;
--> SELECT 1
CREATE TABLE customer_6324.t AS SELECT 'b' x;
--> SELECT 1
SELECT nspname FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace WHERE relname = 't';
--> SELECT 2 (nspname 19)
--> ["customer_4918"]
--> ["customer_6324"]

-- Dropping an index leaves the oids of the others alone.
CREATE TABLE t (a int, b int, c int);
--> CREATE TABLE
CREATE INDEX old_a ON t (a);
--> CREATE INDEX
CREATE INDEX old_b ON t (b);
--> CREATE INDEX
CREATE UNIQUE INDEX keep ON t (c);
--> CREATE INDEX
DO $$DECLARE i regclass; BEGIN FOR i IN SELECT oid FROM pg_class WHERE relname LIKE 'old%' ORDER BY relname LOOP EXECUTE 'DROP INDEX ' || i; END LOOP; END$$;
--> DO
SELECT indexname FROM pg_indexes WHERE tablename = 't';
--> SELECT 1 (indexname 19)
--> ["keep"]

-- A new key can take the name of one that the statement drops, and equal keys are merged.
CREATE TABLE k1 (a int PRIMARY KEY);
--> CREATE TABLE
ALTER TABLE k1 DROP CONSTRAINT k1_pkey, ADD b int PRIMARY KEY;
--> ALTER TABLE
CREATE TABLE k2 (a int UNIQUE, PRIMARY KEY (a));
--> CREATE TABLE
CREATE TABLE k3 (a int CONSTRAINT named UNIQUE PRIMARY KEY, b int UNIQUE, UNIQUE (b), UNIQUE (b) DEFERRABLE, UNIQUE (a, b), UNIQUE (b, a));
--> CREATE TABLE
CREATE TABLE k4 (a int PRIMARY KEY, PRIMARY KEY (a));
--> ERROR 42P16
SELECT conname, pg_get_constraintdef(oid) FROM pg_constraint WHERE conrelid::regclass::text LIKE 'k_';
--> SELECT 7 (conname 19, pg_get_constraintdef 25)
--> ["k1_pkey","PRIMARY KEY (b)"]
--> ["k2_pkey","PRIMARY KEY (a)"]
--> ["k3_a_b_key","UNIQUE (a, b)"]
--> ["k3_b_a_key","UNIQUE (b, a)"]
--> ["k3_b_key","UNIQUE (b)"]
--> ["k3_b_key1","UNIQUE (b) DEFERRABLE"]
--> ["named","PRIMARY KEY (a)"]

-- Every object keeps its oid through a rename, and a new object of the same name gets another.
CREATE SCHEMA s;
--> CREATE SCHEMA
CREATE TYPE s.mood AS ENUM ('sad', 'ok');
--> CREATE TYPE
CREATE TABLE s.r (id serial PRIMARY KEY, n int DEFAULT 1 CHECK (n > 0) REFERENCES k2, m s.mood);
--> CREATE TABLE
CREATE FUNCTION s.f() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NEW; END';
--> CREATE FUNCTION
CREATE TRIGGER b BEFORE INSERT ON s.r FOR EACH ROW EXECUTE FUNCTION s.f();
--> CREATE TRIGGER
CREATE POLICY p ON s.r USING (true);
--> CREATE POLICY
CREATE PUBLICATION pub FOR TABLE s.r;
--> CREATE PUBLICATION
CREATE VIEW objects AS SELECT * FROM (
  SELECT oid, relname::text AS name FROM pg_class UNION ALL SELECT oid, nspname FROM pg_namespace
  UNION ALL SELECT oid, 'type ' || typname FROM pg_type UNION ALL SELECT oid, 'constraint ' || conname FROM pg_constraint
  UNION ALL SELECT oid, tgname FROM pg_trigger WHERE NOT tgisinternal UNION ALL SELECT oid, polname FROM pg_policy
  UNION ALL SELECT oid, enumlabel FROM pg_enum UNION ALL SELECT oid, proname FROM pg_proc WHERE proname IN ('f', 'g')
  UNION ALL SELECT oid, 'default ' || adnum FROM pg_attrdef UNION ALL SELECT oid, pubname FROM pg_publication
  UNION ALL SELECT oid, 'published' FROM pg_publication_rel) o WHERE oid >= 16384 AND name !~ 'pg_toast|earlier';
--> CREATE VIEW
CREATE TABLE earlier AS SELECT * FROM objects;
--> SELECT 58
INSERT INTO s.r (n) VALUES (NULL);
--> INSERT 0 1
CREATE TRIGGER a BEFORE INSERT ON s.r FOR EACH ROW EXECUTE FUNCTION s.f();
--> CREATE TRIGGER
ALTER TRIGGER b ON s.r RENAME TO c;
--> ALTER TRIGGER
ALTER POLICY p ON s.r RENAME TO q;
--> ALTER POLICY
CREATE POLICY p ON s.r USING (true);
--> CREATE POLICY
ALTER INDEX s.r_pkey RENAME TO main;
--> ALTER INDEX
ALTER TABLE s.r RENAME CONSTRAINT r_n_check TO positive;
--> ALTER TABLE
ALTER TABLE s.r RENAME CONSTRAINT r_n_fkey TO known;
--> ALTER TABLE
ALTER TABLE t ADD CONSTRAINT adopted UNIQUE USING INDEX keep;
--> ALTER TABLE
ALTER TABLE s.r RENAME n TO amount;
--> ALTER TABLE
ALTER TYPE s.mood ADD VALUE 'angry' BEFORE 'sad';
--> ALTER TYPE
ALTER TYPE s.mood RENAME VALUE 'ok' TO 'fine';
--> ALTER TYPE
ALTER TYPE s.mood RENAME TO feeling;
--> ALTER TYPE
ALTER FUNCTION s.f RENAME TO g;
--> ALTER FUNCTION
ALTER PUBLICATION pub RENAME TO feed;
--> ALTER PUBLICATION
ALTER TABLE s.r RENAME TO renamed;
--> ALTER TABLE
ALTER SCHEMA s RENAME TO moved;
--> ALTER SCHEMA
TRUNCATE moved.renamed;
--> TRUNCATE TABLE
ALTER TABLE k2 ADD x float8 DEFAULT random();
--> ALTER TABLE
ALTER TABLE k3 DROP CONSTRAINT k3_a_b_key;
--> ALTER TABLE
ALTER TABLE k3 ADD UNIQUE (a, b);
--> ALTER TABLE
SELECT e.name, o.name FROM earlier e FULL JOIN objects o USING (oid) WHERE e.name IS DISTINCT FROM o.name;
--> SELECT 25 (name 25, name 25)
--> ["b","c"]
--> ["constraint k3_a_b_key",null]
--> ["constraint r_n_check","constraint positive"]
--> ["constraint r_n_fkey","constraint known"]
--> ["constraint r_pkey","constraint main"]
--> ["f","g"]
--> ["k3_a_b_key",null]
--> ["keep","adopted"]
--> ["ok","fine"]
--> ["p","q"]
--> ["pub","feed"]
--> ["r","renamed"]
--> ["r_pkey","main"]
--> ["s","moved"]
--> ["type _mood","type _feeling"]
--> ["type _r","type _renamed"]
--> ["type mood","type feeling"]
--> ["type r","type renamed"]
--> [null,"a"]
--> [null,"angry"]
--> [null,"constraint adopted"]
--> [null,"constraint k3_a_b_key"]
--> [null,"default 2"]
--> [null,"k3_a_b_key"]
--> [null,"p"]
SELECT count(*) - count(DISTINCT oid) FROM objects;
--> SELECT 1 (?column? 20)
--> ["0"]
SELECT pubname, schemaname, tablename FROM pg_publication_tables;
--> SELECT 1 (pubname 19, schemaname 19, tablename 19)
--> ["feed","moved","renamed"]

-- A dump has an empty search path, in which it must still find the operators of extensions.
CREATE EXTENSION hstore;
--> CREATE EXTENSION
CREATE EXTENSION citext;
--> CREATE EXTENSION
CREATE EXTENSION pg_trgm;
--> CREATE EXTENSION
CREATE TABLE x (h hstore CHECK (h -> 'a' = '1' AND h || h ?| '{a}'), c citext CHECK (c <> 'a' OR c IN ('b', 'c')), l citext[] CHECK (l || c @> l), t text CHECK (t % 'a'));
--> CREATE TABLE
SET search_path = '';
--> SET
SELECT pg_get_constraintdef(oid), pg_get_constraintdef(oid, true) FROM pg_constraint WHERE conrelid = 'public.x'::regclass;
--> SELECT 4 (pg_get_constraintdef 25, pg_get_constraintdef 25)
--> ["CHECK ((((h OPERATOR(public.->) 'a'::text) = '1'::text) AND ((h OPERATOR(public.||) h) OPERATOR(public.?|) '{a}'::text[])))","CHECK ((h OPERATOR(public.->) 'a'::text) = '1'::text AND (h OPERATOR(public.||) h) OPERATOR(public.?|) '{a}'::text[])"]
--> ["CHECK (((c OPERATOR(public.<>) 'a'::public.citext) OR (c OPERATOR(public.=) ANY (ARRAY['b'::public.citext, 'c'::public.citext]))))","CHECK (c OPERATOR(public.<>) 'a'::public.citext OR (c OPERATOR(public.=) ANY (ARRAY['b'::public.citext, 'c'::public.citext])))"]
--> ["CHECK (((l || c) @> l))","CHECK ((l || c) @> l)"]
--> ["CHECK ((t OPERATOR(public.%) 'a'::text))","CHECK (t OPERATOR(public.%) 'a'::text)"]
