import { Prng } from '@themisdb/base';
import { expect, test } from 'vitest';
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

test.each([1, 2, 3])(
  'replicas are complete and evenly spread, and a leaving node keeps none; seed %i',
  (seed) => {
    const random = new Prng(seed);
    for (let round = 0; round < 60; round++) {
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
