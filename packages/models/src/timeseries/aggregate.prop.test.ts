import { Prng, runToCompletion, unmetered } from '@themisdb/base';
import {
  addPoints,
  emptyTotals,
  positionOf,
  counterIncrease,
  type Points,
  type PointTotals,
} from '@themisdb/storage';
import { expect, test } from 'vitest';
import { SeriesAggregate, type AggregateRequest } from './aggregate.ts';
import type { SeriesFunction } from './functions.ts';

// Compares aggregates of random series with a naive implementation. Counters are covered by the tests
// of `/ts/aggregate`.

const minute = 60_000;
const start = Date.UTC(2026, 0, 5);
const functions = ['avg', 'sum', 'count', 'min', 'max', 'first', 'last', 'p75'] as const;

type Series = readonly (readonly [time: number, value: number])[];

function aggregate(series: readonly Series[], request: Partial<AggregateRequest>) {
  const size = { millis: 5 * minute };
  const range = { from: undefined, to: undefined, bucketsMax: 1e6 };
  const all = new SeriesAggregate({ size, functions, fill: 'none', ...range, ...request });
  for (const points of series) {
    all.beginSeries();
    // Add the points in two batches, as if they came from two chunks.
    const half = points.length >> 1;
    for (const piece of [points.slice(0, half), points.slice(half)]) all.add(columnsOf(piece));
    all.endSeries();
  }
  return runToCompletion(all.result(unmetered));
}

function columnsOf(points: Series): Points {
  return {
    times: Float64Array.from(points, ([time]) => time),
    values: Float64Array.from(points, ([, value]) => value),
  };
}

function randomSeries(prng: Prng): Series {
  let time = start;
  return Array.from({ length: 20 + prng.below(50) }, () => {
    time += 1000 + prng.below(4 * minute);
    return [time, prng.below(1000) / 10] as const;
  });
}

test.each([1, 2, 3, 4])('buckets of several series are right, seed %i', (seed) => {
  const prng = new Prng(seed);
  const series = Array.from({ length: 1 + prng.below(3) }, () => randomSeries(prng));
  const { times, columns } = aggregate(series, {});
  const wanted = [...new Set(series.flat().map(([time]) => bucketOf(time)))].sort((a, b) => a - b);
  expect(times).toEqual(wanted);
  times.forEach((time, i) => {
    const points = series.flat().filter((point) => bucketOf(point[0]) === time);
    const values = points.map(([, value]) => value);
    const sorted = values.toSorted((a, b) => a - b);
    const sum = values.reduce((a, b) => a + b, 0);
    const place = (sorted.length - 1) * 0.75;
    const [low, high] = [sorted[Math.floor(place)]!, sorted[Math.ceil(place)]!];
    const row = Object.fromEntries(functions.map((name) => [name, columns[name]![i]]));
    expect(row).toMatchObject({
      sum: expect.closeTo(sum, 8),
      avg: expect.closeTo(sum / values.length, 8),
      count: values.length,
      min: sorted[0],
      max: sorted.at(-1),
      p75: expect.closeTo(low + (high - low) * (place % 1), 8),
    });
    const ends = points.toSorted(([a], [b]) => a - b);
    if (series.length === 1)
      expect([row['first'], row['last']]).toEqual([ends[0]![1], ends.at(-1)![1]]);
  });
});

function bucketOf(time: number): number {
  return Math.floor(time / (5 * minute)) * 5 * minute;
}

test.each([1, 2, 3])('precomputed totals give the same buckets, seed %i', (seed) => {
  const prng = new Prng(seed);
  const series = Array.from({ length: 2 }, () =>
    randomSeries(prng).map(([time, value]) => [time, Math.round(value)] as const),
  );
  const wanted = [
    'avg',
    'sum',
    'count',
    'min',
    'max',
    'first',
    'last',
    'increase',
    'rate',
  ] as const;
  const request = { functions: wanted, fill: 'null', bucketsMax: 1e6 } as const;
  for (const size of [undefined, { millis: 5 * minute }, { months: 1 }]) {
    const range = { size, from: start, to: start + 200 * minute };
    const all = new SeriesAggregate({ ...request, ...range });
    for (const points of series) {
      all.beginSeries({ time: start - minute, value: 3 });
      const parts = addedUp(columnsOf(points), 5 * minute);
      expect(parts.every((part) => all.suffices(part))).toBe(true);
      all.add(parts.slice(0, 4));
      all.add(
        columnsOf(points.slice(parts.slice(0, 4).reduce((sum, { count }) => sum + count, 0))),
      );
      all.endSeries();
    }
    const plain = new SeriesAggregate({ ...request, ...range });
    for (const points of series) {
      plain.beginSeries({ time: start - minute, value: 3 });
      plain.add(columnsOf(points));
      plain.endSeries();
    }
    expect(runToCompletion(all.result(unmetered))).toEqual(
      runToCompletion(plain.result(unmetered)),
    );
  }
});

function addedUp(points: Points, length: number): PointTotals[] {
  const parts: PointTotals[] = [];
  for (let from = 0; from < points.times.length;) {
    const to = positionOf(points, (Math.floor(points.times[from]! / length) + 1) * length);
    const part = emptyTotals();
    addPoints(part, points, from, to);
    part.increase = counterIncrease(points.values, [from, to], undefined);
    parts.push(part);
    from = to;
  }
  return parts;
}

test('totals do not suffice for percentiles, spreads, smaller buckets and rises of fractions', () => {
  const request = { fill: 'none', from: undefined, to: undefined, bucketsMax: 10 } as const;
  const totals = {
    ...emptyTotals(),
    count: 2,
    min: 0,
    max: 1,
    firstTime: start,
    lastTime: start + 10 * minute,
  };
  const suffices = (name: SeriesFunction, minutes: number, increase = 1): boolean =>
    new SeriesAggregate({
      ...request,
      functions: [name],
      size: { millis: minutes * minute },
    }).suffices({ ...totals, increase });
  expect(suffices('avg', 15, NaN)).toBe(true);
  expect(suffices('avg', 10)).toBe(false);
  expect(suffices('rate', 15)).toBe(true);
  expect(suffices('rate', 15, NaN)).toBe(false);
  expect(suffices('p99', 15)).toBe(false);
  expect(suffices('stddev', 15)).toBe(false);
});

test('decimals are summed without accumulating rounding errors', () => {
  const points: Series = Array.from({ length: 10 }, (_, i) => [start + i, 0.1]);
  expect(aggregate([points], { functions: ['sum', 'avg'] }).columns).toEqual({
    sum: [1],
    avg: [0.1],
  });
});

test('linear fill interpolates gaps and does not extrapolate', () => {
  const points: Series = [
    [start + 5 * minute, 10],
    [start + 20 * minute, 40],
  ];
  const range = { from: start, to: start + 30 * minute };
  const { columns } = aggregate([points], { functions: ['avg'], fill: 'linear', ...range });
  expect(columns['avg']).toEqual([null, 10, 20, 30, 40, null]);
});
