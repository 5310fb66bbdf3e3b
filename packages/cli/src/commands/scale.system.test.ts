import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { X509Certificate } from 'node:crypto';
import { silentLog } from '@themisdb/base';
import { loadConfig, startServer, type RunningServer } from '@themisdb/server';
import { freePortRange } from '@themisdb/testing/server-process';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { needsLinux } from '@themisdb/testing/needs';
import { ClusterFolder } from '../secure/cluster-folder.ts';
import { startTestCli, type Run, type TestCli } from '../testing/cli.ts';

let cli: TestCli;
let file: string;
const servers: RunningServer[] = [];
const path = (name: string): string => join(cli.folder, name);

const variablesOf = (node: number): Record<string, string> => ({
  THEMIS_CLUSTER_NODE: String(node),
  THEMIS_HOST: `127.0.0.${node}`,
  THEMIS_DATA: path(`data${node}`),
  THEMIS_CERTS: path(`certs${node}`),
});

/** Runs the command of the chart's init container. */
function issue(node: number, settings: object = {}): Promise<Run> {
  const own = {
    ...JSON.parse(readFileSync(file, 'utf8')),
    certs: path(`certs${node}`),
    ...settings,
  };
  const config = cli.file(`node${node}.json`, JSON.stringify(own));
  return cli.run(
    ['issue-certificate', '--config', config, '--ca', path('shop/ca')],
    '',
    variablesOf(node),
  );
}

async function start(node: number): Promise<void> {
  expect(await issue(node)).toMatchObject({ code: 0 });
  const { config } = loadConfig({ file, variables: variablesOf(node) });
  servers.push(await startServer(config, { log: silentLog }));
}

const scale = (...args: readonly string[]): Promise<Run> =>
  cli.run(['scale', ...args, '--config', file], '', { THEMIS_CERTS: path('shop/admin') });

beforeAll(async () => {
  cli = await startTestCli();
  // The peer port is the client port minus 1000.
  const peerPort = await freePortRange(1001);
  const port = peerPort + 1000;
  const nodes = [{ host: '127.0.0.1', port, peerPort }];
  mkdirSync(path('shop'));
  ClusterFolder.create(path('shop'), 'shop', { nodes, passphrase: 'secret' });
  writeFileSync(path('shop/ca/passphrase'), 'secret\n');
  const cluster = { id: 'shop', hostPattern: '127.0.0.{node}', shards: 2, initialNodes: 1 };
  file = cli.file(
    'themis.json',
    JSON.stringify({ port, certs: '.', hosts: ['shop.example.org'], cluster }),
  );
});

afterAll(async () => {
  await Promise.all(servers.map((server) => server.stop({ graceMs: 1000 })));
  await cli.stop();
});

test('a node gets a certificate for its own names from the right authority', async () => {
  expect(await issue(7)).toMatchObject({ code: 0 });
  const { subjectAltName } = new X509Certificate(readFileSync(path('certs7/node.crt')));
  for (const name of ['urn:themis:node:shop:7', '127.0.0.7', 'shop.example.org'])
    expect(subjectAltName).toContain(name);
  expect((await issue(7, { 'cluster.id': 'other' })).err).toContain('belongs to the cluster shop');
});

// Only Linux routes all of 127.0.0.0/8 to the loopback interface.
test('scale adds nodes as they start, and removes them', needsLinux, async () => {
  await start(1);
  const growing = scale('3');
  await start(2);
  await start(3);
  expect(await growing).toMatchObject({
    code: 0,
    out: expect.stringContaining('members are 1, 2, 3.'),
  });
  expect((await scale('4', '--shrink-only')).out).toBe('The members are 1, 2, 3.\n');
  await servers.pop()!.stop({ graceMs: 1000 });
  expect(await scale('3', '--shrink-only', '--timeout', '1')).toMatchObject({ code: 1 });
  await start(3);
  expect((await scale('2')).out).toBe(
    'Node 3 was removed, and can be stopped.\nThe members are 1, 2.\n',
  );
  expect((await scale('0')).err).toContain('nodes must be a number from 1');
});
