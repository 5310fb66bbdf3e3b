-- Which calls, triggers and checks run, and in which order.
CREATE TABLE log (n serial, what text);
--> CREATE TABLE
CREATE FUNCTION note() RETURNS trigger LANGUAGE plpgsql AS $$BEGIN INSERT INTO log (what) VALUES (concat_ws(' ', TG_NAME, TG_OP, OLD::text, NEW::text)); RETURN coalesce(NEW, OLD); END$$;
--> CREATE FUNCTION
CREATE FUNCTION noted() RETURNS text LANGUAGE sql AS $$WITH d AS (DELETE FROM log RETURNING *) SELECT string_agg(what, '; ' ORDER BY n) FROM d$$;
--> CREATE FUNCTION
CREATE FUNCTION run() RETURNS trigger LANGUAGE plpgsql AS $$BEGIN EXECUTE TG_ARGV[0]; RETURN coalesce(NEW, OLD); END$$;
--> CREATE FUNCTION
CREATE FUNCTION act(q text) RETURNS int LANGUAGE plpgsql AS $$BEGIN EXECUTE q; RETURN 1; END$$;
--> CREATE FUNCTION
-- Foreign keys act in the order of their creation.
CREATE TABLE cascade_t (id int PRIMARY KEY, v int);
--> CREATE TABLE
INSERT INTO cascade_t VALUES (1,1),(2,2),(3,3);
--> INSERT 0 3
CREATE TABLE cascade_z (r int REFERENCES cascade_t ON DELETE CASCADE);
--> CREATE TABLE
CREATE TABLE cascade_a (r int);
--> CREATE TABLE
ALTER TABLE cascade_a ADD FOREIGN KEY (r) REFERENCES cascade_t ON DELETE CASCADE;
--> ALTER TABLE
CREATE TRIGGER z BEFORE DELETE ON cascade_z FOR EACH ROW EXECUTE FUNCTION note();
--> CREATE TRIGGER
CREATE TRIGGER a BEFORE DELETE ON cascade_a FOR EACH ROW EXECUTE FUNCTION note();
--> CREATE TRIGGER
INSERT INTO cascade_a VALUES (1);
--> INSERT 0 1
INSERT INTO cascade_z VALUES (1);
--> INSERT 0 1
DELETE FROM cascade_t;
--> DELETE 3
SELECT noted();
--> SELECT 1 (noted 25)
--> ["z DELETE (1); a DELETE (1)"]
-- An earlier cascade can satisfy a later key.
CREATE TABLE kept_t (id int PRIMARY KEY, v int);
--> CREATE TABLE
INSERT INTO kept_t VALUES (1,1),(2,2),(3,3);
--> INSERT 0 3
CREATE TABLE kept_z (r int REFERENCES kept_t ON DELETE CASCADE);
--> CREATE TABLE
ALTER TABLE kept_z ADD UNIQUE (r);
--> ALTER TABLE
CREATE TABLE kept_a (r int REFERENCES kept_t);
--> CREATE TABLE
CREATE TRIGGER z BEFORE DELETE ON kept_z FOR EACH ROW EXECUTE FUNCTION run('DELETE FROM kept_a');
--> CREATE TRIGGER
INSERT INTO kept_z VALUES (1);
--> INSERT 0 1
INSERT INTO kept_a VALUES (1);
--> INSERT 0 1
DELETE FROM kept_t;
--> DELETE 3
-- The last write of a table decides which AFTER STATEMENT triggers fire.
CREATE TABLE nulled_t (id int PRIMARY KEY, v int);
--> CREATE TABLE
INSERT INTO nulled_t VALUES (1,1),(2,2),(3,3);
--> INSERT 0 3
CREATE TABLE nulled_c (a int REFERENCES nulled_t ON DELETE SET NULL, b int REFERENCES nulled_t ON DELETE SET NULL);
--> CREATE TABLE
INSERT INTO nulled_c VALUES (1,1);
--> INSERT 0 1
CREATE TRIGGER b AFTER UPDATE OF b ON nulled_c EXECUTE FUNCTION note();
--> CREATE TRIGGER
DELETE FROM nulled_t WHERE id=1;
--> DELETE 1
SELECT noted();
--> SELECT 1 (noted 25)
--> ["b UPDATE"]
-- Deferred triggers and checks run in one order.
CREATE TABLE deferred_t (id int PRIMARY KEY, v int);
--> CREATE TABLE
INSERT INTO deferred_t VALUES (1,1),(2,2),(3,3);
--> INSERT 0 3
CREATE TABLE deferred_o (x int);
--> CREATE TABLE
CREATE TABLE deferred_c (r int REFERENCES deferred_t INITIALLY DEFERRED);
--> CREATE TABLE
CREATE CONSTRAINT TRIGGER a AFTER INSERT ON deferred_o INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION run('DELETE FROM deferred_c');
--> CREATE TRIGGER
BEGIN;
--> BEGIN
INSERT INTO deferred_o VALUES (1);
--> INSERT 0 1
INSERT INTO deferred_c VALUES (9);
--> INSERT 0 1
COMMIT;
--> COMMIT
TABLE deferred_o;
--> SELECT 1 (x 23)
--> ["1"]
-- An update checks only the domains of new values.
CREATE DOMAIN old_d int;
--> CREATE DOMAIN
CREATE TABLE old_t (a old_d,b int);
--> CREATE TABLE
INSERT INTO old_t VALUES (-1,1);
--> INSERT 0 1
ALTER DOMAIN old_d ADD CHECK (VALUE>0) NOT VALID;
--> ALTER DOMAIN
UPDATE old_t SET b=2;
--> UPDATE 1
TABLE old_t;
--> SELECT 1 (a 23, b 23)
--> ["-1","2"]
-- An expression of stored code hides its writes from its stable functions.
CREATE TABLE stable_t (id int PRIMARY KEY, v int);
--> CREATE TABLE
INSERT INTO stable_t VALUES (1,1),(2,2),(3,3);
--> INSERT 0 3
CREATE FUNCTION stable_f(int) RETURNS int STABLE LANGUAGE sql AS 'SELECT sum(v)::int FROM stable_t';
--> CREATE FUNCTION
DO $$DECLARE x int; BEGIN x:=act('DELETE FROM stable_t')+stable_f(1); INSERT INTO stable_t VALUES (9,x); END$$;
--> DO
TABLE stable_t;
--> SELECT 1 (id 23, v 23)
--> ["9","7"]
-- Code that wants one row has the effects of one row.
CREATE TABLE first_t (id int PRIMARY KEY, v int);
--> CREATE TABLE
INSERT INTO first_t VALUES (1,1),(2,2),(3,3);
--> INSERT 0 3
CREATE TABLE first_c (x int);
--> CREATE TABLE
CREATE FUNCTION first_f() RETURNS int LANGUAGE sql AS $$SELECT act('INSERT INTO first_c VALUES (1)') FROM first_t$$;
--> CREATE FUNCTION
SELECT first_f();
--> SELECT 1 (first_f 23)
--> ["1"]
TABLE first_c;
--> SELECT 1 (x 23)
--> ["1"]
DO $$DECLARE x int; BEGIN SELECT act('INSERT INTO first_c VALUES (2)') INTO x FROM first_t; END$$;
--> DO
TABLE first_c;
--> SELECT 2 (x 23)
--> ["1"]
--> ["2"]
CREATE TABLE locked_t (id int PRIMARY KEY, v int);
--> CREATE TABLE
INSERT INTO locked_t VALUES (1,1),(2,2),(3,3);
--> INSERT 0 3
DO $$DECLARE x int; BEGIN SELECT id INTO x FROM locked_t WHERE pg_try_advisory_lock(id); END$$;
--> DO
SELECT count(*) FROM pg_locks WHERE locktype='advisory' AND pid=pg_backend_pid();
--> SELECT 1 (count 20)
--> ["1"]
SELECT pg_advisory_unlock_all();
--> SELECT 1 (pg_advisory_unlock_all 2278)
--> [""]
CREATE SEQUENCE cursor_s;
--> CREATE SEQUENCE
BEGIN;
--> BEGIN
DECLARE c CURSOR FOR SELECT nextval('cursor_s') FROM generate_series(1, 9);
--> DECLARE CURSOR
FETCH 1 FROM c;
--> FETCH 1 (nextval 20)
--> ["1"]
SELECT nextval('cursor_s');
--> SELECT 1 (nextval 20)
--> ["2"]
COMMIT;
--> COMMIT
-- Equal aggregates make their own volatile calls.
CREATE TABLE drawn_t (id int PRIMARY KEY, v int);
--> CREATE TABLE
INSERT INTO drawn_t VALUES (1,1),(2,2),(3,3);
--> INSERT 0 3
SELECT a=b FROM (SELECT array_agg(gen_random_uuid()) a, array_agg(gen_random_uuid()) b FROM drawn_t) x;
--> SELECT 1 (?column? 16)
--> ["f"]
SELECT sum(random())=sum(random()) FROM drawn_t;
--> SELECT 1 (?column? 16)
--> ["f"]
SELECT sum(random()) OVER ()=sum(random()) OVER () FROM drawn_t;
--> SELECT 3 (?column? 16)
--> ["f"]
--> ["f"]
--> ["f"]
-- A select list does not run for EXISTS, nor for the rows that an outer filter drops.
CREATE TABLE unused_t (id int PRIMARY KEY, v int);
--> CREATE TABLE
INSERT INTO unused_t VALUES (1,1),(2,2),(3,3);
--> INSERT 0 3
CREATE TABLE unused_c (x int);
--> CREATE TABLE
SELECT EXISTS (SELECT act('INSERT INTO unused_c VALUES (1)') FROM unused_t);
--> SELECT 1 (exists 16)
--> ["t"]
TABLE unused_c;
--> SELECT 0 (x 23)
SELECT count(*) FROM (SELECT id,act('INSERT INTO unused_c VALUES (2)') FROM unused_t) x WHERE id=2;
--> SELECT 1 (count 20)
--> ["1"]
TABLE unused_c;
--> SELECT 1 (x 23)
--> ["2"]

-- A schema change neither conflicts with its own transaction's sequence values, nor makes a later write run twice.
CREATE TABLE drawn (id serial, s text);
--> CREATE TABLE
INSERT INTO drawn (s) VALUES ('a');
--> INSERT 0 1
BEGIN ISOLATION LEVEL REPEATABLE READ;
--> BEGIN
SELECT setval('drawn_id_seq', 10);
--> SELECT 1 (setval 20)
--> ["10"]
INSERT INTO drawn (s) VALUES ('b');
--> INSERT 0 1
ALTER TABLE drawn ALTER s TYPE varchar(3);
--> ALTER TABLE
ROLLBACK;
--> ROLLBACK
INSERT INTO drawn (s) VALUES ('c') RETURNING id;
--> INSERT 0 1 (id 23)
--> ["12"]

-- FOR UPDATE leaves out the rows that its own statement has changed.
WITH u AS (UPDATE drawn SET s = 'd' WHERE id = 1 RETURNING id) SELECT d.s FROM u, drawn d FOR UPDATE OF d;
--> SELECT 1 (s 25)
--> ["c"]
SELECT generate_series(1, 2) FROM drawn FOR UPDATE;
--> ERROR 0A000
-- The older key acts first, even on the younger table.
CREATE TABLE order_t (id int PRIMARY KEY);
--> CREATE TABLE
CREATE TABLE order_a (r int);
--> CREATE TABLE
CREATE TABLE order_b (r int REFERENCES order_t);
--> CREATE TABLE
ALTER TABLE order_a ADD FOREIGN KEY (r) REFERENCES order_t;
--> ALTER TABLE
WITH t AS (INSERT INTO order_t VALUES (1)), a AS (INSERT INTO order_a VALUES (1)) INSERT INTO order_b VALUES (1);
--> INSERT 0 1
DELETE FROM order_t;
--> ERROR 23503: update or delete on table "order_t" violates foreign key constraint "order_b_r_fkey" on table "order_b"

-- A call takes its argument or its condition from a set-returning function in a subquery.
CREATE SEQUENCE given_s;
--> CREATE SEQUENCE
WITH given AS (SELECT unnest(ARRAY[0, 7, 0]) AS id) SELECT coalesce(nullif(id, 0), nextval('given_s')) AS id FROM given ORDER BY 1;
--> SELECT 3 (id 20)
--> ["1"]
--> ["2"]
--> ["7"]
SELECT setval('given_s', n + 1) AS n FROM (SELECT setval('given_s', generate_series(4, 5)) AS n) AS given ORDER BY 1;
--> SELECT 2 (n 20)
--> ["5"]
--> ["6"]
-- Each row reads the setting as its own BEFORE trigger, or that of the row before, has left it.
CREATE TABLE noted (id int PRIMARY KEY, seen text);
--> CREATE TABLE
CREATE FUNCTION note_id() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN PERFORM set_config('noted.id', NEW.id::text, true); RETURN NEW; END $$;
--> CREATE FUNCTION
CREATE FUNCTION noted_id() RETURNS text LANGUAGE plpgsql STABLE AS $$ BEGIN RETURN current_setting('noted.id'); END $$;
--> CREATE FUNCTION
CREATE TRIGGER note_id BEFORE INSERT OR UPDATE ON noted FOR EACH ROW EXECUTE FUNCTION note_id();
--> CREATE TRIGGER
INSERT INTO noted VALUES (1), (2), (3) RETURNING id, current_setting('noted.id');
--> INSERT 0 3 (id 23, current_setting 25)
--> ["1","1"]
--> ["2","2"]
--> ["3","3"]
INSERT INTO noted SELECT generate_series(4, 6) RETURNING id, noted_id();
--> INSERT 0 3 (id 23, noted_id 25)
--> ["4","4"]
--> ["5","5"]
--> ["6","6"]
INSERT INTO noted SELECT i, current_setting('noted.id') FROM generate_series(7, 9) i RETURNING *;
--> INSERT 0 3 (id 23, seen 25)
--> ["7",""]
--> ["8","7"]
--> ["9","8"]
INSERT INTO noted VALUES (9), (10) ON CONFLICT (id) DO UPDATE SET seen = current_setting('noted.id') RETURNING *, current_setting('noted.id');
--> INSERT 0 2 (id 23, seen 25, current_setting 25)
--> ["10",null,"10"]
--> ["9","9","9"]
UPDATE noted SET seen = NULL WHERE id < 4 RETURNING id, current_setting('noted.id');
--> UPDATE 3 (id 23, current_setting 25)
--> ["1","1"]
--> ["2","2"]
--> ["3","3"]
WITH added AS (INSERT INTO noted VALUES (11), (12) RETURNING id, current_setting('noted.id')) SELECT * FROM added;
--> SELECT 2 (id 23, current_setting 25)
--> ["11","11"]
--> ["12","12"]

-- A correlated subquery reads the settings of its own row, also if its table or its outer values stay the same.
CREATE TABLE tagged (id int, tag text) PARTITION BY RANGE (id);
--> CREATE TABLE
CREATE TABLE tagged_low PARTITION OF tagged FOR VALUES FROM (0) TO (10);
--> CREATE TABLE
CREATE TABLE tagged_high PARTITION OF tagged DEFAULT;
--> CREATE TABLE
INSERT INTO tagged VALUES (1, 'a'), (2, 'b'), (11, 'b'), (12, 'c'), (13, 'c'), (14, 'c');
--> INSERT 0 6
CREATE TABLE plainly_tagged AS SELECT * FROM tagged;
--> SELECT 6
SET app.tag = '';
--> SET
CREATE VIEW tags AS SELECT * FROM unnest('{a,b,c}'::text[], '{1,1,1}'::int[]) t (tag, one);
--> CREATE VIEW
SELECT set_config('app.tag', t.tag, true), (SELECT count(*) FROM tagged WHERE tag = current_setting('app.tag') AND id >= t.one) FROM tags t;
--> SELECT 3 (set_config 25, count 20)
--> ["a","1"]
--> ["b","2"]
--> ["c","3"]
SELECT set_config('app.tag', t.tag, true), (SELECT count(*) FROM plainly_tagged WHERE tag = current_setting('app.tag') AND id >= t.one) FROM tags t;
--> SELECT 3 (set_config 25, count 20)
--> ["a","1"]
--> ["b","2"]
--> ["c","3"]
SELECT set_config('app.tag', t.tag, true), EXISTS (SELECT FROM plainly_tagged WHERE tag = current_setting('app.tag') AND id BETWEEN t.one + 1 AND 2) FROM tags t;
--> SELECT 3 (set_config 25, exists 16)
--> ["a","f"]
--> ["b","t"]
--> ["c","f"]
SELECT set_config('app.tag', t.tag, true), ARRAY(SELECT id FROM (TABLE tagged_low UNION ALL TABLE tagged_high) u WHERE tag = current_setting('app.tag') AND id % 1 = t.one - 1 ORDER BY id) FROM tags t;
--> SELECT 3 (set_config 25, array 1007)
--> ["a","{1}"]
--> ["b","{2,11}"]
--> ["c","{12,13,14}"]
SELECT tag, (SELECT sum(id) FROM tagged WHERE tag = current_setting('app.tag') AND id >= t.one) FROM (SELECT set_config('app.tag', tag, true) AS tag, one FROM tags OFFSET 0) t;
--> SELECT 3 (tag 25, sum 20)
--> ["a","1"]
--> ["b","13"]
--> ["c","39"]
SELECT t.tag, l.count FROM (SELECT set_config('app.tag', tag, true) AS tag, one FROM tags OFFSET 0) t,
  LATERAL (SELECT count(*) FROM tagged WHERE tag = current_setting('app.tag') AND id >= t.one) l;
--> SELECT 3 (tag 25, count 20)
--> ["a","1"]
--> ["b","2"]
--> ["c","3"]
SELECT set_config('app.tag', t.tag, true),
  (SELECT count(*) FROM plainly_tagged a JOIN plainly_tagged b USING (id) WHERE b.tag = current_setting('app.tag') AND a.id >= t.one AND b.id >= t.one) FROM tags t;
--> SELECT 3 (set_config 25, count 20)
--> ["a","1"]
--> ["b","2"]
--> ["c","3"]
