// Encrypted search indexes and time series, compared with an unencrypted twin.
import { MemoryBudget } from '@themisdb/base';
import { KeyManager, unrestricted } from '@themisdb/database';
import {
  openTestDatabase,
  runJobs,
  testRootKeys,
  withDatabase,
  type TestDatabase,
} from '@themisdb/database/testing';
import { TestConnection } from '@themisdb/sql-session/testing';
import { verify } from '@themisdb/storage';
import { space } from '@themisdb/storage/format';
import { longTest } from '@themisdb/testing/effort';
import { describe, expect, test } from 'vitest';
import {
  restoreBackup,
  restoreIntoRunning,
  takeBackup,
  takeRunBackup,
} from '../testing/backups.ts';

const word = 'qzkxwlprvtn';
const fields = {
  notes: { body: [], embedding: [], place: [] },
  vectors: { embedding: [] },
  vitals: { value: [] },
};
const optionOf = (table: keyof typeof fields): string =>
  `(encryption = '${JSON.stringify({ fields: fields[table] })}')`;
const vectorOf = (n: string): string =>
  `(SELECT array_agg(sin(${n} * d + d)) FROM generate_series(1, 8) d)::vector`;

function schema(isEncrypted: boolean): string {
  const option = (table: keyof typeof fields): string =>
    isEncrypted ? `WITH ${optionOf(table)}` : '';
  return `CREATE TABLE notes (id int PRIMARY KEY, ward int, body text, embedding vector(8), place geography) ${option('notes')};
    CREATE INDEX ON notes USING gin (to_tsvector('english', body));
    CREATE INDEX ON notes USING hnsw (embedding vector_l2_ops);
    CREATE INDEX ON notes USING gist (place);
    CREATE TABLE vectors (embedding vector(8)) USING vector ${option('vectors')};
    CREATE TABLE vitals () USING timeseries ${option('vitals')}`;
}

const insert = (from: number, to: number): string =>
  `INSERT INTO notes SELECT i, i % 3, '${word} fever' || i % 7 || repeat(' cough', i % 4), ${vectorOf('i')},
     ST_MakePoint(7 + sin(i) / 10, 50 + cos(3 * i) / 10) FROM generate_series(${from}, ${to}) i;
   INSERT INTO vectors (_key, embedding) SELECT 'k' || i, ${vectorOf('i')} FROM generate_series(${from}, ${to}) i;
   INSERT INTO vitals (time, patient, value)
     SELECT timestamptz '2024-01-01' + i * interval '1 min', 'p' || i % 2, 36 + sin(i) FROM generate_series(${30 * from}, ${30 * to + 29}) i`;
const change = `UPDATE notes SET body = 'healed ${word}', embedding = ${vectorOf('-id')} WHERE id % 10 = 1;
  DELETE FROM notes WHERE id % 10 = 2;
  DELETE FROM vitals WHERE time BETWEEN '2024-01-01 23:00' AND '2024-01-02 01:00'`;

const matches = (query: string): string =>
  `to_tsvector('english', body) @@ to_tsquery('english', '${query}')`;
const searches = [
  `SELECT id, body FROM notes WHERE ${matches('fever3 & cough')} ORDER BY id`,
  `SELECT count(*) FROM notes WHERE ${matches(word)}`,
  `SELECT id FROM notes WHERE ${matches('healed')} AND ward = 1 ORDER BY id`,
  `SELECT id, embedding FROM notes ORDER BY embedding <-> '[1,0,1,0,1,0,1,0]' LIMIT 4`,
  `SELECT id FROM notes WHERE ward = 2 AND body LIKE '%cough' ORDER BY embedding <-> '[1,1,1,0,0,0,1,0]' LIMIT 3`,
  `SELECT id, ST_AsText(place) FROM notes ORDER BY place <-> ST_MakePoint(7, 50.05) LIMIT 4`,
  `SELECT id FROM notes WHERE ST_DWithin(place, ST_MakePoint(7.05, 50), 4000) ORDER BY id`,
  `SELECT _key FROM vectors ORDER BY embedding <=> '[1,0,1,0,1,0,1,0]' LIMIT 4`,
];
const readsOfPoints = [
  `SELECT patient, count(*), min(value), max(value), round(sum(value)::numeric, 6) FROM vitals GROUP BY 1 ORDER BY 1`,
  `SELECT time, value FROM vitals WHERE patient = 'p1' AND time > '2024-01-01 22:55' ORDER BY time LIMIT 5`,
  `SELECT time, value FROM vitals WHERE patient = 'p0' ORDER BY time DESC LIMIT 2`,
];
const queries = [...searches, ...readsOfPoints];

const resultsOf = ({ open }: TestDatabase): Promise<string[]> =>
  resultsOn(new TestConnection(open));

async function resultsOn(connection: TestConnection): Promise<string[]> {
  const results = [];
  for (const query of queries) results.push(await connection.must(query));
  return results;
}

async function entriesOf({
  files,
}: TestDatabase): Promise<{ key: Uint8Array; value: Uint8Array }[]> {
  const entries = [];
  for await (const batch of files.engine.scan({})) entries.push(...batch);
  return entries;
}

/** The marker, the last values of each block of points, and the blocks that the kinds of index have written. */
async function secretsOf(plain: TestDatabase): Promise<Buffer[]> {
  const entries = (await entriesOf(plain)).filter(({ value }) => value.length > 100);
  const ofPoints = entries.filter(({ key }) => !isLocal(key) && key[4] === space.series);
  const ofIndexes = entries.filter(
    ({ key }) => isLocal(key) && key.length === 19 && key[14]! < 251,
  );
  expect(Math.min(ofPoints.length, ofIndexes.length)).toBeGreaterThan(3);
  return [
    Buffer.from(word),
    ...ofPoints.map(({ value }) => Buffer.from(value.subarray(-24))),
    ...ofIndexes.map(({ value }) => Buffer.from(value.subarray(0, -4))),
  ];
}

/** See `LocalKeys`. */
const isLocal = (key: Uint8Array): boolean => key[0]! >= 0x80;

async function leaksIn(database: TestDatabase, secrets: readonly Buffer[]): Promise<number> {
  const stored = Buffer.concat((await entriesOf(database)).map(({ value }) => value));
  return secrets.filter((secret) => stored.includes(secret)).length;
}

const rootKeys = (): ReturnType<typeof testRootKeys> => testRootKeys(1);

describe.for([1, 3])('%i shards', (shards) => {
  const options = { shards, rootKeys, segmentLimits: { memoryEntities: 16, builtEntities: 32 } };

  /** Runs `body` with two databases of the same contents. */
  function withTwins(
    body: (
      encrypted: TestDatabase,
      plain: TestDatabase,
      onBoth: (sql: string) => Promise<void>,
    ) => Promise<void>,
    {
      isLate = false,
      ...more
    }: { readonly isLate?: boolean; readonly indexMemory?: MemoryBudget } = {},
  ): Promise<void> {
    return withDatabase(options, async (plain) => {
      const encrypted = await openTestDatabase(plain.env, { ...options, ...more });
      const onBoth = async (sql: string): Promise<void> => {
        for (const { open } of [plain, encrypted]) await new TestConnection(open).must(sql);
        await plain.env.timers.sleep(5000);
      };
      await new TestConnection(plain.open).must(schema(false));
      await new TestConnection(encrypted.open).must(schema(!isLate));
      await onBoth(insert(1, 120));
      await body(encrypted, plain, onBoth);
      await encrypted.open.close();
    });
  }

  test('searches and series give the results of plain ones, and store no plaintext', longTest, () =>
    withTwins(async (encrypted, plain, onBoth) => {
      const [a, b] = [new TestConnection(encrypted.open), new TestConnection(plain.open)];
      for (const search of searches)
        expect(await a.must(`EXPLAIN ${search}`), search).toMatch(/nearest|matches|within|search/i);
      expect(await resultsOn(a)).toEqual(await resultsOn(b));
      expect(await leaksIn(encrypted, await secretsOf(plain))).toBe(0);

      for (const each of [a, b]) await each.must(`BEGIN; ${change}; ${insert(121, 125)}`);
      expect(await resultsOn(a)).toEqual(await resultsOn(b));
      for (const each of [a, b]) await each.must('COMMIT');
      await onBoth(insert(126, 170));
      expect(await resultsOn(a)).toEqual(await resultsOn(b));
      expect(await leaksIn(encrypted, await secretsOf(plain))).toBe(0);
      expect((await verify(...encrypted.stores.values())).faults).toEqual([]);
    }),
  );

  test('backups hold no plaintext, and neither they nor a restore need the key', longTest, () =>
    withTwins(async (encrypted, plain, onBoth) => {
      const full = await takeBackup(encrypted);
      await onBoth(`${change}; ${insert(121, 130)}`);
      const expected = await resultsOf(plain);
      const value = (await new TestConnection(plain.open).must(readsOfPoints[2]!)).split(
        /[|,]/,
      )[1]!;
      const parts = await (shards === 1 ? takeBackup(encrypted, full) : takeRunBackup(encrypted));
      const bytes = Buffer.concat(parts.flat().map((chunk) => Buffer.from(chunk)));
      for (const secret of [word, value]) expect(bytes.includes(secret), secret).toBe(false);
      const keyless = await restoreBackup(plain.env, parts, { shards: 2 });
      for (const query of queries)
        expect(await new TestConnection(keyless.open).query(query), query).toMatch(/^ERROR/);
      const again = await takeBackup(keyless);
      await keyless.open.close();
      const restored = await openTestDatabase(plain.env, {
        rootKeys,
        shards: 2,
        files: keyless.files,
      });
      expect(await resultsOf(restored)).toEqual(expected);
      expect(await leaksIn(restored, [Buffer.from(word)])).toBe(0);
      await restored.open.close();

      const running = await openTestDatabase(plain.env, options);
      await restoreIntoRunning(running, again, { namespace: 'default', as: 'copy' });
      expect(await resultsOn(new TestConnection(running.open, unrestricted, 'copy'))).toEqual(
        expected,
      );
      await running.open.close();
    }),
  );

  test('existing values are encrypted, and their plaintext can be purged', longTest, () =>
    withTwins(
      async (encrypted, plain) => {
        const secrets = await secretsOf(plain);
        expect(await leaksIn(encrypted, secrets)).toBeGreaterThan(10);
        for (const table of ['notes', 'vectors', 'vitals'] as const)
          await new TestConnection(encrypted.open).must(
            `ALTER TABLE ${table} SET ${optionOf(table)}`,
          );
        expect(await resultsOf(encrypted)).toEqual(await resultsOf(plain));
        const order = { untilMs: plain.env.clock.nowMs() + 1000, redact: () => undefined };
        for (const store of encrypted.stores.values())
          for (let waitMs: number | undefined = 1000; waitMs !== undefined;) {
            await plain.env.timers.sleep(waitMs + 1);
            waitMs = await store.eraseDropped('default', order);
          }
        expect(await leaksIn(encrypted, secrets)).toBe(0);
      },
      { isLate: true },
    ),
  );

  test('a rotation reaches the points, and a destruction empties the indexes', longTest, () => {
    const indexMemory = new MemoryBudget(2 ** 28);
    return withTwins(
      async (encrypted, plain, onBoth) => {
        const keys = new KeyManager(encrypted.open);
        await keys.rotate('default');
        await onBoth(change);
        const jobs = runJobs(plain.env, keys);
        while (keys.pending().length > 0) await plain.env.timers.sleep(100);
        await jobs.close();
        expect(await resultsOf(encrypted)).toEqual(await resultsOf(plain));

        await keys.destroy('default');
        for (const query of queries)
          await expect(new TestConnection(encrypted.open).must(query)).rejects.toThrow(/destroyed/);
        expect(indexMemory.freeBytes).toBe(indexMemory.bytesMax);
        expect((await entriesOf(encrypted)).filter(({ key }) => isLocal(key))).toEqual([]);
        await (await restoreBackup(plain.env, await takeBackup(encrypted))).open.close();
      },
      { indexMemory },
    );
  });
});
