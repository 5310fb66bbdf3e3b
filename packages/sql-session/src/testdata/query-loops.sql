CREATE SCHEMA other;
--> CREATE SCHEMA
CREATE TABLE t (id int PRIMARY KEY, v int);
--> CREATE TABLE
CREATE TABLE other.t (id int PRIMARY KEY, v text);
--> CREATE TABLE
INSERT INTO t VALUES (1, 10), (2, 20);
--> INSERT 0 2
INSERT INTO other.t VALUES (1, 'one');
--> INSERT 0 1
CREATE FUNCTION changing() RETURNS SETOF text LANGUAGE plpgsql AS $$ DECLARE r record; BEGIN FOR i IN 1..7 LOOP SELECT * INTO r FROM t WHERE id = 1; RETURN NEXT r::text; IF i = 2 THEN ALTER TABLE t ADD w int DEFAULT 3; ELSIF i = 3 THEN PERFORM set_config('search_path', 'other, public', true); ELSIF i = 4 THEN PERFORM set_config('search_path', 'public', true); ELSIF i = 5 THEN CREATE TEMP TABLE t AS SELECT 1 AS id, true AS v; ELSIF i = 6 THEN DROP TABLE t; END IF; END LOOP; END $$;
--> CREATE FUNCTION
SELECT changing();
--> SELECT 7 (changing 25)
--> ["(1,10)"]
--> ["(1,10)"]
--> ["(1,10,3)"]
--> ["(1,10,3)"]
--> ["(1,10,3)"]
--> ["(1,one)"]
--> ["(1,t)"]
CREATE FUNCTION undone() RETURNS SETOF text LANGUAGE plpgsql AS $$ DECLARE r record; BEGIN FOR i IN 1..4 LOOP BEGIN IF i = 2 THEN ALTER TABLE t DROP w; END IF; UPDATE t SET v = v + 1 WHERE id = 2 RETURNING * INTO r; RETURN NEXT r::text; IF i = 2 THEN RAISE division_by_zero; END IF; EXCEPTION WHEN division_by_zero THEN NULL; END; END LOOP; END $$;
--> CREATE FUNCTION
SELECT undone();
--> SELECT 4 (undone 25)
--> ["(2,21,3)"]
--> ["(2,22)"]
--> ["(2,22,3)"]
--> ["(2,23,3)"]
