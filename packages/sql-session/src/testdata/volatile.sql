-- How often a volatile expression runs.
CREATE TABLE invoices (id int PRIMARY KEY);
--> CREATE TABLE
INSERT INTO invoices VALUES (1), (2), (3);
--> INSERT 0 3
CREATE SEQUENCE s;
--> CREATE SEQUENCE
CREATE FUNCTION token() RETURNS text LANGUAGE plpgsql AS 'BEGIN RETURN md5(random()::text); END';
--> CREATE FUNCTION
CREATE FUNCTION prefixed(t text) RETURNS text LANGUAGE sql AS 'SELECT t || token()';
--> CREATE FUNCTION
CREATE FUNCTION total() RETURNS bigint STABLE LANGUAGE plpgsql AS 'BEGIN RETURN (SELECT count(*) FROM pg_namespace WHERE false); END';
--> CREATE FUNCTION
CREATE DOMAIN api_key AS text DEFAULT token();
--> CREATE DOMAIN
-- The default of a new column runs for each existing row.
ALTER TABLE invoices ADD no bigint DEFAULT nextval('s'), ADD secret text NOT NULL DEFAULT token(), ADD key api_key;
--> ALTER TABLE
ALTER TABLE invoices ADD label text UNIQUE DEFAULT 'no. ' || nextval('s'), ADD nested text DEFAULT upper(prefixed('x')), ADD fixed bigint DEFAULT total();
--> ALTER TABLE
SELECT count(DISTINCT no), count(DISTINCT secret), count(DISTINCT key), count(DISTINCT label), count(DISTINCT nested), sum(fixed), currval('s') FROM invoices;
--> SELECT 1 (count 20, count 20, count 20, count 20, count 20, sum 1700, currval 20)
--> ["3","3","3","3","3","0","6"]
CREATE TABLE parted (id int) PARTITION BY RANGE (id);
--> CREATE TABLE
CREATE TABLE parted_1 PARTITION OF parted FOR VALUES FROM (1) TO (3);
--> CREATE TABLE
CREATE TABLE parted_2 PARTITION OF parted DEFAULT;
--> CREATE TABLE
ALTER TABLE parted ADD unused bigint DEFAULT nextval('s');
--> ALTER TABLE
INSERT INTO parted SELECT generate_series(1, 4), 0;
--> INSERT 0 4
ALTER TABLE parted ADD no bigint DEFAULT nextval('s');
--> ALTER TABLE
SELECT count(DISTINCT no), min(no), max(no) FROM parted;
--> SELECT 1 (count 20, min 20, max 20)
--> ["4","7","10"]
-- A subquery runs for each outer row that it names, and otherwise once.
SELECT count(DISTINCT u) FROM invoices i, LATERAL (SELECT i.id, gen_random_uuid() u) l;
--> SELECT 1 (count 20)
--> ["3"]
SELECT count(DISTINCT u) FROM invoices i LEFT JOIN LATERAL (SELECT i.id + 1, token() u) l ON true;
--> SELECT 1 (count 20)
--> ["3"]
SELECT count(DISTINCT u) FROM invoices i, LATERAL (VALUES (i.id, gen_random_uuid())) l (id, u);
--> SELECT 1 (count 20)
--> ["3"]
SELECT count(DISTINCT u) FROM invoices i, LATERAL (SELECT u FROM (SELECT i.id, gen_random_uuid() u) inner_l) l;
--> SELECT 1 (count 20)
--> ["3"]
SELECT count(DISTINCT u) FROM invoices i, LATERAL (SELECT i.id, u FROM gen_random_uuid() u) l;
--> SELECT 1 (count 20)
--> ["1"]
SELECT count(DISTINCT u) FROM invoices i, LATERAL (SELECT gen_random_uuid() u) l;
--> SELECT 1 (count 20)
--> ["1"]
-- Each side of a full join runs once.
CREATE TABLE log (id int);
--> CREATE TABLE
CREATE FUNCTION take() RETURNS SETOF int LANGUAGE sql AS 'INSERT INTO log VALUES (1), (7) RETURNING id';
--> CREATE FUNCTION
SELECT id, x FROM invoices FULL JOIN take() x ON x = id;
--> SELECT 4 (id 23, x 23)
--> ["1","1"]
--> ["2",null]
--> ["3",null]
--> [null,"7"]
SELECT * FROM take() a (id) FULL JOIN take() b (id) USING (id) FULL JOIN (SELECT id FROM invoices) i USING (id);
--> SELECT 4 (id 23)
--> ["1"]
--> ["2"]
--> ["3"]
--> ["7"]
SELECT count(*) FROM invoices i, take() x FULL JOIN invoices j ON x = j.id;
--> SELECT 1 (count 20)
--> ["12"]
SELECT count(*) FROM log;
--> SELECT 1 (count 20)
--> ["8"]
SELECT count(a.n), count(b.n), count(*) FROM generate_series(1, 100) a (n) FULL JOIN (SELECT n FROM generate_series(1, 100) n ORDER BY random() LIMIT 40) b ON a.n = b.n;
--> SELECT 1 (count 20, count 20, count 20)
--> ["100","40","100"]
SELECT count(*) - count(a.n) + count(a.n + b.n), count(b.r) FROM generate_series(0, 0) a (n) FULL JOIN (SELECT (random() * 1)::int n, 1 r FROM generate_series(1, 60)) b ON a.n = b.n;
--> SELECT 1 (?column? 20, count 20)
--> ["60","60"]
SELECT i.id, l.id, j IS NULL FROM invoices i FULL JOIN ((SELECT id + 2 AS id, random() FROM invoices) l LEFT JOIN invoices j ON j.id = l.id) ON i.id = l.id;
--> SELECT 5 (id 23, id 23, ?column? 16)
--> ["1",null,"t"]
--> ["2",null,"t"]
--> ["3","3","f"]
--> [null,"4","t"]
--> [null,"5","t"]
-- So does a WITH query of a write.
WITH taken AS (SELECT * FROM take()) UPDATE invoices SET no = (SELECT count(*) FROM taken) FROM taken WHERE take = id;
--> UPDATE 1
WITH one AS MATERIALIZED (SELECT id FROM invoices LIMIT 1) DELETE FROM invoices WHERE id IN (SELECT id FROM one) AND id NOT IN (SELECT id FROM one);
--> DELETE 0
SELECT count(*) FROM log;
--> SELECT 1 (count 20)
--> ["10"]
-- statement_timestamp() is stable, also in stored code, and changes between the statements of a transaction.
CREATE FUNCTION later() RETURNS timestamptz LANGUAGE plpgsql AS 'BEGIN PERFORM pg_sleep(0.002); RETURN statement_timestamp(); END';
--> CREATE FUNCTION
CREATE TABLE stamped (at timestamptz DEFAULT statement_timestamp(), other timestamptz);
--> CREATE TABLE
BEGIN;
--> BEGIN
INSERT INTO stamped (other) SELECT later() FROM invoices;
--> INSERT 0 3
SELECT count(DISTINCT at), bool_and(at = other), bool_and(at >= now()), bool_and(at < statement_timestamp()) FROM stamped;
--> SELECT 1 (count 20, bool_and 16, bool_and 16, bool_and 16)
--> ["1","t","t","t"]
COMMIT;
--> COMMIT
-- A stable function is not called in advance if a condition on the parameters makes it needless.
CREATE FUNCTION checked(n int) RETURNS int STABLE LANGUAGE plpgsql AS $$BEGIN IF n IS NULL OR n < 0 THEN RAISE 'invalid'; END IF; RETURN (SELECT n); END$$;
--> CREATE FUNCTION
SELECT count(*) FROM invoices WHERE $1::int IS NULL OR id = checked($1) \bind [null];
--> SELECT 1 (count 20)
--> ["3"]
SELECT count(*) FROM invoices WHERE $1::int IS NULL OR id = checked($1) \bind ["2"];
--> SELECT 1 (count 20)
--> ["1"]
SELECT count(*) FROM invoices WHERE id = 1 OR $1::int < 0 OR id = checked($1) \bind ["-1"];
--> SELECT 1 (count 20)
--> ["3"]
SELECT count(*) FROM invoices WHERE $1::int > 0 AND id = checked($1) \bind ["-1"];
--> SELECT 1 (count 20)
--> ["0"]
SELECT count(*) FROM invoices WHERE $1::int > 0 AND id = checked($1) \bind ["1"];
--> SELECT 1 (count 20)
--> ["1"]
SELECT count(*) FROM invoices a JOIN invoices b ON $1::int > 0 AND b.id = checked($1) \bind ["-1"];
--> SELECT 1 (count 20)
--> ["0"]
SELECT count(*) FROM invoices WHERE $1::int < 0 AND id = checked($1) \bind ["-1"];
--> ERROR P0001
-- Its value is also there if a condition without columns is false.
SELECT count(*), (SELECT id FROM invoices WHERE id = checked(1)) FROM invoices WHERE false HAVING checked(1) = 1;
--> SELECT 1 (count 20, id 23)
--> ["0","1"]
-- Any reference to the outer row makes a volatile subquery run for each of them.
SELECT count(DISTINCT u) FROM invoices i, LATERAL (SELECT gen_random_uuid() u, (SELECT max(j.id) FROM invoices j WHERE j.id = i.id)) l;
--> SELECT 1 (count 20)
--> ["3"]
SELECT count(DISTINCT u) FROM invoices i, LATERAL (SELECT gen_random_uuid() u FROM (SELECT i.*) unused) l;
--> SELECT 1 (count 20)
--> ["3"]
SELECT count(DISTINCT u) FROM invoices i, LATERAL (SELECT gen_random_uuid() u WHERE i.id = i.id OR true) l;
--> SELECT 1 (count 20)
--> ["3"]
SELECT a FROM invoices LEFT JOIN (SELECT 1 a) constant ON true WHERE id = 1 FOR UPDATE;
--> SELECT 1 (a 23)
--> ["1"]
SELECT count(DISTINCT u) FROM invoices i, LATERAL (SELECT gen_random_uuid() u, (SELECT to_json(i))) l;
--> SELECT 1 (count 20)
--> ["3"]
SELECT count(DISTINCT u) FROM invoices i, LATERAL (SELECT u FROM (SELECT gen_random_uuid() u WHERE i.id = i.id OR true) deeper) l;
--> SELECT 1 (count 20)
--> ["3"]
SELECT count(DISTINCT u) FROM invoices i, LATERAL (WITH c AS (SELECT gen_random_uuid() u, (SELECT i.id)) SELECT u FROM c) l;
--> SELECT 1 (count 20)
--> ["3"]
SELECT count(DISTINCT u) FROM invoices i, LATERAL (SELECT i.id, u FROM (SELECT gen_random_uuid() u) once) l;
--> SELECT 1 (count 20)
--> ["1"]
CREATE VIEW constant AS SELECT 1 a;
--> CREATE VIEW
SELECT a FROM invoices LEFT JOIN constant ON true WHERE id = 1 FOR UPDATE;
--> SELECT 1 (a 23)
--> ["1"]
