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
