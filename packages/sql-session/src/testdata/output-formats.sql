-- The settings for output apply wherever a value becomes text.
CREATE EXTENSION IF NOT EXISTS hstore;
--> CREATE EXTENSION
CREATE TABLE t AS SELECT interval '1 day 2 hours' AS i, 'a'::bytea AS b, 1 / 3::float8 AS f;
--> SELECT 1
CREATE INDEX ON t ((b::text));
--> CREATE INDEX
CREATE VIEW v AS SELECT i::text, b::text FROM t;
--> CREATE VIEW
CREATE TABLE w (b bytea, assigned text, preset text DEFAULT interval '1 day', generated text GENERATED ALWAYS AS (b::text) STORED);
--> CREATE TABLE
CREATE TABLE checked (b bytea CHECK (b::text <> 'a'));
--> CREATE TABLE
CREATE FUNCTION shown(i interval, b bytea) RETURNS text LANGUAGE plpgsql AS $$DECLARE s text := i; BEGIN RAISE '% % %', s, i, b; EXCEPTION WHEN OTHERS THEN RETURN SQLERRM; END$$;
--> CREATE FUNCTION
CREATE FUNCTION own(i interval) RETURNS text LANGUAGE sql SET intervalstyle = postgres_verbose AS 'SELECT i::text';
--> CREATE FUNCTION
PREPARE p AS SELECT i::text, b::text, f::text FROM t;
--> PREPARE
EXECUTE p;
--> SELECT 1 (i 25, b 25, f 25)
--> ["1 day 02:00:00","\\x61","0.3333333333333333"]
SELECT 'a'::bytea::text, interval '1 day'::varchar, (1 / 3::float8)::text, 'x' || 1 / 3::float4;
--> SELECT 1 (text 25, varchar 1043, text 25, ?column? 25)
--> ["\\x61","1 day","0.3333333333333333","x0.3333333333333333"]
SELECT concat(i, b, f), format('%s %L', i, b), quote_literal(i), 'x' || i, 'x' || f, ROW(i, b, f)::text FROM t;
--> SELECT 1 (concat 25, format 25, quote_literal 25, ?column? 25, ?column? 25, row 25)
--> ["1 day 02:00:00\\x610.3333333333333333","1 day 02:00:00 E'\\\\x61'","'1 day 02:00:00'","x1 day 02:00:00","x0.3333333333333333","(\"1 day 02:00:00\",\"\\\\x61\",0.3333333333333333)"]
SELECT ARRAY[i]::text, ARRAY[b]::text[], array_to_string(ARRAY[f], ','), to_json(i), to_jsonb(t), hstore(t) -> 'i' FROM t;
--> SELECT 1 (array 25, array 1009, array_to_string 25, to_json 114, to_jsonb 3802, ?column? 25)
--> ["{\"1 day 02:00:00\"}","{\"\\\\x61\"}","0.3333333333333333","\"1 day 02:00:00\"","{\"b\": \"\\\\x61\", \"f\": 0.3333333333333333, \"i\": \"1 day 02:00:00\"}","1 day 02:00:00"]
SELECT json_agg(i), jsonb_object_agg(b, f), string_agg(b::text, ',') FROM t;
--> SELECT 1 (json_agg 114, jsonb_object_agg 3802, string_agg 25)
--> ["[\"1 day 02:00:00\"]","{\"\\\\x61\": 0.3333333333333333}","\\x61"]
SELECT (SELECT count(*) FROM t WHERE b::text = 'a'), (SELECT count(*) FROM t WHERE b::text = '\x61');
--> SELECT 1 (count 20, count 20)
--> ["0","1"]
SELECT shown(t.i, t.b), own(t.i), v.* FROM t, v;
--> SELECT 1 (shown 25, own 25, i 25, b 25)
--> ["1 day 02:00:00 1 day 02:00:00 \\x61","@ 1 day 2 hours","1 day 02:00:00","\\x61"]
INSERT INTO w (b, assigned) SELECT b, i FROM t RETURNING assigned, preset, generated;
--> INSERT 0 1 (assigned 25, preset 25, generated 25)
--> ["1 day 02:00:00","1 day","\\x61"]
INSERT INTO checked VALUES ('a');
--> INSERT 0 1
SET intervalstyle = iso_8601;
--> SET
SET bytea_output = escape;
--> SET
SET extra_float_digits = -10;
--> SET
EXECUTE p;
--> SELECT 1 (i 25, b 25, f 25)
--> ["P1DT2H","a","0.33333"]
SELECT 'a'::bytea::text, interval '1 day'::varchar, (1 / 3::float8)::text, 'x' || 1 / 3::float4;
--> SELECT 1 (text 25, varchar 1043, text 25, ?column? 25)
--> ["a","P1D","0.33333","x0.33333"]
SELECT concat(i, b, f), format('%s %L', i, b), quote_literal(i), 'x' || i, 'x' || f, ROW(i, b, f)::text FROM t;
--> SELECT 1 (concat 25, format 25, quote_literal 25, ?column? 25, ?column? 25, row 25)
--> ["P1DT2Ha0.33333","P1DT2H 'a'","'P1DT2H'","xP1DT2H","x0.33333","(P1DT2H,a,0.33333)"]
SELECT ARRAY[i]::text, ARRAY[b]::text[], array_to_string(ARRAY[f], ','), to_json(i), to_jsonb(t), hstore(t) -> 'i' FROM t;
--> SELECT 1 (array 25, array 1009, array_to_string 25, to_json 114, to_jsonb 3802, ?column? 25)
--> ["{P1DT2H}","{a}","0.33333","\"P1DT2H\"","{\"b\": \"a\", \"f\": 0.33333, \"i\": \"P1DT2H\"}","P1DT2H"]
SELECT json_agg(i), jsonb_object_agg(b, f), string_agg(b::text, ',') FROM t;
--> SELECT 1 (json_agg 114, jsonb_object_agg 3802, string_agg 25)
--> ["[\"P1DT2H\"]","{\"a\": 0.33333}","a"]
SELECT (SELECT count(*) FROM t WHERE b::text = 'a'), (SELECT count(*) FROM t WHERE b::text = '\x61');
--> SELECT 1 (count 20, count 20)
--> ["1","0"]
SELECT shown(t.i, t.b), own(t.i), v.* FROM t, v;
--> SELECT 1 (shown 25, own 25, i 25, b 25)
--> ["P1DT2H P1DT2H a","@ 1 day 2 hours","P1DT2H","a"]
INSERT INTO w (b, assigned) SELECT b, i FROM t RETURNING assigned, preset, generated;
--> INSERT 0 1 (assigned 25, preset 25, generated 25)
--> ["P1DT2H","P1D","a"]
INSERT INTO checked VALUES ('a');
--> ERROR 23514: new row for relation "checked" violates check constraint "checked_b_check"
CREATE TABLE converted AS TABLE t;
--> SELECT 1
ALTER TABLE converted ALTER i TYPE text, ALTER b TYPE text, ALTER f TYPE text USING f || '', ADD d text DEFAULT 'b'::bytea;
--> ALTER TABLE
-- Definitions keep all their digits.
ALTER TABLE converted ADD e float8 DEFAULT '0.123456789', ADD g float8 DEFAULT '0.123456789'::float8 + 0 * random();
--> ALTER TABLE
CREATE VIEW exact AS SELECT '0.123456789'::float8 AS f;
--> CREATE VIEW
RESET ALL;
--> RESET
INSERT INTO converted DEFAULT VALUES;
--> INSERT 0 1
SELECT * FROM converted, exact;
--> SELECT 2 (i 25, b 25, f 25, d 25, e 701, g 701, f 701)
--> ["P1DT2H","a","0.33333","b","0.123456789","0.123456789","0.123456789"]
--> [null,null,null,"\\x62","0.123456789","0.123456789","0.123456789"]
EXECUTE p;
--> SELECT 1 (i 25, b 25, f 25)
--> ["1 day 02:00:00","\\x61","0.3333333333333333"]
