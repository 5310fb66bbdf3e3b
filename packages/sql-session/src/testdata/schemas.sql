-- Schemas and the search path.
CREATE SCHEMA shop;
--> CREATE SCHEMA
CREATE SCHEMA shop;
--> ERROR 42P06
CREATE SCHEMA IF NOT EXISTS shop;
--> CREATE SCHEMA
CREATE SCHEMA pg_mine;
--> ERROR 42939
CREATE SCHEMA "Old Shop";
--> CREATE SCHEMA
CREATE TABLE nowhere.t (a int);
--> ERROR 3F000
CREATE TABLE items (id serial PRIMARY KEY, name text DEFAULT 'public');
--> CREATE TABLE
CREATE TABLE shop.items (id serial PRIMARY KEY, name text DEFAULT 'shop', twin int REFERENCES items, parent int REFERENCES shop.items, CHECK (items.id > 0));
--> CREATE TABLE
CREATE TABLE "Old Shop"."Some Items" (id int GENERATED ALWAYS AS IDENTITY, item int REFERENCES shop.items);
--> CREATE TABLE
CREATE INDEX by_name ON items (name);
--> CREATE INDEX
CREATE INDEX by_name ON shop.items (lower(name));
--> CREATE INDEX
CREATE VIEW names AS SELECT items.name FROM items UNION ALL SELECT name FROM shop.items;
--> CREATE VIEW
INSERT INTO items DEFAULT VALUES;
--> INSERT 0 1
INSERT INTO shop.items (twin) VALUES (1), (1) RETURNING *;
--> INSERT 0 2 (id 23, name 25, twin 23, parent 23)
--> ["1","shop","1",null]
--> ["2","shop","1",null]
INSERT INTO shop.items (parent) VALUES (7);
--> ERROR 23503: insert or update on table "items" violates foreign key constraint "items_parent_fkey"
INSERT INTO "Old Shop"."Some Items" (item) VALUES (2) RETURNING *;
--> INSERT 0 1 (id 23, item 23)
--> ["1","2"]
SELECT * FROM items;
--> SELECT 1 (id 23, name 25)
--> ["1","public"]
SELECT current_schema, current_schemas(true), 'shop.items'::regclass, pg_get_serial_sequence('shop.items', 'id');
--> SELECT 1 (current_schema 19, current_schemas 1003, regclass 2205, pg_get_serial_sequence 25)
--> ["public","{pg_catalog,public}","shop.items","shop.items_id_seq"]
SELECT set_config('search_path', 'missing, shop, public', false);
--> SELECT 1 (set_config 25)
--> ["missing, shop, public"]
SELECT * FROM items;
--> SELECT 2 (id 23, name 25, twin 23, parent 23)
--> ["1","shop","1",null]
--> ["2","shop","1",null]
SELECT * FROM names;
--> SELECT 3 (name 25)
--> ["public"]
--> ["shop"]
--> ["shop"]
INSERT INTO public.items DEFAULT VALUES RETURNING *;
--> INSERT 0 1 (id 23, name 25)
--> ["2","public"]
SELECT current_schema, current_schemas(false), 'items'::regclass, 'public.items'::regclass, 'public.by_name'::regclass, pg_table_is_visible('public.items'::regclass);
--> SELECT 1 (current_schema 19, current_schemas 1003, regclass 2205, regclass 2205, regclass 2205, pg_table_is_visible 16)
--> ["shop","{shop,public}","items","public.items","public.by_name","f"]
SELECT adrelid::regclass, pg_get_expr(adbin, adrelid) FROM pg_attrdef;
--> SELECT 4 (adrelid 2205, pg_get_expr 25)
--> ["items","'shop'::text"]
--> ["items","nextval('items_id_seq'::regclass)"]
--> ["public.items","'public'::text"]
--> ["public.items","nextval('public.items_id_seq'::regclass)"]
SELECT conrelid::regclass, conname, connamespace::regnamespace, pg_get_constraintdef(oid) FROM pg_constraint WHERE contype = 'f';
--> SELECT 3 (conrelid 2205, conname 19, connamespace 4089, pg_get_constraintdef 25)
--> ["\"Old Shop\".\"Some Items\"","Some Items_item_fkey","\"Old Shop\"","FOREIGN KEY (item) REFERENCES items(id)"]
--> ["items","items_parent_fkey","shop","FOREIGN KEY (parent) REFERENCES items(id)"]
--> ["items","items_twin_fkey","shop","FOREIGN KEY (twin) REFERENCES public.items(id)"]
CREATE SEQUENCE tickets;
--> CREATE SEQUENCE
CREATE VIEW numbered AS WITH tickets AS (SELECT name FROM items), items AS (SELECT 1 AS one) SELECT name, one, nextval('tickets') > 0 AS drawn FROM tickets, items;
--> CREATE VIEW
SELECT set_config('search_path', '', false);
--> SELECT 1 (set_config 25)
--> [""]
CREATE TABLE homeless (a int);
--> ERROR 3F000
SELECT * FROM items;
--> ERROR 42P01
SELECT * FROM shop.numbered;
--> SELECT 2 (name 25, one 23, drawn 16)
--> ["shop","1","t"]
--> ["shop","1","t"]
SELECT current_schema, pg_get_indexdef('shop.by_name'::regclass), 'public.names'::regclass;
--> SELECT 1 (current_schema 19, pg_get_indexdef 25, regclass 2205)
--> [null,"CREATE INDEX by_name ON shop.items USING btree (lower(name))","public.names"]
SELECT set_config('search_path', 'public', false);
--> SELECT 1 (set_config 25)
--> ["public"]
SELECT schemaname, tablename, indexname FROM pg_indexes WHERE schemaname <> 'pg_catalog';
--> SELECT 4 (schemaname 19, tablename 19, indexname 19)
--> ["public","items","by_name"]
--> ["public","items","items_pkey"]
--> ["shop","items","by_name"]
--> ["shop","items","items_pkey"]
SELECT table_schema, table_name, table_type FROM information_schema.tables WHERE table_schema NOT IN ('pg_catalog', 'information_schema');
--> SELECT 5 (table_schema 19, table_name 19, table_type 1043)
--> ["Old Shop","Some Items","BASE TABLE"]
--> ["public","items","BASE TABLE"]
--> ["public","names","VIEW"]
--> ["shop","items","BASE TABLE"]
--> ["shop","numbered","VIEW"]
-- Views and defaults follow a new name.
ALTER TABLE shop.items RENAME TO goods;
--> ALTER TABLE
ALTER SEQUENCE shop.items_id_seq RENAME TO goods_id_seq;
--> ALTER SEQUENCE
ALTER TABLE shop.tickets RENAME TO "Tickets";
--> ALTER TABLE
ALTER TABLE items SET SCHEMA shop;
--> ERROR 42P07
ALTER TABLE items SET SCHEMA "Old Shop";
--> ALTER TABLE
ALTER SEQUENCE shop.goods_id_seq SET SCHEMA public;
--> ERROR 0A000
ALTER SCHEMA shop RENAME TO store;
--> ALTER SCHEMA
INSERT INTO store.goods (twin) VALUES (2) RETURNING *;
--> INSERT 0 1 (id 23, name 25, twin 23, parent 23)
--> ["4","shop","2",null]
INSERT INTO store.goods (twin) VALUES (9);
--> ERROR 23503: insert or update on table "goods" violates foreign key constraint "items_twin_fkey"
INSERT INTO "Old Shop".items DEFAULT VALUES RETURNING name, id > 2;
--> INSERT 0 1 (name 25, ?column? 16)
--> ["public","t"]
SELECT * FROM names;
--> SELECT 6 (name 25)
--> ["public"]
--> ["public"]
--> ["public"]
--> ["shop"]
--> ["shop"]
--> ["shop"]
SELECT * FROM store.numbered;
--> SELECT 3 (name 25, one 23, drawn 16)
--> ["shop","1","t"]
--> ["shop","1","t"]
--> ["shop","1","t"]
SELECT relnamespace::regnamespace, relname FROM pg_class WHERE relkind = 'S';
--> SELECT 4 (relnamespace 4089, relname 19)
--> ["\"Old Shop\"","Some Items_id_seq"]
--> ["\"Old Shop\"","items_id_seq"]
--> ["store","Tickets"]
--> ["store","goods_id_seq"]
DROP TABLE store.goods;
--> ERROR 2BP01
DROP INDEX by_name;
--> ERROR 42704
DROP INDEX "Old Shop".by_name;
--> DROP INDEX
TRUNCATE store.goods RESTART IDENTITY CASCADE;
--> TRUNCATE TABLE
DROP SCHEMA store;
--> ERROR 2BP01
DROP SCHEMA IF EXISTS shop;
--> DROP SCHEMA
DROP SCHEMA store CASCADE;
--> DROP SCHEMA
SELECT * FROM names;
--> ERROR 42P01
SELECT nspname FROM pg_namespace WHERE nspname !~ '^pg_';
--> SELECT 3 (nspname 19)
--> ["Old Shop"]
--> ["information_schema"]
--> ["public"]
DROP SCHEMA "Old Shop" CASCADE;
--> DROP SCHEMA
-- Temporary objects hide permanent ones.
CREATE TABLE t AS SELECT 1 AS a;
--> SELECT 1
CREATE VIEW v AS SELECT a FROM t;
--> CREATE VIEW
CREATE TEMP TABLE t AS SELECT a + 1 AS a FROM t;
--> SELECT 1
CREATE TEMP TABLE tree (id serial PRIMARY KEY, parent int REFERENCES tree);
--> CREATE TABLE
CREATE TABLE leaf (tree int REFERENCES tree);
--> ERROR 42P16
CREATE TEMP TABLE public.nope (a int);
--> ERROR 42P16
CREATE TABLE nope (a int) ON COMMIT DROP;
--> ERROR 42P16
CREATE VIEW w AS SELECT a FROM t;
--> CREATE VIEW
INSERT INTO tree (parent) VALUES (1) RETURNING *;
--> INSERT 0 1 (id 23, parent 23)
--> ["1","1"]
SELECT * FROM t, v, w, pg_temp.t own, public.t other;
--> SELECT 1 (a 23, a 23, a 23, a 23, a 23)
--> ["2","1","2","2","1"]
SELECT relname, relpersistence FROM pg_class WHERE relnamespace = pg_my_temp_schema();
--> SELECT 5 (relname 19, relpersistence 18)
--> ["t","t"]
--> ["tree","t"]
--> ["tree_id_seq","t"]
--> ["tree_pkey","t"]
--> ["w","t"]
DROP TABLE t CASCADE;
--> DROP TABLE
SELECT * FROM t;
--> SELECT 1 (a 23)
--> ["1"]
-- The statements of migrations and dumps.
CREATE SEQUENCE counter AS integer;
--> CREATE SEQUENCE
CREATE TABLE source (id int NOT NULL DEFAULT nextval('counter'), code bigint NOT NULL, n int CHECK (n > 0), twice int GENERATED ALWAYS AS (n * 2) STORED);
--> CREATE TABLE
DROP SEQUENCE counter;
--> ERROR 2BP01
ALTER SEQUENCE counter OWNED BY source.id;
--> ALTER SEQUENCE
ALTER TABLE ONLY source ALTER code ADD GENERATED ALWAYS AS IDENTITY (SEQUENCE NAME public.codes START WITH 10 CACHE 1);
--> ALTER TABLE
ALTER TABLE source ALTER code SET GENERATED BY DEFAULT SET INCREMENT BY 5 RESTART WITH 20;
--> ALTER TABLE
CREATE UNIQUE INDEX source_id ON source (id);
--> CREATE INDEX
ALTER TABLE source ADD CONSTRAINT source_pkey PRIMARY KEY USING INDEX source_id;
--> ALTER TABLE
CREATE INDEX ON source (abs(n), code);
--> CREATE INDEX
INSERT INTO source (n) VALUES (1), (2) RETURNING *;
--> INSERT 0 2 (id 23, code 20, n 23, twice 23)
--> ["1","20","1","2"]
--> ["2","25","2","4"]
ALTER TABLE source ADD CONSTRAINT small CHECK (n < 9) NOT VALID;
--> ALTER TABLE
ALTER TABLE source VALIDATE CONSTRAINT small;
--> ALTER TABLE
ALTER TABLE source VALIDATE CONSTRAINT large;
--> ERROR 42704
COMMENT ON CONSTRAINT small ON source IS 'constraint';
--> COMMENT
COMMENT ON INDEX source_pkey IS 'index';
--> COMMENT
COMMENT ON COLUMN v.a IS 'column';
--> COMMENT
COMMENT ON SCHEMA public IS 'schema';
--> COMMENT
ALTER TABLE source RENAME CONSTRAINT small TO tiny;
--> ALTER TABLE
CREATE TABLE twin (extra text, LIKE source INCLUDING ALL);
--> CREATE TABLE
INSERT INTO twin (n) VALUES (3) RETURNING *;
--> INSERT 0 1 (extra 25, id 23, code 20, n 23, twice 23)
--> [null,"3","10","3","6"]
INSERT INTO twin (n) VALUES (9);
--> ERROR 23514: new row for relation "twin" violates check constraint "tiny"
SELECT indexname FROM pg_indexes WHERE tablename = 'twin';
--> SELECT 2 (indexname 19)
--> ["twin_abs_code_idx"]
--> ["twin_pkey"]
SELECT description FROM pg_description WHERE objoid > 16383 OR objoid = 2200;
--> SELECT 6 (description 25)
--> ["column"]
--> ["constraint"]
--> ["constraint"]
--> ["index"]
--> ["index"]
--> ["schema"]
SELECT obj_description('public'::regnamespace, 'pg_namespace'), pg_get_serial_sequence('source', 'id'), pg_get_serial_sequence('source', 'code');
--> SELECT 1 (obj_description 25, pg_get_serial_sequence 25, pg_get_serial_sequence 25)
--> ["schema","public.counter","public.codes"]
SELECT last_value, is_called FROM codes;
--> SELECT 1 (last_value 20, is_called 16)
--> ["25","t"]
SELECT setval('codes', 50, false);
--> SELECT 1 (setval 20)
--> ["50"]
SELECT last_value, is_called FROM codes;
--> SELECT 1 (last_value 20, is_called 16)
--> ["50","f"]
SELECT tableoid, typname[0] FROM pg_type WHERE oid = 1007;
--> SELECT 1 (tableoid 26, typname 18)
--> ["1247","_"]
DROP TABLE source;
--> ERROR 2BP01
DROP SEQUENCE codes;
--> ERROR 2BP01
DROP SEQUENCE counter CASCADE;
--> DROP SEQUENCE
INSERT INTO twin (n) VALUES (4);
--> ERROR 23502: null value in column "id" of relation "twin" violates not-null constraint
DROP TABLE source, twin;
--> DROP TABLE
SELECT relname FROM pg_class WHERE relkind = 'S' AND relpersistence = 'p';
--> SELECT 0 (relname 19)
CREATE EXTENSION IF NOT EXISTS plpgsql;
--> CREATE EXTENSION
ALTER SCHEMA public OWNER TO CURRENT_USER;
--> ALTER SCHEMA
