import { describe, expect, test } from 'vitest';
import { withDatabase, type TestDatabase } from '../testing/test-database.ts';
import type { Collection } from './types.ts';

function withUsers(
  body: (test: TestDatabase & { users: Collection }) => Promise<void>,
): Promise<void> {
  return withDatabase({}, async (opened) =>
    body({ ...opened, users: await opened.database.createCollection({ name: 'users' }) }),
  );
}

describe('entities', () => {
  test('are inserted, put, patched, replaced and deleted', () =>
    withUsers(async ({ users }) => {
      const made = await users.insert({ name: 'Ada', born: new Date(0), none: undefined });
      expect(made).toMatchObject({ name: 'Ada', born: '1970-01-01T00:00:00.000Z' });
      expect(Object.keys(made)).not.toContain('none');
      const key = made['_key'] as string;
      expect(await users.get(key)).toEqual(made);
      expect(await users.patch(key, { age: 36 })).toMatchObject({ name: 'Ada', age: 36 });
      const put = await users.put(key, { n: 1 });
      expect(put['name']).toBeUndefined();
      await expect(
        users.put(key, { n: 2 }, { ifRev: made['_rev'] as string }),
      ).rejects.toMatchObject({
        code: 'PRECONDITION_FAILED',
      });
      expect(await users.put(key, { n: 2 }, { ifRev: put['_rev'] as string })).toMatchObject({
        n: 2,
      });
      expect(await users.delete(key)).toMatchObject({ n: 2 });
      expect(await users.get(key)).toBeUndefined();
      await expect(users.delete(key)).rejects.toMatchObject({ code: 'ENTITY_NOT_FOUND' });
      await expect(users.replace(key, {})).rejects.toMatchObject({ code: 'ENTITY_NOT_FOUND' });
    }));

  test('are inserted and read in batches', () =>
    withUsers(async ({ users }) => {
      await users.put('a', { n: 0 });
      const results = await users.insertMany([{ _key: 'a' }, { _key: 'b' }, { _key: '' }]);
      expect(
        results.map((r) => ('error' in r ? (r.error as { code: string }).code : r['_key'])),
      ).toEqual(['KEY_EXISTS', 'b', 'INVALID_KEY']);
      const found = await users.getMany(['b', 'none', 'a']);
      expect(found.map((document) => document?.['_key'])).toEqual(['b', undefined, 'a']);
      expect(await users.count()).toBe(2);
    }));

  test.each([
    [{ f: () => 1 }, 'document.f is a function'],
    [{ a: [{ b: NaN }] }, 'document.a[0].b is not a finite number'],
    [{ m: new Map() }, 'document.m is an object of a class'],
    [{ s: '\ud800' }, 'document.s is a string with a lone surrogate'],
    [[], 'document is not an object'],
  ])('a value that is not JSON is rejected: %s', (document, message) =>
    withUsers(async ({ users }) => {
      await expect(users.insert(document as never)).rejects.toMatchObject({
        code: 'INVALID_FIELD',
        message: expect.stringContaining(message),
      });
    }),
  );

  test('a bigint of 64 bits is stored and comes back', () =>
    withUsers(async ({ database, users }) => {
      const document = { _key: 'big', id: 1234567890123456789n, small: 5n, size: 2 ** 60 };
      await users.insert(document);
      const found = { id: 1234567890123456789n, small: 5, size: 1152921504606846976n };
      expect(await users.get('big')).toMatchObject(found);
      const query = 'FOR u IN users FILTER u.id == @id RETURN u.id + 1';
      expect(await database.query(query, { id: document.id }).all()).toEqual([document.id + 1n]);
      await users.delete('big');
      await expect(users.insert({ b: 2n ** 64n })).rejects.toMatchObject({
        code: 'NUMBER_OUT_OF_RANGE',
        message:
          'document.b is 18446744073709551616, an integer beyond 64 bits; store it as a string',
      });
    }));

  test('a circular value is rejected', () =>
    withUsers(async ({ users }) => {
      const loop: Record<string, unknown> = {};
      loop['self'] = loop;
      await expect(users.insert(loop)).rejects.toMatchObject({ code: 'LIMIT_EXCEEDED' });
    }));

  test('unknown collections and keys', () =>
    withUsers(async ({ database, users }) => {
      await expect(database.collection('usres').get('a')).rejects.toMatchObject({
        code: 'COLLECTION_NOT_FOUND',
        message: expect.stringContaining('did you mean users?'),
      });
      await expect(users.get('')).rejects.toMatchObject({ code: 'INVALID_KEY' });
      await expect(users.get('k'.repeat(255))).rejects.toMatchObject({ code: 'INVALID_KEY' });
      expect(await users.get('ü'.repeat(127))).toBeUndefined();
    }));
});

test('points of time series are written, read and aggregated', () =>
  withUsers(async ({ database }) => {
    const cpu = await database.createCollection({ name: 'cpu', model: 'timeseries' });
    const times = ['2026-12-01T00:00:00Z', '2026-12-01T00:01:00Z', '2026-12-01T00:05:00Z'];
    const series = [{ tags: { host: 'a1' }, times, values: [1, 3, 8] }];
    expect(await database.tsPut({ collection: 'cpu', series })).toEqual({
      written: 3,
      refused: [],
    });
    const [found] = await database.tsQuery({ collection: 'cpu', tags: { host: 'a1' }, limit: 2 });
    expect(found).toMatchObject({ tags: { host: 'a1' }, values: [1, 3], has_more: true });
    const request = { collection: 'cpu', every: 'PT5M', functions: ['avg', 'max'] };
    expect((await database.tsAggregate(request))[0]!.columns).toEqual({ avg: [2, 8], max: [3, 8] });
    await cpu.drop();
  }));

describe('queries', () => {
  test('accept a string or an aql template, and return rows by iteration, all() or first()', () =>
    withUsers(async ({ database }) => {
      await database.query('FOR i IN 1..2500 INSERT { i } INTO users').all();
      const rows: number[] = [];
      for await (const row of database.query<number>('FOR u IN users SORT u.i RETURN u.i')) {
        rows.push(row);
      }
      expect(rows).toHaveLength(2500);
      expect(rows[2499]).toBe(2500);
      const tagged = {
        query: 'FOR u IN @@p0 FILTER u.i == @p1 RETURN u.i',
        params: { '@p0': 'users', p1: 7 },
      };
      expect(await database.query(tagged).all()).toEqual([7]);
      expect(await database.query('FOR u IN users RETURN 1', {}, { batchSize: 2 }).first()).toBe(1);
      expect(await database.query('FOR u IN users FILTER false RETURN 1').first()).toBeUndefined();
      expect(database.explain('FOR u IN users RETURN u').planText).toContain('users');
    }));

  test('a bind parameter that is undefined is missing, and not null', () =>
    withUsers(async ({ database, users }) => {
      await users.put('ownerless', {});
      const removal = 'FOR u IN users FILTER u.owner == @owner REMOVE u IN users';
      await expect(database.query(removal, { owner: undefined }).all()).rejects.toMatchObject({
        code: 'AQL_BIND_MISSING',
      });
      expect(await users.count()).toBe(1);
    }));

  test('errors are thrown when the result is read', () =>
    withUsers(async ({ env, database }) => {
      const wrong = database.query('RETURN UPER(1)');
      await env.timers.sleep(1);
      await expect(wrong.all()).rejects.toMatchObject({ code: 'AQL_UNKNOWN_FUNCTION' });
      await wrong.close();
    }));

  test('leaving a loop early releases the snapshot', () =>
    withUsers(async ({ database }) => {
      for await (const row of database.query(
        'FOR i IN 1..100000 RETURN i',
        {},
        { batchSize: 10 },
      )) {
        if (row === 25) break;
      }
      const run = await database.query('FOR i IN 1..100000 RETURN i').run();
      expect(run.state).toBe('running');
      await run.close();
      expect(run.state).not.toBe('running');
    }));
});

describe('transactions', () => {
  test('commit atomically, and roll back on any error', () =>
    withUsers(async ({ database, users }) => {
      const result = await database.transaction(async (tx) => {
        await tx.collection('users').put('a', { n: 1 });
        await tx.query('INSERT { _key: "b", n: 2 } INTO users').all();
        expect(await users.get('a')).toBeUndefined();
        return tx.collection('users').count();
      });
      expect(result).toBe(2);
      const boom = new Error('boom');
      const failed = database.transaction(async (tx) => {
        await tx.collection('users').delete('a');
        throw boom;
      });
      await expect(failed).rejects.toBe(boom);
      expect(await users.count()).toBe(2);
    }));

  test('are retried on a conflict, so no update is lost', () =>
    withUsers(async ({ database, users }) => {
      await users.put('counter', { n: 0 });
      const add = (): Promise<unknown> =>
        database.transaction(
          async (tx) => {
            const counters = tx.collection<{ n: number }>('users');
            const { n } = (await counters.get('counter'))!;
            await counters.patch('counter', { n: n + 1 });
          },
          { attemptsMax: 100 },
        );
      await Promise.all(Array.from({ length: 10 }, add));
      expect(await users.get('counter')).toMatchObject({ n: 10 });
    }));

  test('give up after attemptsMax attempts', () =>
    withUsers(async ({ database, users }) => {
      await users.put('hot', { n: 0 });
      let runs = 0;
      const failed = database.transaction(
        async (tx) => {
          runs++;
          await tx.collection('users').get('hot');
          await users.patch('hot', { n: runs });
          await tx.collection('users').patch('hot', { mine: true });
        },
        { attemptsMax: 3 },
      );
      await expect(failed).rejects.toMatchObject({ code: 'WRITE_CONFLICT', retryable: true });
      expect(runs).toBe(3);
    }));
});

describe('changes', () => {
  test('arrive in order, including future ones, until the signal aborts', () =>
    withUsers(async ({ database, users }) => {
      const end = new AbortController();
      const seen: string[] = [];
      const reading = (async () => {
        for await (const change of database.changes({ after: 'now', signal: end.signal })) {
          seen.push(`${change.operation} ${String(change.document?.['_key'])}`);
          if (seen.length === 3) end.abort();
        }
      })();
      await users.put('x', {});
      await users.put('x', { n: 1 });
      await users.delete('x');
      await reading;
      expect(seen).toEqual(['insert x', 'update x', 'remove undefined']);
    }));
});

describe('namespaces', () => {
  test('are isolated from each other', () =>
    withUsers(async ({ database, users }) => {
      const other = database.inNamespace('other');
      expect(other.collections()).toEqual([]);
      await other.createCollection({ name: 'users' });
      await other.collection('users').put('a', { mine: true });
      expect(await users.get('a')).toBeUndefined();
      expect(() => database.inNamespace('not a name')).toThrow(/namespace name/);
    }));
});
