import { MessageType } from '@themisdb/raft';
import { expect, test } from 'vitest';
import { byEffort, longTest, sampleByEffort } from '@themisdb/testing/effort';
import { expectEqual, get, put, soon, strong } from '../testing/group-use.ts';
import {
  areQuiesced,
  leadersOn,
  replicasOn,
  terms,
  trio,
  whenIdle,
} from '../testing/idle-groups.ts';
import type { SimGroup } from '../testing/sim-group.ts';
import { defaultTiming } from '../contract/timing.ts';

const { electionMs, heartbeatMs } = defaultTiming;

test('idle groups cost one heartbeat per pair of nodes, and no timer of their own', longTest, () =>
  whenIdle(
    1,
    async (group) => {
      let batches = 0;
      group.onSend = () => batches++;
      const [heartbeats, events] = [group.nodeHeartbeats, group.scheduler.events];
      await group.sleep(10_000);
      expect(batches).toBe(0);
      expect(group.nodeHeartbeats - heartbeats).toBe((6 * 10_000) / heartbeatMs);
      // The only events should be 300 timer ticks and 300 heartbeat deliveries.
      expect(group.scheduler.events - events).toBeLessThan(610);
      const { members } = group.replica(1).status();
      expect(members.map(({ isActive }) => isActive)).toEqual([true, true, true]);
    },
    { count: 20 },
  ),
);

test('a write wakes only its group, which quiesces again in the same term', () =>
  whenIdle(2, async (group) => {
    const before = terms(group);
    const woken = new Set<number>();
    group.onSend = (_from, { shard }) => woken.add(shard);
    for (let n = 0; n < 20; n++) {
      const startMs = group.scheduler.nowMs;
      await put(group.replica(1), 'k', n);
      expect(group.scheduler.nowMs - startMs).toBeLessThan(20);
      await group.sleep(370 + 23 * n);
    }
    expect([...woken]).toEqual([1]);
    expect(areQuiesced(group, trio)).toBe(true);
    expect(terms(group)).toEqual(before);
    await expectEqual(group, trio);
  }));

test('strong reads on the leader and on a follower wake no replica', () =>
  whenIdle(3, async (group) => {
    for (let n = 0; n < 60; n++) {
      await group.replica(1 + (n % 3)).awaitReadable(strong, soon);
      expect(areQuiesced(group, trio)).toBe(true);
      await group.sleep(30);
    }
  }));

test.each(trio)('a ReadIndex round of node %i outlasts the loss of quiet heartbeats', (id) =>
  whenIdle(4, async (group) => {
    // The leader's round wakes the group. A follower's needs no heartbeats.
    group.loses = (_from, { isQuiesced, messages }) =>
      isQuiesced && messages.some(({ type }) => type === MessageType.Heartbeat);
    const startMs = group.scheduler.nowMs;
    await group.replica(id).awaitReadable(strong, soon);
    expect(group.scheduler.nowMs - startMs).toBeLessThan(3 * heartbeatMs);
  }),
);

test('a matching hash serves bounded reads on a follower, but not behind a partition', () =>
  whenIdle(5, async (group) => {
    const bounded = { type: 'bounded', maxLagMs: 3 * heartbeatMs } as const;
    const before = group.messagesFrom(2);
    for (let n = 0; n < 30; n++) {
      await group.replica(2).awaitReadable(bounded, soon);
      await group.sleep(70);
    }
    expect(group.messagesFrom(2)).toBe(before);
    // Node heartbeats still arrive, but the entry does not.
    group.loses = (_from, _batch, to) => to === 2;
    await put(group.replica(1), 'k', 2);
    await group.sleep(bounded.maxLagMs);
    await expect(group.replica(2).awaitReadable(bounded, { timeoutMs: 50 })).rejects.toThrow(
      /no leader confirmed/,
    );
  }));

test('a leader and one follower out of five do not vouch for a bounded read', () =>
  whenIdle(
    6,
    async (group) => {
      group.cut(1, 2);
      await group.sleep(700);
      const reading = group
        .replica(2)
        .awaitReadable({ type: 'bounded', maxLagMs: 600 }, { timeoutMs: 50 });
      await expect(reading).rejects.toThrow(/no leader confirmed/);
    },
    { nodes: [1, 2, 3, 4, 5] },
  ));

const faults: Record<string, [strike: (group: SimGroup) => unknown, withinMs: number]> = {
  'a power failure': [(group) => group.crash(1), 1.5 * electionMs],
  'a broken connection': [(group) => [group.crash(1), group.hangUp(1)], 2 * heartbeatMs],
  'a restart': [(group) => [group.crash(1), group.open(1, trio)], 2 * electionMs],
  'a blocked event loop': [(group) => group.stall(1, 5000), 1.5 * electionMs],
  'a leader that cannot send': [
    (group) => [group.cutOneWay(1, 2), group.cutOneWay(1, 3)],
    1.5 * electionMs,
  ],
  'a leader that cannot receive': [
    (group) => [group.cutOneWay(2, 1), group.cutOneWay(3, 1)],
    2.6 * electionMs,
  ],
  'replicas that stop on a living node': [
    (group) => replicasOn(group, [1]).forEach((replica) => replica.quarantine(new Error('bad'))),
    2.2 * electionMs,
  ],
  'a stalled disk': [
    (group) => {
      group.member(1).env.disk.slowDown(1e6);
      put(group.replica(1), 'k', 2).catch(() => undefined);
    },
    4.2 * electionMs,
  ],
};

test.each(sampleByEffort(Object.keys(faults), 2))(
  'quiesced groups get new leaders after %s',
  (name) =>
    whenIdle(8, async (group) => {
      const [strike, withinMs] = faults[name]!;
      const before = terms(group, [2]);
      strike(group);
      await group.sleep(withinMs);
      for (const [n, term] of terms(group, [2]).entries()) expect(term).toBeGreaterThan(before[n]!);
      for (const replica of replicasOn(group, [2, 3]))
        expect(replica.status().leader).toBeDefined();
    }),
);

test.each([
  [1, 2],
  [2, 1],
])('a partition from node %i to node %i alone causes no election', (from, to) =>
  whenIdle(9, async (group) => {
    const before = terms(group, [1]);
    group.cutOneWay(from, to);
    await group.sleep(10 * electionMs);
    await put(group.replica(1), 'k', 2);
    group.heal();
    await group.sleep(3 * electionMs);
    expect(terms(group, [1])).toEqual(before);
    expect(areQuiesced(group, trio)).toBe(true);
    expect(await get(group.replica(2), 'k')).toBe(2);
  }),
);

test('a follower that was away catches up without a request', () =>
  whenIdle(10, async (group) => {
    group.cut(3);
    await put(group.replica(1), 'k', 2);
    await group.sleep(3 * electionMs);
    expect(areQuiesced(group, [1, 2])).toBe(true);
    group.heal();
    await group.sleep(electionMs);
    expect(await get(group.replica(3), 'k')).toBe(2);
    await group.sleep(electionMs);
    expect(areQuiesced(group, trio)).toBe(true);
  }));

test('a lost last heartbeat is repaired before the followers campaign', () =>
  whenIdle(11, async (group) => {
    const before = terms(group);
    let lost = 0;
    group.loses = (_from, { isQuiesced }) => isQuiesced && ++lost <= 2;
    await put(group.replica(1), 'k', 2);
    await group.sleep(4 * electionMs);
    expect(terms(group)).toEqual(before);
    expect(areQuiesced(group, trio)).toBe(true);
  }));

test('a node that is added to a quiesced group catches up and quiesces', () =>
  whenIdle(
    12,
    async (group) => {
      await group.open(4);
      await group.sleep(electionMs);
      expect(areQuiesced(group, [4])).toBe(true);
      await group.replica(1).changeMembers({ type: 'add', nodeId: 4 });
      await group.sleep(2 * electionMs);
      expect(await get(group.replica(4), 'k')).toBe(1);
      expect(areQuiesced(group, [...trio, 4])).toBe(true);
    },
    { count: 1 },
  ));

test('followers that confirm reads do not campaign, although node heartbeats are lost', () =>
  whenIdle(
    13,
    async (group) => {
      const before = terms(group);
      group.withoutNodeHeartbeats.add(1);
      for (let n = 0; n < 40; n++) {
        await group.replica(1).awaitReadable(strong, soon);
        await group.sleep(100);
      }
      expect(terms(group)).toEqual(before);
    },
    { count: 1, timing: { leaseMs: 500 } },
  ));

const manyGroups = byEffort(40, 333);

test(
  `${manyGroups} groups have leaders three election timeouts after their node died`,
  longTest,
  () =>
    whenIdle(
      7,
      async (group) => {
        group.crash(1);
        await group.sleep(3 * electionMs);
        expect(leadersOn(group, [2, 3])).toHaveLength(manyGroups);
        expect(leadersOn(group, [2]).length).toBeGreaterThan(Math.ceil(0.3 * manyGroups));
        expect(leadersOn(group, [3]).length).toBeGreaterThan(Math.ceil(0.3 * manyGroups));
        // The remaining replicas go idle (quiesce) even though one node is dead.
        expect(areQuiesced(group, [2, 3])).toBe(true);
      },
      { count: manyGroups },
    ),
);
