import { expect, test } from 'vitest';
import { MessageType, type Message } from '@themisdb/raft';
import { longTest, sampleByEffort } from '@themisdb/testing/effort';
import type { RaftBatch, Replica } from '../contract/contract.ts';
import { put, withTrio } from '../testing/group-use.ts';

function othersThan({ nodeId }: Replica): number[] {
  return [1, 2, 3].filter((id) => id !== nodeId);
}

test('the messages of one step are sent in one batch per peer', () =>
  withTrio(
    121,
    async (group, leader) => {
      /** The batches, keyed by the event that sent them and by recipient. */
      const batches = new Map<string, (readonly Message[])[]>();
      group.onSend = (from, { messages }, to) => {
        if (from !== leader.nodeId) return;
        const key = `${group.scheduler.events}>${to}`;
        batches.set(key, [...(batches.get(key) ?? []), messages]);
      };
      await Promise.all(Array.from({ length: 100 }, (_, n) => put(leader, `k${n}`, n)));
      const all = [...batches.values()];
      expect(all.filter((sent) => sent.length > 1)).toEqual([]);
      // One response triggers many append messages here.
      expect(Math.max(...all.map(([messages]) => messages!.length))).toBeGreaterThan(5);
    },
    { messageBytesMax: 500 },
  ));

test('commits of one turn travel in one message', () =>
  withTrio(122, async (group, leader) => {
    const [peer] = othersThan(leader);
    const sent = new Map<number, number>();
    group.onSend = (_from, { messages }, to) => {
      if (to !== peer) return;
      for (const { entries } of messages)
        for (const { index } of entries) sent.set(index, entries.length);
    };
    const before = leader.status().lastIndex;
    // The first commit is sent alone, because nothing is in flight.
    await Promise.all(Array.from({ length: 50 }, (_, n) => put(leader, `k${n}`, n)));
    expect(leader.status().lastIndex).toBe(before + 50);
    expect(Math.max(...sent.values())).toBeGreaterThanOrEqual(49);
  }));

test.each(sampleByEffort([131, 132, 133, 134], 1))(
  'a follower that loses its connection to the leader campaigns immediately, seed %i',
  (seed) =>
    withTrio(seed, async (group, leader) => {
      const { nodeId } = leader;
      const others = othersThan(leader);
      group.crash(nodeId);
      // Messages already sent are delivered before the disconnect.
      await group.sleep(2);
      group.hangUp(nodeId);
      const startMs = group.scheduler.nowMs;
      await group.until(() => others.some((id) => group.replica(id).status().role === 'leader'));
      // The election takes 0.25 to 1.25 heartbeat intervals of 200 ms, plus the time for the votes.
      expect(group.scheduler.nowMs - startMs).toBeLessThan(400);
    }),
);

test.each([141, 142, 143, 144])(
  'a broken connection also shortens the election if only one follower has the last entry, seed %i',
  (seed) =>
    withTrio(seed, async (group, leader) => {
      const { nodeId } = leader;
      const [ahead, behind] = othersThan(leader) as [number, number];
      group.cutOneWay(nodeId, behind);
      await put(leader, 'k', 1);
      group.crash(nodeId);
      await group.sleep(2);
      group.hangUp(nodeId);
      const startMs = group.scheduler.nowMs;
      await group.until(() => group.replica(ahead).status().role === 'leader');
      // The second campaign begins within 2.25 heartbeat intervals.
      expect(group.scheduler.nowMs - startMs).toBeLessThan(600);
    }),
);

test('a connection that breaks and recovers does not depose a live leader', longTest, () =>
  withTrio(135, async (group, leader) => {
    const { term } = leader.status();
    let isAbandoned = false;
    const writing = (async () => {
      for (let n = 0; !isAbandoned; n++) {
        await put(leader, 'k', n);
        await group.sleep(10);
      }
    })();
    for (let round = 0; round < 5; round++) {
      await group.sleep(300);
      group.hangUp(leader.nodeId);
    }
    await group.sleep(300);
    isAbandoned = true;
    await writing;
    expect(leader.status()).toMatchObject({ role: 'leader', term });
  }),
);

test('a broken connection to a follower starts no election', () =>
  withTrio(136, async (group, leader) => {
    const { term } = leader.status();
    const [gone, left] = othersThan(leader) as [number, number];
    group.crash(gone);
    for (let round = 0; round < 5; round++) {
      group.hangUp(gone);
      await group.sleep(300);
    }
    expect(group.replica(left).status()).toMatchObject({ role: 'follower', term });
    expect(leader.status()).toMatchObject({ role: 'leader', term });
  }));

test.each([
  { what: 'of another shard', alter: { shard: 2 }, isTaken: false },
  { what: 'of a replica that is no member', alter: { from: 9 }, isTaken: false },
  { what: 'of a replica on another node', alter: { from: 'other' as const }, isTaken: false },
  { what: 'for an earlier replica here', alter: { to: 0 }, isTaken: false },
  { what: 'for a later replica that others have heard', alter: { to: 9 }, isTaken: false },
  { what: 'of another incarnation of its sender', alter: { incarnation: 5 }, isTaken: false },
  { what: 'of its sender', alter: {}, isTaken: true },
])('a message $what is taken: $isTaken', ({ alter, isTaken: isAccepted }) =>
  withTrio(137, async (group, leader) => {
    const [peer, other] = othersThan(leader) as [number, number];
    let batch: RaftBatch | undefined;
    group.onSend = (from, sent, to) => {
      if (from === leader.nodeId && to === peer && sent.messages.length > 0) batch ??= sent;
    };
    await group.until(() => batch !== undefined);
    const messages = [{ ...batch!.messages[0]!, term: 50 }];
    const altered = alter.from === 'other' ? { from: other } : alter;
    group.receiver(peer).receive(leader.nodeId, { ...batch!, ...altered, messages } as RaftBatch);
    expect(group.replica(peer).status().term === 50).toBe(isAccepted);
  }),
);

test('a follower acknowledges an entry once, and not again when it learns of the commit', () =>
  withTrio(123, async (group, leader) => {
    await group.sleep(100);
    const acknowledged: number[] = [];
    group.onSend = (from, { messages }) => {
      for (const { type } of messages) if (type === MessageType.AppResp) acknowledged.push(from);
    };
    await put(leader, 'k', 1);
    await group.sleep(100);
    expect(acknowledged.toSorted((a, b) => a - b)).toEqual(othersThan(leader));
    for (const id of othersThan(leader))
      expect(group.replica(id).status().commitIndex).toBe(leader.status().lastIndex);
  }));
