CREATE DOMAIN positive AS int CHECK (VALUE > 0) DEFAULT 1;
--> CREATE DOMAIN
CREATE DOMAIN digit AS positive NOT NULL CHECK (VALUE < 10);
--> CREATE DOMAIN
CREATE DOMAIN code AS varchar(3) CHECK (VALUE ~ '^[A-Z]+$');
--> CREATE DOMAIN
SELECT 5::digit + 20, 'ABCD'::code, pg_typeof(1::positive)::text;
--> SELECT 1 (?column? 23, code 1043, pg_typeof 25)
--> ["25","ABC","positive"]
SELECT 0::digit;
--> ERROR 23514: value for domain digit violates check constraint "positive_check"
SELECT NULL::digit;
--> ERROR 23502: domain digit does not allow null values
SELECT '{1,0}'::positive[];
--> ERROR 23514: value for domain positive violates check constraint "positive_check"
CREATE TYPE place AS (city text, zip code, since date, area numeric(4,1));
--> CREATE TYPE
SELECT '("a ""b""",AB,2020-01-02,1.25)'::place::text, (ROW('x', 'Y', '2020-01-01', 2)::place).*;
--> SELECT 1 (text 25, city 25, zip 1043, since 1082, area 1700)
--> ["(\"a \"\"b\"\"\",AB,2020-01-02,1.3)","x","Y","2020-01-01","2.0"]
SELECT '(a,b,,)'::place;
--> ERROR 23514: value for domain code violates check constraint "code_check"
SELECT '(a)'::place;
--> ERROR 22P02
CREATE TABLE people (id digit PRIMARY KEY, n positive, home place, past place[]);
--> CREATE TABLE
INSERT INTO people (home, past) VALUES (('Oslo', 'N', NULL, 1), ARRAY['(Rome,I,,)'::place]);
--> INSERT 0 1
INSERT INTO people VALUES (2, -1);
--> ERROR 23514: value for domain positive violates check constraint "positive_check"
INSERT INTO people (id, home.city, home.zip) VALUES (2, 'Bern', 'CH');
--> INSERT 0 1
UPDATE people SET home.zip = 'no';
--> ERROR 23514: value for domain code violates check constraint "code_check"
UPDATE people SET home.area = 2.55, past[1].city = 'Pisa', n = 7 WHERE (home).city = 'Oslo';
--> UPDATE 1
SELECT id, n, home::text, past::text, to_jsonb(home), home = '(Oslo,N,,2.6)'::place FROM people;
--> SELECT 2 (id 23, n 23, home 25, past 25, to_jsonb 3802, ?column? 16)
--> ["1","7","(Oslo,N,,2.6)","{\"(Pisa,I,,)\"}","{\"zip\": \"N\", \"area\": 2.6, \"city\": \"Oslo\", \"since\": null}","t"]
--> ["2","1","(Bern,CH,,)",null,"{\"zip\": \"CH\", \"area\": null, \"city\": \"Bern\", \"since\": null}","f"]
SELECT p.* FROM people, unnest(past) p;
--> SELECT 1 (city 25, zip 1043, since 1082, area 1700)
--> ["Pisa","I",null,null]
SELECT * FROM jsonb_populate_record(NULL::place, '{"city": "Bonn"}');
--> SELECT 1 (city 25, zip 1043, since 1082, area 1700)
--> ["Bonn",null,null,null]
ALTER DOMAIN positive ADD CONSTRAINT small CHECK (VALUE < 5);
--> ERROR 23514
ALTER DOMAIN positive ADD CONSTRAINT small CHECK (VALUE < 8);
--> ALTER DOMAIN
INSERT INTO people VALUES (8);
--> ERROR 23514: value for domain digit violates check constraint "small"
ALTER DOMAIN positive DROP CONSTRAINT small;
--> ALTER DOMAIN
ALTER DOMAIN positive RENAME TO natural_number;
--> ALTER DOMAIN
ALTER TYPE place ADD ATTRIBUTE country text;
--> ALTER TYPE
ALTER TYPE place RENAME TO address;
--> ALTER TYPE
ALTER TYPE address ADD ATTRIBUTE again address;
--> ERROR 42P16
ALTER TYPE address ALTER ATTRIBUTE city TYPE int;
--> ERROR 0A000
INSERT INTO people VALUES (8) RETURNING n;
--> INSERT 0 1 (n 23)
--> ["1"]
SELECT home::text FROM people;
--> SELECT 3 (home 25)
--> ["(Bern,CH,,,)"]
--> ["(Oslo,N,,2.6,)"]
--> [null]
SELECT attname, format_type(atttypid, atttypmod) FROM pg_attribute WHERE attrelid IN ('people'::regclass, 'address'::regclass) AND attnum > 0;
--> SELECT 9 (attname 19, format_type 25)
--> ["area","numeric(4,1)"]
--> ["city","text"]
--> ["country","text"]
--> ["home","address"]
--> ["id","digit"]
--> ["n","natural_number"]
--> ["past","address[]"]
--> ["since","date"]
--> ["zip","code"]
SELECT typname, typtype, typnotnull, typdefault, format_type(typbasetype, typtypmod), pg_get_constraintdef(c.oid) FROM pg_type t JOIN pg_constraint c ON contypid = t.oid WHERE typnamespace = 'public'::regnamespace AND typname <> 'digit';
--> SELECT 2 (typname 19, typtype 18, typnotnull 16, typdefault 25, format_type 25, pg_get_constraintdef 25)
--> ["code","d","f",null,"character varying(3)","CHECK (((VALUE)::text ~ '^[A-Z]+$'::text))"]
--> ["natural_number","d","f","1","integer","CHECK ((VALUE > 0))"]
CREATE DOMAIN required AS text NOT NULL;
--> CREATE DOMAIN
ALTER TABLE people ADD note required;
--> ERROR 23502
DO $$ DECLARE d digit := 9; BEGIN d := d + 1; END $$;
--> ERROR 23514: value for domain digit violates check constraint "digit_check"
DROP DOMAIN natural_number;
--> ERROR 2BP01
DROP DOMAIN natural_number CASCADE;
--> DROP DOMAIN
DROP TYPE address CASCADE;
--> DROP TYPE
SELECT count(*) FROM information_schema.columns WHERE table_name = 'people';
--> SELECT 1 (count 20)
--> ["0"]
-- A computed value keeps the domain that all of its sources have.
CREATE DOMAIN score AS int CHECK (VALUE > 0);
--> CREATE DOMAIN
CREATE TABLE scores (one score, many score[], plain int);
--> CREATE TABLE
INSERT INTO scores VALUES (1, '{2}', -1);
--> INSERT 0 1
SELECT pg_typeof(unnest(many)), pg_typeof(x), pg_typeof(many || one), pg_typeof(many || many), pg_typeof(many || plain), pg_typeof(ARRAY[one]), pg_typeof(ARRAY[one, plain]) FROM scores, unnest(many) x;
--> SELECT 1 (pg_typeof 2206, pg_typeof 2206, pg_typeof 2206, pg_typeof 2206, pg_typeof 2206, pg_typeof 2206, pg_typeof 2206)
--> ["score","score","score[]","score[]","integer[]","score[]","integer[]"]
SELECT pg_typeof(coalesce(one, one)), pg_typeof(coalesce(one, 1)), pg_typeof(greatest(one, one)), pg_typeof(CASE WHEN plain > 0 THEN one ELSE one END), pg_typeof(CASE WHEN plain > 0 THEN one END), pg_typeof(nullif(one, one)), pg_typeof(one + one) FROM scores;
--> SELECT 1 (pg_typeof 2206, pg_typeof 2206, pg_typeof 2206, pg_typeof 2206, pg_typeof 2206, pg_typeof 2206, pg_typeof 2206)
--> ["score","integer","score","score","integer","integer","integer"]
SELECT pg_typeof((SELECT one)), pg_typeof(ARRAY(SELECT one)), pg_typeof(lag(one) OVER ()), pg_typeof(lag(one, 1, 0) OVER ()), pg_typeof(ARRAY[one]::int[]) FROM scores;
--> SELECT 1 (pg_typeof 2206, pg_typeof 2206, pg_typeof 2206, pg_typeof 2206, pg_typeof 2206)
--> ["score","score[]","score","integer","integer[]"]
SELECT pg_typeof(array_agg(one)), pg_typeof(max(one)), pg_typeof(sum(one)) FROM scores;
--> SELECT 1 (pg_typeof 2206, pg_typeof 2206, pg_typeof 2206)
--> ["score[]","integer","bigint"]
SELECT pg_typeof(one) FROM unnest(ARRAY(SELECT s FROM scores s));
--> SELECT 1 (pg_typeof 2206)
--> ["score"]
CREATE TABLE all_scores AS SELECT one FROM scores UNION ALL SELECT plain FROM scores;
--> SELECT 2
SELECT pg_typeof(x) FROM (VALUES (1::score), (-1)) v(x);
--> SELECT 2 (pg_typeof 2206)
--> ["integer"]
--> ["integer"]
CREATE TABLE single_scores AS SELECT unnest(many) AS one, ARRAY[one] AS many FROM scores;
--> SELECT 1
INSERT INTO single_scores VALUES (0);
--> ERROR 23514: value for domain score violates check constraint "score_check"
CREATE FUNCTION kind_of(score) RETURNS text RETURN 'score';
--> CREATE FUNCTION
CREATE FUNCTION kind_of(int) RETURNS text RETURN 'int';
--> CREATE FUNCTION
SELECT kind_of(x), kind_of(coalesce(one, x)), kind_of(coalesce(one, plain)) FROM scores, unnest(many) x;
--> SELECT 1 (kind_of 25, kind_of 25, kind_of 25)
--> ["score","score","int"]
-- The whole row of a view has the view's type.
CREATE VIEW score_view AS SELECT one, plain, 'a' AS label FROM scores;
--> CREATE VIEW
CREATE VIEW score_rows AS SELECT v, array_agg(v) OVER () AS list FROM score_view v;
--> CREATE VIEW
ALTER VIEW score_view RENAME TO score_list;
--> ALTER VIEW
CREATE OR REPLACE VIEW score_list AS SELECT one, plain, 'a' AS label, 5 AS added FROM scores;
--> CREATE VIEW
SELECT v::text, (v).added, list::text, pg_typeof(v) FROM score_rows;
--> SELECT 1 (v 25, added 23, list 25, pg_typeof 2206)
--> ["(1,-1,a,5)","5","{\"(1,-1,a,5)\"}","score_list"]
SELECT to_json(v) FROM score_list v(a, b);
--> SELECT 1 (to_json 114)
--> ["{\"one\":1,\"plain\":-1,\"label\":\"a\",\"added\":5}"]
DROP VIEW score_list;
--> ERROR 2BP01
-- A value of the base type does not gain a domain.
SELECT kind_of(one) FROM scores JOIN (SELECT 1 AS one) s USING (one);
--> SELECT 1 (kind_of 25)
--> ["int"]
WITH RECURSIVE r(n) AS (SELECT one FROM scores UNION ALL SELECT n - 1 FROM r WHERE n > -1) SELECT n FROM r;
--> ERROR 42804
WITH RECURSIVE r(n, path) AS (SELECT one, ARRAY[one] FROM scores UNION ALL SELECT one, path || one FROM r, scores WHERE cardinality(path) < 2) SELECT path::text FROM r;
--> SELECT 2 (path 25)
--> ["{1,1}"]
--> ["{1}"]
CREATE OR REPLACE VIEW score_list AS SELECT -1 AS one, plain, 'a' AS label, 5 AS added FROM scores;
--> ERROR 42P16
