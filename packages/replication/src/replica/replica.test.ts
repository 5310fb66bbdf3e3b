import { expect, test } from 'vitest';
import { hasCode } from '@themisdb/base';
import { verify, keyText } from '@themisdb/storage';
import { KeySpace } from '@themisdb/storage/format';
import { lockModes } from '@themisdb/storage/commit';
import { sinceWithoutReads } from '@themisdb/storage/participant';
import { longTest, sampleByEffort } from '@themisdb/testing/effort';
import {
  createCollection,
  makeCollection,
  expectEqual,
  get,
  put,
  soon,
  strong,
  withTrio,
} from '../testing/group-use.ts';
import { SimGroup } from '../testing/sim-group.ts';

test('a sole member leads immediately and keeps acknowledged writes across power failures', async () => {
  const group = new SimGroup(1);
  await group.run(async () => {
    await group.open(1, [1]);
    const { store } = group.replica(1);
    expect(group.replica(1).isAlone).toBe(true);
    await createCollection(store);
    for (let round = 0; round < 4; round++) {
      for (let n = 0; n < 20; n++) await put(group.replica(1), `k${n}`, round);
      void put(group.replica(1), 'last', round).catch(() => undefined);
      group.crash(1);
      await group.open(1, [1]);
      await group.replica(1).awaitReadable(strong, soon);
      for (let n = 0; n < 20; n++) expect(await get(group.replica(1), `k${n}`)).toBe(round);
      expect((await verify(group.replica(1).store)).faults).toEqual([]);
    }
    await group.replica(1).close();
  });
});

test('three replicas converge, and each serves strong reads', async () => {
  const group = new SimGroup(2);
  await group.run(async () => {
    await group.start([1, 2, 3]);
    const leader = await group.leader();
    await makeCollection(leader);
    await Promise.all(Array.from({ length: 50 }, (_, n) => put(leader, `k${n}`, n)));
    for (const id of [1, 2, 3]) {
      await group.replica(id).awaitReadable(strong, soon);
      expect(await get(group.replica(id), 'k49')).toBe(49);
    }
    await expectEqual(group, [1, 2, 3]);
    expect(leader.status().members.map(({ isActive }) => isActive)).toEqual([true, true, true]);
  });
});

test('a follower refuses writes and names the leader', async () => {
  const group = new SimGroup(3);
  await group.run(async () => {
    await group.start([1, 2, 3]);
    const leader = await group.leader();
    await createCollection(leader.store);
    const other = group.replica(leader.nodeId === 1 ? 2 : 1);
    await other.awaitReadable(strong, soon);
    await expect(put(other, 'k', 1)).rejects.toMatchObject({
      code: 'NOT_LEADER',
      details: { leader: leader.nodeId },
    });
  });
});

test('a leader cut off loses no acknowledged write, and its unknown ones end as unknown', async () => {
  const group = new SimGroup(4);
  await group.run(async () => {
    await group.start([1, 2, 3]);
    const old = await group.leader();
    await createCollection(old.store);
    await put(old, 'k', 1);
    const others = [1, 2, 3].filter((id) => id !== old.nodeId);
    group.cut(old.nodeId);
    const doubtful = put(old, 'k', 2);
    await expect(doubtful).rejects.toMatchObject({ code: 'UNKNOWN_OUTCOME' });
    await expect(old.awaitReadable(strong, { timeoutMs: 1500 })).rejects.toMatchObject({
      code: 'NO_LEADER',
    });
    const leader = await group.leader(others);
    expect(await get(leader, 'k')).toBe(1);
    await put(leader, 'k', 3);
    group.heal();
    await group.until(() => old.status().leader === leader.nodeId);
    await old.awaitReadable(strong, soon);
    expect(await get(old, 'k')).toBe(3);
    await expectEqual(group, [1, 2, 3]);
  });
});

test.each(sampleByEffort([12, 11, 13], 1))(
  'crashes and cuts at random lose nothing acknowledged, seed %i',
  longTest,
  async (seed) => {
    const group = new SimGroup(seed, { checkpointBytes: 20_000 });
    const ids = [1, 2, 3];
    await group.run(async () => {
      await group.start(ids);
      await createCollection((await group.leader()).store);
      const { prng } = group.member(1).env;
      const acknowledged = new Map<string, number>();
      const attempted = new Map<string, number>();
      let isAbandoned = false;
      const writer = async (w: number): Promise<void> => {
        for (let n = 1; !isAbandoned; n++) {
          const key = `w${w}`;
          attempted.set(key, n);
          const replica = group.members.get(prng.pick(ids))?.replica;
          try {
            if (replica !== undefined) {
              await Promise.race([
                put(replica, key, n).then(() => acknowledged.set(key, n)),
                group.sleep(3000),
              ]);
            }
          } catch (error) {
            const known = ['NOT_LEADER', 'UNKNOWN_OUTCOME', 'WRITE_CONFLICT', 'STORE_FAILED'];
            if (!hasCode(error, ...known) && !(error instanceof TypeError)) throw error;
          }
          await group.sleep(prng.float() * 20);
        }
      };
      const writers = [0, 1, 2, 3].map((w) => writer(w));
      for (let round = 0; round < 8; round++) {
        await group.sleep(1000 + prng.float() * 2000);
        const victim = prng.pick(ids);
        if (prng.chance(0.5)) {
          group.crash(victim);
          await group.sleep(prng.float() * 3000);
          await group.open(victim, ids);
        } else {
          group.cut(victim);
          await group.sleep(prng.float() * 3000);
          group.heal();
        }
      }
      isAbandoned = true;
      await Promise.all(writers);
      const leader = await group.leader();
      for (const [key, n] of acknowledged) {
        const found = (await get(leader, key)) as number;
        expect(found).toBeGreaterThanOrEqual(n);
        expect(found).toBeLessThanOrEqual(attempted.get(key)!);
      }
      expect(acknowledged.size).toBe(4);
      await expectEqual(group, ids);
    });
  },
);

// Found by cluster-wide power failures: a leader that had not yet applied its log served reads from a
// stale engine, and reported that a collection did not exist.
test(
  'an elected replica is not the leader until it has applied all earlier commits',
  longTest,
  async () => {
    const group = new SimGroup(5);
    await group.run(async () => {
      await group.start([1, 2, 3]);
      await createCollection((await group.leader()).store);
      for (let n = 0; n < 30; n++) await put(await group.leader(), `k${n}`, n);
      let seen = 0;
      for (let round = 0; round < 5; round++) {
        let acknowledged = 0n;
        for (let n = 0; n < 10; n++) acknowledged = await put(await group.leader(), `k${n}`, round);
        for (const id of [1, 2, 3]) group.crash(id);
        for (const id of [1, 2, 3]) {
          const replica = await group.open(id, [1, 2, 3]);
          replica.onRoleChange(({ role, leader }) => {
            if (role === 'leader') {
              seen++;
              expect(replica.store.lastCommit).toBeGreaterThanOrEqual(acknowledged);
            } else expect(leader).not.toBe(id);
          });
        }
        await group.leader();
      }
      expect(seen).toBeGreaterThanOrEqual(5);
    });
  },
);

test('a replica that is elected does not lead before its node knows cluster time', () =>
  withTrio(77, async (group, leader) => {
    const next = 1 + (leader.nodeId % 3);
    const cluster = { isSet: false, maxOffsetMs: 500, retentionMs: () => 0 };
    Object.assign(group.member(next).env.clock, { cluster });
    await leader.transferLeadership(next);
    await group.sleep(3000);
    await expect(put(group.replica(next), 'k', 2)).rejects.toMatchObject({ code: 'NOT_LEADER' });
    cluster.isSet = true;
    await group.sleep(200);
    await put(group.replica(next), 'k', 2);
  }));

test('a leader hands its locks to its successor', async () => {
  const group = new SimGroup(5);
  await group.run(async () => {
    await group.start([1, 2, 3]);
    const leader = await group.leader();
    const to = leader.nodeId === 1 ? 2 : 1;
    const shard = leader.store.participant;
    const lock = async (holder: string): Promise<unknown> =>
      shard.lock({
        holder,
        session: holder,
        grant: undefined,
        sequence: 1,
        locks: [{ key: keyText(new KeySpace(1).meta('x')), modes: lockModes.update }],
        releases: [],
        policy: 'wait',
        ranges: [],
        since: sinceWithoutReads,
        schema: new Map(),
        isConfirmed: false,
        read: undefined,
        acceptsProposed: false,
      });
    await lock('long');
    expect(await leader.offerLeadership(to)).toBe(true);
    const successor = await group.leader();
    expect(successor.nodeId).toBe(to);
    expect(successor.store.participant.isLocked(keyText(new KeySpace(1).meta('x')))).toBe(true);
  });
});
