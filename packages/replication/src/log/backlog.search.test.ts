import { expect, test } from 'vitest';
import { themisError } from '@themisdb/protocol';
import type { Replica } from '../contract/contract.ts';
import { expectEqual, makeCollection, put } from '../testing/group-use.ts';
import { SimGroup } from '../testing/sim-group.ts';

const ids = [1, 2, 3];
const options = {
  logCacheBytes: 1000,
  checkpointBytes: 20_000,
  snapshotChunkBytes: 1000,
  snapshotBytesPerSecond: 10_000,
};

/** A group of three whose shard is about fifty times as large as the entry cache. */
async function withLargeShard(
  seed: number,
  body: (group: SimGroup, leader: Replica, follower: number) => Promise<void>,
): Promise<void> {
  const group = new SimGroup(seed, options);
  await group.run(async () => {
    await group.start(ids);
    const leader = await group.leader();
    await makeCollection(leader);
    for (let n = 0; n < 300; n++) await put(leader, `k${n}`, n);
    await expectEqual(group, ids);
    await group.sleep(6000);
    await body(group, leader, leader.nodeId === 1 ? 2 : 1);
  });
}

function installs(group: SimGroup, id: number): number {
  const { lines } = group.member(id).env.log;
  return lines.filter(({ message }) => message === 'a snapshot was installed').length;
}

async function writeWithout(group: SimGroup, follower: number, count: number): Promise<void> {
  group.crash(follower);
  for (let n = 0; n < count; n++) await put(await group.leader(), `k${n}`, -n);
}

test('a follower that lags beyond the cache is served from the WAL', () =>
  withLargeShard(1, async (group, leader, follower) => {
    const before = installs(group, follower);
    await writeWithout(group, follower, 10);
    await leader.store.checkpoint();
    await group.open(follower, ids);
    await expectEqual(group, ids);
    expect(installs(group, follower)).toBe(before);
    await put(leader, 'k', 1);
    await leader.store.checkpoint();
    const { lastIndex } = leader.status();
    expect(group.member(leader.nodeId).wal!.bounds(1)!.first).toBeGreaterThan(lastIndex - 8);
  }));

test('the WAL is not kept for a follower that lags by a large part of the shard', () =>
  withLargeShard(2, async (group, leader, follower) => {
    await writeWithout(group, follower, 80);
    expect(leader.status().firstIndex).toBeGreaterThan(leader.status().lastIndex - 8);
  }));

test('a follower gets a snapshot if the WAL cannot be read', () =>
  withLargeShard(3, async (group, leader, follower) => {
    const before = installs(group, follower);
    await writeWithout(group, follower, 10);
    group.member(leader.nodeId).wal!.replay = () => {
      throw themisError('DISK_IO', { message: 'planted' });
    };
    await group.open(follower, ids);
    await expectEqual(group, ids);
    expect(installs(group, follower)).toBe(before + 1);
  }));

test('a new replica catches up with one snapshot beside writes', () =>
  withLargeShard(4, async (group, leader) => {
    const joiner = await group.open(4);
    const added = leader.changeMembers({ type: 'add', nodeId: 4 });
    let writes = 0;
    for (; joiner.status().appliedIndex < leader.status().appliedIndex - 2; writes++) {
      expect(writes, 'the replica catches up').toBeLessThan(400);
      await put(leader, `k${writes}`, -writes);
      await group.sleep(100);
    }
    // The transfer outlasted many times the entries that the cache holds.
    expect(writes).toBeGreaterThan(50);
    await added;
    await expectEqual(group, [...ids, 4]);
    expect(installs(group, 4)).toBe(1);
  }));
