import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { silentLog } from '@themisdb/base';
import { firstMembers } from '@themisdb/cluster';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { makeConfig, type ConfigInput } from '../config/config.ts';
import { envOf } from '../node/storage/open.ts';
import { startServer } from '../server.ts';
import { prepareProcessFolders } from '../node/storage/process-folders.ts';
import { nodeIdsOf } from '../config/process-ids.ts';
import { processConfig } from './process-config.ts';
import { countProcesses } from './supervisor.ts';
import { open } from '../embedded/open.ts';

let data: string;
beforeEach(() => void (data = mkdtempSync(join(tmpdir(), 'themis-processes-'))));
afterEach(() => rmSync(data, { recursive: true }));

const inCluster = {
  'cluster.node': 2,
  'cluster.shards': 12,
  'cluster.listen': '127.0.0.2:7000',
  'cluster.peers': [1, 2, 3].map((n) => `${n}=127.0.0.${n}:7000=http://127.0.0.${n}:8080`).join(),
};

async function expectRefused(flags: ConfigInput['flags'], hint: string): Promise<void> {
  const before = readdirSync(data);
  const start = async (): Promise<unknown> =>
    startServer(makeConfig({ data, processes: 2, ...flags }));
  await expect(start()).rejects.toMatchObject({
    code: 'CONFIG_INVALID',
    message: expect.stringContaining(hint),
  });
  expect(readdirSync(data)).toEqual(before);
}

test.each([
  ['from 1 to 64, or auto', { processes: 'all' }],
  ['engine memory', { engine: 'memory' }],
  ['cannot be 0', { port: 0 }],
  ['choose a lower one', { port: 65_534 }],
  ['cluster.shards has to be higher', { 'cluster.shards': 1 }],
  ['the same on every node', { ...inCluster, processes: 'auto' }],
  ['needs cluster.shards', { ...inCluster, 'cluster.shards': 0 }],
  ['list this node', { ...inCluster, 'cluster.node': 4 }],
  ['999 at most', { ...inCluster, 'cluster.node': 1000 }],
  ['would listen at a:2', { ...inCluster, 'cluster.peers': '1=a:1=http://a:10,2=a:2=http://a:20' }],
])('settings that cannot work are refused before anything is written: %s', (hint, flags) =>
  expectRefused(flags, hint),
);

test('single-process data cannot be opened with several processes', async () => {
  await (await open(data, { log: silentLog })).close();
  await expectRefused({}, 'Start with --processes 1');
  expect(await countProcesses(makeConfig({ data, processes: 'auto' }))).toBe(1);
});

test('data of three processes opens only if complete, with three processes and the same node ID', async () => {
  await prepareProcessFolders(envOf(data, {}).disk, { processes: 3, node: 1 });
  expect(await countProcesses(makeConfig({ data, processes: 'auto' }))).toBe(3);
  for (const processes of [1, 2, 4]) await expectRefused({ processes }, 'Start with --processes 3');
  await expect(open(data)).rejects.toThrow('made with processes: 3');
  await expectRefused({ ...inCluster, processes: 3 }, 'belongs to node 1, not 2');
  rmSync(join(data, 'process-2'), { recursive: true });
  await expectRefused({ processes: 3 }, 'process-2 is missing');
});

test('the first replicas of every shard are on three machines', () => {
  const slot = { process: 1, sockets: '', hasData: false };
  const { peers } = processConfig({ ...makeConfig(inCluster), processes: 4 }, slot).cluster;
  const machines = new Map(peers.map(({ id, machine }) => [id, machine]));
  for (let shard = 1; shard <= 12; shard++) {
    const members = firstMembers([...machines.keys()], shard, 3);
    expect(new Set(members.map((id) => machines.get(id))).size).toBe(3);
  }
});

test.each([1, 4])(
  'with %i processes, no two certificates are valid for the same node ID',
  (processes) => {
    const ids = [1, 2, 999, 1001, 2002].flatMap((node) => nodeIdsOf(node, processes));
    expect(new Set(ids).size).toBe(ids.length);
  },
);
