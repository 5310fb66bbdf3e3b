import { Prng } from '@themisdb/base';
import { expect, test } from 'vitest';
import { nodeChangeOf } from '../state/node-change.ts';
import { movesToStart, receivesMax, sendsMax } from './concurrent-moves.ts';
import { firstMembers } from './first-members.ts';
import { afterMove, nextMove, type Move, type Placement } from './next-move.ts';

const range = (count: number): number[] => Array.from({ length: count }, (_, n) => n + 1);

/**
 * Builds a placement in which five nodes hold 60 shards, `added` more nodes have just joined, and
 * `leaving` is being drained.
 */
function placementOf(added: number, leaving?: number): Placement {
  const initialVoters = range(5);
  return {
    replicas: 3,
    nodes: range(5 + added).map((id) => ({ id, isReachable: true, isLeaving: id === leaving })),
    shards: range(60).map((shard) => {
      const voters = firstMembers(initialVoters, shard, 3);
      return { shard, voters, learners: [], leader: voters[0]! };
    }),
  };
}

test.each([
  [1, undefined],
  [3, undefined],
  [0, 2],
  [1, 2],
])('with %i new nodes and node %s leaving, moves overlap within their limits', (added, leaving) => {
  const prng = new Prng(added + 1);
  let placement = placementOf(added, leaving);
  const running: Move[] = [];
  let most = 0;
  for (;;) {
    const started = movesToStart(placement, running);
    running.push(...started);
    most = Math.max(most, running.length);
    const countOf = (keyOf: (move: Move) => unknown, key: unknown): number =>
      running.filter((move) => keyOf(move) === key).length;
    const leaderOf = ({ shard }: Move): unknown =>
      shard === 1 || placement.shards[shard - 1]!.leader;
    for (const move of started) {
      const { comes, goes } = nodeChangeOf(move.change);
      expect(countOf(({ shard }) => shard, move.shard)).toBe(1);
      expect(countOf(leaderOf, leaderOf(move))).toBeLessThanOrEqual(sendsMax);
      expect(countOf(({ change }) => nodeChangeOf(change).comes, comes)).toBeLessThanOrEqual(
        receivesMax,
      );
      if (move.shard === 1 && move.change.type === 'remove')
        expect(placement.shards.slice(1).filter(({ voters }) => voters.includes(goes!))).toEqual(
          [],
        );
    }
    if (running.length === 0) break;
    placement = afterMove(placement, running.splice(prng.between(0, running.length - 1), 1)[0]!);
  }
  expect(most).toBeGreaterThanOrEqual(6);
  expect(nextMove(placement)).toBeUndefined();
});
