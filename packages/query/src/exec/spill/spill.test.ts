import type { Value } from '@themisdb/base';
import { describe, expect, test } from 'vitest';
import { byEffort, longTest } from '@themisdb/testing/effort';
import { withThresholds } from '@themisdb/testing';
import type { QueryLimits, QueryRun } from '../../contract/query-engine.ts';
import { spillDocuments, spillQueries } from '../../testing/spill-cases.ts';
import { TestDatabase } from '../../testing/test-database.ts';
import { diskReserveBytes } from './spill-folder.ts';

const documents = spillDocuments(600);

function withDocuments(
  body: (database: TestDatabase) => Promise<void>,
  limits: Partial<QueryLimits> = {},
  shards = 1,
): Promise<void> {
  const loaded = async (database: TestDatabase): Promise<void> => {
    await database.load('docs', documents, [{ fields: ['few'] }]);
    await body(database);
  };
  return TestDatabase.with(loaded, limits, shards);
}

function spillFiles({ env }: TestDatabase): string[] {
  return env.disk.files().flatMap(({ path }) => (path.startsWith('spill/') ? [path] : []));
}

async function expectNoFiles(database: TestDatabase): Promise<void> {
  // Files are removed in the background.
  await database.env.timers.sleep(100);
  expect(spillFiles(database)).toEqual([]);
  expect(database.engine.spill!.usedBytes).toBe(0);
  expect(database.engine.memory.used).toBe(0);
}

test.each(byEffort([3], [1, 3]))(
  'a query that spills returns the same rows in the same order, on %i shards',
  longTest,
  async (shards) => {
    const expected: Value[][] = [];
    await withDocuments(
      async (database) => {
        for (const text of spillQueries) {
          const run = await database.start(text);
          expected.push(await run.all());
          expect(run.stats.spilledBytes, text).toBeUndefined();
        }
      },
      {},
      shards,
    );
    await withDocuments(
      async (database) => {
        for (const [i, text] of spillQueries.entries()) {
          const run = await database.start(text, {}, { batchSize: 100 });
          expect(await run.all(), text).toEqual(expected[i]);
          if (shards === 1) expect(run.stats.spilledBytes, text).toBeGreaterThan(0);
          await expectNoFiles(database);
        }
      },
      { spillThresholdBytes: 15_000 },
      shards,
    );
  },
);

test.each([Infinity, 5000])(
  'documents that are sorted in their stored form come out unchanged, when spilling at %d bytes',
  longTest,
  (spillThresholdBytes) =>
    withDocuments(
      async (database) => {
        const text = 'FOR d IN docs FILTER d.few != 1 SORT d.few, d._key RETURN d';
        const expected = await (await database.start(text)).all();
        await withThresholds({ encodedSortRowsMin: 0, fanInMax: 2, batchRows: 50 }, async () => {
          expect(JSON.stringify(await (await database.start(`EXPLAIN ${text}`)).all())).toContain(
            'late-document-materialization',
          );
          database.engine.forgetStatistics();
          expect(await (await database.start(text)).all()).toEqual(expected);
        });
        await expectNoFiles(database);
      },
      { spillThresholdBytes },
    ),
);

test('a sort of ten times the memory limit is merged in several passes', longTest, () =>
  TestDatabase.with(async (database) => {
    const text = 'FOR i IN 0..9999 SORT i % 1000 RETURN i';
    const run = await database.start(text, {}, { memoryLimit: 200_000, batchSize: 100 });
    const expected = Array.from({ length: 10_000 }, (_, i) => (i % 10) * 1000 + Math.floor(i / 10));
    expect(await run.all()).toEqual(expected);
    expect(run.stats.peakMemoryUsage).toBeLessThan(200_000);
  }),
);

test('concurrent queries spill instead of exhausting the shared memory', longTest, () =>
  TestDatabase.with(
    async (database) => {
      const text = 'FOR i IN 1..10000 SORT -i COLLECT AGGREGATE c = COUNT_DISTINCT(i) RETURN c';
      const counts = await Promise.all([1, 2, 3, 4].map(() => database.query(text)));
      expect(counts.flat()).toEqual([10_000, 10_000, 10_000, 10_000]);
    },
    { memoryBytesTotalMax: 4_000_000 },
  ),
);

test('open cursors of sorts leave room for the rows that each has in flight', longTest, () =>
  TestDatabase.with(
    async (database) => {
      const text = 'FOR i IN 1..@count LET s = CONCAT(i, @padding) SORT s RETURN s';
      const request = { holder: { user: 'anna', credential: 'key' } };
      const cursors = [];
      // Without a reserve, the first three sorts would stay in memory and leave too little for the others.
      for (const count of [1000, 500, 340, 300, 300, 300, 300, 300, 300]) {
        const params = { count, padding: 'x'.repeat(1000) };
        const batches = (await database.start(text, params, { batchSize: 150 }, request)).batches();
        cursors.push({ batches, left: count - ((await batches.next()).value as Value[]).length });
      }
      for (const cursor of cursors) {
        for await (const batch of cursor.batches) cursor.left -= batch.length;
        expect(cursor.left).toBe(0);
      }
    },
    { memoryBytesTotalMax: 8_000_000 },
  ),
);

test.each(byEffort([3], [1, 3]))(
  'the large values of a batch do not add up, on %i shards',
  longTest,
  (shards) =>
    withDocuments(
      async (database) => {
        const list = 'RANGE(LENGTH(d._key), 20000)';
        const count = 'COLLECT WITH COUNT INTO n RETURN n';
        for (const text of [
          `FOR d IN docs FILTER LAST(${list}) > 0 ${count}`,
          `FOR d IN docs LIMIT 600 FILTER LAST(${list}) > 0 ${count}`,
          `FOR d IN docs LIMIT 600 COLLECT AGGREGATE n = SUM(LAST(${list}) > 0 ? 1 : 0) RETURN n`,
          `FOR d IN docs LET l = ${list} COLLECT AGGREGATE n = SUM(l[-1] > l[0] ? 1 : 0) RETURN n`,
        ])
          expect(await database.query(text, {}, { memoryLimit: 20_000_000 }), text).toEqual([600]);
      },
      {},
      shards,
    ),
);

test('rows that were delivered no longer count, whatever the size of the batches', () =>
  TestDatabase.with(async (database) => {
    const text = 'FOR i IN 1..100000 FILTER i % 997 != 0 RETURN i';
    expect(await database.query(text, {}, { memoryLimit: 100_000 })).toHaveLength(99_900);
  }));

test.each(byEffort([3], [1, 3]))(
  'the result of a strict read waits on disk, on %i shards',
  longTest,
  (shards) =>
    withDocuments(
      async (database) => {
        const text = 'FOR d IN docs FOR i IN 1..20 RETURN [d._key, d.text, i]';
        const options = { memoryLimit: 1_000_000, batchSize: 70 };
        const strict = { consistency: { maxLagMs: 0, isStrict: true } };
        const run = await database.start(text, {}, options, strict);
        expect(await run.all()).toEqual(await (await database.start(text)).all());
        expect(run.stats.spilledBytes).toBeGreaterThan(0);

        const abandoned = await database.start(text, {}, options, strict);
        expect((await abandoned.batches().next()).value).toHaveLength(70);
        await abandoned.close();
        const endless = 'FOR i IN 1..1e9 RETURN i';
        await expect(
          (await database.start(endless, {}, { ...options, maxRows: 50_000 }, strict)).all(),
        ).rejects.toMatchObject({ code: 'QUERY_ROWS' });
        await expectNoFiles(database);
      },
      {},
      shards,
    ),
);

test('a value that all rows share is not written', () =>
  TestDatabase.with(
    async (database) => {
      const list = Array.from({ length: 10_000 }, (_, i) => i);
      const text = 'FOR i IN 1..2000 SORT -i RETURN @list[i]';
      const run = await database.start(text, { list });
      expect(await run.all()).toHaveLength(2000);
      expect(run.stats.spilledBytes).toBeLessThan(200_000);
    },
    { spillThresholdBytes: 50_000 },
  ));

test('the input of a write needs no file, and does not see the writes', () =>
  withDocuments(
    async (database) => {
      const run = await database.start('FOR d IN docs INSERT { text: d.text } INTO docs');
      expect(run.stats.writesExecuted).toBe(600);
      expect(run.stats.spilledBytes).toBeUndefined();
      await run.close();
      await expectNoFiles(database);
    },
    { spillThresholdBytes: 50_000 },
  ));

test('graph algorithms read their edges from disk', longTest, async () => {
  const edges = Array.from({ length: 2000 }, (_, i) => ({
    _from: `v/${i % 31}`,
    _to: `v/${(i * i) % 47}`,
  }));
  const results: unknown[] = [];
  for (const spillThresholdBytes of [Infinity, 4000]) {
    await TestDatabase.with(
      async (database) => {
        await database.load('v', []);
        await database.load('e', edges, [], 'edge');
        const edgeDefinitions = [{ collection: 'e', from: ['v'], to: ['v'] }];
        await database.store.createGraph('default', { name: 'g', edgeDefinitions });
        const run = await database.start('FOR r IN PAGERANK("g") RETURN r');
        results.push(await run.all());
        expect(run.stats.spilledBytes !== undefined).toBe(spillThresholdBytes < Infinity);
        await expectNoFiles(database);
      },
      { spillThresholdBytes },
    );
  }
  expect(results[1]).toEqual(results[0]);
});

test('graph algorithms keep the ids of their vertices on disk', longTest, async () => {
  // Some endpoints are dangling.
  const vertices = Array.from({ length: 9000 }, (_, i) => ({ _key: `k${i}` }));
  const edges = Array.from({ length: 5000 }, (_, i) => ({
    _from: `v/k${(i * 7919) % 9973}`,
    _to: `v/k${(i * i) % 9533}`,
  }));
  await TestDatabase.with(async (database) => {
    await database.load('v', vertices);
    await database.load('e', edges, [], 'edge');
    const edgeDefinitions = [{ collection: 'e', from: ['v'], to: ['v'] }];
    await database.store.createGraph('default', { name: 'g', edgeDefinitions });
    for (const call of ['PAGERANK("g", { iterationsMax: 3 })', 'CONNECTED_COMPONENTS("g")']) {
      const text = `FOR r IN ${call} RETURN r`;
      const spilled = await database.query(text, {}, { memoryLimit: 900_000 });
      expect(JSON.stringify(spilled) === JSON.stringify(await database.query(text))).toBe(true);
    }
    await expectNoFiles(database);
  });
});

test('the texts of a batch are scored one after another', () =>
  TestDatabase.with(async (database) => {
    const text = Array.from({ length: 50 }, (_, i) => `w${i}`).join(' ');
    await database.load(
      'c',
      Array.from({ length: 200 }, (_, i) => ({ text: `${text} ${i}` })),
    );
    const query = 'FOR d IN c RETURN FULLTEXT(d.text, "w1")';
    expect(await database.query(query, {}, { memoryLimit: 1_000_000 })).toHaveLength(200);
  }));

test('shards spill their fragments, and the profile shows the bytes', () =>
  withDocuments(
    async (database) => {
      const text = 'FOR d IN docs COLLECT t = d.text WITH COUNT INTO c RETURN c';
      const run = await database.start(text, {}, { profile: true });
      await run.all();
      const spilled = run.profile!.nodes.filter((node) => node.spilledBytes !== undefined);
      expect(spilled.map(({ type }) => type)).toEqual(['gather', 'collect']);
      const bytes = spilled.reduce((sum, node) => sum + node.spilledBytes!, 0);
      expect([run.stats.spilledBytes, database.engine.spill!.writtenBytes]).toEqual([bytes, bytes]);
      expect(run.profile!.planText).toMatch(/; spilled \d+ bytes/);
      await expectNoFiles(database);
    },
    { spillThresholdBytes: 15_000 },
    3,
  ));

describe('temporary files', () => {
  const sort = 'FOR d IN docs SORT d.text RETURN d.text';
  const options = { memoryLimit: 200_000, batchSize: 50 };

  /** Starts a sort and reads its first batch, so that its file exists. */
  async function paused(database: TestDatabase): Promise<[QueryRun, AsyncIterable<Value[]>]> {
    const run = await database.start(sort, {}, options);
    const batches = run.batches();
    await batches.next();
    await database.env.timers.sleep(100);
    expect(spillFiles(database)).toHaveLength(1);
    return [run, batches];
  }

  async function drain(batches: AsyncIterable<Value[]>): Promise<void> {
    for await (const batch of batches) expect(batch).not.toEqual([]);
  }

  test('hold no plaintext, and damage is detected', () =>
    withDocuments(async (database) => {
      const [, batches] = await paused(database);
      const path = spillFiles(database)[0]!;
      const bytes = database.env.disk.peek(path);
      expect(new TextDecoder('latin1').decode(bytes)).not.toContain('confidential');
      for (let at = 0; at < bytes.length; at += 1000) database.env.disk.flipBit(path, at, 0);
      await expect(drain(batches)).rejects.toMatchObject({ code: 'DISK_IO' });
      await expectNoFiles(database);
    }));

  test('are removed when a query is closed, killed or fails', () =>
    withDocuments(async (database) => {
      await (await paused(database))[0].close();
      await expectNoFiles(database);
      (await paused(database))[0].kill();
      await expectNoFiles(database);
      const failing = 'FOR d IN docs SORT d.text RETURN d.n == 7 ? FAIL("seven") : d';
      await expect(database.query(failing, {}, options)).rejects.toThrow('seven');
      await expectNoFiles(database);

      const busy = await database.start('FOR i IN 1..1000000000 SORT -i RETURN i', {}, options);
      const reading = busy.all().catch((error: unknown) => error);
      while (spillFiles(database).length === 0) await database.env.timers.sleep(0.1);
      busy.kill();
      expect(await reading).toMatchObject({ code: 'QUERY_KILLED' });
      await expectNoFiles(database);
    }));

  test('are removed when the engine closes', () =>
    withDocuments(async (database) => {
      const [, batches] = await paused(database);
      await database.engine.spill!.close();
      expect(spillFiles(database)).toEqual([]);
      await expect(drain(batches)).rejects.toMatchObject({ code: 'QUERY_KILLED' });
    }));

  test('are limited in size, and shared fairly', () =>
    withDocuments(
      async (database) => {
        const endless = 'FOR i IN 1..1000000000 SORT -i RETURN i';
        await expect(database.query(endless, {}, options)).rejects.toMatchObject({
          code: 'QUERY_MEMORY',
          message: expect.stringContaining('query.spillBytesMax'),
        });
        await expectNoFiles(database);
        const [first] = await paused(database);
        const second = database.query(endless, {}, options);
        await expect(second).rejects.toMatchObject({ code: 'TOO_MANY_REQUESTS' });
        await first.close();
        await expectNoFiles(database);
      },
      { spillBytesMax: 400_000 },
    ));

  test('leave room for writes on a disk that fills up', () =>
    withDocuments(async (database) => {
      const { disk } = database.env;
      disk.setCapacity(disk.usedBytes() + diskReserveBytes + 30_000);
      await expect(database.query(sort, {}, options)).rejects.toMatchObject({ code: 'DISK_FULL' });
      expect(database.engine.spill!.writtenBytes).toBeLessThanOrEqual(30_000);
      await expectNoFiles(database);
      await database.query('INSERT {} INTO docs');
    }));

  test('fail only their query if the disk fails', () =>
    withDocuments(async (database) => {
      for (const operation of ['makeDirectory', 'open', 'write', 'read'] as const) {
        for (const code of ['DISK_FULL', 'DISK_IO'] as const) {
          const nth = operation === 'write' || operation === 'read' ? 5 : 1;
          database.env.disk.fail({ operation, path: 'spill', code, nth });
          await expect(database.query(sort, {}, options)).rejects.toMatchObject({ code });
          await expectNoFiles(database);
        }
      }
      expect(await database.query(sort, {}, options)).toHaveLength(600);
    }));
});
