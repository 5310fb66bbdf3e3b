CREATE SEQUENCE s;
--> CREATE SEQUENCE
SELECT nextval('s');
--> SELECT 1 (nextval 20)
--> ["1"]
ALTER SEQUENCE s INCREMENT 50;
--> ALTER SEQUENCE
SELECT last_value FROM s;
--> SELECT 1 (last_value 20)
--> ["1"]
SELECT nextval('s'), nextval('s');
--> SELECT 1 (nextval 20, nextval 20)
--> ["51","101"]
ALTER SEQUENCE s INCREMENT -1;
--> ALTER SEQUENCE
SELECT nextval('s');
--> SELECT 1 (nextval 20)
--> ["100"]
ALTER SEQUENCE s MAXVALUE 50;
--> ERROR 22023
ALTER SEQUENCE s MINVALUE 200 START 200;
--> ERROR 22023
ALTER SEQUENCE s INCREMENT 1 MAXVALUE 50 RESTART;
--> ALTER SEQUENCE
SELECT max(nextval('s')) FROM generate_series(1, 20);
--> SELECT 1 (max 20)
--> ["20"]
ALTER SEQUENCE s MAXVALUE 21;
--> ALTER SEQUENCE
SELECT nextval('s');
--> SELECT 1 (nextval 20)
--> ["21"]
SELECT nextval('s');
--> ERROR 2200H
CREATE SEQUENCE unused;
--> CREATE SEQUENCE
ALTER SEQUENCE unused START 10;
--> ALTER SEQUENCE
SELECT nextval('unused');
--> SELECT 1 (nextval 20)
--> ["1"]
CREATE TABLE t (id int GENERATED ALWAYS AS IDENTITY);
--> CREATE TABLE
INSERT INTO t DEFAULT VALUES;
--> INSERT 0 1
ALTER TABLE t ALTER id SET INCREMENT BY 10;
--> ALTER TABLE
INSERT INTO t DEFAULT VALUES RETURNING id;
--> INSERT 0 1 (id 23)
--> ["11"]
SELECT setval('t_id_seq', 40000);
--> SELECT 1 (setval 20)
--> ["40000"]
ALTER TABLE t ALTER id TYPE smallint;
--> ERROR 22023
BEGIN;
--> BEGIN
CREATE SEQUENCE fresh;
--> CREATE SEQUENCE
ALTER SEQUENCE fresh START 5;
--> ALTER SEQUENCE
SELECT nextval('fresh');
--> SELECT 1 (nextval 20)
--> ["1"]
SAVEPOINT a;
--> SAVEPOINT
SELECT setval('fresh', 100);
--> SELECT 1 (setval 20)
--> ["100"]
ROLLBACK TO a;
--> ROLLBACK
SELECT nextval('fresh');
--> SELECT 1 (nextval 20)
--> ["101"]
ALTER SEQUENCE fresh INCREMENT 10;
--> ALTER SEQUENCE
SELECT nextval('fresh');
--> SELECT 1 (nextval 20)
--> ["111"]
ALTER SEQUENCE fresh RESTART;
--> ALTER SEQUENCE
ROLLBACK TO a;
--> ROLLBACK
SELECT nextval('fresh');
--> SELECT 1 (nextval 20)
--> ["102"]
COMMIT;
--> COMMIT
SELECT nextval('fresh');
--> SELECT 1 (nextval 20)
--> ["103"]
