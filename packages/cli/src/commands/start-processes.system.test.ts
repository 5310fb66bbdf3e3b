import { execFile } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { ThemisClient, type ClientOptions } from '@themisdb/client';
import {
  freePortRange,
  ServerProcess,
  type AdditionalConfig,
} from '@themisdb/testing/server-process';
import { afterEach, beforeEach, describe, expect, onTestFinished, test, vi } from 'vitest';
import { needsLinux } from '@themisdb/testing/needs';
import { until } from '@themisdb/testing/until';
import { lockHolder } from '../lock-holder.ts';
import { commandPath } from '../testing/processes.ts';

let folder: string;
const servers: ServerProcess[] = [];
const waitOptions = { timeout: 120_000, interval: 200 };

function start(name: string, port: number, config: AdditionalConfig = {}): ServerProcess {
  const server = new ServerProcess({
    folder: join(folder, name),
    port,
    config: { processes: 2, ...config },
  });
  servers.push(server);
  server.start();
  return server;
}

async function untilUp(server: ServerProcess): Promise<void> {
  await until(() => !server.isRunning || server.log.includes('Ctrl-C'));
  expect(server.log).toContain('2 processes');
}

/** The processes that have the data open. */
function pidsOf({ dataFolder }: ServerProcess): number[] {
  return [1, 2].flatMap((n) => lockHolder(join(dataFolder, `process-${n}`)) ?? []);
}

async function themis(...args: readonly string[]): Promise<string> {
  return themisWithInput('', args);
}

async function themisWithInput(input: string, args: readonly string[]): Promise<string> {
  const running = promisify(execFile)(process.execPath, [commandPath, ...args], { cwd: folder });
  running.child.stdin!.end(input);
  return (await running).stdout;
}

function connect(options: ClientOptions): ThemisClient {
  const client = new ThemisClient(options);
  onTestFinished(() => client.close());
  return client;
}

async function fill(client: ThemisClient): Promise<void> {
  await vi.waitFor(async () => {
    await client.createCollection({ name: 'items' }, { ifNotExists: true });
    await client
      .query(
        'FOR n IN 1..100 UPSERT { _key: TO_STRING(n) } INSERT { _key: TO_STRING(n), n } UPDATE {} IN items',
      )
      .all();
  }, waitOptions);
}

async function expectFilled(client: ThemisClient): Promise<void> {
  const sum = (): Promise<unknown> => client.query('RETURN SUM(FOR d IN items RETURN d.n)').all();
  expect(await vi.waitFor(sum, waitOptions)).toEqual([5050]);
}

// Only Linux tells which process has a folder open.
describe('themisdb start --processes', needsLinux, () => {
  beforeEach(() => void (folder = mkdtempSync(join(tmpdir(), 'themis-processes-'))));
  afterEach(async () => {
    for (const server of servers.splice(0)) {
      await server.kill();
      await until(() => pidsOf(server).length === 0);
    }
    rmSync(folder, { recursive: true });
  });

  test('the processes share a port, are restarted, and end with their supervisor', async () => {
    const server = start('one', await freePortRange(3));
    await untilUp(server);
    const client = connect({ url: server.url });
    await fill(client);
    const reachable = new Set<number>();
    await until(async () => {
      const response = await fetch(`${server.url}/api/admin/cluster`, {
        headers: { connection: 'close' },
      });
      return reachable.add(((await response.json()) as { node: number }).node).size === 2;
    });
    expect(await themis('verify-shards', '--url', server.url)).toContain('shard-008');

    const second = start('second', await freePortRange(3), { data: server.dataFolder });
    await second.untilEnd();
    await until(() => second.log.includes('DATA_LOCKED'));

    for (const pid of pidsOf(server)) {
      process.kill(pid, 'SIGKILL');
      await until(() => pidsOf(server).filter((other) => other !== pid).length === 2);
      await expectFilled(client);
    }
    await server.kill();
    await until(() => pidsOf(server).length === 0);

    server.configure({ processes: 'auto' });
    server.start();
    await untilUp(server);
    await expectFilled(client);
    await server.stop();
    expect([server.exitCode, pidsOf(server)]).toEqual([0, []]);
  });

  test('a standalone node is secured with a single certificate', async () => {
    const port = await freePortRange(3);
    await themis('secure', '--cluster', 'shop', `127.0.0.1:${port}`);
    await untilUp(start('one', port, { certs: join(folder, 'shop/node1') }));
    const client = connect({
      url: `https://127.0.0.1:${port}`,
      certs: join(folder, 'shop/admin'),
    });
    await fill(client);
    await expectFilled(client);
  });

  test('a secured cluster of three multi-process nodes and a router survives a node failure', async () => {
    const first = await freePortRange(20);
    const portOf = (node: number): number => first + 5 * (node - 1);
    const urlOf = (node: number): string => `https://127.0.0.1:${portOf(node)}`;
    const created = await themis(
      'secure',
      '--cluster',
      'shop',
      ...[1, 2, 3].map((id) => `127.0.0.1:${portOf(id)}`),
    );
    const passphrase = /shown once: +(\S+)/.exec(created)![1]!;
    const router = ['--role', 'router', '--capabilities', 'read,write,admin'];
    await themisWithInput(`${passphrase}\n`, [
      'secure',
      '--in',
      'shop',
      '--add',
      `127.0.0.1:${portOf(4)}`,
      ...router,
    ]);
    const peers = [1, 2, 3].map((id) => ({
      id,
      address: `127.0.0.1:${portOf(id) + 3}`,
      url: urlOf(id),
    }));
    const nodes = [1, 2, 3, 4].map((node) =>
      start(`node${node}`, portOf(node), {
        certs: join(folder, `shop/node${node}`),
        cluster: { id: 'shop', node, listen: peers[node - 1]?.address, peers, shards: 6 },
        ...(node === 4 && { roles: ['router'] }),
      }),
    );
    await Promise.all(nodes.map(untilUp));
    const client = connect({ url: urlOf(4), certs: join(folder, 'shop/admin') });
    await fill(client);
    await nodes[0]!.kill();
    await until(() => pidsOf(nodes[0]!).length === 0);
    await expectFilled(client);
    await fill(client);
  });
});
