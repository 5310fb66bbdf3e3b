import type { ThemisClient } from '@themisdb/client';
import type { ExaminedTopology as Topology } from '@themisdb/protocol';
import { expect, test } from 'vitest';
import type { Balance } from '../balance/balance-text.ts';
import { examinationText, examine } from './examine.ts';

const members = [1, 2, 3].map((id) => ({ id, is_voter: true }));
const shards = [['all'], []].map((ranges, n) => ({
  shard_id: `shard-00${n + 1}`,
  leader: 1,
  ranges,
  members,
}));
const balanced: Balance = {
  state: 'balanced',
  ranges: [],
  replicas: [],
  leaving: [],
  suggestions: [],
};

function topology(...down: number[]): Topology {
  const nodes = members.map(({ id }) =>
    down.includes(id) ? { id, is_reachable: false } : { id, is_reachable: true, shards },
  );
  return { shards, nodes };
}

/** A client that gets these topologies in turn, and the last one from then on. */
function clientOf(balance: Balance, ...topologies: Topology[]): ThemisClient {
  const responseTo = (path: string): unknown => {
    if (path.endsWith('rebalance')) return balance;
    if (path.endsWith('incidents')) return { nodes: [] };
    if (path.endsWith('replication')) return { followers: [] };
    return topologies.length > 1 ? topologies.shift() : topologies[0];
  };
  const request = (_: string, path: string): Promise<unknown> => Promise.resolve(responseTo(path));
  return { request } as unknown as ThemisClient;
}

test('a dead node, a stuck move and a hot shard are reported with their remedies', async () => {
  const suggestions = [
    { type: 'split', from: 'shard-001', reason: 'shard-001 gets 900 of 1000 requests a second' },
  ];
  const balance = { ...balanced, state: 'stuck', problem: 'node 2 is full', suggestions } as const;
  const text = examinationText(await examine(clientOf(balance, topology(3))));
  expect(text).toContain('2 of 3 nodes up');
  expect(text).toContain('warning: Node 3 is not responding (NodeDown)\n  If one more fails');
  expect(text).toContain('(MoveStuck)\n  node 2 is full');
  expect(text).toContain('themisdb rebalance split --from shard-001');
});

test('a node that misses one survey is not down, but an empty shard is reported', async () => {
  const { findings } = await examine(clientOf(balanced, topology(3), topology()));
  expect(findings.map(({ title }) => title)).toEqual(['No data is placed on shard-002']);
});

test('a placement policy that is not met is reported with the reason', async () => {
  const policies = [
    { type: 'namespace', name: 'acme', is_met: true },
    { type: 'shard_key', name: '7', is_met: false, problem: 'shard-002 is led by node 1 in us' },
  ];
  const nodes = topology().nodes.map((node) => ({ ...node, region: 'us' }));
  const responses = { shards, nodes, policies };
  const text = examinationText(await examine(clientOf(balanced, responses)));
  expect(text).toContain('shard key 7 is not met (PlacementUnmet)\n  shard-002 is led by node 1');
  expect(text).not.toContain('acme');
});

test('the whole tables of a busy leader are named with their statements, in place of a split', async () => {
  const balance = {
    ...balanced,
    busy_leader: { shard_id: 'shard-001', writes_per_second: 1200 },
    suggestions: [{ type: 'split', from: 'shard-001', reason: 'shard-001 is hot' }],
  };
  const proposal = {
    namespace: 'shop',
    shard_id: 'shard-001',
    tables: ['orders', 'lines'],
    shard_key: 'tenant',
    writes: 1000,
    searches: 200,
    searches_by_key: 190,
    statements: ['ALTER TABLE orders …', 'ALTER TABLE lines …'],
  };
  const textFor = async (proposals: object[]): Promise<string> =>
    examinationText(await examine(clientOf(balance, Object.assign(topology(), { proposals }))));
  const other = { ...proposal, tables: ['elsewhere'], shard_id: 'shard-002' };
  const text = await textFor([proposal, other]);
  expect(text).toContain(`One leader takes all writes to orders, lines in shop (OneLeaderWrites)
  shard-001 commits 1200 transactions a second. To spread the writes, add the shard key tenant, on which 95 % of the recorded searches filter:
    ALTER TABLE orders …;
    ALTER TABLE lines …;
`);
  expect(text).not.toMatch(/HotShard|elsewhere/);
  expect(await textFor([])).toContain('(HotShard)');
});
