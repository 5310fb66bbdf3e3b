-- The additions of PostgreSQL 16 to 18. The results are those of PostgreSQL 18.
CREATE TABLE t (id uuid PRIMARY KEY DEFAULT uuidv7(), n int, body text CHECK (body IS JSON OBJECT WITH UNIQUE KEYS));
--> CREATE TABLE
INSERT INTO t (n) SELECT generate_series(1, 50);
--> INSERT 0 50
SELECT array_agg(n ORDER BY id) = array_agg(n ORDER BY n), min(uuid_extract_version(id)), bool_and(uuid_extract_timestamp(id) BETWEEN now() - interval '1 min' AND now() + interval '1 min') FROM t;
--> SELECT 1 (?column? 16, min 21, bool_and 16)
--> ["t","7","t"]
SELECT uuid_extract_timestamp(uuidv7('-1 year')) < now() - interval '364 days', uuid_extract_version(uuidv4()), uuid_extract_timestamp(uuidv4());
--> SELECT 1 (?column? 16, uuid_extract_version 21, uuid_extract_timestamp 1184)
--> ["t","4",null]
SELECT uuid_extract_timestamp('c232ab27-9414-11ec-b3c8-9f6bdeced846'), uuid_extract_timestamp('017f22e2-79b0-7cc3-98c4-dc0c0c07398f'), uuid_extract_version('11111111-1111-1111-1111-111111111111');
--> SELECT 1 (uuid_extract_timestamp 1184, uuid_extract_timestamp 1184, uuid_extract_version 21)
--> ["2022-02-22 19:22:22.000003+00","2022-02-22 19:22:22+00",null]
SELECT v, v IS JSON, v IS NOT JSON SCALAR, v IS JSON ARRAY, v IS JSON OBJECT, v IS JSON WITH UNIQUE KEYS FROM (VALUES (NULL), (''), ('1'), (' "a"'), ('[1,'), ('[{"a":1,"\u0061":2}]'), ('{"a":{"a":1}}')) AS texts (v);
--> SELECT 7 (v 25, ?column? 16, ?column? 16, ?column? 16, ?column? 16, ?column? 16)
--> [" \"a\"","t","f","f","f","t"]
--> ["","f","t","f","f","f"]
--> ["1","t","f","f","f","t"]
--> ["[1,","f","t","f","f","f"]
--> ["[{\"a\":1,\"\\u0061\":2}]","t","t","t","f","f"]
--> ["{\"a\":{\"a\":1}}","t","t","f","t","t"]
--> [null,null,null,null,null,null]
SELECT '1'::jsonb IS JSON SCALAR, '{}'::json IS JSON OBJECT, '[]'::bytea IS JSON ARRAY, 'x'::varchar IS JSON, NULL IS JSON;
--> SELECT 1 (?column? 16, ?column? 16, ?column? 16, ?column? 16, ?column? 16)
--> ["t","t","t","f",null]
SELECT 1 IS JSON;
--> ERROR 42804
SELECT count(*) FROM t WHERE body IS NOT JSON;
--> SELECT 1 (count 20)
--> ["0"]
INSERT INTO t (body) VALUES ('{"a": 1, "a": 2}');
--> ERROR 23514: new row for relation "t" violates check constraint "t_body_check"
SELECT * FROM (SELECT 1 AS a), (SELECT 2 AS a UNION SELECT 3) ORDER BY 2 DESC;
--> SELECT 2 (a 23, a 23)
--> ["1","3"]
--> ["1","2"]
SELECT n, m FROM (SELECT n FROM t WHERE n < 3) LEFT JOIN LATERAL (SELECT n + 1 AS m WHERE n = 1) ON true;
--> SELECT 2 (n 23, m 23)
--> ["1","2"]
--> ["2",null]
CREATE TABLE other (k int);
--> CREATE TABLE
CREATE VIEW v AS SELECT *, n + 1 AS next, body IS NOT JSON AS is_invalid FROM (SELECT n, body FROM t WHERE n = 1) LEFT JOIN other ON k = n;
--> CREATE VIEW
ALTER TABLE other ADD n text;
--> ALTER TABLE
ALTER TABLE t RENAME n TO number;
--> ALTER TABLE
SELECT *, pg_get_viewdef('v') IS NOT NULL FROM v;
--> SELECT 1 (n 23, body 25, k 23, next 23, is_invalid 16, ?column? 16)
--> ["1",null,null,"2",null,"t"]
SELECT 0x1F, 0o17, 0b11, 1_000, 0xFFFFFFFFFF, 1_000_000_000_000, 1_0.5, -0x80000000, 0x1_0000_0000_0000_0000;
--> SELECT 1 (?column? 23, ?column? 23, ?column? 23, ?column? 23, ?column? 20, ?column? 20, ?column? 1700, ?column? 23, ?column? 1700)
--> ["31","15","3","1000","1099511627775","1000000000000","10.5","-2147483648","18446744073709551616"]
SELECT array_sort(ARRAY[3, NULL, 1]), array_sort(ARRAY[1.0, 10, 9.5, NULL], true), array_sort(ARRAY['b', NULL, 'a'], true, false), array_sort(ARRAY[[2, 1], [1, NULL], [1, 3]]), array_reverse(ARRAY[[1, 2], [3, 4]]);
--> SELECT 1 (array_sort 1007, array_sort 1231, array_sort 1009, array_sort 1007, array_reverse 1007)
--> ["{1,3,NULL}","{NULL,10,9.5,1.0}","{b,a,NULL}","{{1,3},{1,NULL},{2,1}}","{{3,4},{1,2}}"]
SELECT array_sort(array_shuffle(ARRAY[1, 2, 3])), cardinality(array_sample(ARRAY[[1, 2], [3, 4], [5, 6]], 2)), array_sample(ARRAY[1], 0);
--> SELECT 1 (array_sort 1007, cardinality 23, array_sample 1007)
--> ["{1,2,3}","4","{}"]
SELECT array_sample(ARRAY[1], 2);
--> ERROR 22023
SELECT any_value(nullif(number / 50, 0)), any_value(body), min(int4send(number)), min(random(1, 2)), max(random(1, 2)), min(random(9223372036854775807, 9223372036854775807)), max(random_normal(5, 0)) FROM t;
--> SELECT 1 (any_value 23, any_value 25, min 17, min 23, max 23, min 20, max 701)
--> ["1",null,"\\x00000001","1","2","9223372036854775807","5"]
SELECT random(2, 1);
--> ERROR 22023
SELECT to_bin(-2), to_oct(8::int8);
--> SELECT 1 (to_bin 25, to_oct 25)
--> ["11111111111111111111111111111110","10"]
SET timezone = 'Europe/Berlin';
--> SET
SELECT date_add('2026-03-28 12:00Z', '1 day'), date_add('2026-03-28 12:00Z', '1 day', 'UTC'), date_subtract('2026-03-29 12:00Z', '1 day', 'Europe/Warsaw');
--> SELECT 1 (date_add 1184, date_add 1184, date_subtract 1184)
--> ["2026-03-29 13:00:00+02","2026-03-29 14:00:00+02","2026-03-28 14:00:00+01"]
SELECT timestamptz '2026-01-01 00:00Z' AT LOCAL, timestamp '2026-01-01' AT LOCAL;
--> SELECT 1 (timezone 1114, timezone 1184)
--> ["2026-01-01 01:00:00","2026-01-01 00:00:00+01"]
