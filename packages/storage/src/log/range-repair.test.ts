import { expect, test, vi } from 'vitest';
import { rangeOf, space } from '../format/keys.ts';
import { withStore } from '../testing/test-store.ts';
import { Checkpointer } from './checkpoint.ts';
import { ShardRepair } from './range-repair.ts';

const hourMs = 3_600_000;

test.each([
  ['idempotency records', space.dedup, [0, 0, 1]],
  ['records', space.record, [0, 0, 0]],
] as const)('lost %s are given up only once they have expired', (_, of, wanted) =>
  withStore(1, async ({ store, env }) => {
    const { context } = store;
    const checkpointer = new Checkpointer(context, { everyBytes: Infinity, everyMs: hourMs });
    const repair = new ShardRepair(context, checkpointer);
    const region = context.keys.whole(of);
    const replace = vi.fn<() => Promise<void>>(() => Promise.resolve());
    await store.createCollection('default', { name: 'notes' });
    const calls: number[] = [];
    for (const hours of [0, 23, 2]) {
      await env.timers.sleep(hours * hourMs);
      await repair.giveUp({ ...rangeOf(region), region, path: '1.run', replace });
      calls.push(replace.mock.calls.length);
    }
    await checkpointer.close();
    expect(calls).toEqual(wanted);
  }),
);
