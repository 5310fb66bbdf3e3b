import { expect, test } from 'vitest';
import type { Replica } from '../contract/contract.ts';
import type { SimOptions, SimGroup } from '../testing/sim-group.ts';
import { get, put, soon, strong, withTrio } from '../testing/group-use.ts';

function withGroup(
  seed: number,
  body: (group: SimGroup, leader: Replica, follower: Replica) => Promise<void>,
  options: SimOptions = {},
): Promise<void> {
  return withTrio(
    seed,
    (group, leader) => body(group, leader, group.replica(leader.nodeId === 3 ? 2 : 3)),
    options,
  );
}

const noLeader = { code: 'NO_LEADER' };

test('a commit token is waited for', () =>
  withGroup(71, async (group, leader, follower) => {
    await follower.awaitReadable(strong, soon);
    group.cut(follower.nodeId);
    const timestamp = await put(leader, 'k', 2);
    const mode = { type: 'atLeast', timestamp } as const;
    await expect(follower.awaitReadable(mode, { timeoutMs: 300 })).rejects.toMatchObject(noLeader);
    const waiting = follower.awaitReadable(mode, soon);
    group.heal();
    await waiting;
    expect(await get(follower, 'k')).toBe(2);
  }));

test('a bounded read skips ReadIndex only within its staleness bound', () =>
  withGroup(72, async (group, leader, follower) => {
    await follower.awaitReadable(strong, soon);
    group.cut(follower.nodeId);
    await put(leader, 'k', 2);
    await follower.awaitReadable({ type: 'bounded', maxLagMs: 5000 }, { timeoutMs: 0 });
    expect(await get(follower, 'k')).toBe(1);
    await group.sleep(2000);
    const mode = { type: 'bounded', maxLagMs: 1000 } as const;
    await expect(follower.awaitReadable(mode, { timeoutMs: 300 })).rejects.toMatchObject(noLeader);
    group.heal();
    await follower.awaitReadable(mode, soon);
    expect(await get(follower, 'k')).toBe(2);
  }));

test('a wait ends when its signal aborts', () =>
  withGroup(73, async (group, _leader, follower) => {
    group.cut(follower.nodeId);
    const stop = new AbortController();
    const waiting = follower.awaitReadable(strong, { timeoutMs: 60_000, signal: stop.signal });
    const reason = new Error('the client left');
    stop.abort(reason);
    await expect(waiting).rejects.toBe(reason);
  }));

test('strong reads of one turn share one round', () =>
  withGroup(74, async (group, leader) => {
    // This round also carries what the leader still has to send after its election.
    await leader.awaitReadable(strong, soon);
    const before = group.messagesFrom(leader.nodeId);
    await Promise.all(Array.from({ length: 100 }, async () => leader.awaitReadable(strong, soon)));
    // Expect one heartbeat to each of the two peers, plus two more if a regular tick falls in between.
    expect(group.messagesFrom(leader.nodeId) - before).toBeLessThanOrEqual(4);
    expect(group.messagesFrom(leader.nodeId) - before).toBeGreaterThanOrEqual(2);
  }));

test('a leader reads locally until its lease expires, and no longer', () =>
  withGroup(
    75,
    async (group, leader) => {
      await leader.awaitReadable(strong, soon);
      group.cut(leader.nodeId);
      // Within the lease, no response from a peer is needed.
      await leader.awaitReadable(strong, { timeoutMs: 0 });
      await group.sleep(600);
      await expect(leader.awaitReadable(strong, { timeoutMs: 100 })).rejects.toMatchObject(
        noLeader,
      );
    },
    { timing: { leaseMs: 500 } },
  ));

test('a lease ends with a hand-over', () =>
  withGroup(
    76,
    async (group, leader, follower) => {
      await leader.awaitReadable(strong, soon);
      await leader.transferLeadership(follower.nodeId);
      await put(await group.leader([follower.nodeId]), 'k', 9);
      await leader.awaitReadable(strong, soon);
      expect(await get(leader, 'k')).toBe(9);
      group.cut(leader.nodeId);
      await expect(leader.awaitReadable(strong, { timeoutMs: 100 })).rejects.toMatchObject(
        noLeader,
      );
    },
    { timing: { leaseMs: 500 } },
  ));

/** Waits for a new leader, then checks that the old one no longer reads by its lease. */
async function expectLeaseOver(group: SimGroup, old: Replica): Promise<void> {
  const others = [1, 2, 3].filter((id) => id !== old.nodeId);
  await group.until(() => others.some((id) => group.replica(id).status().role === 'leader'));
  await expect(old.awaitReadable(strong, { timeoutMs: 0 })).rejects.toMatchObject(noLeader);
}

test.each([76, 77, 78, 79])('a restarted voter respects the lease, seed %i', (seed) =>
  withGroup(
    seed,
    async (group, leader, follower) => {
      const third = 6 - leader.nodeId - follower.nodeId;
      group.cut(follower.nodeId);
      await group.sleep(900);
      await leader.awaitReadable(strong, soon);
      group.crash(third);
      group.heal();
      group.cut(leader.nodeId);
      await group.open(third, [1, 2, 3]);
      await expectLeaseOver(group, leader);
    },
    { timing: { leaseMs: 800 } },
  ),
);

test('broken connections cause no election during a lease', () =>
  withGroup(
    80,
    async (group, leader) => {
      await leader.awaitReadable(strong, soon);
      group.cut(leader.nodeId);
      group.hangUp(leader.nodeId);
      await expectLeaseOver(group, leader);
    },
    { timing: { leaseMs: 800 } },
  ));

test('no lease in the rest of a term in which leadership was offered', () =>
  withGroup(
    81,
    async (group, leader, follower) => {
      group.cut(follower.nodeId);
      await expect(leader.transferLeadership(follower.nodeId)).rejects.toMatchObject({
        code: 'MEMBER_CHANGE_REFUSED',
      });
      await leader.awaitReadable(strong, soon);
      expect(leader.status().role).toBe('leader');
      group.cut(leader.nodeId);
      await expect(leader.awaitReadable(strong, { timeoutMs: 0 })).rejects.toMatchObject(noLeader);
    },
    { timing: { leaseMs: 500 } },
  ));

test('abandoned reads stop retrying', () =>
  withGroup(82, async (group, _leader, follower) => {
    group.cut(follower.nodeId);
    await group.sleep(3000);
    const reads = Array.from({ length: 500 }, async (_, n) => {
      await group.sleep(n);
      await follower.awaitReadable(strong, { timeoutMs: 50 });
    });
    for (const read of reads) await expect(read).rejects.toMatchObject(noLeader);
    await group.sleep(3000);
    const before = group.messagesFrom(follower.nodeId);
    group.heal();
    await group.sleep(2000);
    // Only routine traffic remains, such as heartbeat responses.
    expect(group.messagesFrom(follower.nodeId) - before).toBeLessThan(40);
    await follower.awaitReadable(strong, soon);
  }));

test('a partitioned leader fails the leadership check (ReadIndex) before it steps down', () =>
  withGroup(83, async (group, leader) => {
    await leader.awaitReadable(strong, soon);
    group.cut(leader.nodeId);
    await expect(leader.awaitReadable(strong, { timeoutMs: 100 })).rejects.toMatchObject(noLeader);
    expect(leader.status().role).toBe('leader');
  }));

test('a deposed leader does not serve a stale strong read', () =>
  withGroup(84, async (group, leader) => {
    // The stall keeps the old leader from noticing that it has lost its quorum.
    group.cut(leader.nodeId);
    group.stall(leader.nodeId, 30_000);
    await put(await group.leader([1, 2, 3].filter((id) => id !== leader.nodeId)), 'k', 2);
    expect(leader.status().role).toBe('leader');
    expect(await get(leader, 'k')).toBe(1);
    await expect(leader.awaitReadable(strong, { timeoutMs: 100 })).rejects.toMatchObject(noLeader);
  }));

test('a read is not served by a round that started before it arrived', () =>
  withGroup(85, async (group, leader, follower) => {
    group.slowDown(follower.nodeId, 300);
    await put(leader, 'k', 2);
    const earlier = follower.awaitReadable(strong, soon);
    await group.sleep(50);
    await put(leader, 'k', 3);
    await follower.awaitReadable(strong, soon);
    expect(await get(follower, 'k')).toBe(3);
    await earlier;
  }));

test.each([strong, { type: 'committed' } as const])(
  'a $type read waits until the committed entries are applied',
  (mode) =>
    withGroup(86, async (group, leader, follower) => {
      await follower.awaitReadable(strong, soon);
      group.slowDown(follower.nodeId, 500);
      await put(leader, 'k', 2);
      await group.until(() => follower.status().commitIndex === leader.status().commitIndex);
      expect(await get(follower, 'k')).toBe(1);
      await follower.awaitReadable(mode, soon);
      expect(await get(follower, 'k')).toBe(2);
    }),
);

test('a membership change ends the lease', () =>
  withGroup(
    87,
    async (group, leader, follower) => {
      await leader.awaitReadable(strong, soon);
      await leader.changeMembers({ type: 'remove', nodeId: follower.nodeId });
      group.cut(leader.nodeId);
      await expect(leader.awaitReadable(strong, { timeoutMs: 0 })).rejects.toMatchObject(noLeader);
    },
    { timing: { leaseMs: 800 } },
  ));

test('a newly elected leader accepts no writes until it has applied earlier terms', () =>
  withGroup(88, async (group, leader, follower) => {
    await follower.awaitReadable(strong, soon);
    group.slowDown(follower.nodeId, 500);
    await put(leader, 'k', 2);
    await leader.transferLeadership(follower.nodeId);
    await group.until(() => follower.status().role === 'leader');
    expect(await get(follower, 'k')).toBe(2);
  }));

test('a learner and its leader are no majority', () =>
  withGroup(79, async (group, leader) => {
    const learner = await group.open(4);
    await leader.changeMembers({ type: 'add-learner', nodeId: 4 });
    await learner.awaitReadable(strong, soon);
    expect(leader.isQuorumWith(4)).toBe(false);
    group.cut(...[1, 2, 3].filter((id) => id !== leader.nodeId));
    await expect(learner.awaitReadable(strong, { timeoutMs: 300 })).rejects.toMatchObject(noLeader);
  }));
