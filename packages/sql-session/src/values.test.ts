// No value changes silently, and every writer and reader understands what SQL has declared.

import type { ValueObject } from '@themisdb/base';
import { embeddedCaller, insertEntity, Session, vectorSearchQuery } from '@themisdb/database';
import { withDatabase } from '@themisdb/database/testing';
import { expect, test } from 'vitest';
import { TestConnection } from './testing/sql-connection.ts';

/** Runs statements in one session. A pair is a statement and its outcome. */
function script(...steps: readonly (string | readonly [string, string])[]): () => Promise<void> {
  return () =>
    withDatabase({}, async ({ open }) => {
      const sql = new TestConnection(open);
      for (const step of steps)
        if (typeof step === 'string') await sql.must(step);
        else expect(await sql.query(step[0]), step[0]).toBe(step[1]);
    });
}

test(
  'a schema change and a check use the time zone of the session',
  script(
    "SET timezone = 'Europe/Berlin'",
    'CREATE TABLE z (a timestamp, b timestamptz, c timestamp, d timestamptz)',
    "INSERT INTO z VALUES ('2026-01-01 00:30', '2026-01-01 00:30', '2026-01-01 00:30', '2026-01-01 00:30')",
    'ALTER TABLE z ALTER a TYPE timestamptz, ALTER b TYPE date, ALTER c TYPE timestamptz USING c::timestamptz, ALTER d TYPE text',
    [
      'SELECT * FROM z',
      '2026-01-01 00:30:00+01|2026-01-01|2026-01-01 00:30:00+01|2026-01-01 00:30:00+01',
    ],
    "ALTER TABLE z ADD CHECK (a::date = '2026-01-01')",
    ['BEGIN; ALTER TABLE z ADD e timestamp DEFAULT now(); SELECT e = localtimestamp FROM z', 't'],
    'COMMIT; CREATE TABLE c (at timestamp CHECK (at <= now()))',
    "INSERT INTO c VALUES (localtimestamp - interval '1 minute')",
    ["INSERT INTO c VALUES (localtimestamp + interval '1 minute')", 'ERROR 23514'],
  ),
);

test(
  'existing rows get the default with which a column was added',
  script(
    'CREATE TABLE t (id int); INSERT INTO t VALUES (1)',
    'ALTER TABLE t ADD a boolean, ALTER a SET DEFAULT true, ADD b int DEFAULT 1, ALTER b SET DEFAULT 2',
    ['INSERT INTO t VALUES (2); SELECT * FROM t', '1||1, 2|t|2'],
  ),
);

test(
  'a schema change evaluates only the checks that it affects',
  script(
    "CREATE TABLE t (n int CHECK (n < 5), due timestamptz CHECK (due > now())); INSERT INTO t VALUES (1, now() + interval '1 second')",
    'SELECT pg_sleep(2)',
    'ALTER TABLE t ALTER n SET NOT NULL',
    'ALTER TABLE t RENAME due TO ends',
    'ALTER TABLE t ALTER n TYPE bigint',
    ['ALTER TABLE t ALTER n TYPE int USING n + 9', 'ERROR 23514'],
  ),
);

test(
  'jsonb keeps the digits of numbers',
  script(
    [
      `SELECT '{"n": 0.1234567890123456789, "p": 10.50, "u": 123456789012345678901234}'::jsonb`,
      '{"n": 0.1234567890123456789, "p": 10.50, "u": 123456789012345678901234}',
    ],
    [
      `SELECT '{"a": 1, "a": 9007199254740993}'::jsonb, '{"p": 19.90}'::jsonb ->> 'p'`,
      '{"a": 9007199254740993}|19.90',
    ],
    [
      'SELECT jsonb_agg(1.123456789012345678), to_jsonb(2.50)::numeric, jsonb_typeof(to_jsonb(2.50))',
      '[1.123456789012345678]|2.50|number',
    ],
    [
      "SELECT '1.0'::jsonb = '1', '[1.50]'::jsonb @> '1.5', '0.10000000000000000001'::jsonb > '0.1', '1.0'::jsonb @> '{}'",
      't|t|t|f',
    ],
  ),
);

test(
  'a jsonb value is stored with its value, or refused',
  script(
    `CREATE TABLE t (j jsonb, a jsonb[], n numeric); INSERT INTO t (j) VALUES ('{"$null": true}'), ('null'), ('{"p": 1.50}')`,
    ['SELECT j FROM t', 'null, {"$null": true}, {"p": 1.50}'],
    [`SELECT count(*) FROM t WHERE j @> '{"p": 1.500}'`, '1'],
    ["INSERT INTO t (j) VALUES ('[0.1234567890123456789]')", 'ERROR 22003'],
    ['UPDATE t SET a = ARRAY[to_jsonb(123456789012345678901234)]', 'ERROR 22003'],
    ['UPDATE t SET n = 1 / 3.0; ALTER TABLE t ALTER n TYPE jsonb USING to_jsonb(n)', 'ERROR 22003'],
    [`SELECT * FROM aql('RETURN @p * 2', '{"p": 1.50}')`, '3'],
  ),
);

test(
  'an unknown option is refused',
  script(
    'CREATE TABLE t (n int) WITH (fillfactor = 70, autovacuum_enabled = off, toast.autovacuum_enabled = off)',
    ...[
      'CREATE TABLE u (n int) WITH (shardkey = n)',
      'CREATE TABLE u (n int, m int) WITH (shard_key = n, shard_key = m)',
      'CREATE TABLE u WITH (ttl = on) AS SELECT 1',
      'CREATE TABLE u (n int PRIMARY KEY WITH (globl))',
      'CREATE INDEX ON t (n) WITH (globl = true)',
      'CREATE INDEX ON t (n) WITH (global = ture)',
      'CREATE VIEW v WITH (secure) AS SELECT 1',
      'ALTER TABLE t SET (shardkey = n)',
      'ALTER TABLE t ALTER n SET (distinct_values = 1)',
    ].map((text) => [text, 'ERROR 22023'] as const),
    ['CREATE DATABASE d colocated = true', 'ERROR 42601'],
    ['EXPLAIN (analize) SELECT 1', 'ERROR 42601'],
  ),
);

test('the time of a series can be compared with a literal', () =>
  withDatabase({}, async ({ open, database }) => {
    await database.createCollection({ name: 'weather', model: 'timeseries' });
    const sql = new TestConnection(open);
    await sql.must("INSERT INTO weather VALUES ('2014-01-01', 1, '{}'), ('2015-01-01', 2, '{}')");
    for (const [condition, values] of [
      [">= '2015-01-01'", '2'],
      ["= timestamptz '2014-01-01'", '1'],
      ["BETWEEN '-infinity' AND '2014-06-01'", '1'],
      ["IN ('2014-01-01', '2015-01-01')", '1, 2'],
      ["= ANY ('{2015-01-01}')", '2'],
      ["IS DISTINCT FROM '2015-01-01'", '1'],
    ])
      expect(await sql.must(`SELECT value FROM weather WHERE time ${condition}`)).toBe(values);
  }));

test('a unique index on the text of an attribute compares texts, and serves lookups', () =>
  withDatabase({}, async ({ open, database }) => {
    const docs = await database.createCollection({ name: 'docs' });
    const sql = new TestConnection(open);
    await sql.must("CREATE UNIQUE INDEX by_n ON docs ((doc->'a'->>'n'))");
    await docs.insertMany([{ a: { n: 7 } }, {}, {}]);
    await expect(docs.insert({ a: { n: '7' } })).rejects.toMatchObject({
      code: 'UNIQUE_VIOLATION',
    });
    expect(await sql.query(`INSERT INTO docs (doc) VALUES ('{"a": {"n": "7"}}')`)).toBe(
      'ERROR 23505',
    );
    expect(await sql.must("EXPLAIN SELECT * FROM docs WHERE doc->'a'->>'n' = '7'")).toContain(
      'by_n',
    );
    expect(await sql.must("SELECT pg_get_indexdef('by_n'::regclass)")).toContain(
      "(doc -> 'a'::text) ->> 'n'::text",
    );
  }));

test('a writer outside SQL gets the defaults that need a session', () =>
  withDatabase({ isAllowed: () => true }, async ({ open }) => {
    const sql = new TestConnection(open);
    await sql.must(
      "CREATE TABLE t (who text DEFAULT current_user, zone text DEFAULT current_setting('timezone'))",
    );
    const ada = new Session(open, embeddedCaller('default', { type: 'user', name: 'ada' }));
    await insertEntity(ada, 't', {});
    expect(await sql.must('SELECT * FROM t')).toBe('ada|UTC');
  }));

test('the filter of a search compares as the SQL type does', () =>
  withDatabase({}, async ({ open, database }) => {
    await new TestConnection(open).must(`CREATE TYPE mood AS ENUM ('sad', 'ok', 'happy');
      CREATE TABLE t (id int, price numeric, m mood, code char(4), at time, span interval, v vector(1));
      INSERT INTO t VALUES (1, 9.0, 'sad', 'a', '9:00', '1 day', '[1]'), (2, 100, 'happy', 'b', '10:00', NULL, '[2]');
      CREATE INDEX ON t USING hnsw (v vector_l2_ops)`);
    const search = async (filter: ValueObject): Promise<unknown> => {
      const { text, params } = vectorSearchQuery(
        { collection: 't', embedding: [0], filter },
        open.store.catalog(),
        'default',
      );
      return await database.query(text, params).all();
    };
    for (const filter of [
      { price: { lt: 50 } },
      { price: 9 },
      { m: { lte: 'ok' } },
      { code: 'a' },
      { at: '09:00' },
      { span: { exists: true } },
    ])
      expect(await search(filter)).toMatchObject([{ entity: { id: 1 } }]);
    await expect(search({ span: { lt: '2 days' } })).rejects.toThrow('write the search in SQL');
  }));

test(
  'a call with too much work fails',
  script(
    ["SELECT cardinality(string_to_array(repeat(',', 50000000), ','))", 'ERROR 54000'],
    ["SELECT length(array_fill(repeat('a', 1000000), ARRAY[100000])::text)", 'ERROR 54000'],
    ["SELECT ltrim(repeat('a', 1000000), repeat('b', 1000000) || 'a')", ''],
  ),
);

test('another session is served between the long calls of one expression', () =>
  withDatabase({}, async ({ open, env }) => {
    const [busy, other] = [new TestConnection(open), new TestConnection(open)];
    await other.must("CREATE TABLE t (s text); INSERT INTO t VALUES ('a')");
    let [reads, isRunning] = [0, true];
    const running = busy
      .must('SELECT lower(upper(lower(upper(lower(repeat(s, 7000000)))))) = s FROM t')
      .finally(() => (isRunning = false));
    for (; isRunning; await env.timers.yield()) reads += Number(await other.must('SELECT 1'));
    expect(await running).toBe('f');
    expect(reads).toBeGreaterThan(4);
  }));

test.each(['row(x, x)', 'row(array[x], t)'])(
  'a row type that doubles at each level is refused: %s',
  (value) =>
    script([
      `${`SELECT ${value} x FROM (`.repeat(30)}SELECT 1 x${') t'.repeat(30)}`,
      'ERROR 54000',
    ])(),
);

test.each([
  `INSERT INTO t VALUES ('[1.50]')`,
  'UPDATE t SET j = to_jsonb(1.50)',
  'COPY t FROM STDIN',
])('each session is warned once that %s drops a trailing zero', (text) =>
  withDatabase({}, async ({ open }) => {
    const sessions = [new TestConnection(open), new TestConnection(open)];
    await sessions[0]!.must(`CREATE TABLE t (j jsonb); INSERT INTO t VALUES ('[1.5]'), ('null')`);
    for (const sql of sessions) {
      expect(sql.notices).toEqual([]);
      for (let n = 0; n < 2; n++) await sql.must(text, ['[1.50]\n']);
      expect(sql.notices).toEqual([expect.stringContaining('zeros at the end')]);
    }
  }),
);

test('OWNER TO says that it changes nothing', () =>
  withDatabase({}, async ({ open }) => {
    const sql = new TestConnection(open);
    await sql.must('CREATE TABLE t (n int); ALTER TABLE t OWNER TO CURRENT_USER');
    await sql.must('ALTER TABLE t OWNER TO ann; ALTER SCHEMA public OWNER TO bob');
    expect(sql.notices).toEqual([
      expect.stringContaining('"ann" was not'),
      expect.stringContaining('"bob" was not'),
    ]);
  }));
