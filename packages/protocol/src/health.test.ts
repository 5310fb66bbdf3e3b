import { expect, test } from 'vitest';
import { checkHealth, type CheckedNode, type CheckedTopology } from './health.ts';

/** Builds the topology of shards with these voters. The nodes in `changes` differ from a healthy one. */
function cluster(
  voters: readonly (readonly number[])[],
  changes: Readonly<Record<number, Partial<CheckedNode>>> = {},
): CheckedTopology {
  const shards = voters.map((ids, n) => ({
    shard_id: `shard-00${n + 1}`,
    leader: ids[0]!,
    members: ids.map((id) => ({ id, is_voter: true })),
  }));
  const nodes = [...new Set(voters.flat())].map((id): CheckedNode => {
    if (changes[id]?.is_reachable === false) return { id, is_reachable: false };
    const own = shards.filter((_, n) => voters[n]!.includes(id));
    return { id, is_reachable: true, version: '1.0.0', lag_ms: 3, shards: own, ...changes[id] };
  });
  return { shards, nodes };
}

const down = { is_reachable: false };
const three = [[1, 2, 3]];
const five = [[1, 2, 3, 4, 5]];
const summary = (topology: CheckedTopology): string[] =>
  checkHealth(topology).map(({ severity, title }) => `${severity}: ${title}`);

test('a healthy cluster has no findings', () => {
  const disk = { total_bytes: 100, free_bytes: 10 };
  expect(summary(cluster(three, { 1: { disk, certificate_days: 30, readiness: 'ok' } }))).toEqual(
    [],
  );
});

test.each<[Partial<CheckedNode>, string]>([
  [down, 'warning: Node 2 is not responding'],
  [{ failure: 'bad checksum' }, 'critical: Node 2 has stopped a replica'],
  [{ lag_ms: 12_000 }, 'warning: Node 2 is 12 s behind'],
  [{ readiness: 'catching-up' }, 'warning: Node 2 is not ready (catching-up)'],
  [{ disk: { total_bytes: 200, free_bytes: 15 } }, 'warning: The disk of node 2 is 92 % full'],
  [{ disk: { total_bytes: 200, free_bytes: 1 } }, 'critical: The disk of node 2 is 99 % full'],
  [{ clock_offset_ms: -2500 }, 'warning: The clock of node 2 is off by 2.5 s'],
  [{ retention_held_ms: 1 }, 'warning: Node 2 is holding back retention'],
  [
    { processes: { wanted: 3, up: 2 } },
    'warning: Only 2 of the 3 session processes of node 2 respond',
  ],
  [{ certificate_days: 29 }, 'warning: The certificate of node 2 expires in 29 d'],
  [{ certificate_days: -1 }, 'critical: The certificate of node 2 has expired'],
  [{ version: '1.1.0' }, 'warning: The nodes run different versions'],
])('a node with %j is reported', (change, finding) => {
  expect(summary(cluster(three, { 2: change }))).toEqual([finding]);
});

test('the remaining fault tolerance is that of the weakest shard of the node', () => {
  expect(checkHealth(cluster(five, { 5: down }))[0]!.advice).toContain('loss of 1 more');
  expect(checkHealth(cluster([...five, [3, 4, 5]], { 5: down }))[0]!.advice).toContain(
    'one more fails',
  );
  expect(checkHealth(cluster([...five, [5]], { 5: down }))[0]!.severity).toBe('critical');
});

test('one responding node of five is critical, even if it still names a leader', () => {
  const findings = checkHealth(cluster(five, { 2: down, 3: down, 4: down, 5: down }));
  expect(findings.map(({ severity }) => severity)).toEqual(Array(4).fill('critical'));
});

test('shards without a leader are named, before any warning', () => {
  const { nodes, shards } = cluster([[1], [1]], { 1: { lag_ms: 12_000 } });
  const without = shards.map((shard) => ({ ...shard, leader: null }));
  expect(summary({ nodes, shards: [shards[0]!, without[1]!] })).toEqual([
    'critical: No leader for shard-002',
    'warning: Node 1 is 12 s behind',
  ]);
  expect(summary({ nodes, shards: without })[0]).toBe('critical: There is no leader');
});
