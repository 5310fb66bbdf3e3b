CREATE TYPE term AS (a interval day, n numeric(3,1));
--> CREATE TYPE
SELECT '{3}'::interval day[], ROW('3 days 4 hours', 1)::term;
--> SELECT 1 (interval 1187, row enum)
--> ["{00:00:00}","(\"3 days\",1.0)"]
CREATE TABLE t (a interval day DEFAULT '3', c interval minute to second DEFAULT '1:2');
--> CREATE TABLE
INSERT INTO t DEFAULT VALUES RETURNING *;
--> INSERT 0 1 (a 1186, c 1186)
--> ["3 days","00:01:02"]
SELECT pg_get_expr(adbin, adrelid) FROM pg_attrdef WHERE adrelid = 't'::regclass AND adnum IN (1, 2) ORDER BY adnum;
--> SELECT 2 (pg_get_expr 25)
--> ["'3 days'::interval day"]
--> ["'00:01:02'::interval minute to second"]
ALTER TABLE t ADD f interval day[] DEFAULT '{3}', ADD g term;
--> ALTER TABLE
ALTER TABLE t ALTER a TYPE interval;
--> ALTER TABLE
INSERT INTO t (f[1], g.a) VALUES ('4', '4');
--> INSERT 0 1
SELECT a, c, f, g FROM t ORDER BY f;
--> SELECT 2 (a 1186, c 1186, f 1187, g enum)
--> ["3 days","00:01:02","{00:00:00}",null]
--> ["3 days","00:01:02","{\"4 days\"}","(\"4 days\",)"]
UPDATE t SET f[1] = '5', g.a = '5' RETURNING f, g;
--> UPDATE 2 (f 1187, g enum)
--> ["{\"5 days\"}","(\"5 days\",)"]
--> ["{\"5 days\"}","(\"5 days\",)"]
CREATE TABLE p (a interval day) PARTITION BY LIST (a);
--> CREATE TABLE
CREATE TABLE p3 PARTITION OF p FOR VALUES IN ('3');
--> CREATE TABLE
INSERT INTO p VALUES ('3 days');
--> INSERT 0 1
CREATE TABLE q (n numeric(3,1)) PARTITION BY LIST (n);
--> CREATE TABLE
CREATE TABLE q1 PARTITION OF q FOR VALUES IN (1.26);
--> CREATE TABLE
INSERT INTO q VALUES (1.3);
--> INSERT 0 1
CREATE EXTENSION hstore;
--> CREATE EXTENSION
SELECT populate_record(NULL::term, 'a=>3,n=>1.26'), populate_record('(1,2)'::term, NULL::hstore);
--> SELECT 1 (populate_record enum, populate_record enum)
--> ["(\"3 days\",1.3)","(\"1 day\",2.0)"]
