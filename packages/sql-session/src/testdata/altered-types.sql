CREATE TYPE mark AS ENUM ('', 'a');
--> CREATE TYPE
CREATE TABLE marks (m mark);
--> CREATE TABLE
INSERT INTO marks VALUES ('');
--> INSERT 0 1
ALTER TYPE mark ADD VALUE 'b' BEFORE '';
--> ALTER TYPE
ALTER TYPE mark ADD VALUE 'c' AFTER '';
--> ALTER TYPE
ALTER TYPE mark RENAME VALUE '' TO 'none';
--> ALTER TYPE
SELECT m::text, enum_range(m)::text FROM marks;
--> SELECT 1 (m 25, enum_range 25)
--> ["none","{b,none,c,a}"]
DROP DOMAIN mark CASCADE;
--> ERROR 42809
DROP TYPE mark[] CASCADE;
--> ERROR 2BP01
DROP TYPE elsewhere.public.mark CASCADE;
--> ERROR 0A000
CREATE TABLE elsewhere.public.t ();
--> ERROR 0A000
CREATE DOMAIN base AS int DEFAULT 1;
--> CREATE DOMAIN
CREATE DOMAIN derived AS base;
--> CREATE DOMAIN
CREATE TABLE presets (a base, b derived);
--> CREATE TABLE
ALTER DOMAIN base SET DEFAULT 2;
--> ALTER DOMAIN
INSERT INTO presets DEFAULT VALUES RETURNING *;
--> INSERT 0 1 (a 23, b 23)
--> ["2","1"]
ALTER DOMAIN derived DROP DEFAULT;
--> ALTER DOMAIN
INSERT INTO presets DEFAULT VALUES RETURNING *;
--> INSERT 0 1 (a 23, b 23)
--> ["2",null]
CREATE TYPE loan AS (rate numeric(5, 2), amount int, term interval day);
--> CREATE TYPE
CREATE TABLE loans (l loan);
--> CREATE TABLE
INSERT INTO loans VALUES ('(1.25,7,3)');
--> INSERT 0 1
ALTER TYPE loan ALTER ATTRIBUTE rate TYPE numeric(5, 0);
--> ERROR 0A000
ALTER TYPE loan ALTER ATTRIBUTE amount TYPE base;
--> ERROR 0A000
ALTER TYPE loan ADD ATTRIBUTE note text;
--> ALTER TYPE
SELECT l::text FROM loans;
--> SELECT 1 (l 25)
--> ["(1.25,7,\"3 days\",)"]
SELECT json_populate_record(NULL::loan, '{"rate": 1.256, "term": "3"}')::text;
--> SELECT 1 (json_populate_record 25)
--> ["(1.26,,\"3 days\",)"]
CREATE FUNCTION own_zone() RETURNS text LANGUAGE sql SET "TimeZone" TO 'Asia/Tokyo' AS $$ SELECT current_setting('timezone') $$;
--> CREATE FUNCTION
ALTER FUNCTION own_zone() RESET timezone;
--> ALTER FUNCTION
SELECT own_zone() = current_setting('timezone');
--> SELECT 1 (?column? 16)
--> ["t"]
DROP FUNCTION elsewhere.public.own_zone();
--> ERROR 0A000
CREATE PROCEDURE twin(a int, OUT b int) LANGUAGE sql AS 'SELECT 1';
--> CREATE PROCEDURE
CREATE PROCEDURE twin(a int, b int) LANGUAGE sql AS 'SELECT 1';
--> CREATE PROCEDURE
DROP PROCEDURE twin(int, int);
--> ERROR 42725
DROP PROCEDURE twin(IN int, IN int);
--> DROP PROCEDURE
SELECT pronargs FROM pg_proc WHERE proname = 'twin';
--> SELECT 1 (pronargs 21)
--> ["1"]
DROP PROCEDURE twin(int, int);
--> DROP PROCEDURE
CREATE AGGREGATE from_ten(numeric) (sfunc = numeric_add, stype = numeric, initcond1 = 10);
--> CREATE AGGREGATE
SELECT from_ten(1);
--> SELECT 1 (from_ten 1700)
--> ["11"]
SELECT from_ten(n) FILTER (WHERE n > 1) FROM generate_series(1, 3) n;
--> SELECT 1 (from_ten 1700)
--> ["15"]
SELECT (json_populate_record(NULL::loan, '{"rate": 1.256}')).rate;
--> SELECT 1 (rate 1700)
--> ["1.26"]
SELECT from_ten(1) WHERE false;
--> SELECT 1 (from_ten 1700)
--> ["10"]
