import type { ThemisClient } from '@themisdb/client';
import { expect, test } from 'vitest';
import { ServerCluster, type ServerClusterOptions } from './servers/server-cluster.ts';
import { addressOf, urlOf } from './world/sim-server.ts';

interface Located {
  readonly key: string;
  readonly shard: string;
  /** The nodes that hold the key. */
  readonly nodes: readonly number[];
  readonly leader: number;
}

interface Topology {
  readonly nodes: readonly {
    readonly id: number;
    readonly shards?: readonly { readonly shard_id: string; readonly role: string }[];
  }[];
}

const keys = Array.from({ length: 40 }, (_, n) => `notes/k${n}`);
const count = 'RETURN LENGTH(notes)';

/** Runs `body` on a cluster that holds `keys`, each with `{ n: 0 }`. */
function onCluster(
  options: Omit<ServerClusterOptions, 'seed'>,
  body: (cluster: ServerCluster, client: ThemisClient) => Promise<void>,
): Promise<void> {
  const cluster = new ServerCluster({ seed: 1, ...options });
  return cluster.run(async () => {
    await cluster.start();
    const client = cluster.client();
    await client.createCollection({ name: 'notes' });
    await client.batchPut(keys.map((ref) => ({ ref, entity: { n: 0 } })));
    // Wait until the leaders have been balanced over the nodes.
    await cluster.sleep(5000);
    await body(cluster, client);
  });
}

async function locate(client: ThemisClient): Promise<Located[]> {
  const { nodes } = await client.request<Topology>('GET', '/api/admin/cluster');
  const located: Located[] = [];
  for (const key of keys) {
    const path = `/v1/shard-for-key?key=${encodeURIComponent(key)}`;
    const { shard_id: shard } = await client.request<{ shard_id: string }>('GET', path);
    const roles = nodes.flatMap(({ id, shards = [] }) =>
      shards.filter((each) => each.shard_id === shard).map(({ role }) => ({ id, role })),
    );
    const leader = roles.find(({ role }) => role === 'leader')!.id;
    located.push({ key, shard, nodes: roles.map(({ id }) => id), leader });
  }
  return located;
}

async function untilBalanced(cluster: ServerCluster, client: ThemisClient): Promise<void> {
  const state = async (): Promise<string> =>
    (await client.request<{ state: string }>('GET', '/api/admin/rebalance')).state;
  while ((await state()) !== 'balanced') await cluster.sleep(500);
}

test('a stuttering node does not slow requests for the shards that other nodes lead', () =>
  onCluster({ nodes: 5, shards: 10 }, async (cluster, client) => {
    const located = await locate(client);
    // Choose the leader of shard 1, which is the worst case because it is also the cluster manager.
    const { leader: id } = await client.request<{ leader: number }>('GET', '/api/admin/cluster');
    const { host, env } = cluster.servers[id - 1]!;
    const others = cluster.servers.map((each) => each.host).filter((each) => each !== host);
    await client.get(keys[0]!);
    let slowestMs = 0;
    for (let round = 1; round <= 5; round++) {
      const cut = cluster.network.partition([host], others);
      env.scheduler.pause();
      const resumed = cluster.sleep(700).then(() => (cut.heal(), env.scheduler.resume()));
      for (const { key } of located.filter(({ leader }) => leader !== id)) {
        const startMs = cluster.nowMs;
        await client.put(key, { n: round });
        expect(await client.get(key)).toMatchObject({ n: round });
        slowestMs = Math.max(slowestMs, cluster.nowMs - startMs);
      }
      await resumed;
      await cluster.sleep(100);
    }
    expect(slowestMs).toBeLessThan(10);
  }));

test('without shard 1, a node restarts and serves all other data, and schema changes are refused', () =>
  onCluster({ nodes: 7, shards: 14 }, async (cluster, client) => {
    const located = await locate(client);
    const stopped = [1, 2, 4];
    for (const id of stopped) cluster.servers[id - 1]!.stop('kill');
    const last = cluster.servers[6]!;
    await cluster.sleep(3000);
    last.stop('power failure');
    last.start();
    while (!(await cluster.isReady(last))) await cluster.sleep(100);
    const direct = cluster.client({ urls: [urlOf(last.id)], retry: { attemptsMax: 1 } });
    const isLost = ({ shard, nodes }: Located): boolean =>
      shard === 'shard-001' || nodes.filter((id) => stopped.includes(id)).length > 1;
    for (const { key } of located.filter((each) => !isLost(each))) {
      await direct.put(key, { n: 1 });
      expect(await direct.get(key)).toMatchObject({ n: 1 });
    }
    const lost = located.find(isLost)!;
    const shard = Number(lost.shard.slice(-3));
    await expect(direct.get(lost.key)).rejects.toMatchObject({
      code: 'NO_LEADER',
      details: { shard },
    });
    await expect(direct.createCollection({ name: 'more' })).rejects.toMatchObject({
      code: 'NO_LEADER',
    });
    // Planning a query does not need shard 1. A strong read of the catalog does, and its error names
    // that shard.
    const startMs = cluster.nowMs;
    await direct.explain('FOR d IN notes RETURN d');
    await direct.request('GET', '/v1/shard-for-key?key=acme');
    expect(cluster.nowMs - startMs).toBeLessThan(10);
    await expect(direct.collections()).rejects.toMatchObject({ details: { shard: 1 } });
    expect(await direct.collection('notes').indexes({ consistency: 'eventual' })).toEqual([]);

    for (const id of stopped) cluster.servers[id - 1]!.start();
    await cluster.sleep(5000);
    expect(await direct.query(count).all()).toEqual([keys.length]);
  }));

test('a schema change while a shard is down is refused, blocks nobody, and leaves no trace', () =>
  onCluster({ nodes: 7, shards: 7 }, async (cluster, client) => {
    const located = await locate(client);
    const stopped = [6, 7];
    for (const id of stopped) cluster.servers[id - 1]!.stop('kill');
    await cluster.sleep(3000);
    const notes = cluster.client({ urls: [urlOf(1)] }).collection('notes');
    const { key } = located.find(({ nodes }) => nodes.every((id) => !stopped.includes(id)))!;
    const direct = cluster.client({ urls: [urlOf(2)] });
    for (const change of [() => notes.createIndex({ fields: ['n'] }), () => notes.drop()]) {
      const refused = change().catch((error: unknown) => error);
      await cluster.sleep(500);
      const startMs = cluster.nowMs;
      await direct.put(key, { n: 1 });
      await direct.get(key);
      expect(cluster.nowMs - startMs).toBeLessThan(10);
      expect(await refused).toMatchObject({ code: 'NO_LEADER' });
    }

    for (const id of stopped) cluster.servers[id - 1]!.start();
    await cluster.sleep(5000);
    expect(await notes.indexes()).toEqual([]);
    expect(await client.query(count).all()).toEqual([keys.length]);
  }));

test('a node that returns after a month, and a client with its old directory, get current data', () =>
  onCluster(
    { nodes: 4, shards: 2, settings: { 'cluster.replaceAfterMs': 3000 } },
    async (cluster, stale) => {
      await stale.get(keys[0]!);
      const absent = cluster.servers[3]!;
      absent.stop('power failure');
      const admin = cluster.client({ urls: [urlOf(3)], timeoutMs: 60_000 });
      await cluster.sleep(8000);
      const post = (path: string, json: object) =>
        admin.request('POST', `/api/admin/${path}`, { json });
      const { id } = cluster.startJoining();
      await post('nodes', { id, address: addressOf(id), url: urlOf(id) });
      await post('members', { type: 'add', id });
      for (const { env } of cluster.servers) env.clock.jump(30 * 86_400_000);
      await post('shards', {});
      await untilBalanced(cluster, admin);
      await admin.collection('notes').createIndex({ fields: ['n'] });
      await admin.batchPut(keys.map((ref) => ({ ref, entity: { n: 1 } })));

      absent.start();
      const direct = cluster.client({ urls: [urlOf(absent.id)], retry: { attemptsMax: 1 } });
      while (!(await cluster.isReady(absent))) {
        const outcome = await direct.get(keys[0]!).then(
          (entity) => entity?.['n'],
          ({ code }: { code: string }) => code,
        );
        expect([1, 'NO_LEADER', 'CONNECTION_FAILED']).toContain(outcome);
        await cluster.sleep(50);
      }
      await untilBalanced(cluster, admin);
      for (const client of [direct, stale])
        for (const key of keys) expect(await client.get(key)).toMatchObject({ n: 1 });
      await direct.put('notes/new', { n: 1 });
      const indexed = 'FOR d IN notes FILTER d.n == 1 COLLECT WITH COUNT INTO n RETURN n';
      expect(await stale.query(indexed).all()).toEqual([keys.length + 1]);
    },
  ));

test('a commit token from the future, as another cluster might issue, is refused and moves no clock', () =>
  onCluster({ nodes: 3, shards: 4 }, async (_, client) => {
    const before = await client.put(keys[0]!, { n: 1 });
    const token = (BigInt(`0x${before._rev}`) + (3_600_000n << 16n)).toString(16).padStart(16, '0');
    const refused = { code: 'INVALID_FIELD', details: { token } };
    await expect(client.get(keys[0]!, { consistency: `at-least=${token}` })).rejects.toMatchObject(
      refused,
    );
    const options = { headers: { 'x-themis-commit-token': token }, json: { n: 2 } };
    await expect(client.request('PUT', `/entity/${keys[0]}`, options)).rejects.toMatchObject(
      refused,
    );
    expect((await client.put(keys[0]!, { n: 3 }))._rev < token).toBe(true);
  }));

test('a tenant whose shard key is an integer is served while other shards are down', () =>
  onCluster({ nodes: 7, shards: 7 }, async (cluster, client) => {
    await client.createCollection({ name: 'orders', shardKey: 'tenant' });
    const stopped = [6, 7];
    const { shard } = (await locate(client)).find(({ nodes }) =>
      nodes.every((id) => !stopped.includes(id)),
    )!;
    const shardOf = async (key: number): Promise<string> =>
      (await client.request<{ shard_id: string }>('GET', `/v1/shard-for-key?key=${key}`)).shard_id;
    let tenant = 0;
    while ((await shardOf(tenant)) !== shard) tenant++;
    for (const id of stopped) cluster.servers[id - 1]!.stop('kill');
    const options = { shardKey: tenant };
    for (let n = 0; n < 10; n++) {
      await client.query('INSERT { tenant: @tenant } INTO orders', { tenant }, options).all();
      await client.transaction((inner) => inner.put(`orders/${tenant}:${n}`, { tenant }), options);
    }
    const own = 'FOR o IN orders FILTER o.tenant == @tenant RETURN 1';
    expect(await client.query(own, { tenant }, options).all()).toHaveLength(20);
  }));

test('a node can be removed right after its death, while its shards still elect', () =>
  onCluster({ nodes: 4, shards: 4 }, async (cluster, client) => {
    const { leader: manager } = await client.request<{ leader: number }>(
      'GET',
      '/api/admin/cluster',
    );
    const { leader: id } = (await locate(client)).find(({ leader }) => leader !== manager)!;
    cluster.servers[id - 1]!.stop('kill');
    const admin = cluster.client({ urls: [urlOf(manager)] });
    await admin.request('POST', '/api/admin/members', { json: { type: 'remove', id } });
    expect((await locate(admin)).flatMap(({ nodes }) => nodes)).not.toContain(id);
  }));

test.each([1, 2, 3])(
  'a manager that is asked to remove itself reports success (seed %i)',
  (seed) => {
    const settings = { 'cluster.manageMs': 200 };
    const cluster = new ServerCluster({
      seed,
      nodes: 1,
      shards: 2,
      latencyMs: [0.05, 5],
      engineMs: 10,
      settings,
    });
    return cluster.run(async () => {
      await cluster.start();
      const admin = cluster.client({ retry: { attemptsMax: 1 } });
      const post = (path: string, json: object) =>
        admin.request('POST', `/api/admin/${path}`, { json });
      for (const id of [2, 3, 4, 5]) {
        cluster.startJoining();
        await post('nodes', { id, address: addressOf(id), url: urlOf(id) });
        await post('members', { type: 'add', id });
        if (id === 3) cluster.servers[2]!.stop('kill');
      }
      expect(await post('members', { type: 'remove', id: 1 })).toMatchObject({
        members: [2, 3, 4, 5].map((id) => ({ id })),
      });
    });
  },
);

test('a node that restarts after a range move serves that range while its former owner is down', () =>
  onCluster(
    { nodes: 3, shards: 3, settings: { 'cluster.replicas': 1 } },
    async (cluster, client) => {
      const move = { from: 'shard-002', to: 'shard-003' };
      const moved = (await locate(client)).filter(({ shard }) => shard === move.from);
      await client.request('POST', '/api/v1/reshard/merge', { json: move });
      await untilBalanced(cluster, client);
      await cluster.sleep(5000);
      const [owner] = (await locate(client)).find(({ key }) => key === moved[0]!.key)!.nodes;
      const restarted = cluster.servers[owner! - 1]!;
      for (const server of cluster.servers) server.stop('kill');
      restarted.start();
      while (!(await cluster.isReady(restarted))) await cluster.sleep(100);
      const direct = cluster.client({ urls: [urlOf(restarted.id)] });
      for (const { key } of moved) await direct.put(key, { n: 1 });
    },
  ));

test('eventual and bounded scans read the replicas that survive', () =>
  onCluster({ nodes: 4, shards: 4 }, async (cluster) => {
    for (const id of [3, 4]) cluster.servers[id - 1]!.stop('kill');
    await cluster.sleep(3000);
    for (const id of [1, 2]) {
      const on = (consistency: 'eventual' | `bounded=${number}`): ThemisClient =>
        cluster.client({ urls: [urlOf(id)], consistency });
      for (const client of [on('eventual'), on('bounded=600000')]) {
        expect(await client.query('FOR d IN notes RETURN d').all()).toHaveLength(keys.length);
        expect((await client.sql('SELECT count(n)::int FROM notes')).rows).toEqual([
          { count: keys.length },
        ]);
      }
    }
    const recent = cluster.client({ urls: [urlOf(1)], consistency: 'bounded=1000' });
    await expect(recent.query(count).all()).rejects.toMatchObject({
      code: expect.stringMatching(/NO_LEADER|REQUEST_TIMEOUT/),
    });
  }));

test('an eventual scan fails instead of showing part of a transaction', () =>
  onCluster({ nodes: 4, shards: 4 }, async (cluster, client) => {
    await client.createCollection({ name: 'other' });
    await client.query('FOR n IN 1..20 INSERT { n } INTO other').all();
    await cluster.sleep(3000);
    // Node 1 misses a transaction, and is then the only survivor of one shard.
    const [first, ...others] = cluster.servers.map(({ host }) => host);
    const cut = cluster.network.partition([first!], others);
    await cluster.sleep(5000);
    await cluster
      .client({ urls: [urlOf(2)] })
      .query('FOR d IN notes UPDATE d WITH { n: 1 } IN notes')
      .all();
    await cluster.sleep(3000);
    for (const id of [3, 4]) cluster.servers[id - 1]!.stop('kill');
    cut.heal();
    await cluster.sleep(5000);
    const stale = cluster.client({ urls: [urlOf(1)], consistency: 'eventual' });
    expect(await stale.query('FOR d IN other RETURN d').all()).toHaveLength(20);
    await expect(stale.query('FOR d IN notes RETURN d.n').all()).rejects.toThrow(
      'may lack its part',
    );
  }));
