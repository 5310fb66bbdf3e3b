import { toHex } from '@themisdb/base';
import { makeSimEnv, type SimEnv } from '@themisdb/testing';
import { byEffort, longTest } from '@themisdb/testing/effort';
import { runKvModelCheck } from '@themisdb/testing/kv-contract';
import { expect, test } from 'vitest';
import { withApplyBuffer } from '../buffer/apply-buffer.ts';
import type { KvBatch, KvEngine, KvSnapshot, ReadOptions } from '../engine.ts';
import { withLayers } from '../layers/layered-engine.ts';
import { makeMemoryEngine } from '../memory/memory-engine.ts';
import { filterBlock } from '../runs/block.ts';
import {
  contents,
  first,
  ingest,
  keyOf,
  randomBatch,
  seeds,
  slow,
  tiny,
} from '../testing/layers.ts';
import type { OwnerCalls } from './base.ts';
import { openMirror, type EngineMirror } from './follow.ts';
import { Mirrors, type MirrorLease, type MirrorsOptions } from './mirrors.ts';

/** There is room for a few slots only, and every written key gets one. */
const buffer = { slotBytes: 1400, isRow: () => true, regionPrefixBytes: 1 };

interface Joined {
  readonly mirror: EngineMirror;
  readonly lease: MirrorLease;
  evictedFor: string | undefined;
  reads: number;
}

/** An engine with its mirrors. Every other batch reaches them as an origin. */
class Owner {
  readonly engine: KvEngine;
  readonly mirrors: Mirrors;
  readonly #env: SimEnv;
  readonly #log: KvBatch[] = [];

  private constructor(env: SimEnv, engine: KvEngine, options: Partial<MirrorsOptions>) {
    this.#env = env;
    this.engine = engine;
    this.mirrors = new Mirrors(engine, env, { folder: 'feed', segmentBytes: 2000, ...options });
  }

  static async open(env: SimEnv, options: Partial<MirrorsOptions> = {}): Promise<Owner> {
    const layers = await withLayers(slow(makeMemoryEngine(), env), env, { ...tiny, foldKeys: 3 });
    const engine = withApplyBuffer(layers, { ...buffer, timers: env.timers, drainOperations: 5 });
    return new Owner(env, engine, options);
  }

  async write(batch: KvBatch): Promise<void> {
    const { prng } = this.#env;
    if (prng.chance(0.5)) return await this.engine.write(batch);
    const writes = prng.between(0, batch.length);
    const index = this.#log.push(batch.slice(0, writes));
    await this.engine.write(batch, { log: 1, index, writes, encode: (out) => out.varint(index) });
  }

  async join(): Promise<Joined> {
    const { timers, prng } = this.#env;
    const state = { evictedFor: undefined as string | undefined, reads: 0 };
    const lease = await this.mirrors.join((reason) => (state.evictedFor = reason));
    const delayed = async <Result>(call: Promise<Result>): Promise<Result> => {
      state.reads++;
      return (await Promise.all([call, timers.sleep(prng.float())]))[0];
    };
    const owner: OwnerCalls = {
      ...lease,
      get: (base, keys) => delayed(lease.get(base, keys)),
      scan: (base, request) => delayed(lease.scan(base, request)),
    };
    const readCache = { bytesMax: 20_000, regionPrefixBytes: 1 };
    const { start } = lease;
    const mirror = await openMirror(this.#env, { owner, start, layers: tiny, buffer, readCache });
    mirror.onOrigin = (_, entries) => mirror.engine.write(this.#log[entries.varint() - 1]!);
    return Object.assign(state, { mirror, lease });
  }

  async leave({ mirror, lease }: Joined): Promise<void> {
    await mirror.close();
    lease.end();
  }
}

/** Writes to the owner, and reads from a mirror. New mirrors join beside the writes, and take over. */
async function throughMirrors(env: SimEnv, owner: Owner): Promise<KvEngine> {
  const all = [await owner.join()];
  const sources = new WeakMap<KvSnapshot, KvEngine>();
  const engineOf = (options?: ReadOptions): KvEngine =>
    sources.get(options?.snapshot as KvSnapshot) ?? all.at(-1)!.mirror.engine;
  return {
    get: (key, options) => engineOf(options).get(key, options),
    multiGet: (keys, options) => engineOf(options).multiGet(keys, options),
    scan: (range, options) => engineOf(options).scan(range, options),
    cursor: (range, options) => engineOf(options).cursor!(range, options),
    snapshot() {
      const snapshot = engineOf().snapshot();
      sources.set(snapshot, engineOf());
      return snapshot;
    },
    async write(batch) {
      const joining = env.prng.chance(0.01) ? owner.join() : undefined;
      await owner.write(batch);
      const joined = await joining;
      await joined?.mirror.catchUp();
      if (joined !== undefined) all.push(joined);
      await all.at(-1)!.mirror.catchUp();
    },
    flush: () => owner.engine.flush(),
    compact: (range) => owner.engine.compact(range),
    approximateSize: (range) => engineOf().approximateSize(range),
    stats: () => owner.engine.stats(),
    async close() {
      for (const each of all) await owner.leave(each);
    },
  };
}

test.each(seeds(byEffort(1, 3, 100)))('a mirror passes the model check, seed %i', async (seed) => {
  const env = makeSimEnv(seed);
  await env.run(async () => {
    const engine = await throughMirrors(env, await Owner.open(env));
    await runKvModelCheck(engine, env.prng, byEffort(800, 3000, 3000));
    expect(engine.stats().runs!.folds).toBeGreaterThan(0);
    await engine.close();
  });
});

test.each(seeds(byEffort(1, 4, 200)))(
  'a mirror equals its owner through loads, range deletions, merges and pruning, seed %i',
  longTest,
  async (seed) => {
    const env = makeSimEnv(seed);
    const { prng } = env;
    await env.run(async () => {
      const owner = await Owner.open(env);
      const model = makeMemoryEngine();
      let joined = await owner.join();
      let held = [joined.mirror.engine.snapshot(), model.snapshot()];
      for (let step = 0; step < byEffort(150, 400, 400); step++) {
        const batch = randomBatch(prng);
        await owner.write(batch);
        await model.write(batch);
        if (step % 100 === 99) {
          await owner.engine.compact();
          await owner.engine.prune!(first, (block) => filterBlock(block, () => false));
          const left = await contents(owner.engine);
          await model.write([{ type: 'deleteRange', gte: first, lt: Uint8Array.of(2) }]);
          for await (const entries of owner.engine.scan({ gte: first, lt: Uint8Array.of(2) }))
            await model.write(entries.map((entry) => ({ type: 'put', ...entry })));
          expect(await contents(model)).toBe(left);
        }
        await env.timers.sleep(prng.pick([0, 0, 2, 40, 300]));
        if (prng.chance(0.3)) continue;
        const isReplaced = prng.chance(0.03);
        if (isReplaced) {
          await owner.leave(joined);
          joined = await owner.join();
        }
        await joined.mirror.catchUp();
        if (isReplaced || prng.chance(0.03)) {
          for (const old of held) old.release();
          held = [joined.mirror.engine.snapshot(), model.snapshot()];
        }
        const keys = seeds(8).map(() => keyOf(prng.between(1, 2), prng.below(prng.pick([8, 70]))));
        const snapshots = prng.pick([held, [], []]);
        const [actual, expected] = await Promise.all(
          [joined.mirror.engine, model].map(async (each, i) => {
            const at = { snapshot: snapshots[i] };
            const values = (await each.multiGet(keys, at)).map((value) => value && toHex(value));
            return [...values, await contents(each, { gte: keys[0], lt: keys[1] }, at)].join();
          }),
        );
        expect(actual, `step ${step}`).toBe(expected);
      }
      expect(owner.engine.stats().runs!.merges).toBeGreaterThan(0);

      // A mirror that has caught up keeps one base, one segment, and only the files of the newest manifest.
      for (const old of held) old.release();
      await owner.engine.compact();
      await env.timers.sleep(2000);
      await joined.mirror.catchUp();
      await env.timers.sleep(30_000);
      await joined.mirror.catchUp();
      await env.timers.sleep(30_000);
      expect(owner.mirrors.stats.bases).toBe(1);
      expect((await env.disk.list('feed')).length).toBeLessThanOrEqual(2);
      expect(joined.mirror.engine.stats().runs!.files).toBe(owner.engine.stats().runs!.files);
    });
  },
);

test('a mirror reads loaded keys from the files, without its owner', async () => {
  const env = makeSimEnv(1);
  await env.run(async () => {
    const owner = await Owner.open(env);
    const joined = await owner.join();
    await owner.write([ingest(first, seeds(50))]);
    await joined.mirror.catchUp();
    const { reads } = joined;
    for (const n of seeds(50)) expect(await joined.mirror.engine.get(keyOf(1, n))).toBeDefined();
    expect(joined.reads).toBe(reads);
  });
});

test('a record that exceeds the buffer of the reader arrives whole', async () => {
  const env = makeSimEnv(1);
  await env.run(async () => {
    const owner = await Owner.open(env, { segmentBytes: 2 ** 30 });
    const { mirror } = await owner.join();
    const sizes = [10, 700_000, 200_000, 200_000, 10];
    for (const [n, size] of sizes.entries())
      await owner.engine.write([{ type: 'put', key: keyOf(1, n), value: new Uint8Array(size) }]);
    await mirror.catchUp();
    const values = await mirror.engine.multiGet(sizes.map((_, n) => keyOf(1, n)));
    expect(values.map((value) => value?.length)).toEqual(sizes);
  });
});

const putOf = (n: number): KvBatch => [
  { type: 'put', key: keyOf(1, n), value: new Uint8Array(100) },
];

test('a mirror that lags is evicted, and the others go on', async () => {
  const env = makeSimEnv(1);
  await env.run(async () => {
    const owner = await Owner.open(env, { lagBytesMax: 10_000 });
    const [stopped, running] = [await owner.join(), await owner.join()];
    for (const n of seeds(200)) {
      await owner.engine.write(putOf(n));
      await env.timers.sleep(5);
      await running.mirror.catchUp();
    }
    expect([stopped.evictedFor, running.evictedFor]).toEqual([
      'it lags by more than 10000 bytes',
      undefined,
    ]);
    expect(await contents(running.mirror.engine)).toBe(await contents(owner.engine));
    await expect(stopped.lease.get(stopped.lease.start.base, [])).rejects.toMatchObject({
      code: 'CONNECTION_FAILED',
    });
  });
});

test('a full disk under the feed evicts all mirrors before the write completes, and new ones can join later', async () => {
  const env = makeSimEnv(1);
  await env.run(async () => {
    const owner = await Owner.open(env);
    const before = [await owner.join(), await owner.join()];
    env.disk.setCapacity(env.disk.usedBytes() + 20);
    expect(owner.engine.write(putOf(1))).toBeUndefined();
    for (const { evictedFor } of before) expect(evictedFor).toMatch(/feed cannot be written/);
    expect(owner.mirrors.stats).toMatchObject({ mirrors: 0, bases: 0 });
    env.disk.setCapacity(Infinity);
    const { mirror } = await owner.join();
    await owner.engine.write(putOf(2));
    await mirror.catchUp();
    expect(await contents(mirror.engine)).toBe(await contents(owner.engine));
  });
});

test('a purge waits for the readers of earlier bases, and leaves nothing in the feed', async () => {
  const env = makeSimEnv(1);
  await env.run(async () => {
    const owner = await Owner.open(env);
    const { mirror } = await owner.join();
    const secret = new Uint8Array(100);
    await owner.engine.write([{ type: 'put', key: keyOf(1, 1), value: secret }]);
    await owner.engine.flush();
    await mirror.catchUp();
    const reader = mirror.engine.snapshot();
    await owner.engine.write([{ type: 'delete', key: keyOf(1, 1) }]);
    await owner.engine.flush();

    let isPurged = false;
    void owner.mirrors.purge(new AbortController().signal).then(() => (isPurged = true));
    const follow = async (): Promise<void> => {
      await env.timers.sleep(500);
      await mirror.catchUp();
      await env.timers.sleep(500);
    };
    await follow();
    expect(isPurged).toBe(false);
    reader.release();
    await follow();
    expect(isPurged).toBe(true);
    expect(await env.disk.list('feed')).toEqual(['1.feed']);
  });
});

test('the owner knows the oldest entry of a log that a mirror can still read', async () => {
  const env = makeSimEnv(1);
  await env.run(async () => {
    const { engine, mirrors } = await Owner.open(env);
    expect(mirrors.oldestIndex(1)).toBe(Infinity);
    const lease = await mirrors.join(() => {});
    for (const index of [1, 2, 3]) {
      await engine.write(putOf(index), { log: 1, index, writes: 1, encode() {} });
      await engine.flush();
    }
    expect(mirrors.oldestIndex(1)).toBe(0);
    for (const base of [1, 2, 3]) lease.releaseBase(base);
    // The base that a drain makes is dated by the drain before it.
    expect(mirrors.oldestIndex(1)).toBe(2);
    lease.end();
    expect(mirrors.oldestIndex(1)).toBe(Infinity);
  });
});
