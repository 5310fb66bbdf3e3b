import { Prng } from '@themisdb/base';
import { expect, test } from 'vitest';
import { byEffort, sampleByEffort } from '@themisdb/testing/effort';
import { firstMembers } from './first-members.ts';
import {
  afterMove,
  movesFrom,
  nextMove,
  type PlacedNode,
  type PlacedShard,
  type Placement,
} from './next-move.ts';

const movesMax = 500;

function settled(placement: Placement): Placement {
  const moves = movesFrom(placement, movesMax);
  expect(moves.length).toBeLessThan(movesMax);
  let now = placement;
  for (const move of moves) {
    const { voters } = now.shards[move.shard - 1]!;
    if (move.change.type === 'add') expect(voters).not.toContain(move.change.nodeId);
    if (move.change.type === 'replace') {
      expect(voters).toContain(move.change.nodeId);
      expect(voters).not.toContain(move.change.by);
    }
    now = afterMove(now, move);
    // No shard is ever without a replica.
    expect(now.shards[move.shard - 1]!.voters.length).toBeGreaterThan(0);
  }
  return now;
}

test.each(sampleByEffort([1, 2, 3], 1))(
  'replicas are complete and evenly spread, and a leaving node keeps none; seed %i',
  (seed) => {
    const random = new Prng(seed);
    for (let round = 0; round < byEffort(10, 60); round++) {
      const count = random.between(1, 8);
      const coming = random.between(0, 3);
      const leaving = random.between(0, 3);
      const shardCount = random.between(2, 16);
      const replicas = random.between(1, 5);
      const first = Array.from({ length: count }, (_, n) => n + 1);
      const all = Array.from({ length: count + coming }, (_, n) => n + 1);
      const nodes = all.map((id): PlacedNode => {
        return { id, isReachable: true, isLeaving: id <= leaving && all.length > leaving };
      });
      const shards = Array.from({ length: shardCount }, (_, n): PlacedShard => {
        const voters = firstMembers(first, n + 1, replicas);
        const learners = n === 0 ? all.filter((id) => !voters.includes(id)) : [];
        return { shard: n + 1, voters, learners };
      });
      const end = settled({ nodes, shards, replicas });
      const staying = nodes.filter((node) => !node.isLeaving).map(({ id }) => id);
      const loads = new Map(staying.map((id) => [id, 0]));
      for (const { shard, voters, learners } of end.shards) {
        const wanted = Math.min(replicas, staying.length);
        if (shard === 1) expect(voters.length).toBeGreaterThanOrEqual(wanted);
        else expect(voters.length).toBe(wanted);
        expect(voters.length).toBeLessThanOrEqual(5);
        for (const id of [...voters, ...learners]) expect(staying).toContain(id);
        if (shard === 1) expect([...voters, ...learners].sort()).toEqual([...staying].sort());
        else for (const id of voters) loads.set(id, loads.get(id)! + 1);
      }
      expect(Math.max(...loads.values()) - Math.min(...loads.values())).toBeLessThanOrEqual(1);
    }
  },
);

test('an unreachable node receives no replicas, and keeps those it has', () => {
  const nodes = [1, 2, 3, 4].map((id) => ({ id, isReachable: id !== 4, isLeaving: false }));
  const shards = [1, 2, 3].map((shard) => {
    return { shard, voters: [1, 2, 3], learners: shard === 1 ? [4] : [] };
  });
  expect(nextMove({ nodes, shards, replicas: 3 })).toBeUndefined();
});

test.each(['datacenter', 'rack', 'machine'] as const)(
  'every shard survives the loss of any %s, where there are three',
  (level) => {
    const random = new Prng(5);
    for (let round = 0; round < 30; round++) {
      const size = random.between(1, 3);
      const placeOf = (id: number): string => String(Math.ceil(id / size));
      const ids = Array.from({ length: size * random.between(3, 4) }, (_, n) => n + 1);
      const nodes = ids.map((id) => ({
        id,
        isReachable: true,
        isLeaving: false,
        [level]: placeOf(id),
      }));
      const shards = Array.from({ length: random.between(2, 12) }, (_, n) => {
        return { shard: n + 1, voters: [1, 2, 3], learners: n === 0 ? ids.slice(3) : [] };
      });
      for (const { voters } of settled({ nodes, shards, replicas: 3 }).shards)
        for (const place of voters.map(placeOf))
          expect(voters.filter((id) => placeOf(id) === place).length).toBeLessThan(
            voters.length / 2,
          );
    }
  },
);

test('a node that leaves keeps its replicas while the only one that could take them is down', () => {
  const nodes = [1, 2, 3, 4].map((id) => ({ id, isReachable: id !== 4, isLeaving: id === 1 }));
  const shards = [
    { shard: 1, voters: [1, 2, 3, 4], learners: [] },
    { shard: 2, voters: [1, 2, 3], learners: [] },
  ];
  expect(nextMove({ nodes, shards, replicas: 3 })).toBeUndefined();
});

test('the five voters of shard 1 leave the datacenter in which they started', () => {
  const ids = Array.from({ length: 15 }, (_, n) => n + 1);
  const placeOf = (id: number): string => String(Math.ceil(id / 5));
  const nodes = ids.map((id) => ({
    id,
    isReachable: true,
    isLeaving: false,
    datacenter: placeOf(id),
  }));
  const shards = [{ shard: 1, voters: ids.slice(0, 5), learners: ids.slice(5) }];
  const { voters, learners } = settled({ nodes, shards, replicas: 3 }).shards[0]!;
  expect(voters.map(placeOf).sort().join('')).toMatch(/^(11223|11233)$/);
  expect(learners).toHaveLength(10);
});

test('the replicas of a dead node move before those of a live one', () => {
  const nodes = [1, 2, 3, 4, 5, 6].map((id) => ({
    id,
    isReachable: id !== 3,
    isLeaving: id === 3 || id === 2,
  }));
  const shards = [
    { shard: 1, voters: [1, 3, 4], learners: [2, 5] },
    { shard: 2, voters: [1, 2, 4], learners: [] },
    { shard: 3, voters: [2, 3, 4], learners: [] },
    { shard: 4, voters: [1, 4, 5], learners: [], isLeaderless: true },
  ];
  expect(movesFrom({ nodes, shards, replicas: 3 }, 5)).toMatchObject([
    { shard: 1, change: { type: 'add-learner', nodeId: 6 } },
    { shard: 1, change: { type: 'add' } },
    { shard: 1, change: { type: 'demote', nodeId: 3 } },
    { shard: 3, change: { type: 'replace', nodeId: 3 } },
    { shard: 1, change: { type: 'remove', nodeId: 3 } },
  ]);
});

test('a new node takes no replica from a live node while a dead one holds the same shard', () => {
  const nodes = [1, 2, 3, 4].map((id) => ({ id, isReachable: id !== 3, isLeaving: false }));
  const shards = [1, 2, 3, 4].map((shard) => ({
    shard,
    voters: [1, 2, 3],
    learners: shard === 1 ? [4] : [],
  }));
  const moves = movesFrom({ nodes, shards, replicas: 3 }, movesMax);
  expect(new Set(moves.map(({ change }) => change.nodeId))).toEqual(new Set([3]));
});
