import { execFile } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { get } from 'node:https';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text as readText } from 'node:stream/consumers';
import { promisify } from 'node:util';
import { ThemisClient } from '@themisdb/client';
import { makeConfig, startServer, type RunningServer } from '@themisdb/server';
import { commandPath, freePorts } from '@themisdb/testing/server-process';
import { afterAll, expect, test } from 'vitest';

// Runs the commands from the founding documents verbatim, except for addresses and file paths.

const cwd = mkdtempSync(join(tmpdir(), 'themis-founding-'));
const patience = { timeout: 120_000, interval: 250 };
const servers: RunningServer[] = [];
const clients: ThemisClient[] = [];
afterAll(async () => {
  await Promise.all(clients.map((client) => client.close()));
  await Promise.all(servers.map((server) => server.stop({ graceMs: 1000 })));
  rmSync(cwd, { recursive: true });
});

async function start(
  flags: object,
  certs?: string,
): Promise<{ url: string; client: ThemisClient }> {
  const data = join(cwd, randomUUID());
  const server = await startServer(makeConfig({ port: 0, data, 'log-level': 'error', ...flags }));
  servers.push(server);
  clients.push(new ThemisClient({ url: server.url, certs }));
  return { url: server.url, client: clients.at(-1)! };
}

async function run(line: string, variables: object): Promise<string> {
  const args = [commandPath, ...line.split(/\s+/).slice(1)];
  const env = { ...process.env, HOME: cwd, ...variables };
  return (await promisify(execFile)(process.execPath, args, { cwd, env })).stdout;
}

test('roadmap 6.1: from one node to two shards, and what 4.2 then shows', async () => {
  const [port1, port2, peer1, peer2] = await freePorts(4);
  const one = await start({
    port: port1,
    'cluster-node': 1,
    'cluster-listen': `127.0.0.1:${peer1}`,
  });
  const two = await start({
    port: port2,
    'cluster-node': 2,
    'cluster-listen': `127.0.0.1:${peer2}`,
    'cluster-join': true,
  });
  const admin = (line: string): Promise<string> => run(line, { THEMIS_URL: one.url });
  await one.client.createCollection({ name: 'users' });
  await one.client.query('FOR n IN 1..2000 INSERT { n } INTO users');

  await admin(
    `themis-admin init-shard --shard-id=shard_001 --endpoint=127.0.0.1:${port1} --datacenter=dc1`,
  );
  await admin(
    `themis-admin add-shard --shard-id=shard_002 --endpoint=127.0.0.1:${port2} --datacenter=dc1`,
  );
  await admin('themis-admin rebalance --mode=gradual --max-transfer-rate=100MB/s');
  await expect.poll(() => admin('themis-admin rebalance-status'), patience).toContain('balanced');
  expect((await admin('themis-admin verify-shards --checksums')).match(/ sound$/gm)).toHaveLength(
    4,
  );

  // Create a collection through each node, because only one of them leads the shard that holds the catalog.
  for (const [name, { client }] of Object.entries({ orders: one, films: two })) {
    const uuid = randomUUID();
    await client.put('relational', name, uuid, { name });
    expect(await one.client.get('relational', name, uuid)).toMatchObject({ name });
  }

  const topology = () =>
    one.client.request<{ primary_endpoint: string; replicas: string[] }[]>(
      'GET',
      '/api/admin/topology',
    );
  const healthy = { health: 'healthy', datacenter: 'dc1' };
  await expect.poll(topology, patience).toMatchObject([healthy, healthy]);
  for (const { primary_endpoint, replicas } of await topology())
    expect(new Set([primary_endpoint, ...replicas])).toEqual(new Set([one.url, two.url]));

  const point = { timestamp: expect.any(Number), value: expect.toSatisfy((value) => value > 0) };
  await expect
    .poll(() => one.client.request('GET', '/api/admin/metrics'), patience)
    .toEqual({
      query_latency_p95: expect.arrayContaining([point]),
      throughput: expect.arrayContaining([point]),
    });

  await servers.pop()!.stop({ graceMs: 1000 });
  const down = { health: 'down', primary_endpoint: null };
  await expect.poll(topology, patience).toMatchObject([down, down]);
});

test('scaling strategy 5.2 and 9.1: a signed move, and its metrics', async () => {
  await run('themis-admin secure --cluster cluster-prod', {});
  const certs = join(cwd, 'cluster-prod/admin');
  const { url, client } = await start(
    { certs: join(cwd, 'cluster-prod/node1'), 'cluster-shards': 2 },
    certs,
  );

  await run(
    `themis-admin rebalance
      --from=shard-001
      --to=shard-002
      --token-range=0x0000:0x1FFF
      --operator-cert=${certs}/client.crt
      --operator-key=${certs}/client.key`,
    { THEMIS_URL: url, THEMIS_CERTS: certs },
  );

  const text = expect.any(String);
  await expect
    .poll(() => client.request('GET', '/api/admin/jobs/1'), patience)
    .toMatchObject({
      state: 'done',
      signed_request: {
        operation_id: text,
        operator_id: text,
        signature_b64: text,
        cert_serial: text,
      },
    });
  const metrics = await scrape(url, certs);
  expect(metrics).toMatch(/^themis_pki_events_total\{event="MTLS_CONNECTION_SUCCESS"\} [1-9]/m);
  expect(metrics).toMatch(/^themis_pki_events_total\{event="REBALANCE_INITIATED"\} [1-9]/m);
  expect(metrics).toMatch(/^themis_certificate_expiry_days\{.*shard_id="shard-001"\} 36[45]/m);
  expect(metrics).toMatch(/^themis_crl_size_bytes \d/m);
  expect(metrics).toMatch(/^themis_rocksdb_compaction_pending [01]$/m);
});

async function scrape(url: string, certs: string): Promise<string> {
  const [ca, cert, key] = ['root.crt', 'client.crt', 'client.key'].map((name) =>
    readFileSync(join(certs, name)),
  );
  const [response] = await once(get(`${url}/metrics`, { ca, cert, key, agent: false }), 'response');
  return readText(response);
}
