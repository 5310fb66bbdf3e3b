import { objectFrom, Prng, type Value, runToCompletion, unmetered } from '@themisdb/base';
import { longTest } from '@themisdb/testing/effort';
import { expect, test } from 'vitest';
import { shapeOf, type GeoShape } from './geo-shape.ts';
import { contains, intersects, isInside } from './relate.ts';
import { dot, fromDegrees, cross, type Vector } from './vector.ts';

const shape = (type: string, coordinates: Value): GeoShape =>
  shapeOf(objectFrom({ type, coordinates }));
const positions = (text: string): Value =>
  text.split(', ').map((pair) => pair.split(' ').map(Number));
const line = (text: string): GeoShape => shape('LineString', positions(text));
const polygon = (...rings: readonly string[]): GeoShape => shape('Polygon', rings.map(positions));

/** Returns a star-shaped ring whose vertices are at distance `radius()` from the centre. */
function star(count: number, radius: () => number, [x, y] = [0, 0]): Value[] {
  const ring = Array.from({ length: count }, (_, i) => {
    const [turn, far] = [(2 * Math.PI * i) / count, radius()];
    return [((x + far * Math.cos(turn) + 540) % 360) - 180, y + far * Math.sin(turn)];
  });
  return [...ring, ring[0]!];
}

test.each([
  ['the last point of a line', line('0 0, 1 1'), shapeOf([1, 1])],
  ['lines that end in one point', line('0 0, 1 1'), line('2 0, 1 1')],
  ['lines of 10 cm that cross', line('7 50, 7.000001 50.000001'), line('7 50.000001, 7.000001 50')],
])('%s: they intersect', (_, a, b) => {
  expect(runToCompletion(intersects(a, b, unmetered))).toBe(true);
});

const hole = '3 3, 6 3, 6 6, 3 6, 3 3';

test.each([
  ['its own hole', polygon('0 0, 9 0, 9 9, 0 9, 0 0', hole), polygon(hole)],
  ['a line over a bay', polygon('0 0, 1 0, 1 1, 2 0, 9 0, 0 9, 0 0'), line('0 0, 9 0')],
  ['a line that leaves at a corner', polygon('0 -1, 5 0, 0 1, 0 -1'), line('1 0, 6 0')],
])('a polygon does not contain %s', (_, a, b) => {
  expect(runToCompletion(contains(a, b, unmetered))).toBe(false);
});

/** Sums up the angles under which the edges of a ring appear from a point. */
function turnsAround(point: Vector, vertices: readonly Vector[]): number {
  const ways = vertices.map((vertex) => cross(point, vertex));
  const angles = ways
    .slice(1)
    .map((way, i) => Math.atan2(dot(point, cross(ways[i]!, way)), dot(ways[i]!, way)));
  return Math.round(angles.reduce((sum, each) => sum + each) / (2 * Math.PI));
}

test('points are inside if the ring winds around them', () => {
  const prng = new Prng(1);
  for (let round = 0; round < 30; round++) {
    const [x, y, size] = [prng.pick([0, 77, 180]), prng.between(-70, 70), prng.pick([1e-4, 1])];
    const ring = star(prng.between(5, 60), () => size * (0.3 + prng.float()), [x, y]);
    const area = shape('Polygon', [round % 2 === 0 ? ring : ring.toReversed()]);
    const vertices = (ring as [number, number][]).map((each) => fromDegrees(...each));
    for (let i = 0; i < 50; i++) {
      const point = fromDegrees(
        x + size * (2 * prng.float() - 1),
        y + size * (2 * prng.float() - 1),
      );
      const expected = turnsAround(point, vertices) !== 0;
      expect(isInside(area, point, unmetered)).toBe(expected);
    }
  }
});

test('long borders are not compared edge by edge', longTest, () => {
  const count = 3000;
  const [outer, inner] = [1, 0.99].map((radius) => shape('Polygon', [star(count, () => radius)]));
  let units = 0;
  expect(
    runToCompletion(
      contains(outer!, inner!, { ...unmetered, work: (more) => (units += more) < 0 }),
    ),
  ).toBe(true);
  expect(units).toBeLessThan(count * 300);
});

test('a long ring that crosses itself is refused, and so is one that is too long', () => {
  expect(() =>
    shape('Polygon', [
      star(3000, () => 1)
        .with(2000, [30, 30])
        .with(2001, [30, 20]),
    ]),
  ).toThrow('cross itself');
  expect(() => shape('Polygon', [star(100_000, () => 1)])).toThrow('100000 positions');
});

test.each([
  ['a figure of eight through a vertex', ['0 0, 1 1, 3 3, 3 0, 1 1, 0 2, 0 0'], 'cross itself'],
  ['a ring that is drawn twice', ['0 0, 1 0, 1 1, 0 0, 1 0, 1 1, 0 0'], 'no area'],
  ['a ring along the equator and back', ['0 0, 1 0, 2 0, 0 0'], 'no area'],
  ['a hole beside its polygon', ['0 0, 2 0, 2 2, 0 2, 0 0', hole], 'need a MultiPolygon'],
  ['a hole that sticks out', ['0 0, 5 0, 5 9, 0 9, 0 0', hole], 'inside the outer ring'],
  ['holes that overlap', ['0 0, 9 0, 9 9, 0 9, 0 0', hole, '4 4, 8 4, 8 8, 4 4'], 'overlap'],
  ['an edge between antipodes', ['0 0, 180 0, 90 50, 0 0'], 'opposite points'],
  ['the box of the world', ['-180 -90, 180 -90, 180 90, -180 90, -180 -90'], 'ST_MAKEENVELOPE'],
  ['the box of a wide map', ['-170 -60, -170 70, 170 70, 170 -60, -170 -60'], 'ST_MAKEENVELOPE'],
])('%s is refused', (_, rings, message) => {
  expect(() => polygon(...rings)).toThrow(message);
});

test('a ring around most of the map encloses that, in either direction', () => {
  const south = Array.from({ length: 37 }, (_, i) => [10 * i - 180, -80]);
  const ring = [...south, ...south.map(([x]) => [-x!, 80]), south[0]!];
  for (const each of [ring, ring.toReversed()]) {
    const isIn = (y: number): boolean =>
      isInside(shape('Polygon', [each]), fromDegrees(13, y), unmetered);
    expect([-89, 0, 52, 89].map(isIn)).toEqual([false, true, true, false]);
  }
});

test('a ring that runs along itself is refused before it takes quadratic time', () => {
  const ring = Array.from({ length: 2001 }, (_, i) => [i % 2, i % 2]);
  expect(() => shape('Polygon', [ring])).toThrow('lie on each other');
});
