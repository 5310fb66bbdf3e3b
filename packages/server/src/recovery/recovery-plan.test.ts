import { expect, test } from 'vitest';
import { planRecovery, type SurvivingReplica, type Survivor } from './recovery-plan.ts';

const five = [1, 2, 3, 4, 5];

/** A node with a replica of the only shard, whose log ends at this term and index. */
function survivor(
  node: number,
  [term, index]: [number, number],
  more: Partial<SurvivingReplica> = {},
): Survivor {
  const positions = { last: { term, index }, committed: { term: 1, index: 1 } };
  const replica = {
    shard: 1,
    node,
    voters: five,
    members: five,
    nextReplica: 6,
    lastWriteMs: 0,
    ...positions,
    ...more,
  };
  return {
    node,
    shardCount: 1,
    connected: [],
    replicas: [replica],
    emptyShards: [],
    replicaIds: { 1: node },
  };
}

test('a shard continues from the log with the highest term, and then the highest index', () => {
  const sourceOf = (...survivors: Survivor[]): unknown =>
    planRecovery(survivors, [3, 4, 5])[0]?.source;
  expect(sourceOf(survivor(1, [2, 9]), survivor(2, [3, 7]))).toBe(2);
  expect(sourceOf(survivor(1, [3, 8]), survivor(2, [3, 7]))).toBe(1);
});

test('a shard that has its majority is left alone', () => {
  expect(
    planRecovery(
      [1, 2, 3].map((node) => survivor(node, [1, 1])),
      [4, 5],
    ),
  ).toEqual([]);
});

test('a deleted replica does not count towards a majority', () => {
  const deleted = { ...survivor(3, [0, 0]), replicas: [], emptyShards: [1] };
  expect(planRecovery([survivor(1, [1, 1]), survivor(2, [1, 1]), deleted], [4, 5])).toMatchObject([
    { survivors: [1, 2] },
  ]);
});

const voters = [1, 4, 5];
test.each<[Survivor[], number[], string]>([
  [[survivor(1, [1, 1])], [3, 4, 5], 'node 2 does not respond'],
  [[{ ...survivor(1, [1, 1]), connected: [3] }], [2, 3, 4, 5], 'node 3 is running'],
  [[{ ...survivor(1, [1, 1]), shardCount: 2 }], [2, 3, 4, 5], 'no voter of shard-002'],
  [
    [
      survivor(1, [1, 5], { voters }),
      survivor(2, [1, 6], { voters, committed: { term: 1, index: 6 } }),
    ],
    [3, 4, 5],
    'node 2 has writes',
  ],
  [
    [
      survivor(1, [1, 5], { voters: [1, 2, 3] }),
      { ...survivor(2, [1, 9], { voters: [1, 3, 4] }), replicaIds: { 1: 6 } },
    ],
    [3, 4, 5],
    'node 2 was added',
  ],
])('an unsafe recovery is refused (%#)', (survivors, lost, why) => {
  expect(() => planRecovery(survivors, lost)).toThrow(why);
});
