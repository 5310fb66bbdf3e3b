import { describe, expect, test } from 'vitest';
import { byEffort } from '@themisdb/testing/effort';
import type { QueryLimits, QueryOptions } from '../contract/query-engine.ts';
import { plainValue, TestDatabase } from '../testing/test-database.ts';

const cache = { cache: true };
const total = 'FOR b IN books COLLECT AGGREGATE sum = SUM(b.n) RETURN sum';

/** Runs a query, and returns its cache status and its rows. */
async function ask(
  database: TestDatabase,
  text: string,
  params: Record<string, unknown> = {},
  options: QueryOptions = {},
): Promise<unknown[]> {
  const run = await database.start(text, params, { ...cache, ...options });
  const rows = plainValue(await run.all()) as unknown[];
  return [run.stats.resultCache, ...rows];
}

describe.each(byEffort([3], [1, 3]))('on %i shards', (shards) => {
  const withBooks = (
    body: (database: TestDatabase) => Promise<void>,
    limits: Partial<QueryLimits> = {},
  ): Promise<void> =>
    TestDatabase.with(
      async (database) => {
        await database.load(
          'books',
          [1, 2, 3].map((n) => ({ _key: `b${n}`, n })),
        );
        await database.load('cites', [{ _from: 'books/b1', _to: 'books/b2' }], [], 'edge');
        await body(database);
      },
      limits,
      shards,
    );

  test('a result is used until a collection that it was computed from changes', () =>
    withBooks(async (database) => {
      await database.query(total);
      expect(await ask(database, total)).toEqual(['miss', 6]);
      await database.query('FOR c IN cites REMOVE c IN cites');
      expect(await ask(database, total)).toEqual(['hit', 6]);
      for (const [change, sum] of [
        ['INSERT { n: 10 } INTO books', 16],
        ['UPDATE "b1" WITH { n: 2 } IN books', 17],
        ['REMOVE "b3" IN books', 14],
      ] as const) {
        await database.query(change);
        expect(await ask(database, total)).toEqual(['miss', sum]);
        expect(await ask(database, total)).toEqual(['hit', sum]);
      }
      await database.store.truncateCollection(database.collection('books'));
      expect(await ask(database, total)).toEqual(['miss', ...(await database.query(total))]);
    }));

  test.each([
    'FOR c IN cites RETURN DOCUMENT(c._to).n',
    'FOR v IN OUTBOUND "books/b1" cites RETURN v.n',
  ])('collections that are found while it runs count, too: %s', (text) =>
    withBooks(async (database) => {
      await ask(database, text);
      expect(await ask(database, text)).toEqual(['hit', 2]);
      await database.query('UPDATE "b2" WITH { n: 7 } IN books');
      expect(await ask(database, text)).toEqual(['miss', 7]);
    }),
  );

  test('creating a missing collection invalidates a result', () =>
    withBooks(async (database) => {
      const text = 'RETURN DOCUMENT(@id).n';
      expect(await ask(database, text, { id: 'films/f' })).toEqual(['miss', null]);
      expect(await ask(database, text, { id: 'books/b1' })).toEqual(['miss', 1]);
      await database.load('films', [{ _key: 'f', n: 5 }]);
      expect(await ask(database, text, { id: 'films/f' })).toEqual(['miss', 5]);
    }));

  test('new points invalidate a result, and results over expiring points are not cached', () =>
    withBooks(async (database) => {
      const text = 'FOR p IN cpu RETURN p.value';
      await database.load('cpu', [{ time: '2026-01-01T00:00:00Z', value: 1 }], [], 'timeseries');
      expect(await ask(database, text)).toEqual(['miss', 1]);
      await database.query('INSERT { time: "2026-01-01T00:00:01Z", value: 2 } INTO cpu');
      expect(await ask(database, text)).toEqual(['miss', 1, 2]);
      await database.store.alterCollection(database.collection('cpu'), { retention: 'P3D' });
      expect((await ask(database, text))[0]).toBe('bypass');
    }));

  test('a run that began before a write does not serve later runs', () =>
    withBooks(async (database) => {
      const text = 'FOR b IN books SORT b.n RETURN b.n';
      const early = await database.start(text, {}, { ...cache, batchSize: 1 });
      expect(await early.next()).toEqual([1]);
      await database.query('INSERT { n: 10 } INTO books');
      expect(await early.all()).toEqual([2, 3]);
      expect(await ask(database, text, {}, { batchSize: 1 })).toEqual(['miss', 1, 2, 3, 10]);
    }));

  test('nondeterministic results are not cached', () =>
    withBooks(async (database) => {
      for (const text of [
        'RETURN rand()',
        'FOR b IN books FILTER b.n < DATE_NOW() RETURN 1',
        'RETURN (FOR i IN 1..2 RETURN CALL("UUID"))',
        'INSERT { n: 0 } INTO books',
        `PROFILE ${total}`,
      ])
        expect((await ask(database, text))[0], text).toBe('bypass');
      await ask(database, total);
      const transaction = database.store.begin();
      await database.query('INSERT { n: 10 } INTO books', {}, {}, { transaction });
      expect(await database.query(total, {}, cache, { transaction })).toEqual([16]);
      transaction.rollback();
    }));

  test('a cached result includes warnings and the full count, and obeys the options of each request', () =>
    withBooks(async (database) => {
      const text = 'FOR b IN books SORT b.n LIMIT 2 RETURN { list: [1 / (b.n - 1)] }';
      const options = { ...cache, fullCount: true, batchSize: 1 };
      for (const use of ['miss', 'hit', 'hit']) {
        const run = await database.start(text, {}, options);
        const rows = (await run.all()) as { list: unknown[] }[];
        expect(plainValue(rows)).toEqual([{ list: [null] }, { list: [1] }]);
        expect([run.stats.resultCache, run.fullCount, run.warnings.length]).toEqual([use, 3, 1]);
        rows[0]!.list.push('changed by the caller');
      }
      await expect(ask(database, text, {}, { ...options, maxRows: 1 })).rejects.toMatchObject({
        code: 'QUERY_ROWS',
      });
      await expect(
        ask(database, text, {}, { ...options, failOnWarning: true }),
      ).rejects.toMatchObject({ code: 'AQL_WARNING' });
    }));

  test('equal queries at the same time are computed once', () =>
    withBooks(async (database) => {
      const replayLog = await Promise.all([1, 2, 3, 4].map(() => ask(database, total)));
      expect(replayLog.map(([, sum]) => sum)).toEqual([6, 6, 6, 6]);
      expect(database.engine.resultCache).toMatchObject({
        misses: 1,
        hits: 3,
        ...(shards === 1 && { coalesced: 3 }),
      });
    }));

  test.each([0, 1])('where query %i of two equal ones is killed, the other has its result', (n) =>
    withBooks(async (database) => {
      const runs = [await database.start(total, {}, cache), await database.start(total, {}, cache)];
      const replayLog = Promise.allSettled(runs.map((run) => run.all()));
      runs[n]!.kill();
      expect((await replayLog)[n]).toMatchObject({ reason: { code: 'QUERY_KILLED' } });
      expect((await replayLog)[1 - n]).toMatchObject({ value: [6] });
    }),
  );

  test('memory is bounded: large results are not cached, and unused ones are evicted', () =>
    withBooks(
      async (database) => {
        const numbers = Array.from({ length: 5000 }, (_, i) => i + 1);
        expect(await ask(database, 'FOR i IN 1..5000 RETURN i', {}, { batchSize: 50 })).toEqual([
          'bypass',
          ...numbers,
        ]);
        await ask(database, total);
        for (let n = 0; n < 60; n++) {
          await ask(database, 'RETURN @n', { n });
          expect(await ask(database, total)).toEqual(['hit', 6]);
        }
        expect(await ask(database, 'RETURN @n', { n: 0 })).toEqual(['miss', 0]);
        expect(database.engine.resultCache.bytes).toBeLessThanOrEqual(32_000);
      },
      { resultCacheBytes: 32_000 },
    ));
});
