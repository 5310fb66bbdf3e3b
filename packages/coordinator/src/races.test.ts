import { expect, test } from 'vitest';
import { hasCode } from '@themisdb/base';
import { equalArcs, loadTokenHash } from '@themisdb/sharding';
import { idempotencyToken, runTransaction, type Shard, type Transaction } from '@themisdb/storage';
import type { CollectionInfo } from '@themisdb/catalog';
import { allOf, doc, idOf, ShardGroup } from '@themisdb/storage/testing';
import { makeSimEnv, type SimEnv } from '@themisdb/testing';
import type { Coordinator } from './coordinator.ts';
import { openOverGroups } from './testing/coordinators.ts';
import { checkSettled } from './testing/settled.ts';

// Tests interleavings that random testing rarely finds. Each test delays one call while another
// operation runs.

const tokenOf = await loadTokenHash();
const map = equalArcs(3);

interface Race {
  readonly env: SimEnv;
  readonly store: Coordinator;
  readonly books: CollectionInfo;
  /**
   * Delays the next call with this name. Once that call is made, resolves with a function that releases
   * it.
   */
  readonly hold: (name: keyof Shard) => Promise<() => void>;
}

/** Runs the body on three shards, and checks all replicas afterwards. */
async function race(body: (race: Race) => Promise<void>): Promise<void> {
  const env = makeSimEnv(1);
  await env.run(async () => {
    const groups = await Promise.all([1, 2, 3].map((id) => ShardGroup.open(env, id, 2, 3)));
    const holds = new Map<keyof Shard, (goOn: () => void) => void>();
    const carry = async <Result>(
      name: keyof Shard,
      run: () => Promise<Result>,
    ): Promise<Result> => {
      const held = holds.get(name);
      holds.delete(name);
      if (held !== undefined) await new Promise<void>(held);
      return run();
    };
    const store = await openOverGroups(groups, 0, ({ name }, run) => carry(name, run));
    // Catalog changes are decided by the node's own replica, without a call between nodes.
    const { participant } = groups[0]!.replicas[0]!.store;
    const decide = participant.decide.bind(participant);
    participant.decide = (...given) => carry('decide', () => decide(...given));

    const begin = participant.expect.bind(participant);
    participant.expect = () => carry('expect', async () => begin());
    const books = await store.createCollection('default', { name: 'books' });
    await body({ env, store, books, hold: (name) => new Promise((held) => holds.set(name, held)) });
    await env.timers.sleep(5000);
    await checkSettled(groups, store);
  });
}

async function moveToken(store: Coordinator, token: bigint, to: number): Promise<void> {
  const range = { start: token, end: token + 1n };
  let steps = 0;
  for await (const _ of store.moves.moveRange({ from: map.shardOf(token), to, range })) steps++;
  expect(steps).toBe(1);
}

function otherShard(token: bigint): number {
  return (map.shardOf(token) % 3) + 1;
}

function keysOn(shard: number, collection: CollectionInfo): string[] {
  const keys = Array.from({ length: 60 }, (_, n) => `k${n}`);
  return keys.filter((key) => map.shardOf(tokenOf(idOf(collection, key))) === shard);
}

async function isCommitted(transaction: Transaction): Promise<boolean> {
  try {
    await transaction.commit();
    return true;
  } catch (error) {
    if (hasCode(error, 'WRITE_CONFLICT')) return false;
    throw error;
  }
}

test('a move takes along a collection that was made after it had read its range', () =>
  race(async ({ store, hold }) => {
    const held = hold('expect');
    const moving = (async (): Promise<void> => {
      for await (const _ of store.moves.moveRange({ from: 1, to: 2, range: map.rangesOf(1)[0]! }));
    })();
    const goOn = await held;
    const films = await store.createCollection('default', { name: 'films' });
    // The first step of the move covers only a narrow range, so search for a key that falls within it.
    let n = 0;
    while (tokenOf(idOf(films, `f${n}`)) >= 2n ** 53n) n++;
    await runTransaction(store, {}, (t) => t.writer(films).insert(doc({ _key: `f${n}` })));
    goOn();
    await moving;
    await runTransaction(store, {}, async (t) => {
      expect(await t.reader(films).get(idOf(films, `f${n}`))).toBeDefined();
    });
  }));

test('a move takes along the entries of an index that was built after it had read its range', () =>
  race(async ({ store, books, hold }) => {
    await runTransaction(store, {}, (t) => t.writer(books).insert(doc({ _key: 'a', isbn: 1 })));
    const token = tokenOf(idOf(books, 'a'));
    const held = hold('expect');
    const moving = moveToken(store, token, otherShard(token));
    const goOn = await held;
    await store.createIndex(books, { type: 'persistent', fields: ['isbn'] });
    goOn();
    await moving;
  }));

test('an index has the entries of a shard that commits its declaration late', () =>
  race(async ({ env, store, books, hold }) => {
    for (const shard of [1, 2, 3])
      await runTransaction(store, {}, (t) =>
        t.writer(books).insert(doc({ _key: keysOn(shard, books)[0]!, isbn: shard })),
      );
    const held = hold('commitPrepared');
    const building = store.createIndex(books, { type: 'persistent', fields: ['isbn'] });
    const goOn = await held;
    await env.timers.sleep(100);
    goOn();
    await building;
  }));

test('a shard that takes two ranges in the same instant owns both', () =>
  race(async ({ store, hold }) => {
    const tokens = [1, 2].map((shard) => map.rangesOf(shard)[0]!.start);
    const [moves, goOns]: [Promise<void>[], (() => void)[]] = [[], []];
    for (const token of tokens) {
      const held = hold('decide');
      moves.push(moveToken(store, token, 3));
      goOns.push(await held);
    }
    for (const goOn of goOns) goOn();
    await Promise.all(moves);
    expect(tokens.map((token) => store.shardMap.shardOf(token))).toEqual([3, 3]);
  }));

test('a shard that receives a range while the catalog changes applies both', () =>
  race(async ({ store, hold }) => {
    const token = map.rangesOf(2)[0]!.start;
    const first = hold('decide');
    const moving = moveToken(store, token, 1);
    const goOns = [await first];
    const second = hold('decide');
    const creating = store.createAnalyzer('default', 'plain', doc({ type: 'identity' }));
    goOns.push(await second);
    for (const goOn of goOns) goOn();
    await Promise.all([moving, creating]);
    expect(store.shardMap.shardOf(token)).toBe(1);
    expect(store.catalog().findAnalyzer('default', 'plain')).toBeDefined();
  }));

test('the answer to an idempotency key is not left behind in a range that is leaving', () =>
  race(async ({ store, hold }) => {
    const token = idempotencyToken('order-1');
    const t = store.begin();
    expect(await t.findIdempotencyRecord('order-1')).toBeUndefined();
    t.putIdempotencyRecord('order-1', { fingerprint: 'f', body: 1 });
    const held = hold('decide');
    const moving = moveToken(store, token, otherShard(token));
    const goOn = await held;
    const isDone = await isCommitted(t);
    goOn();
    await moving;
    expect((await store.findIdempotencyRecord('order-1')) !== undefined).toBe(isDone);
  }));

test.each(['dropIndex', 'dropNamespace', 'truncateCollection', 'dropCollection'] as const)(
  'a shard that has prepared nothing but a unique value can finish although %s comes between',
  (change) =>
    race(async ({ env, store, books, hold }) => {
      const index = await store.createIndex(books, {
        type: 'persistent',
        fields: ['isbn'],
        unique: true,
      });
      const run = (): Promise<unknown> =>
        change === 'dropNamespace' ? store.dropNamespace('default') : store[change](books, index);
      // A change that locks its table cannot begin before the writer.
      const held = change.endsWith('Collection') ? undefined : hold('expect');
      let changing = held && run();
      const goOnChanging = await held;
      let goOn: (() => void) | undefined;
      void hold('commitPrepared').then((given) => (goOn = given));
      // Insert until the entry that reserves a unique value lands on a different shard from its entity, so
      // that the insert needs two-phase commit.
      for (let isbn = 0; ; isbn++) {
        await runTransaction(store, {}, (t) => t.writer(books).insert(doc({ isbn })));
        if (goOn !== undefined) break;
      }
      goOnChanging?.();
      changing ??= run();
      await env.timers.sleep(100);
      goOn();
      await changing;
    }),
);

test('of two transactions that each miss what the other writes, one is refused: points, too', () =>
  race(async ({ env, store, books, hold }) => {
    const cpu = await store.createCollection('default', { name: 'cpu', model: 'timeseries' });
    const putPoint = (t: Transaction): Promise<unknown> =>
      t
        .writer(cpu)
        .putPoints([
          { tags: doc({ host: 'a' }), times: [Math.floor(env.clock.nowMs())], values: [1] },
        ]);
    await runTransaction(store, {}, putPoint);
    await env.timers.sleep(10);
    const [writer, reader] = [store.begin(), store.begin()];
    const series = (await allOf(reader.reader(cpu).scan()))[0]!.uuid;
    const [a, b] = keysOn(otherShard(tokenOf(series)), books) as [string, string];
    await writer.reader(books).get(idOf(books, a));
    await writer.writer(books).insert(doc({ _key: b }));
    await putPoint(writer);
    for await (const _ of reader.reader(cpu).readPoints(series));
    await reader.writer(books).insert(doc({ _key: a }));
    const held = hold('commitPrepared');
    await writer.commit();
    const goOn = await held;
    expect(await isCommitted(reader)).toBe(false);
    goOn();
  }));

test('a read that waits for the removal of a series does not see its points', () =>
  race(async ({ env, store, books, hold }) => {
    const cpu = await store.createCollection('default', { name: 'cpu', model: 'timeseries' });
    const hosts = ['a', 'b', 'c', 'd', 'e', 'f'];
    const series = hosts.map((host) => idOf(cpu, JSON.stringify({ host })));
    const now = Math.floor(env.clock.nowMs());
    const putPoints = (t: Transaction, value: number): Promise<unknown> =>
      t
        .writer(cpu)
        .putPoints(
          hosts.map((host) => ({ tags: doc({ host }), times: [now + value], values: [value] })),
        );
    await runTransaction(store, {}, (t) => putPoints(t, 1));
    await env.timers.sleep(100);
    const held = hold('commitPrepared');
    await runTransaction(store, {}, async (t) => {
      for (const each of series) await t.writer(cpu).remove(each);
      await putPoints(t, 2);
    });
    const goOn = await held;
    const reading = runTransaction(store, { readOnly: true, attemptsMax: 2 }, async (t) => {
      // Counting takes a snapshot of all shards, in which the removal is in doubt.
      await t.reader(books).count();
      const values: unknown[] = [];
      for (const each of series)
        for await (const points of t.reader(cpu).readPoints(each)) values.push(...points.values);
      return values;
    });
    await env.timers.sleep(100);
    goOn();
    expect((await reading).result).toEqual(hosts.map(() => 2));
  }));

test('a read does not wait for ever for a transaction whose deciding shard is silent', () =>
  race(async ({ store, books, hold }) => {
    const silent = [hold('decide'), hold('outcome')];
    const transaction = store.begin();
    const keys = [...keysOn(2, books).slice(0, 2), keysOn(3, books)[0]!];
    for (const _key of keys) await transaction.writer(books).insert(doc({ _key }));
    const committing = isCommitted(transaction);
    const held = await Promise.all(silent);
    const read = runTransaction(store, { readOnly: true }, (t) => t.reader(books).count());
    await expect(read).rejects.toMatchObject({
      code: 'NO_LEADER',
      details: { shard: 2 },
    });
    for (const goOn of held) goOn();
    await committing;
  }));
