// What a fixture holds. A new kind of object or model does not compile until it is listed here.
import type { ObjectKind } from '@themisdb/catalog';
import type { Model } from '@themisdb/protocol';

export const password = 'only for this fixture';

const objects: Readonly<Record<ObjectKind, string>> = {
  schema: `CREATE SCHEMA shop; COMMENT ON SCHEMA shop IS 'a comment';
    CREATE EXTENSION hstore; CREATE EXTENSION citext; CREATE EXTENSION pg_trgm; CREATE EXTENSION btree_gist`,
  enum: "CREATE TYPE shop.state AS ENUM ('open', 'paid')",
  composite: 'CREATE TYPE shop.address AS (city text, zip int)',
  domain: 'CREATE DOMAIN shop.price AS numeric(8, 2) CHECK (VALUE >= 0)',
  collation: "CREATE COLLATION shop.by_number (provider = icu, locale = 'und-u-kn-true')",
  sequence: 'CREATE SEQUENCE shop.tickets START 100 INCREMENT 5',
  function: `CREATE FUNCTION shop.plus(a int, b int) RETURNS int IMMUTABLE RETURN a + b;
    CREATE AGGREGATE shop.total(int) (sfunc = shop.plus, stype = int, initcond = 0);
    CREATE PROCEDURE shop.twice(INOUT n int) LANGUAGE plpgsql AS $$BEGIN n := 2 * n; END$$;
    CREATE FUNCTION shop.shout() RETURNS trigger LANGUAGE plpgsql AS $$BEGIN NEW.note := upper(NEW.note); RETURN NEW; END$$`,
  table: `CREATE TABLE shop.customers (id serial PRIMARY KEY, name text COLLATE shop.by_number UNIQUE, address shop.address, old int);
    INSERT INTO shop.customers (name, address) VALUES ('ann', '(Bonn,53111)'), ('c10', NULL), ('c9', NULL);
    CREATE TABLE shop.orders (
      customer int REFERENCES shop.customers ON DELETE CASCADE, id int GENERATED ALWAYS AS IDENTITY,
      state shop.state DEFAULT 'open', price shop.price CHECK (price < 1000), note text, ticket int DEFAULT nextval('shop.tickets'),
      doubled numeric GENERATED ALWAYS AS (2 * price) STORED, PRIMARY KEY (customer, id)) WITH (shard_key = customer);
    INSERT INTO shop.orders (customer, price, note) SELECT 1 + n % 3, n * 1.5, 'note ' || n FROM generate_series(1, 60) n;
    CREATE INDEX ON shop.orders (ticket) WITH (global = true);
    CREATE INDEX ON shop.orders (shop.plus(id, 1)) WHERE state = 'open';
    CREATE INDEX ON shop.orders USING gin (note gin_trgm_ops);
    CREATE TRIGGER shout BEFORE INSERT ON shop.orders FOR EACH ROW EXECUTE FUNCTION shop.shout();
    CREATE TABLE visits (day date) PARTITION BY RANGE (day);
    CREATE TABLE visits_old PARTITION OF visits FOR VALUES FROM (MINVALUE) TO ('2020-01-01');
    CREATE TABLE visits_new PARTITION OF visits DEFAULT;
    INSERT INTO visits VALUES ('2019-05-01'), ('2021-05-01');
    CREATE TABLE bookings (room int, during daterange, EXCLUDE USING gist (room WITH =, during WITH &&));
    INSERT INTO bookings SELECT n % 3, daterange(date '2020-01-01' + n, date '2020-01-03' + n) FROM generate_series(1, 60) n;
    CREATE TABLE patients (id int PRIMARY KEY, email text UNIQUE) WITH (encryption = '{"fields": {"email": ["equality"]}}');
    INSERT INTO patients VALUES (1, 'ann@example.org')`,
  view: 'CREATE VIEW shop.totals AS SELECT name, shop.total(o.id) FROM shop.customers c JOIN shop.orders o ON customer = c.id GROUP BY name',
  'materialized view':
    'CREATE MATERIALIZED VIEW shop.revenue AS SELECT sum(price) FROM shop.orders',
};

const models: Readonly<Record<Model, string>> = {
  relational: `CREATE TABLE every_type AS SELECT true::bool, 1::int2, 2::int4, 9007199254740993::int8, 1234567890123456789.50::numeric,
    0.5::float4, 'NaN'::float8, 'ä😀'::text, 'a'::varchar(3), 'a'::char(3), '\\x00ff'::bytea, 'a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11'::uuid,
    '0044-03-15 BC'::date, '12:00'::time, '12:00+05:30'::timetz, 'infinity'::timestamp, '2020-01-01 00:00:00.000001Z'::timestamptz,
    '1 year -2 days'::interval, '{"a":  1}'::json, '{"a": 19.90}'::jsonb, '$.a'::jsonpath, '101'::varbit, '::1'::inet, '10/8'::cidr,
    '08002b010203'::macaddr, 'a:1B'::tsvector, 'a & b'::tsquery, 'a=>b'::hstore, 'Ab'::citext, '[1,2]'::vector(2), ARRAY[[1, NULL]],
    '[0.5,2]'::halfvec(2), '(1,2)'::point, '(1,5]'::int4range, 'empty'::int8range, '(,1.50]'::numrange, '[2020-01-01 00:00Z,)'::tstzrange;
    CREATE TABLE shapes (id int PRIMARY KEY, shape geometry);
    INSERT INTO shapes VALUES (1, 'POINT(1 2)'), (2, 'SRID=4326;POINT(3 4)');
    CREATE TABLE places (id int PRIMARY KEY, body text, location geography(Point, 4326), expires timestamptz);
    CREATE INDEX ON places USING gin (to_tsvector('english', body));
    CREATE INDEX ON places USING gist (location);
    CREATE INDEX ON places USING ttl (expires) WITH (expire_after = '1 day');
    INSERT INTO places SELECT n, 'walking route' || n % 20, ST_MakePoint(n, 50), '2999-01-01' FROM generate_series(1, 60) n`,
  document: `CREATE TABLE people (name text NOT NULL) USING document;
    INSERT INTO people (_key, name, tags) VALUES ('ada', 'Ada', '["a", {"b": null}]'::jsonb), ('bob', 'Bob', '[]'::jsonb);
    CREATE INDEX ON people USING gin (doc)`,
  graph: `CREATE TABLE knows () USING edge WITH (graphs = 'social: people -> people');
    INSERT INTO knows (_from, _to) VALUES ('people/ada', 'people/bob')`,
  vector: `CREATE TABLE notes (embedding vector(3)) USING vector WITH (metric = l2);
    INSERT INTO notes (_key, embedding) SELECT 'n' || n, ARRAY[n, n % 7, 1]::vector FROM generate_series(1, 60) n`,
  timeseries: `CREATE TABLE cpu () USING timeseries;
    INSERT INTO cpu (time, value, host) SELECT to_timestamp(1577836800 + 60 * n), n / 4.0, 'h' || n % 2 FROM generate_series(1, 300) n`,
};

/** These scripts run before the full backups. */
export const scripts: readonly string[] = [
  ...Object.values(objects),
  ...Object.values(models),
  `CREATE ROLE clerks; CREATE USER ann PASSWORD '${password}' IN ROLE clerks;
    GRANT USAGE ON SCHEMA shop TO clerks; GRANT SELECT (id, name) ON shop.customers TO clerks;
    ALTER DEFAULT PRIVILEGES IN SCHEMA shop GRANT SELECT ON TABLES TO clerks;
    ALTER TABLE shop.customers ENABLE ROW LEVEL SECURITY; CREATE POLICY own ON shop.customers USING (name = current_user);
    ALTER ROLE ann SET lock_timeout = '3s'`,
  'CREATE DATABASE tenant',
  'CREATE PUBLICATION sales FOR TABLE shop.orders',
  "SELECT pg_create_logical_replication_slot('reader', 'pgoutput')",
  "CREATE SUBSCRIPTION prices CONNECTION 'host=example.invalid' PUBLICATION prices WITH (connect = false)",
];

/** The definitions that SQL cannot make, by the path to which they are posted. */
export const posts: Readonly<Record<string, object>> = {
  '/analyzers': { name: 'lowered', type: 'norm', properties: { locale: 'en', case: 'lower' } },
  '/collections/people/indexes': {
    name: 'by_name',
    type: 'text',
    fields: ['name'],
    analyzer: 'lowered',
  },
  '/graphs': {
    name: 'friends',
    edgeDefinitions: [{ collection: 'knows', from: ['people'], to: ['people'] }],
  },
};

/** These changes are in the incremental backups, and in the tail of the folder's log. */
export const laterScripts: readonly string[] = [
  'ALTER TABLE shop.customers DROP old, ADD level int DEFAULT 3',
  "UPDATE shop.orders SET state = 'paid' WHERE id < 5; DELETE FROM shop.orders WHERE id > 55",
  "DELETE FROM places WHERE id = 27; UPDATE notes SET embedding = '[9,2,2]' WHERE _key = 'n50'",
  "INSERT INTO cpu (time, value, host) VALUES ('2020-01-01 00:00:30Z', 100, 'h0')",
  "INSERT INTO places SELECT n, 'path', ST_MakePoint(7, 50.1), '2999-01-01' FROM generate_series(61, 70) n",
];

/** Their results are stored with the fixture. The writes come last, and show that the rules still hold. */
export const checks: readonly string[] = [
  'SELECT t::text FROM every_type t',
  'SELECT _urn, * FROM shop.customers ORDER BY name',
  "SELECT count(*), md5(string_agg(o::text, '' ORDER BY id)) FROM shop.orders o",
  'SELECT id FROM shop.orders WHERE ticket = 150',
  "SELECT id FROM shop.orders WHERE note LIKE '%te 42'",
  'SELECT * FROM shop.totals, shop.revenue ORDER BY name',
  'CALL shop.twice(21)',
  'SELECT tableoid::regclass::text, day FROM visits ORDER BY day',
  "SELECT room, during::text FROM bookings WHERE room = 1 AND during && '[2020-01-10,2020-01-15)' ORDER BY during",
  "SELECT * FROM patients WHERE email = 'ann@example.org'",
  "SELECT id FROM places WHERE to_tsvector('english', body) @@ to_tsquery('english', 'walks & route7') ORDER BY id",
  'SELECT ST_SRID(shape), ST_AsText(shape) FROM shapes ORDER BY id',
  'SELECT id FROM places WHERE ST_DWithin(location, ST_MakePoint(7, 50), 100000) ORDER BY id',
  `SELECT _urn, doc FROM people WHERE doc @> '{"tags": ["a"]}'`,
  `SELECT value FROM aql('FOR p IN people FILTER FULLTEXT(p.name, "BOB") RETURN TOKENS(p.name, "lowered")')`,
  "SELECT a.vertex->>'name' AS a, b.vertex->>'name' AS b FROM traverse('social', 'people/ada') a, traverse('friends', 'people/ada') b",
  "SELECT _key FROM notes ORDER BY embedding <-> '[9,2,1]' LIMIT 2",
  'SELECT host, count(*), sum(value), min(time) FROM cpu GROUP BY host ORDER BY host',
  "SELECT string_agg(indexname, ' ' ORDER BY indexname) FROM pg_indexes",
  "SELECT obj_description('shop'::regnamespace), defaclacl::text FROM pg_default_acl",
  "SELECT datname, pubname, tablename FROM pg_database, pg_publication_tables WHERE datname = 'tenant'",
  "SELECT rolconfig FROM pg_roles WHERE rolname = 'ann'",
  'SET LOCAL ROLE ann; SELECT name FROM shop.customers',
  'SET LOCAL ROLE ann; SELECT address FROM shop.customers',
  "INSERT INTO shop.orders (customer, price, note) VALUES (1, 2, 'new') RETURNING id > 60 AND ticket >= 400 AS is_new, state, note, doubled",
  'INSERT INTO shop.orders (customer) VALUES (99)',
  'INSERT INTO shop.orders (customer, price) VALUES (1, -1)',
  'INSERT INTO shop.orders (customer, price) VALUES (1, 1000)',
  "INSERT INTO patients VALUES (2, 'ann@example.org')",
  "INSERT INTO bookings VALUES (1, '[2020-01-03,2020-01-04)')",
  'INSERT INTO people (age) VALUES (1)',
  'DROP TYPE shop.state',
  'DELETE FROM shop.customers WHERE id = 2; SELECT count(*) FROM shop.orders',
];

/** The builds of earlier data formats cannot store these. The erasure follows the full backups. */
export const sinceFormat11 = {
  scripts: [
    `CREATE TABLE members (id int PRIMARY KEY, ward int, phone text, story text, embedding vector(3), home geography(Point, 4326))
      WITH (audit = on, encryption = '{"fields": {"story": [], "embedding": [], "home": []}}')`,
    `INSERT INTO members SELECT n, n % 3, 'phone ' || n, 'walking route' || n % 20, ARRAY[n, n % 7, 1]::vector, ST_MakePoint(n, 50)
      FROM generate_series(1, 60) n`,
    `CREATE INDEX ON members USING gin (to_tsvector('english', story));
      CREATE INDEX ON members USING hnsw (embedding vector_l2_ops);
      CREATE INDEX ON members USING gist (home)`,
    `ALTER TABLE members SET (encryption = '{"fields": {"phone": []}}')`,
    `CREATE TABLE vitals () USING timeseries WITH (refers_to = 'member -> members', encryption = '{"fields": {"value": []}}')`,
    'INSERT INTO vitals (time, value, member) SELECT to_timestamp(1577836800 + 60 * n), n / 4.0, (1 + n % 3)::text FROM generate_series(1, 300) n',
    `CREATE TABLE events (id int PRIMARY KEY) WITH (placement = divided); INSERT INTO events SELECT generate_series(1, 60);
      CREATE TABLE shifts (ward int, id int, PRIMARY KEY (ward, id)); INSERT INTO shifts SELECT n % 3, n FROM generate_series(1, 60) n`,
    'ALTER TABLE shifts SET (shard_key = ward)',
    'GRANT HISTORY ON events TO clerks',
    "ALTER DATABASE tenant disk_limit '1GB' CONNECTION LIMIT 20 request_limit 500 runtime_limit '30s'",
  ],
  erasure: { collection: 'members', key: '2' },
  checks: [
    "SELECT id, phone FROM members WHERE to_tsvector('english', story) @@ to_tsquery('english', 'walks & route2') ORDER BY id",
    "SELECT id FROM members ORDER BY embedding <-> '[9,2,1]' LIMIT 2",
    'SELECT id FROM members WHERE ST_DWithin(home, ST_MakePoint(2, 50), 100000) ORDER BY id',
    'SELECT member, count(*), sum(value) FROM vitals GROUP BY member ORDER BY member',
    'SELECT (SELECT count(*) FROM events) AS events, count(*) FROM shifts WHERE ward = 1',
    "SELECT relname, reloptions, relacl::text FROM pg_class WHERE relname IN ('members', 'vitals', 'events', 'shifts') ORDER BY 1",
    "SELECT datconnlimit FROM pg_database WHERE datname = 'tenant'",
  ],
} as const;

/** Backups leave these objects out. */
export const folderChecks: readonly string[] = [
  'SELECT slot_name, subname FROM pg_replication_slots, pg_subscription',
];

/** It runs in a co-located namespace. */
export const tenantScript = `CREATE TABLE invoices (id serial PRIMARY KEY, number text UNIQUE);
  INSERT INTO invoices (number) SELECT 'R' || n FROM generate_series(1, 30) n`;

export const tenantChecks: readonly string[] = [
  "SELECT _urn, id FROM invoices WHERE number = 'R7'",
  "INSERT INTO invoices (number) VALUES ('R30')",
  // A co-located namespace refuses this.
  'CREATE TABLE lines (invoice int PRIMARY KEY) WITH (shard_key = invoice)',
];
