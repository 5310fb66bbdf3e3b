import {
  rangesOfHome,
  tokensPerBlock,
  wholeHome,
  shardName,
  sizeOf,
  tokensEnd,
  type ShardMap,
  type TokenRange,
  valueBoundary,
} from '@themisdb/sharding';
import type { RangeMove } from '@themisdb/coordinator';
import { moveRefused } from '../state/errors.ts';
import type { ClusterState } from '../state/cluster-state.ts';
import { isSameRule } from '../state/placement-rule.ts';

/** An imbalance smaller than the ring size divided by this number is not worth a move. */
const negligible = 10_000n;
/** The system collections occupy the ring tokens below this one. */
export const systemRangeEnd: bigint = 2n ** 32n;
/** Shard 1 keeps the tokens below this one, which include the home of the whole tables. */
const wholeRangeEnd = rangesOfHome(wholeHome)[0]!.start + tokensPerBlock;

/**
 * A resharding requested by an operator or suggested by the load. A split without `to` targets an empty
 * or new shard.
 */
export type Resharding =
  | { readonly type: 'rebalance' }
  | {
      readonly type: 'split' | 'merge';
      readonly from: number;
      readonly to: number | undefined;
      readonly isWhole?: boolean;
    }
  // Without `from`, the range moves from wherever it is.
  | ({ readonly type: 'move'; readonly from: number | undefined } & Omit<RangeMove, 'from'>);

export interface Ownership {
  readonly map: ShardMap;
  /** The number of shards, including empty ones. */
  readonly shards: number;
  /**
   * Whether shard 1 should own no part of the hash ring. Shard 1 is replicated to every node, so it must stay
   * empty if some nodes are not meant to store user data.
   */
  readonly sparesFirst: boolean;
  readonly shardRules?: ClusterState['shardRules'];
}

/** Returns the range moves that implement a resharding. @throws MOVE_REFUSED if the request is invalid. */
export function movesFor(
  wanted: Resharding,
  { map, shards, sparesFirst, shardRules = {} }: Ownership,
): readonly RangeMove[] {
  const all = Array.from({ length: shards }, (_, n) => n + 1);
  if (wanted.type === 'rebalance') {
    const ordinary = all.filter((id) => shardRules[id] === undefined);
    const evenOver = (ids: readonly number[]): readonly RangeMove[] =>
      movesToEven(map, ids).filter((move) => ordinary.includes(move.from));
    const ofFirst = map.rangesOf(1);
    // An automatic split has reduced shard 1 to the system range and the whole tables, because every node stores that shard.
    if (!sparesFirst && ofFirst.length === 1 && ofFirst[0]!.end <= wholeRangeEnd)
      return evenOver(ordinary.slice(1)).filter((move) => move.from !== 1);
    return evenOver(sparesFirst && ordinary.length > 1 ? ordinary.slice(1) : ordinary);
  }
  if (wanted.from === undefined) {
    const owners = ownersOfRange(map, wanted);
    if (owners.length === 0) throw moveRefused(`the data is on ${shardName(wanted.to!)} already`);
    return owners.flatMap((from) =>
      movesFor({ ...wanted, from }, { map, shards, sparesFirst, shardRules }),
    );
  }
  const {
    from,
    to = all
      .slice(1)
      .find(
        (id) =>
          !map.shards.includes(id) && id !== from && isSameRule(shardRules[id], shardRules[from]),
      ) ?? shards + 1,
  } = wanted;
  for (const shard of [from, wanted.to ?? from])
    if (!all.includes(shard))
      throw moveRefused(
        `there is no shard ${shard}; there are 1 to ${shards}, and themisdb add-shard adds one`,
      );
  if (from === to) throw moveRefused(`shard ${from} cannot give a range to itself`);
  const moves =
    wanted.type === 'move'
      ? movesOfRange(map, { ...wanted, from })
      : wanted.isWhole === true
        ? movesOfRange(map, {
            from,
            to,
            range: { start: sparesFirst ? systemRangeEnd : wholeRangeEnd, end: tokensEnd },
          })
        : (wanted.type === 'split' ? movesToSplit : movesToMerge)(map, from, to);
  const owned = sizeOf(map.rangesOf(from));
  const isHalving = wanted.type === 'split' && wanted.isWhole !== true && owned > 0n;
  if (isHalving && [0n, owned].includes(sizeOf(moves.map(({ range }) => range))))
    throw moveRefused(
      `${shardName(from)} owns the tokens of only one key or shard key value, so a split would not spread its data; to divide a shard key value, use themisdb rebalance --token-range`,
    );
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

function ownersOfRange(map: ShardMap, wanted: Resharding): number[] {
  if (wanted.type !== 'move') return [];
  return map.shards.filter(
    (from) => from !== wanted.to && movesOfRange(map, { ...wanted, from }).length > 0,
  );
}

/**
 * Returns the moves that divide the hash ring evenly among `shards` and empty all other shards. A shard that
 * owns too much gives up the end of its ranges.
 */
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
        const range = lastPart({ start, end }, spare);
        if (start < range.start) ranges.push({ start, end: range.start });
        owned.get(to)!.push(range);
        moves.push({ from, to, range });
        lacks -= end - range.start;
      }
    }
  }
  for (const from of emptied)
    for (const { start, end } of owned.get(from)!)
      moves.push({ from, to: shards.at(-1)!, range: { start, end } });
  return moves;
}

/** Moves the second half of a shard's ring tokens to another shard. */
export function movesToSplit(map: ShardMap, from: number, to: number): readonly RangeMove[] {
  const ranges = map.rangesOf(from);
  let left = sizeOf(ranges) / 2n;
  const moves: RangeMove[] = [];
  for (const { start, end } of [...ranges].reverse()) {
    if (left <= 0n) break;
    const range = lastPart({ start, end }, left);
    moves.push({ from, to, range });
    left -= end - range.start;
  }
  return moves;
}

/**
 * Returns the last `size` ring tokens of a range. The result is extended if necessary, so that entities with
 * the same shard key value are not separated.
 */
function lastPart({ start, end }: TokenRange, size: bigint): TokenRange {
  const cut = valueBoundary(end - size);
  return { start: cut > start ? cut : start, end };
}

/** Moves all of a shard's ring tokens to another shard. */
export function movesToMerge(map: ShardMap, from: number, to: number): readonly RangeMove[] {
  return map.rangesOf(from).map(({ start, end }) => ({ from, to, range: { start, end } }));
}

/** Returns moves for the parts of `range` that `from` currently owns. */
export function movesOfRange(map: ShardMap, { from, to, range }: RangeMove): readonly RangeMove[] {
  return map.rangesOf(from).flatMap(({ start, end }) => {
    const piece = {
      start: start > range.start ? start : range.start,
      end: end < range.end ? end : range.end,
    };
    return piece.start < piece.end ? [{ from, to, range: piece }] : [];
  });
}
