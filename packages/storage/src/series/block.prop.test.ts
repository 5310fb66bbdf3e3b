import { describe, expect, test } from 'vitest';
import { Prng } from '@themisdb/base';
import { byEffort, seedsByEffort } from '@themisdb/testing/effort';
import type { Points } from '../contract/series.ts';
import { decodeBlock, encodeBlock, encodeChunk, pointsIn, summaryOf } from './block.ts';
import { merge, present } from './points.ts';

function points(times: readonly number[], values: readonly number[]): Points {
  return { times: Float64Array.from(times), values: Float64Array.from(values) };
}

/** Encodes and decodes the points, and returns the encoded bytes per point. */
function bytesAPoint(given: Points): number {
  const block = encodeBlock(given);
  expect(decodeBlock(block)).toEqual(given);
  expect(pointsIn(block)).toBe(given.times.length);
  return block.length / given.times.length;
}

const start = Date.UTC(2026, 11, 1);

function regular(count: number, value: (i: number) => number): Points {
  return {
    times: Float64Array.from({ length: count }, (_, i) => start + i * 10_000),
    values: Float64Array.from({ length: count }, (_, i) => value(i)),
  };
}

describe.each(seedsByEffort(1, 3, 5))('seed %i', (seed) => {
  test('any points round-trip', () => {
    const prng = new Prng(seed);
    const makers: readonly (() => number)[] = [
      () => prng.below(100),
      () => prng.below(100_000) / 100 - 500,
      () => prng.float() * 10 ** (prng.below(30) - 15),
      () => Math.fround(prng.float() * 100),
      () => (prng.below(2) === 0 ? -1 : 1) * prng.below(2 ** 31) * 2 ** prng.below(20),
      () => [Number.MAX_VALUE, Number.MIN_VALUE, 0, 1e300, -5e-324, 2 ** 53][prng.below(6)]!,
    ];
    for (let round = 0; round < byEffort(50, 300); round++) {
      const count = 1 + prng.below(prng.below(10) === 0 ? 1500 : 70);
      const step = 10 ** prng.below(10);
      const make = makers[prng.below(makers.length)]!;
      const other = makers[prng.below(makers.length)]!;
      let time = (prng.below(2 ** 31) - 2 ** 30) * 1000;
      const times: number[] = [];
      const values: number[] = [];
      for (let i = 0; i < count; i++) {
        time += prng.below(3) === 0 ? 1 + prng.below(step) : step;
        times.push(time);
        values.push((prng.below(50) === 0 ? other : make)());
      }
      bytesAPoint(points(times, values));
    }
  });

  test('merging keeps the later write of a time, and removals take points away', () => {
    const prng = new Prng(seed);
    const model = new Map<number, number>();
    let merged = points([], []);
    for (let round = 0; round < 50; round++) {
      const later = new Map<number, number>();
      for (let i = prng.below(20); i >= 0; i--)
        later.set(prng.below(200), prng.below(4) === 0 ? NaN : prng.below(1000));
      const sorted = [...later].sort(([a], [b]) => a - b);
      for (const [time, value] of sorted) model.set(time, value);
      const times = sorted.map(([time]) => time);
      merged = merge(
        merged,
        points(
          times,
          sorted.map(([, value]) => value),
        ),
      );
    }
    const left = [...model].filter(([, value]) => !Number.isNaN(value)).sort(([a], [b]) => a - b);
    const found = present(merged);
    expect([...found.times].map((time, i) => [time, found.values[i]])).toEqual(left);
  });
});

test('encoded sizes of realistic data', () => {
  const prng = new Prng(7);
  let level = 50;
  const walk = (step: number): number => (level += prng.below(2 * step + 1) - step);
  expect(bytesAPoint(regular(1024, () => 42))).toBeLessThan(0.1);
  expect(bytesAPoint(regular(1024, () => walk(2)))).toBeLessThan(0.6);
  expect(bytesAPoint(regular(1024, () => walk(10) / 10))).toBeLessThan(0.9);
  let counter = 0;
  expect(bytesAPoint(regular(1024, () => (counter += 900 + prng.below(200))))).toBeLessThan(1.3);
  expect(bytesAPoint(regular(1024, () => Math.fround(prng.float())))).toBeLessThan(6);
});

test('a chunk stores its totals with little overhead', () => {
  const prng = new Prng(8);
  let level = 500;
  const gauge = regular(1024, () => (level += prng.below(21) - 10) / 10);
  const chunk = encodeChunk(gauge);
  expect(decodeBlock(chunk)).toEqual(gauge);
  expect(chunk.length - encodeBlock(gauge).length).toBeLessThan(150);
  const hours = summaryOf(chunk)!;
  expect(hours.map(({ count }) => count)).toEqual([360, 360, 304]);
  const values = [...gauge.values.subarray(360, 720)];
  expect(hours[1]).toMatchObject({
    min: Math.min(...values),
    max: Math.max(...values),
    firstTime: start + 3_600_000,
    first: values[0],
    lastTime: start + 7_190_000,
    last: values[359],
    sum: expect.closeTo(values.reduce((a, b) => a + b)),
  });

  let requests = 0;
  const counter = regular(1024, (i) => (i === 500 ? (requests = 7) : (requests += 3)));
  const rises = summaryOf(encodeChunk(counter))!.map(({ increase }) => increase);
  expect(rises).toEqual([3 * 359, 3 * 358 + 7, 3 * 303]);
  expect(summaryOf(encodeChunk(regular(1024, () => Number.MAX_VALUE)))).toBeUndefined();
});

test.each([
  ['block', encodeBlock],
  ['chunk', encodeChunk],
])('a corrupt %s is detected', (_, encode) => {
  const block = encode(regular(1000, (i) => i / 3));
  for (let at = 0; at < block.length; at += 7) {
    const damaged = block.slice();
    damaged[at]! ^= 0x10;
    expect(() => decodeBlock(damaged)).toThrow(/failed its checksum/);
  }
  expect(() => decodeBlock(block.subarray(0, 3))).toThrow(/failed its checksum/);
});
