import { expect, test } from 'vitest';
import type { NodeBody, TopologyBody } from '../../server/topology.ts';
import { findingsOf } from './findings.ts';

const members = [1, 2, 3].map((id) => ({ id, is_voter: true }));
const node = (id: number, rest: Partial<NodeBody> = {}): NodeBody => ({
  id,
  is_reachable: true,
  version: '1.0.0',
  lag_ms: 3,
  members,
  ...rest,
});
const cluster = (nodes: NodeBody[], leader: number | null = 1): TopologyBody => ({
  node: 1,
  role: 'leader',
  term: 1,
  leader,
  shards: [{ shard_id: 'shard-001', leader, ranges: [] }],
  nodes,
});
const titles = (topology: TopologyBody): string[] =>
  findingsOf(topology).map(({ title }) => title.en);

test('a healthy cluster has no findings', () => {
  expect(findingsOf(cluster([node(1), node(2), node(3)]))).toEqual([]);
  expect(findingsOf(cluster([{ id: 1, is_reachable: true }]))).toEqual([]);
});

test('an unreachable node is reported with the remaining fault tolerance', () => {
  const gone = node(3, { is_reachable: false });
  const [finding] = findingsOf(cluster([node(1), node(2), gone]));
  expect(finding!.title.en).toBe('Node 3 is not responding');
  expect(finding!.meaning.en).toContain('If one more fails, writes will stop');
});

test('issues that block writes come first', () => {
  const nodes = [node(1, { lag_ms: 12_000 }), node(2, { version: '1.1.0' })];
  expect(titles(cluster(nodes, null))).toEqual([
    'There is no leader',
    'Node 1 is 12 s behind',
    'The nodes run different versions',
  ]);
});

test('a shard without a leader is named', () => {
  const shards = [1, null].map((leader, n) => ({
    shard_id: `shard-00${n + 1}`,
    leader,
    ranges: [],
  }));
  expect(titles({ ...cluster([node(1), node(2)]), shards })).toEqual(['No leader for shard-002']);
});

test('a cluster without a responding majority is broken, even if a leader is still reported', () => {
  const gone = [2, 3].map((id) => node(id, { is_reachable: false }));
  expect(findingsOf(cluster([node(1), ...gone])).map(({ state }) => state)).toEqual([
    'broken',
    'broken',
  ]);
});
