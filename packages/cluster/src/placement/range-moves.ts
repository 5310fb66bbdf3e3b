import { themisError } from '@themisdb/protocol';
import { shardName, sizeOf, tokensEnd, type ShardMap, type TokenRange } from '@themisdb/sharding';
import type { RangeMove } from '@themisdb/storage';

/** Differences below this share of all tokens are not worth a move. */
const negligible = 10_000n;

/** What an operator, or the load, asks for. A split without `to` goes to an empty shard, or to a new one. */
export type Resharding =
  | { readonly type: 'rebalance' }
  | { readonly type: 'split' | 'merge'; readonly from: number; readonly to: number | undefined }
  | ({ readonly type: 'move' } & RangeMove);

export interface Ownership {
  readonly map: ShardMap;
  /** The number of shards, with those that own nothing. */
  readonly shards: number;
  /** Whether shard 1 should own nothing: every node holds it, also those that are not meant to hold data. */
  readonly sparesFirst: boolean;
}

/** The ranges that have to move for it. MOVE_REFUSED where nothing sensible is asked for. */
export function movesFor(
  wanted: Resharding,
  { map, shards, sparesFirst }: Ownership,
): readonly RangeMove[] {
  const all = Array.from({ length: shards }, (_, n) => n + 1);
  if (wanted.type === 'rebalance')
    return movesToEven(map, sparesFirst && shards > 1 ? all.slice(1) : all);
  const {
    from,
    to = all.slice(1).find((id) => !map.shards.includes(id) && id !== from) ?? shards + 1,
  } = wanted;
  for (const shard of [from, wanted.to ?? from])
    if (!all.includes(shard))
      throw moveRefused(
        `there is no shard ${shard}; there are 1 to ${shards}, and themisdb add-shard adds one`,
      );
  if (from === to) throw moveRefused(`shard ${from} cannot give a range to itself`);
  const moves =
    wanted.type === 'move'
      ? movesOfRange(map, wanted)
      : (wanted.type === 'split' ? movesToSplit : movesToMerge)(map, from, to);
  if (moves.length > 0) return moves;
  if (wanted.type !== 'move')
    throw moveRefused(
      `${shardName(from)} owns no tokens; themisdb topology --shards shows who does`,
    );
  const owner = shardName(map.shardOf(wanted.range.start));
  throw moveRefused(
    `${shardName(from)} owns none of these tokens; the first of them belongs to ${owner} already`,
  );
}

/** Moves after which these shards own about as many tokens, and others none. Each takes from the end of what a shard has. */
export function movesToEven(map: ShardMap, shards: readonly number[]): readonly RangeMove[] {
  const share = tokensEnd / BigInt(shards.length);
  const least = tokensEnd / negligible;
  const emptied = map.shards.filter((shard) => !shards.includes(shard));
  const givers = [...emptied, ...shards];
  const owned = new Map(givers.map((shard) => [shard, [...map.rangesOf(shard)] as TokenRange[]]));
  const moves: RangeMove[] = [];
  for (const to of shards) {
    let lacks = share - sizeOf(owned.get(to)!);
    for (const from of givers) {
      const kept = emptied.includes(from) ? 0n : share;
      const ranges = owned.get(from)!;
      while (lacks > least && sizeOf(ranges) - kept > least) {
        const { start, end } = ranges.pop()!;
        const spare = [sizeOf(ranges) + end - start - kept, lacks, end - start].reduce((a, b) =>
          a < b ? a : b,
        );
        const range = { start: end - spare, end };
        if (start < range.start) ranges.push({ start, end: range.start });
        owned.get(to)!.push(range);
        moves.push({ from, to, range });
        lacks -= spare;
      }
    }
  }
  for (const from of emptied)
    for (const { start, end } of owned.get(from)!)
      moves.push({ from, to: shards.at(-1)!, range: { start, end } });
  return moves;
}

/** Gives the second half of what a shard has to another. */
export function movesToSplit(map: ShardMap, from: number, to: number): readonly RangeMove[] {
  const ranges = map.rangesOf(from);
  let left = sizeOf(ranges) / 2n;
  const moves: RangeMove[] = [];
  for (const { start, end } of [...ranges].reverse()) {
    if (left === 0n) break;
    const size = end - start < left ? end - start : left;
    moves.push({ from, to, range: { start: end - size, end } });
    left -= size;
  }
  return moves;
}

/** Gives all that a shard has to another. */
export function movesToMerge(map: ShardMap, from: number, to: number): readonly RangeMove[] {
  return map.rangesOf(from).map(({ start, end }) => ({ from, to, range: { start, end } }));
}

/** The tokens of `range` that `from` has, to `to`. */
export function movesOfRange(map: ShardMap, { from, to, range }: RangeMove): readonly RangeMove[] {
  return map.rangesOf(from).flatMap(({ start, end }) => {
    const piece = {
      start: start > range.start ? start : range.start,
      end: end < range.end ? end : range.end,
    };
    return piece.start < piece.end ? [{ from, to, range: piece }] : [];
  });
}

export function moveRefused(message: string): Error {
  return themisError('MOVE_REFUSED', { message });
}
