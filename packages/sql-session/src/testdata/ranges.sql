-- Range types in tables. The operators are tried on all pairs of ranges with a few bounds.
CREATE TABLE r AS SELECT DISTINCT numrange(l, u, b) AS n, int4range(l, u, b) AS i FROM (VALUES (NULL), (1), (2)) ls (l), (VALUES (NULL), (2), (3)) us (u), unnest('{[],[),(],()}'::text[]) b;
--> SELECT 23
CREATE FUNCTION digest(t text) RETURNS text RETURN left(md5(t), 12);
--> CREATE FUNCTION
SELECT string_agg(n::text, ' ' ORDER BY n), string_agg(DISTINCT i::text, ' '), count(DISTINCT i) FROM r;
--> SELECT 1 (string_agg 25, string_agg 25, count 20)
--> ["empty (,2) (,2] (,3) (,3] (,) [1,2) [1,2] [1,3) [1,3] [1,) (1,2) (1,2] (1,3) (1,3] (1,) [2,2] [2,3) [2,3] [2,) (2,3) (2,3] (2,)","(,) (,2) (,3) (,4) [1,) [1,2) [1,3) [1,4) [2,) [2,3) [2,4) [3,) [3,4) empty","14"]
SELECT a.n, digest(string_agg(concat(a.n && b.n, a.n @> b.n, a.n <@ b.n, a.n << b.n, a.n >> b.n, a.n &< b.n, a.n &> b.n, a.n -|- b.n, a.n < b.n, a.n * b.n, range_merge(a.n, b.n)), '' ORDER BY b.n, b.i)) FROM r a, r b GROUP BY 1;
--> SELECT 23 (n 3906, digest 25)
--> ["(,)","e1216c30ac53"]
--> ["(,2)","6e20750124c0"]
--> ["(,2]","cf3ba163cccf"]
--> ["(,3)","d83bb873dc2d"]
--> ["(,3]","ee02534f1a3e"]
--> ["(1,)","4cbd6107da5f"]
--> ["(1,2)","610a6d21e3ce"]
--> ["(1,2]","447f93007c27"]
--> ["(1,3)","a013c64ccc66"]
--> ["(1,3]","0ae970fadfb8"]
--> ["(2,)","2b4c0d2c125b"]
--> ["(2,3)","2d9729c9328a"]
--> ["(2,3]","750c7d91a320"]
--> ["[1,)","4722a967d426"]
--> ["[1,2)","689d0f4fde3e"]
--> ["[1,2]","e395cce8a490"]
--> ["[1,3)","b37dbb57624a"]
--> ["[1,3]","c01989fd8cf1"]
--> ["[2,)","337381f21546"]
--> ["[2,2]","a20b14d27cb2"]
--> ["[2,3)","adcb087cb8a7"]
--> ["[2,3]","9710997bf693"]
--> ["empty","3321a57172d1"]
SELECT a.i, digest(string_agg(concat(a.i && b.i, a.i @> b.i, a.i << b.i, a.i &< b.i, a.i -|- b.i, a.i * b.i), '' ORDER BY b.i)) FROM r a, r b GROUP BY 1;
--> SELECT 14 (i 3904, digest 25)
--> ["(,)","0a839ea4adf1"]
--> ["(,2)","8a188950a9c3"]
--> ["(,3)","d78912f70b49"]
--> ["(,4)","38ae28dd68a1"]
--> ["[1,)","eed87726d024"]
--> ["[1,2)","5aedf90379a6"]
--> ["[1,3)","f50c7ac0a1a0"]
--> ["[1,4)","2d1c48c027d0"]
--> ["[2,)","6aa52897afd4"]
--> ["[2,3)","b6afb627c64d"]
--> ["[2,4)","2be4130c6a85"]
--> ["[3,)","f54a530a1efa"]
--> ["[3,4)","67023762c4ac"]
--> ["empty","bbceaac7be82"]
SELECT digest(string_agg(concat(a.n + b.n, a.i + b.i), '' ORDER BY a.n, b.n)) FROM r a, r b WHERE a.n && b.n OR a.n -|- b.n OR isempty(a.n);
--> SELECT 1 (digest 25)
--> ["e3942afda924"]
SELECT digest(string_agg(concat(a.n - b.n, a.i - b.i), '' ORDER BY a.n, b.n)) FROM r a, r b WHERE a.n &< b.n OR a.n &> b.n OR isempty(b.n);
--> SELECT 1 (digest 25)
--> ["a1e366565782"]
SELECT int4range(1, 2) + int4range(3, 4);
--> ERROR 22000
SELECT numrange(1, 4) - numrange(2, 3);
--> ERROR 22000
SELECT range_intersect_agg(n) FROM r WHERE n @> 2.0;
--> SELECT 1 (range_intersect_agg 3906)
--> ["[2,2]"]
CREATE DOMAIN stay AS daterange CHECK (NOT isempty(VALUE));
--> CREATE DOMAIN
CREATE TABLE bookings (id int PRIMARY KEY, room int, during tstzrange NOT NULL DEFAULT '[2026-01-01,)' CHECK (NOT lower_inf(during)), days stay, price numrange UNIQUE, slots int4range[],
  starts timestamptz GENERATED ALWAYS AS (lower(during)) STORED);
--> CREATE TABLE
CREATE INDEX ON bookings USING gist (during);
--> CREATE INDEX
CREATE INDEX ON bookings (upper(during)) WHERE during && '[2026-01-01 00:00Z,)';
--> CREATE INDEX
SELECT indexdef FROM pg_indexes WHERE tablename = 'bookings';
--> SELECT 4 (indexdef 25)
--> ["CREATE INDEX bookings_during_idx ON public.bookings USING gist (during)"]
--> ["CREATE INDEX bookings_upper_idx ON public.bookings USING btree (upper(during)) WHERE (during && '[\"2026-01-01 00:00:00+00\",)'::tstzrange)"]
--> ["CREATE UNIQUE INDEX bookings_pkey ON public.bookings USING btree (id)"]
--> ["CREATE UNIQUE INDEX bookings_price_key ON public.bookings USING btree (price)"]
SELECT column_name, data_type, udt_name, column_default FROM information_schema.columns WHERE table_name = 'bookings';
--> SELECT 7 (column_name 19, data_type 1043, udt_name 19, column_default 1043)
--> ["days","daterange","daterange",null]
--> ["during","tstzrange","tstzrange","'[\"2026-01-01 00:00:00+00\",)'::tstzrange"]
--> ["id","integer","int4",null]
--> ["price","numrange","numrange",null]
--> ["room","integer","int4",null]
--> ["slots","ARRAY","_int4range",null]
--> ["starts","timestamp with time zone","timestamptz",null]
SET timezone = 'Asia/Tokyo';
--> SET
INSERT INTO bookings (id, room, price, slots) VALUES (1, 1, '[1.0,2)', ARRAY[int4range(1, 2), 'empty']) RETURNING *;
--> INSERT 0 1 (id 23, room 23, during 3910, days 3912, price 3906, slots 3905, starts 1184)
--> ["1","1","[\"2026-01-01 09:00:00+09\",)",null,"[1.0,2)","{\"[1,2)\",empty}","2026-01-01 09:00:00+09"]
INSERT INTO bookings (id, room, during, days) VALUES (2, 1, $1, $2) RETURNING during, days \bind ["[2026-03-01 10:00,2026-03-01 11:00)", "[2026-03-01,2026-03-02]"];
--> INSERT 0 1 (during 3910, days 3912)
--> ["[\"2026-03-01 10:00:00+09\",\"2026-03-01 11:00:00+09\")","[2026-03-01,2026-03-03)"]
INSERT INTO bookings (id, price) VALUES (3, '[1,2.0)');
--> ERROR 23505: duplicate key value violates unique constraint "bookings_price_key"
INSERT INTO bookings (id, during) VALUES (3, '(,)');
--> ERROR 23514: new row for relation "bookings" violates check constraint "bookings_during_check"
INSERT INTO bookings (id, days) VALUES (3, 'empty');
--> ERROR 23514: value for domain stay violates check constraint "stay_check"
SELECT id FROM bookings WHERE during && tstzrange($1, $2) AND room = 1 \bind ["2026-03-01 11:00", null];
--> SELECT 1 (id 23)
--> ["1"]
SELECT id FROM bookings WHERE during = '[2026-03-01 01:00Z,2026-03-01 02:00Z)' OR '[1,2)' = ANY (slots);
--> SELECT 2 (id 23)
--> ["1"]
--> ["2"]
SELECT id, slots[1], (SELECT array_agg(lower(s)) FROM unnest(slots) s), to_jsonb(b) -> 'during' FROM bookings b ORDER BY during DESC;
--> SELECT 2 (id 23, slots 3904, array_agg 1007, ?column? 3802)
--> ["2",null,null,"\"[\\\"2026-03-01 10:00:00+09\\\",\\\"2026-03-01 11:00:00+09\\\")\""]
--> ["1","[1,2)","{1,NULL}","\"[\\\"2026-01-01 09:00:00+09\\\",)\""]
UPDATE bookings SET during = during * '(,2026-03-01 10:30]' RETURNING during, upper(during) - lower(during);
--> UPDATE 2 (during 3910, ?column? 1186)
--> ["[\"2026-01-01 09:00:00+09\",\"2026-03-01 10:30:00+09\"]","59 days 01:30:00"]
--> ["[\"2026-03-01 10:00:00+09\",\"2026-03-01 10:30:00+09\"]","00:30:00"]
SELECT '[now,)'::tstzrange = tstzrange(now(), NULL);
--> SELECT 1 (?column? 16)
--> ["t"]
ALTER TABLE bookings ALTER price TYPE text;
--> ALTER TABLE
ALTER TABLE bookings ALTER price TYPE numrange USING price::numrange;
--> ALTER TABLE
SELECT price FROM bookings;
--> SELECT 2 (price 3906)
--> ["[1.0,2)"]
--> [null]
