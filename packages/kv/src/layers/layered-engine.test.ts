import { runKvModelCheck } from '@themisdb/testing/kv-contract';
import { hasCode, toHex } from '@themisdb/base';
import { makeSimEnv } from '@themisdb/testing';
import { byEffort, longTest } from '@themisdb/testing/effort';
import { expect, test } from 'vitest';
import { withApplyBuffer } from '../buffer/apply-buffer.ts';
import {
  scanBatchBytes,
  type KvBatch,
  type KvEngine,
  type KvEntry,
  type KvRange,
  type KvSnapshot,
  type KvWrite,
} from '../engine.ts';
import { makeMemoryEngine } from '../memory/memory-engine.ts';
import { entriesOfBlock, filterBlock, scanBlocks } from '../runs/block.ts';
import { packEntries, packRuns, piecesOf, scanFiles } from '../runs/pack.ts';
import { readRun } from '../runs/run-format.ts';
import {
  contents,
  first,
  ingest,
  keyOf,
  randomBatch,
  seeds,
  show,
  slow,
  staging,
  tiny,
} from '../testing/layers.ts';
import { spanOf } from './inner-keys.ts';
import { withLayers } from './layered-engine.ts';

/** Copies a snapshot as a replica move does, and returns the number of files that passed unchanged. */
async function copy(
  from: KvEngine,
  snapshot: KvSnapshot,
  to: KvEngine,
  range: KvRange = {},
): Promise<number> {
  let unchanged = 0;
  for (const piece of piecesOf(from, range, { snapshot })) {
    const stored = await piece.readFile?.(() => Promise.resolve());
    if (stored !== undefined) unchanged++;
    for await (const run of stored ? [stored] : packRuns(piece.blocks(), tiny, 100))
      await to.write([{ type: 'ingest', ...run }]);
  }
  return unchanged;
}

test.each(seeds(byEffort(1, 3, 100)))(
  'the model check passes beside folds and merges, seed %i',
  async (seed) => {
    const env = makeSimEnv(seed);
    await env.run(async () => {
      const engine = await withLayers(slow(makeMemoryEngine(), env), env, { ...tiny, foldKeys: 2 });
      await runKvModelCheck(engine, env.prng, 3000);
      expect(engine.stats().runs!.folds).toBeGreaterThan(0);
      await engine.close();
    });
  },
);

test.each(seeds(byEffort(1, 3, 200)))(
  'bulk writes, snapshots and a full disk give the results of the memory engine, seed %i',
  longTest,
  async (seed) => {
    const env = makeSimEnv(seed);
    const { prng } = env;
    await env.run(async () => {
      const layers = await withLayers(slow(makeMemoryEngine(), env), env, tiny);
      const engine =
        seed % 2 === 0
          ? layers
          : withApplyBuffer(layers, { timers: env.timers, drainOperations: 5, slotBytes: 2 ** 16 });
      const model = makeMemoryEngine();
      const held = [engine.snapshot(), model.snapshot()];
      let [unchanged, passed] = [0, 0];
      for (let step = 0; step < 500; step++) {
        env.disk.setCapacity(
          step > 400 && step < 450 ? env.disk.usedBytes() + prng.below(150) : Infinity,
        );
        const batch = randomBatch(prng);
        await Promise.resolve(engine.write(batch)).then(
          () => model.write(batch),
          (error) => expect(error).toMatchObject({ code: 'DISK_FULL' }),
        );
        await env.timers.sleep(prng.pick([0, 0, 2, 40]));
        if (prng.chance(0.02))
          for (const old of held.splice(0, 2, engine.snapshot(), model.snapshot())) old.release();
        const keys = seeds(6).map(() => keyOf(prng.between(1, 2), prng.below(70)));
        const range = { gte: prng.pick([undefined, keys[0]]), lt: prng.pick([undefined, keys[1]]) };
        const options = {
          reverse: prng.chance(0.5),
          limit: prng.pick([1, 7, undefined]),
          batchEntries: prng.pick([3, 256]),
        };
        const snapshots = prng.pick([held, []]);
        const [actual, expected] = await Promise.all(
          [engine, model].map(async (each, i) => {
            const at = { snapshot: snapshots[i] };
            const found = [
              await contents(each, range, { ...options, ...at }),
              ...(await each.multiGet(keys, at)).map((value) => value && toHex(value)),
            ];
            if (step % 8 === 0)
              for await (const block of scanBlocks(each, range, at))
                found.push(...entriesOfBlock(block).map(show));
            return found.join();
          }),
        );
        expect(actual, `step ${step}`).toBe(expected);
        if (step % 5 === 0) {
          const [region, snapshot, found] = [
            spanOf(keys[0]!.subarray(0, tiny.regionBytes(keys[0]!))),
            engine.snapshot(),
            [] as string[],
          ];
          for await (const each of scanFiles(engine, region, { snapshot }, () =>
            Promise.resolve(),
          )) {
            passed += Number('file' in each);
            found.push(
              ...entriesOfBlock(
                'file' in each ? readRun(each.file, each.region, each.header) : each,
              ).map(show),
            );
          }
          snapshot.release();
          expect(found.join(' '), `files at ${step}`).toBe(await contents(model, region));
        }
        if (step % 50 !== 0) continue;
        const target =
          step % 100 === 0
            ? makeMemoryEngine()
            : await withLayers(slow(makeMemoryEngine(), env), env, { ...tiny, folder: 'copy' });
        const copied = prng.pick([range, {}]);
        unchanged += await copy(engine, held[0]!, target, copied);
        expect(await contents(target), `copy at ${step}`).toBe(
          await contents(model, copied, { snapshot: held[1] }),
        );
        await target.close();
        await env.disk.remove('copy');
      }
      expect(unchanged).toBeGreaterThan(0);
      expect(passed).toBeGreaterThan(0);
      expect(engine.stats().runs!.merges).toBeGreaterThan(10);
      held[0]!.release();
      await engine.write([{ type: 'deleteRange', gte: first, lt: Uint8Array.of(10) }]);
      await env.timers.sleep(20_000);
      expect(env.disk.files()).toEqual([]);
      await engine.close();
    });
  },
);

test.each(seeds(byEffort(1, 2, 100)))(
  'a power cut at any step leaves a prefix of the batches, and no other file, seed %i',
  longTest,
  async (seed) => {
    const env = makeSimEnv(seed);
    const { prng } = env;
    let inner = makeMemoryEngine({ crashable: true });
    let model = makeMemoryEngine();
    let possible = [model.snapshot()];
    for (let life = 0; life < 80; life++) {
      await env.run(async () => {
        const engine = await withLayers(slow(inner, env), env, tiny);
        expect(env.disk.files().length).toBe(engine.stats().runs!.files);
        expect(
          await Promise.all(possible.map((snapshot) => contents(model, {}, { snapshot }))),
        ).toContain(await contents(engine));
        model = makeMemoryEngine();
        for await (const batch of engine.scan({}))
          await model.write(batch.map((entry) => ({ type: 'put', ...entry })));
        possible = [model.snapshot()];
        const work = async (): Promise<void> => {
          for (; ; await env.timers.sleep(prng.below(20))) {
            const batch = randomBatch(prng);
            await model.write(batch);
            possible.push(model.snapshot());
            await engine.write(batch);
            if (prng.chance(0.2))
              await engine.flush().then(() => possible.splice(0, possible.length - 1));
          }
        };
        // Folds and merges begin after 100 ms.
        await Promise.race([work(), env.timers.sleep(90 + 60 * prng.float())]);
      });
      env.crash();
      inner = inner.crash(prng);
    }
  },
);

test('a scan ends a batch of large values early', async () => {
  const env = makeSimEnv(1);
  await env.run(async () => {
    const engine = await withLayers(makeMemoryEngine(), env, tiny);
    const value = new Uint8Array(scanBatchBytes / 2);
    for (const n of [1, 2, 3]) await engine.write([ingest(first, [n], () => value)]);
    const lengths: number[] = [];
    for await (const batch of engine.scan({})) lengths.push(batch.length);
    expect(lengths).toEqual([2, 1]);
    await engine.close();
  });
});

test('an altered, torn or missing file is reported, and never read as data', longTest, async () => {
  const env = makeSimEnv(1);
  await env.run(async () => {
    let inner = makeMemoryEngine({ crashable: true });
    const engine = await withLayers(inner, env, tiny);
    await engine.write(
      seeds(8).map((n) => ({ type: 'put', key: keyOf(1, n), value: Uint8Array.of(n) })),
    );
    await engine.compact();
    const { path } = env.disk.files()[0]!;
    const intact = env.disk.peek(path);
    const isReported = async (): Promise<boolean> => {
      const reading = withLayers((inner = inner.crash(env.prng)), env, tiny).then((again) =>
        again.multiGet(seeds(8).map((n) => keyOf(1, n))),
      );
      return await reading.then(
        () => false,
        (error) => hasCode(error, 'DATA_CORRUPT'),
      );
    };
    expect(await isReported()).toBe(false);
    // The manifest has a copy of the summary, which ends the file.
    for (let at = 0; at < engine.stats().runs!.bytes; at++)
      for (const damaged of [intact.with(at, intact[at]! ^ 16), intact.slice(0, at)]) {
        env.disk.plant(path, damaged);
        expect(await isReported(), `byte ${at}`).toBe(true);
        const sender = await withLayers((inner = inner.crash(env.prng)), env, tiny);
        const [piece] = piecesOf(sender, spanOf(first), { snapshot: sender.snapshot() });
        await expect(piece!.readFile!(() => Promise.resolve())).rejects.toMatchObject({
          code: 'DATA_CORRUPT',
        });
      }
    await env.disk.remove(path);
    expect(await isReported()).toBe(true);
  });
});

test.each(seeds(byEffort(1, 30, 1000)))(
  'a repair from a later state of another engine loses no write, seed %i',
  longTest,
  async (seed) => {
    const env = makeSimEnv(seed);
    const { prng, disk } = env;
    await env.run(async () => {
      const peer = makeMemoryEngine();
      const engine = await withLayers(makeMemoryEngine(), env, tiny);
      const write = async (batches: number): Promise<void> => {
        for (const batch of seeds(batches).map(() => randomBatch(prng))) {
          await peer.write(batch);
          await engine.write(batch);
        }
      };
      let repairs = 0;
      for (let round = 0; round < 3 || repairs === 0; round++) {
        await write(20);
        await engine.compact();
        // Lookups load the filters, which let a deletion do without a tombstone.
        await engine.multiGet(seeds(300).map((n) => keyOf(1, n)));
        for (const { path, size } of disk.files().filter((file) => file.size > 0))
          if (prng.chance(0.3)) await disk.remove(path);
          else if (prng.chance(0.4)) disk.flipBit(path, prng.below(size), prng.below(8));
        await engine.scrub!(() => Promise.resolve());
        for (let range; (range = engine.damage!.ranges()[0]) !== undefined; repairs++) {
          await write(prng.below(6));
          const entries: KvEntry[] = [];
          for await (const batch of peer.scan(range)) entries.push(...batch);
          const [next] = entries.splice(prng.between(1, 20));
          await write(prng.below(6));
          await env.timers.sleep(prng.pick([0, 100]));
          await range.replace(
            next?.key ?? range.lt,
            entries.length === 0 ? undefined : packEntries(entries, range.region).file,
          );
        }
        expect(await contents(engine)).toBe(await contents(peer));
      }
      await engine.close();
    });
  },
);

test('a repair brings back no older entry from beneath the damage', async () => {
  const env = makeSimEnv(1);
  await env.run(async () => {
    const engine = await withLayers(makeMemoryEngine(), env, tiny);
    await engine.write([ingest(first, seeds(200))]);
    await engine.write([ingest(first, [7])]);
    env.disk.flipBit(env.disk.files().at(-1)!.path, 0, 0);
    await expect(engine.get(keyOf(1, 7))).rejects.toMatchObject({ code: 'DATA_CORRUPT' });
    const [range] = engine.damage!.ranges();
    await range!.replace(range!.lt, undefined);
    expect(await engine.get(keyOf(1, 7))).toBeUndefined();
    expect(await engine.get(keyOf(1, 8))).toBeDefined();
  });
});

test('a merge that meets damage stops neither the writes nor the merges above it, and a restart remembers the damage', async () => {
  const env = makeSimEnv(1);
  await env.run(async () => {
    const inner = makeMemoryEngine({ crashable: true });
    const engine = await withLayers(inner, env, tiny);
    await engine.write([ingest(first, [1, 2])]);
    env.disk.flipBit(env.disk.files()[0]!.path, 0, 0);
    for (let n = 0; n < 20; n++) {
      await engine.write([ingest(first, [0, 10 + n])]);
      await engine.compact();
    }
    expect(engine.stats().runs!.files).toBeLessThan(10);
    expect(await engine.get(keyOf(1, 29))).toBeDefined();
    await expect(engine.get(keyOf(1, 1))).rejects.toMatchObject({ code: 'DATA_CORRUPT' });
    const again = await withLayers(inner.crash(env.prng), env, tiny);
    expect(again.damage!.ranges()).toMatchObject([{ gte: keyOf(1, 1) }]);
  });
});

test.each([false, true])(
  'the head of a queue is not read behind its tombstones twice (reverse: %s)',
  async (reverse) => {
    const env = makeSimEnv(1);
    await env.run(async () => {
      const inner = makeMemoryEngine();
      const engine = await withLayers(inner, env, { ...tiny, foldKeys: 1e6, trimKeys: 64 });
      const jobs = reverse ? seeds(2000).reverse() : seeds(2000);
      await engine.write([
        ingest(first, seeds(2000)),
        ...jobs.slice(0, 1000).map((n): KvWrite => ({ type: 'delete', key: keyOf(1, n) })),
      ]);
      const before = await inner.approximateSize({});
      expect(await contents(engine, spanOf(first), { limit: 1, reverse })).toBe(
        `${toHex(keyOf(1, jobs[1000]!))}=0102`,
      );
      await engine.flush();
      expect(await inner.approximateSize({})).toBeLessThan(before / 50);
    });
  },
);

test('the readers of a queue pass the tombstones of a drain once, without stalling, and have them trimmed', async () => {
  const env = makeSimEnv(1);
  await env.run(async () => {
    const inner = makeMemoryEngine();
    const options = { ...tiny, foldKeys: 1e6, trimKeys: 64, deltaCacheBytes: 1e7 };
    const engine = withApplyBuffer(await withLayers(inner, env, options), env);
    const remove = (job: number): KvWrite => ({ type: 'delete', key: keyOf(1, job) });
    await engine.write([ingest(first, seeds(600))]);
    await contents(engine);
    await engine.write(seeds(500).map(remove));
    await engine.flush();
    const before = await inner.approximateSize({});

    const passed: number[] = [];
    for (let job = 500; job < 504; job++) {
      await engine.write([remove(job)]);
      const snapshot = engine.snapshot();
      const cursor = engine.cursor!(spanOf(first), { snapshot, reverse: false });
      expect(cursor.advance() && cursor.key).toEqual(keyOf(1, job + 1));
      passed.push(cursor.tombstones!);
      snapshot.release();
    }
    expect(passed).toEqual([501, 1, 2, 3]);
    await engine.flush();
    expect(await inner.approximateSize({})).toBeLessThan(before / 5);
  });
});

test.each([
  ['without layers', 1e6, 1e7, true],
  ['beside folds', 200, 1e7, true],
  ['that does not fit', 1e6, 20_000, false],
])('short scans of a changing index %s', async (_, foldKeys, deltaCacheBytes, isCached) => {
  const env = makeSimEnv(1);
  const { prng } = env;
  await env.run(async () => {
    const inner = slow(makeMemoryEngine(), env);
    const engine = await withLayers(inner, env, {
      ...tiny,
      fileBytes: 1e6,
      trimKeys: 64,
      foldKeys,
      deltaCacheBytes,
    });
    const model = makeMemoryEngine();
    const snapshots: [KvSnapshot, KvSnapshot][] = [];
    const compare = async ([ours, theirs]: [KvSnapshot, KvSnapshot]): Promise<void> => {
      const start = prng.below(500);
      const range = { gte: keyOf(1, start), lt: keyOf(1, start + 100) };
      const reverse = prng.chance(0.5);
      expect(await contents(engine, range, { reverse, snapshot: ours })).toBe(
        await contents(model, range, { reverse, snapshot: theirs }),
      );
    };
    for (let n = 0; n < 500; n++) {
      const batch: KvBatch = [
        { type: 'put', key: keyOf(1, prng.below(600)), value: Uint8Array.of(n) },
        { type: 'delete', key: keyOf(1, prng.below(600)) },
      ];
      await engine.write(batch);
      await model.write(batch);
      snapshots.push([engine.snapshot(), model.snapshot()]);
      await compare(prng.pick(snapshots.slice(-3)));
      expect(engine.stats().runs!.deltaCacheBytes).toBeLessThanOrEqual(deltaCacheBytes);
    }
    expect(inner.stats().scans < 50).toBe(isCached);
    for (const old of snapshots.slice(-50)) await compare(old);
  });
});

test('few hot keys get no layers, a cached block needs no promise, and pruning writes no tombstone', async () => {
  const env = makeSimEnv(1);
  await env.run(async () => {
    const engine = await withLayers(makeMemoryEngine(), env, {
      ...tiny,
      foldKeys: 50,
      fileBytes: 1e6,
    });
    for (const n of seeds(200))
      await engine.write([{ type: 'put', key: keyOf(2, n % 3), value: first }]);
    await engine.compact();
    expect(env.disk.files()).toEqual([]);
    await engine.write([ingest(first, seeds(200))]);
    await engine.get(keyOf(1, 7));
    expect(engine.get(keyOf(1, 8))).toEqual(Uint8Array.of(1, 2));
    const { operations } = engine.stats();
    await engine.prune!(first, (block) =>
      filterBlock(block, (places, at) => block.bytes[places[at + 1]! - 1] === 5),
    );
    expect(await contents(engine, spanOf(first))).toBe('010005=0102');
    expect(engine.stats().operations - operations).toBeLessThan(10);
  });
});

test('small runs are merged while a large merge is running', longTest, () => {
  const env = makeSimEnv(1);
  return env.run(async () => {
    const engine = await withLayers(makeMemoryEngine(), env, tiny);
    const model = makeMemoryEngine();
    const load = async (numbers: readonly number[], value: number): Promise<void> => {
      for (const each of [engine, model])
        await each.write([ingest(first, numbers, () => Uint8Array.of(value, 0))]);
    };
    for (const n of seeds(4))
      await load(
        seeds(2000).map((i) => 4 * i + n),
        n,
      );
    const runs = (): number => Math.round(12 * engine.congestion!(first));
    while (runs() < 5) await env.timers.sleep(1);
    for (const n of seeds(8)) await load([0, n + 1, 7000], 10 + n);
    const before = await contents(model);
    while (runs() > 8) await env.timers.sleep(1);
    // The large merge still has its inputs and its output.
    expect(runs()).toBeGreaterThan(5);
    while (runs() > 4) await env.timers.sleep(10);
    expect(await contents(engine)).toBe(before);
    await engine.close();
  });
});

test.each([
  ['small files in key order are merged', 2 ** 20, true],
  ['large files in key order are not rewritten', 120, false],
])('%s', (_name, fileBytes, isMerged) => {
  const env = makeSimEnv(1);
  return env.run(async () => {
    const engine = await withLayers(makeMemoryEngine(), env, { ...tiny, fileBytes });
    let filesMax = 0;
    for (const n of seeds(80)) {
      await engine.write([ingest(staging, [n])]);
      await env.timers.sleep(100);
      // This deletes the inputs of merges.
      await engine.flush();
      filesMax = Math.max(filesMax, engine.stats().runs!.files);
    }
    if (isMerged) expect(filesMax).toBeLessThan(50);
    else expect(filesMax).toBe(80);
    expect((await contents(engine)).split(' ')).toHaveLength(80);
    await engine.close();
  });
});

test.each([false, true])(
  'shared pieces outlive their source and a restart (their files were merged before: %s)',
  async (isMerged) => {
    const env = makeSimEnv(1);
    await env.run(async () => {
      const inner = makeMemoryEngine({ crashable: true });
      const engine = await withLayers(inner, env, tiny);
      await engine.write([
        ingest(first, [1, 2, 3, 9]),
        ingest(staging, [3, 4]),
        { type: 'link', region: first, from: staging, header: Uint8Array.of(7) },
        { type: 'deleteRange', ...spanOf(staging) },
      ]);
      const snapshot = engine.snapshot();
      if (isMerged) await engine.rewriteRuns!();
      for (const piece of piecesOf(engine, { gte: keyOf(1, 2), lt: keyOf(1, 9) }, { snapshot }))
        if (piece.extent !== undefined)
          await engine.write([{ type: 'share', region: Uint8Array.of(3), piece }]);
      snapshot.release();
      await engine.write([{ type: 'deleteRange', ...spanOf(first) }]);
      await engine.flush();
      const restarted = await withLayers(inner.crash(env.prng), env, tiny);
      expect(await contents(restarted)).toBe('030002=0102 030003=0702 030004=0702');
      await restarted.close();
    });
  },
);

test('a snapshot that is taken after the runs were rewritten keeps no former file', () => {
  const env = makeSimEnv(1);
  return env.run(async () => {
    const engine = withApplyBuffer(await withLayers(makeMemoryEngine(), env, tiny), env);
    await engine.write([ingest(first, [1, 2, 3])]);
    await engine.write([{ type: 'delete', key: keyOf(1, 2) }]);
    const rewriting = engine.rewriteRuns!();
    // The buffer shares the snapshot of a read with later ones.
    await env.timers.sleep(50);
    await contents(engine);
    await rewriting;
    const snapshot = engine.snapshot();
    await engine.compact();
    expect(engine.stats().runs!.files).toBe(1);
    snapshot.release();
    await engine.close();
  });
});
