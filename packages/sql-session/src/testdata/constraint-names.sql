-- A plain index can have the name of a check or of a foreign key.
CREATE TABLE users (id int PRIMARY KEY);
--> CREATE TABLE
CREATE TABLE files (owner int, size int);
--> CREATE TABLE
CREATE INDEX files_owner_fk ON files (owner);
--> CREATE INDEX
ALTER TABLE files ADD CONSTRAINT files_owner_fk FOREIGN KEY (owner) REFERENCES users DEFERRABLE;
--> ALTER TABLE
ALTER TABLE files ADD CONSTRAINT files_owner_fk CHECK (size > 0);
--> ERROR 42710
ALTER TABLE files ADD CONSTRAINT positive CHECK (size > 0);
--> ALTER TABLE
CREATE UNIQUE INDEX positive ON files (size);
--> CREATE INDEX
CREATE INDEX plain ON files (size);
--> CREATE INDEX
-- A key has an index of its own name.
ALTER TABLE files ADD CONSTRAINT plain UNIQUE (owner);
--> ERROR 42P07
COMMENT ON CONSTRAINT plain ON files IS 'none';
--> ERROR 42704
ALTER TABLE files VALIDATE CONSTRAINT plain;
--> ERROR 42704
COMMENT ON INDEX files_owner_fk IS 'index';
--> COMMENT
COMMENT ON CONSTRAINT files_owner_fk ON files IS 'key';
--> COMMENT
COMMENT ON INDEX positive IS 'index';
--> COMMENT
COMMENT ON CONSTRAINT positive ON files IS 'check';
--> COMMENT
INSERT INTO files VALUES (1, 1);
--> ERROR 23503: insert or update on table "files" violates foreign key constraint "files_owner_fk"
BEGIN;
--> BEGIN
SET CONSTRAINTS files_owner_fk DEFERRED;
--> SET CONSTRAINTS
INSERT INTO files VALUES (1, 1);
--> INSERT 0 1
INSERT INTO users VALUES (1);
--> INSERT 0 1
COMMIT;
--> COMMIT
INSERT INTO files VALUES (1, 1);
--> ERROR 23505: duplicate key value violates unique constraint "positive"
CREATE VIEW parts AS SELECT 'constraint' AS kind, conname, obj_description(oid, 'pg_constraint') FROM pg_constraint WHERE conrelid = 'files'::regclass
  UNION ALL SELECT 'index', relname, obj_description(oid, 'pg_class') FROM pg_class JOIN pg_index ON oid = indexrelid WHERE indrelid = 'files'::regclass;
--> CREATE VIEW
SELECT * FROM parts;
--> SELECT 5 (kind 25, conname 19, obj_description 25)
--> ["constraint","files_owner_fk","key"]
--> ["constraint","positive","check"]
--> ["index","files_owner_fk","index"]
--> ["index","plain",null]
--> ["index","positive","index"]
-- Each is dropped without the other, and takes its comment along.
ALTER TABLE files DROP CONSTRAINT files_owner_fk;
--> ALTER TABLE
DROP INDEX positive;
--> DROP INDEX
SELECT * FROM parts;
--> SELECT 3 (kind 25, conname 19, obj_description 25)
--> ["constraint","positive","check"]
--> ["index","files_owner_fk","index"]
--> ["index","plain",null]
ALTER TABLE files ADD CONSTRAINT files_owner_fk FOREIGN KEY (owner) REFERENCES users;
--> ALTER TABLE
CREATE INDEX positive ON files (size);
--> CREATE INDEX
SELECT * FROM parts;
--> SELECT 5 (kind 25, conname 19, obj_description 25)
--> ["constraint","files_owner_fk",null]
--> ["constraint","positive","check"]
--> ["index","files_owner_fk","index"]
--> ["index","plain",null]
--> ["index","positive",null]
-- Partitions inherit both.
CREATE TABLE events (owner int) PARTITION BY LIST (owner);
--> CREATE TABLE
CREATE TABLE events_1 PARTITION OF events FOR VALUES IN (1);
--> CREATE TABLE
CREATE INDEX events_fk ON events_1 (owner);
--> CREATE INDEX
ALTER TABLE events ADD CONSTRAINT events_fk FOREIGN KEY (owner) REFERENCES users;
--> ALTER TABLE
SELECT conrelid::regclass, conname FROM pg_constraint WHERE conrelid::regclass::text LIKE 'events%';
--> SELECT 2 (conrelid 2205, conname 19)
--> ["events","events_fk"]
--> ["events_1","events_fk"]
