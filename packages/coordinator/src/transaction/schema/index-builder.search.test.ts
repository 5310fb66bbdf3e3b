import { expect, test } from 'vitest';
import { makeMemoryEngine, type KvEngine } from '@themisdb/kv';
import { themisError } from '@themisdb/protocol';
import { runTransaction, verify, type Store } from '@themisdb/storage';
import type { IndexInfo } from '@themisdb/catalog';
import { allOf, doc, longTime } from '@themisdb/storage/testing';
import { makeSimEnv, type SimEnv } from '@themisdb/testing';
import { openWal } from '@themisdb/wal';
import { openLocalShards, type LocalShards } from '../../testing/local-shards.ts';

const count = 3000;
const byN = { type: 'persistent', fields: ['n'] };

/** Opens shards whose scans take 5 ms for each entry, so that a build lasts several simulated seconds. */
async function open(env: SimEnv, engine: KvEngine, shards: number): Promise<LocalShards> {
  const scan = engine.scan.bind(engine);
  engine.scan = async function* (range, options) {
    for await (const batch of scan(range, options)) {
      await env.timers.sleep(5 * batch.length);
      yield batch;
    }
  };
  const wal = await openWal(env, { directory: 'wal', segmentBytes: 64 * 1024 });
  return openLocalShards(
    { env, engine, wal, limits: { sortBytes: 40_000, bulkBytesMin: 4096 } },
    shards,
  );
}

async function fill(store: Store): Promise<void> {
  const made = await store.createCollection('default', { name: 'c' });
  const rows = Array.from({ length: count }, (_, n) => doc({ _key: `k${n}`, n }));
  await runTransaction(store, {}, (t) => t.writer(made).insertMany(rows));
}

const collectionOf = (store: Store) => store.catalog().find('default', 'c')!;
const indexOf = (store: Store): IndexInfo | undefined => collectionOf(store).indexes[0];

async function doneOf({ store }: LocalShards): Promise<number> {
  const index = indexOf(store);
  return index === undefined ? 0 : (await store.statistics.indexBuildProgress(index)).done;
}

test.each([1, 3])('a build resumes from its position after a crash, %i shards', async (shards) => {
  const env = makeSimEnv(shards);
  const engine = makeMemoryEngine({ crashable: true });
  const done = await env.run(async () => {
    const opened = await open(env, engine, shards);
    await fill(opened.store);
    opened.store.createIndex(collectionOf(opened.store), byN).catch(() => undefined);
    while ((await doneOf(opened)) < count / 3) await env.timers.sleep(1);
    return doneOf(opened);
  }, longTime);
  env.crash();
  await env.run(async () => {
    const opened = await open(env, engine.crash(env.prng), shards);
    const { store, stores } = opened;
    // A later position may have reached the log too.
    const resumed = await store.statistics.indexBuildProgress(indexOf(store)!);
    expect([resumed.done >= done, resumed.done < count, resumed.total]).toEqual([
      true,
      true,
      count,
    ]);
    while (indexOf(store)!.state === 'building') {
      expect(await doneOf(opened)).toBeGreaterThanOrEqual(done);
      await env.timers.sleep(100);
    }
    expect(await doneOf(opened), 'the position is deleted').toBe(0);
    const { result } = await runTransaction(store, { readOnly: true }, (t) =>
      allOf(t.reader(collectionOf(store)).scanIndex(indexOf(store)!, { equal: [] })),
    );
    expect(result).toHaveLength(count);
    expect((await verify(...stores.values())).faults).toEqual([]);
    await opened.close();
  }, longTime);
});

test('a disk that fills during a build fails it with DISK_FULL, and loses nothing', async () => {
  const env = makeSimEnv(1);
  await env.run(async () => {
    const opened = await open(env, makeMemoryEngine(), 1);
    const { store, stores } = opened;
    await fill(store);
    env.disk.setCapacity(env.disk.usedBytes() + 70_000);
    const spec = { ...byN, storedValues: ['_key'], unique: true };
    await expect(store.createIndex(collectionOf(store), spec)).rejects.toMatchObject({
      code: 'DISK_FULL',
    });
    env.disk.setCapacity(Infinity);
    expect((await store.createIndex(collectionOf(store), spec)).state).toBe('ready');
    expect((await verify(...stores.values())).faults).toEqual([]);
    await opened.close();
  }, longTime);
});

test('a build that loses its leader does not claim that it had no effect', async () => {
  const env = makeSimEnv(1);
  await env.run(async () => {
    const opened = await open(env, makeMemoryEngine(), 1);
    const { store } = opened;
    await fill(store);
    const loseLeader = (): never => {
      throw themisError('NOT_LEADER', { message: 'replica 2 leads' });
    };
    await expect(store.createIndex(collectionOf(store), byN, loseLeader)).rejects.toMatchObject({
      code: 'UNKNOWN_OUTCOME',
    });
    while (indexOf(store)!.state === 'building') await env.timers.sleep(100);
    await opened.close();
  }, longTime);
});

test.each([1, 3])('writers with the default retries survive a build, %i shards', async (shards) => {
  const env = makeSimEnv(shards);
  await env.run(async () => {
    const opened = await open(env, makeMemoryEngine(), shards);
    const { store, stores } = opened;
    await fill(store);
    const write = async (): Promise<void> => {
      for (let n = count; indexOf(store)?.state !== 'ready'; n++) {
        const row = doc({ _key: `k${env.prng.below(count)}`, n });
        await runTransaction(store, {}, (t) => t.writer(t.catalog.find('default', 'c')!).put(row));
        await env.timers.sleep(200 * env.prng.float());
      }
    };
    await Promise.all([write(), write(), store.createIndex(collectionOf(store), byN)]);
    expect((await verify(...stores.values())).faults).toEqual([]);
    await opened.close();
  }, longTime);
});
