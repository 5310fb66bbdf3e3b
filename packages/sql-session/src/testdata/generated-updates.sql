-- UPDATE computes a generated column only if it sets one of its inputs. MERGE and ON CONFLICT always do.
CREATE FUNCTION f(n int) RETURNS int IMMUTABLE RETURN n * 2;
--> CREATE FUNCTION
CREATE TABLE t (id int PRIMARY KEY, a int, n int, g int NOT NULL GENERATED ALWAYS AS (f(a)) STORED);
--> CREATE TABLE
INSERT INTO t SELECT i, 1 FROM generate_series(1, 8) i;
--> INSERT 0 8
CREATE TABLE p (k int, a int, g int GENERATED ALWAYS AS (f(a)) STORED) PARTITION BY LIST (k);
--> CREATE TABLE
CREATE TABLE p1 PARTITION OF p FOR VALUES IN (1, 2);
--> CREATE TABLE
CREATE TABLE p2 PARTITION OF p DEFAULT;
--> CREATE TABLE
INSERT INTO p VALUES (1, 1);
--> INSERT 0 1
CREATE TABLE child (id int REFERENCES t ON UPDATE CASCADE, a int, g int GENERATED ALWAYS AS (f(a)) STORED, h int GENERATED ALWAYS AS (f(id)) STORED);
--> CREATE TABLE
INSERT INTO child VALUES (8, 1);
--> INSERT 0 1
CREATE OR REPLACE FUNCTION f(n int) RETURNS int IMMUTABLE RETURN 7;
--> CREATE FUNCTION
UPDATE t SET n = 1;
--> UPDATE 8
UPDATE t SET a = a WHERE id = 1;
--> UPDATE 1
UPDATE t SET g = DEFAULT WHERE id = 2;
--> UPDATE 1
INSERT INTO t VALUES (3, 1) ON CONFLICT (id) DO UPDATE SET n = 2;
--> INSERT 0 1
INSERT INTO t VALUES (4, 1) ON CONFLICT (id) DO UPDATE SET a = excluded.a;
--> INSERT 0 1
MERGE INTO t USING (VALUES (5)) s (id) ON t.id = s.id WHEN MATCHED THEN UPDATE SET n = 3;
--> MERGE 1
MERGE INTO t USING (VALUES (6)) s (id) ON t.id = s.id WHEN MATCHED AND n = 0 THEN UPDATE SET a = 2 WHEN MATCHED THEN UPDATE SET n = 3;
--> MERGE 1
UPDATE t SET id = 9 WHERE id = 8;
--> UPDATE 1
SELECT id, g FROM t ORDER BY id;
--> SELECT 8 (id 23, g 23)
--> ["1","7"]
--> ["2","2"]
--> ["3","7"]
--> ["4","7"]
--> ["5","7"]
--> ["6","7"]
--> ["7","2"]
--> ["9","2"]
TABLE child;
--> SELECT 1 (id 23, a 23, g 23, h 23)
--> ["9","1","2","7"]
UPDATE p SET k = 2 RETURNING g;
--> UPDATE 1 (g 23)
--> ["2"]
UPDATE p SET k = 3, a = a RETURNING g;
--> UPDATE 1 (g 23)
--> ["7"]
ALTER TABLE t RENAME a TO b;
--> ALTER TABLE
UPDATE t SET b = 2 WHERE id = 3 RETURNING g;
--> UPDATE 1 (g 23)
--> ["7"]
-- A BEFORE trigger could set any input.
CREATE FUNCTION pass() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NEW; END';
--> CREATE FUNCTION
CREATE TRIGGER late AFTER UPDATE ON t FOR EACH ROW EXECUTE FUNCTION pass();
--> CREATE TRIGGER
UPDATE t SET n = 4 WHERE id = 7 RETURNING g;
--> UPDATE 1 (g 23)
--> ["2"]
CREATE TRIGGER early BEFORE UPDATE ON t FOR EACH ROW EXECUTE FUNCTION pass();
--> CREATE TRIGGER
UPDATE t SET n = 5 WHERE id = 7 RETURNING g;
--> UPDATE 1 (g 23)
--> ["7"]
-- A value keeps the formats under which it was computed.
CREATE TABLE shown (b bytea, f float8, n int, x text GENERATED ALWAYS AS (b::text) STORED, y text GENERATED ALWAYS AS (f::text) STORED);
--> CREATE TABLE
SET bytea_output = escape;
--> SET
SET extra_float_digits = -3;
--> SET
INSERT INTO shown VALUES ('abc', 1 / 3.0);
--> INSERT 0 1
RESET bytea_output;
--> RESET
RESET extra_float_digits;
--> RESET
UPDATE shown SET n = 1 RETURNING x, y;
--> UPDATE 1 (x 25, y 25)
--> ["abc","0.333333333333"]
UPDATE shown SET b = b RETURNING x, y;
--> UPDATE 1 (x 25, y 25)
--> ["\\x616263","0.333333333333"]
