-- Functions in PL/pgSQL that indexes and generated columns call.
CREATE FUNCTION lowered(s text) RETURNS text IMMUTABLE LANGUAGE plpgsql AS $$DECLARE l text := lower($1); BEGIN RETURN l; END$$;
--> CREATE FUNCTION
CREATE FUNCTION safe(s text) RETURNS int IMMUTABLE LANGUAGE plpgsql AS $$BEGIN RETURN s::int; EXCEPTION WHEN division_by_zero THEN RETURN -1; WHEN data_exception THEN RETURN length(SQLSTATE || SQLERRM); END$$;
--> CREATE FUNCTION
CREATE FUNCTION checksum(s text) RETURNS int8 STRICT IMMUTABLE LANGUAGE plpgsql AS $$DECLARE n int8 NOT NULL := 0; BEGIN FOR i IN REVERSE length(s)..1 BY 2 LOOP CONTINUE WHEN substr(s, i, 1) = ' '; n := n * 31 + ascii(substr(s, i)); END LOOP; RETURN n; END$$;
--> CREATE FUNCTION
CREATE FUNCTION words(s text) RETURNS text[] IMMUTABLE LANGUAGE plpgsql AS $$DECLARE w text; a text[] := '{}'; BEGIN <<outer_loop>> FOREACH w IN ARRAY string_to_array(coalesce(s, ''), ' ') LOOP DECLARE n int; BEGIN WHILE length(w) < 4 LOOP EXIT outer_loop WHEN w = 'x'; w := w || '.'; n := coalesce(n, 0) + 1; END LOOP; a[cardinality(a) + 1] := w || n; END; END LOOP; RETURN a; END$$;
--> CREATE FUNCTION
CREATE FUNCTION kind(s text) RETURNS text IMMUTABLE LANGUAGE plpgsql AS $$DECLARE d numeric(4, 1); BEGIN SELECT length(s) / 3.0 INTO d; CASE safe(s) WHEN 12, 13 THEN RETURN true; ELSE NULL; END CASE; IF d > 2 THEN RETURN d; ELSIF d > 0 THEN s := lowered(s); END IF; RETURN s; END$$;
--> CREATE FUNCTION
CREATE FUNCTION caught(s text) RETURNS text IMMUTABLE LANGUAGE plpgsql AS $$BEGIN BEGIN RAISE 'bad % %% %', s, true USING ERRCODE = 'check_violation'; EXCEPTION WHEN OTHERS THEN s := 'kept'; RAISE; END; EXCEPTION WHEN check_violation THEN RETURN s || SQLERRM; END$$;
--> CREATE FUNCTION
CREATE FUNCTION zoned(s text) RETURNS text SET timezone = 'Asia/Tokyo' IMMUTABLE LANGUAGE plpgsql AS $$BEGIN RETURN to_timestamp(length(s))::text; END$$;
--> CREATE FUNCTION
CREATE FUNCTION picky(s text) RETURNS int IMMUTABLE LANGUAGE plpgsql AS $$DECLARE n int NOT NULL := 0; BEGIN ASSERT s IS DISTINCT FROM 'assert'; IF s = 'raise' THEN RAISE SQLSTATE '22012'; ELSIF s = 'null' THEN n := NULL; ELSIF s = 'case' THEN CASE 1 WHEN 2 THEN END CASE; ELSIF s = 'end' THEN NULL; ELSE RETURN 0; END IF; END$$;
--> CREATE FUNCTION
CREATE FUNCTION twice(a anyelement, OUT b anyelement) IMMUTABLE LANGUAGE plpgsql AS $$DECLARE c a%TYPE := a; BEGIN b := a + c; END$$;
--> CREATE FUNCTION
CREATE TABLE t (s text, lowered text GENERATED ALWAYS AS (lowered(s)) STORED, safe int GENERATED ALWAYS AS (safe(s)) STORED, checksum int8 GENERATED ALWAYS AS (checksum(s)) STORED, words text[] GENERATED ALWAYS AS (words(s)) STORED, kind text GENERATED ALWAYS AS (kind(s)) STORED, caught text GENERATED ALWAYS AS (caught(s)) STORED, zoned text GENERATED ALWAYS AS (zoned(s)) STORED, picky int GENERATED ALWAYS AS (picky(s)) STORED, n numeric GENERATED ALWAYS AS (twice(length(s) * 1.5)) STORED);
--> CREATE TABLE
INSERT INTO t VALUES ('12'), ('Ab'), ('a bc x def'), (''), (NULL) RETURNING *;
--> INSERT 0 5 (s 25, lowered 25, safe 23, checksum 20, words 1009, kind 25, caught 25, zoned 25, picky 23, n 1700)
--> ["","","46","0","{}","","keptbad  % t","1970-01-01 09:00:00+09","0","0.0"]
--> ["12","12","12","50","{12..2}","true","keptbad 12 % t","1970-01-01 09:00:02+09","0","6.0"]
--> ["Ab","ab","48","98","{Ab..2}","ab","keptbad Ab % t","1970-01-01 09:00:02+09","0","6.0"]
--> ["a bc x def","a bc x def","56","3138601","{a...3,bc..2}","3.3","keptbad a bc x def % t","1970-01-01 09:00:10+09","0","30.0"]
--> [null,null,null,null,"{}",null,"keptbad <NULL> % t",null,"0",null]
CREATE UNIQUE INDEX by_lowered ON t (lowered(s));
--> CREATE INDEX
CREATE INDEX ON t (checksum(s)) WHERE safe(s) > 0;
--> CREATE INDEX
CREATE INDEX ON t USING gin (words(s));
--> CREATE INDEX
INSERT INTO t VALUES ('AB');
--> ERROR 23505: duplicate key value violates unique constraint "by_lowered"
INSERT INTO t VALUES ('assert');
--> ERROR P0004
INSERT INTO t VALUES ('raise');
--> ERROR 22012
INSERT INTO t VALUES ('null');
--> ERROR 22004
INSERT INTO t VALUES ('case');
--> ERROR 20000
INSERT INTO t VALUES ('end');
--> ERROR 2F005
INSERT INTO t VALUES ('AB') ON CONFLICT (lowered(s)) DO UPDATE SET s = 'aB' RETURNING checksum;
--> INSERT 0 1 (checksum 20)
--> ["66"]
SELECT s FROM t WHERE lowered(s) = lowered('AB') OR words(s) @> '{bc..2}' ORDER BY lowered(s);
--> SELECT 2 (s 25)
--> ["a bc x def"]
--> ["aB"]
ALTER TABLE t RENAME s TO u;
--> ALTER TABLE
SELECT count(*) FROM t WHERE safe(u) > 12;
--> SELECT 1 (count 20)
--> ["3"]
DROP FUNCTION checksum;
--> ERROR 2BP01
CREATE OR REPLACE FUNCTION lowered(s text) RETURNS text IMMUTABLE LANGUAGE plpgsql AS $$DECLARE l text := trim(s); BEGIN RETURN lower(l); END$$;
--> CREATE FUNCTION
INSERT INTO t VALUES (' AB ');
--> ERROR 23505: duplicate key value violates unique constraint "by_lowered"
CREATE FUNCTION unmarked(s text) RETURNS text LANGUAGE plpgsql AS $$BEGIN RETURN s; END$$;
--> CREATE FUNCTION
CREATE INDEX ON t (unmarked(u));
--> ERROR 42P17
CREATE FUNCTION is_past(d date) RETURNS bool STABLE LANGUAGE plpgsql AS $$BEGIN RETURN d < current_date; END$$;
--> CREATE FUNCTION
CREATE DOMAIN past AS date CHECK (is_past(VALUE));
--> CREATE DOMAIN
SELECT cardinality('{1999-01-01}'::date[]::past[]);
--> SELECT 1 (cardinality 23)
--> ["1"]
SELECT cardinality('{2999-01-01}'::date[]::past[]);
--> ERROR 23514: value for domain past violates check constraint "past_check"
CREATE TABLE p (s text) PARTITION BY LIST (safe(s));
--> CREATE TABLE
CREATE TABLE seven PARTITION OF p FOR VALUES IN (7);
--> CREATE TABLE
CREATE TABLE others PARTITION OF p DEFAULT;
--> CREATE TABLE
INSERT INTO p VALUES ('07'), ('x');
--> INSERT 0 2
SELECT s, tableoid::regclass FROM p;
--> SELECT 2 (s 25, tableoid 2205)
--> ["07","seven"]
--> ["x","others"]
