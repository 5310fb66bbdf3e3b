import { nodeChangeOf } from '../state/node-change.ts';
import { afterMove, nextMove, type Move, type Placement } from './next-move.ts';

/** The most replicas that one node sends, and receives, at the same time. */
export const sendsMax = 2;
export const receivesMax = 8;

/**
 * Returns the moves that can start beside those that are running. A shard has one move at a time, and its leader
 * sends the data. A change of shard 1 runs before all that have not started, because they may depend on it.
 */
export function movesToStart(placement: Placement, running: readonly Move[]): readonly Move[] {
  if (running.some(({ shard }) => shard === 1)) return [];
  // This is judged by the replicas that exist, so that a node stays a member until its last one has moved.
  const first = nextMove(placement);
  if (first?.shard === 1) return [first];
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
