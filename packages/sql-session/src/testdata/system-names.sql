-- Columns that are named like system attributes
CREATE TYPE tone AS ENUM ('low', 'high');
--> CREATE TYPE
CREATE DOMAIN positive AS int CHECK (VALUE > 0);
--> CREATE DOMAIN
CREATE TABLE docs (_id serial PRIMARY KEY, _key text NOT NULL UNIQUE, _rev positive DEFAULT 1 CHECK (_rev < 9), _urn text GENERATED ALWAYS AS (upper(_key)) STORED);
--> CREATE TABLE
INSERT INTO docs (_key) VALUES ('a b'), ('c') RETURNING *;
--> INSERT 0 2 (_id 23, _key 25, _rev 23, _urn 25)
--> ["1","a b","1","A B"]
--> ["2","c","1","C"]
INSERT INTO docs (_key) VALUES ('c');
--> ERROR 23505: duplicate key value violates unique constraint "docs__key_key"
INSERT INTO docs (_key, _rev) VALUES ('d', 0);
--> ERROR 23514: value for domain positive violates check constraint "positive_check"
INSERT INTO docs (_key) VALUES ('c') ON CONFLICT (_key) DO UPDATE SET _rev = docs._rev + excluded._rev RETURNING *;
--> INSERT 0 1 (_id 23, _key 25, _rev 23, _urn 25)
--> ["2","c","2","C"]
CREATE TABLE refs (_id int REFERENCES docs ON DELETE CASCADE, _key text REFERENCES docs (_key) ON UPDATE CASCADE, _rev tone);
--> CREATE TABLE
INSERT INTO refs VALUES (1, 'a b', 'low'), (1, 'a b', 'high'), (2, NULL, NULL);
--> INSERT 0 3
INSERT INTO refs VALUES (1, '1');
--> ERROR 23503: insert or update on table "refs" violates foreign key constraint "refs__key_fkey"
UPDATE docs SET _key = 'e' WHERE _id = 1 RETURNING docs;
--> UPDATE 1 (docs enum)
--> ["(1,e,1,E)"]
ALTER TYPE tone RENAME VALUE 'low' TO 'deep';
--> ALTER TYPE
SELECT * FROM refs ORDER BY _rev FOR UPDATE;
--> SELECT 3 (_id 23, _key 25, _rev enum)
--> ["1","e","deep"]
--> ["1","e","high"]
--> ["2",null,null]
MERGE INTO refs USING docs ON refs._id = docs._id WHEN MATCHED THEN UPDATE SET _key = docs._key;
--> MERGE 3
SELECT count(*) FROM refs TABLESAMPLE bernoulli (100) REPEATABLE (1);
--> SELECT 1 (count 20)
--> ["3"]
CREATE INDEX ON refs (_key, (_id + 1)) INCLUDE (_rev);
--> CREATE INDEX
CREATE VIEW joined AS SELECT docs._id, docs._urn, refs._key FROM docs JOIN refs ON refs._id = docs._id;
--> CREATE VIEW
CREATE MATERIALIZED VIEW kept AS TABLE joined;
--> SELECT 3
SELECT to_jsonb(kept) FROM kept ORDER BY _id;
--> SELECT 3 (to_jsonb 3802)
--> ["{\"_id\": 1, \"_key\": \"e\", \"_urn\": \"E\"}"]
--> ["{\"_id\": 1, \"_key\": \"e\", \"_urn\": \"E\"}"]
--> ["{\"_id\": 2, \"_key\": \"c\", \"_urn\": \"C\"}"]
SELECT conname, conkey, confkey, pg_get_constraintdef(oid) FROM pg_constraint WHERE conrelid IN ('docs'::regclass, 'refs'::regclass) AND contype <> 'c' ORDER BY 1;
--> SELECT 4 (conname 19, conkey 1005, confkey 1005, pg_get_constraintdef 25)
--> ["docs__key_key","{2}",null,"UNIQUE (_key)"]
--> ["docs_pkey","{1}",null,"PRIMARY KEY (_id)"]
--> ["refs__id_fkey","{1}","{1}","FOREIGN KEY (_id) REFERENCES docs(_id) ON DELETE CASCADE"]
--> ["refs__key_fkey","{2}","{2}","FOREIGN KEY (_key) REFERENCES docs(_key) ON UPDATE CASCADE"]
SELECT indexdef FROM pg_indexes WHERE tablename IN ('docs', 'refs') ORDER BY 1;
--> SELECT 3 (indexdef 25)
--> ["CREATE INDEX refs__key_expr__rev_idx ON public.refs USING btree (_key, ((_id + 1))) INCLUDE (_rev)"]
--> ["CREATE UNIQUE INDEX docs__key_key ON public.docs USING btree (_key)"]
--> ["CREATE UNIQUE INDEX docs_pkey ON public.docs USING btree (_id)"]
SELECT column_name, column_default FROM information_schema.columns WHERE table_name = 'docs' ORDER BY ordinal_position;
--> SELECT 4 (column_name 19, column_default 1043)
--> ["_id","nextval('docs__id_seq'::regclass)"]
--> ["_key",null]
--> ["_rev","1"]
--> ["_urn",null]
CREATE FUNCTION revise() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN NEW._rev := OLD._rev + 1; RETURN NEW; END $$;
--> CREATE FUNCTION
CREATE TRIGGER revise BEFORE UPDATE OF _key ON docs FOR EACH ROW EXECUTE FUNCTION revise();
--> CREATE TRIGGER
UPDATE docs SET _key = 'f' WHERE _key = 'e' RETURNING *;
--> UPDATE 1 (_id 23, _key 25, _rev 23, _urn 25)
--> ["1","f","2","F"]
ALTER DOMAIN positive ADD CHECK (VALUE < 2);
--> ERROR 23514
ALTER TABLE docs ALTER _id DROP NOT NULL;
--> ERROR 42P16
ALTER TABLE docs ADD _id int;
--> ERROR 42701
ALTER TABLE docs RENAME _id TO id;
--> ALTER TABLE
SELECT * FROM joined ORDER BY _id;
--> SELECT 3 (_id 23, _urn 25, _key 25)
--> ["1","F","f"]
--> ["1","F","f"]
--> ["2","C","c"]
ALTER TABLE docs RENAME id TO _id;
--> ALTER TABLE
DELETE FROM docs WHERE _id = 1;
--> DELETE 1
DROP VIEW joined CASCADE;
--> DROP VIEW
ALTER TABLE refs ADD _urn int DEFAULT 4, DROP _key, ALTER _rev TYPE text USING _id || 'x';
--> ALTER TABLE
TABLE refs;
--> SELECT 1 (_id 23, _rev 25, _urn 23)
--> ["2","2x","4"]
CREATE TABLE alike (LIKE docs INCLUDING ALL);
--> CREATE TABLE
INSERT INTO alike (_id, _key) VALUES (1, 'a'), (1, 'b');
--> ERROR 23505: duplicate key value violates unique constraint "alike_pkey"
CREATE TABLE copied AS TABLE docs;
--> SELECT 1
TABLE copied;
--> SELECT 1 (_id 23, _key 25, _rev 23, _urn 25)
--> ["2","c","2","C"]
CREATE TYPE pair AS (_id int, _key text);
--> CREATE TYPE
SELECT to_jsonb(ROW(1, 'a')::pair), (ROW(1, 'a')::pair)._key;
--> SELECT 1 (to_jsonb 3802, _key 25)
--> ["{\"_id\": 1, \"_key\": \"a\"}","a"]
CREATE TABLE parts (_id int PRIMARY KEY, _key text) PARTITION BY RANGE (_id);
--> CREATE TABLE
CREATE TABLE parts_low PARTITION OF parts FOR VALUES FROM (0) TO (5);
--> CREATE TABLE
CREATE TABLE parts_rest PARTITION OF parts DEFAULT;
--> CREATE TABLE
INSERT INTO parts VALUES (1, 'a'), (2, 'a');
--> INSERT 0 2
UPDATE parts SET _id = 7 WHERE _id = 1;
--> UPDATE 1
SELECT tableoid::regclass, * FROM parts ORDER BY _id FOR UPDATE;
--> SELECT 2 (tableoid 2205, _id 23, _key 25)
--> ["parts_low","2","a"]
--> ["parts_rest","7","a"]
-- Only two text columns make a table of edges
CREATE TABLE transfers (n int, _from bytea, _to int);
--> CREATE TABLE
INSERT INTO transfers VALUES (1, 'a', NULL), (2, NULL, 3);
--> INSERT 0 2
ALTER TABLE transfers RENAME _from TO sender;
--> ALTER TABLE
ALTER TABLE transfers ADD _from date, ALTER _to TYPE text;
--> ALTER TABLE
SELECT * FROM transfers ORDER BY n;
--> SELECT 2 (n 23, sender 17, _to 25, _from 1082)
--> ["1","\\x61",null,null]
--> ["2",null,"3",null]
SELECT _id, _key, n FROM docs JOIN transfers ON n = _id;
--> SELECT 1 (_id 23, _key 25, n 23)
--> ["2","c","2"]
SELECT attname, attnum, adnum FROM pg_attribute LEFT JOIN pg_attrdef ON adrelid = attrelid AND adnum = attnum WHERE attrelid = 'docs'::regclass AND attnum > 0 ORDER BY 2;
--> SELECT 4 (attname 19, attnum 21, adnum 21)
--> ["_id","1","1"]
--> ["_key","2",null]
--> ["_rev","3","3"]
--> ["_urn","4","4"]
-- Policies tell rows apart by their own key, whatever such a column holds.
CREATE ROLE keeper;
--> CREATE ROLE
CREATE TABLE kept (id int PRIMARY KEY, who text, _key text, _id text);
--> CREATE TABLE
INSERT INTO kept VALUES (1, 'keeper', 'x'), (2, 'boss', 'y');
--> INSERT 0 2
GRANT ALL ON kept TO keeper;
--> GRANT
ALTER TABLE kept ENABLE ROW LEVEL SECURITY;
--> ALTER TABLE
CREATE POLICY own ON kept USING (who = current_user AND _key <> 'z');
--> CREATE POLICY
SET ROLE keeper;
--> SET
INSERT INTO kept VALUES (3, 'keeper', '2', 'kept/2');
--> INSERT 0 1
INSERT INTO kept VALUES (4, 'keeper', '5'), (5, 'boss', '4');
--> ERROR 42501
SELECT * FROM kept WHERE id = 1;
--> SELECT 1 (id 23, who 25, _key 25, _id 25)
--> ["1","keeper","x",null]
SELECT * FROM kept WHERE id IN (2, 3);
--> SELECT 1 (id 23, who 25, _key 25, _id 25)
--> ["3","keeper","2","kept/2"]
UPDATE kept SET who = 'keeper' WHERE id IN (2, 3) RETURNING id;
--> UPDATE 1 (id 23)
--> ["3"]
UPDATE kept SET _key = 'z' WHERE id = 1;
--> ERROR 42501
DELETE FROM kept RETURNING id;
--> DELETE 2 (id 23)
--> ["1"]
--> ["3"]
RESET ROLE;
--> RESET
DROP TABLE kept;
--> DROP TABLE
DROP ROLE keeper;
--> DROP ROLE
