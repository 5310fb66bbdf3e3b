import { afterAll, beforeAll, expect, test } from 'vitest';
import { findNode } from '../balance/add-node.ts';
import { balanceText } from '../balance/balance-text.ts';
import type { Topology } from '../dev-cluster/topology-table.ts';
import type { Terminal } from '../terminal.ts';
import { startTestCli, type TestCli } from '../testing/cli.ts';

let cli: TestCli;
beforeAll(async () => {
  cli = await startTestCli();
});
afterAll(() => cli.stop());

test.each([
  ['--max-transfer-rate=1MB/s', /takes no --max-transfer-rate/],
  ['--from=shard-002', /neither --from nor --to/],
])('undo refuses %s instead of ignoring it', async (flag, why) => {
  const { code, err } = await cli.run(['rebalance', 'undo', flag]);
  expect([code, err]).toEqual([2, expect.stringMatching(why)]);
});

test('the status reports a dead node', () => {
  const idle = { ranges: [], replicas: [], leaving: [], suggestions: [] };
  expect(balanceText({ ...idle, state: 'balanced', unreachable: [3] })).toMatch(
    /^Nothing is moving\.\nNode 3 is not responding/,
  );
});

test('the status names the shards that are empty, until they get their share', async () => {
  for (const id of ['shard-002', 'shard-003'])
    await cli.run(['add-shard', '--shard-id', id, '--empty']);
  expect((await cli.run(['rebalance-status', '--wait'])).out).toMatch(
    /^Nothing is moving\.\n.*2 empty shards \(shard-002, shard-003\).* run: themisdb rebalance\n/,
  );
  await cli.run(['rebalance']);
  expect((await cli.run(['rebalance-status', '--wait'])).out).toMatch(/^The cluster is balanced/);
  expect((await cli.run(['add-shard'])).out).toContain('shard-004 was added');
  expect((await cli.run(['rebalance-status'])).out).toMatch(/^The cluster is balanced/);
});

test('a node that requires a login is accepted only if it is already a member', async () => {
  await cli.run(['user', 'add', 'root', '--role', 'admin']);
  const find = (nodes: Topology['nodes']): Promise<unknown> =>
    findNode({ nodes } as Topology, { endpoint: cli.url }, { variables: {} } as Terminal);
  const member = { id: 3, url: cli.url, address: '127.0.0.1:7003' };
  expect(await find([{ ...member, is_reachable: false }])).toMatchObject(member);
  await expect(find([])).rejects.toThrow(/has users, so it is not new/);
});
