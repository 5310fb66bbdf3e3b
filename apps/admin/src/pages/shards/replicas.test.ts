import { expect, test } from 'vitest';
import type { ReplicaBody, Role, TopologyBody } from '../../server/topology.ts';
import { replicasByShard, replicasOf, faultToleranceOf } from './replicas.ts';

const topology: TopologyBody = {
  node: 1,
  role: 'follower',
  term: 3,
  leader: 2,
  shards: [{ shard_id: 'shard-001', leader: 2, ranges: [] }],
  nodes: [
    { id: 1, is_reachable: true, last_index: 98 },
    {
      id: 2,
      is_reachable: true,
      last_index: 100,
      members: [
        { id: 1, is_voter: true, match_index: 97 },
        { id: 2, is_voter: true, match_index: 100 },
        { id: 3, is_voter: true, match_index: 40 },
        { id: 4, is_voter: false, match_index: 10, state: 'snapshot' },
      ],
    },
    { id: 3, is_reachable: false },
    { id: 4, is_reachable: true },
  ],
};

test('replica lag comes from the leader', () => {
  expect(replicasOf(topology)).toEqual([
    { id: 1, state: 'follows', behind: 3 },
    { id: 2, state: 'leads', behind: 0 },
    { id: 3, state: 'gone', behind: 60 },
    { id: 4, state: 'joining', behind: 90 },
  ]);
});

test('fault tolerance counts only voters', () => {
  expect(faultToleranceOf(topology)).toBe(0);
  const nodes = topology.nodes.map((node) => ({ ...node, is_reachable: true }));
  expect(faultToleranceOf({ ...topology, nodes })).toBe(1);
});

test('each shard has its own leader and replicas', () => {
  expect(replicasByShard(topology)).toEqual([{ id: 'shard-001', copies: replicasOf(topology) }]);
  const replica = (shard_id: string, role: Role, lag_entries = 0): ReplicaBody => ({
    shard_id,
    role,
    lag_entries,
  });
  const several: TopologyBody = {
    ...topology,
    shards: [1, 2].map((leader, n) => ({ shard_id: `shard-00${n + 1}`, leader, ranges: [] })),
    nodes: [
      {
        id: 1,
        is_reachable: true,
        shards: [replica('shard-001', 'leader'), replica('shard-002', 'follower', 7)],
      },
      {
        id: 2,
        is_reachable: true,
        shards: [replica('shard-001', 'learner', 9), replica('shard-002', 'leader')],
      },
      { id: 3, is_reachable: false },
    ],
  };
  const states = replicasByShard(several).map(({ copies }) =>
    copies.map(({ state, behind }) => `${state} ${behind}`),
  );
  expect(states).toEqual([
    ['leads 0', 'joining 9', 'gone 0'],
    ['follows 7', 'leads 0', 'gone 0'],
  ]);
});

test('on five nodes, a shard with three replicas is complete and tolerates one failure', () => {
  const holders = { 'shard-001': [1, 2, 3, 4, 5], 'shard-002': [1, 2, 3] };
  const replicasOn = (node: number): ReplicaBody[] =>
    Object.entries(holders)
      .filter(([, ids]) => ids.includes(node))
      .map(([shard_id, ids]) => ({
        shard_id,
        role: node === 1 ? 'leader' : 'follower',
        lag_entries: 0,
        members: ids.map((id) => ({ id, is_voter: true })),
      }));
  const five: TopologyBody = {
    ...topology,
    shards: Object.keys(holders).map((shard_id) => ({ shard_id, leader: 1, ranges: [] })),
    nodes: holders['shard-001'].map((id) => ({ id, is_reachable: true, shards: replicasOn(id) })),
  };
  expect(
    replicasByShard(five)[1]!
      .copies.map(({ state }) => state)
      .join(' '),
  ).toBe('leads follows follows none none');
  expect(faultToleranceOf(five)).toBe(1);
});
