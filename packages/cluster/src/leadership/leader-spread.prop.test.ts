import { Prng } from '@themisdb/base';
import { expect, test } from 'vitest';
import { balancingTransfersOf, type ShardLeader } from './leader-spread.ts';

/**
 * Returns the shards as node `own` sees them, given the leader of each shard. Every node is able to take over
 * any shard.
 */
function seenBy(
  own: number,
  leaders: readonly (number | undefined)[],
  nodes: readonly number[],
): ShardLeader[] {
  return leaders.map((leader, n) => ({
    shard: n + 1,
    leader,
    candidates: nodes,
    successors: leader === own ? nodes.filter((node) => node !== own) : [],
  }));
}

test.each([1, 2, 3])('offers in any order end, with all nodes about even; seed %i', (seed) => {
  const random = new Prng(seed);
  for (let round = 0; round < 100; round++) {
    const nodes = Array.from({ length: random.between(1, 6) }, (_, n) => n + 1);
    const leaders = Array.from({ length: random.between(1, 30) }, () => random.pick(nodes));
    let offers = 0;
    for (let quiet = 0; quiet < nodes.length;) {
      // All nodes that act in the same round have the same view.
      const turn = random.shuffle([...nodes]).slice(0, random.chance(0.2) ? 2 : 1);
      const made = turn.flatMap((own) =>
        balancingTransfersOf(own, seenBy(own, leaders, nodes)).slice(0, 1),
      );
      for (const { shard, to } of made) leaders[shard - 1] = to;
      offers += made.length;
      expect(offers).toBeLessThan(200);
      const isDone = nodes.every(
        (own) => balancingTransfersOf(own, seenBy(own, leaders, nodes)).length === 0,
      );
      quiet = isDone ? quiet + 1 : 0;
    }
    const counts = nodes.map((node) => leaders.filter((leader) => leader === node).length);
    expect(Math.max(...counts) - Math.min(...counts)).toBeLessThanOrEqual(1);
  }
});

test.each([undefined, 5])(
  'chains of transfers reach a distant node, and end if node %s is down',
  (down) => {
    const random = new Prng(1);
    const nodes = Array.from({ length: 12 }, (_, n) => n);
    const groups = nodes.map((n) => [n, (n + 1) % 12, (n + 2) % 12]);
    const able = groups.map((group) => group.filter((node) => node !== down));
    for (let round = 0; round < 30; round++) {
      const leaders = able.map((group) => random.pick(group));
      for (let transfers = 0; ; transfers++) {
        const shards = leaders.map((leader, shard) => ({
          shard,
          leader,
          candidates: groups[shard]!,
          successors: able[shard]!,
        }));
        const offers = nodes.flatMap((own) => balancingTransfersOf(own, shards));
        if (offers.length === 0) break;
        const { shard, to } = random.pick(offers);
        leaders[shard] = to;
        expect(transfers).toBeLessThan(50);
      }
      if (down === undefined) expect(new Set(leaders).size).toBe(12);
    }
  },
);

test('nothing is offered during an election, or to a node that could not take over', () => {
  expect(balancingTransfersOf(1, seenBy(1, [1, 1, 1, 2], [1, 2, 3]))).toMatchObject([
    { to: 3 },
    { to: 2 },
  ]);
  expect(balancingTransfersOf(1, seenBy(1, [1, 1, 2], [1, 2]))).toEqual([]);
  expect(balancingTransfersOf(1, seenBy(1, [1, 1, 1, undefined], [1, 2]))).toEqual([]);
  expect(balancingTransfersOf(1, seenBy(1, [1, 1, 1], [1]))).toEqual([]);
});
