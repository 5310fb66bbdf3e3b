import { Prng } from '@themisdb/base';
import { longTest, seedsByEffort } from '@themisdb/testing/effort';
import { describe, expect, test } from 'vitest';
import {
  equalArcs,
  ShardMap,
  tokensEnd,
  type OwnedRange,
  tokensPerBlock,
  valueBoundary,
} from './shard-map.ts';

const last = tokensEnd - 1n;

function randomToken(random: Prng): bigint {
  return random.chance(0.1)
    ? random.pick([0n, 1n, last, last - 1n, 2n ** 63n, 2n ** 32n])
    : (BigInt(random.u32()) << 32n) | BigInt(random.u32());
}

function randomMap(random: Prng): ShardMap {
  const cuts = new Set([0n]);
  for (let n = random.below(20); n > 0; n--) cuts.add(randomToken(random));
  const starts = [...cuts].sort((a, b) => (a < b ? -1 : 1));
  const ranges = starts.map((start, n) => ({
    start,
    end: starts[n + 1] ?? tokensEnd,
    shard: random.between(1, 5),
    epoch: random.between(1, 2 ** 40),
  }));
  return new ShardMap(ranges, random.between(1, 2 ** 40));
}

describe.each(seedsByEffort(1, 2, 3))('random maps, seed %i', (seed) => {
  test('look-up finds what a walk through all ranges finds, also at their edges', longTest, () => {
    const random = new Prng(seed);
    for (let round = 0; round < 100; round++) {
      const map = randomMap(random);
      const edges = map.ranges.flatMap(({ start, end }) => [start, end - 1n]);
      for (const token of [...edges, ...Array.from({ length: 20 }, () => randomToken(random))]) {
        const expected = map.ranges.find(({ start, end }) => start <= token && token < end);
        expect(map.rangeOf(token)).toBe(expected);
        expect(map.rangesOf(map.shardOf(token))).toContain(expected);
      }
    }
  });

  test('a map that misses a range, or has one twice, is refused', () => {
    const random = new Prng(seed);
    for (let round = 0; round < 100; round++) {
      const { ranges } = randomMap(random);
      const at = random.below(ranges.length);
      expect(() => new ShardMap(ranges.toSpliced(at, 1))).toThrow(/gap/);
      expect(() => new ShardMap(ranges.toSpliced(at, 0, ranges[at]!))).toThrow(/overlap/);
    }
  });
});

test.each([1, 2, 3, 4, 5, 7, 8, 12, 1000])('%i equal arcs cover the ring once', (count) => {
  const { ranges, shards } = equalArcs(count);
  expect(shards).toEqual(Array.from({ length: count }, (_, n) => n + 1));
  const sizes = ranges.map(({ start, end }) => end - start);
  const fair = valueBoundary(tokensEnd / BigInt(count));
  for (const size of sizes) expect([fair, fair + tokensPerBlock]).toContain(size);
});

const half = 2n ** 63n;
const range = (start: bigint, end: bigint, shard = 1): OwnedRange => ({
  start,
  end,
  shard,
  epoch: 1,
});

test.each([
  ['no range at all', [], 'no shard owns 0x0000000000000000 to 0xffffffffffffffff'],
  ['a gap', [range(0n, 5n), range(half, tokensEnd)], 'owns 0x0000000000000005 to 0x7ffff'],
  ['an overlap', [range(0n, half), range(5n, tokensEnd, 2)], 'shard 2 is not the only owner'],
  ['a reversed range', [range(half, 0n)], 'is reversed'],
  ['tokens of more than 64 bits', [range(0n, tokensEnd + 1n)], 'past all tokens'],
  ['shard 0', [range(0n, tokensEnd, 0)], 'ids start at 1'],
])('%s is refused, and the message says where', (_name, ranges, message) => {
  expect(() => new ShardMap(ranges)).toThrow(
    expect.objectContaining({ code: 'DATA_CORRUPT', message: expect.stringContaining(message) }),
  );
});
