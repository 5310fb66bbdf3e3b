-- Expressions.
SELECT 1, 'a', 1.50, true, NULL, -2147483648, 2147483648, 9223372036854775808, -9223372036854775808, 1e3;
--> SELECT 1 (?column? 23, ?column? 25, ?column? 1700, ?column? 16, ?column? 25, ?column? 23, ?column? 20, ?column? 1700, ?column? 20, ?column? 1700)
--> ["1","a","1.50","t",null,"-2147483648","2147483648","9223372036854775808","-9223372036854775808","1000"]
SELECT 1 / 0;
--> ERROR 22012
SELECT 2147483647 + 1;
--> ERROR 22003
SELECT CASE WHEN false THEN 1 / 0 ELSE 2 END, coalesce(NULL, 1, 1 / 0), nullif(1, 1), nullif(1, 2.5), greatest(1, NULL, 2.5), least('b', 'a');
--> SELECT 1 (case 23, coalesce 23, nullif 23, nullif 1700, greatest 1700, least 25)
--> ["2","1",null,"1","2.5","a"]
SELECT NULL AND false, NULL AND true, NULL OR true, NOT NULL, NULL IS UNKNOWN, NULL = NULL, NULL IS DISTINCT FROM NULL, 1 IS DISTINCT FROM 1.0;
--> SELECT 1 (?column? 16, ?column? 16, ?column? 16, ?column? 16, ?column? 16, ?column? 16, ?column? 16, ?column? 16)
--> ["f",null,"t",null,"t",null,"f","f"]
SELECT 1 IN (1, NULL), 2 IN (1, NULL), 2 NOT IN (1, 3), NULL IN (1), 1.0 IN (1, 2), 2 BETWEEN SYMMETRIC 3 AND 1;
--> SELECT 1 (?column? 16, ?column? 16, ?column? 16, ?column? 16, ?column? 16, ?column? 16)
--> ["t",null,"t",null,"t","t"]
SELECT 1 = ANY (ARRAY[1, 2]), 3 > ALL ('{1,2}'), 1 = ANY (NULL::int[]), NULL::int = ANY ('{}'), 'a' LIKE ANY (ARRAY['b%', '_']), 1.0 <> ALL (ARRAY[1.00, NULL]);
--> SELECT 1 (?column? 16, ?column? 16, ?column? 16, ?column? 16, ?column? 16, ?column? 16)
--> ["t","t",null,"f","t","f"]
SELECT (1, 2) < (1, 3), (1, NULL) = (1, 2), (1, NULL) = (2, 2), (1, 2) IN ((1, 2), (3, 4)), ROW(NULL, NULL) IS NULL, ROW(1, NULL) IS NOT NULL, ROW(1, 'a b');
--> SELECT 1 (?column? 16, ?column? 16, ?column? 16, ?column? 16, ?column? 16, ?column? 16, row 2249)
--> ["t",null,"f","t","t","f","(1,\"a b\")"]
SELECT (ARRAY[10, 20, 30])[2], (ARRAY[10, 20, 30])[2:], (ARRAY[10])[5], ARRAY[]::int[], ARRAY[1, 2.5], ('{"a": [1]}'::jsonb)['a'][0];
--> SELECT 1 (array 23, array 1007, array 23, array 1007, array 1231, jsonb 3802)
--> ["20","{20,30}",null,"{}","{1,2.5}","1"]
SELECT ARRAY[];
--> ERROR 42P18
SELECT '12'::int, 'abc'::varchar(2), 1.555::numeric(4, 2), interval '3' day, int4('7'), date '2026-01-31' + 1, pg_typeof(1 + 1.0), 'a'::char(3) = 'a';
--> SELECT 1 (int4 23, varchar 1043, numeric 1700, interval 1186, int4 23, ?column? 1082, pg_typeof 2206, ?column? 16)
--> ["12","ab","1.56","3 days","7","2026-02-01","numeric","t"]
SELECT 'x'::int;
--> ERROR 22P02
SELECT 1 + 'a'::text;
--> ERROR 42883
SELECT true::date;
--> ERROR 42846
SELECT nothing(1);
--> ERROR 42883
SELECT 1::nothing;
--> ERROR 42704
SELECT 1 WHERE 1;
--> ERROR 42804
SELECT extract(year FROM timestamp '2026-03-01'), substring('hello' FROM 2 FOR 2), trim(both 'x' FROM 'xax'), position('l' IN 'hello'), 'ab' SIMILAR TO 'a_', 'a%' LIKE 'a!%' ESCAPE '!', timestamptz '2026-01-01 12:00+00' AT TIME ZONE 'Europe/Berlin';
--> SELECT 1 (extract 1700, substring 25, btrim 25, position 23, ?column? 16, ?column? 16, timezone 1114)
--> ["2026","el","a","3","t","t","2026-01-01 13:00:00"]
SELECT current_date = now()::date, localtimestamp = now()::timestamp, 'today'::date = current_date;
--> SELECT 1 (?column? 16, ?column? 16, ?column? 16)
--> ["t","t","t"]
SELECT $1, $2 + 1, $3::date, $4 = ANY ($5) \bind ["a", "2", "2026-01-01", "x", "{x}"];
--> SELECT 1 (?column? 25, ?column? 23, date 1082, ?column? 16)
--> ["a","3","2026-01-01","t"]
SELECT;
--> SELECT 1
--> []
SELECT *;
--> ERROR 42601
-- Tables and joins.
CREATE TABLE dept (id int PRIMARY KEY, name text NOT NULL);
--> CREATE TABLE
CREATE TABLE emp (id int PRIMARY KEY, name varchar(20), dept int, pay numeric(8,2), boss int, rate float8, tags text[], info jsonb);
--> CREATE TABLE
INSERT INTO dept VALUES (1, 'ops'), (2, 'dev'), (3, 'law');
--> INSERT 0 3
INSERT INTO emp VALUES (1, 'ada', 2, 100.5, NULL, 0.5, '{a,b}', '{"city": "Bonn", "n": 1}'), (2, 'bob', 2, 80, 1, 1e10, '{}', '{"city": 5, "x": null}'),
  (3, 'cy', 1, 80, 1, NULL, NULL, NULL), (4, NULL, NULL, NULL, 3, -1, '{c}', '[1]'), (5, 'eve', 9, 120.25, 3, 0.5, '{a}', '{"a": {"b": "c"}}');
--> INSERT 0 5
SELECT * FROM emp ORDER BY id;
--> SELECT 5 (id 23, name 1043, dept 23, pay 1700, boss 23, rate 701, tags 1009, info 3802)
--> ["1","ada","2","100.50",null,"0.5","{a,b}","{\"n\": 1, \"city\": \"Bonn\"}"]
--> ["2","bob","2","80.00","1","10000000000","{}","{\"x\": null, \"city\": 5}"]
--> ["3","cy","1","80.00","1",null,null,null]
--> ["4",null,null,null,"3","-1","{c}","[1]"]
--> ["5","eve","9","120.25","3","0.5","{a}","{\"a\": {\"b\": \"c\"}}"]
SELECT name FROM emp WHERE id = $1 \bind ["2"];
--> SELECT 1 (name 1043)
--> ["bob"]
SELECT name FROM emp WHERE id = $1 \bind [null];
--> SELECT 0 (name 1043)
SELECT name FROM emp WHERE id > $1 \bind [null];
--> SELECT 0 (name 1043)
SELECT id FROM emp WHERE id = ANY ($1) \bind ["{1,3,3,77,NULL}"];
--> SELECT 2 (id 23)
--> ["1"]
--> ["3"]
SELECT id FROM emp WHERE id = 2.0 OR id = 3.5;
--> SELECT 1 (id 23)
--> ["2"]
SELECT id FROM emp WHERE pay = 80 OR pay > 120.249 OR rate < 0;
--> SELECT 4 (id 23)
--> ["2"]
--> ["3"]
--> ["4"]
--> ["5"]
SELECT id FROM emp WHERE NOT (dept < 2) AND name NOT LIKE 'a%';
--> SELECT 2 (id 23)
--> ["2"]
--> ["5"]
SELECT id, info->>'city', info->'x', info->'a'->>'b', info->>0 FROM emp WHERE info->>'city' = '5' OR info @> '{"n": 1}' OR id > 3;
--> SELECT 4 (id 23, ?column? 25, ?column? 3802, ?column? 25, ?column? 25)
--> ["1","Bonn",null,null,null]
--> ["2","5","null",null,null]
--> ["4",null,null,null,"1"]
--> ["5",null,null,"c",null]
SELECT id FROM emp WHERE info->>'city' = '5';
--> SELECT 1 (id 23)
--> ["2"]
SELECT e.name, d.name FROM emp e JOIN dept d ON d.id = e.dept;
--> SELECT 3 (name 1043, name 25)
--> ["ada","dev"]
--> ["bob","dev"]
--> ["cy","ops"]
SELECT e.name, d.name, d::text FROM emp e LEFT JOIN dept d ON d.id = e.dept AND e.pay > 90;
--> SELECT 5 (name 1043, name 25, d 25)
--> ["ada","dev","(2,dev)"]
--> ["bob",null,null]
--> ["cy",null,null]
--> ["eve",null,null]
--> [null,null,null]
SELECT e.name, d.name FROM emp e RIGHT JOIN dept d ON d.id = e.dept WHERE e.id IS NULL;
--> SELECT 1 (name 1043, name 25)
--> [null,"law"]
SELECT e.id, d.id, d::text FROM emp e FULL JOIN dept d ON d.id = e.dept;
--> SELECT 6 (id 23, id 23, d 25)
--> ["1","2","(2,dev)"]
--> ["2","2","(2,dev)"]
--> ["3","1","(1,ops)"]
--> ["4",null,null]
--> ["5",null,null]
--> [null,"3","(3,law)"]
SELECT * FROM emp JOIN dept USING (id);
--> SELECT 3 (id 23, name 1043, dept 23, pay 1700, boss 23, rate 701, tags 1009, info 3802, name 25)
--> ["1","ada","2","100.50",null,"0.5","{a,b}","{\"n\": 1, \"city\": \"Bonn\"}","ops"]
--> ["2","bob","2","80.00","1","10000000000","{}","{\"x\": null, \"city\": 5}","dev"]
--> ["3","cy","1","80.00","1",null,null,null,"law"]
SELECT * FROM dept NATURAL FULL JOIN (VALUES (1, 'ops', 1.5), (7, 'new', 2)) v (id, name, x);
--> SELECT 4 (id 23, name 25, x 1700)
--> ["1","ops","1.5"]
--> ["2","dev",null]
--> ["3","law",null]
--> ["7","new","2"]
SELECT j.* FROM (dept a CROSS JOIN (SELECT 1 AS one) b) j;
--> SELECT 3 (id 23, name 25, one 23)
--> ["1","ops","1"]
--> ["2","dev","1"]
--> ["3","law","1"]
SELECT d.id, x.k FROM dept d LEFT JOIN (SELECT dept, 'k' AS k FROM emp) x ON x.dept = d.id;
--> SELECT 4 (id 23, k 25)
--> ["1","k"]
--> ["2","k"]
--> ["2","k"]
--> ["3",null]
SELECT d.name, top.name FROM dept d LEFT JOIN LATERAL (SELECT name FROM emp WHERE dept = d.id ORDER BY pay DESC LIMIT 1) top ON true;
--> SELECT 3 (name 25, name 1043)
--> ["dev","ada"]
--> ["law",null]
--> ["ops","cy"]
SELECT name FROM emp, dept;
--> ERROR 42702
SELECT x.id FROM emp;
--> ERROR 42P01
SELECT nme FROM emp;
--> ERROR 42703
SELECT * FROM emp, emp;
--> ERROR 42712
SELECT * FROM nothing;
--> ERROR 42P01
SELECT public.emp.id FROM public.emp WHERE id = 1;
--> SELECT 1 (id 23)
--> ["1"]
SELECT row_to_json(d), to_jsonb(d.*), (d).name FROM dept d;
--> SELECT 3 (row_to_json 114, to_jsonb 3802, name 25)
--> ["{\"id\":1,\"name\":\"ops\"}","{\"id\": 1, \"name\": \"ops\"}","ops"]
--> ["{\"id\":2,\"name\":\"dev\"}","{\"id\": 2, \"name\": \"dev\"}","dev"]
--> ["{\"id\":3,\"name\":\"law\"}","{\"id\": 3, \"name\": \"law\"}","law"]
-- Subqueries.
SELECT name, (SELECT count(*) FROM emp WHERE dept = d.id), ARRAY(SELECT name FROM emp WHERE dept = d.id ORDER BY 1), EXISTS (SELECT FROM emp WHERE dept = d.id) FROM dept d;
--> SELECT 3 (name 25, count 20, array 1015, exists 16)
--> ["dev","2","{ada,bob}","t"]
--> ["law","0","{}","f"]
--> ["ops","1","{cy}","t"]
SELECT (SELECT id FROM emp);
--> ERROR 21000
SELECT (SELECT id, name FROM emp);
--> ERROR 42601
SELECT id, CASE WHEN id > 1 THEN (SELECT 10 / (d.id - 1)) END FROM dept d;
--> SELECT 3 (id 23, case 23)
--> ["1",null]
--> ["2","10"]
--> ["3","5"]
SELECT id FROM dept WHERE id NOT IN (SELECT dept FROM emp);
--> SELECT 0 (id 23)
SELECT id FROM dept WHERE id NOT IN (SELECT dept FROM emp WHERE dept IS NOT NULL);
--> SELECT 1 (id 23)
--> ["3"]
SELECT id FROM dept d WHERE NOT EXISTS (SELECT FROM emp WHERE dept = d.id);
--> SELECT 1 (id 23)
--> ["3"]
SELECT id FROM emp WHERE (dept, pay) IN (SELECT dept, max(pay) FROM emp GROUP BY dept);
--> SELECT 3 (id 23)
--> ["1"]
--> ["3"]
--> ["5"]
SELECT id FROM emp WHERE pay >= ALL (SELECT pay FROM emp WHERE pay IS NOT NULL);
--> SELECT 1 (id 23)
--> ["5"]
SELECT id FROM emp WHERE (id, boss) = (SELECT 2, 1);
--> SELECT 1 (id 23)
--> ["2"]
SELECT dept, (SELECT name FROM dept WHERE id = max(emp.id)) FROM emp GROUP BY dept;
--> SELECT 4 (dept 23, name 25)
--> ["1","law"]
--> ["2","dev"]
--> ["9",null]
--> [null,null]
-- Aggregates.
SELECT count(*), count(pay), sum(pay), avg(pay), min(name), max(rate), sum(id), avg(id), count(DISTINCT pay), sum(DISTINCT pay) FROM emp;
--> SELECT 1 (count 20, count 20, sum 1700, avg 1700, min 25, max 701, sum 20, avg 1700, count 20, sum 1700)
--> ["5","4","380.75","95.1875000000000000","ada","10000000000","15","3.0000000000000000","3","300.75"]
SELECT count(*), sum(id), max(name), array_agg(id) FROM emp WHERE false;
--> SELECT 1 (count 20, sum 20, max 25, array_agg 1007)
--> ["0",null,null,null]
SELECT dept, string_agg(name, ',' ORDER BY name DESC), count(*) FILTER (WHERE pay > 90), array_agg(DISTINCT pay), json_agg(id ORDER BY id) FROM emp GROUP BY dept ORDER BY dept NULLS FIRST;
--> SELECT 4 (dept 23, string_agg 25, count 20, array_agg 1231, json_agg 114)
--> [null,null,"0","{NULL}","[4]"]
--> ["1","cy","0","{80.00}","[3]"]
--> ["2","bob,ada","1","{80.00,100.50}","[1, 2]"]
--> ["9","eve","1","{120.25}","[5]"]
SELECT pay, rate, count(*) FROM emp GROUP BY 1, rate HAVING count(*) >= 1 AND pay IS NOT NULL ORDER BY count(*) DESC, 1, 2;
--> SELECT 4 (pay 1700, rate 701, count 20)
--> ["80.00","10000000000","1"]
--> ["80.00",null,"1"]
--> ["100.50","0.5","1"]
--> ["120.25","0.5","1"]
SELECT id % 2 + 1 AS k, sum(id) FROM emp GROUP BY emp.id % 2 ORDER BY k;
--> SELECT 2 (k 23, sum 20)
--> ["1","6"]
--> ["2","9"]
SELECT d.id, d.name, count(e.id) FROM dept d LEFT JOIN emp e ON e.dept = d.id GROUP BY d.id;
--> SELECT 3 (id 23, name 25, count 20)
--> ["1","ops","1"]
--> ["2","dev","2"]
--> ["3","law","0"]
SELECT name, count(*) FROM emp;
--> ERROR 42803
SELECT name FROM emp GROUP BY dept;
--> ERROR 42803
SELECT id FROM emp WHERE count(*) > 1;
--> ERROR 42803
SELECT sum(count(*)) FROM emp;
--> ERROR 42803
SELECT 1 FROM emp HAVING true;
--> SELECT 1 (?column? 23)
--> ["1"]
SELECT x, count(*) FROM (VALUES (1.0), (1.0), (2)) v (x) GROUP BY x;
--> SELECT 2 (x 1700, count 20)
--> ["1.0","2"]
--> ["2","1"]
SELECT info::json FROM emp GROUP BY 1;
--> ERROR 42883
-- Order, distinct and limits.
SELECT name FROM emp ORDER BY pay DESC, id LIMIT 3 OFFSET 1;
--> SELECT 3 (name 1043)
--> ["eve"]
--> ["ada"]
--> ["bob"]
SELECT name AS id FROM emp ORDER BY id;
--> SELECT 5 (id 1043)
--> ["ada"]
--> ["bob"]
--> ["cy"]
--> ["eve"]
--> [null]
SELECT id FROM emp ORDER BY 3;
--> ERROR 42P10
SELECT DISTINCT pay FROM emp ORDER BY pay;
--> SELECT 4 (pay 1700)
--> ["80.00"]
--> ["100.50"]
--> ["120.25"]
--> [null]
SELECT DISTINCT pay FROM emp ORDER BY id;
--> ERROR 42P10
SELECT DISTINCT ON (dept) dept, name FROM emp ORDER BY dept, pay DESC, id;
--> SELECT 4 (dept 23, name 1043)
--> ["1","cy"]
--> ["2","ada"]
--> ["9","eve"]
--> [null,null]
SELECT pay FROM emp ORDER BY pay FETCH FIRST 1 ROW WITH TIES;
--> SELECT 2 (pay 1700)
--> ["80.00"]
--> ["80.00"]
SELECT id FROM emp ORDER BY id LIMIT $1 OFFSET $2 \bind ["2", null];
--> SELECT 2 (id 23)
--> ["1"]
--> ["2"]
SELECT id FROM emp ORDER BY id LIMIT ALL OFFSET 3;
--> SELECT 2 (id 23)
--> ["4"]
--> ["5"]
SELECT id FROM emp LIMIT -1;
--> ERROR 2201W
SELECT id, (SELECT name FROM dept WHERE id = emp.dept) FROM emp ORDER BY id DESC LIMIT 3;
--> SELECT 3 (id 23, name 25)
--> ["5",null]
--> ["4",null]
--> ["3","ops"]
SELECT id FROM emp WHERE (pay, id) > (80, 2) ORDER BY tags, info, id;
--> SELECT 3 (id 23)
--> ["5"]
--> ["1"]
--> ["3"]
-- Set operations, WITH and functions in FROM.
SELECT dept FROM emp UNION SELECT id FROM dept UNION SELECT 2.5 ORDER BY 1;
--> SELECT 6 (dept 1700)
--> ["1"]
--> ["2"]
--> ["2.5"]
--> ["3"]
--> ["9"]
--> [null]
SELECT dept FROM emp EXCEPT ALL SELECT id FROM dept;
--> SELECT 3 (dept 23)
--> ["2"]
--> ["9"]
--> [null]
SELECT pay FROM emp INTERSECT ALL VALUES (80.00), (80.00), (80.00), (NULL);
--> SELECT 3 (pay 1700)
--> ["80.00"]
--> ["80.00"]
--> [null]
SELECT 'a' UNION ALL SELECT NULL UNION ALL SELECT 'b';
--> SELECT 3 (?column? 25)
--> ["a"]
--> ["b"]
--> [null]
SELECT 1 UNION SELECT 'a'::text;
--> ERROR 42804
SELECT 1, 2 UNION SELECT 1;
--> ERROR 42601
VALUES (1, 'a'), (2.5, NULL) ORDER BY 1 DESC;
--> SELECT 2 (column1 1700, column2 25)
--> ["2.5",null]
--> ["1","a"]
WITH a AS (SELECT * FROM dept WHERE id < 3), b (n) AS (SELECT count(*) FROM a) SELECT a.name, n FROM a, b, a again;
--> SELECT 4 (name 25, n 20)
--> ["dev","2"]
--> ["dev","2"]
--> ["ops","2"]
--> ["ops","2"]
WITH r AS (SELECT random() AS x) SELECT count(DISTINCT x) FROM (SELECT x FROM r UNION ALL SELECT x FROM r) both_uses;
--> SELECT 1 (count 20)
--> ["1"]
WITH RECURSIVE up AS (SELECT id, boss, 0 AS depth FROM emp WHERE id = 5 UNION ALL SELECT e.id, e.boss, depth + 1 FROM up JOIN emp e ON e.id = up.boss) SELECT * FROM up;
--> SELECT 3 (id 23, boss 23, depth 23)
--> ["1",null,"2"]
--> ["3","1","1"]
--> ["5","3","0"]
WITH RECURSIVE n (i) AS (SELECT 1 UNION SELECT (i + 1) % 4 FROM n) SELECT * FROM n;
--> SELECT 4 (i 23)
--> ["0"]
--> ["1"]
--> ["2"]
--> ["3"]
WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n) SELECT i FROM n LIMIT 3;
--> SELECT 3 (i 23)
--> ["1"]
--> ["2"]
--> ["3"]
SELECT * FROM generate_series(1, 3) g, lower('A') l;
--> SELECT 3 (g 23, l 25)
--> ["1","a"]
--> ["2","a"]
--> ["3","a"]
SELECT id, t, n FROM emp, unnest(tags) WITH ORDINALITY u (t, n);
--> SELECT 4 (id 23, t 25, n 20)
--> ["1","a","1"]
--> ["1","b","2"]
--> ["4","c","1"]
--> ["5","a","1"]
SELECT * FROM unnest(ARRAY[1, 2], ARRAY['a']) u (a, b);
--> SELECT 2 (a 23, b 25)
--> ["1","a"]
--> ["2",null]
SELECT key, value FROM emp, jsonb_each(info) WHERE id = 1;
--> SELECT 2 (key 25, value 3802)
--> ["city","\"Bonn\""]
--> ["n","1"]
SELECT generate_series(1, 3), unnest(ARRAY['a', 'b']), 7 ORDER BY 1 DESC;
--> SELECT 3 (generate_series 23, unnest 25, ?column? 23)
--> ["3",null,"7"]
--> ["2","b","7"]
--> ["1","a","7"]
SELECT (jsonb_each_text('{"a": 1}')).*;
--> SELECT 1 (key 25, value 25)
--> ["a","1"]
SELECT 1 WHERE generate_series(1, 2) = 1;
--> ERROR 0A000
-- Window functions.
SELECT id, row_number() OVER w, rank() OVER (ORDER BY pay), dense_rank() OVER (ORDER BY pay), lag(name) OVER w, lead(id, 2, -1) OVER w, ntile(2) OVER w FROM emp WINDOW w AS (ORDER BY id);
--> SELECT 5 (id 23, row_number 20, rank 20, dense_rank 20, lag 1043, lead 23, ntile 23)
--> ["1","1","3","2",null,"3","1"]
--> ["2","2","1","1","ada","4","1"]
--> ["3","3","1","1","bob","5","1"]
--> ["4","4","5","4","cy","-1","2"]
--> ["5","5","4","3",null,"-1","2"]
SELECT id, sum(pay) OVER (PARTITION BY dept), avg(id) OVER (ORDER BY id ROWS 1 PRECEDING), count(*) OVER (ORDER BY pay DESC RANGE BETWEEN 20 PRECEDING AND 20.5 FOLLOWING) FROM emp;
--> SELECT 5 (id 23, sum 1700, avg 1700, count 20)
--> ["1","180.50","1.00000000000000000000","4"]
--> ["2","180.50","1.5000000000000000","2"]
--> ["3","80.00","2.5000000000000000","2"]
--> ["4",null,"3.5000000000000000","1"]
--> ["5","120.25","4.5000000000000000","2"]
SELECT id, first_value(id) OVER w, last_value(id) OVER w, nth_value(id, 2) OVER w, percent_rank() OVER w, cume_dist() OVER w FROM emp WINDOW w AS (ORDER BY id ROWS BETWEEN 1 PRECEDING AND 1 FOLLOWING EXCLUDE CURRENT ROW);
--> SELECT 5 (id 23, first_value 23, last_value 23, nth_value 23, percent_rank 701, cume_dist 701)
--> ["1","2","2",null,"0","0.2"]
--> ["2","1","3","3","0.25","0.4"]
--> ["3","2","4","4","0.5","0.6"]
--> ["4","3","5","5","0.75","0.8"]
--> ["5","4","4",null,"1","1"]
SELECT dept, sum(count(*)) OVER (ORDER BY dept) FROM emp GROUP BY dept;
--> SELECT 4 (dept 23, sum 1700)
--> ["1","1"]
--> ["2","3"]
--> ["9","4"]
--> [null,"5"]
SELECT id FROM emp WHERE rank() OVER () = 1;
--> ERROR 42P20
-- Views.
CREATE VIEW staff (who, dept) AS SELECT e.name, d.name FROM emp e JOIN dept d ON d.id = e.dept;
--> CREATE VIEW
CREATE VIEW sizes AS SELECT dept, count(*) FROM staff GROUP BY dept;
--> CREATE VIEW
CREATE VIEW everything AS SELECT * FROM dept;
--> CREATE VIEW
SELECT * FROM staff JOIN sizes USING (dept) WHERE who > 'a';
--> SELECT 3 (dept 25, who 1043, count 20)
--> ["dev","ada","2"]
--> ["dev","bob","2"]
--> ["ops","cy","1"]
ALTER TABLE dept ADD COLUMN floor int DEFAULT 3;
--> ALTER TABLE
SELECT * FROM everything;
--> SELECT 3 (id 23, name 25)
--> ["1","ops"]
--> ["2","dev"]
--> ["3","law"]
CREATE OR REPLACE VIEW everything AS SELECT id, name, floor FROM dept WHERE id > 1;
--> CREATE VIEW
SELECT * FROM everything;
--> SELECT 2 (id 23, name 25, floor 23)
--> ["2","dev","3"]
--> ["3","law","3"]
CREATE OR REPLACE VIEW everything AS SELECT name FROM dept;
--> ERROR 42P16
ALTER TABLE emp DROP COLUMN name;
--> ERROR 2BP01
ALTER TABLE emp DROP COLUMN rate;
--> ALTER TABLE
DROP VIEW staff;
--> ERROR 2BP01
DROP TABLE staff;
--> ERROR 42809
DROP TABLE emp;
--> ERROR 2BP01
DROP TABLE emp CASCADE;
--> DROP TABLE
SELECT * FROM sizes;
--> ERROR 42P01
SELECT count(*) FROM (WITH q AS (SELECT random() FROM generate_series(1, 5)) SELECT * FROM q UNION SELECT * FROM q) s;
--> SELECT 1 (count 20)
--> ["5"]
SELECT n % 2, percentile_cont(0.3) WITHIN GROUP (ORDER BY n), percentile_disc(ARRAY[0.1, 0.9]) WITHIN GROUP (ORDER BY n DESC), mode() WITHIN GROUP (ORDER BY n / 4) FILTER (WHERE n > 2) FROM generate_series(1, 20) n GROUP BY 1;
--> SELECT 2 (?column? 23, percentile_cont 701, percentile_disc 1007, mode 23)
--> ["0","7.3999999999999995","{20,4}","1"]
--> ["1","6.3999999999999995","{19,3}","1"]
SELECT percentile_cont(0.5, 1);
--> ERROR 42809
SELECT sum() WITHIN GROUP (ORDER BY 1);
--> ERROR 42809
CREATE TABLE parts (id int PRIMARY KEY, a int[], j jsonb);
--> CREATE TABLE
INSERT INTO parts VALUES (1, '{1,2}', '{"a": [1]}'), (2, '{3}', NULL);
--> INSERT 0 2
UPDATE parts p SET a[4] = id, a[1] = 7, j['a'][2]['b'] = '5' RETURNING *, j['a']['0'], j['a'][-1];
--> UPDATE 2 (id 23, a 1007, j 3802, j 3802, j 3802)
--> ["1","{7,2,NULL,1}","{\"a\": [1, null, {\"b\": 5}]}","1","{\"b\": 5}"]
--> ["2","{7,NULL,NULL,2}","{\"a\": [null, null, {\"b\": 5}]}","null","{\"b\": 5}"]
UPDATE parts SET j['a'][-9] = '1';
--> ERROR 22023
UPDATE parts SET j['a'][0]['x'] = '1' WHERE id = 1;
--> ERROR 22023
UPDATE parts SET a[1] = 1, a = '{}';
--> ERROR 42601
SELECT concat_ws('-', VARIADIC a), json_build_array(VARIADIC a), jsonb_extract_path(j, VARIADIC '{a,2}') FROM parts;
--> SELECT 2 (concat_ws 25, json_build_array 114, jsonb_extract_path 3802)
--> ["7-2","[7, null, null, 2]","{\"b\": 5}"]
--> ["7-2-1","[7, 2, null, 1]","{\"b\": 5}"]
SELECT make_interval(days => 3, years => 1), jsonb_set_lax('{"a": 1}', '{a}', NULL, null_value_treatment => 'delete_key');
--> SELECT 1 (make_interval 1186, jsonb_set_lax 3802)
--> ["1 year 3 days","{}"]
SELECT interval '1 2' day to hour, interval '2:03' minute to second, interval 'P0002-10-15T10:30:20', date 'J2451187', date '1999.008';
--> SELECT 1 (interval 1186, interval 1186, interval 1186, date 1082, date 1082)
--> ["1 day 02:00:00","00:02:03","2 years 10 mons 15 days 10:30:20","1999-01-08","1999-01-08"]
SELECT interval '2147483648 days';
--> ERROR 22015
SELECT unistr('d\0061t\+000061'), 'abc'::bytea LIKE '_b%', (time '1:00', interval '1 hour') OVERLAPS (time '1:30', time '3:00'), row_to_json(row(1, 2), true);
--> SELECT 1 (unistr 25, ?column? 16, overlaps 16, row_to_json 114)
--> ["data","t","t","{\"f1\":1,\n \"f2\":2}"]
WITH RECURSIVE r (n) AS (SELECT 0 UNION ALL SELECT (n + 1) % 3 FROM r) SEARCH BREADTH FIRST BY n SET place CYCLE n SET is_cycle USING path SELECT * FROM r;
--> SELECT 4 (n 23, place 2249, is_cycle 16, path 2287)
--> ["0","(0,0)","f","{(0)}"]
--> ["0","(3,0)","t","{(0),(1),(2),(0)}"]
--> ["1","(1,1)","f","{(0),(1)}"]
--> ["2","(2,2)","f","{(0),(1),(2)}"]
WITH RECURSIVE r (n) AS (SELECT 1 UNION ALL SELECT 2 * n + k FROM r, generate_series(0, 1) k WHERE n < 4) SEARCH DEPTH FIRST BY n SET place SELECT array_agg(n ORDER BY place) FROM r;
--> SELECT 1 (array_agg 1007)
--> ["{1,2,4,5,3,6,7}"]
SELECT ('abc'::name)[1];
--> SELECT 1 (name 18)
--> ["b"]
SELECT x, count(*) OVER (ORDER BY x RANGE BETWEEN 'inf' PRECEDING AND 'inf' PRECEDING), count(*) OVER (ORDER BY x DESC RANGE BETWEEN 'inf' PRECEDING AND 'inf' FOLLOWING) FROM unnest('{-inf,1,inf,NaN,NULL}'::float8[]) x;
--> SELECT 5 (x 701, count 20, count 20)
--> ["-Infinity","1","3"]
--> ["1","1","3"]
--> ["Infinity","3","3"]
--> ["NaN","1","1"]
--> [null,"1","1"]
SELECT count(*) OVER (ORDER BY x RANGE 'NaN' PRECEDING) FROM unnest('{1}'::numeric[]) x;
--> ERROR 22013
SELECT x, count(*) OVER (ORDER BY x RANGE BETWEEN 1 PRECEDING AND 4 FOLLOWING) FROM generate_series(9223372036854775804, 9223372036854775806) x;
--> SELECT 3 (x 20, count 20)
--> ["9223372036854775804","3"]
--> ["9223372036854775805","3"]
--> ["9223372036854775806","2"]
SELECT x, lag(x) OVER (ORDER BY x), count(*) OVER (), generate_series(1, 2) FROM generate_series(1, 3) x;
--> SELECT 6 (x 23, lag 23, count 20, generate_series 23)
--> ["1",null,"3","1"]
--> ["1",null,"3","2"]
--> ["2","1","3","1"]
--> ["2","1","3","2"]
--> ["3","2","3","1"]
--> ["3","2","3","2"]
SELECT DISTINCT ON (x % 2) x, generate_series(1, 2) FROM generate_series(1, 4) x ORDER BY x % 2, x DESC LIMIT 3;
--> SELECT 3 (x 23, generate_series 23)
--> ["4","1"]
--> ["4","2"]
--> ["3","1"]
SELECT unnest(ARRAY[x, 1]), count(*) FROM generate_series(1, 3) x GROUP BY 1;
--> SELECT 3 (unnest 23, count 20)
--> ["1","4"]
--> ["2","1"]
--> ["3","1"]
SELECT 1 AS one, x AS a, x AS b FROM generate_series(1, 2) x GROUP BY GROUPING SETS (1, (a, b), a);
--> SELECT 5 (one 23, a 23, b 23)
--> ["1",null,null]
--> [null,"1","1"]
--> [null,"1",null]
--> [null,"2","2"]
--> [null,"2",null]
SELECT x % 2, rank(x % 2 + 2) WITHIN GROUP (ORDER BY x), dense_rank(1) WITHIN GROUP (ORDER BY x / 4 DESC), percent_rank(2.5) WITHIN GROUP (ORDER BY x), cume_dist(3, NULL) WITHIN GROUP (ORDER BY x, 'a'::text) FILTER (WHERE x > 1) FROM generate_series(1, 9) x GROUP BY ROLLUP (x % 2);
--> SELECT 3 (?column? 23, rank 20, dense_rank 20, percent_rank 701, cume_dist 701)
--> ["0","1","2","0.25","0.4"]
--> ["1","2","2","0.2","0.4"]
--> [null,"10","2","0.2222222222222222","0.3333333333333333"]
SELECT 'ab1' ~ '^(?=.*\d)(?!.*\s).{3,}$', regexp_replace('aaBbc', '(.)\1', '<\1>', 'gi'), regexp_match('x$12', '(?<=\$)(1|12)(z)?'), regexp_match('abab', '(a.*?)(?=b)'), regexp_split_to_array('aB😀C', '(?=[A-Z])');
--> SELECT 1 (?column? 16, regexp_replace 25, regexp_match 1009, regexp_match 1009, regexp_split_to_array 1009)
--> ["t","<a><B>c","{12,NULL}","{a}","{a,B😀,C}"]
SELECT 'a' ~ '\1(a)';
--> ERROR 2201B
SELECT power(-1, 'inf'::numeric), to_char(-9.996e-400, '9.99EEEE'), '\377'::"char"::text, interval 'P1D1W';
--> SELECT 1 (power 1700, to_char 25, text 25, interval 1186)
--> ["1","-10.00e-400","\\377","8 days"]
SELECT to_date('-44 15 III', 'YYYY DD RM'), to_date('2005527', 'IYYYIWID'), to_timestamp('2000 + JUN 1.26 -10', 'YYYY MON SS.FF1 TZH'), timestamp '2005-04-03 12:00' AT TIME ZONE 'CST7CDT,M4.1.0,M10.5.0';
--> SELECT 1 (to_date 1082, to_date 1082, to_timestamp 1184, timezone 1184)
--> ["0044-03-15 BC","2006-01-01","2000-06-01 10:00:01.3+00","2005-04-03 18:00:00+00"]
SELECT avg(x * interval '1000001 hours 1 us') FROM generate_series(1, 2) x, generate_series(1, 5);
--> SELECT 1 (avg 1186)
--> ["1500001:30:00.000002"]
SELECT md5(string_agg(t::text, '' ORDER BY x)) FROM (SELECT x, sum(n) OVER w, avg(n / 7.0) OVER w, min(n) OVER w, count(n) OVER w, max(n) OVER (ORDER BY x / 3 RANGE BETWEEN 1 FOLLOWING AND 6 FOLLOWING), sum(n) OVER (PARTITION BY x % 2 ORDER BY x ROWS BETWEEN CURRENT ROW AND UNBOUNDED FOLLOWING), sum(n) OVER (ORDER BY x ROWS 12 PRECEDING EXCLUDE CURRENT ROW) FROM generate_series(1, 90) x, nullif(x * x % 31, 4) n WINDOW w AS (ORDER BY x ROWS BETWEEN 9 PRECEDING AND 2 FOLLOWING)) t;
--> SELECT 1 (md5 25)
--> ["0c270ce6a886c6f0a4010b70ce78ab99"]
SELECT md5(string_agg(concat_ws(' ', round(n, 1), trunc(n, 2), floor(n), ceil(n), n / 9999, 0.001 / n, width_bucket((x / 10.0)::float8, -1, 2, 30), width_bucket(x::float8, 9, -5, 3)), '' ORDER BY x)), sum(n / 3) FROM generate_series(-40, 40) x, nullif(x * x * x * 0.625, 0) n;
--> SELECT 1 (md5 25, sum 1700)
--> ["177477a5a361fe0cee5589d24f6db8a4","0.00000000000000000000"]
