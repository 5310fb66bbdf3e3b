CREATE TABLE u (id bigint UNIQUE, a int, b int, s text, UNIQUE (a, b));
--> CREATE TABLE
INSERT INTO u SELECT i, i % 3, i, 's' || i FROM generate_series(0, 11) i;
--> INSERT 0 12
SELECT min(s), count(*) FROM u WHERE id = 1;
--> SELECT 1 (min 25, count 20)
--> ["s1","1"]
SELECT count(*) FROM u WHERE id IN (0, 1, 2, 3, 4, 5, 6);
--> SELECT 1 (count 20)
--> ["7"]
SELECT min(s), max(s), count(DISTINCT s) FROM u WHERE id IN (0, 1, 2, 3, 4, 5, 6);
--> SELECT 1 (min 25, max 25, count 20)
--> ["s0","s6","7"]
SELECT a, count(s) FROM u WHERE id IN (0, 1, 2, 3, 4, 5, 6) GROUP BY a ORDER BY a;
--> SELECT 3 (a 23, count 20)
--> ["0","3"]
--> ["1","2"]
--> ["2","2"]
SELECT s FROM u WHERE id IN (0, 1, 2, 3, 4, 5, 6) ORDER BY s DESC LIMIT 5;
--> SELECT 5 (s 25)
--> ["s6"]
--> ["s5"]
--> ["s4"]
--> ["s3"]
--> ["s2"]
SELECT count(s) FROM u WHERE a = 1 AND b IN (1, 4, 7, 10);
--> SELECT 1 (count 20)
--> ["4"]
SELECT count(s) FROM u WHERE b IN (1, 2, 3, 4, 5);
--> SELECT 1 (count 20)
--> ["5"]
SELECT count(s) FROM u WHERE id = 2 OR a = 0 AND b = 9;
--> SELECT 1 (count 20)
--> ["2"]
CREATE TABLE k (id int PRIMARY KEY, mail text UNIQUE, n int);
--> CREATE TABLE
INSERT INTO k SELECT i, 'm' || i, i FROM generate_series(1, 500) i;
--> INSERT 0 500
SELECT sum(n), count(*) FROM k WHERE mail IN ('m1', 'm2', 'm3', 'm4', 'm5', 'm6');
--> SELECT 1 (sum 20, count 20)
--> ["21","6"]
SELECT count(*) FROM k WHERE mail = 'm7';
--> SELECT 1 (count 20)
--> ["1"]
SELECT sum(k.n) FROM k JOIN u ON u.id = k.n WHERE k.mail IN ('m1', 'm2', 'm3', 'm4');
--> SELECT 1 (sum 20)
--> ["10"]
DROP TABLE u, k;
--> DROP TABLE
