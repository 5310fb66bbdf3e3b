import { Prng, utf8Encode, type Timers } from '@themisdb/base';
import { themisError, type ErrorCode } from '@themisdb/protocol';
import { runKvContract } from '@themisdb/testing/kv-contract';
import { describe, expect, test } from 'vitest';
import { byEffort } from '@themisdb/testing/effort';
import { withReadCache } from '../cache/read-cache.ts';
import type { KvBatch, KvOperation } from '../engine.ts';
import { makeMemoryEngine } from '../memory/memory-engine.ts';
import { withApplyBuffer } from './apply-buffer.ts';

const put = (key: string, value = key): KvOperation => ({
  type: 'put',
  key: utf8Encode(key),
  value: utf8Encode(value),
});

async function microtasks(count: number): Promise<void> {
  for (let n = 0; n < count; n++) await Promise.resolve();
}

/** A buffer over a cache and a slow engine, with a timer that the test fires. */
function setUp(drainOperations: number) {
  const prng = new Prng(drainOperations);
  const below = makeMemoryEngine({ crashable: true });
  const disk = { batches: [] as KvBatch[], fault: undefined as ErrorCode | undefined };
  const write = below.write.bind(below);
  below.write = async (batch) => {
    await microtasks(prng.below(8));
    if (disk.fault !== undefined) throw themisError(disk.fault, { message: 'planted' });
    disk.batches.push(batch);
    await write(batch);
    await microtasks(prng.below(8));
  };
  let due: (() => void) | undefined;
  const after: Timers['after'] = (_, run) => ((due = run), { cancel: () => (due = undefined) });
  const cached = withReadCache(below, { bytesMax: 20_000, isRow: () => true });
  const engine = withApplyBuffer(cached, { timers: { after }, drainOperations });
  return { engine, below, disk, tick: () => (due?.(), microtasks(100)) };
}

describe.each([1, 7, 1000])('drained after %i operations', (drainOperations) => {
  runKvContract('an apply buffer', async () => {
    const { engine } = setUp(drainOperations);
    return { engine, dispose: () => engine.close() };
  });
});

test('a hot key is written and read without waiting, and reaches the engine once', async () => {
  const { engine, disk, tick } = setUp(1000);
  for (let n = 0; n < 100; n++) {
    expect(engine.write([put('hot', `${n}`)])).toBeUndefined();
    expect(engine.get(utf8Encode('hot'))).toEqual(utf8Encode(`${n}`));
  }
  await tick();
  expect(disk.batches).toEqual([[put('hot', '99')]]);
  expect(engine.get(utf8Encode('hot'))).toEqual(utf8Encode('99'));
  expect(engine.stats().cache!.misses).toBe(0);
});

test('an idle buffer holds no snapshot of the engine', async () => {
  const { engine, below, tick } = setUp(1000);
  await engine.get(utf8Encode('a'));
  await tick();
  expect(below.stats().snapshotsOpen).toBe(0);
});

test('a crash leaves a prefix of the batches that includes the last flush', async () => {
  for (let seed = 1; seed <= byEffort(3, 40, 400); seed++) {
    const prng = new Prng(seed);
    const { engine, below } = setUp(1 + (seed % 9));
    const [flushed, count] = [prng.below(20), 20 + prng.below(20)];
    for (let n = 0; n < count; n++) {
      await engine.write([put(`k${n}`), put('last', 'x'.repeat(n))]);
      if (n === flushed) await engine.flush();
    }
    const recovered = below.crash(prng);
    const last = (await recovered.get(utf8Encode('last')))!.length;
    expect(last).toBeGreaterThanOrEqual(flushed);
    for (let n = 0; n < count; n++)
      expect((await recovered.get(utf8Encode(`k${n}`))) !== undefined).toBe(n <= last);
  }
});

test('with a full disk, a full buffer refuses writes, serves reads and loses nothing', async () => {
  const { engine, below, disk } = setUp(2);
  disk.fault = 'DISK_FULL';
  const keys: Uint8Array[] = [];
  const fill = async (): Promise<void> => {
    for (let n = 0; n < 100; keys.push(utf8Encode(`k${n++}`))) await engine.write([put(`k${n}`)]);
  };
  await expect(fill()).rejects.toMatchObject({ code: 'DISK_FULL' });
  await expect(engine.flush()).rejects.toMatchObject({ code: 'DISK_FULL' });
  expect(keys).toHaveLength(10);
  expect(await engine.multiGet(keys)).toEqual(keys);
  disk.fault = undefined;
  await engine.flush();
  expect(await below.multiGet([...keys, utf8Encode('k10')])).toEqual([...keys, undefined]);
});

test('any other failure of a drain stops the engine', async () => {
  const { engine, disk, tick } = setUp(1000);
  await engine.write([put('a')]);
  disk.fault = 'DISK_IO';
  await tick();
  expect(() => engine.write([put('b')])).toThrow('cannot be used');
  await expect(engine.flush()).rejects.toMatchObject({ code: 'STORE_FAILED' });
});
