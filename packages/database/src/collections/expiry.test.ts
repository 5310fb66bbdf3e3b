import { describe, expect, test } from 'vitest';
import { byEffort } from '@themisdb/testing/effort';
import type { Database } from '../embedded/types.ts';
import { withDatabase, type TestDatabase } from '../testing/test-database.ts';
import { Expiry, type ExpiryDeps } from './expiry.ts';

const ttl = { type: 'ttl', fields: ['at'], params: { expireAfter: 60 } };

function keys(database: Database): Promise<unknown[]> {
  return database.query('FOR s IN sessions SORT s._key RETURN s._key').all();
}

/** Runs the expiry for some seconds of simulated time. */
async function expireFor(
  { env, open }: TestDatabase,
  seconds: number,
  more: Partial<ExpiryDeps> = {},
): Promise<void> {
  const expiry = new Expiry({ store: open.store, env, isLeading: () => true, ...more });
  await env.timers.sleep(seconds * 1000);
  expiry.close();
}

describe.each(byEffort([3], [1, 3]))('a TTL index on %i shards', (shards) => {
  test('removes entities when their time has passed, and no others', () =>
    withDatabase({ shards }, async (world) => {
      const { database, env } = world;
      const sessions = await database.createCollection({ name: 'sessions' });
      const nowMs = env.clock.nowMs();
      await database
        .query('FOR i IN 1..1100 INSERT { at: @nowMs - 100000 } INTO sessions', { nowMs })
        .all();
      await sessions.createIndex(ttl);
      const expiring = {
        iso: new Date(nowMs).toISOString(),
        ms: nowMs,
        renewed: nowMs,
        seconds: nowMs / 1000,
      };
      const lasting = {
        array: [1],
        future: nowMs + 1e6,
        impossible: '1999-02-31',
        none: null,
        text: '1999',
        zero: 0,
      };
      const all = { ...expiring, ...lasting };
      for (const [key, at] of Object.entries(all)) await sessions.put(key, { at });

      await expireFor(world, 15, { isLeading: () => false });
      expect(await keys(database)).toHaveLength(1110);
      await expireFor(world, 15);
      expect(await keys(database)).toEqual(Object.keys(all).sort());
      await sessions.put('renewed', { at: env.clock.nowMs() });
      await expireFor(world, 45);
      expect(await keys(database)).toEqual([...Object.keys(lasting), 'renewed'].sort());
    }));

  test('keeps an entity that is renewed during the scan', () =>
    withDatabase({ shards }, async (world) => {
      const sessions = await world.database.createCollection({ name: 'sessions' });
      await sessions.createIndex(ttl);
      for (const key of ['old', 'renewed']) await sessions.put(key, { at: '2000-01-01' });
      const { store } = world.open;
      const beginSnapshot = store.beginSnapshot.bind(store);
      store.beginSnapshot = async (options) => {
        store.beginSnapshot = beginSnapshot;
        const snapshot = await beginSnapshot(options);
        await sessions.put('renewed', { at: '9000-01-01' });
        return snapshot;
      };
      await expireFor(world, 15);
      expect(await keys(world.database)).toEqual(['renewed']);
    }));

  test('skips and logs an entity that a foreign key protects', () =>
    withDatabase({ shards }, async (world) => {
      const { database, env } = world;
      const sessions = await database.createCollection({ name: 'sessions' });
      await sessions.createIndex(ttl);
      for (const key of ['a', 'b', 'c', 'd']) await sessions.put(key, { at: '2000-01-01' });
      const carts = await database.createCollection({
        name: 'carts',
        model: 'relational',
        columns: [{ name: 'session', type: 'string' }],
        foreignKeys: [{ column: 'session', references: { collection: 'sessions' } }],
      });
      await carts.put('cart', { session: 'b' });
      const logged: unknown[] = [];
      const log = {
        write: (_level: string, _message: string, fields: unknown) => void logged.push(fields),
      };
      await expireFor(world, 15, { env: { clock: env.clock, timers: env.timers, log } });
      expect(await keys(database)).toEqual(['b']);
      expect(logged).toMatchObject([{ collection: 'default/sessions', refused: 1 }]);
    }));

  test('many protected entities block neither other indexes nor later entities', () =>
    withDatabase({ shards }, async (world) => {
      const { database, env } = world;
      const accounts = await database.createCollection({ name: 'accounts' });
      const sessions = await database.createCollection({ name: 'sessions' });
      const carts = await database.createCollection({
        name: 'carts',
        model: 'relational',
        columns: [{ name: 'account', type: 'string' }],
        foreignKeys: [{ column: 'account', references: { collection: 'accounts' } }],
      });
      for (let i = 0; i < 40; i++) {
        await accounts.put(`a${i}`, { at: '2000-01-01' });
        await carts.put(`c${i}`, { account: `a${i}` });
      }
      for (const collection of [accounts, sessions]) {
        await collection.put('free', { at: '2001-01-01' });
        await collection.createIndex(ttl);
      }
      // Each batch takes a second, as on a busy server.
      const timers = {
        after: env.timers.after.bind(env.timers),
        yield: () => env.timers.sleep(1000),
        defer: (run: () => void) => env.timers.defer(run),
      } as typeof env.timers;
      const slow = { clock: env.clock, timers, log: { write: () => {} } };
      const expiry = new Expiry({ store: world.open.store, env: slow, isLeading: () => true });
      await env.timers.sleep(30_000);
      expect(await keys(database)).toEqual([]);
      await env.timers.sleep(200_000);
      expiry.close();
      const left = await database.query('FOR a IN accounts RETURN a._key').all();
      expect(left).toHaveLength(40);
      expect(left).not.toContain('free');
    }));
});

test('nothing expires by a clock that has jumped ahead of retention time', () =>
  withDatabase({}, async (world) => {
    const { database, env } = world;
    const sessions = await database.createCollection({ name: 'sessions' });
    await sessions.createIndex(ttl);
    await sessions.put('recent', { at: env.clock.nowMs() });
    const clock = {
      nowMs: () => env.clock.nowMs() + 1e10,
      monotonicMs: () => env.clock.monotonicMs(),
      cluster: { isSet: true, maxOffsetMs: 500, retentionMs: () => env.clock.nowMs() },
    };
    await expireFor(world, 15, { env: { clock, timers: env.timers, log: env.log } });
    expect(await keys(database)).toEqual(['recent']);
  }));

test('an invalid TTL index is rejected', () =>
  withDatabase({}, async ({ database }) => {
    const sessions = await database.createCollection({ name: 'sessions' });
    for (const change of [
      { params: {} },
      { params: { expireAfter: -1 } },
      { params: { expireAfter: '60' } },
      { params: { expireAfter: 1, unit: 'day' } },
      { fields: ['a', 'b'] },
      { fields: ['a[*]'] },
      { unique: true },
    ])
      await expect(sessions.createIndex({ ...ttl, ...change })).rejects.toMatchObject({
        code: 'INVALID_INDEX',
      });
  }));

test('an index that could have no effect is rejected', () =>
  withDatabase({}, async ({ database }) => {
    const columns = [{ name: 'at', type: 'bool' }] as const;
    const table = await database.createCollection({ name: 't', model: 'relational', columns });
    await expect(table.createIndex(ttl)).rejects.toThrow(/column at has the type bool/);
    const series = await database.createCollection({ name: 's', model: 'timeseries' });
    await expect(series.createIndex(ttl)).rejects.toThrow(/set its "retention"/);
    await expect(
      series.createIndex({ type: 'persistent', fields: ['tags.host'], global: true }),
    ).rejects.toThrow(/cannot be global/);
  }));

test('a decimal column can have a TTL index only if it stores numbers', () =>
  withDatabase({}, async ({ database }) => {
    const columns = [
      { name: 'at', type: 'decimal', precision: 15, scale: 3 },
      { name: 'wide', type: 'decimal', precision: 16, scale: 3 },
    ] as const;
    const table = await database.createCollection({ name: 't', model: 'relational', columns });
    await table.createIndex(ttl);
    await expect(table.createIndex({ ...ttl, fields: ['wide'] })).rejects.toThrow(/as strings/);
  }));
