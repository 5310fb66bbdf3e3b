-- Columns, defaults and checks.
CREATE TABLE items (
  id serial PRIMARY KEY,
  sku varchar(5) NOT NULL UNIQUE,
  price numeric(8,2) DEFAULT 1 CHECK (price >= 0),
  qty smallint DEFAULT (1 + 1) * 2,
  total numeric GENERATED ALWAYS AS (price * qty) STORED,
  note text DEFAULT 'none',
  made timestamptz DEFAULT now(),
  CONSTRAINT small CHECK ((qty < 100 OR items.note IS NOT NULL) AND sku NOT IN ('x', 'y'))
);
--> CREATE TABLE
CREATE TABLE items (a int);
--> ERROR 42P07
CREATE TABLE IF NOT EXISTS items (a int);
--> CREATE TABLE
CREATE TABLE bad (a int, a int);
--> ERROR 42701
CREATE TABLE bad (a int PRIMARY KEY, b int PRIMARY KEY);
--> ERROR 42P16
CREATE TABLE bad (a int DEFAULT 'x');
--> ERROR 22P02
CREATE TABLE bad (a int DEFAULT true);
--> ERROR 42804
CREATE TABLE bad (a int CHECK (b > 0));
--> ERROR 42703
CREATE TABLE bad (a serial, b float8 GENERATED ALWAYS AS (random()) STORED);
--> ERROR 42P17
SELECT count(*) FROM pg_class WHERE relname LIKE 'bad%';
--> SELECT 1 (count 20)
--> ["0"]
INSERT INTO items (sku) VALUES ('a') RETURNING id, sku, price, qty, total, note, made IS NOT NULL;
--> INSERT 0 1 (id 23, sku 1043, price 1700, qty 21, total 1700, note 25, ?column? 16)
--> ["1","a","1.00","4","4.00","none","t"]
INSERT INTO items VALUES (DEFAULT, 'b', 2.555, 3), (DEFAULT, 'c', DEFAULT, NULL) RETURNING id, total;
--> INSERT 0 2 (id 23, total 1700)
--> ["2","7.68"]
--> ["3",null]
INSERT INTO items (id, sku, price) VALUES ($1, $2, $3) \bind ["10", "d", "9.99"];
--> INSERT 0 1
INSERT INTO items (id, sku) VALUES (1, 'e');
--> ERROR 23505: duplicate key value violates unique constraint "items_pkey"
INSERT INTO items (id, sku) VALUES (20, 'a');
--> ERROR 23505: duplicate key value violates unique constraint "items_sku_key"
INSERT INTO items (id, sku) VALUES (20, 'f'), (21, 'f');
--> ERROR 23505: duplicate key value violates unique constraint "items_sku_key"
INSERT INTO items (id, sku) VALUES (20, NULL);
--> ERROR 23502: null value in column "sku" of relation "items" violates not-null constraint
INSERT INTO items (id, sku) VALUES (20, 'toolong');
--> ERROR 22001
INSERT INTO items (id, sku) VALUES (20, 'x');
--> ERROR 23514: new row for relation "items" violates check constraint "small"
INSERT INTO items (id, sku, price) VALUES (20, 'g', -1);
--> ERROR 23514: new row for relation "items" violates check constraint "items_price_check"
INSERT INTO items (id, sku, qty) VALUES (20, 'g', 40000);
--> ERROR 22003
INSERT INTO items (id, sku, total) VALUES (20, 'g', 1);
--> ERROR 428C9
INSERT INTO items (id, nothing) VALUES (20, 'g');
--> ERROR 42703
INSERT INTO items (id, sku) VALUES (20);
--> ERROR 42601
INSERT INTO items (id, sku) VALUES (now(), 'g');
--> ERROR 42804
SELECT id, sku, total FROM items ORDER BY id;
--> SELECT 4 (id 23, sku 1043, total 1700)
--> ["1","a","4.00"]
--> ["2","b","7.68"]
--> ["3","c",null]
--> ["10","d","39.96"]
UPDATE items SET qty = qty + 1, note = DEFAULT WHERE price > 1 RETURNING id, total;
--> UPDATE 2 (id 23, total 1700)
--> ["10","49.95"]
--> ["2","10.24"]
UPDATE items SET (price, note) = (SELECT 5, sku || '!') WHERE id = 1 RETURNING price, note;
--> UPDATE 1 (price 1700, note 25)
--> ["5.00","a!"]
UPDATE items SET sku = 'a' WHERE id = 2;
--> ERROR 23505: duplicate key value violates unique constraint "items_sku_key"
UPDATE items SET price = -price;
--> ERROR 23514: new row for relation "items" violates check constraint "items_price_check"
UPDATE items SET id = id + 100 WHERE id < 3 RETURNING id;
--> UPDATE 2 (id 23)
--> ["101"]
--> ["102"]
UPDATE items SET id = 10 WHERE id = 3;
--> ERROR 23505: duplicate key value violates unique constraint "items_pkey"
SELECT sku FROM items WHERE id = 101;
--> SELECT 1 (sku 1043)
--> ["a"]
UPDATE items SET qty = v.q FROM (VALUES (3, 7), (3, 7), (10, 8)) v (id, q) WHERE v.id = items.id RETURNING items.id, v.q;
--> UPDATE 2 (id 23, q 23)
--> ["10","8"]
--> ["3","7"]
DELETE FROM items i USING generate_series(1, 5) g WHERE i.id = 3 RETURNING i.sku;
--> DELETE 1 (sku 1043)
--> ["c"]
DELETE FROM items WHERE false;
--> DELETE 0
SELECT setval('items_id_seq', 500), nextval('items_id_seq'), currval('items_id_seq'), lastval();
--> SELECT 1 (setval 20, nextval 20, currval 20, lastval 20)
--> ["500","501","501","501"]
INSERT INTO items (sku) SELECT 'n' || g FROM generate_series(1, 40) g;
--> INSERT 0 40
SELECT count(*), min(id), max(id) FROM items WHERE sku LIKE 'n%';
--> SELECT 1 (count 20, min 23, max 23)
--> ["40","502","541"]
-- ON CONFLICT.
CREATE TABLE counts (word text PRIMARY KEY, n int NOT NULL DEFAULT 1, code int UNIQUE);
--> CREATE TABLE
INSERT INTO counts (word) VALUES ('a'), ('b'), ('a'), (''), ('~x'), ('urn:x'), (repeat('long', 100)) ON CONFLICT DO NOTHING RETURNING length(word);
--> INSERT 0 6 (length 23)
--> ["0"]
--> ["1"]
--> ["1"]
--> ["2"]
--> ["400"]
--> ["5"]
INSERT INTO counts VALUES ('a', 5, 1), ('c', 5, 2) ON CONFLICT (word) DO UPDATE SET n = counts.n + excluded.n, code = excluded.code RETURNING *;
--> INSERT 0 2 (word 25, n 23, code 23)
--> ["a","6","1"]
--> ["c","5","2"]
INSERT INTO counts VALUES ('a', 5) ON CONFLICT (word) DO UPDATE SET n = 0 WHERE counts.n < 3;
--> INSERT 0 0
INSERT INTO counts VALUES ('z', 1), ('z', 2) ON CONFLICT (word) DO UPDATE SET n = 0;
--> ERROR 21000
INSERT INTO counts VALUES ('d', 1, 2) ON CONFLICT (word) DO NOTHING;
--> ERROR 23505: duplicate key value violates unique constraint "counts_code_key"
INSERT INTO counts VALUES ('d', 1, 2) ON CONFLICT ON CONSTRAINT counts_code_key DO UPDATE SET word = excluded.word RETURNING *;
--> INSERT 0 1 (word 25, n 23, code 23)
--> ["d","5","2"]
INSERT INTO counts VALUES ('e') ON CONFLICT (n) DO NOTHING;
--> ERROR 42P10
INSERT INTO counts SELECT 'w' || g % 150 FROM generate_series(1, 300) g ON CONFLICT DO NOTHING;
--> INSERT 0 150
SELECT length(word), n FROM counts WHERE word IN ('', '~x', 'urn:x', repeat('long', 100), 'a');
--> SELECT 5 (length 23, n 23)
--> ["0","1"]
--> ["1","6"]
--> ["2","1"]
--> ["400","1"]
--> ["5","1"]
-- Keys of other types.
CREATE TABLE pairs (a int, b text, u uuid UNIQUE, x numeric UNIQUE, c char(3), f real, i interval, PRIMARY KEY (a, b));
--> CREATE TABLE
INSERT INTO pairs VALUES (1, 'x', 'A0EEBC99-9C0B-4EF8-BB6D-6BB9BD380A11', 1.0, 'a', 0.1, '1 day'), (1, 'y', NULL, NULL, NULL, NULL, NULL), (2, 'x', NULL, NULL, 'b', 2, '24 hours');
--> INSERT 0 3
INSERT INTO pairs (a, b) VALUES (1, 'x');
--> ERROR 23505: duplicate key value violates unique constraint "pairs_pkey"
INSERT INTO pairs (a, b, x) VALUES (3, 'x', 1.00);
--> ERROR 23505: duplicate key value violates unique constraint "pairs_x_key"
SELECT * FROM pairs WHERE a = 1 AND b = 'x' AND x = 1 AND c = 'a' AND f = 0.1::real;
--> SELECT 1 (a 23, b 25, u 2950, x 1700, c 1042, f 700, i 1186)
--> ["1","x","a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11","1.0","a  ","0.1","1 day"]
SELECT a FROM pairs WHERE i = '1 day' AND f <> 0.1;
--> SELECT 2 (a 23)
--> ["1"]
--> ["2"]
CREATE UNIQUE INDEX ON pairs (upper(b), a);
--> CREATE INDEX
INSERT INTO pairs (a, b) VALUES (1, 'X');
--> ERROR 23505: duplicate key value violates unique constraint "pairs_upper_a_idx"
CREATE UNIQUE INDEX one_big ON pairs (b) WHERE a > 5;
--> CREATE INDEX
INSERT INTO pairs (a, b) VALUES (6, 'x');
--> INSERT 0 1
INSERT INTO pairs (a, b) VALUES (7, 'x');
--> ERROR 23505: duplicate key value violates unique constraint "one_big"
INSERT INTO pairs (a, b) VALUES (7, 'x') ON CONFLICT (b) WHERE a > 5 DO NOTHING;
--> INSERT 0 0
CREATE UNIQUE INDEX ON pairs (b);
--> ERROR 23505
SELECT a FROM pairs WHERE upper(b) = 'X';
--> SELECT 3 (a 23)
--> ["1"]
--> ["2"]
--> ["6"]
DROP INDEX one_big;
--> DROP INDEX
DROP INDEX pairs_pkey;
--> ERROR 2BP01
DROP INDEX nothing;
--> ERROR 42704
INSERT INTO pairs (a, b) VALUES (7, 'x');
--> INSERT 0 1
CREATE TABLE "Odd name" ("a.b" int PRIMARY KEY, "ü x" text UNIQUE, _y int GENERATED ALWAYS AS IDENTITY (START 5 INCREMENT 5));
--> CREATE TABLE
INSERT INTO "Odd name" VALUES (1, 'a'), (2, 'b') RETURNING *;
--> INSERT 0 2 (a.b 23, ü x 25, _y 23)
--> ["1","a","5"]
--> ["2","b","10"]
INSERT INTO "Odd name" VALUES (3, 'a');
--> ERROR 23505: duplicate key value violates unique constraint "Odd name_ü x_key"
INSERT INTO "Odd name" VALUES (3, 'c', 1);
--> ERROR 428C9
INSERT INTO "Odd name" OVERRIDING SYSTEM VALUE VALUES (3, 'c', 1);
--> INSERT 0 1
SELECT * FROM "Odd name" WHERE "a.b" > 1 ORDER BY "a.b";
--> SELECT 2 (a.b 23, ü x 25, _y 23)
--> ["2","b","10"]
--> ["3","c","1"]
-- Foreign keys.
CREATE TABLE parent (id int PRIMARY KEY, a int, b text, UNIQUE (a, b));
--> CREATE TABLE
CREATE TABLE child (id int PRIMARY KEY, p bigint REFERENCES parent ON DELETE CASCADE ON UPDATE CASCADE, a int, b varchar(9), FOREIGN KEY (b, a) REFERENCES parent (b, a) ON DELETE SET NULL);
--> CREATE TABLE
CREATE TABLE tree (id int PRIMARY KEY, up int REFERENCES tree);
--> CREATE TABLE
CREATE TABLE bad (p int REFERENCES parent (a));
--> ERROR 42830
CREATE TABLE bad (p text REFERENCES parent);
--> ERROR 42804
INSERT INTO parent VALUES (1, 1, 'x'), (2, 2, 'y'), (3, 3, 'z');
--> INSERT 0 3
INSERT INTO child VALUES (1, 1, 2, 'y'), (2, 3, 9, NULL);
--> INSERT 0 2
INSERT INTO child VALUES (3, 7);
--> ERROR 23503: insert or update on table "child" violates foreign key constraint "child_p_fkey"
INSERT INTO child VALUES (3, 1, 1, 'y');
--> ERROR 23503: insert or update on table "child" violates foreign key constraint "child_b_a_fkey"
UPDATE parent SET a = 5 WHERE id = 2;
--> ERROR 23503: update or delete on table "parent" violates foreign key constraint "child_b_a_fkey" on table "child"
UPDATE parent SET id = 30 WHERE id = 3;
--> UPDATE 1
DELETE FROM parent WHERE id = 2;
--> DELETE 1
SELECT * FROM child;
--> SELECT 2 (id 23, p 20, a 23, b 1043)
--> ["1","1",null,null]
--> ["2","30","9",null]
DELETE FROM parent WHERE id = 1;
--> DELETE 1
SELECT * FROM child;
--> SELECT 1 (id 23, p 20, a 23, b 1043)
--> ["2","30","9",null]
INSERT INTO tree VALUES (3, 2), (2, 1), (1, NULL);
--> INSERT 0 3
DELETE FROM tree WHERE id = 2;
--> ERROR 23503: update or delete on table "tree" violates foreign key constraint "tree_up_fkey" on table "tree"
UPDATE tree SET id = id + 10, up = up + 10;
--> UPDATE 3
DELETE FROM tree;
--> DELETE 3
TRUNCATE parent;
--> ERROR 0A000
DROP TABLE parent;
--> ERROR 2BP01
ALTER TABLE parent DROP CONSTRAINT parent_a_b_key;
--> ERROR 2BP01
ALTER TABLE parent RENAME COLUMN a TO aa;
--> ALTER TABLE
ALTER TABLE parent RENAME TO mother;
--> ALTER TABLE
INSERT INTO child VALUES (5, 30, 3, 'z');
--> INSERT 0 1
INSERT INTO child VALUES (6, 30, 4, 'z');
--> ERROR 23503: insert or update on table "child" violates foreign key constraint "child_b_a_fkey"
TRUNCATE mother CASCADE;
--> TRUNCATE TABLE
SELECT count(*) FROM child;
--> SELECT 1 (count 20)
--> ["0"]
DROP TABLE mother CASCADE;
--> DROP TABLE
INSERT INTO child VALUES (3, 7);
--> INSERT 0 1
-- ALTER TABLE.
CREATE TABLE t (a int, b text);
--> CREATE TABLE
INSERT INTO t VALUES (1, '10'), (2, '20'), (2, NULL);
--> INSERT 0 3
ALTER TABLE t ADD PRIMARY KEY (a);
--> ERROR 23505
ALTER TABLE t ALTER b SET NOT NULL;
--> ERROR 23502
ALTER TABLE t ADD CHECK (a < 2);
--> ERROR 23514
DELETE FROM t WHERE b IS NULL;
--> DELETE 1
ALTER TABLE t ADD PRIMARY KEY (a), ADD CONSTRAINT positive CHECK (a > 0), ALTER b SET NOT NULL;
--> ALTER TABLE
INSERT INTO t VALUES (1, 'x');
--> ERROR 23505: duplicate key value violates unique constraint "t_pkey"
ALTER TABLE t ALTER b TYPE int;
--> ERROR 42804
ALTER TABLE t ALTER b TYPE int USING b::int + a;
--> ALTER TABLE
ALTER TABLE t ADD c bool NOT NULL;
--> ERROR 23502
ALTER TABLE t ADD c bool NOT NULL DEFAULT false, ADD d bigserial, ADD e int GENERATED ALWAYS AS (a + b) STORED;
--> ALTER TABLE
SELECT a, b, c, e, sum(d) OVER () FROM t WHERE a = 2 OR b = 11;
--> SELECT 2 (a 23, b 23, c 16, e 23, sum 1700)
--> ["1","11","f","12","3"]
--> ["2","22","f","24","3"]
ALTER TABLE t RENAME a TO id;
--> ALTER TABLE
INSERT INTO t VALUES (0, 1);
--> ERROR 23514: new row for relation "t" violates check constraint "positive"
INSERT INTO t VALUES (3, 1) RETURNING *;
--> INSERT 0 1 (id 23, b 23, c 16, d 20, e 23)
--> ["3","1","f","4","4"]
ALTER TABLE t ALTER id TYPE numeric(5,1), ALTER c SET DEFAULT true, DROP d, DROP e;
--> ALTER TABLE
INSERT INTO t VALUES (3, 1) ON CONFLICT (id) DO UPDATE SET c = excluded.c RETURNING *;
--> INSERT 0 1 (id 1700, b 23, c 16)
--> ["3.0","1","t"]
ALTER TABLE t DROP CONSTRAINT positive, DROP CONSTRAINT t_pkey;
--> ALTER TABLE
INSERT INTO t VALUES (0, 1), (0, 1);
--> INSERT 0 2
ALTER TABLE t DROP COLUMN nothing;
--> ERROR 42703
ALTER TABLE nothing ADD a int;
--> ERROR 42P01
ALTER TABLE IF EXISTS nothing ADD a int;
--> ALTER TABLE
CREATE TABLE copy AS SELECT id, b::text AS b FROM t WHERE id > 1;
--> SELECT 2
SELECT * FROM copy;
--> SELECT 2 (id 1700, b 25)
--> ["2.0","22"]
--> ["3.0","1"]
TRUNCATE items RESTART IDENTITY;
--> TRUNCATE TABLE
INSERT INTO items (sku) VALUES ('a') RETURNING id;
--> INSERT 0 1 (id 23)
--> ["1"]
CREATE SEQUENCE s MAXVALUE 2;
--> CREATE SEQUENCE
SELECT nextval('s') FROM generate_series(1, 2);
--> SELECT 2 (nextval 20)
--> ["1"]
--> ["2"]
SELECT nextval('s');
--> ERROR 2200H
ALTER SEQUENCE s RESTART;
--> ALTER SEQUENCE
SELECT nextval('s');
--> SELECT 1 (nextval 20)
--> ["1"]
DROP SEQUENCE s;
--> DROP SEQUENCE
-- System tables.
COMMENT ON TABLE items IS 'for sale';
--> COMMENT
COMMENT ON COLUMN items.sku IS 'code';
--> COMMENT
CREATE TABLE lines (item int REFERENCES items ON DELETE CASCADE, n int);
--> CREATE TABLE
CREATE INDEX ON lines (n DESC, item);
--> CREATE INDEX
SELECT relname, relkind FROM pg_class WHERE relnamespace = 'public'::regnamespace;
--> SELECT 24 (relname 19, relkind 18)
--> ["Odd name","r"]
--> ["Odd name__y_seq","S"]
--> ["Odd name_pkey","i"]
--> ["Odd name_ü x_key","i"]
--> ["child","r"]
--> ["child_pkey","i"]
--> ["copy","r"]
--> ["counts","r"]
--> ["counts_code_key","i"]
--> ["counts_pkey","i"]
--> ["items","r"]
--> ["items_id_seq","S"]
--> ["items_pkey","i"]
--> ["items_sku_key","i"]
--> ["lines","r"]
--> ["lines_n_item_idx","i"]
--> ["pairs","r"]
--> ["pairs_pkey","i"]
--> ["pairs_u_key","i"]
--> ["pairs_upper_a_idx","i"]
--> ["pairs_x_key","i"]
--> ["t","r"]
--> ["tree","r"]
--> ["tree_pkey","i"]
SELECT attname, format_type(atttypid, atttypmod), attnotnull, atthasdef, attgenerated, col_description(attrelid, attnum) FROM pg_attribute WHERE attrelid = 'items'::regclass AND attnum > 0;
--> SELECT 7 (attname 19, format_type 25, attnotnull 16, atthasdef 16, attgenerated 18, col_description 25)
--> ["id","integer","t","t","",null]
--> ["made","timestamp with time zone","f","t","",null]
--> ["note","text","f","t","",null]
--> ["price","numeric(8,2)","f","t","",null]
--> ["qty","smallint","f","t","",null]
--> ["sku","character varying(5)","t","f","","code"]
--> ["total","numeric","f","t","s",null]
SELECT conname, contype, conrelid::regclass, conkey, confdeltype, CASE WHEN contype <> 'c' THEN pg_get_constraintdef(oid) END FROM pg_constraint WHERE conrelid IN ('lines'::regclass, 'pairs'::regclass);
--> SELECT 4 (conname 19, contype 18, conrelid 2205, conkey 1005, confdeltype 18, case 25)
--> ["lines_item_fkey","f","lines","{1}","c","FOREIGN KEY (item) REFERENCES items(id) ON DELETE CASCADE"]
--> ["pairs_pkey","p","pairs","{1,2}"," ","PRIMARY KEY (a, b)"]
--> ["pairs_u_key","u","pairs","{3}"," ","UNIQUE (u)"]
--> ["pairs_x_key","u","pairs","{4}"," ","UNIQUE (x)"]
SELECT indexname, indexdef FROM pg_indexes WHERE tablename IN ('lines', 'items', 'pairs');
--> SELECT 7 (indexname 19, indexdef 25)
--> ["items_pkey","CREATE UNIQUE INDEX items_pkey ON public.items USING btree (id)"]
--> ["items_sku_key","CREATE UNIQUE INDEX items_sku_key ON public.items USING btree (sku)"]
--> ["lines_n_item_idx","CREATE INDEX lines_n_item_idx ON public.lines USING btree (n DESC, item)"]
--> ["pairs_pkey","CREATE UNIQUE INDEX pairs_pkey ON public.pairs USING btree (a, b)"]
--> ["pairs_u_key","CREATE UNIQUE INDEX pairs_u_key ON public.pairs USING btree (u)"]
--> ["pairs_upper_a_idx","CREATE UNIQUE INDEX pairs_upper_a_idx ON public.pairs USING btree (upper(b), a)"]
--> ["pairs_x_key","CREATE UNIQUE INDEX pairs_x_key ON public.pairs USING btree (x)"]
SELECT column_name, data_type, is_nullable, character_maximum_length, numeric_precision, numeric_scale, udt_name FROM information_schema.columns WHERE table_name = 'items';
--> SELECT 7 (column_name 19, data_type 1043, is_nullable 1043, character_maximum_length 23, numeric_precision 23, numeric_scale 23, udt_name 19)
--> ["id","integer","NO",null,"32","0","int4"]
--> ["made","timestamp with time zone","YES",null,null,null,"timestamptz"]
--> ["note","text","YES",null,null,null,"text"]
--> ["price","numeric","YES",null,"8","2","numeric"]
--> ["qty","smallint","YES",null,"16","0","int2"]
--> ["sku","character varying","NO","5",null,null,"varchar"]
--> ["total","numeric","YES",null,null,null,"numeric"]
SELECT column_default FROM information_schema.columns WHERE table_name = 'items' AND column_name IN ('id', 'note', 'made');
--> SELECT 3 (column_default 1043)
--> ["'none'::text"]
--> ["nextval('items_id_seq'::regclass)"]
--> ["now()"]
SELECT table_name, constraint_name, column_name FROM information_schema.key_column_usage WHERE table_schema = 'public' AND table_name IN ('lines', 'pairs');
--> SELECT 5 (table_name 19, constraint_name 19, column_name 19)
--> ["lines","lines_item_fkey","item"]
--> ["pairs","pairs_pkey","a"]
--> ["pairs","pairs_pkey","b"]
--> ["pairs","pairs_u_key","u"]
--> ["pairs","pairs_x_key","x"]
SELECT obj_description('items'::regclass, 'pg_class'), pg_get_serial_sequence('items', 'id'), to_regclass('nothing'), 'int'::regtype, pg_table_is_visible('items'::regclass);
--> SELECT 1 (obj_description 25, pg_get_serial_sequence 25, to_regclass 2205, regtype 2206, pg_table_is_visible 16)
--> ["for sale","public.items_id_seq",null,"integer","t"]
DROP TABLE items, lines;
--> DROP TABLE
SELECT count(*) FROM pg_class WHERE relname LIKE 'items%';
--> SELECT 1 (count 20)
--> ["0"]
CREATE TABLE labelled (id int GENERATED ALWAYS AS IDENTITY, label text GENERATED ALWAYS AS (id || ' of many') STORED);
--> CREATE TABLE
INSERT INTO labelled DEFAULT VALUES RETURNING *;
--> INSERT 0 1 (id 23, label 25)
--> ["1","1 of many"]
ALTER TABLE labelled ALTER id DROP NOT NULL;
--> ERROR 42601
CREATE SEQUENCE widened AS smallint MINVALUE -5;
--> CREATE SEQUENCE
ALTER SEQUENCE widened AS bigint;
--> ALTER SEQUENCE
SELECT min_value, max_value FROM pg_sequences WHERE sequencename = 'widened';
--> SELECT 1 (min_value 20, max_value 20)
--> ["-5","9223372036854775807"]
-- NaN and the infinities
CREATE TABLE specials (d float8, r real, n numeric(6, 2), w numeric(30, 2), a float8[]);
--> CREATE TABLE
CREATE INDEX ON specials (d);
--> CREATE INDEX
INSERT INTO specials VALUES ('NaN', '-inf', 'NaN', 'NaN', '{-inf,NaN}'), ('-inf', 'NaN', 1, 1, '{1}'), ('inf', 'inf', -1, -1, NULL), (-1e300, 0.1, 0, 0, '{}');
--> INSERT 0 4
SELECT * FROM specials ORDER BY d;
--> SELECT 4 (d 701, r 700, n 1700, w 1700, a 1022)
--> ["-Infinity","NaN","1.00","1.00","{1}"]
--> ["-1e+300","0.1","0.00","0.00","{}"]
--> ["Infinity","Infinity","-1.00","-1.00",null]
--> ["NaN","-Infinity","NaN","NaN","{-Infinity,NaN}"]
SELECT d FROM specials WHERE d < 0 OR n > 5 ORDER BY r DESC;
--> SELECT 3 (d 701)
--> ["-Infinity"]
--> ["-1e+300"]
--> ["NaN"]
SELECT d FROM specials WHERE d > '-inf' AND d < 'NaN' ORDER BY d;
--> SELECT 2 (d 701)
--> ["-1e+300"]
--> ["Infinity"]
SELECT min(d), max(d), sum(r), max(n), min(w) FROM specials;
--> SELECT 1 (min 701, max 701, sum 700, max 1700, min 1700)
--> ["-Infinity","NaN","NaN","NaN","-1.00"]
SELECT count(*) FROM pg_prepared_xacts;
--> SELECT 1 (count 20)
--> ["0"]
-- Grouping sets
CREATE TABLE sales (id int PRIMARY KEY, region text, price numeric);
--> CREATE TABLE
SELECT region, count(*), sum(price) FROM sales GROUP BY GROUPING SETS ((), (region), ());
--> SELECT 2 (region 25, count 20, sum 1700)
--> [null,"0",null]
--> [null,"0",null]
INSERT INTO sales VALUES (1, 'n', 1.0), (2, 'n', 1.0), (3, 's', 2.5), (4, NULL, NULL);
--> INSERT 0 4
SELECT region, price, grouping(price, region), count(DISTINCT id), max(region) FROM sales GROUP BY CUBE (region, price);
--> SELECT 10 (region 25, price 1700, grouping 23, count 20, max 25)
--> ["n","1.0","0","2","n"]
--> ["n",null,"2","2","n"]
--> ["s","2.5","0","1","s"]
--> ["s",null,"2","1","s"]
--> [null,"1.0","1","2","n"]
--> [null,"2.5","1","1","s"]
--> [null,null,"0","1",null]
--> [null,null,"1","1",null]
--> [null,null,"2","1",null]
--> [null,null,"3","4","s"]
SELECT id % 2, region, rank() OVER (ORDER BY sum(id)) FROM sales GROUP BY DISTINCT ROLLUP (1, region), ROLLUP (id % 2) HAVING region IS NULL;
--> SELECT 4 (?column? 23, region 25, rank 20)
--> ["0",null,"1"]
--> ["0",null,"3"]
--> ["1",null,"1"]
--> [null,null,"4"]
SELECT grouping(id) FROM sales GROUP BY region;
--> ERROR 42803
SELECT * FROM (SELECT region, count(*) FROM sales GROUP BY region UNION ALL SELECT 'n', 7) s WHERE region = 'n';
--> SELECT 2 (region 25, count 20)
--> ["n","2"]
--> ["n","7"]
-- Subqueries in LIMIT, column definition lists, and nested set-returning functions
SELECT id, ARRAY(SELECT id FROM sales ORDER BY id LIMIT (SELECT s.id) OFFSET (SELECT min(id) FROM sales)) FROM sales s;
--> SELECT 4 (id 23, array 1007)
--> ["1","{2}"]
--> ["2","{2,3}"]
--> ["3","{2,3,4}"]
--> ["4","{2,3,4}"]
SELECT * FROM jsonb_to_recordset('[{"a": 1, "b": [1, null], "c": 1.25}, {"d": {"x": "y"}}]') AS t (a int, b int[], c numeric(3, 1), d json);
--> SELECT 2 (a 23, b 1007, c 1700, d 114)
--> ["1","{1,NULL}","1.3",null]
--> [null,null,null,"{\"x\": \"y\"}"]
SELECT * FROM ROWS FROM (json_to_record('{"a": "2020-01-01"}') AS (a date), generate_series(1, 2), upper('x')) WITH ORDINALITY;
--> SELECT 2 (a 1082, generate_series 23, upper 25, ordinality 20)
--> ["2020-01-01","1","X","1"]
--> [null,"2",null,"2"]
SELECT generate_series(1, generate_series(1, 3)), unnest(ARRAY[7, 8]);
--> SELECT 6 (generate_series 23, unnest 23)
--> ["1","7"]
--> ["1","8"]
--> ["1",null]
--> ["2","8"]
--> ["2",null]
--> ["3",null]
-- Writes in WITH
CREATE TABLE refunds (sale int REFERENCES sales, note text);
--> CREATE TABLE
WITH new AS (INSERT INTO sales VALUES (5, 'e', 1), (1, 'x', 0) ON CONFLICT DO NOTHING RETURNING id) SELECT id FROM new UNION ALL SELECT -id FROM sales;
--> SELECT 5 (id 23)
--> ["-1"]
--> ["-2"]
--> ["-3"]
--> ["-4"]
--> ["5"]
WITH old AS (SELECT * FROM sales), up AS (UPDATE sales SET id = id + 10, price = 9 WHERE region = 'n' RETURNING *) SELECT * FROM old LEFT JOIN up ON up.id = old.id + 10 WHERE old.id < 4;
--> SELECT 3 (id 23, region 25, price 1700, id 23, region 25, price 1700)
--> ["1","n","1.0","11","n","9"]
--> ["2","n","1.0","12","n","9"]
--> ["3","s","2.5",null,null,null]
WITH child AS (INSERT INTO refunds VALUES (6, 'a'), (6, 'b') RETURNING sale) INSERT INTO sales SELECT DISTINCT sale FROM child;
--> INSERT 0 1
WITH gone AS (DELETE FROM sales WHERE id = 6 RETURNING id) SELECT count(*) FROM gone;
--> ERROR 23503: update or delete on table "sales" violates foreign key constraint "refunds_sale_fkey" on table "refunds"
WITH gone AS (DELETE FROM sales WHERE id = 6 RETURNING id) DELETE FROM refunds WHERE sale IN (SELECT id FROM gone) RETURNING note, (SELECT count(*) FROM sales);
--> DELETE 2 (note 25, count 20)
--> ["a","6"]
--> ["b","6"]
WITH unread AS (UPDATE sales SET price = 0) SELECT 1 LIMIT 0;
--> SELECT 0 (?column? 23)
WITH unread AS (DELETE FROM sales) SELECT * FROM unread;
--> ERROR 0A000
SELECT * FROM (WITH gone AS (DELETE FROM sales RETURNING *) SELECT * FROM gone) s;
--> ERROR 0A000
SELECT * FROM sales;
--> SELECT 5 (id 23, region 25, price 1700)
--> ["11","n","0"]
--> ["12","n","0"]
--> ["3","s","0"]
--> ["4",null,"0"]
--> ["5","e","0"]
-- Years before 1 and after 9999, and samples
CREATE TABLE eras (d date PRIMARY KEY, t timestamptz);
--> CREATE TABLE
INSERT INTO eras SELECT d, d + time '1:02' FROM unnest('{"0044-03-15 BC","0001-12-31 BC",0001-01-01,9999-12-31,10000-01-01,200000-02-29,infinity,-infinity}'::date[]) d;
--> INSERT 0 8
SELECT *, t::date, to_json(t), extract(century FROM d), date_trunc('decade', t), to_char(t, 'YYYY BC IYYY CC') FROM eras WHERE d > '0100-01-01 BC' ORDER BY d;
--> SELECT 7 (d 1082, t 1184, t 1082, to_json 114, extract 1700, date_trunc 1184, to_char 25)
--> ["0044-03-15 BC","0044-03-15 01:02:00+00 BC","0044-03-15 BC","\"0044-03-15T01:02:00+00:00 BC\"","-1","0051-01-01 00:00:00+00 BC","0044 BC 0044 -01"]
--> ["0001-12-31 BC","0001-12-31 01:02:00+00 BC","0001-12-31 BC","\"0001-12-31T01:02:00+00:00 BC\"","-1","0001-01-01 00:00:00+00 BC","0001 BC 0001 -01"]
--> ["0001-01-01","0001-01-01 01:02:00+00","0001-01-01","\"0001-01-01T01:02:00+00:00\"","1","0001-01-01 00:00:00+00 BC","0001 AD 0001 01"]
--> ["9999-12-31","9999-12-31 01:02:00+00","9999-12-31","\"9999-12-31T01:02:00+00:00\"","100","9990-01-01 00:00:00+00","9999 AD 9999 100"]
--> ["10000-01-01","10000-01-01 01:02:00+00","10000-01-01","\"10000-01-01T01:02:00+00:00\"","100","10000-01-01 00:00:00+00","10000 AD 9999 100"]
--> ["200000-02-29","200000-02-29 01:02:00+00","200000-02-29","\"200000-02-29T01:02:00+00:00\"","2000","200000-01-01 00:00:00+00","200000 AD 200000 2000"]
--> ["infinity","infinity","infinity","\"infinity\"","Infinity","infinity",null]
SELECT count(*), (SELECT count(*) FROM eras TABLESAMPLE SYSTEM (0)) FROM eras TABLESAMPLE BERNOULLI (100) REPEATABLE (1);
--> SELECT 1 (count 20, count 20)
--> ["8","0"]
SELECT count(*) BETWEEN 1 AND 399 FROM generate_series(1, 50) g, LATERAL (SELECT FROM eras TABLESAMPLE BERNOULLI (50) REPEATABLE (g)) s;
--> SELECT 1 (?column? 16)
--> ["t"]
SELECT d FROM eras TABLESAMPLE SYSTEM (101);
--> ERROR 2202H
-- MATCH FULL, a column list in SET NULL, and the renaming of a column that views use
CREATE TABLE pairs (a int, b int, twice int GENERATED ALWAYS AS (2 * b) STORED, PRIMARY KEY (a, b));
--> ERROR 42P07
CREATE TABLE links (a int NOT NULL, b int, c int, d int, FOREIGN KEY (a, b) REFERENCES pairs ON DELETE SET NULL (b), FOREIGN KEY (c, d) REFERENCES pairs MATCH FULL);
--> ERROR 42804
INSERT INTO pairs VALUES (1, 2), (3, 4);
--> INSERT 0 2
INSERT INTO links VALUES (1, 2, 3, NULL);
--> ERROR 42P01
INSERT INTO links VALUES (1, 2, NULL, NULL), (3, 4, 3, 4);
--> ERROR 42P01
DELETE FROM pairs WHERE a = 1;
--> DELETE 3
SELECT pg_get_constraintdef(oid), confmatchtype, confdelsetcols FROM pg_constraint WHERE conrelid = 'links'::regclass;
--> ERROR 42P01
CREATE VIEW linked AS SELECT l.*, s.n FROM links l LEFT JOIN (SELECT c, count(c + 1) AS n FROM links GROUP BY c) s ON s.c = l.c;
--> ERROR 42P01
ALTER TABLE links RENAME c TO n;
--> ERROR 42P01
SELECT * FROM linked;
--> ERROR 42P01
ALTER TABLE pairs ALTER twice DROP EXPRESSION;
--> ERROR 42703
UPDATE pairs SET twice = twice + 1 RETURNING *;
--> ERROR 42703
CREATE RECURSIVE VIEW upto (n) AS SELECT 1 UNION ALL SELECT n + 1 FROM upto WHERE n < 3;
--> CREATE VIEW
SELECT * FROM upto;
--> SELECT 3 (n 23)
--> ["1"]
--> ["2"]
--> ["3"]
CREATE SEQUENCE uncached CACHE 0;
--> ERROR 22023
ALTER TABLE pairs ADD n int2 NOT NULL DEFAULT 0;
--> ALTER TABLE
ALTER TABLE pairs ALTER n DROP DEFAULT, ALTER n ADD GENERATED ALWAYS AS IDENTITY, ALTER n SET INCREMENT 10;
--> ALTER TABLE
ALTER TABLE pairs ALTER n TYPE int8;
--> ALTER TABLE
SELECT seqtypid::regtype, seqincrement, seqmax FROM pg_sequence WHERE seqrelid = 'pairs_n_seq'::regclass;
--> SELECT 1 (seqtypid 2206, seqincrement 20, seqmax 20)
--> ["bigint","10","9223372036854775807"]
-- A view keeps its meaning when its tables or views get new columns.
CREATE TABLE owners (id int);
--> CREATE TABLE
CREATE TABLE pets (pet int, keeper int);
--> CREATE TABLE
INSERT INTO owners VALUES (1), (2);
--> INSERT 0 2
INSERT INTO pets VALUES (7, 1);
--> INSERT 0 1
CREATE VIEW kept AS SELECT id, pet FROM owners JOIN pets ON keeper = id ORDER BY pet;
--> CREATE VIEW
CREATE VIEW keepers AS SELECT id FROM owners WHERE EXISTS (SELECT FROM pets WHERE keeper = id);
--> CREATE VIEW
CREATE VIEW everyone AS SELECT * FROM owners UNION ALL SELECT 3;
--> CREATE VIEW
CREATE VIEW named AS SELECT pet FROM pets WHERE EXISTS (SELECT FROM everyone WHERE pet = 7);
--> CREATE VIEW
CREATE VIEW merged AS SELECT * FROM owners FULL JOIN (SELECT p.*, keeper AS id FROM pets p) s USING (id);
--> CREATE VIEW
CREATE VIEW twins (a, b) AS SELECT * FROM (SELECT 1 AS n, 2 AS n) s;
--> CREATE VIEW
CREATE VIEW whole AS TABLE owners;
--> CREATE VIEW
ALTER TABLE pets ADD id int DEFAULT 5;
--> ALTER TABLE
ALTER TABLE owners ADD pet int;
--> ALTER TABLE
CREATE OR REPLACE VIEW everyone AS SELECT id, pet FROM owners;
--> CREATE VIEW
SELECT * FROM kept, keepers, named, twins;
--> SELECT 1 (id 23, pet 23, id 23, pet 23, a 23, b 23)
--> ["1","7","1","7","1","2"]
SELECT * FROM merged, whole;
--> SELECT 4 (id 23, pet 23, keeper 23, id 23)
--> ["1","7","1","1"]
--> ["1","7","1","2"]
--> ["2",null,null,"1"]
--> ["2",null,null,"2"]
CREATE TABLE inferred (a varchar(9), b varchar(9), n int, price numeric);
--> CREATE TABLE
CREATE UNIQUE INDEX ON inferred (lower(a)) WHERE b IN ('x', 'y') AND n > -1 AND price > 0;
--> CREATE INDEX
CREATE UNIQUE INDEX ON inferred (upper((b)::text), n) WHERE ((a)::text <> ''::text);
--> CREATE INDEX
INSERT INTO inferred VALUES ('a', 'x', 1, 1), ('A', 'y', 2, 1) ON CONFLICT (lower((a)::text)) WHERE (((b)::text = ANY ((ARRAY['x'::character varying, 'y'::character varying])::text[])) AND (n > '-1'::integer) AND (price > (0)::numeric)) DO NOTHING RETURNING n;
--> INSERT 0 1 (n 23)
--> ["1"]
INSERT INTO inferred VALUES ('b', 'X', 1, 1) ON CONFLICT (n, upper(b)) WHERE n > 0 AND a <> '' DO UPDATE SET price = 2 RETURNING a;
--> INSERT 0 1 (a 1043)
--> ["a"]
INSERT INTO inferred DEFAULT VALUES ON CONFLICT ((n::text), upper(b)) WHERE a <> '' DO NOTHING;
--> ERROR 42P10
INSERT INTO inferred DEFAULT VALUES ON CONFLICT (lower(a)) WHERE b IN ('x', 'y') DO NOTHING;
--> ERROR 42P10
CREATE TABLE twice (id serial, other int DEFAULT nextval('twice_id_seq'));
--> CREATE TABLE
INSERT INTO twice DEFAULT VALUES RETURNING *;
--> INSERT 0 1 (id 23, other 23)
--> ["1","2"]
ALTER TABLE twice RENAME TO a_name_that_has_more_than_sixty_three_bytes_is_cut_off_in_a_string_too;
--> ALTER TABLE
SELECT 'a_name_that_has_more_than_sixty_three_bytes_is_cut_off_in_a_string_too'::regclass::text;
--> SELECT 1 (text 25)
--> ["a_name_that_has_more_than_sixty_three_bytes_is_cut_off_in_a_str"]
CREATE TABLE terms (length interval DEFAULT '3 years');
--> CREATE TABLE
SET IntervalStyle = iso_8601;
--> SET
SELECT pg_get_expr(adbin, adrelid) FROM pg_attrdef WHERE adrelid = 'terms'::regclass;
--> SELECT 1 (pg_get_expr 25)
--> ["'P3Y'::interval"]
