import { Prng } from '@themisdb/base';
import { hasFixedSamples, longTest, seedsByEffort } from '@themisdb/testing/effort';
import { expect, test } from 'vitest';
import { nodeChangeOf } from '../state/node-change.ts';
import { mayStore, type PlacementRule } from '../state/placement-rule.ts';
import { firstMembers } from './first-members.ts';
import { afterMove, movesFrom, type Placement } from './next-move.ts';
import { survivesLoss, violationOf, whyImpossible } from './rule-checks.ts';

const regions = ['a', 'b', 'c', 'd'];

test.each(seedsByEffort(1, 5, 100))(
  'every accepted rule is met, and no move leaves its regions; seed %i',
  longTest,
  (seed) => {
    const random = new Prng(seed);
    let accepted = 0;
    for (let round = 0; round < 300; round++) {
      const nodes = Array.from({ length: random.between(5, 16) }, (_, n) => ({
        id: n + 1,
        region: random.pick(regions),
        datacenter: `dc${random.between(1, 4)}`,
        isReachable: true,
        isLeaving: false,
      }));
      const replicas = random.pick([3, 3, 4, 5]);
      const rule: PlacementRule = {
        home: 'a',
        survive: random.pick(['node', 'datacenter', 'region'] as const),
        readReplicas: random.pick([[], [], ['b'], ['b', 'c']]),
        only: random.pick([[], [], ['a'], ['a', 'b', 'c']]),
      };
      if (whyImpossible(rule, { nodes, replicas }) !== undefined) continue;
      accepted++;
      const ids = nodes.map(({ id }) => id);
      const shards = [
        { shard: 1, voters: ids.slice(0, 5), learners: ids.slice(5) },
        ...[2, 3, 4].map((shard) => ({
          shard,
          voters: firstMembers(ids, shard, replicas),
          learners: [],
          rule,
        })),
      ];
      const before: Placement = { nodes, replicas, shards };
      const moves = movesFrom(before, 200);
      expect(moves.length).toBeLessThan(200);
      const targets = moves.flatMap(({ shard, change }) =>
        shard === 1 ? [] : (nodeChangeOf(change).comes ?? []),
      );
      expect(targets.filter((id) => !mayStore(rule, nodes[id - 1]!))).toEqual([]);
      const [first, ...placed] = moves.reduce(afterMove, before).shards;
      if (rule.survive === 'region')
        expect(survivesLoss('region', first!.voters, nodes)).toBe(true);
      for (const shard of placed) {
        const leader = shard.voters.find((id) => nodes[id - 1]!.region === rule.home)!;
        expect(violationOf(rule, { ...shard, leader }, nodes)).toBeUndefined();
        expect([shard.voters.length, shard.learners.length]).toEqual([
          replicas,
          rule.readReplicas.length,
        ]);
      }
    }
    if (hasFixedSamples) expect(accepted).toBeGreaterThan(20);
  },
);
