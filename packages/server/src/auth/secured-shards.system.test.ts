import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { emptyBytes, silentLog, utf8Encode } from '@themisdb/base';
import type { Peer } from '@themisdb/channel';
import { ClusterIdentity, ClusterNodes } from '@themisdb/cluster';
import { expect, onTestFinished, test } from 'vitest';
import { until } from '@themisdb/testing/until';
import { CertificateFolder } from '../env/certificate-folder.ts';
import { makeNodeEnv } from '../env/index.ts';
import { makeTlsNetwork } from '../env/tls-network.ts';
import {
  decodeHead,
  encodeHead,
  splitBody,
  type ResponseHead,
} from '../http/forwarding/forward-codec.ts';
import { filesWith } from '../testing/files-with.ts';
import { TestCertificates } from '../testing/test-certificates.ts';
import { TestCluster, type TestNode } from '../testing/test-cluster.ts';
import { audienceAt, signedRequest } from '../testing/test-signed-requests.ts';
import { testClient, type TestResponse } from '../testing/test-server.ts';

const rebalance = '/api/admin/rebalance';

async function start(
  count: number,
  flags: Record<string, number | string>,
  profiles: TestCertificates['profiles'] = new Map(),
) {
  const root = mkdtempSync(join(tmpdir(), 'themis-guard-'));
  onTestFinished(() => rmSync(root, { recursive: true }));
  const certificates = new TestCertificates(root);
  for (const [node, profile] of profiles) certificates.profiles.set(node, profile);
  const timing = {
    'cluster-manage-ms': 300,
    'cluster-election-ms': 3000,
    'cluster-leader-wait-ms': 10_000,
  };
  const cluster = await TestCluster.start(
    count,
    { ...timing, 'limits-password-cost': 10, ...flags },
    { certificates },
  );
  onTestFinished(() => cluster.stop());
  const admin = certificates.client('operator', 'admin');
  const first = cluster.nodes[0]!;
  const order = async (path: string, json: object): Promise<TestResponse> => {
    const response = await first.send(
      'POST',
      path,
      signedRequest(admin, path, json, await audienceAt(first)),
    );
    return response.code === 'REQUEST_REPLAYED' ? order(path, json) : response;
  };
  const connect = async (nodeId: number, role: 'node' | 'router', to: TestNode = first) => {
    const env = makeNodeEnv({ dataRoot: tmpdir(), log: silentLog });
    const folder = new CertificateFolder(certificates.node(nodeId), env);
    // The identity of a cluster is no secret.
    const identity = await ClusterIdentity.open(env);
    await identity.adopt((await first.send('GET', '/api/admin/cluster')).json.cluster_uuid);
    const nodes = await ClusterNodes.open({
      identity,
      env,
      network: makeTlsNetwork(folder),
      clusterId: 'test',
      nodeId,
      role,
      listen: undefined,
      nodes: [{ id: to.id, address: cluster.addressOf(to), url: to.url }],
      onBug: () => undefined,
    });
    onTestFinished(() => nodes.close().then(() => folder.close()));
    return nodes.peerOf(to.id)!;
  };
  return { cluster, certificates, first, order, connect };
}

const principal = { type: 'operator', name: 'admin', certificate: '00' } as const;

/** Forwards a request in the name of an administrator, and resolves with the status of the response. */
async function asAdmin(peer: Peer, method: string, url: string, json?: object): Promise<number> {
  await until(
    () => peer.state,
    (state) => state === 'up',
  );
  const { inline, chunks } = splitBody(
    json === undefined ? emptyBytes : utf8Encode(JSON.stringify(json)),
  );
  const headers = {
    host: '127.0.0.1',
    'content-type': 'application/json',
    'content-length': `${inline.length}`,
  };
  const head = encodeHead({ method, url, headers, principal, address: '10.0.0.1' }, inline);
  return decodeHead<ResponseHead>((await peer.duplex('request', head, chunks)).head).head.status;
}

const eve = { name: 'eve', grants: [{ role: 'admin', namespaces: ['*'] }] };

async function untilShown(
  node: TestNode,
  path: string,
  fits: (json: TestResponse['json']) => boolean,
): Promise<TestResponse['json']> {
  const { json } = await until(
    () => node.send('GET', path),
    ({ status, json }) => status === 200 && fits(json),
    { pauseMs: 300 },
  );
  return json;
}

test('a node stores only the shards and ranges in its certificate, and leaders verify each signed request', async () => {
  const limits = { shards: ['shard_002'], tokenRangeEnd: 'afffffffffffffff', datacenter: 'north' };
  const { cluster, first, order } = await start(3, { 'cluster-shards': 3 }, new Map([[3, limits]]));
  const { nodes } = await untilShown(
    first,
    '/api/admin/cluster',
    (json) => json.nodes[2].shards?.length === 2,
  );
  expect(nodes[2]).toMatchObject({
    datacenter: 'north',
    shards: [{ shard_id: 'shard-001' }, { shard_id: 'shard-002' }],
  });
  const { warning } = await untilShown(first, rebalance, ({ state }) => state === 'balanced');
  expect(warning).toMatch(/node 3 does not allow it the data of shard-001/);
  const beyond = await order(rebalance, { from: 'shard-003', to: 'shard-002' });
  expect(beyond.text).toMatch(/node 3 holds shard-002, and its certificate does not allow/);

  expect(
    (await order('/api/v1/reshard/merge', { from: 'shard-001', to: 'shard-002' })).status,
  ).toBe(200);
  const done = await untilShown(first, rebalance, ({ job }) => job.state === 'done');
  expect(JSON.stringify(done)).not.toContain('certificate');
  const logs = (): Promise<TestResponse[]> =>
    Promise.all(cluster.nodes.map((node) => node.send('GET', '/api/admin/audit')));
  for (const shard of ['shard-001', 'shard-002']) {
    const isCheck = (line: string): boolean =>
      line.includes(`"who":"${shard}"`) && line.includes(done.job.signed_request.operation_id);
    await until(logs, (all) => all.some(({ json }) => json.lines.some(isCheck)), { pauseMs: 300 });
  }
  const removed = await order('/api/admin/members', { type: 'remove', id: 3 });
  expect(removed.json.members, removed.text).toHaveLength(2);
});

test('whole tables leave a node whose certificate is limited, and its files', async () => {
  const { cluster, certificates, first, order } = await start(3, {
    engine: 'rocksdb',
    'cluster-shards': 2,
    'cluster-replicas': 2,
  });
  const [limited, marker] = [cluster.nodes[2]!, 'q7Zk2Xw9Lp4Rv8Tn'];
  const sql = async (query: string): Promise<unknown> => {
    const { status, text, json } = await limited.send('POST', '/query/sql', { json: { query } });
    expect(status, text).toBe(200);
    return json.rows;
  };
  const copies = (): string[] => filesWith(cluster.folderOf(limited), marker);
  await sql(`CREATE TABLE t (id text PRIMARY KEY, s text UNIQUE);
      INSERT INTO t SELECT i || '${marker}', i || '${marker}' FROM generate_series(1, 30) i`);
  await sql("DELETE FROM t WHERE id LIKE '1%'");
  await cluster.stopNode(limited);
  expect(copies()).not.toEqual([]);

  certificates.profiles.set(limited.id, { role: 'manager' });
  certificates.node(limited.id);
  await cluster.startNode(limited);
  const { suggestions } = await untilShown(first, rebalance, (json) => json.suggestions[0]);
  expect(suggestions[0].reason).toContain('certificate of node 3');
  expect(suggestions[0].command).toMatch(/^themisdb rebalance --from shard-001 --to shard-002/);
  expect((await order(rebalance, {})).status).toBe(200);
  await untilShown(first, rebalance, ({ warning }) => /not yet purged/.test(warning));
  await untilShown(first, rebalance, ({ warning }) => warning === undefined);
  await sql(`CREATE TABLE later AS TABLE t`);
  for (const table of ['t', 'later']) {
    const { placement } = (await limited.send('GET', `/collections/${table}`)).json;
    expect(placement).toEqual({ type: 'whole', shard: 'shard-002' });
  }
  expect(await sql('SELECT count(*)::int FROM t NATURAL JOIN later')).toEqual([[19]]);
  expect(copies()).toEqual([]);
});

test('one signed placement policy authorizes its new shard and its move, and the files are purged', async () => {
  const { cluster, first, order } = await start(2, { 'cluster-replicas': 1 });
  const path = '/api/admin/placement';
  for (const node of cluster.nodes) {
    const { id, url } = node;
    await order('/api/admin/nodes', {
      id,
      url,
      address: cluster.addressOf(node),
      region: `r${id}`,
    });
  }
  await first.send('POST', '/collections', { json: { name: 'c', shardKey: 'tenant' } });
  await first.send('PUT', '/entity/c/7:a', { json: { tenant: 7 } });
  const json = { shard_key: 7, home: 'r2', only: ['r2'] };
  expect((await first.send('POST', path, { json })).code).toBe('SIGNATURE_REQUIRED');
  expect((await order(path, json)).json).toMatchObject({ policies: [{ name: '7' }] });
  const { policies } = await untilShown(first, path, (status) => status.policies[0].is_met);
  expect(policies[0].shards).toEqual(['shard-002']);
  const { status, headers } = await first.send('GET', '/entity/c/7:a');
  expect([status, headers['x-themis-region']]).toEqual([
    200,
    expect.stringMatching(/^r1;dur=\d+$/),
  ]);
});

test('the certificate of a router limits all its clients, and gives no direct shard access', async () => {
  const { cluster, first, connect } = await start(
    1,
    {},
    new Map([[2, { role: 'router', capabilities: ['read'] }]]),
  );
  await first.send('POST', '/collections', { json: { name: 'c' } });
  await first.send('PUT', '/entity/c/k', { json: {} });
  await expect(cluster.startNewNode()).rejects.toThrow(/start it with --roles router/);
  const router = cluster.nodes[1]!;
  await cluster.startNode(router, { roles: 'router' });
  await cluster.untilReady(router);
  expect((await router.send('GET', '/entity/c/k')).status).toBe(200);
  for (const refused of [
    await router.send('PUT', '/entity/c/k', { json: {} }),
    await router.aql('REMOVE "k" IN c'),
    await router.send('GET', '/api/admin/backup'),
  ])
    expect(refused.text).toMatch(/router that passed the request on may only read/);
  expect((await router.send('POST', '/auth/codes')).status).toBe(401);

  const thief = await connect(2, 'router');
  await until(
    () => thief.state,
    (state) => state === 'up',
  );
  for (const operation of ['shard', 'peers', 'members'])
    await expect(thief.call(operation, emptyBytes)).rejects.toMatchObject({
      code: 'NOT_IMPLEMENTED',
    });
  await expect(
    (await connect(2, 'node')).call('routes', emptyBytes, { deadlineMs: 2000 }),
  ).rejects.toMatchObject({
    code: expect.stringMatching(/CONNECTION_FAILED|PROTOCOL_ERROR|REQUEST_TIMEOUT/),
  });
});

test('people log in and certificates are revoked while another shard is down', async () => {
  const { cluster, certificates, first, order } = await start(3, {
    'cluster-shards': 3,
    'cluster-replicas': 1,
  });
  const login = { user: 'anna', password: 'correct horse' };
  const grants = [{ role: 'viewer', namespaces: ['*'] }];
  await first.send('POST', '/api/admin/users', {
    json: { name: 'anna', password: login.password, grants },
  });
  await first.send('POST', '/collections', { json: { name: 'c' } });
  await until(
    () => first.send('GET', '/api/admin/backup'),
    ({ text }) => text.includes('"name":"orders"'),
    { pauseMs: 300 },
  );
  await cluster.stopNode(cluster.nodes[2]!);
  for (const node of cluster.nodes.slice(0, 2))
    expect((await node.aql('FOR d IN c RETURN d')).code).toBe('NO_LEADER');
  const { ca } = certificates.client('user', 'nobody');
  const [here, there] = cluster.nodes.map(({ url }) => testClient(url, { ca }));
  for (let n = 10; n < 20; n++) {
    const { json, text } = await here!.send('POST', '/auth/login', { json: login });
    const headers = { authorization: `Bearer ${json.token}` };
    const seen = await there!.send('GET', '/auth/whoami', { headers });
    expect(seen.json.user, text + seen.text).toBe('anna');
  }
  // The node that is down might be serving clients behind a partition.
  const revoked = await order('/api/admin/revocations', { serial_number: '10'.repeat(16) });
  expect(revoked.code, revoked.text).toBe('REVOCATION_INCOMPLETE');
  for (const node of cluster.nodes.slice(0, 2))
    expect((await node.send('GET', '/api/admin/revocations')).text).toContain('10'.repeat(16));
  expect((await here!.send('POST', '/auth/login', { json: login })).status).toBe(200);
});

test('a certificate that was never admitted gets nothing, and a member is named in the audit log', async () => {
  const { cluster, first, order, connect } = await start(2, { 'cluster-shards': 2 });
  const refused = { details: { isNotAdmitted: true } };
  for (const role of ['node', 'router'] as const) {
    const thief = await connect(9, role);
    await expect(asAdmin(thief, 'POST', '/api/admin/users', eve)).rejects.toMatchObject(refused);
    for (const operation of ['status', 'routes', 'logins', 'peers', 'leads', 'members', 'shard'])
      await expect(thief.call(operation, emptyBytes)).rejects.toMatchObject(refused);
    const snapshot = thief
      .stream('snapshot', Uint8Array.of(0, 0, 0, 1, 0, 0))
      [Symbol.asyncIterator]();
    await expect(snapshot.next()).rejects.toMatchObject(refused);
  }
  const intruder = await connect(9, 'node');
  await until(
    () => intruder.state,
    (state) => state === 'up',
  );
  await intruder.call(
    'introduce',
    utf8Encode(JSON.stringify([{ id: 9, address: '127.0.0.1:1', url: '' }])),
  );
  await expect(intruder.call('status', emptyBytes)).rejects.toMatchObject(refused);

  // A forwarded change to users runs only on the leader of shard 1.
  const forwardToLeader = async () => {
    const leader = await cluster.leader();
    const follower = 3 - leader.id;
    const member = await connect(follower, 'node', leader);
    return {
      served: leader,
      follower,
      member,
      status: await asAdmin(member, 'POST', '/api/admin/users', eve),
    };
  };
  const { served, follower, member } = await until(forwardToLeader, ({ status }) => status !== 503);
  await untilShown(served, '/api/admin/audit', ({ lines }) =>
    lines.some((line: string) => line.includes(`"forwarded_by":"node ${follower}"`)),
  );
  await expect(member.call('state', emptyBytes)).rejects.toMatchObject({ code: 'NOT_IMPLEMENTED' });

  const must = async (path: string, json = {}): Promise<void> => {
    const { status, text } = await order(path, json);

    expect(status, text).toBe(200);
  };
  await must('/api/admin/shards', { shard_id: 'shard-003', empty: true });
  // The new node knows only one member, which vouches for the manager.
  const known = cluster.nodes[follower - 1]!;
  const third = await cluster.startUnlisted({
    'cluster-peers': `${known.id}=${cluster.addressOf(known)}=${known.url}`,
  });
  await must('/api/admin/nodes', { id: 3, address: cluster.addressOf(third), url: third.url });
  await must('/api/admin/members', { type: 'add', id: 3 });
  await untilShown(first, '/api/admin/cluster', ({ nodes }) => nodes[2].shards?.length === 3);
  const change = utf8Encode(JSON.stringify({ shard: 1, change: { type: 'add', nodeId: 9 } }));
  await expect((await connect(3, 'node')).call('members', change)).rejects.toThrow(
    /only the manager changes members/,
  );
  // The second split adds a shard.
  for (const id of [1, 2]) {
    await untilShown(first, rebalance, ({ state }) => state === 'balanced');
    await must('/api/v1/reshard/split', { from: 'shard-002' });
    await untilShown(first, rebalance, ({ job }) => job.id === id && job.state === 'done');
  }
  await untilShown(first, '/api/admin/cluster', ({ shards }) => shards.length === 4);
  // One signed request adds a shard and fills it.
  await must('/api/admin/shards');
  await untilShown(first, rebalance, ({ job }) => job.id === 3 && job.state === 'done');
});
