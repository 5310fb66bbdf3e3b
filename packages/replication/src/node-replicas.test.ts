import { makeMemoryEngine } from '@themisdb/kv';
import { MessageType } from '@themisdb/raft';
import { makeSimEnv } from '@themisdb/testing';
import { longTest } from '@themisdb/testing/effort';
import type { Wal } from '@themisdb/wal';
import { expect, test } from 'vitest';
import type { RaftBatch, RaftReceiver, Replica } from './contract/contract.ts';
import { NodeReplicas } from './node-replicas.ts';
import { noTransport } from './open.ts';
import { expectEqual, get, makeCollection, put, soon, strong } from './testing/group-use.ts';
import { SimGroup, type SimOptions } from './testing/sim-group.ts';

const nodes = [1, 2, 3];
const shards = [1, 2, 3, 4];

/** Three nodes with a replica of each shard, and a collection in every one. */
async function withShards(
  seed: number,
  body: (group: SimGroup) => Promise<void>,
  options: SimOptions = {},
): Promise<void> {
  const group = new SimGroup(seed, { ...options, shards });
  await group.run(async () => {
    await Promise.all(nodes.map((id) => group.open(id, nodes)));
    for (const shard of shards) await makeCollection(await group.leader(nodes, shard));
    for (const shard of shards) await put(await group.leader(nodes, shard), 'k', shard);
    await body(group);
  });
}

async function leadAll(group: SimGroup, node: number): Promise<readonly Replica[]> {
  for (const shard of shards) await (await group.leader(nodes, shard)).transferLeadership(node);
  return Promise.all(shards.map((shard) => group.leader([node], shard)));
}

test('the shards of a node recover independently from crashes and partitions', longTest, () =>
  withShards(141, async (group) => {
    group.crash(1);
    for (const shard of shards) await put(await group.leader([2, 3], shard), 'k', 10 * shard);
    await group.open(1, nodes);
    group.cut(2);
    for (const shard of shards) await put(await group.leader([1, 3], shard), 'n', 100 * shard);
    group.heal();
    for (const shard of shards) {
      await expectEqual(group, nodes, shard);
      await group.replica(1, shard).awaitReadable(strong, soon);
      const leader = await group.leader(nodes, shard);
      expect([await get(leader, 'k'), await get(leader, 'n')]).toEqual([10 * shard, 100 * shard]);
    }
  }),
);

test('a failed replica does not stop the others on its node', () =>
  withShards(142, async (group) => {
    const replicas = await leadAll(group, 2);
    const terms = replicas.map((replica) => replica.status().term);
    replicas[1]!.quarantine(new Error('planted'));
    const next = await group.leader([1, 3], 2);
    await put(next, 'k', 20);
    await group.sleep(3000);
    const roles = replicas.map((replica) => replica.status().role);
    expect(roles).toEqual(['leader', 'failed', 'leader', 'leader']);
    expect(replicas[2]!.status().term).toBe(terms[2]);
    await put(replicas[2]!, 'k', 30);
    // The node can still shut down cleanly.
    await group.stop(2);
  }));

test('a leader whose disk hangs while it preallocates the log is replaced', longTest, () =>
  withShards(144, async (group) => {
    const [leader] = await leadAll(group, 3);
    group.member(3).wal!.reserve = () => group.sleep(60_000);
    void put(leader!, 'k', 0).catch(() => undefined);
    await group.sleep(12_000);
    expect([1, 2]).toContain(group.replica(1).status().leader);
  }),
);

test('a stalled node transfers its leaderships one at a time', () =>
  withShards(144, async (group) => {
    const replicas = await leadAll(group, 3);
    await Promise.all(replicas.map(async (replica) => replica.awaitReadable(strong, soon)));
    const offers: number[] = [];
    group.onSend = (from, { messages }) => {
      if (from !== 3) return;
      for (const { type } of messages)
        if (type === MessageType.TimeoutNow) offers.push(group.scheduler.nowMs);
    };
    group.stall(3, 1050);
    await group.sleep(3000);
    expect(offers.length).toBeGreaterThanOrEqual(2);
    const gaps = offers.slice(1).map((ms, i) => ms - offers[i]!);
    // Transfers start 100 ms apart. Each offer follows a commit, whose duration varies.
    for (const gap of gaps) expect(gap).toBeGreaterThanOrEqual(90);
  }));

test('a replica that is far behind gets the state of its own shard', longTest, () => {
  const small = { logCacheBytes: 2000, checkpointBytes: 5000 };
  return withShards(
    145,
    async (group) => {
      group.crash(1);
      const leader = await group.leader([2, 3], 3);
      for (let n = 0; n < 100; n++) await put(leader, `k${n}`, n);
      const asked = new Set<number>();
      group.onFetch = (_to, { shard }) => asked.add(shard);
      await group.open(1, nodes);
      await expectEqual(group, nodes, 3);
      expect(asked).toContain(3);
      for (const shard of shards) await expectEqual(group, nodes, shard);
    },
    small,
  );
});

test('a node that lacks a shard of its peers says so, once', () => {
  const env = makeSimEnv(146);
  let receiver!: RaftReceiver;
  const transport = { ...noTransport, listen: (given: RaftReceiver) => (receiver = given) };
  const wal = { stats: () => ({ liveBytes: 0 }) } as Wal;
  const replicas = new NodeReplicas({ env, engine: makeMemoryEngine(), wal, transport });
  for (let n = 0; n < 3; n++) receiver.receive(2, { shard: 5 } as RaftBatch);
  expect(replicas.replicas.size).toBe(0);
  expect(env.log.lines).toMatchObject([{ level: 'warn', fields: { peer: 2, shard: 5 } }]);
});
