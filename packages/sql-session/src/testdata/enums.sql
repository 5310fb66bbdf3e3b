CREATE SCHEMA app;
--> CREATE SCHEMA
CREATE TYPE mood AS ENUM ('sad', 'ok', 'happy');
--> CREATE TYPE
CREATE TYPE app."Size" AS ENUM ('s', 'm', 'l');
--> CREATE TYPE
CREATE TYPE mood AS ENUM ();
--> ERROR 42710
CREATE TABLE mood (a int);
--> ERROR 42710
CREATE TABLE people (id int PRIMARY KEY, mood mood NOT NULL DEFAULT 'ok', past mood[] DEFAULT '{sad}', size app."Size" UNIQUE, CHECK (mood > 'sad' OR id > 1));
--> CREATE TABLE
CREATE TABLE colors (mood mood PRIMARY KEY, color text);
--> CREATE TABLE
CREATE INDEX ON people (mood) WHERE mood <> 'sad';
--> CREATE INDEX
CREATE VIEW unhappy AS SELECT id FROM people WHERE mood IN ('sad', 'ok');
--> CREATE VIEW
CREATE VIEW moods AS SELECT mood, count(*) FROM people GROUP BY mood;
--> CREATE VIEW
INSERT INTO people VALUES (1, 'happy', '{ok,sad}', 'l'), (2, 'sad', NULL, 's'), (3, DEFAULT, DEFAULT, NULL) RETURNING *;
--> INSERT 0 3 (id 23, mood enum, past enum, size enum)
--> ["1","happy","{ok,sad}","l"]
--> ["2","sad",null,"s"]
--> ["3","ok","{sad}",null]
INSERT INTO colors VALUES ('sad', 'blue'), ('happy', 'yellow');
--> INSERT 0 2
INSERT INTO colors VALUES ('sad', 'gray');
--> ERROR 23505: duplicate key value violates unique constraint "colors_pkey"
INSERT INTO colors VALUES ('sad', 'gray') ON CONFLICT (mood) DO UPDATE SET color = excluded.color;
--> INSERT 0 1
INSERT INTO people (id, mood) VALUES (4, 'angry');
--> ERROR 22P02
INSERT INTO people (id, mood) VALUES (4, 'ok'::text);
--> ERROR 42804
INSERT INTO people (id, mood) VALUES (0, 'sad');
--> ERROR 23514: new row for relation "people" violates check constraint "people_check"
INSERT INTO people (id, size) VALUES (4, 'l');
--> ERROR 23505: duplicate key value violates unique constraint "people_size_key"
INSERT INTO people (id, mood, past) VALUES (4, $1, $2) \bind ["ok", "{happy,NULL}"];
--> INSERT 0 1
SELECT id, mood FROM people ORDER BY mood DESC, id;
--> SELECT 4 (id 23, mood enum)
--> ["1","happy"]
--> ["3","ok"]
--> ["4","ok"]
--> ["2","sad"]
SELECT id FROM people ORDER BY past, id;
--> SELECT 4 (id 23)
--> ["3"]
--> ["1"]
--> ["4"]
--> ["2"]
SELECT id, color FROM people JOIN colors USING (mood) WHERE mood BETWEEN 'sad' AND $1 \bind ["ok"];
--> SELECT 1 (id 23, color 25)
--> ["2","gray"]
SELECT id FROM people WHERE mood = ANY($1) OR 'sad' = ANY(past) \bind ["{sad}"];
--> SELECT 3 (id 23)
--> ["1"]
--> ["2"]
--> ["3"]
SELECT min(mood), max(mood), array_agg(DISTINCT mood), greatest(max(size), 'm'), count(DISTINCT mood) FROM people;
--> SELECT 1 (min enum, max enum, array_agg enum, greatest enum, count 20)
--> ["sad","happy","{sad,ok,happy}","l","3"]
SELECT mood::text, mood || '!', to_jsonb(past), pg_typeof(size), 'm'::text::app."Size", CASE mood WHEN 'ok' THEN 1 END, rank() OVER (ORDER BY mood) FROM people;
--> SELECT 4 (mood 25, ?column? 25, to_jsonb 3802, pg_typeof 2206, Size enum, case 23, rank 20)
--> ["happy","happy!","[\"ok\", \"sad\"]","app.\"Size\"","m",null,"4"]
--> ["ok","ok!","[\"happy\", null]","app.\"Size\"","m","1","2"]
--> ["ok","ok!","[\"sad\"]","app.\"Size\"","m","1","2"]
--> ["sad","sad!",null,"app.\"Size\"","m",null,"1"]
SELECT mood FROM people UNION SELECT mood FROM colors ORDER BY 1;
--> SELECT 3 (mood enum)
--> ["sad"]
--> ["ok"]
--> ["happy"]
SELECT id FROM people WHERE mood = size;
--> ERROR 42883
SELECT id FROM people WHERE mood = 'ok'::text;
--> ERROR 42883
SELECT enum_range(NULL::mood), enum_range('ok'::mood, NULL), enum_first(NULL::mood), enum_last(NULL::app."Size");
--> SELECT 1 (enum_range enum, enum_range enum, enum_first enum, enum_last enum)
--> ["{sad,ok,happy}","{ok,happy}","sad","l"]
SELECT column_name, data_type, udt_schema, udt_name, column_default FROM information_schema.columns WHERE table_name = 'people';
--> SELECT 4 (column_name 19, data_type 1043, udt_schema 19, udt_name 19, column_default 1043)
--> ["id","integer","pg_catalog","int4",null]
--> ["mood","USER-DEFINED","public","mood","'ok'::mood"]
--> ["past","ARRAY","public","_mood","'{sad}'::mood[]"]
--> ["size","USER-DEFINED","app","Size",null]
SELECT typname, typtype, typcategory, typnamespace::regnamespace, format_type(oid, NULL), pg_type_is_visible(oid) FROM pg_type WHERE typname ~ '^_?(mood|Size)$';
--> SELECT 4 (typname 19, typtype 18, typcategory 18, typnamespace 4089, format_type 25, pg_type_is_visible 16)
--> ["Size","e","E","app","app.\"Size\"","f"]
--> ["_Size","b","A","app","app.\"Size\"[]","f"]
--> ["_mood","b","A","public","mood[]","t"]
--> ["mood","e","E","public","mood","t"]
ALTER TYPE mood ADD VALUE 'fine' AFTER 'ok';
--> ALTER TYPE
ALTER TYPE mood ADD VALUE 'awful' BEFORE 'sad';
--> ALTER TYPE
ALTER TYPE mood ADD VALUE 'fine';
--> ERROR 42710
ALTER TYPE mood ADD VALUE IF NOT EXISTS 'fine';
--> ALTER TYPE
ALTER TYPE mood ADD VALUE 'x' AFTER 'y';
--> ERROR 22023
INSERT INTO people (id, mood) VALUES (5, $1) \bind ["fine"];
--> INSERT 0 1
INSERT INTO people (id, mood) VALUES (0, 'awful');
--> ERROR 23514: new row for relation "people" violates check constraint "people_check"
ALTER TYPE mood RENAME VALUE 'sad' TO 'it''s blue';
--> ALTER TYPE
ALTER TYPE mood RENAME TO feeling;
--> ALTER TYPE
ALTER TYPE feeling SET SCHEMA app;
--> ALTER TYPE
INSERT INTO people (id) VALUES (6) RETURNING *;
--> INSERT 0 1 (id 23, mood enum, past enum, size enum)
--> ["6","ok","{\"it's blue\"}",null]
SELECT * FROM people ORDER BY mood, id;
--> SELECT 6 (id 23, mood enum, past enum, size enum)
--> ["2","it's blue",null,"s"]
--> ["3","ok","{\"it's blue\"}",null]
--> ["4","ok","{happy,NULL}",null]
--> ["6","ok","{\"it's blue\"}",null]
--> ["5","fine","{\"it's blue\"}",null]
--> ["1","happy","{ok,\"it's blue\"}","l"]
SELECT * FROM moods ORDER BY 1;
--> SELECT 4 (mood enum, count 20)
--> ["it's blue","1"]
--> ["ok","3"]
--> ["fine","1"]
--> ["happy","1"]
SELECT * FROM unhappy;
--> SELECT 4 (id 23)
--> ["2"]
--> ["3"]
--> ["4"]
--> ["6"]
SELECT color FROM colors WHERE mood = 'it''s blue';
--> SELECT 1 (color 25)
--> ["gray"]
SELECT enumlabel FROM pg_enum WHERE enumtypid = 'app.feeling'::regtype ORDER BY enumsortorder;
--> SELECT 5 (enumlabel 19)
--> ["awful"]
--> ["it's blue"]
--> ["ok"]
--> ["fine"]
--> ["happy"]
SELECT pg_get_expr(adbin, adrelid) FROM pg_attrdef;
--> SELECT 2 (pg_get_expr 25)
--> ["'ok'::app.feeling"]
--> ["'{\"it''s blue\"}'::app.feeling[]"]
COMMENT ON TYPE app.feeling IS 'How it feels';
--> COMMENT
SELECT obj_description('app.feeling'::regtype, 'pg_type');
--> SELECT 1 (obj_description 25)
--> ["How it feels"]
-- Migration tools replace a type in this way to remove a label.
CREATE TYPE size AS ENUM ('l', 's');
--> CREATE TYPE
ALTER TABLE people ALTER size TYPE size USING size::text::size;
--> ALTER TABLE
DROP TYPE app."Size";
--> DROP TYPE
SELECT size FROM people ORDER BY 1;
--> SELECT 6 (size enum)
--> ["l"]
--> ["s"]
--> [null]
--> [null]
--> [null]
--> [null]
DROP TYPE size;
--> ERROR 2BP01
DROP TYPE IF EXISTS missing, size CASCADE;
--> DROP TYPE
DROP TYPE missing;
--> ERROR 42704
DROP SCHEMA app CASCADE;
--> DROP SCHEMA
SELECT * FROM people;
--> SELECT 6 (id 23)
--> ["1"]
--> ["2"]
--> ["3"]
--> ["4"]
--> ["5"]
--> ["6"]
SELECT * FROM colors;
--> SELECT 2 (color 25)
--> ["gray"]
--> ["yellow"]
SELECT * FROM unhappy;
--> ERROR 42P01
-- Foreign keys follow a renamed label.
CREATE TYPE tone AS ENUM ('r', 'g');
--> CREATE TYPE
CREATE TABLE paints (id int PRIMARY KEY, tone tone);
--> CREATE TABLE
CREATE TABLE tones (tone tone PRIMARY KEY, opposite tone REFERENCES tones);
--> CREATE TABLE
ALTER TABLE paints ADD FOREIGN KEY (tone) REFERENCES tones ON DELETE CASCADE;
--> ALTER TABLE
INSERT INTO tones VALUES ('r', NULL), ('g', 'r');
--> INSERT 0 2
INSERT INTO paints VALUES (1, 'r'), (2, 'g');
--> INSERT 0 2
ALTER TYPE tone RENAME VALUE 'r' TO 'red';
--> ALTER TYPE
SELECT * FROM paints JOIN tones USING (tone);
--> SELECT 2 (tone enum, id 23, opposite enum)
--> ["g","2","red"]
--> ["red","1",null]
SELECT * FROM tones WHERE tone = 'red';
--> SELECT 1 (tone enum, opposite enum)
--> ["red",null]
DELETE FROM tones WHERE tone = 'red';
--> ERROR 23503: update or delete on table "tones" violates foreign key constraint "tones_opposite_fkey" on table "tones"
DELETE FROM tones;
--> DELETE 2
SELECT * FROM paints;
--> SELECT 0 (id 23, tone enum)
