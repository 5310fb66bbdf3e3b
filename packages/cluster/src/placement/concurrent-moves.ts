import { catalogShardId } from '@themisdb/sharding';
import { nodeChangeOf } from '../state/node-change.ts';
import { afterMove, nextMove, type Move, type Placement } from './next-move.ts';

/** The maximum numbers of replicas that one node may send and receive concurrently. */
export const sendsMax = 2;
export const receivesMax = 8;

/**
 * Returns the moves that can start while the given moves are running. Each shard has at most one move at
 * a time, and its leader sends the data. A membership change of shard 1 takes precedence over all moves
 * that have not started, because they may depend on it.
 */
export function movesToStart(placement: Placement, running: readonly Move[]): readonly Move[] {
  if (running.some(({ shard }) => shard === catalogShardId)) return [];
  // Plan shard 1 from the actual placement, ignoring running moves, so that a leaving node remains a
  // member until its last replica has moved.
  const first = nextMove(placement);
  if (first?.shard === catalogShardId) return [first];
  const leaders = new Map(placement.shards.map(({ shard, leader }) => [shard, leader]));
  const moves = [...running];
  const count = (matches: (move: Move) => boolean): number => moves.filter(matches).length;
  for (let planned = running.reduce(afterMove, placement); ;) {
    const busy = new Set([1, ...moves.map(({ shard }) => shard)]);
    const sends = new Map<number | undefined, number>();
    for (const { shard } of moves)
      sends.set(leaders.get(shard), (sends.get(leaders.get(shard)) ?? 0) + 1);
    const shards = planned.shards.map((each) =>
      busy.has(each.shard) || (sends.get(leaders.get(each.shard)) ?? 0) >= sendsMax
        ? { ...each, isLeaderless: true }
        : each,
    );
    const move = nextMove({ ...planned, shards });
    const target = move && nodeChangeOf(move.change).comes;
    const receives = count(({ change }) => nodeChangeOf(change).comes === target);
    if (move === undefined || receives >= receivesMax) return moves.slice(running.length);
    moves.push(move);
    planned = afterMove(planned, move);
  }
}
