// SQL declares, writes and queries documents, graphs, places and time series.

import { restoreBackup, takeBackup } from '@themisdb/backup/testing';
import { testRootKeys, withDatabase, type TestDatabase } from '@themisdb/database/testing';
import { describe, expect, test } from 'vitest';
import { objectFrom } from '@themisdb/base';
import { byEffort, longTest } from '@themisdb/testing/effort';
import { TestConnection } from './testing/sql-connection.ts';
import { TestSql } from './testing/sql.ts';

/** Runs one statement for each line. Its outcome follows `→`, or a part of it follows `∋`. */
async function check({ open }: Pick<TestDatabase, 'open'>, script: string): Promise<void> {
  const sql = new TestConnection(open);
  for (const line of script.trim().split('\n')) {
    const [text, sign, expected] = line.trim().split(/ ([→∋]) ?/) as [string, string?, string?];
    if (sign === undefined) await sql.must(text);
    else if (sign === '∋') expect.soft(await sql.must(text), text).toContain(expected);
    else expect.soft(await sql.query(text), `${text} ${sql.lastMessage}`).toBe(expected);
  }
}

describe.each(byEffort([3], [1, 3]))('on %i shards', (shards) => {
  const run = (script: string, then?: (test: TestDatabase) => Promise<void>): Promise<void> =>
    withDatabase({ shards }, async (each) => {
      await check(each, script);
      await then?.(each);
    });

  test('a name reads and writes an attribute', () =>
    run(
      `
      CREATE TABLE f () USING document; CREATE TABLE a () USING document; CREATE TABLE t (delay int)
      INSERT INTO f (_key, origin, delay) VALUES ('1', 'SFO', 9), ('2', 'SFO', 100), ('3', 'LAX', 2.5), ('4', 'JFK', NULL)
      INSERT INTO a (origin, place, tags, open, since) VALUES ('SFO', '{"city": "SF"}'::jsonb, ARRAY['x', 'y'], true, date '2020-01-02')
      SELECT doc FROM f WHERE _key > '2' → {"delay": 2.5, "origin": "LAX"}, {"origin": "JFK"}
      SELECT origin, delay FROM f WHERE delay > 10 → SFO|100
      SELECT delay FROM f WHERE delay > '10' OR delay IN (2.5, 7) OR delay = '9' → 100, 2.5, 9
      SELECT string_agg(delay, ' ' ORDER BY delay), max(delay), sum(delay), count(delay) FROM f → 2.5 9 100|100|111.5|3
      SELECT lower(origin) AS o, round(avg(delay), 1) FROM f WHERE origin LIKE 'S%' GROUP BY o → sfo|54.5
      SELECT d * 2, coalesce(d, 0) FROM (SELECT delay AS d FROM f ORDER BY delay LIMIT 1) s → 5.0|2.5
      SELECT (place).city, place->>'city', tags[1], 'x' = ANY (tags), extract(year FROM since) FROM a WHERE open AND since < now() → SF|SF|"y"|t|2020
      SELECT DISTINCT origin, a.open FROM f LEFT JOIN a USING (origin) → JFK|, LAX|, SFO|true
      SELECT to_jsonb(s), jsonb_build_object(origin, delay) FROM (SELECT origin, delay FROM f WHERE delay = 9) s → {"delay": 9, "origin": "SFO"}|{"SFO": 9}
      SELECT origin FROM f, a → ERROR 42702
      SELECT FROM t WHERE delay IN (SELECT delay FROM f) → ERROR 42702
      SELECT sum(origin) FROM f → ERROR 22P02
      SELECT count(*) FROM f WHERE origin > 1 → 0
      UPDATE f SET delay = delay + 1, late = true WHERE delay = 9 RETURNING doc → {"late": true, "delay": 10, "origin": "SFO"}
      INSERT INTO t SELECT delay FROM f WHERE origin = 'LAX' RETURNING * → 3
      CREATE UNIQUE INDEX ON a (origin)
      INSERT INTO a (origin, n) VALUES ('SFO', 2) ON CONFLICT (origin) DO UPDATE SET n = excluded.n RETURNING n, open → 2|true
      CREATE INDEX ON f (delay); CREATE INDEX ON f (origin); INSERT INTO f (delay, origin) SELECT -n, 'o' || n FROM generate_series(1, 300) n
      EXPLAIN SELECT * FROM f WHERE delay > 50 ∋ f_delay_idx
      EXPLAIN SELECT * FROM f WHERE delay IN (1, 2.5) ∋ f_delay_idx
      EXPLAIN SELECT * FROM f WHERE origin IN ('SFO', 'LAX') ∋ f_origin_idx
      CREATE VIEW v AS SELECT origin FROM f WHERE delay > 50; CREATE TABLE c AS SELECT delay FROM f, v WHERE f.origin = v.origin; TABLE c → 10, 100
      SELECT pg_get_viewdef('v') ∋ WHERE f.delay > 50`,
      async ({ open }) => {
        const { rows } = await new TestSql(open).outcome(
          'SELECT delay FROM f WHERE delay > $1 AND origin = $2',
          ['20', 'SFO'],
        );
        expect(rows).toEqual([['100']]);
      },
    ));

  test('one transaction declares every model', () =>
    run(
      `
      BEGIN; CREATE TABLE p () USING document; CREATE TABLE e () USING edge WITH (graphs = 'gone: p -> p'); ROLLBACK
      SELECT * FROM traverse('gone', 'p/1') → ERROR 42P01
      BEGIN
      CREATE TABLE people (name text NOT NULL) USING document
      CREATE TABLE knows () USING edge WITH (graphs = 'social: people -> people')
      CREATE TABLE follows (_from text, _to text, since date, PRIMARY KEY (_from, _to)) WITH (graphs = 'social: people -> people')
      CREATE TABLE cpu () USING timeseries WITH (retention = '90 days')
      CREATE TABLE notes (embedding vector(2)) USING vector WITH (metric = l2)
      CREATE INDEX ON people USING ttl (seen) WITH (expire_after = '1 hour')
      INSERT INTO people (_key, name) VALUES ('a', 'Ada'), ('b', 'Bob'), ('c', 'Cy')
      INSERT INTO knows (_from, _to) VALUES ('people/a', 'people/b'); INSERT INTO follows VALUES ('people/b', 'people/c')
      COMMIT
      SELECT vertex->>'name' FROM traverse('social', 'people/a', 1, 2) → Bob, Cy
      INSERT INTO people (age) VALUES (1) → ERROR 23514
      INSERT INTO follows VALUES ('people/b', 'people/c') → ERROR 23505
      ALTER TABLE follows ADD note text; ALTER TABLE cpu SET (retention = '1 day')
      ALTER TABLE follows DROP _to → ERROR 0A000
      SELECT amname, reloptions FROM pg_class JOIN pg_am a ON a.oid = relam WHERE relname IN ('cpu', 'notes') → timeseries|{retention=P1D}, vector|{metric=l2}
      SELECT pg_get_indexdef('people_seen_idx'::regclass) ∋ WITH (expire_after='3600 seconds')
      CREATE TABLE x () USING edge WITH (graphs = 'g: people -> nobody') → ERROR 42P01
      CREATE TABLE x () USING document WITH (graphs = 'g: people -> people') → ERROR 22023
      CREATE TABLE x (n int DEFAULT 1) USING document → ERROR 0A000
      CREATE TABLE half (_from text)
      ALTER TABLE half ADD _to text → ERROR 0A000
      CREATE INDEX ON people USING ttl (seen) → ERROR 42P17
      CREATE SCHEMA s; CREATE TABLE s.d () USING document; CREATE INDEX ON s.d (n); INSERT INTO s.d (n) VALUES (1) RETURNING n → 1`,
      async (source) => {
        const restored = await restoreBackup(source.env, await takeBackup(source), { shards: 1 });
        await check(
          restored,
          `
          ALTER TABLE follows RESET (graphs); SELECT vertex->>'name' FROM traverse('social', 'people/a', 1, 2) → Bob
          DROP TABLE knows; SELECT * FROM traverse('social', 'people/a') → ERROR 42P01`,
        );
        await restored.open.close();
      },
    ));

  test('a table with two foreign keys is a graph', () =>
    run(`
      CREATE TABLE users (id int PRIMARY KEY); CREATE TABLE pages (url text PRIMARY KEY)
      CREATE TABLE marks (who int REFERENCES users, page text REFERENCES pages)
      INSERT INTO users VALUES (1), (2), (3); INSERT INTO pages VALUES ('a'), ('~b')
      INSERT INTO marks VALUES (1, 'a'), (1, '~b'), (1, NULL), (2, 'a'), (3, '~b')
      SELECT vertex->>'url' FROM traverse('marks', 'users/1') → a, ~b
      SELECT vertex->>'id' FROM traverse('marks', 'users/1', 2, 2, 'any') → 2, 3
      SELECT max(depth) FROM shortest_path('marks', 'users/2', 'users/3', 'any') → 4
      SELECT count(*) FROM traverse('marks', 'pages/1') → 0`));

  test('the functions of PostGIS', () =>
    run(`
      CREATE EXTENSION postgis; CREATE TABLE p (name text, at geography(Point, 4326)); CREATE INDEX ON p USING gist (at)
      INSERT INTO p VALUES ('a', 'POINT(0 0)'), ('b', ST_MakePoint(1, 0)), ('none', NULL)
      INSERT INTO p SELECT 'far', ST_Point(n / 10.0, 50, 4326) FROM generate_series(1, 300) n
      SELECT at, ST_AsText(at), ST_X(at::geometry), ST_AsGeoJSON(at) FROM p WHERE name = 'b' → 0101000020E6100000000000000000F03F0000000000000000|POINT(1 0)|1|{"type":"Point","coordinates":[1,0]}
      SELECT round(ST_Distance(at, 'POINT(0 0)')), round(at <-> 'POINT(0 0)') FROM p WHERE name IN ('b', 'none') → 111319|111195, |
      SELECT name FROM p WHERE ST_DWithin(at, ST_MakePoint(0, 0), 111300) → a
      SELECT name FROM p WHERE ST_DWithin(at, ST_MakePoint(0, 0), 111300, false) → a, b
      SELECT name FROM p WHERE name <> 'far' AND NOT ST_Intersects(at, ST_MakeEnvelope(0.5, -1, 2, 1, 4326)) → a
      EXPLAIN SELECT name FROM p WHERE ST_DWithin(at, ST_MakePoint(0, 0), 100) ∋ p_at_idx
      EXPLAIN SELECT name FROM p ORDER BY at <-> ST_MakePoint(2, 0) LIMIT 1 ∋ p_at_idx
      SELECT name FROM p ORDER BY at <-> ST_MakePoint(2, 0) LIMIT 1 → b
      SELECT ST_AsText('MULTIPOLYGON (((0 0, 1 0, 1 1, 0 0)))'::geometry::text::geometry) → MULTIPOLYGON(((0 0,1 0,1 1,0 0)))
      CREATE TABLE d () USING document; CREATE INDEX ON d USING gist (place); INSERT INTO d (name, place) SELECT * FROM p
      SELECT name, ST_AsText(place) FROM d WHERE ST_DWithin(place, ST_MakePoint(1, 0), 5) → b|POINT(1 0)
      EXPLAIN SELECT name FROM d WHERE ST_DWithin(place, ST_MakePoint(1, 0), 5) ∋ d_place_idx
      SELECT ST_Distance(ST_MakePoint(0, 0), ST_MakePoint(1, 1)) → ERROR 0A000
      SELECT 'SRID=3857;POINT(1 1)'::geometry → ERROR 0A000
      SELECT ST_MakePoint(0, 91) → ERROR 22023
      SELECT 'POINT(1 1))'::geometry → ERROR 22P02
      INSERT INTO p VALUES ('line', 'LINESTRING(0 0, 1 1)') → ERROR 22023`));

  test('the functions of TimescaleDB', () => {
    const hour = "extract(hour FROM time_bucket_gapfill('1 hour', time))";
    const hours = "FROM m WHERE time >= '2026-01-01' AND time < '2026-01-01 05:00'";
    const bucket = "GROUP BY time_bucket_gapfill('1 hour', time)";
    return run(`
      CREATE TABLE m () USING timeseries
      INSERT INTO m (time, value, host) VALUES ('2026-01-01 01:10', 4, 'a'), ('2026-01-01 01:20', 2, 'a'), ('2026-01-01 03:00', 9, 'a'), ('2026-01-01 04:00', 1, 'b')
      SELECT host, first(value, time), last(value, time), last(nullif(value, 9), time) FROM m GROUP BY host → a|4|9|, b|1|1|1
      SELECT ${hour}, count(*), locf(avg(value)), interpolate(avg(value)) ${hours} AND host = 'a' ${bucket} → 0|||, 1|2|3|3, 2||3|6, 3|1|9|9, 4||9|
      SELECT ${hour}, locf(nullif(avg(value), 9)), locf(nullif(avg(value), 9), treat_null_as_missing => true) ${hours} AND host = 'a' ${bucket} → 0||, 1|3|3, 2|3|3, 3||3, 4||3
      SELECT host, ${hour}, locf(max(value)) ${hours} AND time >= '2026-01-01 03:00' ${bucket}, host → a|3|9, a|4|9, b|3|, b|4|1
      SELECT ${hour}, count(*) ${hours} AND host = 'c' ${bucket} → 0|, 1|, 2|, 3|, 4|
      SELECT time_bucket_gapfill('1 day', time::date, '2026-01-03', '2026-01-04') AS day, locf(sum(value)) FROM m GROUP BY day ORDER BY day DESC LIMIT 5 → 2026-01-01|16, 2026-01-03|16
      SELECT count(*) FROM m ${bucket} → ERROR 22023
      SELECT time_bucket(10, 27), time_bucket(10, -3), time_bucket(10, 27::int8, 8), time_bucket('1 day', '2026-01-01 10:00'::timestamp)::date → 20|-10|18|2026-01-01
      SELECT time_bucket(0, 1) → ERROR 22023
      SELECT locf(value) FROM m → ERROR 42803`);
  });
});

test('a table with two foreign keys can be part of a named graph', () =>
  withDatabase({ shards: 3 }, (database) =>
    check(
      database,
      `CREATE TABLE u (id int PRIMARY KEY); CREATE TABLE lone () USING document
      CREATE TABLE f (a int REFERENCES u, b int REFERENCES u) WITH (graphs = 'g: u -> u + lone')
      INSERT INTO u VALUES (1), (2), (3); INSERT INTO f VALUES (1, 2), (3, 2), (3, NULL); INSERT INTO lone (n) VALUES (1)
      SELECT vertex FROM pagerank('g') ORDER BY rank DESC LIMIT 1 → u/2
      SELECT count(*) FROM pagerank('g') → 4
      SELECT value FROM aql('FOR v IN 2 ANY "u/1" GRAPH "g" RETURN v.id') → 3
      SELECT reloptions FROM pg_class WHERE relname = 'f' ∋ g: u -> u + lone
      CREATE TABLE one (a int REFERENCES u) WITH (graphs = 'g: u -> u') → ERROR 22023`,
    ),
  ));

test('gaps are filled in a time zone whose offset changes', () =>
  withDatabase({}, (database) => {
    const filled = (width: string, from: string, to: string): string =>
      `SELECT string_agg(to_char(b, 'DD.HH24') || '=' || coalesce(n, 0), ' ' ORDER BY b) FROM (SELECT time_bucket_gapfill('${width}', at, 'Europe/Berlin') b, count(*) n FROM m WHERE at >= '2026-${from}' AND at < '2026-${to}' GROUP BY b) s`;
    return check(
      database,
      `CREATE TABLE m (at timestamptz); INSERT INTO m VALUES ('2026-03-29 12:00'), ('2026-10-25 00:30'), ('2026-10-25 01:30')
      ${filled('1 day', '03-28', '03-31')} → 27.23=0 28.23=1 29.22=0 30.22=0
      ${filled('1 hour', '03-29 00:00', '03-29 03:00')} → 29.00=0 29.01=0 29.02=0
      ${filled('1 hour', '10-24 23:00', '10-25 03:00')} → 24.23=0 25.00=1 25.01=1 25.02=0`,
    );
  }));

test('the definitions that pg_dump reads recreate encryption and the indexes of AQL', () =>
  withDatabase({}, async ({ open, database }) => {
    await check(
      { open },
      `CREATE TABLE d () USING document WITH (encryption = '{"fields": {"mail": ["equality"]}, "keys": "client"}')
      SELECT reloptions[1] FROM pg_class WHERE relname = 'd' → encryption={"fields":{"mail":["equality"]},"keys":"client"}
      CREATE TABLE e () USING document WITH (encryption = '{"fields": 1}') → ERROR 22023
      CREATE INDEX ON d (a) WITH (definition = '{"type": "persistent"}') → ERROR 22023`,
    );
    const [d, sql] = [database.collection('d'), new TestConnection(open)];
    for (const spec of [
      { type: 'persistent', fields: ['tags[*]'], unique: true },
      { type: 'persistent', fields: ['LOWER(name)', 'age'], storedValues: ['city'] },
      { type: 'persistent', fields: ['mail'] },
      { type: 'text', fields: ['title', 'body'], params: { analyzer: 'text_de' } },
    ]) {
      const { type, fields, unique, storedValues, params } = await d.createIndex({
        ...spec,
        name: 'i',
      });
      await sql.must(`DROP INDEX i; ${await sql.must("SELECT pg_get_indexdef('i'::regclass)")}`);
      expect(d.info().indexes).toMatchObject([{ type, fields, unique, storedValues, params }]);
      await d.dropIndex('i');
    }
  }));

test('passages are found by a question, ranked within a join, and unlinked with their page', () =>
  withDatabase({ shards: 3 }, async ({ open, database }) => {
    await check(
      { open },
      `CREATE TABLE pages () USING document; CREATE TABLE chunks (embedding vector(2)) USING vector
      CREATE TABLE links () USING edge WITH (graphs = 'web: pages -> pages ON DELETE CASCADE')
      INSERT INTO pages (_key, team) VALUES ('a', 1), ('b', 1), ('c', 2)
      INSERT INTO links (_from, _to) VALUES ('pages/a', 'pages/b'), ('pages/b', 'pages/b'), ('pages/b', 'pages/c'), ('pages/a', 'pages/c')
      INSERT INTO chunks (page, text, embedding) VALUES ('a', 'how do I log in', '[0,1]'), ('b', 'reclaims disk space', '[1,1]'), ('c', 'disk', '[1,0]')`,
    );
    await database.collection('chunks').createIndex({ type: 'text', fields: ['text'] });
    const found = (words: string): Promise<unknown[]> =>
      database
        .query('FOR c IN chunks SEARCH FULLTEXT(c.text, @words) RETURN c.page', { words })
        .all();
    expect(await found('How do I reclaim disk space?')).toEqual(['b']);
    expect(await found('"how" disk')).toEqual([]);
    expect(await found('how do I?')).toEqual(['a']);

    for (const loops of ['FOR c IN chunks FOR p IN pages', 'FOR p IN pages FOR c IN chunks'])
      expect(
        await database
          .query(
            `${loops} FILTER p._key == c.page AND p.team == 1
        LET s = FUSE(FULLTEXT(c.text, "disk"), APPROX_NEAR_COSINE(c.embedding, [1, 0]), {depth: 2}) SORT s DESC LIMIT 3 RETURN p._key`,
          )
          .all(),
      ).toEqual(['b', 'a']);

    await check(
      { open },
      `DELETE FROM pages WHERE _key = 'b'
      SELECT _from || _to FROM links → pages/apages/c
      SELECT reloptions FROM pg_class WHERE relname = 'links' ∋ ON DELETE CASCADE`,
    );
    await database.collection('pages').delete('c');
    expect(await database.collection('links').count()).toBe(0);
  }));

test('graphs and AQL understand the names and types of SQL, and documents get further columns', () =>
  withDatabase({}, (database) =>
    check(
      database,
      `CREATE SCHEMA s; CREATE TABLE h (id int PRIMARY KEY, iv interval, t time, c char(4))
      CREATE TABLE s.way (a int REFERENCES h, b int REFERENCES h, km numeric)
      INSERT INTO h VALUES (1, '1 mon 2 days', '10:00', 'x'), (2, '3 days', '11:00', 'y'), (3, NULL, NULL, NULL)
      INSERT INTO s.way VALUES (1, 2, 1.5), (2, 3, 2), (1, 3, 10)
      SELECT count(*) FROM shortest_path('s.way', 'h/1', 'h/3', 'outbound', 'km') → 3
      SELECT id FROM pagerank('s.way') JOIN h ON _id = vertex ORDER BY rank DESC LIMIT 1 → 3
      SELECT value FROM aql('RETURN (FOR r IN h FILTER r.iv > "P2D" SORT r.iv RETURN r.id)') → [2, 1]
      SELECT value FROM aql('FOR r IN h FILTER r.t == "10:00:00" AND r.c IN ["x", "too long"] COLLECT iv = r.iv RETURN iv') → "P1M2D"
      CREATE TABLE d (name text NOT NULL) USING document; INSERT INTO d (name, age) VALUES ('Ada', 36)
      ALTER TABLE d ADD age int, ADD IF NOT EXISTS name text
      SELECT pg_typeof(age) FROM d → bigint
      ALTER TABLE d ADD age int → ERROR 42701
      ALTER TABLE d ADD mail text NOT NULL → ERROR 23514`,
    ),
  ));

test('COPY writes the attributes of documents', () =>
  withDatabase({}, async ({ open }) => {
    const sql = new TestConnection(open);
    await sql.must('CREATE TABLE d (age int) USING document');
    await sql.query('COPY d (name, age) FROM STDIN CSV', ['Ada,36\n']);
    expect(await sql.must('SELECT doc FROM d')).toBe('{"age": 36, "name": "Ada"}');
  }));

test('the definition of a text index recreates the name of its analyzer', () =>
  withDatabase({}, async ({ open, database }) => {
    const sql = new TestConnection(open);
    await sql.must('CREATE TABLE d () USING document');
    await open.store.createAnalyzer(
      'default',
      'commas',
      objectFrom({ type: 'delimiter', properties: objectFrom({ delimiter: ',' }) }),
    );
    await database
      .collection('d')
      .createIndex({ name: 'i', type: 'text', fields: ['tags'], params: { analyzer: 'commas' } });
    const definition = await sql.must("SELECT pg_get_indexdef('i'::regclass)");
    await open.store.dropAnalyzer('default', 'commas');
    await sql.must(`DROP INDEX i; ${definition}; DROP INDEX i`);
    expect(open.store.catalog().analyzers('default')).toEqual([]);
    await sql.must(definition);
    expect(await database.query('RETURN TOKENS("a,b", "commas")').all()).toEqual([['a', 'b']]);
  }));

test('a table with encrypted columns is altered, and its constraints hold', longTest, () =>
  withDatabase({ shards: 3, rootKeys: () => testRootKeys(1) }, (database) => {
    const secret = `WITH (encryption = '{"fields": {"mail": ["equality"], "pin": []}}')`;
    return check(
      database,
      `CREATE TABLE x (mail text PRIMARY KEY, pin int) ${secret} → ERROR 0A000
      CREATE TABLE x (mail text UNIQUE, pin int) ${secret}
      INSERT INTO x VALUES ('a'), ('a') → ERROR 23505
      CREATE TABLE u (id int, mail text, pin int) ${secret}
      INSERT INTO u VALUES (1, 'a', 7), (2, 'a', 8), (3, NULL, 9), (4, NULL, 9)
      ALTER TABLE u ADD PRIMARY KEY (id), ADD n int DEFAULT 5
      ALTER TABLE u ADD UNIQUE (mail) → ERROR 23505
      UPDATE u SET mail = 'b' WHERE id = 2
      ALTER TABLE u ADD UNIQUE (mail)
      ALTER TABLE u ADD CHECK (pin > 7) → ERROR 23514
      ALTER TABLE u RENAME mail TO email; ALTER TABLE u ALTER pin TYPE text USING pin + 1
      INSERT INTO u VALUES (5, 'a') → ERROR 23505
      INSERT INTO u VALUES (5, 'a') ON CONFLICT (email) DO UPDATE SET n = 6
      SELECT u::text FROM u WHERE email = 'a' → (1,a,8,6)
      EXPLAIN SELECT * FROM u WHERE email = 'a' ∋ u_mail_key
      CREATE INDEX ON u (lower(email)) → ERROR 0A000
      CREATE INDEX CONCURRENTLY ON u (n, email)
      CREATE TABLE r (u int REFERENCES u)
      INSERT INTO r VALUES (9) → ERROR 23503
      ALTER TABLE r ADD m text REFERENCES u (email) → ERROR 0A000
      ALTER TABLE u DROP pin
      SELECT reloptions[1] FROM pg_class WHERE relname = 'u' ∋ {"email":["equality"]}
      CREATE TABLE p (n int, mail text) PARTITION BY LIST (n) ${secret.replace(', "pin": []', '')}
      CREATE TABLE p1 PARTITION OF p DEFAULT; CREATE TABLE p2 (n int, mail text)
      INSERT INTO p VALUES (1, 'a')
      SELECT mail FROM p → a
      SELECT reloptions[1] FROM pg_class WHERE relname = 'p1' ∋ encryption
      ALTER TABLE p ATTACH PARTITION p2 FOR VALUES IN (2) → ERROR 42804`,
    );
  }),
);

test('a column with the name of a system attribute swaps names with it', () =>
  withDatabase({ shards: 3 }, async ({ open, database }) => {
    await check(
      { open },
      'CREATE TABLE t (_id serial PRIMARY KEY, _key text) WITH (shard_key = _id); CREATE VIEW v AS TABLE t',
    );
    const [id] = await database.query('INSERT {_key_: "k"} INTO t RETURN NEW._id').all();
    expect(await database.query('FOR r IN v RETURN r').all()).toEqual([{ _id_: 1, _key_: 'k' }]);
    await check(
      { open },
      `SELECT concat_ws(' ', _id, _key, _id_) FROM t → 1 k ${id as string}
      EXPLAIN SELECT * FROM t WHERE _id = 1 ∋ Key Lookup
      CREATE TABLE u (n int); SELECT FROM t WHERE EXISTS (SELECT FROM u WHERE n = _id) → ERROR 42702
      ALTER TABLE t ADD _rev_ int → ERROR 42701`,
    );
  }));

test('shapes are combined, and planar geometry is refused', () =>
  withDatabase({}, (database) =>
    check(
      database,
      `SELECT ST_AsText(ST_MakeLine(array_agg(ST_Point(n, 1) ORDER BY n))) FROM generate_series(1, 3) n → LINESTRING(1 1,2 1,3 1)
      SELECT ST_AsText(ST_Collect(NULL, ST_Point(1, 2))) → POINT(1 2)
      SELECT ST_AsText(ST_Collect(ST_Point(1, 2), ST_Point(3, 4))) → MULTIPOINT((1 2),(3 4))
      SELECT ST_Distance(ST_Point(1, 2), ST_Point(3, 4)) → ERROR 0A000
      SELECT ST_Collect(ST_Point(1, 2), ST_Point(3, 4, 4326)) → ERROR 22023
      SELECT ST_GeomFromGeoJSON('{"type":"Point","coordinates":[1,2],"crs":{"type":"name","properties":{"name":"EPSG:3857"}}}') → ERROR 0A000
      CREATE TABLE t (g geometry(Point, 3857)) → ERROR 0A000`,
    ),
  ));

test('AQL compares the time of a point with a date, and sees the ends of a row that is an edge', () =>
  withDatabase({ shards: 3 }, async ({ open, database }) => {
    await check(
      { open },
      `CREATE TABLE m () USING timeseries; CREATE TABLE v (id int PRIMARY KEY); CREATE TABLE e (a int REFERENCES v, b int REFERENCES v)
      INSERT INTO m (time, value) VALUES ('2025-01-01', 1), ('2026-01-01', 2), ('2027-01-01', 3)
      INSERT INTO v VALUES (1), (2); INSERT INTO e VALUES (1, 2)`,
    );
    const between =
      'FOR p IN m FILTER p.time > "2025-06-01T00:00:00Z" AND p.time < @end RETURN p.value';
    for (const end of ['2026-06-01', Date.UTC(2026, 5)])
      expect(await database.query(between, { end }).all()).toEqual([2]);
    expect(
      await database.query('FOR x, y IN INBOUND "v/2" e RETURN [y._from, y._to]').all(),
    ).toEqual([['v/1', 'v/2']]);
  }));

test('AQL searches a text index that SQL has made', () =>
  withDatabase({}, async ({ open, database }) => {
    await check(
      { open },
      `CREATE TABLE t (id int PRIMARY KEY, s text); CREATE INDEX ON t USING gin (to_tsvector('english', s))
      INSERT INTO t VALUES (1, 'queen of bees'), (2, 'big red dogs'), (3, 'dog'), (4, '')
      SELECT count(*) FROM t WHERE to_tsvector('english', s) @@ '!dog' → 2`,
    );
    for (const [words, ids] of Object.entries({
      dog: [2, 3],
      'Where is the bee?': [1],
      '"queen of bees"': [1],
      'dog -red': [3],
      'que*': [1],
    }))
      expect(
        await database
          .query('FOR r IN t SEARCH FULLTEXT(r.s, @words) SORT r.id RETURN r.id', { words })
          .all(),
        words,
      ).toEqual(ids);
  }));

test('a dump can create a partitioned table after a table of edges', () =>
  withDatabase({}, (database) =>
    check(
      database,
      'SET default_table_access_method = edge; CREATE TABLE p (n int) PARTITION BY LIST (n)',
    ),
  ));
