import { entriesOfBlock, readRun } from '@themisdb/kv';
import { expect, test } from 'vitest';
import { toHex } from '@themisdb/base';
import { longTest, sampleByEffort } from '@themisdb/testing/effort';
import { decodeChunk } from './snapshot-chunks.ts';
import { SimGroup } from '../testing/sim-group.ts';
import { expectEqual, get, makeCollection, put, soon, strong } from '../testing/group-use.ts';

const small = { logCacheBytes: 2000, checkpointBytes: 10_000, snapshotChunkBytes: 1000 };

/** A group of three in which one replica was down while the writes overflowed the entry cache. */
async function withStraggler(
  seed: number,
  body: (group: SimGroup, straggler: number) => Promise<void>,
): Promise<void> {
  const group = new SimGroup(seed, small);
  await group.run(async () => {
    await group.start([1, 2, 3]);
    const leader = await group.leader();
    await makeCollection(leader);
    for (let n = 0; n < 10; n++) await put(leader, `k${n}`, n);
    const straggler = leader.nodeId === 1 ? 2 : 1;
    await group.until(() => group.replica(straggler).status().appliedIndex > 5);
    await group.replica(straggler).store.checkpoint();
    group.crash(straggler);
    for (let n = 0; n < 150; n++) await put(leader, `k${n}`, n + 1);
    await body(group, straggler);
  });
}

function snapshotFiles(group: SimGroup, id: number): string[] {
  const paths = group
    .member(id)
    .env.disk.files()
    .map(({ path }) => path);
  return paths.filter((path) => path.startsWith('snapshots/'));
}

test('a lagging replica installs a snapshot, serves strong reads and resumes the log', () =>
  withStraggler(21, async (group, straggler) => {
    const replica = await group.open(straggler, [1, 2, 3]);
    await replica.awaitReadable(strong, soon);
    const messages = group.member(straggler).env.log.lines.map(({ message }) => message);
    expect(messages).toContain('a snapshot was installed');
    expect(snapshotFiles(group, straggler)).toEqual([]);
    expect(await get(replica, 'k149')).toBe(150);
    await put(await group.leader(), 'k0', 1000);
    await expectEqual(group, [1, 2, 3]);
    group.crash(straggler);
    await group.open(straggler, [1, 2, 3]);
    await put(await group.leader(), 'k1', 1001);
    await expectEqual(group, [1, 2, 3]);
  }));

test.each(
  sampleByEffort(
    Array.from({ length: 12 }, (_, i) => 31 + i),
    1,
  ),
)('a crash at any point of a snapshot transfer is recovered, seed %i', longTest, (seed) =>
  withStraggler(seed, async (group, straggler) => {
    for (let crashes = 0; crashes < 4; crashes++) {
      await group.open(straggler, [1, 2, 3]);
      await group.sleep(group.member(straggler).env.prng.float() * 1500);
      group.crash(straggler);
    }
    await group.open(straggler, [1, 2, 3]);
    await put(await group.leader(), 'k0', 5000);
    await expectEqual(group, [1, 2, 3]);
  }),
);

test('a snapshot is not fetched again if only its acknowledgement was lost', () =>
  withStraggler(22, async (group, straggler) => {
    const leader = (await group.leader()).nodeId;
    let fetches = 0;
    group.onFetch = () => void fetches++;
    group.onChunk = (_to, bytes) => {
      if (decodeChunk(bytes).type === 'end' && fetches === 1) group.cutOneWay(straggler, leader);
    };
    const replica = await group.open(straggler, [1, 2, 3]);
    await group.until(() => replica.status().appliedIndex > 150);
    group.crash(straggler);
    group.heal();
    await group.open(straggler, [1, 2, 3]);
    await put(await group.leader(), 'k0', 1000);
    await expectEqual(group, [1, 2, 3]);
    expect(fetches).toBe(1);
  }));

test('an interrupted fetch resumes where it stopped', longTest, () =>
  withStraggler(50, async (group, straggler) => {
    const leader = (await group.leader()).nodeId;
    group.breakSnapshots = 3;
    group.chunksBeforeBreak = 4;
    const asked: { readonly id: string | undefined; readonly after: string | undefined }[] = [];
    group.onFetch = (_to, { id, after }) =>
      void asked.push({ id, after: after === undefined ? undefined : toHex(after) });
    /** The last position of each interrupted attempt, and all keys received. */
    const ends: string[] = [];
    const keys: string[] = [];
    let position = '';
    group.onChunk = (_to, bytes) => {
      const chunk = decodeChunk(bytes);
      if (chunk.type === 'run')
        keys.push(
          ...entriesOfBlock(readRun(chunk.run.file, chunk.run.region)).map(({ key }) => toHex(key)),
        );
      if (chunk.type === 'run') position = toHex(chunk.run.position);
      if (chunk.type === 'head' && keys.length > 0) ends.push(position);
    };
    await group.open(straggler, [1, 2, 3]);
    await expectEqual(group, [1, 2, 3]);
    expect(group.breakSnapshots).toBe(0);
    expect(ends.length).toBe(3);
    expect(asked.map(({ after }) => after)).toEqual([undefined, ...ends]);
    expect(new Set(asked.map(({ id }) => id)).size).toBe(1);
    // Each key came once, in order.
    expect(keys).toEqual([...new Set(keys)].sort());
    expect(keys.length).toBeGreaterThan(150);
    expect(group.replica(leader).status().failure).toBeUndefined();
  }),
);

// Checks that the replica passes its configured rate limit on. `outgoing-snapshots.test.ts` tests the
// limit itself.
test.each([
  { snapshotBytesPerSecond: 20_000, perSecond: 20_000 },
  { snapshotBytesPerSecond: undefined, perSecond: 100_000_000 },
])('a replica sends $perSecond bytes a second of its state', longTest, (limit) =>
  withStraggler(53, async (group) => {
    const { nodeId } = await group.leader();
    await group.stop(nodeId);
    const { snapshotBytesPerSecond } = limit;
    await group.open(nodeId, [1, 2, 3], { snapshotBytesPerSecond });
    const startMs = group.scheduler.nowMs;
    let bytes = 0;
    const never = new AbortController().signal;
    for await (const chunk of group.receiver(nodeId).serveSnapshot(9, { shard: 1 }, never))
      bytes += chunk.length;
    expect(bytes).toBeGreaterThan(10_000);
    const seconds = (group.scheduler.nowMs - startMs) / 1000;
    // Only the bytes of the chunks are throttled, not the header or the end marker.
    expect(seconds).toBeGreaterThan((0.95 * bytes) / limit.perSecond);
    expect(seconds).toBeLessThan((1.05 * bytes) / limit.perSecond);
  }),
);

test('a snapshot stays pinned for a minute after it was read', longTest, () =>
  withStraggler(54, async (group) => {
    const { serveSnapshot } = group.receiver((await group.leader()).nodeId);
    const never = new AbortController().signal;
    const read = async (wanted?: string): Promise<string> => {
      for await (const chunk of serveSnapshot(9, { shard: 1, id: wanted }, never)) {
        const head = decodeChunk(chunk);
        if (head.type === 'head') return head.head.id;
      }
      throw new Error('a state without a head');
    };
    const id = await read();
    await group.sleep(59_900);
    expect(await read(id)).toBe(id);
    await group.sleep(60_100);
    await expect(read(id)).rejects.toMatchObject({ code: 'SNAPSHOT_GONE' });
  }),
);

test(
  'a replica whose engine is lost gets its state from a peer and keeps its log and votes',
  longTest,
  () =>
    withStraggler(51, async (group, straggler) => {
      await group.open(straggler, [1, 2, 3]);
      await expectEqual(group, [1, 2, 3]);
      const term = group.replica(straggler).status().term;
      group.crash(straggler);
      group.loseEngine(straggler);
      await group.open(straggler, [1, 2, 3], { rebuild: true });
      expect(group.replica(straggler).status().term).toBeGreaterThanOrEqual(term);
      await put(await group.leader(), 'k0', 7);
      await expectEqual(group, [1, 2, 3]);
    }),
);

test(
  'a replica with an empty log is not rebuilt from a peer that lacks what it has acknowledged',
  longTest,
  () =>
    withStraggler(51, async (group, straggler) => {
      const leader = await group.leader();
      const node = [1, 2, 3].find((id) => id !== straggler && id !== leader.nodeId)!;
      await group.replica(node).releaseLog(soon);
      group.cut(leader.nodeId);
      await group.open(straggler, [1, 2, 3]);
      group.crash(node);
      group.loseEngine(node);
      const opening = group.open(node, [1, 2, 3], { rebuild: true });
      await group.sleep(10_000);
      group.heal();
      await opening;
      expect(await get(await group.leader(), 'k149')).toBe(150);
      await expectEqual(group, [1, 2, 3]);
    }),
);

test('the only replica is not rebuilt as empty', async () => {
  const group = new SimGroup(52);
  await group.run(async () => {
    await group.open(1, [1]);
    await makeCollection(group.replica(1));
    group.crash(1);
    group.loseEngine(1);
    await expect(group.open(1, [1], { rebuild: true })).rejects.toMatchObject({
      code: 'DATA_CORRUPT',
    });
  });
});

test('an installation may outlast the timeout of the leader, under writes', longTest, () =>
  withStraggler(21, async (group, straggler) => {
    group.slowDown(straggler, 400);
    const replica = await group.open(straggler, [1, 2, 3]);
    const endMs = group.scheduler.nowMs + 60_000;
    for (let n = 0; group.scheduler.nowMs < endMs; n++) {
      await put(await group.leader(), `w${n % 50}`, n);
      await group.sleep(50);
    }
    expect(replica.status().failure).toBeUndefined();
    group.kill(straggler);
    await group.open(straggler, [1, 2, 3]);
    await expectEqual(group, [1, 2, 3]);
  }),
);

test.each(['is gone', 'is damaged'])(
  'where the file of an installation that was begun %s, the state is fetched again',
  longTest,
  (how) =>
    withStraggler(27, async (group, straggler) => {
      group.slowDown(straggler, 400);
      await group.open(straggler, [1, 2, 3]);
      const { disk, log } = group.member(straggler).env;
      const file = (): string | undefined =>
        disk.files().find(({ path }) => path.startsWith('snapshots/'))?.path;
      await group.until(() => log.lines.some(({ message }) => message === 'fetching a snapshot'));
      // The fetch is instant, and the installation takes 400 ms per batch.
      await group.sleep(700);
      group.kill(straggler);
      const path = file()!;
      if (how === 'is gone') await disk.remove(path);
      else disk.flipBit(path, 300, 1);
      await group.open(straggler, [1, 2, 3]);
      const messages = log.lines.map(({ message }) => message);
      expect(messages).toContain('a snapshot was installed');
      await expectEqual(group, [1, 2, 3]);
    }),
);

test('an engine that is full for a while is waited for during an installation', longTest, () =>
  withStraggler(28, async (group, straggler) => {
    group.onFetch = () => group.fillEngine(straggler, 10_000);
    const replica = await group.open(straggler, [1, 2, 3]);
    const { log } = group.member(straggler).env;
    const isReady = (what: string): boolean =>
      log.lines.some(({ message }) => message.startsWith(what));
    await group.until(() => isReady('the engine has no space left for'));
    await group.sleep(5000);
    expect(replica.status().failure).toBeUndefined();
    await expectEqual(group, [1, 2, 3]);
  }),
);

test(
  'what is left of a fetch is removed at the next start; other shards have their own',
  longTest,
  () =>
    withStraggler(56, async (group, straggler) => {
      group.breakSnapshots = Number.POSITIVE_INFINITY;
      await group.open(straggler, [1, 2, 3]);
      await group.until(() => snapshotFiles(group, straggler).length > 0);
      const { disk } = group.member(straggler).env;
      await (await disk.open('snapshots/2-other', { create: true })).close();
      group.kill(straggler);
      group.cut(straggler);
      await group.open(straggler, [1, 2, 3]);
      expect(snapshotFiles(group, straggler)).toEqual(['snapshots/2-other']);
    }),
);

test('a closed replica serves no snapshot and ends the current transfer', longTest, () =>
  withStraggler(55, async (group) => {
    const { nodeId } = await group.leader();
    const { signal } = new AbortController();
    const chunks = group
      .receiver(nodeId)
      .serveSnapshot(9, { shard: 1 }, signal)
      [Symbol.asyncIterator]();
    await chunks.next();
    await group.stop(nodeId);
    await expect(chunks.next()).rejects.toMatchObject({ code: 'SNAPSHOT_GONE' });
    expect(() => group.receiver(nodeId).serveSnapshot(9, { shard: 1 }, signal)).toThrow(
      'holds no replica',
    );
    await group.sleep(120_000);
  }),
);

test('a failed replica serves no snapshot, because its data may be corrupt', longTest, () =>
  withStraggler(57, async (group) => {
    const leader = await group.leader();
    leader.quarantine(new Error('planted'));
    const { signal } = new AbortController();
    expect(() => group.receiver(leader.nodeId).serveSnapshot(9, { shard: 1 }, signal)).toThrow(
      'has stopped',
    );
  }),
);
