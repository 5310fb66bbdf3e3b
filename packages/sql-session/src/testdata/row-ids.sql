CREATE TABLE t (id int PRIMARY KEY, v int);
--> CREATE TABLE
INSERT INTO t SELECT generate_series(1, 20), 0;
--> INSERT 0 20
CREATE TABLE doomed AS SELECT ctid::text AS c FROM t WHERE id > 16;
--> SELECT 4
UPDATE t SET v = 1 WHERE id = 17;
--> UPDATE 1
DELETE FROM t WHERE ctid::text IN (SELECT c FROM doomed);
--> DELETE 3
SELECT count(*), max(id) FROM t WHERE ctid BETWEEN '(0,0)' AND '(4294967295,0)';
--> SELECT 1 (count 20, max 23)
--> ["17","17"]
BEGIN;
--> BEGIN
CREATE TABLE saved AS SELECT id, ctid::text AS c FROM t WHERE id < 3;
--> SELECT 2
UPDATE t SET v = 1 WHERE id = 1;
--> UPDATE 1
UPDATE t SET v = 2 WHERE ctid = (SELECT c::tid FROM saved WHERE id = 1);
--> UPDATE 0
SELECT id FROM t WHERE ctid IN (SELECT c::tid FROM saved);
--> SELECT 1 (id 23)
--> ["2"]
SELECT id FROM t WHERE ctid = ANY (ARRAY(SELECT c::tid FROM saved));
--> SELECT 1 (id 23)
--> ["2"]
SELECT count(*) FROM t WHERE ctid NOT IN (SELECT c::tid FROM saved);
--> SELECT 1 (count 20)
--> ["16"]
SELECT saved.id, t.id FROM saved LEFT JOIN t ON t.ctid = c::tid ORDER BY 1;
--> SELECT 2 (id 23, id 23)
--> ["1",null]
--> ["2","2"]
COMMIT;
--> COMMIT
SELECT id FROM t WHERE ctid = '(0,0)' OR ctid = NULL OR ctid = ANY (NULL::tid[]);
--> SELECT 0 (id 23)
DELETE FROM t WHERE ctid NOT IN (SELECT min(ctid) FROM t GROUP BY v);
--> DELETE 15
SELECT v FROM t ORDER BY v;
--> SELECT 2 (v 23)
--> ["0"]
--> ["1"]
-- Clients read the block and the offset as signed integers.
CREATE TABLE blocks AS SELECT generate_series(1, 40) AS n;
--> SELECT 40
SELECT count(substring(ctid::text, '[0-9]+')::int) FROM blocks WHERE substring(ctid::text, ',([0-9]+)')::int2 > 0;
--> SELECT 1 (count 20)
--> ["40"]
