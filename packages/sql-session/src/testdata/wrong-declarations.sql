-- Functions that are declared STABLE or IMMUTABLE, but run something volatile.
CREATE SEQUENCE s;
--> CREATE SEQUENCE
CREATE FUNCTION new_id() RETURNS text STABLE LANGUAGE plpgsql AS 'BEGIN RETURN gen_random_uuid(); END';
--> CREATE FUNCTION
CREATE FUNCTION nested_id() RETURNS text STABLE LANGUAGE plpgsql AS 'BEGIN RETURN upper(new_id()); END';
--> CREATE FUNCTION
CREATE FUNCTION dynamic_id() RETURNS text STABLE LANGUAGE plpgsql AS $$DECLARE t text; BEGIN EXECUTE 'SELECT random()' INTO t; RETURN t; END$$;
--> CREATE FUNCTION
CREATE FUNCTION queried_id() RETURNS text STABLE LANGUAGE sql AS 'SELECT string_agg(md5(random()::text), $$$$) FROM generate_series(1, 2)';
--> CREATE FUNCTION
CREATE FUNCTION counted_id() RETURNS text STABLE LANGUAGE plpgsql AS $$BEGIN RETURN nextval('s'); END$$;
--> CREATE FUNCTION
CREATE FUNCTION salted(n int) RETURNS text IMMUTABLE LANGUAGE plpgsql AS 'BEGIN RETURN n + random(); END';
--> CREATE FUNCTION
CREATE TABLE invites (id text DEFAULT new_id(), secret text DEFAULT new_id(), email text, n int DEFAULT 1);
--> CREATE TABLE
INSERT INTO invites (email) VALUES ('a'), ('b'), ('c');
--> INSERT 0 3
SELECT count(DISTINCT secret), bool_or(id = secret) FROM invites;
--> SELECT 1 (count 20, bool_or 16)
--> ["3","f"]
UPDATE invites SET id = new_id();
--> UPDATE 3
SELECT count(DISTINCT id) FROM invites;
--> SELECT 1 (count 20)
--> ["3"]
CREATE TABLE counts (n bigint[]);
--> CREATE TABLE
INSERT INTO counts SELECT ARRAY[count(DISTINCT a), count(DISTINCT b), count(DISTINCT c), count(DISTINCT d), count(DISTINCT e)] FROM (SELECT nested_id() a, dynamic_id() b, queried_id() c, counted_id() d, salted(n) e FROM invites) t RETURNING n;
--> INSERT 0 1 (n 1016)
--> ["{3,3,3,3,3}"]
SELECT new_id() = new_id();
--> SELECT 1 (?column? 16)
--> ["f"]
SELECT count(DISTINCT new_id()) FROM invites;
--> SELECT 1 (count 20)
--> ["3"]
SELECT count(DISTINCT (SELECT new_id() || n)) FROM invites;
--> SELECT 1 (count 20)
--> ["3"]
SELECT count(DISTINCT x) FROM invites, LATERAL (SELECT salted(n) x OFFSET 0) t;
--> SELECT 1 (count 20)
--> ["3"]
CREATE TABLE keys (id text PRIMARY KEY DEFAULT new_id(), n int);
--> CREATE TABLE
INSERT INTO keys (n) SELECT generate_series(1, 5) ON CONFLICT DO NOTHING;
--> INSERT 0 5
MERGE INTO keys USING invites i ON false WHEN NOT MATCHED THEN INSERT (n) VALUES (i.n);
--> MERGE 3
DO 'BEGIN FOR i IN 1..3 LOOP INSERT INTO keys VALUES (new_id(), 0), (new_id(), 0); END LOOP; END';
--> DO
-- A stable call sees the nextval that precedes it.
CREATE FUNCTION cur() RETURNS bigint STABLE LANGUAGE plpgsql AS $$BEGIN RETURN currval('s'); END$$;
--> CREATE FUNCTION
SELECT nextval('s'), cur() FROM generate_series(1, 3);
--> SELECT 3 (nextval 20, cur 20)
--> ["4","4"]
--> ["5","5"]
--> ["6","6"]
SELECT cur(), nextval('s'), cur() FROM generate_series(1, 3);
--> SELECT 3 (cur 20, nextval 20, cur 20)
--> ["6","7","7"]
--> ["7","8","8"]
--> ["8","9","9"]
-- A condition draws for each row, unless it has no column or an index serves it.
CREATE FUNCTION chance() RETURNS float8 STABLE LANGUAGE plpgsql AS 'BEGIN RETURN random(); END';
--> CREATE FUNCTION
CREATE FUNCTION nested_chance(n float8) RETURNS float8 STABLE LANGUAGE plpgsql AS 'BEGIN RETURN n * CHANCE(); END';
--> CREATE FUNCTION
CREATE FUNCTION below(a float8, b float8) RETURNS bool STABLE LANGUAGE plpgsql AS 'BEGIN RETURN a < b AND EXISTS (SELECT); END';
--> CREATE FUNCTION
CREATE FUNCTION any_id() RETURNS int STABLE LANGUAGE plpgsql AS 'BEGIN RETURN 1 + floor(random() * 100); END';
--> CREATE FUNCTION
CREATE TABLE odds (id int PRIMARY KEY, p float8);
--> CREATE TABLE
INSERT INTO odds SELECT generate_series(1, 100), 0.5;
--> INSERT 0 100
SELECT count(*) BETWEEN 1 AND 99 FROM odds WHERE p > chance();
--> SELECT 1 (?column? 16)
--> ["t"]
SELECT count(*) BETWEEN 1 AND 99 FROM odds WHERE id = 0 OR nested_chance(1) < 0.5;
--> SELECT 1 (?column? 16)
--> ["t"]
SELECT count(*) BETWEEN 1 AND 99 FROM odds WHERE below(nested_chance(chance()), p / 2);
--> SELECT 1 (?column? 16)
--> ["t"]
SELECT count(*) BETWEEN 1 AND 99 FROM odds WHERE dynamic_id()::float8 < p;
--> SELECT 1 (?column? 16)
--> ["t"]
SELECT count(b.id) BETWEEN 1 AND 99 FROM odds a LEFT JOIN odds b ON a.id = b.id AND b.p > chance();
--> SELECT 1 (?column? 16)
--> ["t"]
SELECT count(*) BETWEEN 1 AND 99 FROM odds a WHERE EXISTS (SELECT FROM odds b WHERE b.id = a.id AND b.p > chance());
--> SELECT 1 (?column? 16)
--> ["t"]
SELECT count(*) BETWEEN 1 AND 99 FROM (SELECT FROM odds GROUP BY id HAVING sum(p) > chance()) t;
--> SELECT 1 (?column? 16)
--> ["t"]
CREATE FUNCTION maybe() RETURNS float8 STABLE LANGUAGE plpgsql AS 'BEGIN RETURN CASE WHEN random() < 0.5 THEN 0 END; END';
--> CREATE FUNCTION
SELECT count(*) BETWEEN 1 AND 99 FROM odds WHERE p > maybe();
--> SELECT 1 (?column? 16)
--> ["t"]
SELECT count(*) BETWEEN 1 AND 99 FROM odds WHERE p > maybe() / 2;
--> SELECT 1 (?column? 16)
--> ["t"]
SELECT count(*) BETWEEN 1 AND 199 FROM (TABLE odds UNION ALL TABLE odds) t WHERE p > chance();
--> SELECT 1 (?column? 16)
--> ["t"]
SELECT count(*) FROM (SELECT id FROM odds WHERE p > chance() ORDER BY id LIMIT 3) t;
--> SELECT 1 (count 20)
--> ["3"]
SELECT count(*) IN (0, 100) FROM odds WHERE chance() < 0.5 AND p > 0;
--> SELECT 1 (?column? 16)
--> ["t"]
SELECT count(*) FROM odds WHERE id = any_id();
--> SELECT 1 (count 20)
--> ["1"]
SELECT id FROM odds WHERE id = 7 AND p > chance() - 1;
--> SELECT 1 (id 23)
--> ["7"]
WITH gone AS (DELETE FROM odds WHERE p > chance() RETURNING id) SELECT count(*) BETWEEN 1 AND 99 FROM gone;
--> SELECT 1 (?column? 16)
--> ["t"]
-- The verdict of such a policy holds for one row.
CREATE ROLE declared;
--> CREATE ROLE
GRANT ALL ON s TO declared;
--> GRANT
CREATE FUNCTION alternate(t text) RETURNS bool STABLE LANGUAGE plpgsql AS $$BEGIN RETURN nextval('s') % 2 = 0; END$$;
--> CREATE FUNCTION
CREATE TABLE drawn (id int, tenant text);
--> CREATE TABLE
INSERT INTO drawn SELECT generate_series(1, 40), 'a';
--> INSERT 0 40
ALTER TABLE drawn ENABLE ROW LEVEL SECURITY;
--> ALTER TABLE
CREATE POLICY p ON drawn USING (alternate(tenant));
--> CREATE POLICY
CREATE INDEX ON drawn (id);
--> CREATE INDEX
CREATE FUNCTION toss(t text) RETURNS bool STABLE LANGUAGE plpgsql AS 'BEGIN RETURN random() < 0.5; END';
--> CREATE FUNCTION
CREATE TABLE tossed AS TABLE drawn;
--> SELECT 40
ALTER TABLE tossed ENABLE ROW LEVEL SECURITY;
--> ALTER TABLE
CREATE POLICY p ON tossed USING (toss(tenant));
--> CREATE POLICY
CREATE INDEX ON tossed (id);
--> CREATE INDEX
GRANT ALL ON drawn, tossed, counts TO declared;
--> GRANT
SET ROLE declared;
--> SET
INSERT INTO counts SELECT ARRAY[count(*)] FROM drawn RETURNING n;
--> INSERT 0 1 (n 1016)
--> ["{20}"]
INSERT INTO counts SELECT ARRAY[count(*)] FROM drawn WHERE id BETWEEN 1 AND 40 RETURNING n;
--> INSERT 0 1 (n 1016)
--> ["{20}"]
SELECT count(*) BETWEEN 1 AND 39 FROM tossed;
--> SELECT 1 (?column? 16)
--> ["t"]
SELECT count(*) BETWEEN 1 AND 39 FROM tossed WHERE id BETWEEN 1 AND 40;
--> SELECT 1 (?column? 16)
--> ["t"]
RESET ROLE;
--> RESET
SELECT setval('s', 1);
--> SELECT 1 (setval 20)
--> ["1"]
SET ROLE declared;
--> SET
INSERT INTO drawn VALUES (41, 'a'), (42, 'a');
--> ERROR 42501
RESET ROLE;
--> RESET
-- WITH CHECK sees what a trigger has set for each row.
CREATE TABLE docs (id int, tenant text);
--> CREATE TABLE
ALTER TABLE docs ENABLE ROW LEVEL SECURITY;
--> ALTER TABLE
CREATE POLICY p ON docs USING (true) WITH CHECK (tenant = 'ann' OR current_setting('app.bypass')::bool);
--> CREATE POLICY
CREATE FUNCTION f() RETURNS trigger LANGUAGE plpgsql AS $$BEGIN PERFORM set_config('app.bypass', (NEW.id = 1)::text, true); RETURN NEW; END$$;
--> CREATE FUNCTION
CREATE TRIGGER g BEFORE INSERT OR UPDATE ON docs FOR EACH ROW EXECUTE FUNCTION f();
--> CREATE TRIGGER
-- It also sees the partition of a new row.
CREATE TABLE log (id int) PARTITION BY RANGE (id);
--> CREATE TABLE
CREATE TABLE opened PARTITION OF log FOR VALUES FROM (0) TO (10);
--> CREATE TABLE
CREATE TABLE closed PARTITION OF log DEFAULT;
--> CREATE TABLE
ALTER TABLE log ENABLE ROW LEVEL SECURITY;
--> ALTER TABLE
CREATE POLICY p ON log USING (true) WITH CHECK (tableoid <> 'closed'::regclass);
--> CREATE POLICY
GRANT ALL ON docs, log TO declared;
--> GRANT
SET ROLE declared;
--> SET
INSERT INTO docs VALUES (1, 'bob'), (2, 'bob');
--> ERROR 42501
INSERT INTO docs VALUES (1, 'ann'), (2, 'ann');
--> INSERT 0 2
UPDATE docs SET tenant = 'bob';
--> ERROR 42501
INSERT INTO log VALUES (11);
--> ERROR 42501
INSERT INTO log VALUES (1), (11);
--> ERROR 42501
INSERT INTO log VALUES (11) ON CONFLICT DO NOTHING;
--> ERROR 42501
MERGE INTO log USING (VALUES (11)) v (id) ON false WHEN NOT MATCHED THEN INSERT VALUES (v.id);
--> ERROR 42501
INSERT INTO log VALUES (1), (2);
--> INSERT 0 2
UPDATE log SET id = 11 WHERE id = 1;
--> ERROR 42501
RESET ROLE;
--> RESET
DROP OWNED BY declared;
--> DROP OWNED
DROP ROLE declared;
--> DROP ROLE
