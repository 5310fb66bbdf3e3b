import { beginImport, embeddedCaller, Session, unrestricted } from '@themisdb/database';
import { bulkRows, bulkTables, makeDocument } from '@themisdb/testing/bulk-rows';
import { expect, test, vi } from 'vitest';
import { Prng, utf8Encode } from '@themisdb/base';
import {
  FeedConsumer,
  openTestDatabase,
  withDatabase,
  type TestDatabase,
  type TestDatabaseOptions,
} from '@themisdb/database/testing';
import { makeMemoryEngine, removeSortFiles, withLayers, type KvEngine } from '@themisdb/kv';
import { verify, regions } from '@themisdb/storage';
import { rangeOf, space } from '@themisdb/storage/format';
import { allOf, longTime } from '@themisdb/storage/testing';
import { alwaysStaged, makeSimEnv, type SimEnv, withThresholds } from '@themisdb/testing';
import { byEffort, longTest } from '@themisdb/testing/effort';
import { TestConnection } from '../testing/sql-connection.ts';

/** With these limits, a few dozen rows are a bulk load, and a few hundred outgrow every buffer. */
const tiny = { bulkBytesMin: 512, sortBytes: 16_384, transactionWritesMax: 1200 };

interface Opened extends TestDatabase {
  readonly sql: TestConnection;
  readonly inner: KvEngine;
}

async function openLayered(
  env: SimEnv,
  options: TestDatabaseOptions,
  inner: KvEngine = makeMemoryEngine(),
): Promise<Opened> {
  const engine = await withLayers(inner, env, {
    ...regions,
    folder: 'runs',
    cacheBytes: 2 ** 22,
    foldKeys: 200,
  });
  const opened = await openTestDatabase(env, { ...options, files: { engine, directory: 'wal' } });
  return { ...opened, inner, sql: new TestConnection(opened.open) };
}

function withLayered(
  options: TestDatabaseOptions,
  body: (opened: Opened) => Promise<void>,
): Promise<void> {
  const env = makeSimEnv(1);
  return env.run(async () => {
    const opened = await openLayered(env, options);
    await body(opened);
    await mustBeTidy(opened);
  }, longTime);
}

async function mustBeTidy({ env, stores, files: { engine }, database }: Opened): Promise<void> {
  await env.timers.sleep(2000);
  await database.checkpoint();
  expect((await verify(...stores.values())).faults).toEqual([]);
  for (const { context } of stores.values())
    expect(await allOf(engine.scan(rangeOf(context.keys.whole(space.staged))))).toEqual([]);
  await engine.compact();
  expect(await env.disk.list('sort')).toEqual([]);
  expect(await env.disk.list('runs')).toHaveLength(engine.stats().runs!.files);
}

const linesOf = (from: number, count: number, row: (n: number) => readonly unknown[]): string[] =>
  Array.from({ length: count }, (_, i) => `${row(from + i).join('\t')}\n`);

const schema = `CREATE TABLE p (id int PRIMARY KEY, u int UNIQUE, n int CHECK (n < 50), label text DEFAULT 'none');
  CREATE INDEX ON p (n);
  CREATE TABLE c (id int PRIMARY KEY, parent int REFERENCES p ON DELETE CASCADE ON UPDATE CASCADE)`;

const digest = (from: string): string =>
  `SELECT count(*), md5(string_agg(r::text, '' ORDER BY r::text)) FROM (${from}) r`;

function randomStatement(prng: Prng): readonly [text: string, input?: string[]] {
  const [from, count, m] = [700 * prng.below(6), prng.pick([3, 40, 700]), prng.between(1, 4)];
  const series = `generate_series(${from}, ${from + count - 1}) g`;
  const last = prng.pick([
    [],
    [],
    [],
    [`${from}\t-1\t0\n`],
    [`-1\t${from}\t0\n`],
    ['-1\t-1\t50\n'],
  ]);
  const load = [
    'COPY p (id, u, n) FROM STDIN',
    [...linesOf(from, count, (n) => [n, n, n % 7]), ...last],
  ] as const;
  return prng.pick<ReturnType<typeof randomStatement>>([
    [load[0], [...load[1]]],
    [load[0], [...load[1]]],
    ['COPY c FROM STDIN', linesOf(from, count, (n) => [n, from + (n % 3)])],
    [`INSERT INTO p SELECT g, g, 1 FROM ${series} ON CONFLICT (id) DO UPDATE SET n = p.n + 1`],
    [`INSERT INTO c SELECT id, id FROM p WHERE id % ${m} = 0 AND id NOT IN (SELECT id FROM c)`],
    [`UPDATE p SET n = n + 1, label = label || '${m}' WHERE id % ${m} = 0`],
    [`UPDATE p SET u = u + 10000 * ${prng.between(1, 99)} WHERE id % ${m} = 0`],
    [`UPDATE p SET n = CASE id WHEN ${from} THEN 50 ELSE 0 END`],
    [`UPDATE p SET n = 3 WHERE id = ${from}`],
    [`DELETE FROM p WHERE id % ${m} = 0 AND id >= ${from}`],
    [`CREATE ${prng.pick(['', 'UNIQUE'])} INDEX extra ON p (${prng.pick(['label', 'n, id'])})`],
    ['DROP INDEX extra'],
    [digest(`SELECT id FROM p WHERE n = ${m} OR u = ${from}`)],
    [digest('SELECT * FROM p ORDER BY id DESC LIMIT 50')],
    ['SELECT count(*) FROM p'],
  ]);
}

test.each(Array.from({ length: byEffort(1, 2, 60) }, (_, n) => n + 1))(
  'staged writes have the results of buffered ones, seed %i',
  longTest,
  async (seed) => {
    const [env, prng] = [makeSimEnv(seed), new Prng(seed)];
    await env.run(async () => {
      const staged = await openLayered(env, { shards: seed % 2 === 0 ? 1 : 3, limits: tiny });
      const plain = new TestConnection((await openTestDatabase(env)).open);
      const history: string[] = [];
      const both = async (text: string, input?: string[]): Promise<boolean> => {
        const [found, wanted] = [
          await staged.sql.query(text, input),
          await plain.query(text, input),
        ];
        history.push(`${text} --> ${wanted}`);
        // Rows that violate two constraints can be refused for either.
        const [a, b] = [found, wanted].map((each) => each.replace(/^ERROR 23.*/, 'violation'));
        expect(a, [staged.sql.lastMessage, ...history.slice(-12)].join('\n')).toBe(b);
        return !wanted.startsWith('ERROR');
      };
      const feed = new FeedConsumer();
      await both(schema);
      await feed.catchUp(staged);
      await both(
        'COPY p (id, u) FROM STDIN',
        linesOf(700, 700, (n) => [n, n]),
      );
      for (let round = 0; round < byEffort(2, 8, 8); round++) {
        await both(...randomStatement(prng));
        await both(
          `BEGIN ISOLATION LEVEL ${prng.pick(['READ COMMITTED', 'REPEATABLE READ', 'SERIALIZABLE'])}; SAVEPOINT s`,
        );
        for (let n = prng.between(1, 6); n > 0; n--) {
          if (prng.chance(0.6)) await both('SAVEPOINT s');
          if (!(await both(...randomStatement(prng))) || prng.chance(0.1))
            await both('ROLLBACK TO s');
        }
        await both(prng.chance(0.85) ? 'COMMIT' : 'ROLLBACK');
        for (const table of ['p', 'c']) await both(digest(`TABLE ${table}`));
        await feed.catchUp(staged);
      }
      await mustBeTidy(staged);
    }, longTime);
  },
);

const spellings = {
  smallint: ['0', '-0', '32767', '32768', '-32768', '+5', ' 5', '5.0', '', '-', '007'],
  bigint: ['999999999999999', '9223372036854775807', '-9007199254740993', '1e3'],
  'numeric(6,2)': [
    '1',
    '1.',
    '.5',
    '-0.05',
    '-0.00',
    '9999.99',
    '9999.995',
    '10000',
    '1.5x',
    'NaN',
    '1.10',
  ],
  'numeric(20,2)': ['1', '1.25'],
  'numeric(2,2)': ['0.5', '0', '1'],
  boolean: ['t', 'f', 'yes', 'x'],
  date: [
    '2024-02-29',
    '2023-02-29',
    '0000-01-01',
    '0001-01-01',
    '2024-13-01',
    '2024-01-01 BC',
    'infinity',
  ],
  timestamp: [
    '2024-01-02 03:04:05',
    '2024-01-02 24:00:00',
    '2024-01-02 03:04:05.1234567',
    '2024-01-02 03:04:05.12+00',
    '2024-01-02',
  ],
  'timestamp(0)': ['2024-01-02 03:04:05.6'],
  timestamptz: ['2024-01-02 03:04:05', '2024-01-02 03:04:05+00', '2024-01-02 03:04:05.5+02'],
  'varchar(3)': ['', 'abc', 'abcd', 'abc  ', 'ééé'],
  'char(3)': ['', 'a', 'é', 'abcd'],
  text: ['a'.repeat(31), 'a'.repeat(32), 'a'.repeat(256), '["a"]'],
  uuid: [
    'A0EEBC99-9C0B-4EF8-BB6D-6BB9BD380A11',
    'a0eebc999c0b4ef8bb6d6bb9bd380a11',
    'g0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11',
    'x',
  ],
  float8: ['1.50', '-Infinity'],
};

test('COPY stores, indexes and refuses each spelling as INSERT does', longTest, () =>
  withLayered({ limits: { bulkBytesMin: 1 } }, async ({ sql }) => {
    await sql.must("SET timezone = 'Asia/Tokyo'");
    for (const [type, texts] of Object.entries(spellings)) {
      await sql.must(
        `DROP TABLE IF EXISTS t; CREATE TABLE t (v ${type} PRIMARY KEY, w ${type} UNIQUE)`,
      );
      for (const text of texts) {
        const shown = `SELECT _key, _urn, v, w FROM t WHERE w = (SELECT w FROM t)`;
        const inserted = await sql.query(
          `BEGIN; INSERT INTO t VALUES ('${text}', '${text}'); ${shown}`,
        );
        await sql.must('ROLLBACK');
        expect(
          await sql.query(`COPY t FROM STDIN; ${shown}`, [`${text}\t${text}`]),
          `${type} '${text}'`,
        ).toBe(inserted);
        await sql.must('DELETE FROM t');
      }
    }
  }),
);

test.each(byEffort([3], [1, 3], [1, 3]))(
  'a power cut at any point of a load keeps all of it or nothing, and no other file, %i shards',
  longTest,
  async (shards) => {
    const env = makeSimEnv(shards);
    const cuts = byEffort(3, 20, 100);
    const input = linesOf(0, 300, (n) => [n, n]);
    let inner = makeMemoryEngine({ crashable: true });
    let loadMs: number | undefined;
    let possible = ['0'];
    // The first load ends before its power cut, and measures the time over which the other cuts are spread.
    for (let life = 0; life <= cuts + 1; life++) {
      await env.run(async () => {
        await removeSortFiles(env.disk);
        const opened = await openLayered(env, { shards, limits: tiny }, inner);
        const { sql } = opened;
        if (life === 0) await sql.must(schema);
        expect(possible).toContain(await sql.must('SELECT count(*) FROM p'));
        await mustBeTidy(opened);
        await sql.must('TRUNCATE p CASCADE');
        possible = ['0', '300'];
        const startMs = env.clock.monotonicMs();
        const loading = sql.must('COPY p (id, u) FROM STDIN', input).then(() => possible.shift());
        await (loadMs === undefined ? loading : env.timers.sleep((loadMs * life) / cuts));
        loadMs ??= env.clock.monotonicMs() - startMs;
      }, longTime);
      env.crash();
      inner = inner.crash(env.prng);
    }
  },
);

test('a disk that fills at any point of a load fails it, and keeps nothing of it', longTest, () =>
  withLayered({ limits: tiny }, async ({ sql, env }) => {
    await sql.must(schema);
    const outcomes = new Set<string>();
    for (let room = 0; room < 1e8 && !outcomes.has('COPY 600'); room = 1.5 * room + 20_000) {
      expect(await sql.must('SELECT count(*) FROM p')).toBe('0');
      env.disk.setCapacity(env.disk.usedBytes() + room);
      outcomes.add(
        await sql.query(
          'COPY p (id, u) FROM STDIN',
          linesOf(0, 600, (n) => [n, n]),
        ),
      );
      env.disk.setCapacity(Infinity);
      await env.timers.sleep(15_000);
    }
    expect([...outcomes]).toEqual(['ERROR 53100', 'COPY 600']);
  }),
);

test('a load fails if another program fills the disk after a file has entered the log', () =>
  withLayered({ limits: tiny }, async ({ sql, env }) => {
    await sql.must(schema);
    const { disk, timers } = env;
    const open = disk.open.bind(disk);
    const filling = vi.spyOn(disk, 'open').mockImplementation((path, options) => {
      if (path.startsWith('runs/')) disk.setCapacity(disk.usedBytes());
      return open(path, options);
    });
    const load = (): Promise<string> =>
      sql.query(
        'COPY p (id, u) FROM STDIN',
        linesOf(0, 600, (n) => [n, n]),
      );
    expect(await Promise.race([load(), timers.sleep(10_000)])).toBe('ERROR 53100');
    filling.mockRestore();
    disk.setCapacity(Infinity);
    await timers.sleep(15_000);
    expect(await sql.must('SELECT count(*) FROM p')).toBe('0');
    expect(await load()).toBe('COPY 600');
  }));

test.each([1, 3])(
  'a staged statement makes writers wait and lets readers pass, %i shards',
  longTest,
  (shards) =>
    withLayered({ shards, limits: tiny }, async ({ sql, open, env, database }) => {
      const other = new TestConnection(open);
      await sql.must(
        `${schema}; COPY p (id, n) FROM STDIN`,
        linesOf(0, 1300, (n) => [n, 0]),
      );
      await sql.must('BEGIN; UPDATE p SET n = n + 1');
      expect(await other.must('SELECT sum(n) FROM p')).toBe('0');
      const writers = [
        other.must('UPDATE p SET n = n + 1 WHERE id = 1'),
        database.query('FOR r IN p UPDATE r WITH { n: r.n + 1 } IN p').all(),
      ];
      await env.timers.sleep(500);
      await Promise.all([sql.must('COMMIT'), ...writers]);
      expect(await other.must('SELECT sum(n) FROM p')).toBe('2601');
    }),
);

test.each([
  'UPDATE t SET n = 1',
  'INSERT INTO t SELECT id FROM t ON CONFLICT (id) DO UPDATE SET n = 1',
])('%s is staged in the middle of a batch of rows', (statement) =>
  withLayered({ limits: { ...tiny, transactionWritesMax: 20 } }, async ({ sql }) => {
    await sql.must(
      'CREATE TABLE t (id int PRIMARY KEY, n int); COPY t FROM STDIN',
      linesOf(0, 100, (n) => [n, 0]),
    );
    expect(await sql.must(`${statement}; SELECT sum(n) FROM t`)).toBe('100');
  }),
);

test(
  'CREATE TABLE AS, a rewrite and an index build write sorted runs, and a scan reads only those',
  longTest,
  () =>
    withLayered({ limits: { bulkBytesMin: 65_536 } }, async ({ sql, inner }) => {
      await sql.must(
        'CREATE TABLE t AS SELECT g AS id, g % 7 AS n FROM generate_series(1, 8000) g',
      );
      await sql.must('ALTER TABLE t ADD PRIMARY KEY (id)');
      await sql.must('CREATE UNIQUE INDEX ON t (n, id)');
      expect(await sql.must('SELECT count(*), sum(id) FROM t')).toBe('8000|32004000');
      expect(inner.stats().operations).toBeLessThan(0.01 * 3 * 8000);
      expect((await allOf(inner.scan({}))).length).toBeLessThan(0.01 * 8000);
    }),
);

test.each([1, 3])(
  'a table with a search index stages a large load only if that doubles it, on %i shards',
  (shards) =>
    withThresholds({ loadedRowsMin: 10, stagedRowsMin: 100 }, () =>
      withLayered({ shards, limits: { bulkBytesMin: 512 } }, async ({ sql, files }) => {
        const writesRuns = async (from: number, to: number): Promise<boolean> => {
          const before = files.engine.stats().runs!.files;
          await sql.must(
            `INSERT INTO t SELECT g, 'word' || g % 2 FROM generate_series(${from}, ${to}) g`,
          );
          return files.engine.stats().runs!.files > before;
        };
        const matches = `SELECT count(*) FROM t WHERE to_tsvector('simple', body) @@ 'word1'`;
        await sql.must(`CREATE TABLE t (id int PRIMARY KEY, body text);
          CREATE INDEX ON t USING gin (to_tsvector('simple', body))`);
        expect(await writesRuns(1, 150)).toBe(true);
        expect(await sql.must(matches)).toBe('75');
        expect(await writesRuns(151, 299)).toBe(false);
        expect(await sql.must(matches)).toBe('150');
        expect(await writesRuns(300, 600)).toBe(true);
        expect(await sql.must(matches)).toBe('300');
      }),
    ),
);

test.each([1, 3])(
  'a snapshot from before a load into an empty table can still search it, on %i shards',
  (shards) =>
    withThresholds({ loadedRowsMin: 10, stagedRowsMin: 100 }, () =>
      withLayered({ shards, limits: { bulkBytesMin: 512 } }, async ({ sql, open }) => {
        await sql.must(`CREATE TABLE t (id int PRIMARY KEY, body text, e vector(2));
          CREATE INDEX ON t USING gin (to_tsvector('simple', body));
          CREATE INDEX ON t USING hnsw (e vector_l2_ops)`);
        const found = `SELECT (SELECT count(*) FROM t WHERE to_tsvector('simple', body) @@ 'word1')
          || ' ' || (SELECT count(*) FROM (SELECT id FROM t ORDER BY e <-> '[1,1]' LIMIT 3) s)`;
        const reader = new TestConnection(open);
        await reader.must('BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY');
        expect(await reader.must(found)).toBe('0 0');
        await sql.must(
          `INSERT INTO t SELECT g, 'word' || g % 2, ARRAY[g, 1]::vector FROM generate_series(1, 150) g`,
        );
        // The indexes are being rebuilt at first, and are loaded the second time.
        expect(await reader.must(found)).toBe('0 0');
        expect(await sql.must(found)).toBe('75 3');
        expect(await reader.must(found)).toBe('0 0');
        await reader.must('COMMIT');
      }),
    ),
);

test.each([
  ['narrow', 250, 145],
  ['wide', 600, 230],
  ['documents', 900, 290],
] as const)(
  'a load of %s writes at most %i bytes a row to the log and the runs, and stores %i with an index',
  longTest,
  (data, writtenMax, storedMax) =>
    withLayered(
      { limits: { bulkBytesMin: 65_536 }, retention: { changesMs: 1, historyMs: 1 } },
      async ({ sql, inner, files, database, open, env, wal }) => {
        const rows = 5000;
        if (data === 'documents') {
          await database.createCollection({ name: 't' });
          const importer = await beginImport(
            new Session(open, embeddedCaller('default', unrestricted)),
            't',
            { onDuplicate: 'error', errorsMax: 0 },
          );
          for (let n = 0; n < rows; n++) {
            const line = utf8Encode(JSON.stringify(makeDocument(n)));
            importer.take(n + 1, line, 0, line.length);
          }
          await importer.finish();
        } else
          await sql.must(
            `CREATE TABLE t (${bulkTables[data].columns}); COPY t FROM STDIN`,
            bulkRows(data, rows),
          );
        expect(await sql.must('SELECT count(*) FROM t')).toBe(String(rows));
        expect(inner.stats().operations / rows).toBeLessThan(0.01);
        expect((wal.stats().bytes + files.engine.stats().runs!.bytesWritten) / rows).toBeLessThan(
          writtenMax,
        );
        await database.collection('t').createIndex({
          type: 'persistent',
          fields: [data === 'documents' ? 'amount' : bulkTables[data].indexed],
        });
        await env.timers.sleep(1000);
        await database.checkpoint();
        expect((await files.engine.approximateSize({})) / rows).toBeLessThan(storedMax);
      },
    ),
);

test.each(byEffort([3], [1, 3]))(
  'the change feed has net changes if staged rows are removed and inserted again, on %i shards',
  (shards) =>
    withDatabase({ shards, thresholds: alwaysStaged }, async (opened) => {
      const insert = (n: number): string =>
        `INSERT INTO t SELECT g, ${n} FROM generate_series(1, ${n}) g`;
      const sql = new TestConnection(opened.open);
      const feed = new FeedConsumer();
      await sql.must('CREATE TABLE t (id int PRIMARY KEY, n int)');
      await feed.catchUp(opened);
      for (const first of [insert(6), 'UPDATE t SET n = 0']) {
        await sql.must(`${first}; DELETE FROM t; ${insert(5)}; DELETE FROM t WHERE id = 1`);
        await feed.catchUp(opened);
      }
    }),
);

test.each(Array.from({ length: byEffort(2, 6, 40) }, (_, i) => i + 1))(
  'a transaction that mixes loads, spills and buffered writes leaves net changes and no garbage, with seed %i',
  longTest,
  (seed) =>
    withLayered(
      {
        shards: seed % 2 === 0 ? 3 : 1,
        limits: { ...tiny, transactionWritesMax: 300 },
        retention: { historyMs: 20_000 },
      },
      async (opened) => {
        const { sql, env, database, stores, files } = opened;
        const [prng, feed] = [new Prng(seed), new FeedConsumer()];
        const write = async (n: number): Promise<unknown> => {
          const [from, count] = [prng.below(20), prng.pick([1, 10, 300])];
          const where = `WHERE id BETWEEN ${from} AND ${from + count - 1}`;
          if (prng.chance(0.2)) return await sql.must(`UPDATE t SET n = ${n} ${where}`);
          const removed = await sql.must(`DELETE FROM t ${where}`);
          const lines = linesOf(from, count, (id) => [id, n]);
          return prng.chance(0.3) ? removed : await sql.must('COPY t FROM STDIN', lines);
        };
        await sql.must('CREATE TABLE t (id int PRIMARY KEY, n int)');
        await feed.catchUp(opened);
        for (let round = 0; round < 4; round++) {
          await sql.must(`BEGIN ISOLATION LEVEL ${prng.pick(['READ COMMITTED', 'SERIALIZABLE'])}`);
          await sql.must('SAVEPOINT s');
          for (let n = 0; n < 6; n++) {
            await write(n);
            if (prng.chance(0.3)) await sql.must(prng.pick(['SAVEPOINT s', 'ROLLBACK TO s']));
          }
          const rows = await sql.must(digest('TABLE t'));
          await sql.must('COMMIT');
          expect(await sql.must(digest('TABLE t'))).toBe(rows);
          await feed.catchUp(opened);
        }
        await env.timers.sleep(30_000);
        await database.checkpoint();
        for (const { context } of stores.values()) {
          const history = rangeOf(context.keys.whole(space.history));
          expect(await allOf(files.engine.scan(history))).toEqual([]);
        }
      },
    ),
);

test('net removals come before the inserts, and have the committed spelling of their keys', () =>
  withDatabase({ shards: 1, thresholds: alwaysStaged }, async ({ open }) => {
    const sql = new TestConnection(open);
    const insert = (prefix: string): string =>
      `INSERT INTO t SELECT '${prefix}' || g FROM generate_series(1, 5) g`;
    await sql.must(`CREATE TABLE t (id citext PRIMARY KEY); ${insert('a')}`);
    const { next } = await open.store.readChanges({ after: 'now', limit: 1 });
    await sql.must(`UPDATE t SET id = upper(id) WHERE id < 'a4';
      DELETE FROM t; ${insert('A')}; DELETE FROM t; ${insert('b')}`);
    const { changes } = await open.store.readChanges({ after: next, limit: 100 });
    expect(
      changes
        .map(({ operation, primaryKey }) => `${operation} ${(primaryKey!['id'] as string)[0]};`)
        .join(''),
    ).toBe('remove a;'.repeat(5) + 'insert b;'.repeat(5));
  }));

test.each([1, 3])('staged rows show the revision of buffered ones, on %i shards', (shards) =>
  withDatabase({ shards, thresholds: alwaysStaged }, async ({ open }) => {
    const sql = new TestConnection(open);
    await sql.must(`CREATE TABLE t (id int PRIMARY KEY, n int); CREATE INDEX ON t (n);
      INSERT INTO t SELECT generate_series(1, 20), 0`);
    await sql.must('BEGIN');
    const [before, ctid] = [
      await sql.must('SELECT _rev FROM t WHERE id = 1'),
      await sql.must('SELECT ctid FROM t WHERE id = 1'),
    ];
    await sql.must('UPDATE t SET n = id; INSERT INTO t SELECT generate_series(21, 40), 1');
    const own = await sql.must('INSERT INTO t VALUES (41, 1) RETURNING _rev');
    expect(own).not.toBe(before);
    for (const rows of ['true', 'id = 1', 'id IN (2, 30)', 'n = 1'])
      expect(await sql.must(`SELECT DISTINCT _rev FROM t WHERE ${rows}`), rows).toBe(own);
    expect(await sql.must(`SELECT count(*) FROM t WHERE ctid = '${ctid}'`)).toBe('0');
  }),
);

test('a staged shape is not taken for one that was rolled back', () =>
  withDatabase({ thresholds: alwaysStaged }, async ({ open }) => {
    const sql = new TestConnection(open);
    await sql.must('CREATE TABLE t (id int PRIMARY KEY, line jsonb)');
    await sql.must('INSERT INTO t SELECT generate_series(1, 20)');
    for (const middle of [1, 2]) {
      const line = Array.from({ length: 2000 }, (_, x) => [x, x === 1000 ? middle : 0]);
      await sql.must(`BEGIN; UPDATE t SET line = '${JSON.stringify(line)}'`);
      expect(await sql.must('SELECT DISTINCT line::text::jsonb->1000->>1 FROM t')).toBe(
        String(middle),
      );
      await sql.must('ROLLBACK');
    }
  }));

test('a load checks the foreign key of its own shape, not of one that was refused', () =>
  withDatabase({ thresholds: { ...alwaysStaged, stagedRowsMin: 1 } }, async ({ open }) => {
    const sql = new TestConnection(open);
    await sql.must(`CREATE TABLE towns (name text PRIMARY KEY);
      CREATE TABLE trips (id int PRIMARY KEY, there jsonb, town text REFERENCES towns, back jsonb)`);
    const line = JSON.stringify(Array.from({ length: 1000 }, (_, x) => [x, 0]));
    const load = (town: string): Promise<string> =>
      sql.query('COPY trips FROM STDIN', [`1\t${line}\t${town}\t${line}\n`]);
    expect(await load('a')).toBe('ERROR 23503');
    await sql.must(`INSERT INTO towns VALUES ('a')`);
    expect(await load('b')).toBe('ERROR 23503');
    expect(await load('a')).toBe('COPY 1');
  }));
