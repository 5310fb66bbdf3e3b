-- Deferrable and unvalidated constraints, and the ways to switch foreign keys off.
CREATE TABLE p (id int PRIMARY KEY, a int, b int, UNIQUE (a, b));
--> CREATE TABLE
CREATE TABLE c (id int PRIMARY KEY, p int REFERENCES p DEFERRABLE INITIALLY DEFERRED, q int REFERENCES p ON DELETE RESTRICT DEFERRABLE);
--> CREATE TABLE
INSERT INTO c VALUES (1, 1);
--> ERROR 23503: insert or update on table "c" violates foreign key constraint "c_p_fkey"
BEGIN;
--> BEGIN
INSERT INTO c VALUES (1, 1), (2, 2), (3, 3);
--> INSERT 0 3
INSERT INTO p VALUES (1);
--> INSERT 0 1
DELETE FROM c WHERE id = 2;
--> DELETE 1
UPDATE c SET p = NULL WHERE id = 3;
--> UPDATE 1
COMMIT;
--> COMMIT
BEGIN;
--> BEGIN
INSERT INTO c VALUES (4, 4);
--> INSERT 0 1
UPDATE c SET id = 5 WHERE id = 4;
--> UPDATE 1
COMMIT;
--> ERROR 23503: insert or update on table "c" violates foreign key constraint "c_p_fkey"
BEGIN;
--> BEGIN
DELETE FROM p;
--> DELETE 1
INSERT INTO p VALUES (1, 1, 1);
--> INSERT 0 1
COMMIT;
--> COMMIT
BEGIN;
--> BEGIN
DELETE FROM p;
--> DELETE 1
COMMIT;
--> ERROR 23503: update or delete on table "p" violates foreign key constraint "c_p_fkey" on table "c"
BEGIN;
--> BEGIN
SAVEPOINT s;
--> SAVEPOINT
INSERT INTO c VALUES (4, 4);
--> INSERT 0 1
SET CONSTRAINTS ALL IMMEDIATE;
--> ERROR 23503: insert or update on table "c" violates foreign key constraint "c_p_fkey"
ROLLBACK TO s;
--> ROLLBACK
INSERT INTO c VALUES (4, 4);
--> INSERT 0 1
SAVEPOINT t;
--> SAVEPOINT
INSERT INTO p VALUES (4);
--> INSERT 0 1
SET CONSTRAINTS c_p_fkey IMMEDIATE;
--> SET CONSTRAINTS
ROLLBACK TO t;
--> ROLLBACK
COMMIT;
--> ERROR 23503: insert or update on table "c" violates foreign key constraint "c_p_fkey"
BEGIN;
--> BEGIN
INSERT INTO c VALUES (4, 4);
--> INSERT 0 1
ALTER TABLE c ADD z int;
--> ERROR 55006
ROLLBACK;
--> ROLLBACK
BEGIN;
--> BEGIN
INSERT INTO c VALUES (6, NULL, 6);
--> ERROR 23503: insert or update on table "c" violates foreign key constraint "c_q_fkey"
ROLLBACK;
--> ROLLBACK
BEGIN;
--> BEGIN
SET CONSTRAINTS ALL DEFERRED;
--> SET CONSTRAINTS
INSERT INTO c VALUES (6, NULL, 6);
--> INSERT 0 1
INSERT INTO p VALUES (6, 1, 2);
--> INSERT 0 1
DELETE FROM p WHERE id = 6;
--> ERROR 23503: update or delete on table "p" violates foreign key constraint "c_q_fkey" on table "c"
ROLLBACK;
--> ROLLBACK
SET CONSTRAINTS p_pkey DEFERRED;
--> ERROR 42809
SET CONSTRAINTS nope DEFERRED;
--> ERROR 42704
ALTER TABLE c ALTER CONSTRAINT c_p_fkey NOT DEFERRABLE;
--> ALTER TABLE
BEGIN;
--> BEGIN
INSERT INTO c VALUES (4, 4);
--> ERROR 23503: insert or update on table "c" violates foreign key constraint "c_p_fkey"
ROLLBACK;
--> ROLLBACK
SET session_replication_role = replica;
--> SET
INSERT INTO c VALUES (7, 7);
--> INSERT 0 1
RESET session_replication_role;
--> RESET
ALTER TABLE c DISABLE TRIGGER ALL;
--> ALTER TABLE
INSERT INTO c VALUES (8, 8);
--> INSERT 0 1
DELETE FROM p;
--> ERROR 23503: update or delete on table "p" violates foreign key constraint "c_p_fkey" on table "c"
ALTER TABLE c ENABLE TRIGGER ALL;
--> ALTER TABLE
INSERT INTO c VALUES (9, 9);
--> ERROR 23503: insert or update on table "c" violates foreign key constraint "c_p_fkey"
SELECT * FROM c;
--> SELECT 4 (id 23, p 23, q 23)
--> ["1","1",null]
--> ["3",null,null]
--> ["7","7",null]
--> ["8","8",null]
CREATE TABLE bad (a int NOT NULL DEFERRABLE);
--> ERROR 42601
CREATE TABLE u (id int PRIMARY KEY DEFERRABLE, n numeric UNIQUE INITIALLY DEFERRED);
--> CREATE TABLE
INSERT INTO u VALUES (1, 1), (2, 2), (3, 3), (4, NULL), (5, NULL);
--> INSERT 0 5
UPDATE u SET id = 6 - id;
--> UPDATE 5
UPDATE u SET id = 1 WHERE id = 2;
--> ERROR 23505: duplicate key value violates unique constraint "u_pkey"
INSERT INTO u VALUES (6, 1.0);
--> ERROR 23505: duplicate key value violates unique constraint "u_n_key"
BEGIN;
--> BEGIN
UPDATE u SET n = 2 WHERE id = 5;
--> UPDATE 1
SELECT id FROM u WHERE n = 2;
--> SELECT 2 (id 23)
--> ["4"]
--> ["5"]
UPDATE u SET n = 1 WHERE id = 4;
--> UPDATE 1
SELECT id FROM u WHERE n = 2;
--> SELECT 1 (id 23)
--> ["5"]
COMMIT;
--> COMMIT
INSERT INTO u VALUES (6, 2);
--> ERROR 23505: duplicate key value violates unique constraint "u_n_key"
BEGIN;
--> BEGIN
INSERT INTO u VALUES (6, 3);
--> INSERT 0 1
DELETE FROM u WHERE id = 6;
--> DELETE 1
COMMIT;
--> COMMIT
INSERT INTO u VALUES (6, 3);
--> ERROR 23505: duplicate key value violates unique constraint "u_n_key"
BEGIN;
--> BEGIN
INSERT INTO u VALUES (6, 3), (7, 3);
--> INSERT 0 2
DELETE FROM u WHERE id = 3;
--> DELETE 1
COMMIT;
--> ERROR 23505: duplicate key value violates unique constraint "u_n_key"
INSERT INTO u VALUES (1, 9) ON CONFLICT (id) DO NOTHING;
--> ERROR 55000
CREATE TABLE bad (u int REFERENCES u);
--> ERROR 55000
SELECT * FROM u;
--> SELECT 5 (id 23, n 1700)
--> ["1",null]
--> ["2",null]
--> ["3","3"]
--> ["4","1"]
--> ["5","2"]
CREATE TABLE v (x int);
--> CREATE TABLE
INSERT INTO v VALUES (0);
--> INSERT 0 1
ALTER TABLE v ADD CHECK (x > 0) NOT VALID, ADD CONSTRAINT twice FOREIGN KEY (x, x) REFERENCES p (a, b) NOT VALID;
--> ALTER TABLE
ALTER TABLE v ADD y int DEFAULT 1;
--> ALTER TABLE
INSERT INTO v VALUES (0);
--> ERROR 23514: new row for relation "v" violates check constraint "v_x_check"
INSERT INTO v VALUES (2);
--> ERROR 23503: insert or update on table "v" violates foreign key constraint "twice"
ALTER TABLE v VALIDATE CONSTRAINT v_x_check;
--> ERROR 23514
ALTER TABLE v VALIDATE CONSTRAINT twice;
--> ERROR 23503
UPDATE v SET x = 1;
--> UPDATE 1
ALTER TABLE v VALIDATE CONSTRAINT v_x_check, VALIDATE CONSTRAINT twice;
--> ALTER TABLE
INSERT INTO p VALUES (2, 2, 1);
--> INSERT 0 1
DELETE FROM p WHERE id = 2;
--> DELETE 1
SELECT conname, convalidated FROM pg_constraint WHERE conrelid = 'v'::regclass;
--> SELECT 2 (conname 19, convalidated 16)
--> ["twice","t"]
--> ["v_x_check","t"]
CREATE TABLE n (a numeric, b bool);
--> CREATE TABLE
CREATE UNIQUE INDEX ON n (a) NULLS NOT DISTINCT WHERE b;
--> CREATE INDEX
INSERT INTO n VALUES (NULL, false), (NULL, false), (NULL, true), (1, true);
--> INSERT 0 4
INSERT INTO n VALUES (NULL, true);
--> ERROR 23505: duplicate key value violates unique constraint "n_a_idx"
INSERT INTO n VALUES (1.0, true);
--> ERROR 23505: duplicate key value violates unique constraint "n_a_idx"
SELECT tableoid::regclass, a FROM n WHERE b AND a = 1;
--> SELECT 1 (tableoid 2205, a 1700)
--> ["n","1"]
