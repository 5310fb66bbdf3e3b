CREATE TABLE log (n serial, line text);
--> CREATE TABLE
CREATE TABLE parent (id int PRIMARY KEY, name text NOT NULL, edits int DEFAULT 0, size int GENERATED ALWAYS AS (length(name)) STORED);
--> CREATE TABLE
CREATE TABLE child (id int PRIMARY KEY, parent int REFERENCES parent ON DELETE CASCADE ON UPDATE CASCADE);
--> CREATE TABLE
CREATE FUNCTION drain() RETURNS text LANGUAGE sql AS $$ WITH d AS (DELETE FROM log RETURNING *) SELECT string_agg(line, '; ' ORDER BY n) FROM d $$;
--> CREATE FUNCTION
CREATE FUNCTION note() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN INSERT INTO log (line) VALUES (concat_ws(' ', TG_WHEN, TG_OP, TG_LEVEL, TG_TABLE_NAME, TG_ARGV[0], OLD, NEW, pg_trigger_depth())); RETURN coalesce(NEW, OLD); END $$;
--> CREATE FUNCTION
CREATE FUNCTION tidy() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN IF NEW.name = 'skip' THEN RETURN NULL; END IF; NEW.name := coalesce(lower(NEW.name), 'none'); NEW.edits = NEW.edits + 1; RETURN NEW; END $$;
--> CREATE FUNCTION
CREATE TRIGGER a BEFORE INSERT OR UPDATE ON parent FOR EACH ROW EXECUTE FUNCTION tidy();
--> CREATE TRIGGER
CREATE TRIGGER a BEFORE INSERT ON parent EXECUTE FUNCTION tidy();
--> ERROR 42710
CREATE TRIGGER b AFTER INSERT OR UPDATE OF name ON parent FOR EACH ROW WHEN (NEW.id < 10) EXECUTE FUNCTION note('x');
--> CREATE TRIGGER
CREATE TRIGGER c BEFORE INSERT OR UPDATE OR TRUNCATE ON parent EXECUTE FUNCTION note();
--> CREATE TRIGGER
CREATE TRIGGER d AFTER INSERT OR UPDATE OR TRUNCATE ON parent EXECUTE FUNCTION note();
--> CREATE TRIGGER
CREATE TRIGGER e BEFORE DELETE OR UPDATE ON child FOR EACH ROW EXECUTE FUNCTION note();
--> CREATE TRIGGER
CREATE TRIGGER f AFTER INSERT ON child FOR EACH ROW WHEN (OLD.id > 0) EXECUTE FUNCTION note();
--> ERROR 42P17
CREATE TRIGGER f AFTER INSERT ON child EXECUTE FUNCTION drain();
--> ERROR 42P17
SELECT note();
--> ERROR 0A000
INSERT INTO parent VALUES (1, 'ADA'), (2, NULL), (3, 'skip'), (11, 'K') RETURNING *;
--> INSERT 0 3 (id 23, name 25, edits 23, size 23)
--> ["1","ada","1","3"]
--> ["11","k","1","1"]
--> ["2","none","1","4"]
SELECT drain();
--> SELECT 1 (drain 25)
--> ["BEFORE INSERT STATEMENT parent 1; AFTER INSERT ROW parent x (1,ada,1,3) 1; AFTER INSERT ROW parent x (2,none,1,4) 1; AFTER INSERT STATEMENT parent 1"]
UPDATE parent SET edits = 5 WHERE false;
--> UPDATE 0
UPDATE parent SET edits = 5 WHERE id = 1 RETURNING *;
--> UPDATE 1 (id 23, name 25, edits 23, size 23)
--> ["1","ada","6","3"]
UPDATE parent SET name = 'skip';
--> UPDATE 0
SELECT drain();
--> SELECT 1 (drain 25)
--> ["BEFORE UPDATE STATEMENT parent 1; AFTER UPDATE STATEMENT parent 1; BEFORE UPDATE STATEMENT parent 1; AFTER UPDATE STATEMENT parent 1; BEFORE UPDATE STATEMENT parent 1; AFTER UPDATE STATEMENT parent 1"]
INSERT INTO parent VALUES (1, 'EVE'), (4, 'BOB') ON CONFLICT (id) DO UPDATE SET name = excluded.name || excluded.edits RETURNING *;
--> INSERT 0 2 (id 23, name 25, edits 23, size 23)
--> ["1","eve1","7","4"]
--> ["4","bob","1","3"]
INSERT INTO parent VALUES (1, 'EVE') ON CONFLICT DO NOTHING;
--> INSERT 0 0
SELECT drain();
--> SELECT 1 (drain 25)
--> ["BEFORE INSERT STATEMENT parent 1; BEFORE UPDATE STATEMENT parent 1; AFTER UPDATE ROW parent x (1,ada,6,3) (1,eve1,7,4) 1; AFTER INSERT ROW parent x (4,bob,1,3) 1; AFTER UPDATE STATEMENT parent 1; AFTER INSERT STATEMENT parent 1; BEFORE INSERT STATEMENT parent 1; AFTER INSERT STATEMENT parent 1"]
INSERT INTO child VALUES (1, 1), (2, 2);
--> INSERT 0 2
UPDATE parent SET id = 5 WHERE id = 1;
--> UPDATE 1
DELETE FROM parent WHERE id = 2;
--> DELETE 1
SELECT drain();
--> SELECT 1 (drain 25)
--> ["BEFORE UPDATE STATEMENT parent 1; BEFORE UPDATE ROW child (1,1) (1,5) 2; AFTER UPDATE STATEMENT parent 1; BEFORE DELETE ROW child (2,2) 2"]
SELECT tgname, tgtype, tgenabled, tgnargs, pg_get_triggerdef(oid), pg_get_triggerdef(oid, true) FROM pg_trigger WHERE NOT tgisinternal;
--> SELECT 5 (tgname 19, tgtype 21, tgenabled 18, tgnargs 21, pg_get_triggerdef 25, pg_get_triggerdef 25)
--> ["a","23","O","0","CREATE TRIGGER a BEFORE INSERT OR UPDATE ON public.parent FOR EACH ROW EXECUTE FUNCTION tidy()","CREATE TRIGGER a BEFORE INSERT OR UPDATE ON parent FOR EACH ROW EXECUTE FUNCTION tidy()"]
--> ["b","21","O","1","CREATE TRIGGER b AFTER INSERT OR UPDATE OF name ON public.parent FOR EACH ROW WHEN ((new.id < 10)) EXECUTE FUNCTION note('x')","CREATE TRIGGER b AFTER INSERT OR UPDATE OF name ON parent FOR EACH ROW WHEN (new.id < 10) EXECUTE FUNCTION note('x')"]
--> ["c","54","O","0","CREATE TRIGGER c BEFORE INSERT OR UPDATE OR TRUNCATE ON public.parent FOR EACH STATEMENT EXECUTE FUNCTION note()","CREATE TRIGGER c BEFORE INSERT OR UPDATE OR TRUNCATE ON parent FOR EACH STATEMENT EXECUTE FUNCTION note()"]
--> ["d","52","O","0","CREATE TRIGGER d AFTER INSERT OR UPDATE OR TRUNCATE ON public.parent FOR EACH STATEMENT EXECUTE FUNCTION note()","CREATE TRIGGER d AFTER INSERT OR UPDATE OR TRUNCATE ON parent FOR EACH STATEMENT EXECUTE FUNCTION note()"]
--> ["e","27","O","0","CREATE TRIGGER e BEFORE DELETE OR UPDATE ON public.child FOR EACH ROW EXECUTE FUNCTION note()","CREATE TRIGGER e BEFORE DELETE OR UPDATE ON child FOR EACH ROW EXECUTE FUNCTION note()"]
SELECT trigger_name, event_manipulation, action_order, action_condition, action_statement FROM information_schema.triggers;
--> SELECT 10 (trigger_name 19, event_manipulation 1043, action_order 23, action_condition 1043, action_statement 1043)
--> ["a","INSERT","1",null,"EXECUTE FUNCTION tidy()"]
--> ["a","UPDATE","1",null,"EXECUTE FUNCTION tidy()"]
--> ["b","INSERT","1","(new.id < 10)","EXECUTE FUNCTION note('x')"]
--> ["b","UPDATE","1","(new.id < 10)","EXECUTE FUNCTION note('x')"]
--> ["c","INSERT","1",null,"EXECUTE FUNCTION note()"]
--> ["c","UPDATE","1",null,"EXECUTE FUNCTION note()"]
--> ["d","INSERT","1",null,"EXECUTE FUNCTION note()"]
--> ["d","UPDATE","1",null,"EXECUTE FUNCTION note()"]
--> ["e","DELETE","1",null,"EXECUTE FUNCTION note()"]
--> ["e","UPDATE","1",null,"EXECUTE FUNCTION note()"]
ALTER TABLE parent RENAME id TO key;
--> ALTER TABLE
ALTER TABLE parent DISABLE TRIGGER USER, ENABLE TRIGGER b;
--> ALTER TABLE
ALTER FUNCTION note RENAME TO remark;
--> ALTER FUNCTION
INSERT INTO parent VALUES (6, 'RAW');
--> INSERT 0 1
ALTER TABLE parent ENABLE TRIGGER ALL;
--> ALTER TABLE
SET session_replication_role = replica;
--> SET
INSERT INTO parent VALUES (7, 'RAW') RETURNING name;
--> INSERT 0 1 (name 25)
--> ["RAW"]
RESET session_replication_role;
--> RESET
ALTER TABLE parent ALTER edits TYPE numeric;
--> ALTER TABLE
TRUNCATE parent CASCADE;
--> TRUNCATE TABLE
SELECT drain();
--> SELECT 1 (drain 25)
--> ["AFTER INSERT ROW parent x (6,RAW,0,3) 1; BEFORE TRUNCATE STATEMENT parent 1; AFTER TRUNCATE STATEMENT parent 1"]
DROP FUNCTION remark;
--> ERROR 2BP01
DROP FUNCTION remark CASCADE;
--> DROP FUNCTION
CREATE FUNCTION sums() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN INSERT INTO log (line) SELECT sum(n.edits - o.edits) FROM fresh n JOIN stale o USING (key); RETURN NULL; END $$;
--> CREATE FUNCTION
CREATE TRIGGER sums AFTER UPDATE ON parent REFERENCING OLD TABLE stale NEW TABLE fresh EXECUTE FUNCTION sums();
--> CREATE TRIGGER
INSERT INTO parent VALUES (1, 'a'), (2, 'b');
--> INSERT 0 2
MERGE INTO parent USING generate_series(1, 3) k ON key = k WHEN MATCHED THEN UPDATE SET edits = 10 WHEN NOT MATCHED THEN INSERT VALUES (k);
--> MERGE 3
SELECT drain(), count(*) FROM parent;
--> SELECT 1 (drain 25, count 20)
--> ["20","3"]
CREATE TABLE ledger (amount int);
--> CREATE TABLE
CREATE FUNCTION balanced() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN IF (SELECT sum(amount) FROM ledger) <> 0 THEN RAISE check_violation; END IF; RETURN NULL; END $$;
--> CREATE FUNCTION
CREATE CONSTRAINT TRIGGER balanced AFTER INSERT ON ledger INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION balanced();
--> CREATE TRIGGER
INSERT INTO ledger VALUES (1);
--> ERROR 23514: check_violation
BEGIN;
--> BEGIN
INSERT INTO ledger VALUES (1);
--> INSERT 0 1
INSERT INTO ledger VALUES (-1);
--> INSERT 0 1
COMMIT;
--> COMMIT
BEGIN;
--> BEGIN
INSERT INTO ledger VALUES (2);
--> INSERT 0 1
SET CONSTRAINTS balanced IMMEDIATE;
--> ERROR 23514: check_violation
ROLLBACK;
--> ROLLBACK
CREATE FUNCTION meddle() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN UPDATE ledger SET amount = 0; RETURN OLD; END $$;
--> CREATE FUNCTION
CREATE TRIGGER meddle BEFORE DELETE ON ledger FOR EACH ROW EXECUTE FUNCTION meddle();
--> CREATE TRIGGER
DELETE FROM ledger;
--> ERROR 27000
CREATE TABLE texts (title text, words tsvector);
--> CREATE TABLE
CREATE TRIGGER words BEFORE INSERT OR UPDATE ON texts FOR EACH ROW EXECUTE FUNCTION tsvector_update_trigger(words, 'pg_catalog.english', title);
--> CREATE TRIGGER
CREATE TRIGGER z BEFORE UPDATE OF title ON texts FOR EACH ROW EXECUTE FUNCTION suppress_redundant_updates_trigger();
--> CREATE TRIGGER
INSERT INTO texts VALUES ('Running dogs') RETURNING *;
--> INSERT 0 1 (title 25, words 3614)
--> ["Running dogs","'dog':2 'run':1"]
UPDATE texts SET title = title;
--> UPDATE 0
ALTER TABLE texts DROP title;
--> ERROR 2BP01
ALTER TRIGGER z ON texts RENAME TO y;
--> ALTER TRIGGER
DROP TRIGGER z ON texts;
--> ERROR 42704
DROP TRIGGER y ON texts;
--> DROP TRIGGER
-- Zero has two signs.
CREATE TABLE signed (f float8, r real);
--> CREATE TABLE
CREATE FUNCTION unsign() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN NEW.f = abs(NEW.f); NEW.r = -NEW.r; RETURN NEW; END';
--> CREATE FUNCTION
CREATE TRIGGER unsign BEFORE INSERT OR UPDATE ON signed FOR EACH ROW EXECUTE FUNCTION unsign();
--> CREATE TRIGGER
INSERT INTO signed VALUES ('-0', '0') RETURNING *;
--> INSERT 0 1 (f 701, r 700)
--> ["0","-0"]
UPDATE signed SET f = '-0';
--> UPDATE 1
SELECT * FROM signed;
--> SELECT 1 (f 701, r 700)
--> ["0","0"]
