-- Exclusion constraints.
CREATE EXTENSION btree_gist;
--> CREATE EXTENSION
CREATE TABLE bookings (id int PRIMARY KEY, room int, during int4range, cancelled bool DEFAULT false, EXCLUDE USING gist (during WITH &&, room WITH =) WHERE (NOT cancelled));
--> CREATE TABLE
INSERT INTO bookings VALUES (1, 1, '[10,20)'), (2, 1, '[20,30)'), (3, 2, '(,)'), (4, NULL, '[1,2)'), (5, NULL, '[1,2)'), (6, 1, NULL), (7, 1, 'empty'), (8, 1, 'empty'), (9, 1, '[50,)');
--> INSERT 0 9
INSERT INTO bookings VALUES (10, 1, '[15,16)');
--> ERROR 23P01: conflicting key value violates exclusion constraint "bookings_during_room_excl"
INSERT INTO bookings VALUES (10, 1, '(,10]');
--> ERROR 23P01: conflicting key value violates exclusion constraint "bookings_during_room_excl"
INSERT INTO bookings VALUES (10, 1, '[20,30)');
--> ERROR 23P01: conflicting key value violates exclusion constraint "bookings_during_room_excl"
INSERT INTO bookings VALUES (10, 1, '[900,901)');
--> ERROR 23P01: conflicting key value violates exclusion constraint "bookings_during_room_excl"
INSERT INTO bookings VALUES (10, 2, '[1,2)');
--> ERROR 23P01: conflicting key value violates exclusion constraint "bookings_during_room_excl"
INSERT INTO bookings VALUES (10, 3, '[1,100)'), (11, 3, '[2,3)'), (12, 3, '[50,60)');
--> ERROR 23P01: conflicting key value violates exclusion constraint "bookings_during_room_excl"
INSERT INTO bookings VALUES (10, 1, '[0,100)', true), (11, 1, '[30,50)', false);
--> INSERT 0 2
UPDATE bookings SET cancelled = false WHERE id = 10;
--> ERROR 23P01: conflicting key value violates exclusion constraint "bookings_during_room_excl"
UPDATE bookings SET during = '[10,21)' WHERE id = 1;
--> ERROR 23P01: conflicting key value violates exclusion constraint "bookings_during_room_excl"
UPDATE bookings SET during = '[5,19)', id = 100 WHERE id = 1;
--> UPDATE 1
UPDATE bookings SET room = 1 WHERE id = 3;
--> ERROR 23P01: conflicting key value violates exclusion constraint "bookings_during_room_excl"
INSERT INTO bookings VALUES (20, 1, '[19,20)'), (21, 1, '[19,20)'), (22, 1, '[0,6)'), (23, 1, '[0,5)'), (24, 1, 'empty'), (25, 1, '[60,61)'), (2, 9, '[1,2)'), (26, 1, NULL), (27, 2, '[1,)') ON CONFLICT DO NOTHING RETURNING id;
--> INSERT 0 4 (id 23)
--> ["20"]
--> ["23"]
--> ["24"]
--> ["26"]
INSERT INTO bookings VALUES (30, 1, '[0,9)', true), (31, 1, '[0,9)', false) ON CONFLICT ON CONSTRAINT bookings_during_room_excl DO NOTHING RETURNING id;
--> INSERT 0 1 (id 23)
--> ["30"]
INSERT INTO bookings VALUES (31, 1, '[0,9)') ON CONFLICT ON CONSTRAINT bookings_during_room_excl DO UPDATE SET room = 5;
--> ERROR 42809
INSERT INTO bookings VALUES (31, 1, '[0,9)') ON CONFLICT (during, room) WHERE NOT cancelled DO NOTHING;
--> ERROR 42P10
INSERT INTO bookings VALUES (31, 1, '[0,9)') ON CONFLICT (id) DO NOTHING;
--> ERROR 23P01: conflicting key value violates exclusion constraint "bookings_during_room_excl"
INSERT INTO bookings VALUES (2, 1, '[0,9)') ON CONFLICT (id) DO UPDATE SET during = excluded.during;
--> ERROR 23P01: conflicting key value violates exclusion constraint "bookings_during_room_excl"
SELECT id FROM bookings WHERE room = 1 AND NOT cancelled AND during && '[0,25)';
--> SELECT 4 (id 23)
--> ["100"]
--> ["2"]
--> ["20"]
--> ["23"]
-- Definitions.
CREATE TABLE copied (LIKE bookings INCLUDING ALL);
--> CREATE TABLE
ALTER TABLE copied RENAME during TO slot;
--> ALTER TABLE
ALTER TABLE copied RENAME CONSTRAINT copied_during_room_excl TO renamed;
--> ALTER TABLE
INSERT INTO copied VALUES (1, 1, '[1,3)'), (2, 1, '[2,4)');
--> ERROR 23P01: conflicting key value violates exclusion constraint "renamed"
DROP INDEX renamed;
--> ERROR 2BP01
ALTER TABLE copied DROP room;
--> ALTER TABLE
INSERT INTO copied VALUES (1, '[1,3)'), (2, '[2,4)');
--> INSERT 0 2
ALTER TABLE copied ADD EXCLUDE USING gist (slot WITH &&);
--> ERROR 23P01
ALTER TABLE copied ADD EXCLUDE USING btree ((id * 0) WITH =);
--> ERROR 23P01
ALTER TABLE copied ADD CONSTRAINT one_cancelled EXCLUDE (cancelled WITH =) INCLUDE (id) WITH (fillfactor = 90) WHERE (cancelled);
--> ALTER TABLE
UPDATE copied SET cancelled = true;
--> ERROR 23P01: conflicting key value violates exclusion constraint "one_cancelled"
UPDATE copied SET cancelled = true WHERE id = 1;
--> UPDATE 1
ALTER TABLE copied ADD EXCLUDE (slot WITH &&);
--> ERROR 42809
ALTER TABLE copied ADD EXCLUDE USING gist (id WITH &&);
--> ERROR 42883
CREATE TABLE parted (id int, EXCLUDE (id WITH =)) PARTITION BY LIST (id);
--> ERROR 0A000
CREATE TABLE prices (item text, low numeric, high numeric, EXCLUDE USING gist (lower(item) WITH =, numrange(low, high, '[]') WITH &&));
--> CREATE TABLE
INSERT INTO prices VALUES ('a', 1, 1.2), ('A', 1.4, 2.0);
--> INSERT 0 2
INSERT INTO prices VALUES ('a', 2, 3);
--> ERROR 23P01: conflicting key value violates exclusion constraint "prices_lower_numrange_excl"
INSERT INTO prices VALUES ('b', 3, 2);
--> ERROR 22000
ALTER TABLE prices ALTER low TYPE numeric(5, 0);
--> ERROR 23P01
CREATE TABLE stays (id int, days daterange, EXCLUDE USING gist (days WITH &&) DEFERRABLE INITIALLY DEFERRED);
--> CREATE TABLE
SELECT conname, contype, condeferred, conkey, conindid::regclass, ARRAY(SELECT oprname FROM unnest(conexclop) WITH ORDINALITY u (o, n) JOIN pg_operator ON oid = o ORDER BY n), pg_get_constraintdef(oid), pg_get_constraintdef(oid, true) FROM pg_constraint WHERE contype = 'x';
--> SELECT 4 (conname 19, contype 18, condeferred 16, conkey 1005, conindid 2205, array 1003, pg_get_constraintdef 25, pg_get_constraintdef 25)
--> ["bookings_during_room_excl","x","f","{3,2}","bookings_during_room_excl","{&&,=}","EXCLUDE USING gist (during WITH &&, room WITH =) WHERE ((NOT cancelled))","EXCLUDE USING gist (during WITH &&, room WITH =) WHERE (NOT cancelled)"]
--> ["one_cancelled","x","f","{4}","one_cancelled","{=}","EXCLUDE USING btree (cancelled WITH =) INCLUDE (id) WITH (fillfactor='90') WHERE (cancelled)","EXCLUDE USING btree (cancelled WITH =) INCLUDE (id) WITH (fillfactor='90') WHERE (cancelled)"]
--> ["prices_lower_numrange_excl","x","f","{0,0}","prices_lower_numrange_excl","{=,&&}","EXCLUDE USING gist (lower(item) WITH =, numrange(low, high, '[]'::text) WITH &&)","EXCLUDE USING gist (lower(item) WITH =, numrange(low, high, '[]'::text) WITH &&)"]
--> ["stays_days_excl","x","t","{2}","stays_days_excl","{&&}","EXCLUDE USING gist (days WITH &&) DEFERRABLE INITIALLY DEFERRED","EXCLUDE USING gist (days WITH &&) DEFERRABLE INITIALLY DEFERRED"]
SELECT pg_get_indexdef(indexrelid), indisunique, indimmediate FROM pg_index WHERE indisexclusion;
--> SELECT 4 (pg_get_indexdef 25, indisunique 16, indimmediate 16)
--> ["CREATE INDEX bookings_during_room_excl ON public.bookings USING gist (during, room) WHERE (NOT cancelled)","f","t"]
--> ["CREATE INDEX one_cancelled ON public.copied USING btree (cancelled) INCLUDE (id) WITH (fillfactor='90') WHERE cancelled","f","t"]
--> ["CREATE INDEX prices_lower_numrange_excl ON public.prices USING gist (lower(item), numrange(low, high, '[]'::text))","f","t"]
--> ["CREATE INDEX stays_days_excl ON public.stays USING gist (days)","f","f"]
SELECT constraint_name FROM information_schema.table_constraints WHERE table_name = 'prices';
--> SELECT 0 (constraint_name 19)
CREATE FUNCTION span(n int) RETURNS int4range IMMUTABLE RETURN int4range(n, n + 1);
--> CREATE FUNCTION
CREATE TABLE spans (n int);
--> CREATE TABLE
BEGIN;
--> BEGIN
INSERT INTO spans VALUES (1), (2);
--> INSERT 0 2
ALTER TABLE spans ADD EXCLUDE USING gist (span(n) WITH &&);
--> ALTER TABLE
INSERT INTO spans VALUES (3);
--> INSERT 0 1
SAVEPOINT s;
--> SAVEPOINT
INSERT INTO spans VALUES (1);
--> ERROR 23P01: conflicting key value violates exclusion constraint "spans_span_excl"
ROLLBACK TO s;
--> ROLLBACK
COMMIT;
--> COMMIT
DROP FUNCTION span;
--> ERROR 2BP01
ALTER TABLE spans DROP CONSTRAINT spans_span_excl;
--> ALTER TABLE
INSERT INTO spans VALUES (1);
--> INSERT 0 1
-- A deferred constraint can be violated until the commit.
INSERT INTO stays VALUES (1, '[2026-01-01,2026-12-01)');
--> INSERT 0 1
BEGIN;
--> BEGIN
INSERT INTO stays VALUES (2, '[2026-01-02,2026-01-03)');
--> INSERT 0 1
UPDATE stays SET days = '[2026-02-01,2026-12-01)' WHERE id = 1;
--> UPDATE 1
COMMIT;
--> COMMIT
-- The third row is no neighbour of the first until the second is gone.
BEGIN;
--> BEGIN
INSERT INTO stays VALUES (3, '[2026-03-01,2026-03-02)');
--> INSERT 0 1
INSERT INTO stays VALUES (4, '[2026-06-01,2026-06-02)');
--> INSERT 0 1
DELETE FROM stays WHERE id = 3;
--> DELETE 1
COMMIT;
--> ERROR 23P01: conflicting key value violates exclusion constraint "stays_days_excl"
BEGIN;
--> BEGIN
INSERT INTO stays VALUES (3, '[2026-03-01,2026-03-02)');
--> INSERT 0 1
SET CONSTRAINTS stays_days_excl IMMEDIATE;
--> ERROR 23P01: conflicting key value violates exclusion constraint "stays_days_excl"
ROLLBACK;
--> ROLLBACK
INSERT INTO stays VALUES (3, '[2026-03-01,2026-03-02)') ON CONFLICT DO NOTHING;
--> ERROR 55000
SELECT * FROM stays;
--> SELECT 2 (id 23, days 3912)
--> ["1","[2026-02-01,2026-12-01)"]
--> ["2","[2026-01-02,2026-01-03)"]
