-- A database with every kind of object and type that ThemisDB supports. It is added to schema.sql.
CREATE SCHEMA shop;
COMMENT ON SCHEMA shop IS 'Orders and stock';
CREATE TYPE shop.status AS ENUM ('new', 'paid', 'it''s sent');
CREATE TYPE size AS ENUM ('s', 'm', 'l');
CREATE SEQUENCE shop.tickets START 100 INCREMENT 5 MAXVALUE 1000 CYCLE;
CREATE SEQUENCE unused AS smallint;
CREATE TABLE shop.orders (
  id integer GENERATED ALWAYS AS IDENTITY (START WITH 10) PRIMARY KEY,
  book bigint REFERENCES books ON DELETE SET NULL,
  status shop.status NOT NULL DEFAULT 'new',
  sizes size[],
  ticket bigint DEFAULT nextval('shop.tickets'),
  amount numeric(10, 2) CONSTRAINT positive CHECK (amount > 0 OR status = 'new'),
  taxed numeric GENERATED ALWAYS AS (amount * 1.19) STORED,
  replaces integer REFERENCES shop.orders
);
CREATE TABLE shop."Order Lines" (
  "order" integer REFERENCES shop.orders ON UPDATE CASCADE,
  n smallserial,
  note text DEFAULT 'none',
  due integer DEFAULT (2 * 7) NOT NULL,
  PRIMARY KEY ("order", n)
);
CREATE UNIQUE INDEX one_open_order ON shop.orders (book) WHERE status <> 'it''s sent';
CREATE INDEX by_note ON shop."Order Lines" (lower(note), n DESC NULLS LAST);
COMMENT ON INDEX shop.by_note IS 'For the search';
COMMENT ON CONSTRAINT positive ON shop.orders IS 'No gifts';
COMMENT ON TYPE shop.status IS 'The life of an order';
-- By name, a view would be dumped before the one that it reads.
CREATE VIEW shop.totals (state, total) AS SELECT status, sum(amount) FROM shop.orders GROUP BY status;
CREATE VIEW big_totals AS SELECT * FROM shop.totals WHERE total > 10 AND state >= 'paid';
CREATE TABLE everything (
  a boolean, b smallint, c integer, d bigint, e numeric, f numeric(30, 10), g real, h double precision,
  i text, j varchar(5), k char(3), l bytea, m uuid, n date, o time, p timestamp(3), q timestamptz, r interval,
  s json, t jsonb, u integer[], v text[], w timestamptz[], x size
);

INSERT INTO shop.orders (book, status, sizes, amount) VALUES (1, 'paid', '{s,l}', 15), (1, 'it''s sent', '{}', 7.5), (NULL, 'new', NULL, NULL);
UPDATE shop.orders SET replaces = 12 WHERE id = 10;
INSERT INTO shop."Order Lines" ("order", note) VALUES (10, E'tab\tnew\nline \\.'), (10, NULL), (11, '');
INSERT INTO everything VALUES
  (true, -32768, 2147483647, -9223372036854775808, 1.50, 12345678901234567890.0123456789, 0.1, 1e-300,
   'Grüße 🙂', 'five!', 'a', '\x00ff', 'a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11', '2024-02-29', '23:59:59.999999', '1999-12-31 23:59:59.123', '2026-07-01 12:00+02', '1 year -2 days 03:04:05.6',
   '{"b":  1, "a": null}', '{"b": [1.5, "x"], "a": null}', '{1,NULL}', '{"a b","\"",NULL,"NULL"}', '{2020-01-01Z}', 'm'),
  (false, 0, 0, 9007199254740993, 'NaN', 0, 'Infinity', '-Infinity',
   '\N', '', '', '', NULL, 'infinity', '00:00', '-infinity', 'epoch', '0',
   'null', 'null', '{}', '{}', '{}', NULL);
INSERT INTO everything DEFAULT VALUES;
CREATE EXTENSION "uuid-ossp";
CREATE UNLOGGED TABLE shop.shelves (
  id int PRIMARY KEY,
  token uuid DEFAULT uuid_generate_v4(),
  label varchar(9) DEFAULT 'none',
  place int UNIQUE INITIALLY DEFERRED,
  parent int REFERENCES shop.shelves DEFERRABLE
) WITH (fillfactor = 70);
INSERT INTO shop.shelves VALUES (1, NULL, 'a', 0, 2), (2, NULL, 'b', 1, 1);
ALTER TABLE shop.shelves ADD CHECK (place > 0) NOT VALID, REPLICA IDENTITY FULL;
CREATE INDEX ON shop.shelves (label varchar_pattern_ops) INCLUDE (place);
CREATE INDEX ON shop.shelves USING hash (token);
CREATE MATERIALIZED VIEW shop.labels AS SELECT label, count(*) FROM shop.shelves GROUP BY label;
CREATE UNIQUE INDEX ON shop.labels (label);
CREATE MATERIALIZED VIEW shop.first_label AS SELECT min(label) FROM shop.labels;

CREATE EXTENSION hstore;
CREATE SCHEMA extensions;
CREATE EXTENSION citext WITH SCHEMA extensions;
CREATE EXTENSION pg_trgm WITH SCHEMA extensions;
CREATE EXTENSION pgcrypto;
CREATE TABLE articles (
  title text COLLATE "de-x-icu", author extensions.citext UNIQUE DEFAULT 'Anon', labels hstore DEFAULT '', facts jsonb CHECK (facts @? '$.price'),
  words tsvector GENERATED ALWAYS AS (setweight(to_tsvector('english', title), 'A')) STORED, hash bytea DEFAULT digest('', 'sha1'),
  grid integer[][], host inet, net cidr, card macaddr, flags bit(3) DEFAULT B'101', mask varbit, due timetz, query tsquery, path jsonpath,
  language regconfig DEFAULT 'german'
);
CREATE INDEX ON articles USING gin (words);
CREATE INDEX ON articles USING gin (to_tsvector('german', title));
CREATE INDEX ON articles USING gin (facts jsonb_path_ops, grid) WHERE host IS NOT NULL;
CREATE INDEX ON articles USING gin (title extensions.gin_trgm_ops);
CREATE INDEX ON articles USING gist (labels);
CREATE INDEX ON articles USING gist (words tsvector_ops (siglen = 32));
CREATE INDEX ON articles (title COLLATE "C", (facts ->> 'price'));
INSERT INTO articles VALUES ('Äpfel and pears', 'Ada', 'a=>1, "b c"=>NULL', '{"price": 19.90}', DEFAULT, DEFAULT,
  '{{1,2},{3,NULL}}', '::1', '10/8', '08002b010203', DEFAULT, '1', '10:00+02', 'a <-> b:*', '$.a ? (@ > 1.0)');


CREATE COLLATION shop.natural_sort (provider = icu, locale = 'und-u-kn-true');
CREATE COLLATION bytewise (locale = 'C');
COMMENT ON COLLATION bytewise IS 'By code points';
CREATE TABLE devices (name text COLLATE shop.natural_sort CHECK (name COLLATE bytewise > ''), address inet);
CREATE INDEX ON devices (name COLLATE bytewise);
CREATE INDEX ON devices USING gist (address inet_ops);
