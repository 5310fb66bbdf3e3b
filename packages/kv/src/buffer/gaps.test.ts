import { Prng } from '@themisdb/base';
import { expect, test, vi } from 'vitest';
import { MapCursor } from '../cursors.ts';
import type { KvEngine, KvSnapshot } from '../engine.ts';
import { makeMemoryEngine } from '../memory/memory-engine.ts';
import { withApplyBuffer } from './apply-buffer.ts';

const keyOf = (job: number): Uint8Array => Uint8Array.of(1, job >> 8, job);
const put = (job: number) => ({ type: 'put', key: keyOf(job), value: keyOf(job) }) as const;
const remove = (job: number) => ({ type: 'delete', key: keyOf(job) }) as const;

function openQueue(drainOperations: number): KvEngine {
  const timers = { after: () => ({ cancel() {} }) };
  return withApplyBuffer(makeMemoryEngine(), { timers, drainOperations, regionPrefixBytes: 1 });
}

function firstJob(
  engine: KvEngine,
  snapshot: KvSnapshot,
  from: number,
  to: number,
): number | undefined {
  const cursor = engine.cursor!({ gte: keyOf(from), lt: keyOf(to) }, { snapshot, reverse: false });
  return cursor.advance() ? 256 * cursor.key[1]! + cursor.key[2]! : undefined;
}

test('taking a job does not step over all those that were taken since the last drain', async () => {
  const engine = openQueue(10_000);
  const jobs = Array.from({ length: 500 }, (_, job) => job);
  await engine.write(jobs.map(put));
  await engine.flush();
  const steps = vi.spyOn(MapCursor.prototype, 'advance');
  for (const job of jobs) {
    expect(firstJob(engine, engine.snapshot(), 0, 1000)).toBe(job);
    await engine.write([remove(job)]);
  }
  const count = steps.mock.calls.length;
  steps.mockRestore();
  expect(count).toBeGreaterThan(jobs.length);
  expect(count).toBeLessThan(10 * jobs.length);
});

test.each([40, 10_000])(
  'old and new snapshots find the same jobs as a set, with a drain after %i writes',
  async (drain) => {
    const prng = new Prng(drain);
    const engine = openQueue(drain);
    const jobs = new Set<number>();
    const states: { snapshot: KvSnapshot; sorted: number[] }[] = [];
    for (let step = 0; step < 1000; step++) {
      const job = prng.below(40);
      const isPut = prng.chance(0.15);
      await engine.write([isPut ? put(job) : remove(job)]);
      if (isPut) jobs.add(job);
      else jobs.delete(job);
      states.push({ snapshot: engine.snapshot(), sorted: [...jobs].sort((a, b) => a - b) });
      for (const { snapshot, sorted } of [states.at(-1)!, prng.pick(states.slice(-20))]) {
        const from = prng.pick([0, 0, 3, 20]);
        const to = from + prng.between(1, 40);
        expect(firstJob(engine, snapshot, from, to)).toBe(
          sorted.find((each) => each >= from && each < to),
        );
      }
    }
  },
);
