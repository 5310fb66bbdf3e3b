import { expect, test } from 'vitest';
import { flatten } from './flatten.ts';

test('similar vectors are projected close together, and different ones far apart', () => {
  const around = (center: readonly number[]): number[][] =>
    [0, 0.1, 0.2].map((by) => center.map((value, i) => value + (i % 2 === 0 ? by : -by)));
  const [a, b] = [around([9, 0, 0, 1]), around([0, 9, 5, 1])];
  const points = flatten([...a, ...b], { isByAngle: false });
  const apart = (i: number, j: number): number =>
    Math.hypot(points[i]!.x - points[j]!.x, points[i]!.y - points[j]!.y);
  expect(apart(0, 2)).toBeLessThan(1);
  expect(apart(0, 3)).toBeGreaterThan(8);
  expect(flatten([...a, ...b], { isByAngle: false })).toEqual(points);
});

test('handles no vectors, one vector and identical vectors', () => {
  expect(flatten([], { isByAngle: true })).toEqual([]);
  for (const vectors of [
    [[0, 0]],
    [
      [1, 2],
      [1, 2],
    ],
  ])
    for (const { x, y } of flatten(vectors, { isByAngle: true })) expect(x + y).toBeCloseTo(0);
});
