SELECT '1.00000005960464477539062500001'::real, '1.000000059604644775390625'::real, '-7.038531e-26'::real::float8, '7.0385313e-26'::real, 1.00000017881393432617187499::real, 1152921573326323713::int8::real;
--> SELECT 1 (float4 700, float4 700, float8 701, float4 700, float4 700, float4 700)
--> ["1.0000001","1","-7.038530691851209e-26","7.0385313e-26","1.0000001","1.1529216e+18"]
CREATE EXTENSION unaccent;
--> CREATE EXTENSION
SELECT md5(string_agg(unaccent(chr(n)), '' ORDER BY n)) FROM (SELECT generate_series(128, 13311) UNION ALL SELECT generate_series(64256, 65519)) AS t(n);
--> SELECT 1 (md5 25)
--> ["4ce1ebd075157d8a89a249407b3ab22e"]
SELECT initcap('élan vital 1ST' COLLATE "C"), initcap('istanbul IŞIK' COLLATE "tr-x-icu");
--> SELECT 1 (initcap 25, initcap 25)
--> ["éLan Vital 1st","İstanbul Işık"]
SELECT regexp_replace('a <b> c <d>', '\s*<.*?>', ''), regexp_match('abc01234xyz', '(.*?)(\d+)(.*)'), regexp_match('abc01234xyz', '(?:(.*?)(\d+)(.*)){1,1}'), substring('XY1234Z', '(?i)y*?([0-9]{1,3})');
--> SELECT 1 (regexp_replace 25, regexp_match 1009, regexp_match 1009, substring 25)
--> ["a","{abc,0,\"\"}","{abc,01234,xyz}","1"]
CREATE SCHEMA mock;
--> CREATE SCHEMA
CREATE FUNCTION mock.now() RETURNS timestamptz LANGUAGE sql STABLE AS $$SELECT '2001-01-01Z'::timestamptz$$;
--> CREATE FUNCTION
SET search_path = mock;
--> SET
SELECT now() < '2002-01-01';
--> SELECT 1 (?column? 16)
--> ["f"]
SET search_path = mock, pg_catalog;
--> SET
SELECT now() < '2002-01-01';
--> SELECT 1 (?column? 16)
--> ["t"]
CREATE TABLE stamps (a timestamptz DEFAULT now(), b timestamptz DEFAULT pg_catalog.now(), c timestamptz DEFAULT current_timestamp);
--> CREATE TABLE
INSERT INTO stamps DEFAULT VALUES RETURNING a < '2002-01-01', b < '2002-01-01', c < '2002-01-01';
--> INSERT 0 1 (?column? 16, ?column? 16, ?column? 16)
--> ["t","f","f"]
RESET search_path;
--> RESET
INSERT INTO mock.stamps DEFAULT VALUES RETURNING a < '2002-01-01', b < '2002-01-01';
--> INSERT 0 1 (?column? 16, ?column? 16)
--> ["t","f"]
SELECT 'a' ~ ('[' || repeat('\d', 60));
--> ERROR 2201B
