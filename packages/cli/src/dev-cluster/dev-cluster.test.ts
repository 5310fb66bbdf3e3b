import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { loadConfig } from '@themisdb/server';
import type { Terminal } from '../terminal.ts';
import { writeConfigFiles } from './config-files.ts';
import { DevCluster } from './dev-cluster.ts';
import { prefixOf, readableLine, withPrefix } from './log-lines.ts';
import { topologyTable } from './topology-table.ts';

test('writes a valid configuration file for each node', () => {
  const folder = mkdtempSync(join(tmpdir(), 'themis-dev-'));
  const options = { nodes: 3, folder, port: 8081, peerPort: 7081, engine: 'memory', shards: 1 };
  const nodes = writeConfigFiles(options);
  expect(nodes.map(({ url }) => url)).toEqual([
    'http://127.0.0.1:8081',
    'http://127.0.0.1:8082',
    'http://127.0.0.1:8083',
  ]);
  for (const { id, folder: data, configFile } of nodes) {
    const { config } = loadConfig({ file: configFile });
    expect(config).toMatchObject({ port: 8080 + id, data, engine: 'memory' });
    expect(config.cluster).toMatchObject({
      node: id,
      listen: `127.0.0.1:${7080 + id}`,
      shards: 1,
    });
    expect(config.cluster.peers.map((peer) => [peer.id, peer.url])).toEqual(
      nodes.map((node) => [node.id, node.url]),
    );
    expect(readFileSync(configFile, 'utf8')).toMatch(/^# /);
  }
  rmSync(folder, { recursive: true });
});

test('log lines are readable and contain no control characters', () => {
  const line = JSON.stringify({
    shard: 1,
    reason: 'a\u001b[31mb',
    time: '2026-01-02T03:04:05.678Z',
    level: 'warn',
    message: 'peer is down',
  });
  expect(withPrefix('n1 |', readableLine(line))).toBe(
    'n1 | 03:04:05.678 WARN peer is down  shard=1  reason=a\\u001b[31mb\n',
  );
  expect(readableLine('plain')).toBe('plain');
  expect(withPrefix('n2 |', 'a\nb')).toBe('n2 | a\nn2 | b\n');
  expect(prefixOf(2, { hasColor: false })).toBe('n2 |');
  expect(prefixOf(2, { hasColor: true })).toBe('\u001b[33mn2 |\u001b[0m');
});

test('the topology is a table', () => {
  const url = 'http://127.0.0.1:8081';
  const node = { id: 1, url, is_reachable: true, role: 'leader', term: 3, commit_index: 12 };
  const text = topologyTable({
    nodes: [
      { ...node, applied_index: 12, lag_entries: 0 },
      { id: 2, is_reachable: false },
    ],
  });
  expect(text.split('\n')).toEqual([
    '  node  role           term  commit  applied  lag  url',
    `  1     leader         3     12      12       0    ${url}`,
    '  2     not reachable',
    '',
  ]);
});

test('with several shards, the table shows the shards that each node leads', () => {
  const url = 'http://127.0.0.1:8081';
  const text = topologyTable({
    shards: [1, 2, 1, null].map((leader, n) => ({ shard_id: `shard-00${n + 1}`, leader })),
    nodes: [
      { id: 1, url, is_reachable: true, shards: [{ lag_entries: 2 }, { lag_entries: 3 }] },
      { id: 2, url, is_reachable: true, shards: [] },
      { id: 3, is_reachable: false },
    ],
  });
  expect(text.split('\n')).toEqual([
    '  node  leads                lag  url',
    `  1     shard-001 shard-003  5    ${url}`,
    `  2     shard-002            0    ${url}`,
    '  3     not reachable',
    '  none  shard-004',
    '',
  ]);
});

test('an in-memory node is not restarted, because it could not rejoin', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'themis-dev-'));
  let printed = '';
  const terminal = {
    stdout: { write: (text: string) => (printed += text) },
  } as unknown as Terminal;
  const options = { nodes: 3, folder, port: 8081, peerPort: 7081, engine: 'memory' };
  const cluster = new DevCluster(options, ['false'], terminal);
  expect(await cluster.handleCommand('r 2')).toBe(true);
  expect(printed).toContain('node 2: its data is in memory');
  expect(cluster.nodes.some(({ isRunning }) => isRunning)).toBe(false);
  rmSync(folder, { recursive: true });
});
