// Rebalancing that cannot succeed must be refused with a reason, or wait and say why, and must lose no data.
import type { ThemisClient } from '@themisdb/client';
import { expect, test } from 'vitest';
import { ignoreUnavailable } from './servers/list-clients.ts';
import { Operator } from './servers/operator.ts';
import { ServerCluster } from './servers/server-cluster.ts';
import { addressOf, urlOf, type SimServer } from './world/sim-server.ts';

interface Balance {
  readonly state: string;
  readonly problem?: string;
  readonly progress?: { readonly remaining_ms?: number };
  readonly replica_progress?: Readonly<Record<'bytes' | 'total_bytes' | 'remaining_ms', number>>;
}

interface Scene {
  readonly cluster: ServerCluster;
  readonly client: ThemisClient;
  readonly operator: Operator;
  post(path: string, json: object): Promise<unknown>;
  /** Polls the state of rebalancing until it matches. */
  until(matches: (balance: Balance) => boolean): Promise<Balance>;
}

const items = 1000;
const reserveBytes = 1_000_000;

/** Runs `body` on three nodes, whose second shard holds all data: 1,000 items of 4 KB. */
function withData(
  body: (scene: Scene) => Promise<void>,
  bytesPerSecond = 1_000_000,
): Promise<void> {
  const settings = {
    'cluster.autoReshard': 'off',
    'cluster.shardBytesMax': 10_000_000,
    'cluster.diskReserveBytes': reserveBytes,
    'cluster.snapshotBytesPerSecond': bytesPerSecond,
  };
  const cluster = new ServerCluster({ seed: 1, nodes: 3, shards: 2, settings });
  return cluster.run(async () => {
    await cluster.start();
    const [client, operator] = [cluster.client({ timeoutMs: 20_000 }), new Operator(cluster, 2)];
    const post: Scene['post'] = (path, json) => client.request('POST', path, { json });
    const until: Scene['until'] = async (matches) => {
      for (const endMs = cluster.nowMs + 120_000; ; await cluster.sleep(250)) {
        const balance = await client.request<Balance>('GET', '/api/admin/rebalance');
        if (matches(balance)) return balance;
        expect(cluster.nowMs, JSON.stringify(balance)).toBeLessThan(endMs);
      }
    };
    await post('/api/v1/reshard/merge', { from: 'shard-1', to: 'shard-2' });
    await operator.untilBalanced();
    await client.createCollection({ name: 'items' });
    await client
      .query(`FOR n IN 1..${items} INSERT { n, text: REPEAT("x", 4000) } INTO items`)
      .all();
    // Let the leader measure the shard.
    await cluster.sleep(15_000);
    await body({ cluster, client, operator, post, until });
    const text = 'RETURN SUM(FOR item IN items FILTER LENGTH(item.text) == 4000 RETURN item.n)';
    expect(await client.query(text).all()).toEqual([(items * (items + 1)) / 2]);
  });
}

/** Starts to replace a follower of the second shard by a new server. The job outlives its request. */
async function startReplacing({ cluster, client, post }: Scene): Promise<SimServer> {
  const { shards } = await client.request<{ shards: { leader: number }[] }>(
    'GET',
    '/api/admin/cluster',
  );
  const added = cluster.startJoining();
  const { id } = added;
  await post('/api/admin/nodes', { id, address: addressOf(id), url: urlOf(id) });
  const change = { type: 'replace', id: shards[1]!.leader === 3 ? 2 : 3, by: id };
  void post('/api/admin/members', change).catch(ignoreUnavailable);
  return added;
}

const refusal = (code: string, message: RegExp): object => ({
  code,
  message: expect.stringMatching(message),
});

test('a split is refused while a disk is too small for it, and works once there is room', () =>
  withData(async ({ cluster, operator, post }) => {
    cluster.servers[1]!.freeBytes = reserveBytes + 1_000_000;
    await expect(post('/api/v1/reshard/split', { from: 'shard-2' })).rejects.toMatchObject(
      refusal('MOVE_REFUSED', /needs about 3 MB on node 2, which has 1 MB free/),
    );
    cluster.servers[1]!.freeBytes = reserveBytes + 3_000_000;
    await operator.split();
    await operator.checkPlacement();
  }));

test('a split waits while a disk that has filled up meanwhile stays full', () =>
  withData(async ({ cluster, post, until }) => {
    await post('/api/v1/reshard/split', { from: 'shard-2', bytes_per_second: 200_000 });
    cluster.servers[2]!.freeBytes = 0;
    const { problem } = await until(({ state }) => state === 'stuck');
    expect(problem).toMatch(/node 3, which holds shard-003, has less free disk space/);
    cluster.servers[2]!.freeBytes = undefined;
    await until(({ state }) => state === 'balanced');
  }));

test('a node with a full disk leads no shard, unless a majority has full disks', () =>
  withData(async ({ cluster, client }) => {
    const leaders = async (): Promise<number[]> => {
      await cluster.sleep(20_000);
      const { shards } = await client.request<{ shards: { leader: number }[] }>(
        'GET',
        '/api/admin/cluster',
      );
      return shards.map(({ leader }) => leader);
    };
    for (const server of cluster.servers) {
      server.freeBytes = 0;
      expect(await leaders()).not.toContain(server.id);
      server.freeBytes = undefined;
    }
    const before = await leaders();
    for (const server of cluster.servers.slice(0, 2)) server.freeBytes = 0;
    expect(await leaders()).toEqual(before);
    for (const server of cluster.servers) server.freeBytes = undefined;
  }));

test('a shard that owns only one shard key value is not split', () =>
  withData(async ({ client, post, until }) => {
    await client.createCollection({ name: 'tenants', shardKey: 'name' });
    await client.put('tenants/acme', { name: 'acme' });
    const { token } = await client.request<{ token: string }>('GET', '/v1/shard-for-key?key=acme');
    const [first, last] = ['00000000', 'ffffffff'].map((low) => token.slice(0, 8) + low);
    await post('/api/admin/rebalance', { from: 'shard-2', to: 'shard-1', first, last });
    await until(({ state }) => state === 'balanced');
    await expect(post('/api/v1/reshard/split', { from: 'shard-1' })).rejects.toMatchObject(
      refusal('MOVE_REFUSED', /only one key or shard key value/),
    );
    expect(await client.get('tenants/acme')).toMatchObject({ name: 'acme' });
  }));

test('a new shard is refused while it could not get all of its replicas', () =>
  withData(async ({ cluster, post }) => {
    cluster.servers[2]!.stop('kill');
    await cluster.sleep(5000);
    await expect(post('/api/v1/reshard/split', { from: 'shard-2' })).rejects.toMatchObject(
      refusal('MOVE_REFUSED', /node 3 is not responding, so shard-003 would have only 2 of 3/),
    );
  }));

test('a node is not drained while no other node has room for its replica', () =>
  withData(async ({ cluster, operator, post }) => {
    await operator.addNode();
    const { nodes } = await cluster
      .client()
      .request<{ nodes: { id: number; shards: unknown[] }[] }>('GET', '/api/admin/cluster');
    const spare = cluster.servers[nodes.find(({ shards }) => shards.length === 1)!.id - 1]!;
    const leaving = cluster.servers.find((server) => server !== spare)!;
    // The replica would fit, but its snapshot has to be stored too.
    spare.freeBytes = reserveBytes + 6_000_000;
    const remove = { type: 'remove', id: leaving.id };
    await expect(post('/api/admin/members', remove)).rejects.toMatchObject(
      refusal('MEMBER_CHANGE_REFUSED', /are full or unreachable/),
    );
    spare.freeBytes = reserveBytes + 10_000_000;
    await post('/api/admin/members', remove);
  }));

test('a move reports its progress, says why it waits when the receiver dies half way, and then resumes', () =>
  withData(async (scene) => {
    const receiver = await startReplacing(scene);
    const { replica_progress: progress } = await scene.until(
      ({ replica_progress: now }) => now !== undefined && now.bytes > now.total_bytes / 5,
    );
    expect(progress!.total_bytes).toBeGreaterThan(4_000_000);
    expect(progress!.remaining_ms).toBeGreaterThan(0);
    receiver.stop('power failure');
    const { problem } = await scene.until(({ state }) => state === 'stuck');
    expect(problem).toMatch(/node 4/);
    receiver.start();
    await scene.until(({ state }) => state === 'balanced');
  }));

test('a move says why it waits while the receiver is slower than the writes, which are not delayed', () =>
  withData(async (scene) => {
    const { cluster, client, until } = scene;
    await client.createCollection({ name: 'events' });
    const receiver = await startReplacing(scene);
    let isInstalled = false;
    cluster.onLog = (server, _level, message, { shard }) => {
      if (server !== receiver || message !== 'a snapshot was installed' || shard !== 2) return;
      isInstalled = true;
      receiver.env.disk.slowDown(600_000);
    };
    await until(({ replica_progress: progress }) => (progress?.bytes ?? 0) > 0);
    let [isWriting, longestMs] = [true, 0];
    const write = async (): Promise<void> => {
      for (let n = 0; isWriting; n++) {
        const startMs = cluster.nowMs;
        await client.put('events/last', { n });
        longestMs = Math.max(longestMs, cluster.nowMs - startMs);
        // The download takes four seconds, after which the receiver must be well over 100 entries behind.
        await cluster.sleep(isInstalled ? 50 : 15);
      }
    };
    const writing = write();
    const { problem } = await until(({ state }) => state !== 'moving');
    isWriting = false;
    await writing;
    expect(problem).toMatch(/node 4 received shard-002 .* has not caught up with the later writes/);
    expect(longestMs).toBeLessThan(1000);
    cluster.onLog = undefined;
    receiver.env.disk.slowDown(1);
    await until(({ state }) => state === 'balanced');
  }));

test.each(['replica', 'split', 'merge'])(
  'the time left of a %s move is within a quarter, although an index takes much of the space',
  (kind) =>
    withData(async (scene) => {
      const { cluster, client, post, until } = scene;
      await (await client.createCollection({ name: 'tags' })).createIndex({ fields: ['tag'] });
      await client
        .query('FOR n IN 1..4000 INSERT { tag: CONCAT(n, REPEAT("x", 600)) } INTO tags')
        .all();
      await cluster.sleep(15_000);
      const startMs = cluster.nowMs;
      if (kind === 'replica') await startReplacing(scene);
      else
        await post(`/api/v1/reshard/${kind}`, {
          from: 'shard-2',
          ...(kind === 'merge' && { to: 'shard-1' }),
          bytes_per_second: 200_000,
        });
      await until(({ state }) => state !== 'balanced');
      const told = new Map<number, number | undefined>();
      await until(({ state, progress, replica_progress: copy = progress }) => {
        told.set(cluster.nowMs, copy?.remaining_ms);
        return state === 'balanced';
      });
      const errors = [0.25, 0.5, 0.75].map((share) => {
        const [atMs, leftMs] = [...told].find(
          ([ms]) => ms >= startMs + share * (cluster.nowMs - startMs),
        )!;
        return leftMs! / (cluster.nowMs - atMs) - 1;
      });
      expect(Math.max(...errors.map(Math.abs)), errors.join()).toBeLessThan(0.25);
    }, 200_000),
);
