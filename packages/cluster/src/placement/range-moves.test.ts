import { equalArcs, sizeOf, tokensEnd, ShardMap, tokensPerBlock } from '@themisdb/sharding';
import { expect, test } from 'vitest';
import { movesFor, movesToEven, movesToMerge, movesToSplit } from './range-moves.ts';

/** The share of tokens that each shard owns after the moves. */
function sharesAfter(
  map: ShardMap,
  moves: ReturnType<typeof movesToEven>,
  shards: readonly number[],
): number[] {
  const sizes = new Map(shards.map((shard) => [shard, sizeOf(map.rangesOf(shard))]));
  for (const { from, to, range } of moves) {
    sizes.set(from, sizes.get(from)! - sizeOf([range]));
    sizes.set(to, sizes.get(to)! + sizeOf([range]));
  }
  return shards.map((shard) => Number((sizes.get(shard)! * 1000n) / tokensEnd) / 1000);
}

test('new shards get their share from those that have more', () => {
  const shards = [1, 2, 3, 4];
  const fromOne = movesToEven(equalArcs(1), shards);
  expect(fromOne.map(({ from, to }) => [from, to])).toEqual([
    [1, 2],
    [1, 3],
    [1, 4],
  ]);
  for (const share of sharesAfter(equalArcs(1), fromOne, shards)) expect(share).toBeCloseTo(0.25);
  const more = [...shards, 5, 6];
  for (const share of sharesAfter(equalArcs(4), movesToEven(equalArcs(4), more), more))
    expect(share).toBeCloseTo(1 / 6, 2);
});

test('shards that have about as many stay as they are', () => {
  expect(movesToEven(equalArcs(5), [1, 2, 3, 4, 5])).toEqual([]);
});

test('a shard is halved, or gives all away', () => {
  const map = equalArcs(2);
  expect(sharesAfter(map, movesToSplit(map, 1, 2), [1, 2])).toEqual([0.25, 0.75]);
  expect(sharesAfter(map, movesToMerge(map, 1, 2), [1, 2])).toEqual([0, 1]);
});

const twoOfThree = { map: equalArcs(2), shards: 3, sparesFirst: false };

test('a split goes to an empty shard, or else to a new one', () => {
  const split = { type: 'split', from: 2, to: undefined } as const;
  expect(movesFor(split, twoOfThree)).toMatchObject([{ to: 3 }]);
  expect(movesFor(split, { ...twoOfThree, map: equalArcs(3) })).toMatchObject([{ to: 4 }]);
});

test('a first shard that is spared keeps no single token', () => {
  const map = equalArcs(4);
  const moves = movesFor({ type: 'rebalance' }, { map, shards: 4, sparesFirst: true });
  expect(sizeOf(moves.map(({ range }) => range))).toBe(sizeOf(map.rangesOf(1)));
  expect(new Set(moves.map(({ from }) => from))).toEqual(new Set([1]));
});

test.each([
  [{ type: 'merge', from: 1, to: 9 }, 'there is no shard 9'],
  [{ type: 'merge', from: 2, to: 2 }, 'to itself'],
  [{ type: 'split', from: 3, to: 1 }, 'shard-003 owns no tokens'],
  [{ type: 'move', from: 2, to: 1, range: { start: 0n, end: 9n } }, 'belongs to shard-001 already'],
] as const)('a senseless move is refused: %#', (wanted, why) => {
  expect(() => movesFor(wanted, twoOfThree)).toThrow(why);
});

test('rebalancing and splitting divide no value of a shard key', () => {
  const map = equalArcs(3);
  const moves = [...movesToEven(map, [1, 2, 3, 4, 5, 6, 7]), ...movesToSplit(map, 1, 4)];
  expect(moves.length).toBeGreaterThan(4);
  for (const { range } of moves)
    expect([range.start % tokensPerBlock, range.end % tokensPerBlock]).toEqual([0n, 0n]);
});

test('a rebalance gives nothing to a first shard that has only the system range, and leaves that range there', () => {
  const map = new ShardMap([
    { start: 0n, end: tokensPerBlock, shard: 1, epoch: 1 },
    { start: tokensPerBlock, end: tokensEnd, shard: 2, epoch: 1 },
  ]);
  const moves = movesFor({ type: 'rebalance' }, { map, shards: 3, sparesFirst: false });
  expect(moves.map(({ from, to }) => [from, to])).toEqual([[2, 3]]);
  expect(sharesAfter(map, moves, [1, 2, 3])[2]).toBeCloseTo(0.5);
});
