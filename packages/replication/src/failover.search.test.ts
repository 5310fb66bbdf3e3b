import { expect, test } from 'vitest';
import { byEffort } from '@themisdb/testing/effort';
import { put, withTrio } from './testing/group-use.ts';
import type { SimGroup } from './testing/sim-group.ts';

const seeds = byEffort(5, 15, 300);

const faults: Record<string, (group: SimGroup, leader: number, others: number[]) => unknown> = {
  'loses power': (group, leader) => group.crash(leader),
  freezes: (group, leader) => group.stall(leader, 20_000),
  'cannot send': (group, leader, others) => others.map((id) => group.cutOneWay(leader, id)),
  'cannot receive': (group, leader, others) => others.map((id) => group.cutOneWay(id, leader)),
};

test.each(Object.keys(faults))(
  'if the leader %s, 99 of 100 groups commit again within 3 s',
  async (name) => {
    const timesMs: number[] = [];
    for (let seed = 1; seed <= seeds; seed++)
      await withTrio(seed, async (group, leader) => {
        // The fault meets busy and idle groups, at every phase of the leader's timers.
        const isBusy = seed % 3 !== 0;
        for (let n = (seed * 7) % 31; n > 0; n--) {
          await group.sleep(47);
          if (isBusy) await put(leader, 'k', n);
        }
        const others = [1, 2, 3].filter((id) => id !== leader.nodeId);
        const startMs = group.scheduler.nowMs;
        if (isBusy) put(leader, 'k', 0).catch(() => undefined);
        faults[name]!(group, leader.nodeId, others);
        await put(await group.leader(others), 'after', 1);
        timesMs.push(group.scheduler.nowMs - startMs);
      });
    timesMs.sort((a, b) => a - b);
    expect(timesMs[Math.ceil(0.99 * seeds) - 1]).toBeLessThan(3000);
  },
);
