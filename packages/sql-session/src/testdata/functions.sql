CREATE SCHEMA app;
--> CREATE SCHEMA
CREATE TABLE items (id int PRIMARY KEY, name text, price numeric(6,2));
--> CREATE TABLE
INSERT INTO items VALUES (1, 'nut', 0.5), (2, 'bolt', 1.25), (3, NULL, 9);
--> INSERT 0 3
CREATE FUNCTION add(a int, b int DEFAULT 1) RETURNS int IMMUTABLE STRICT LANGUAGE sql AS 'SELECT a + $2';
--> CREATE FUNCTION
CREATE FUNCTION add(a text, b text) RETURNS text IMMUTABLE RETURN a || '+' || b;
--> CREATE FUNCTION
SELECT add(1), add(1, 2), add(b => 5, a => 1), add('x', 'y'), add(NULL, 1);
--> SELECT 1 (add 23, add 23, add 23, add 25, add 23)
--> ["2","3","6","x+y",null]
SELECT add(1.5);
--> ERROR 42883
CREATE FUNCTION add(x int, y int) RETURNS int RETURN 1;
--> ERROR 42723
CREATE OR REPLACE FUNCTION add(a int, b int DEFAULT 1) RETURNS text RETURN '';
--> ERROR 42P13
CREATE FUNCTION bad() RETURNS int LANGUAGE sql AS 'SELECT name, id FROM items';
--> ERROR 42P13
CREATE FUNCTION bad() RETURNS int LANGUAGE plpgsql AS 'BEGIN RETRUN 1; END';
--> ERROR 42601
CREATE FUNCTION cheaper(numeric) RETURNS SETOF items STABLE LANGUAGE sql AS 'SELECT * FROM items WHERE price < $1 ORDER BY id';
--> CREATE FUNCTION
SELECT * FROM cheaper(2) WITH ORDINALITY;
--> SELECT 2 (id 23, name 25, price 1700, ordinality 20)
--> ["1","nut","0.50","1"]
--> ["2","bolt","1.25","2"]
SELECT cheaper(1)::text, (cheaper(1)).name;
--> SELECT 1 (cheaper 25, name 25)
--> ["(1,nut,0.50)","nut"]
SELECT i.id, count(c) FROM items i LEFT JOIN LATERAL cheaper(i.price) c ON true GROUP BY 1;
--> SELECT 3 (id 23, count 20)
--> ["1","0"]
--> ["2","1"]
--> ["3","2"]
CREATE FUNCTION label(items) RETURNS text LANGUAGE sql AS 'SELECT $1.id || $1.name';
--> CREATE FUNCTION
SELECT label(i), label(ROW(7, 'x', 1)) FROM items i;
--> SELECT 3 (label 25, label 25)
--> ["1nut","7x"]
--> ["2bolt","7x"]
--> [null,"7x"]
CREATE FUNCTION total(VARIADIC v anyarray, OUT sum anyelement, OUT n int) LANGUAGE plpgsql AS $$ DECLARE x sum%TYPE; BEGIN sum := 0; n := cardinality(v); FOREACH x IN ARRAY v LOOP sum := sum + x; END LOOP; END $$;
--> CREATE FUNCTION
SELECT a.*, b.sum, total(1)::text FROM total(1, 2, 3) a, total(VARIADIC ARRAY[1.5, 2]) b;
--> SELECT 1 (sum 23, n 23, sum 1700, total 25)
--> ["6","3","3.5","(1,1)"]
CREATE FUNCTION fib(n int) RETURNS int IMMUTABLE LANGUAGE plpgsql AS $$ BEGIN RETURN CASE WHEN n < 2 THEN n ELSE fib(n - 1) + fib(n - 2) END; END $$;
--> CREATE FUNCTION
SELECT fib(generate_series(8, 10));
--> SELECT 3 (fib 23)
--> ["21"]
--> ["34"]
--> ["55"]
SELECT name FROM items WHERE id = fib(3);
--> SELECT 1 (name 25)
--> ["bolt"]
SELECT sum(fib(id)), fib(count(*)::int) FROM items WHERE fib(id) > 0;
--> SELECT 1 (sum 20, fib 23)
--> ["4","2"]
SELECT fib(id), count(*), fib((rank() OVER (ORDER BY fib(id)))::int) FROM items GROUP BY fib(id);
--> SELECT 2 (fib 23, count 20, fib 23)
--> ["1","2","1"]
--> ["2","1","1"]
SELECT a.id, b.id FROM items a LEFT JOIN items b ON b.id = fib(a.id) WHERE EXISTS (SELECT FROM items c WHERE c.id = fib(4));
--> SELECT 3 (id 23, id 23)
--> ["1","1"]
--> ["2","1"]
--> ["3","2"]
CREATE FUNCTION put(k int, v text) RETURNS text LANGUAGE plpgsql AS $$ DECLARE c text; BEGIN INSERT INTO items VALUES (k + 100, v); INSERT INTO items VALUES (k, v); RETURN 'new'; EXCEPTION WHEN unique_violation THEN GET STACKED DIAGNOSTICS c = CONSTRAINT_NAME; UPDATE items SET name = v WHERE id = k; RETURN SQLSTATE || c || FOUND; END $$;
--> CREATE FUNCTION
SELECT put(3, 'washer'), put(4, 'pin');
--> SELECT 1 (put 25, put 25)
--> ["23505items_pkeytrue","new"]
SELECT id, name FROM items;
--> SELECT 5 (id 23, name 25)
--> ["1","nut"]
--> ["104","pin"]
--> ["2","bolt"]
--> ["3","washer"]
--> ["4","pin"]
SELECT put(n, 'once') FROM generate_series(10, 20) n LIMIT 1;
--> SELECT 1 (put 25)
--> ["new"]
SELECT count(*) FROM (SELECT put(n, 'unused') FROM generate_series(30, 31) n) s;
--> SELECT 1 (count 20)
--> ["2"]
SELECT put(n, 'unseen'), (SELECT count(*) FROM items WHERE id >= n) FROM generate_series(40, 41) n;
--> SELECT 2 (put 25, count 20)
--> ["new","4"]
--> ["new","4"]
DELETE FROM items WHERE id > 3;
--> DELETE 12
CREATE FUNCTION sneaky() RETURNS void STABLE LANGUAGE plpgsql AS 'BEGIN DELETE FROM items; END';
--> CREATE FUNCTION
SELECT sneaky();
--> ERROR 0A000
BEGIN READ ONLY;
--> BEGIN
SELECT put(5, 'x');
--> ERROR 25006
ROLLBACK;
--> ROLLBACK
CREATE FUNCTION report(t regclass) RETURNS TABLE (id int, line text) LANGUAGE plpgsql AS $$ DECLARE r record; a int[] := '{}'; BEGIN <<rows>> FOR r IN EXECUTE format('SELECT * FROM %s WHERE id > $1 ORDER BY 1', t) USING 0 LOOP CONTINUE rows WHEN r.id = 2; a[r.id] := r.id; id := r.id; line := r::text || a::text; RETURN NEXT; END LOOP; RETURN QUERY SELECT 0, max(name) FROM items; END $$;
--> CREATE FUNCTION
SELECT * FROM report('items');
--> SELECT 3 (id 23, line 25)
--> ["0","washer"]
--> ["1","(1,nut,0.50){1}"]
--> ["3","(3,washer,9.00){1,NULL,3}"]
CREATE FUNCTION clash(id int) RETURNS text LANGUAGE plpgsql AS 'BEGIN RETURN (SELECT name FROM items WHERE id = 1); END';
--> CREATE FUNCTION
SELECT clash(1);
--> ERROR 42702
CREATE FUNCTION pair() RETURNS record LANGUAGE plpgsql AS $$ BEGIN RETURN (1, 'a b'::text); END $$;
--> CREATE FUNCTION
SELECT pair(), to_json(pair()), * FROM pair() AS (a int, b text);
--> SELECT 1 (pair 2249, to_json 114, a 23, b 25)
--> ["(1,\"a b\")","{\"f1\":1,\"f2\":\"a b\"}","1","a b"]
CREATE FUNCTION browse(c refcursor) RETURNS int LANGUAGE plpgsql AS $$ DECLARE n int; BEGIN OPEN c SCROLL FOR SELECT id FROM items ORDER BY 1; FETCH LAST FROM c INTO n; MOVE FIRST FROM c; RETURN n; END $$;
--> CREATE FUNCTION
BEGIN;
--> BEGIN
SELECT browse('c');
--> SELECT 1 (browse 23)
--> ["3"]
FETCH ALL c;
--> FETCH 2 (id 23)
--> ["2"]
--> ["3"]
COMMIT;
--> COMMIT
DO $$ DECLARE n int; BEGIN SELECT id INTO STRICT n FROM items; END $$;
--> ERROR P0003
DO $$ BEGIN DELETE FROM items; RAISE 'no %', 1 USING ERRCODE = 'serialization_failure'; END $$;
--> ERROR 40001
DO $$ DECLARE n int := 2; BEGIN CREATE TYPE mood AS ENUM ('ok'); BEGIN CREATE TYPE mood AS ENUM ('ok'); EXCEPTION WHEN duplicate_object THEN NULL; END; IF NOT EXISTS (SELECT FROM pg_tables WHERE tablename = 'log') THEN CREATE TABLE log AS SELECT n; END IF; END $$;
--> DO
CREATE FUNCTION migrate() RETURNS bigint LANGUAGE plpgsql AS $$ BEGIN ALTER TABLE log ALTER n TYPE text, ADD r float8 DEFAULT random(); CREATE INDEX ON log (n); INSERT INTO log VALUES ('3'); ALTER TABLE log DROP r; RETURN (SELECT count(*) FROM log); END $$;
--> CREATE FUNCTION
SELECT migrate();
--> SELECT 1 (migrate 20)
--> ["2"]
CREATE PROCEDURE batches(INOUT done int) LANGUAGE plpgsql AS $$ BEGIN FOR i IN 5..8 LOOP INSERT INTO log VALUES (i); IF i % 2 = 0 THEN COMMIT; done := done + 1; ELSE ROLLBACK; END IF; END LOOP; END $$;
--> CREATE PROCEDURE
CALL batches(0);
--> CALL (done 23)
--> ["2"]
DO $$ DECLARE n int := 10; BEGIN CALL batches(n); INSERT INTO log VALUES (n); COMMIT; INSERT INTO log VALUES (1 / 0); END $$;
--> ERROR 22012
SELECT * FROM log;
--> SELECT 7 (n 25)
--> ["12"]
--> ["2"]
--> ["3"]
--> ["6"]
--> ["6"]
--> ["8"]
--> ["8"]
BEGIN;
--> BEGIN
CALL batches(0);
--> ERROR 2D000
ROLLBACK;
--> ROLLBACK
SELECT batches(0);
--> ERROR 42809
CREATE AGGREGATE chain(text) (SFUNC = add, STYPE = text, INITCOND = '', FINALFUNC = upper);
--> CREATE AGGREGATE
CREATE AGGREGATE plus(int) (SFUNC = add, STYPE = int);
--> CREATE AGGREGATE
SELECT chain(name ORDER BY id DESC), plus(DISTINCT id / 2), plus(id) FILTER (WHERE false) FROM items;
--> SELECT 1 (chain 25, plus 23, plus 23)
--> ["+WASHER+BOLT+NUT","1",null]
SELECT plus(id) OVER (ORDER BY id) FROM items;
--> SELECT 3 (plus 23)
--> ["1"]
--> ["3"]
--> ["6"]
CREATE FUNCTION app.fold(t text) RETURNS text IMMUTABLE LANGUAGE plpgsql AS $$ BEGIN IF t = '' THEN RETURN NULL; END IF; RETURN lower(t); END $$;
--> CREATE FUNCTION
SET search_path = app, public;
--> SET
CREATE TABLE public.tags (name text CHECK (fib(length(name)) < 5), n int DEFAULT add(1), folded text GENERATED ALWAYS AS (fold(name)) STORED);
--> CREATE TABLE
CREATE UNIQUE INDEX ON tags (fold(name));
--> CREATE INDEX
CREATE VIEW public.folded AS SELECT fold(name) FROM tags;
--> CREATE VIEW
RESET search_path;
--> RESET
INSERT INTO tags VALUES ('Ab') RETURNING *;
--> INSERT 0 1 (name 25, n 23, folded 25)
--> ["Ab","2","ab"]
INSERT INTO tags VALUES ('aB');
--> ERROR 23505: duplicate key value violates unique constraint "tags_fold_idx"
INSERT INTO tags VALUES ('too long');
--> ERROR 23514: new row for relation "tags" violates check constraint "tags_name_check"
ALTER TABLE tags ADD CHECK (fib(n) > 1);
--> ERROR 23514
ALTER FUNCTION app.fold RENAME TO small;
--> ALTER FUNCTION
ALTER SCHEMA app RENAME TO lib;
--> ALTER SCHEMA
SELECT * FROM folded;
--> SELECT 1 (fold 25)
--> ["ab"]
DROP FUNCTION lib.small;
--> ERROR 2BP01
DROP SCHEMA lib CASCADE;
--> DROP SCHEMA
SELECT * FROM tags;
--> SELECT 1 (name 25, n 23)
--> ["Ab","2"]
DROP TABLE items;
--> ERROR 2BP01
COMMENT ON FUNCTION add(int, int) IS 'sums';
--> COMMENT
ALTER FUNCTION fib SET search_path = public, pg_temp SECURITY DEFINER;
--> ALTER FUNCTION
SELECT oid::regprocedure::text, prokind, provolatile, pg_get_function_arguments(oid), pg_get_function_result(oid), obj_description(oid, 'pg_proc') FROM pg_proc WHERE pronamespace = 'public'::regnamespace;
--> SELECT 16 (oid 25, prokind 18, provolatile 18, pg_get_function_arguments 25, pg_get_function_result 25, obj_description 25)
--> ["add(integer,integer)","f","i","a integer, b integer DEFAULT 1","integer","sums"]
--> ["add(text,text)","f","i","a text, b text","text",null]
--> ["batches(integer)","p","v","INOUT done integer",null,null]
--> ["browse(refcursor)","f","v","c refcursor","integer",null]
--> ["chain(text)","a","i","text","text",null]
--> ["cheaper(numeric)","f","s","numeric","SETOF items",null]
--> ["clash(integer)","f","v","id integer","text",null]
--> ["fib(integer)","f","i","n integer","integer",null]
--> ["label(items)","f","v","items","text",null]
--> ["migrate()","f","v","","bigint",null]
--> ["pair()","f","v","","record",null]
--> ["plus(integer)","a","i","integer","integer",null]
--> ["put(integer,text)","f","v","k integer, v text","text",null]
--> ["report(regclass)","f","v","t regclass","TABLE(id integer, line text)",null]
--> ["sneaky()","f","s","","void",null]
--> ["total(anyarray)","f","v","VARIADIC v anyarray, OUT sum anyelement, OUT n integer","record",null]
SELECT to_json(pg_get_functiondef('fib(int)'::regprocedure));
--> SELECT 1 (to_json 114)
--> ["\"CREATE OR REPLACE FUNCTION public.fib(n integer)\\n RETURNS integer\\n LANGUAGE plpgsql\\n IMMUTABLE SECURITY DEFINER\\n SET search_path TO 'public', 'pg_temp'\\nAS $function$ BEGIN RETURN CASE WHEN n < 2 THEN n ELSE fib(n - 1) + fib(n - 2) END; END $function$\\n\""]
CREATE FUNCTION pg_temp.two() RETURNS int BEGIN ATOMIC SELECT 1; SELECT 2; END;
--> CREATE FUNCTION
SELECT pg_temp.two();
--> SELECT 1 (two 23)
--> ["2"]
SELECT two();
--> ERROR 42883
DROP FUNCTION add;
--> ERROR 42725
DROP FUNCTION IF EXISTS missing(int), pair;
--> DROP FUNCTION
CREATE TABLE people (id int PRIMARY KEY, name text, seen timestamptz, more json);
--> CREATE TABLE
INSERT INTO people SELECT i, 'p' || i, NULL, '{}' FROM generate_series(1, 12) i;
--> INSERT 0 12
CREATE FUNCTION shouted(people) RETURNS text STABLE LANGUAGE plpgsql AS 'BEGIN RETURN upper($1.name); END';
--> CREATE FUNCTION
SELECT public.people.shouted FROM people WHERE people.shouted = 'P2';
--> SELECT 1 (shouted 25)
--> ["P2"]
WITH changed AS (UPDATE people SET name = 'ann' WHERE id = 1 RETURNING *) SELECT changed.shouted FROM changed;
--> SELECT 1 (shouted 25)
--> ["ANN"]
SELECT g.shouted FROM generate_series(1, 2) g;
--> ERROR 42703
SELECT a *= b, a *<> b FROM people a, people b WHERE a.id = 1 AND b.id < 3 ORDER BY b.id;
--> SELECT 2 (?column? 16, ?column? 16)
--> ["t","f"]
--> ["f","t"]
SELECT a = b FROM (SELECT 1) a, (SELECT 'x') b;
--> ERROR 42804
WITH next AS (SELECT id FROM people ORDER BY id LIMIT 8 FOR UPDATE SKIP LOCKED), claimed AS (UPDATE people p SET name = 'taken' FROM next WHERE p.id = next.id AND p.id > 1 RETURNING p.id) SELECT array_agg(id) FROM claimed;
--> SELECT 1 (array_agg 1007)
--> ["{2,3,4,5,6,7,8}"]
DELETE FROM people USING (SELECT id FROM people ORDER BY id DESC LIMIT 2) last (n) WHERE id = n RETURNING *, last;
--> DELETE 2 (id 23, name 25, seen 1184, more 114, n 23, last 2249)
--> ["11","p11",null,"{}","11","(11)"]
--> ["12","p12",null,"{}","12","(12)"]
CREATE EXTENSION moddatetime;
--> CREATE EXTENSION
CREATE TRIGGER touch BEFORE UPDATE ON people FOR EACH ROW EXECUTE FUNCTION public.moddatetime(seen);
--> CREATE TRIGGER
UPDATE people SET name = 'bob' WHERE id = 2 RETURNING seen = now();
--> UPDATE 1 (?column? 16)
--> ["t"]
DROP EXTENSION moddatetime;
--> ERROR 2BP01
CREATE FUNCTION precedes() RETURNS bool[] LANGUAGE plpgsql AS $$ DECLARE c text COLLATE "C" := 'a'; e text COLLATE "en-x-icu" := 'a'; BEGIN RETURN ARRAY[c < 'B', e < 'B', (SELECT e < 'B' FROM people LIMIT 1)]; END $$;
--> CREATE FUNCTION
SELECT precedes();
--> SELECT 1 (precedes 1000)
--> ["{f,t,t}"]
DO 'DECLARE n int COLLATE "C"; BEGIN END';
--> ERROR 42804
SELECT hashtext(''), hashtext('more than twelve bytes, é'), hashtextextended('a', -5), hashint4(-1), hashint8extended(-5000000000, 0), uuid_hash(md5('a')::uuid);
--> SELECT 1 (hashtext 23, hashtext 23, hashtextextended 20, hashint4 23, hashint8extended 20, uuid_hash 23)
--> ["-1477818771","206675133","4255227035821428796","385747274","6327884766802921082","1862406782"]
SELECT uuid_send(md5('a')::uuid), timestamptz_send('2020-01-01Z'), pg_sleep_for('1 ms'), timeofday()::timestamptz >= now();
--> SELECT 1 (uuid_send 17, timestamptz_send 17, pg_sleep_for 2278, ?column? 16)
--> ["\\x0cc175b9c0f1b6a831c399e269772661","\\x00023e0786c26000","","t"]
SELECT to_jsonb(date '2026-01-02')::text::date, quote_literal('2026-01-02 03:04')::timestamp;
--> SELECT 1 (to_jsonb 1082, quote_literal 1114)
--> ["2026-01-02","2026-01-02 03:04:00"]
CREATE EXTENSION IF NOT EXISTS hstore;
--> CREATE EXTENSION
SELECT hstore('a=>1')::text;
--> SELECT 1 (hstore 25)
--> ["\"a\"=>\"1\""]
SELECT reltype::regtype, typtype FROM pg_class c JOIN pg_type t ON t.oid = reltype AND typrelid = c.oid WHERE relname = 'pg_index';
--> SELECT 1 (reltype 2206, typtype 18)
--> ["pg_index","c"]
ALTER TABLE people DROP name;
--> ALTER TABLE
CREATE VIEW sightings AS SELECT seen, 1 AS one, id FROM people;
--> CREATE VIEW
SELECT m[1]::oid::regclass, m[2] FROM pg_rewrite, regexp_matches(ev_action::text, ':resorigtbl (\d+) :resorigcol (\d+)', 'g') m WHERE ev_class = 'sightings'::regclass;
--> SELECT 3 (m 2205, m 25)
--> ["-","0"]
--> ["people","1"]
--> ["people","3"]
SELECT jsonb_array_element('[1, 2]', 1), json_object_field_text('{"a": "b"}', 'a'), numeric_mul(1.5, 2);
--> SELECT 1 (jsonb_array_element 3802, json_object_field_text 25, numeric_mul 1700)
--> ["2","b","3.0"]
SELECT *, pg_stat_get_live_tuples('people'::regclass) >= 0, pg_stat_get_dead_tuples(0) FROM pg_available_extensions() WHERE name = 'plpgsql';
--> SELECT 1 (name 19, default_version 25, comment 25, ?column? 16, pg_stat_get_dead_tuples 20)
--> ["plpgsql","1.0","PL/pgSQL procedural language","t","0"]
SELECT trim_scale(variance(a) * 1e1000) FROM (VALUES (0), (3e-500), (-3e-500), (4e-500 - 1e-16383), (1e-16383 - 4e-500)) v (a);
--> SELECT 1 (trim_scale 1700)
--> ["12"]
