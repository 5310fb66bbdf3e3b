import { invariants } from '@themisdb/base';
import type { KvEngine } from '@themisdb/kv';
import { expect, onTestFinished, test } from 'vitest';
import { longTest, sampleByEffort } from '@themisdb/testing/effort';
import type { Replica } from '../contract/contract.ts';
import { expectEqual, get, makeCollection, put, soon, strong } from '../testing/group-use.ts';
import { SimGroup } from '../testing/sim-group.ts';

async function withGroup(seed: number, body: (group: SimGroup) => Promise<void>): Promise<void> {
  const group = new SimGroup(seed);
  await group.run(async () => {
    await group.start([1, 2, 3]);
    const leader = await group.leader();
    await makeCollection(leader);
    for (let n = 0; n < 30; n++) await put(leader, `k${n}`, n);
    await body(group);
  });
}

function otherThan(leader: Replica): number {
  return leader.nodeId === 3 ? 2 : 3;
}

function votersOf(replica: Replica): number[] {
  return replica
    .status()
    .members.filter(({ isVoter }) => isVoter)
    .map(({ nodeId }) => nodeId);
}

async function keysIn(engine: KvEngine): Promise<number> {
  let count = 0;
  for await (const batch of engine.scan({})) count += batch.length;
  return count;
}

const refused = { code: 'MEMBER_CHANGE_REFUSED' };

test('a new member learns everything before it votes', () =>
  withGroup(61, async (group) => {
    const leader = await group.leader();
    const joining = await group.open(4);
    expect(joining.status().role).toBe('follower');
    await leader.changeMembers({ type: 'add', nodeId: 4 });
    expect(votersOf(leader)).toEqual([1, 2, 3, 4]);
    await joining.awaitReadable(strong, soon);
    expect(await get(joining, 'k29')).toBe(29);
    await expectEqual(group, [1, 2, 3, 4]);
  }));

test('membership outlives restarts, also of a member that came later', longTest, () =>
  withGroup(62, async (group) => {
    await group.open(4);
    await (await group.leader()).changeMembers({ type: 'add', nodeId: 4 });
    for (const id of [1, 2, 3, 4]) group.crash(id);
    for (const id of [1, 2, 3]) await group.open(id, [1, 2, 3]);
    await group.open(4);
    const leader = await group.leader();
    expect(votersOf(leader)).toEqual([1, 2, 3, 4]);
    await put(leader, 'k0', 100);
    await expectEqual(group, [1, 2, 3, 4]);
  }),
);

test(
  'a member that lost its disk is replaced under a new id, and the old id is ignored',
  longTest,
  () =>
    withGroup(63, async (group) => {
      const leader = await group.leader();
      const lost = otherThan(leader);
      group.wipe(lost);
      const emptied = await group.open(lost, [1, 2, 3]);
      await group.until(() => emptied.status().role === 'failed');
      expect(emptied.status().failureCode).toBe('REPLICA_DATA_LOST');
      await group.stop(lost);
      await group.open(4);
      await (await group.leader()).changeMembers({ type: 'replace', nodeId: lost, by: 4 });
      expect(votersOf(await group.leader())).not.toContain(lost);
      await put(await group.leader(), 'k0', 200);
      await expectEqual(
        group,
        [1, 2, 3, 4].filter((id) => id !== lost),
      );
    }),
);

test('a removed node can rejoin and reuses its data', () =>
  withGroup(77, async (group) => {
    const leader = await group.leader();
    const node = otherThan(leader);
    await leader.changeMembers({ type: 'remove', nodeId: node });
    await put(leader, 'k0', 100);
    let fetches = 0;
    group.onFetch = () => fetches++;
    await leader.changeMembers({ type: 'add', nodeId: node });
    expect(votersOf(leader)).toEqual([1, 2, 3]);
    const replica = group.replica(node);
    expect(replica.status().replicaId).toBe(4);
    await expectEqual(group, [1, 2, 3]);
    expect(fetches).toBe(0);
    // The rejoined replica counts towards the quorum.
    group.crash(leader.nodeId);
    await put(await group.leader([1, 2, 3].filter((id) => id !== leader.nodeId)), 'k0', 101);
    // After a restart, it is still the same replica.
    group.crash(node);
    expect((await group.open(node, [1, 2, 3])).status().replicaId).toBe(4);
  }));

test.each(sampleByEffort([81, 82, 83], 1))(
  'a removed replica gives its space back, and its node can be added again, seed %i',
  longTest,
  (seed) =>
    withGroup(seed, async (group) => {
      const leader = await group.leader();
      const node = otherThan(leader);
      const removed = group.replica(node);
      const { replicaId } = removed.status();
      await leader.changeMembers({ type: 'remove', nodeId: node });
      const { nextReplica } = leader.status();
      await removed.discard({ replicaId, nextReplica });
      expect(removed.status()).toMatchObject({ isMember: false, appliedIndex: 0, members: [] });
      expect(await keysIn(group.member(node).engine)).toBeLessThan(5);
      // The removed replica stays inactive after a restart, although its settings list the initial members.
      group.crash(node);
      const opened = await group.open(node, [1, 2, 3]);
      await group.sleep(10_000);
      expect(opened.status()).toMatchObject({ isMember: false, role: 'follower' });
      await put(leader, 'k0', 100);
      await leader.changeMembers({ type: 'add', nodeId: node });
      await expectEqual(group, [1, 2, 3]);
      // A late message about the previous replica has no effect.
      await opened.discard({ replicaId, nextReplica });
      await expectEqual(group, [1, 2, 3]);
      group.crash(node);
      await group.open(node, [1, 2, 3]);
      await expectEqual(group, [1, 2, 3]);
    }),
);

/** Node 4 replaces `node`, which deletes its replica, while `stale` is down. Then a write commits. */
async function missRemoval(
  group: SimGroup,
): Promise<{ leader: Replica; stale: number; node: number }> {
  const leader = await group.leader();
  const [stale, node] = [1, 2, 3].filter((id) => id !== leader.nodeId) as [number, number];
  await group.sleep(1000);
  group.crash(stale);
  await group.open(4);
  await leader.changeMembers({ type: 'replace', nodeId: node, by: 4 });
  await put(leader, 'k0', 100);
  await group.replica(node).discard({ replicaId: node, nextReplica: leader.status().nextReplica });
  // These two are a majority of the voters that the stale one knows.
  group.loses = (from, _, to) => [stale, node].includes(from) !== [stale, node].includes(to);
  return { leader, stale, node };
}

test.each(['keeps running', 'restarts', 'loses its engine'])(
  'a deleted replica that %s does not elect a member that has missed its removal',
  longTest,
  (event) =>
    withGroup(85, async (group) => {
      const { leader, stale, node } = await missRemoval(group);
      const { term } = (await group.open(stale, [1, 2, 3])).status();
      if (event !== 'keeps running') {
        group.crash(node);
        if (event === 'loses its engine') group.loseEngine(node);
        await group.open(node, [1, 2, 3], { rebuild: event === 'loses its engine' });
      }
      await group.sleep(10_000);
      expect(group.replica(stale).status().term).toBe(term);
      expect(group.replica(node).status()).toMatchObject({ appliedIndex: 0, members: [] });
      group.loses = () => false;
      await leader.changeMembers({ type: 'add', nodeId: node });
      await expectEqual(group, [1, 2, 3, 4]);
      expect(await get(group.replica(stale), 'k0')).toBe(100);
    }),
);

test('a forced quorum removes a deleted replica, whose node can then be added again', () =>
  withGroup(85, async (group) => {
    const { leader, stale, node } = await missRemoval(group);
    const survivor = await group.open(stale, [1, 2, 3]);
    await survivor.forceQuorum({
      lostNodes: [leader.nodeId, 4],
      emptyNodes: [node],
      timeoutMs: 60_000,
    });
    await (await group.leader([stale])).changeMembers({ type: 'add', nodeId: node });
    await expectEqual(group, [stale, node]);
  }));

test('after a forced quorum, a new replica does not get the id of one that the survivor has missed', () =>
  withGroup(87, async (group) => {
    const leader = await group.leader();
    const [stale, other] = [1, 2, 3].filter((id) => id !== leader.nodeId) as [number, number];
    await group.sleep(1000);
    group.crash(stale);
    const added = await group.open(4);
    await leader.changeMembers({ type: 'add', nodeId: 4 });
    const { replicaId } = added.status();
    await leader.changeMembers({ type: 'remove', nodeId: 4 });
    await added.discard({ replicaId, nextReplica: leader.status().nextReplica });
    const lostNodes = [leader.nodeId, other];
    for (const node of lostNodes) group.crash(node);
    await (await group.open(stale, [1, 2, 3])).forceQuorum({ lostNodes, timeoutMs: 60_000 });
    await (await group.leader([stale])).changeMembers({ type: 'add', nodeId: 4 });
    await expectEqual(group, [stale, 4]);
    expect(added.status().replicaId).toBeGreaterThan(replicaId);
  }));

test.each(['remove', 'demote'] as const)(
  'the last voter recovers if it crashes just when the other learns of a change: %s',
  (type) =>
    withGroup(86, async (group) => {
      const leader = await group.leader();
      const [first, second] = [1, 2, 3].filter((id) => id !== leader.nodeId) as [number, number];
      await leader.changeMembers({ type: 'remove', nodeId: first });
      await group.stop(first);
      const wal = group.member(leader.nodeId).wal!;
      const append = wal.append.bind(wal);
      wal.append = (records) => group.sleep(200).then(() => append(records));
      void leader.changeMembers({ type, nodeId: second }).catch(() => undefined);
      const other = group.replica(second);
      // These writes make the other's log longer than the leader's.
      for (let n = 0; votersOf(other).includes(second); n++) {
        void put(leader, `w${n}`, n).catch(() => undefined);
        await group.sleep(20);
      }
      group.crash(leader.nodeId);
      if (type === 'remove') await other.discard(other.status());
      await group.open(leader.nodeId, [1, 2, 3]);
      await put(await group.leader([leader.nodeId]), 'k0', 100);
    }),
);

test.each([0, 30, 120])(
  'a node that shuts down %i ms into the deletion of a replica completes the deletion first',
  (delayMs) =>
    withGroup(84, async (group) => {
      const leader = await group.leader();
      const node = otherThan(leader);
      const removed = group.replica(node);
      const { replicaId } = removed.status();
      await leader.changeMembers({ type: 'remove', nodeId: node });
      group.slowDown(node, 100);
      const deletion = removed.discard({ replicaId, nextReplica: leader.status().nextReplica });
      await group.sleep(delayMs);
      await Promise.all([deletion, group.stop(node)]);
      const opened = await group.open(node, [1, 2, 3]);
      expect(opened.status()).toMatchObject({ isMember: false, appliedIndex: 0, members: [] });
    }),
);

test('reads during the deletion of a replica do not reach its old core', () =>
  withGroup(84, async (group) => {
    const { enabled } = invariants;
    invariants.enabled = true;
    onTestFinished(() => void (invariants.enabled = enabled));
    const leader = await group.leader();
    const node = otherThan(leader);
    const removed = group.replica(node);
    const { replicaId } = removed.status();
    await leader.changeMembers({ type: 'remove', nodeId: node });
    const wal = group.member(node).wal!;
    const append = wal.append.bind(wal);
    wal.append = (records) => group.sleep(2000).then(() => append(records));
    const deletion = removed.discard({ replicaId, nextReplica: leader.status().nextReplica });
    for (let ms = 0; ms < 5000; ms += 500)
      await expect(async () =>
        removed.awaitReadable({ type: 'strong' }, { timeoutMs: 500 }),
      ).rejects.not.toMatchObject({ code: 'STORE_FAILED' });
    await deletion;
    expect(removed.status()).toMatchObject({ isMember: false, failure: undefined });
  }));

test('a node that lost its disk is removed and added again under its own number', () =>
  withGroup(78, async (group) => {
    const leader = await group.leader();
    const node = otherThan(leader);
    group.wipe(node);
    const emptied = await group.open(node);
    await group.sleep(3000);
    // Until then, its peers still expect the old replica.
    expect(emptied.status()).toMatchObject({ role: 'follower', replicaId: 0, failure: undefined });
    await leader.changeMembers({ type: 'remove', nodeId: node });
    await leader.changeMembers({ type: 'add', nodeId: node });
    expect(emptied.status().replicaId).toBe(4);
    expect(votersOf(leader)).toEqual([1, 2, 3]);
    await expectEqual(group, [1, 2, 3]);
  }));

test('a leader that was removed while cut off ends its commits when its node is added again', () =>
  withGroup(79, async (group) => {
    const old = await group.leader();
    const others = [1, 2, 3].filter((id) => id !== old.nodeId);
    group.cut(old.nodeId);
    const lost = put(old, 'k0', 100);
    const ended = expect(lost).rejects.toMatchObject({ code: 'UNKNOWN_OUTCOME' });
    const leader = await group.leader(others);
    await leader.changeMembers({ type: 'remove', nodeId: old.nodeId });
    group.heal();
    await leader.changeMembers({ type: 'add', nodeId: old.nodeId });
    await ended;
    expect(await get(leader, 'k0')).toBe(0);
    await expectEqual(group, [1, 2, 3]);
  }));

test('a majority that lost its disks cannot overwrite the surviving replica', () =>
  withGroup(64, async (group) => {
    const leader = await group.leader();
    const { lastIndex } = leader.status();
    const others = [1, 2, 3].filter((id) => id !== leader.nodeId);
    for (const id of others) group.wipe(id);
    group.crash(leader.nodeId);
    for (const id of others) await group.open(id, [1, 2, 3]);
    // The two wiped nodes have only ever seen each other's new disks, so neither can detect that the other
    // has lost data.
    await group.open(leader.nodeId, [1, 2, 3]);
    await group.sleep(5000);
    const old = group.replica(leader.nodeId);
    expect(old.status().role).not.toBe('leader');
    // The acknowledged entries remain in the old leader's log, from which they can be recovered.
    expect(old.status().lastIndex).toBe(lastIndex);
  }));

test('a removed member does not disturb those that stay', () =>
  withGroup(65, async (group) => {
    const leader = await group.leader();
    const removed = otherThan(leader);
    await leader.changeMembers({ type: 'remove', nodeId: removed });
    const { term } = leader.status();
    await group.sleep(10_000);
    expect(leader.status()).toMatchObject({ role: 'leader', term });
    await put(leader, 'k0', 300);
  }));

test('a change that would lose the quorum is refused', () =>
  withGroup(66, async (group) => {
    const leader = await group.leader();
    const follower = group.replica(otherThan(leader));
    await expect(follower.changeMembers({ type: 'remove', nodeId: 1 })).rejects.toMatchObject({
      code: 'NOT_LEADER',
    });
    await expect(leader.changeMembers({ type: 'remove', nodeId: 9 })).rejects.toMatchObject(
      refused,
    );
    await expect(leader.changeMembers({ type: 'add', nodeId: 1 })).rejects.toMatchObject(refused);
    group.crash(follower.nodeId);
    await group.sleep(3000);
    const alive = [1, 2, 3].find((id) => id !== leader.nodeId && id !== follower.nodeId)!;
    await expect(leader.changeMembers({ type: 'remove', nodeId: alive })).rejects.toMatchObject(
      refused,
    );
    await leader.changeMembers({ type: 'remove', nodeId: follower.nodeId });
    expect(votersOf(leader).length).toBe(2);
  }));

test('a group of one grows to three', async () => {
  const group = new SimGroup(67);
  await group.run(async () => {
    const first = await group.open(1, [1]);
    await makeCollection(first);
    for (let n = 0; n < 30; n++) await put(first, `k${n}`, n);
    await group.open(2);
    await group.open(3);
    await first.changeMembers({ type: 'add', nodeId: 2 });
    await first.changeMembers({ type: 'add', nodeId: 3 });
    expect(first.isAlone).toBe(false);
    await put(first, 'k0', 400);
    await expectEqual(group, [1, 2, 3]);
    group.crash(1);
    const leader = await group.leader([2, 3]);
    expect(await get(leader, 'k0')).toBe(400);
  });
});

test('a sole voter is replaced: it promotes its successor, which then removes it', async () => {
  const group = new SimGroup(69);
  await group.run(async () => {
    const first = await group.open(1, [1]);
    await makeCollection(first);
    await put(first, 'k', 1);
    const second = await group.open(2);
    const change = { type: 'replace', nodeId: 1, by: 2 } as const;
    await expect(first.changeMembers(change)).rejects.toMatchObject({ code: 'NOT_LEADER' });
    await (await group.leader([2])).changeMembers(change);
    expect(votersOf(second)).toEqual([2]);
    expect(await get(second, 'k')).toBe(1);
  });
});

test('leadership is handed over on request and at an orderly end, without an election timeout', () =>
  withGroup(68, async (group) => {
    const leader = await group.leader();
    const to = otherThan(leader);
    await leader.transferLeadership(to);
    await group.until(() => group.replica(to).status().role === 'leader');
    const startMs = group.scheduler.nowMs;
    await group.stop(to);
    const next = await group.leader();
    expect(group.scheduler.nowMs - startMs).toBeLessThan(500);
    await put(next, 'k0', 500);
  }));

// Regression from the simulator: only the leader that added a member knew that it needed a snapshot.
test('any leader sends a new member the initial membership', () =>
  withGroup(69, async (group) => {
    const leader = await group.leader();
    const change = leader.changeMembers({ type: 'add', nodeId: 4 });
    void change.catch(() => undefined);
    await group.until(() => leader.status().members.some(({ nodeId }) => nodeId === 4));
    await group.until(() =>
      [1, 2, 3].every((id) =>
        group
          .replica(id)
          .status()
          .members.some((one) => one.nodeId === 4),
      ),
    );
    const others = [1, 2, 3].filter((id) => id !== leader.nodeId);
    group.crash(leader.nodeId);
    await group.open(4);
    const next = await group.leader(others);
    await next.changeMembers({ type: 'add', nodeId: 4 });
    expect(await get(group.replica(4), 'k29')).toBe(29);
    expect(votersOf(next)).toEqual([1, 2, 3, 4]);
    expect(group.replica(4).status().failure).toBeUndefined();
  }));

// Regression from the simulator: the state was rolled back to before a membership change that had taken
// effect. Under the old membership, the removed members could have elected a leader.
test.each(sampleByEffort([71, 72, 73, 74, 75, 76], 1))(
  'a change of members outlives a power cut that the state does not, seed %i',
  (seed) =>
    withGroup(seed, async (group) => {
      const leader = await group.leader();
      await group.open(4);
      await leader.changeMembers({ type: 'add', nodeId: 4 });
      const other = otherThan(leader);
      await group.until(() => votersOf(group.replica(other)).includes(4));
      group.crash(other);
      group.cut(other);
      await group.open(other, [1, 2, 3]);
      // The replica is now the only member, so no peer can tell it about the change.
      await group.sleep(200);
      expect(votersOf(group.replica(other))).toEqual([1, 2, 3, 4]);
    }),
);

test('other followers detect a replica that lost its disk', async () => {
  const group = new SimGroup(69);
  await group.run(async () => {
    const all = [1, 2, 3];
    await group.open(1, all);
    await group.open(2, all);
    const leader = await group.leader();
    await makeCollection(leader);
    await group.open(3, all);
    await group.sleep(1000);
    group.cut(3);
    await put(leader, 'k', 1);
    const lost = 3 - leader.nodeId;
    group.crash(leader.nodeId);
    group.wipe(lost);
    await group.open(lost, all);
    group.heal();
    await group.sleep(20_000);
    for (const id of [lost, 3]) expect(group.replica(id).status().role).not.toBe('leader');
    await group.open(leader.nodeId, all);
    expect(await get(await group.leader(), 'k')).toBe(1);
  });
});

test('a second new member does not wait for the snapshot of the first', async () => {
  await withGroup(70, async (group) => {
    const leader = await group.leader();
    for (const id of [4, 5, 6]) {
      await group.open(id);
      await leader.changeMembers({ type: 'add', nodeId: id }, { timeoutMs: 10_000 });
    }
    await expectEqual(group, [1, 2, 3, 4, 5, 6]);
  });
});

test('consecutive changes succeed with a slow store', () =>
  withGroup(61, async (group) => {
    const leader = await group.leader();
    group.slowDown(leader.nodeId, 100);
    await group.open(4);
    const gone = leader.nodeId === 3 ? 2 : 3;
    await leader.changeMembers({ type: 'remove', nodeId: gone }, { timeoutMs: 10_000 });
    await leader.changeMembers({ type: 'add', nodeId: 4 }, { timeoutMs: 10_000 });
    await expectEqual(
      group,
      [1, 2, 3, 4].filter((id) => id !== gone),
    );
  }));

test('a new member catches up while writes overflow the entry cache', longTest, async () => {
  const small = { logCacheBytes: 3000, checkpointBytes: 10_000, snapshotChunkBytes: 1000 };
  const group = new SimGroup(62, small);
  await group.run(async () => {
    await group.start([1, 2, 3]);
    const leader = await group.leader();
    await makeCollection(leader);
    for (let n = 0; n < 100; n++) await put(leader, `k${n}`, n);
    await group.open(4);
    let isAbandoned = false;
    const writer = (async () => {
      for (let n = 0; !isAbandoned; n++) {
        await group.sleep(2);
        await put(leader, `k${n % 100}`, n);
      }
    })();
    await leader.changeMembers({ type: 'add', nodeId: 4 }, { timeoutMs: 12_000 });
    isAbandoned = true;
    await writer;
    await expectEqual(group, [1, 2, 3, 4]);
  });
});

test('a disk failure while recording a peer stops the replica', () =>
  withGroup(63, async (group) => {
    const leader = await group.leader();
    await group.open(4);
    group.cut(4);
    void leader.changeMembers({ type: 'add', nodeId: 4 }).catch(() => undefined);
    await group.until(() => leader.status().members.some(({ nodeId }) => nodeId === 4));
    await group.sleep(100);
    group.member(leader.nodeId).env.disk.fail({ operation: 'datasync', nth: 1, path: 'wal' });
    group.heal();
    await group.sleep(500);
    expect(leader.status().failure).toBeDefined();
    await group.leader([1, 2, 3].filter((id) => id !== leader.nodeId));
  }));

test('a demoted voter keeps receiving the log, and notices when its leader falls silent', () =>
  withGroup(69, async (group) => {
    const leader = await group.leader();
    const learner = group.replica(otherThan(leader));
    await leader.changeMembers({ type: 'demote', nodeId: learner.nodeId });
    expect(votersOf(leader)).toHaveLength(2);
    await put(leader, 'k0', 100);
    await learner.awaitReadable(strong, soon);
    expect([learner.status().role, await get(learner, 'k0')]).toEqual(['learner', 100]);
    group.cut(learner.nodeId);
    await group.member(learner.nodeId).env.timers.sleep(10_000);
    expect(learner.status().leader).toBeUndefined();
  }));
