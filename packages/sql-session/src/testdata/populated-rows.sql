CREATE EXTENSION hstore;
--> CREATE EXTENSION
CREATE DOMAIN positive AS int CHECK (VALUE > 0);
--> CREATE DOMAIN
CREATE DOMAIN present AS int NOT NULL;
--> CREATE DOMAIN
CREATE TYPE c AS (a int, p present);
--> CREATE TYPE
CREATE TABLE t (id int, n numeric(4,1), d positive);
--> CREATE TABLE
INSERT INTO t VALUES (1, 1, 1);
--> INSERT 0 1
SELECT jsonb_populate_record(t, '{"n": 1.26}') FROM t;
--> SELECT 1 (jsonb_populate_record enum)
--> ["(1,1.3,1)"]
SELECT jsonb_populate_record(t, '{"d": -1}') FROM t;
--> ERROR 23514: value for domain positive violates check constraint "positive_check"
SELECT id FROM jsonb_populate_record(NULL::t, '{"d": -1}');
--> ERROR 23514: value for domain positive violates check constraint "positive_check"
SELECT id FROM jsonb_populate_recordset(NULL::t, '[{"d": -1}]');
--> ERROR 23514: value for domain positive violates check constraint "positive_check"
SELECT count(*) FROM jsonb_populate_recordset(NULL::t, '[{"d": -1}]');
--> ERROR 23514: value for domain positive violates check constraint "positive_check"
SELECT jsonb_populate_recordset(NULL::t, '[{"d": -1}]');
--> ERROR 23514: value for domain positive violates check constraint "positive_check"
SELECT t #= 'd=>-1' FROM t;
--> ERROR 23514: value for domain positive violates check constraint "positive_check"
SELECT populate_record(t, 'd=>-1') FROM t;
--> ERROR 23514: value for domain positive violates check constraint "positive_check"
SELECT json_populate_record(NULL::c, '{"a": 1}');
--> ERROR 23502: domain present does not allow null values
SELECT json_populate_record(NULL::c, '{}');
--> ERROR 23502: domain present does not allow null values
SELECT json_populate_record(NULL::c, NULL);
--> SELECT 1 (json_populate_record enum)
--> [null]
SELECT a FROM json_to_record('{"d": -1}') x (a int, d positive);
--> ERROR 23514: value for domain positive violates check constraint "positive_check"
SELECT a FROM json_to_record('{"d": "abc"}') x (a int, d varchar(2));
--> ERROR 22001
SELECT count(*) FROM json_to_recordset('[{"d": -1}]') x (a int, d positive);
--> ERROR 23514: value for domain positive violates check constraint "positive_check"
SELECT * FROM json_to_record('{"r": {"d": -1}}') x (r t);
--> ERROR 23514: value for domain positive violates check constraint "positive_check"
SELECT * FROM json_populate_record(NULL::record, '{"a": 1.26}') x (a numeric(4,1));
--> SELECT 1 (a 1700)
--> ["1.3"]
SELECT * FROM ROWS FROM (json_to_recordset('[{"p": 1}]') AS (p present), generate_series(1, 2));
--> SELECT 2 (p 23, generate_series 23)
--> ["1","1"]
--> [null,"2"]
SELECT count(*) FROM jsonb_populate_record(NULL::t, '{"d": -1}');
--> ERROR 23514: value for domain positive violates check constraint "positive_check"
SELECT jsonb_populate_record(NULL::t, jsonb_array_elements('[{"d": 1}, {"d": 2}]'));
--> SELECT 2 (jsonb_populate_record enum)
--> ["(,,1)"]
--> ["(,,2)"]
SELECT (jsonb_populate_recordset(NULL::t, '[{"d": 1}, {"d": 2}]')).*;
--> SELECT 2 (id 23, n 1700, d 23)
--> [null,null,"1"]
--> [null,null,"2"]
SELECT t #= 'd=>2', count(*) FROM t GROUP BY t #= 'd=>2';
--> SELECT 1 (?column? enum, count 20)
--> ["(1,1.0,2)","1"]
SELECT DISTINCT t #= 'd=>2' FROM t ORDER BY t #= 'd=>2';
--> SELECT 1 (?column? enum)
--> ["(1,1.0,2)"]
SELECT jsonb_populate_record(NULL::t, jsonb_object_agg('d', id)) FROM t;
--> SELECT 1 (jsonb_populate_record enum)
--> ["(,,1)"]
SELECT jsonb_populate_record(NULL::t, jsonb_object_agg('d', id) OVER ()) FROM t;
--> SELECT 1 (jsonb_populate_record enum)
--> ["(,,1)"]
SELECT CASE WHEN id = 2 THEN t #= 'd=>x' END, coalesce(t, t #= 'd=>x') FROM t;
--> SELECT 1 (case enum, coalesce enum)
--> [null,"(1,1.0,1)"]
SELECT id FROM t WHERE id = 2 AND (t #= 'd=>x').d > 0;
--> SELECT 0 (id 23)
SELECT t.id, x.d FROM t LEFT JOIN jsonb_populate_recordset(t, '[{"d": 2}]') WITH ORDINALITY x ON x.d = 3;
--> SELECT 1 (id 23, d 23)
--> ["1",null]
SELECT x.* FROM t LEFT JOIN jsonb_to_record(to_jsonb(t)) x (d positive, n numeric(5,2)) ON true;
--> SELECT 1 (d 23, n 1700)
--> ["1","1.00"]
SELECT a FROM json_to_recordset('[{"a": 1, "d": -1}, {"a": 2}]') x (a int, d positive) WHERE a = 2;
--> ERROR 23514: value for domain positive violates check constraint "positive_check"
UPDATE t SET (n, d) = (SELECT n, d FROM jsonb_populate_record(t, '{"n": 1.26}')) RETURNING *, t #= 'd=>5';
--> UPDATE 1 (id 23, n 1700, d 23, ?column? enum)
--> ["1","1.3","1","(1,1.3,5)"]
UPDATE t SET d = x.d FROM json_to_record('{"id": 1, "d": 7}') x (id int, d positive) WHERE x.id = t.id RETURNING t.d;
--> UPDATE 1 (d 23)
--> ["7"]
CREATE FUNCTION is_even(n int) RETURNS bool LANGUAGE plpgsql AS 'BEGIN PERFORM FROM t; RETURN n % 2 = 0; END';
--> CREATE FUNCTION
CREATE DOMAIN even AS int CHECK (is_even(VALUE));
--> CREATE DOMAIN
CREATE TYPE boxed AS (e even);
--> CREATE TYPE
SELECT * FROM json_populate_recordset(NULL::boxed, '[{"e": 2}]');
--> SELECT 1 (e 23)
--> ["2"]
SELECT * FROM json_populate_recordset(NULL::boxed, '[{"e": 3}]');
--> ERROR 23514: value for domain even violates check constraint "even_check"
SELECT json_populate_recordset(NULL::boxed, '[{"e": 2}]');
--> SELECT 1 (json_populate_recordset enum)
--> ["(2)"]
SELECT * FROM json_to_record('{"b": {"e": 2}}') x (b boxed);
--> SELECT 1 (b enum)
--> ["(2)"]
SELECT * FROM json_to_record('{"e": 2}') x (e even);
--> SELECT 1 (e 23)
--> ["2"]
CREATE FUNCTION patch() RETURNS trigger LANGUAGE plpgsql AS $$DECLARE r record := NEW; v t%ROWTYPE; BEGIN v := r #= 'n=>2.26'; NEW := jsonb_populate_record(NEW, to_jsonb(v)); RETURN NEW #= hstore('d', NEW.id::text); END$$;
--> CREATE FUNCTION
CREATE TRIGGER patch BEFORE INSERT ON t FOR EACH ROW EXECUTE FUNCTION patch();
--> CREATE TRIGGER
INSERT INTO t VALUES (3) RETURNING *;
--> INSERT 0 1 (id 23, n 1700, d 23)
--> ["3","2.3","3"]
INSERT INTO t VALUES (-3);
--> ERROR 23514: value for domain positive violates check constraint "positive_check"
CREATE VIEW patched AS SELECT (t #= 'id=>9').* FROM t;
--> CREATE VIEW
SELECT p #= 'n=>1.26' FROM patched p ORDER BY d;
--> SELECT 2 (?column? enum)
--> ["(9,1.3,3)"]
--> ["(9,1.3,7)"]
CREATE FUNCTION merged(anyelement, jsonb) RETURNS anyelement LANGUAGE sql AS 'SELECT jsonb_populate_record($1, $2)';
--> CREATE FUNCTION
SELECT merged(t, '{"d": 4}') FROM t ORDER BY id;
--> SELECT 2 (merged enum)
--> ["(1,1.3,4)"]
--> ["(3,2.3,4)"]
SELECT pg_typeof(r)::text, r #= 'n=>1.26' FROM unnest(ARRAY(SELECT t FROM t)) r ORDER BY id;
--> SELECT 2 (pg_typeof 25, ?column? enum)
--> ["t","(1,1.3,7)"]
--> ["t","(3,1.3,3)"]
SELECT row_to_json(r) FROM json_populate_record(NULL::t, '{"id": 1}') r (renamed);
--> SELECT 1 (row_to_json 114)
--> ["{\"id\":1,\"n\":null,\"d\":null}"]
SELECT row_to_json(r) FROM json_populate_record(NULL::t, '{"id": 1}') WITH ORDINALITY r (renamed);
--> SELECT 1 (row_to_json 114)
--> ["{\"renamed\":1,\"n\":null,\"d\":null,\"ordinality\":1}"]
SELECT r FROM t LEFT JOIN json_populate_record(NULL::t, '{"id": 1}') r USING (id) ORDER BY id;
--> SELECT 2 (r enum)
--> ["(1,,)"]
--> [null]
CREATE DOMAIN whole AS c NOT NULL;
--> CREATE DOMAIN
SELECT jsonb_populate_recordset(ROW(1, 1)::whole, '[{"a": 2}]')::text, generate_series(1, 2) ORDER BY 2;
--> SELECT 2 (jsonb_populate_recordset 25, generate_series 23)
--> ["(2,1)","1"]
--> [null,"2"]
