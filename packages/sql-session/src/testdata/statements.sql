-- What a statement sees, and the order of its effects. No result depends on the order in which a table is scanned.
CREATE TABLE teams (id int PRIMARY KEY);
--> CREATE TABLE
CREATE TABLE members (id int PRIMARY KEY, team int REFERENCES teams ON DELETE CASCADE);
--> CREATE TABLE
CREATE INDEX ON members (team);
--> CREATE INDEX
INSERT INTO teams SELECT generate_series(0, 40);
--> INSERT 0 41
INSERT INTO members SELECT i, i FROM generate_series(1, 20) i;
--> INSERT 0 20
WITH gone AS (DELETE FROM teams WHERE id > 0 RETURNING id) UPDATE members SET team = 0 WHERE team IN (SELECT id FROM gone);
--> UPDATE 20
SELECT count(*) FROM members;
--> SELECT 1 (count 20)
--> ["20"]
-- A statement does not see its own writes, also when earlier ones of its transaction lie beneath them.
CREATE TABLE t (id int PRIMARY KEY, n int);
--> CREATE TABLE
CREATE INDEX ON t (n);
--> CREATE INDEX
CREATE FUNCTION size() RETURNS bigint LANGUAGE sql STABLE AS 'SELECT count(*) FROM t';
--> CREATE FUNCTION
CREATE FUNCTION total() RETURNS bigint LANGUAGE plpgsql STABLE AS 'BEGIN RETURN (SELECT sum(n) FROM t) + size(); END';
--> CREATE FUNCTION
CREATE FUNCTION size_now() RETURNS bigint LANGUAGE plpgsql AS 'BEGIN RETURN size(); END';
--> CREATE FUNCTION
CREATE FUNCTION bonus() RETURNS int LANGUAGE sql AS 'UPDATE t SET n = n + 100 RETURNING 1';
--> CREATE FUNCTION
BEGIN;
--> BEGIN
INSERT INTO t VALUES (1, 0), (2, 2), (3, 3) RETURNING size(), size_now();
--> INSERT 0 3 (size 20, size_now 20)
--> ["0","1"]
--> ["0","2"]
--> ["0","3"]
WITH old AS (SELECT n FROM t WHERE id = 1) UPDATE t SET n = 1 WHERE id = 1 RETURNING (SELECT n FROM old);
--> UPDATE 1 (n 23)
--> ["0"]
INSERT INTO t VALUES (1), (2), (3) ON CONFLICT (id) DO UPDATE SET n = (SELECT sum(n) FROM t o WHERE o.id <> t.id) RETURNING n;
--> INSERT 0 3 (n 23)
--> ["3"]
--> ["4"]
--> ["5"]
UPDATE t SET n = n + 1 WHERE n > 0 RETURNING total(), (SELECT count(*) FROM t o WHERE o.n = t.n);
--> UPDATE 3 (total 20, count 20)
--> ["15","0"]
--> ["15","1"]
--> ["15","1"]
UPDATE t SET n = n + 1 FROM generate_series(1, 3);
--> UPDATE 3
INSERT INTO t SELECT id + 10, n FROM t;
--> INSERT 0 3
SAVEPOINT s;
--> SAVEPOINT
WITH gone AS (DELETE FROM t RETURNING id) SELECT DISTINCT size() FROM gone;
--> SELECT 1 (size 20)
--> ["6"]
ROLLBACK TO s;
--> ROLLBACK
UPDATE t SET n = n + bonus();
--> ERROR 27000
ROLLBACK TO s;
--> ROLLBACK
INSERT INTO t VALUES (7), (7) ON CONFLICT (id) DO UPDATE SET n = 1 WHERE false;
--> ERROR 21000
ROLLBACK TO s;
--> ROLLBACK
WITH a AS (UPDATE t SET n = -1 WHERE id < 3) UPDATE t SET n = -2 WHERE id = 1;
--> UPDATE 1
SELECT bonus(), n, total() FROM t;
--> SELECT 6 (bonus 23, n 23, total 20)
--> ["1","-1","26"]
--> ["1","-2","26"]
--> ["1","5","26"]
--> ["1","5","26"]
--> ["1","6","26"]
--> ["1","7","26"]
COMMIT;
--> COMMIT
TABLE t;
--> SELECT 6 (id 23, n 23)
--> ["1","598"]
--> ["11","607"]
--> ["12","606"]
--> ["13","605"]
--> ["2","599"]
--> ["3","605"]
WITH d AS (DELETE FROM t WHERE id = 1) INSERT INTO t VALUES (1);
--> ERROR 23505: duplicate key value violates unique constraint "t_pkey"
-- Volatile functions run row by row, and only for the rows that are wanted.
CREATE SEQUENCE s;
--> CREATE SEQUENCE
CREATE TABLE orders (id int DEFAULT nextval('s'), code text DEFAULT 'A' || currval('s'), x int);
--> CREATE TABLE
INSERT INTO orders (x) VALUES (1), (2), (3) RETURNING code;
--> INSERT 0 3 (code 25)
--> ["A1"]
--> ["A2"]
--> ["A3"]
INSERT INTO orders (x, code) VALUES (nextval('s'), currval('s')) RETURNING *;
--> INSERT 0 1 (id 23, code 25, x 23)
--> ["4","4","5"]
INSERT INTO orders (id) VALUES (nextval('s')), (DEFAULT) RETURNING id, code, currval('s');
--> INSERT 0 2 (id 23, code 25, currval 20)
--> ["6","A6","6"]
--> ["7","A7","7"]
UPDATE orders SET x = nextval('s'), id = nextval('s') WHERE x = 1 RETURNING id, x;
--> UPDATE 1 (id 23, x 23)
--> ["8","9"]
SELECT currval('s'), nextval('s'), currval('s') FROM generate_series(1, 2);
--> SELECT 2 (currval 20, nextval 20, currval 20)
--> ["10","11","11"]
--> ["9","10","10"]
CREATE TABLE invoices (no int);
--> CREATE TABLE
CREATE FUNCTION next_no() RETURNS int LANGUAGE plpgsql AS 'BEGIN RETURN (SELECT coalesce(max(no), 0) + 1 FROM invoices); END';
--> CREATE FUNCTION
INSERT INTO invoices SELECT next_no() FROM orders RETURNING no;
--> INSERT 0 6 (no 23)
--> ["1"]
--> ["2"]
--> ["3"]
--> ["4"]
--> ["5"]
--> ["6"]
INSERT INTO invoices VALUES (next_no()), (next_no()) RETURNING no;
--> INSERT 0 2 (no 23)
--> ["7"]
--> ["8"]
INSERT INTO invoices SELECT (SELECT next_no() WHERE i > 0) FROM generate_series(1, 2) i RETURNING no;
--> INSERT 0 2 (no 23)
--> ["10"]
--> ["9"]
MERGE INTO invoices USING generate_series(1, 3) ON false WHEN NOT MATCHED THEN INSERT VALUES (next_no());
--> MERGE 3
SELECT max(no) FROM invoices;
--> SELECT 1 (max 23)
--> ["13"]
SELECT count(DISTINCT batch) FROM orders, nextval('s') batch;
--> SELECT 1 (count 20)
--> ["1"]
CREATE FUNCTION draw() RETURNS SETOF bigint LANGUAGE sql AS $$SELECT nextval('s')$$;
--> CREATE FUNCTION
SELECT count(DISTINCT batch) FROM orders, draw() batch;
--> SELECT 1 (count 20)
--> ["1"]
SELECT count(DISTINCT batch) FROM orders, (SELECT nextval('s') AS batch) b;
--> SELECT 1 (count 20)
--> ["1"]
SELECT count(DISTINCT batch) FROM orders LEFT JOIN (SELECT nextval('s') AS batch) b ON true;
--> SELECT 1 (count 20)
--> ["1"]
SELECT count(DISTINCT batch) FROM orders, random() batch;
--> SELECT 1 (count 20)
--> ["1"]
SELECT count(DISTINCT (SELECT nextval('s'))) FROM orders;
--> SELECT 1 (count 20)
--> ["1"]
SELECT setval('s', 100);
--> SELECT 1 (setval 20)
--> ["100"]
SELECT no, nextval('s') FROM invoices ORDER BY no DESC LIMIT 2;
--> SELECT 2 (no 23, nextval 20)
--> ["13","101"]
--> ["12","102"]
SELECT no, nextval('s') FROM invoices ORDER BY no LIMIT 2 OFFSET 1;
--> SELECT 2 (no 23, nextval 20)
--> ["2","104"]
--> ["3","105"]
SELECT * FROM (SELECT nextval('s') FROM invoices) x LIMIT 1;
--> SELECT 1 (nextval 20)
--> ["106"]
SELECT currval('s');
--> SELECT 1 (currval 20)
--> ["106"]
WITH x AS (SELECT nextval('s') FROM invoices) SELECT * FROM x LIMIT 1;
--> SELECT 1 (nextval 20)
--> ["107"]
SELECT currval('s'), setval('s', 200);
--> SELECT 1 (currval 20, setval 20)
--> ["107","200"]
SELECT EXISTS (SELECT FROM invoices WHERE nextval('s') > 0), currval('s');
--> SELECT 1 (exists 16, currval 20)
--> ["t","201"]
SELECT count(*) FROM invoices WHERE no > 2 OR nextval('s') > 0;
--> SELECT 1 (count 20)
--> ["13"]
SELECT coalesce(no, nextval('s')), no > 100 AND nextval('s') > 0 FROM invoices WHERE no = 1;
--> SELECT 1 (coalesce 20, ?column? 16)
--> ["1","f"]
SELECT nextval('s'), generate_series(1, 2);
--> SELECT 2 (nextval 20, generate_series 23)
--> ["204","1"]
--> ["205","2"]
SELECT no FROM (SELECT no FROM invoices ORDER BY no OFFSET 0) j WHERE pg_try_advisory_lock(no) LIMIT 1;
--> SELECT 1 (no 23)
--> ["1"]
SELECT count(*) FROM pg_locks WHERE locktype = 'advisory' AND pid = pg_backend_pid();
--> SELECT 1 (count 20)
--> ["1"]
SELECT set_config('my.x', i::text, true), current_setting('my.x') FROM generate_series(1, 2) i;
--> SELECT 2 (set_config 25, current_setting 25)
--> ["1","1"]
--> ["2","2"]
-- Cascades are writers like the rest.
CREATE TABLE countries (code text PRIMARY KEY);
--> CREATE TABLE
CREATE TABLE cities (country varchar(2) REFERENCES countries ON UPDATE CASCADE);
--> CREATE TABLE
INSERT INTO countries VALUES ('de');
--> INSERT 0 1
INSERT INTO cities VALUES ('de');
--> INSERT 0 1
UPDATE countries SET code = 'germany';
--> ERROR 22001
CREATE TABLE log (n serial, what text);
--> CREATE TABLE
CREATE FUNCTION note() RETURNS trigger LANGUAGE plpgsql AS $$BEGIN INSERT INTO log (what) VALUES (concat_ws(' ', TG_NAME, TG_LEVEL, TG_OP, TG_TABLE_NAME, OLD, NEW)); RETURN coalesce(NEW, OLD); END$$;
--> CREATE FUNCTION
CREATE FUNCTION noted() RETURNS text LANGUAGE sql AS $$WITH d AS (DELETE FROM log RETURNING *) SELECT string_agg(what, '; ' ORDER BY n) FROM d$$;
--> CREATE FUNCTION
CREATE TABLE years (id int PRIMARY KEY);
--> CREATE TABLE
CREATE FUNCTION first_year() RETURNS int LANGUAGE sql AS 'SELECT min(id) FROM years';
--> CREATE FUNCTION
CREATE TABLE ledger (year int PRIMARY KEY DEFAULT first_year() REFERENCES years ON UPDATE CASCADE ON DELETE SET DEFAULT, cents int NOT NULL CHECK (cents >= 0)) PARTITION BY LIST (year);
--> CREATE TABLE
CREATE TABLE ledger_1 PARTITION OF ledger FOR VALUES IN (1);
--> CREATE TABLE
CREATE TABLE ledger_2 PARTITION OF ledger DEFAULT;
--> CREATE TABLE
INSERT INTO years VALUES (1), (2), (3);
--> INSERT 0 3
INSERT INTO ledger VALUES (1, 0);
--> INSERT 0 1
CREATE FUNCTION to_cents() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN NEW.cents := 100 * NEW.cents; RETURN NEW; END';
--> CREATE FUNCTION
CREATE TRIGGER c BEFORE INSERT ON ledger FOR EACH ROW EXECUTE FUNCTION to_cents();
--> CREATE TRIGGER
INSERT INTO ledger VALUES (1, 2) ON CONFLICT (year) DO UPDATE SET cents = excluded.cents RETURNING cents;
--> INSERT 0 1 (cents 23)
--> ["200"]
INSERT INTO ledger VALUES (1, -1) ON CONFLICT DO NOTHING;
--> ERROR 23514: new row for relation "ledger_1" violates check constraint "ledger_cents_check"
INSERT INTO ledger VALUES (1, NULL) ON CONFLICT (year) DO UPDATE SET cents = 0;
--> ERROR 23502: null value in column "cents" of relation "ledger_1" violates not-null constraint
INSERT INTO ledger VALUES (1, 1) ON CONFLICT (year) DO UPDATE SET year = 2;
--> ERROR 0A000
DROP TRIGGER c ON ledger;
--> DROP TRIGGER
CREATE TRIGGER b BEFORE INSERT OR UPDATE OR DELETE ON ledger FOR EACH ROW EXECUTE FUNCTION note();
--> CREATE TRIGGER
CREATE TRIGGER a AFTER INSERT OR UPDATE OR DELETE ON ledger FOR EACH ROW EXECUTE FUNCTION note();
--> CREATE TRIGGER
CREATE TRIGGER bs BEFORE INSERT OR UPDATE OR DELETE ON ledger EXECUTE FUNCTION note();
--> CREATE TRIGGER
CREATE TRIGGER es AFTER INSERT OR UPDATE OR DELETE ON ledger EXECUTE FUNCTION note();
--> CREATE TRIGGER
CREATE TRIGGER never AFTER INSERT OR UPDATE OR DELETE ON ledger_1 EXECUTE FUNCTION note();
--> CREATE TRIGGER
CREATE TRIGGER a AFTER UPDATE OR DELETE ON years FOR EACH ROW EXECUTE FUNCTION note();
--> CREATE TRIGGER
CREATE TRIGGER "Early" AFTER UPDATE OR DELETE ON years FOR EACH ROW EXECUTE FUNCTION note();
--> CREATE TRIGGER
CREATE TRIGGER es AFTER UPDATE OR DELETE ON years EXECUTE FUNCTION note();
--> CREATE TRIGGER
UPDATE ledger SET year = 2;
--> UPDATE 1
SELECT noted();
--> SELECT 1 (noted 25)
--> ["bs STATEMENT UPDATE ledger; b ROW UPDATE ledger_1 (1,200) (2,200); b ROW DELETE ledger_1 (1,200); b ROW INSERT ledger_2 (2,200); a ROW DELETE ledger_1 (1,200); a ROW INSERT ledger_2 (2,200); es STATEMENT UPDATE ledger"]
DELETE FROM years WHERE id = 2;
--> DELETE 1
SELECT noted();
--> SELECT 1 (noted 25)
--> ["Early ROW DELETE years (2); bs STATEMENT UPDATE ledger; b ROW UPDATE ledger_2 (2,200) (1,200); b ROW DELETE ledger_2 (2,200); b ROW INSERT ledger_1 (1,200); a ROW DELETE years (2); es STATEMENT DELETE years; a ROW DELETE ledger_2 (2,200); a ROW INSERT ledger_1 (1,200); es STATEMENT UPDATE ledger"]
UPDATE years SET id = 5 WHERE id = 1;
--> UPDATE 1
SELECT noted();
--> SELECT 1 (noted 25)
--> ["Early ROW UPDATE years (1) (5); bs STATEMENT UPDATE ledger; b ROW UPDATE ledger_1 (1,200) (5,200); b ROW DELETE ledger_1 (1,200); b ROW INSERT ledger_2 (5,200); a ROW UPDATE years (1) (5); es STATEMENT UPDATE years; a ROW DELETE ledger_1 (1,200); a ROW INSERT ledger_2 (5,200); es STATEMENT UPDATE ledger"]
UPDATE years SET id = 4 WHERE id = 3;
--> UPDATE 1
SELECT noted();
--> SELECT 1 (noted 25)
--> ["Early ROW UPDATE years (3) (4); bs STATEMENT UPDATE ledger; a ROW UPDATE years (3) (4); es STATEMENT UPDATE years; es STATEMENT UPDATE ledger"]
UPDATE ledger_2 SET year = 1;
--> ERROR 23514: new row for relation "ledger_2" violates partition constraint
MERGE INTO ledger USING (VALUES (4)) v (y) ON year = y WHEN MATCHED AND y = 0 THEN DELETE WHEN MATCHED THEN UPDATE SET cents = 1 WHEN NOT MATCHED THEN INSERT VALUES (y, 0);
--> MERGE 1
SELECT noted();
--> SELECT 1 (noted 25)
--> ["bs STATEMENT INSERT ledger; bs STATEMENT UPDATE ledger; bs STATEMENT DELETE ledger; b ROW INSERT ledger_2 (4,0); a ROW INSERT ledger_2 (4,0); es STATEMENT DELETE ledger; es STATEMENT UPDATE ledger; es STATEMENT INSERT ledger"]
CREATE TABLE ranked (id int PRIMARY KEY, pos int UNIQUE);
--> CREATE TABLE
CREATE FUNCTION next_pos() RETURNS trigger LANGUAGE plpgsql AS $$BEGIN NEW.pos := (SELECT count(*) FROM ranked); RETURN NEW; END$$;
--> CREATE FUNCTION
CREATE TRIGGER next_pos BEFORE INSERT ON ranked FOR EACH ROW EXECUTE FUNCTION next_pos();
--> CREATE TRIGGER
INSERT INTO ranked VALUES (1), (2), (3) ON CONFLICT DO NOTHING;
--> INSERT 0 3
CREATE FUNCTION has_room() RETURNS bool LANGUAGE sql AS 'SELECT count(*) < 4 FROM ranked';
--> CREATE FUNCTION
ALTER TABLE ranked ADD CHECK (has_room());
--> ALTER TABLE
INSERT INTO ranked VALUES (4);
--> INSERT 0 1
INSERT INTO ranked VALUES (5);
--> ERROR 23514: new row for relation "ranked" violates check constraint "ranked_check"
ALTER TABLE ranked ADD c varchar(2) DEFAULT current_setting('server_encoding');
--> ERROR 22001
-- A foreign key compares values, not their stored forms.
CREATE TABLE p (k char(3) PRIMARY KEY);
--> CREATE TABLE
CREATE TABLE c (k char(3) REFERENCES p);
--> CREATE TABLE
INSERT INTO p VALUES ('a');
--> INSERT 0 1
INSERT INTO c VALUES ('a');
--> INSERT 0 1
ALTER TABLE p ALTER k TYPE varchar(9);
--> ALTER TABLE
DELETE FROM p;
--> ERROR 23503: update or delete on table "p" violates foreign key constraint "c_k_fkey" on table "c"
INSERT INTO c VALUES ('a');
--> INSERT 0 1
ALTER TABLE c ALTER k TYPE char(5);
--> ALTER TABLE
DELETE FROM p;
--> ERROR 23503: update or delete on table "p" violates foreign key constraint "c_k_fkey" on table "c"
CREATE TABLE prices (k numeric PRIMARY KEY, i interval UNIQUE, d numeric(5, 2) UNIQUE, at timestamp UNIQUE);
--> CREATE TABLE
CREATE TABLE offers (k numeric REFERENCES prices ON UPDATE CASCADE, i interval REFERENCES prices (i), d numeric(6, 3) REFERENCES prices (d), at timestamp REFERENCES prices (at));
--> CREATE TABLE
INSERT INTO prices VALUES (1.0, '1 day', 1.25, '2020-01-01 10:00:00.4');
--> INSERT 0 1
INSERT INTO offers VALUES (1.000, '24 hours', 1.25, '2020-01-01 10:00:00.4');
--> INSERT 0 1
INSERT INTO offers (d) VALUES (1.251);
--> ERROR 23503: insert or update on table "offers" violates foreign key constraint "offers_d_fkey"
UPDATE prices SET k = 2;
--> UPDATE 1
TABLE offers;
--> SELECT 1 (k 1700, i 1186, d 1700, at 1114)
--> ["2","24:00:00","1.250","2020-01-01 10:00:00.4"]
UPDATE prices SET i = '1440 minutes';
--> UPDATE 1
UPDATE prices SET i = '2 days';
--> ERROR 23503: update or delete on table "prices" violates foreign key constraint "offers_i_fkey" on table "offers"
ALTER TABLE offers ALTER d TYPE numeric(6, 1);
--> ERROR 23503
ALTER TABLE prices ALTER d TYPE numeric(6, 1);
--> ERROR 23503
ALTER TABLE prices ALTER at TYPE timestamp(0);
--> ERROR 23503
-- A join casts only the rows that its conditions keep.
CREATE TABLE kv (id int PRIMARY KEY, kind text, value text);
--> CREATE TABLE
INSERT INTO kv VALUES (1, 'number', '2'), (2, 'word', 'x');
--> INSERT 0 2
SELECT b.id FROM kv a JOIN kv b ON a.value::int = b.id WHERE a.kind = 'number';
--> SELECT 1 (id 23)
--> ["2"]
SELECT '1'::jsonb -> 0, '1'::jsonb ->> -1, '1'::jsonb -> 1, '1'::json -> 0, '1'::jsonb #> '{0}';
--> SELECT 1 (?column? 3802, ?column? 25, ?column? 3802, ?column? 114, ?column? 3802)
--> ["1","1",null,null,null]
-- Stored code that changes the rows or the table of its own statement.
CREATE TABLE up (id int PRIMARY KEY, v int);
--> CREATE TABLE
INSERT INTO up VALUES (1, 1), (2, 2), (3, 3);
--> INSERT 0 3
CREATE TABLE down (id int PRIMARY KEY REFERENCES up ON UPDATE CASCADE, r int REFERENCES up ON DELETE CASCADE);
--> CREATE TABLE
WITH u AS (UPDATE up SET id = 10 WHERE id = 1 RETURNING 1) INSERT INTO down SELECT 1, 99 FROM u;
--> ERROR 23503: insert or update on table "down" violates foreign key constraint "down_r_fkey"
INSERT INTO down VALUES (2, 1), (3, 1);
--> INSERT 0 2
CREATE FUNCTION run() RETURNS trigger LANGUAGE plpgsql AS $$BEGIN EXECUTE TG_ARGV[0] USING OLD.id; RETURN coalesce(NEW, OLD); END$$;
--> CREATE FUNCTION
CREATE TRIGGER r BEFORE DELETE ON down FOR EACH ROW EXECUTE FUNCTION run('UPDATE down SET r = 2 WHERE id <> $1');
--> CREATE TRIGGER
DELETE FROM up WHERE id = 1;
--> ERROR 27000
DROP TABLE down;
--> DROP TABLE
CREATE FUNCTION touch() RETURNS int LANGUAGE sql AS 'UPDATE up SET v = v + 100 WHERE id = 3 RETURNING 1';
--> CREATE FUNCTION
INSERT INTO up VALUES (3) ON CONFLICT (id) DO UPDATE SET v = up.v + touch();
--> ERROR 27000
UPDATE up SET v = id + touch() FROM generate_series(1, 2) WHERE id < 3;
--> UPDATE 2
CREATE FUNCTION undone() RETURNS int LANGUAGE plpgsql AS $$BEGIN DELETE FROM up; RAISE 'no'; EXCEPTION WHEN raise_exception THEN RETURN 1; END$$;
--> CREATE FUNCTION
BEGIN;
--> BEGIN
INSERT INTO up VALUES (4, 4);
--> INSERT 0 1
UPDATE up SET v = v + undone();
--> UPDATE 4
COMMIT;
--> COMMIT
CREATE TRIGGER r BEFORE INSERT ON up FOR EACH ROW EXECUTE FUNCTION run('CREATE UNIQUE INDEX ON up (v)');
--> CREATE TRIGGER
INSERT INTO up VALUES (7, 7);
--> ERROR 55006
CREATE SEQUENCE spare START 2;
--> CREATE SEQUENCE
CREATE TABLE down (r int DEFAULT nextval('spare') REFERENCES up ON DELETE SET DEFAULT, x int, g int GENERATED ALWAYS AS (x + 1) STORED);
--> CREATE TABLE
CREATE TRIGGER g AFTER UPDATE OF g ON down FOR EACH ROW EXECUTE FUNCTION note();
--> CREATE TRIGGER
INSERT INTO down VALUES (1, 0), (1, 0);
--> INSERT 0 2
DELETE FROM up WHERE id = 1;
--> DELETE 1
MERGE INTO down USING up ON r = id AND id = 2 WHEN MATCHED AND false THEN UPDATE SET x = 1 WHEN MATCHED THEN UPDATE SET r = 4;
--> MERGE 1
SELECT noted(), array_agg(r ORDER BY r) FROM down;
--> SELECT 1 (noted 25, array_agg 1007)
--> ["g ROW UPDATE down (2,0,1) (4,0,1)","{3,4}"]
CREATE TABLE tree (id int PRIMARY KEY, parent int REFERENCES tree ON DELETE CASCADE);
--> CREATE TABLE
CREATE FUNCTION count_gone() RETURNS trigger LANGUAGE plpgsql AS $$BEGIN INSERT INTO log (what) SELECT count(*) FROM gone; RETURN NULL; END$$;
--> CREATE FUNCTION
CREATE TRIGGER g AFTER DELETE ON tree REFERENCING OLD TABLE gone FOR EACH ROW EXECUTE FUNCTION count_gone();
--> CREATE TRIGGER
INSERT INTO tree VALUES (1, NULL), (2, 1), (3, 2), (4, 3);
--> INSERT 0 4
DELETE FROM tree WHERE id = 1;
--> DELETE 1
SELECT noted();
--> SELECT 1 (noted 25)
--> ["2; 2; 2; 2"]
-- A rollback closes the cursors that could show its rows.
BEGIN;
--> BEGIN
DECLARE earlier CURSOR FOR SELECT count(*) FROM kv;
--> DECLARE CURSOR
SAVEPOINT s;
--> SAVEPOINT
INSERT INTO kv VALUES (3);
--> INSERT 0 1
DECLARE later CURSOR FOR SELECT count(*) FROM kv;
--> DECLARE CURSOR
ROLLBACK TO s;
--> ROLLBACK
DO $$ DECLARE c refcursor := 'handled'; BEGIN OPEN c FOR SELECT 1; RAISE 'undone'; EXCEPTION WHEN OTHERS THEN NULL; END $$;
--> DO
SELECT name FROM pg_cursors WHERE name <> '';
--> SELECT 1 (name 25)
--> ["earlier"]
FETCH earlier;
--> FETCH 1 (count 20)
--> ["2"]
FETCH later;
--> ERROR 34000
ROLLBACK;
--> ROLLBACK

-- The statement triggers of a write in WITH fire when that write begins and ends.
CREATE TABLE wa (id int PRIMARY KEY);
--> CREATE TABLE
CREATE TABLE wb (id int PRIMARY KEY);
--> CREATE TABLE
CREATE TABLE fired (n serial, name text);
--> CREATE TABLE
CREATE FUNCTION fire() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN INSERT INTO fired (name) VALUES (concat_ws(' ', TG_TABLE_NAME, TG_NAME, TG_OP)); RETURN NEW; END $$;
--> CREATE FUNCTION
CREATE FUNCTION firings() RETURNS text LANGUAGE sql AS $$ WITH d AS (DELETE FROM fired RETURNING *) SELECT string_agg(name, ', ' ORDER BY n) FROM d $$;
--> CREATE FUNCTION
DO $$ DECLARE t text; BEGIN FOREACH t IN ARRAY '{wa,wb}'::text[] LOOP EXECUTE format('CREATE TRIGGER bs BEFORE INSERT OR UPDATE ON %1$s EXECUTE FUNCTION fire(); CREATE TRIGGER br BEFORE INSERT ON %1$s FOR EACH ROW EXECUTE FUNCTION fire(); CREATE TRIGGER ar AFTER INSERT ON %1$s FOR EACH ROW EXECUTE FUNCTION fire(); CREATE TRIGGER s AFTER INSERT OR UPDATE ON %1$s EXECUTE FUNCTION fire()', t); END LOOP; END $$;
--> DO
WITH w AS (INSERT INTO wa VALUES (1)) INSERT INTO wb VALUES (1);
--> INSERT 0 1
SELECT firings();
--> SELECT 1 (firings 25)
--> ["wb bs INSERT, wb br INSERT, wa bs INSERT, wa br INSERT, wb ar INSERT, wb s INSERT, wa ar INSERT, wa s INSERT"]
WITH w AS (INSERT INTO wa VALUES (2)) INSERT INTO wb SELECT 2 WHERE false ON CONFLICT (id) DO UPDATE SET id = 0;
--> INSERT 0 0
SELECT firings();
--> SELECT 1 (firings 25)
--> ["wb bs INSERT, wb bs UPDATE, wa bs INSERT, wa br INSERT, wb s UPDATE, wb s INSERT, wa ar INSERT, wa s INSERT"]
WITH w AS (UPDATE wa SET id = 0 WHERE false RETURNING id) INSERT INTO wb SELECT count(*) + 3 FROM w;
--> INSERT 0 1
SELECT firings();
--> SELECT 1 (firings 25)
--> ["wb bs INSERT, wa bs UPDATE, wb br INSERT, wa s UPDATE, wb ar INSERT, wb s INSERT"]
WITH x AS (INSERT INTO wa VALUES (4)), y AS (INSERT INTO wb VALUES (4)) INSERT INTO wa VALUES (5);
--> INSERT 0 1
SELECT firings();
--> SELECT 1 (firings 25)
--> ["wa bs INSERT, wa br INSERT, wb bs INSERT, wb br INSERT, wa br INSERT, wa ar INSERT, wb ar INSERT, wb s INSERT, wa ar INSERT, wa s INSERT"]
WITH x AS (UPDATE wa SET id = 0 WHERE false), y AS (INSERT INTO wb VALUES (6)) SELECT 1 LIMIT 0;
--> SELECT 0 (?column? 23)
SELECT firings();
--> SELECT 1 (firings 25)
--> ["wb bs INSERT, wb br INSERT, wa bs UPDATE, wb ar INSERT, wb s INSERT, wa s UPDATE"]

-- The cheap conditions of HAVING come before a call, as those of WHERE do.
INSERT INTO fired (name) VALUES ('kept');
--> INSERT 0 1
SELECT id FROM wb GROUP BY id HAVING length(firings() || id) > 0 AND count(*) > 1;
--> SELECT 0 (id 23)
SELECT firings();
--> SELECT 1 (firings 25)
--> ["kept"]
