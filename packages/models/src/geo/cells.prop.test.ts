import { objectFrom, Prng, type Value } from '@themisdb/base';
import { expect, test } from 'vitest';
import { byEffort, longTest, sampleByEffort } from '@themisdb/testing/effort';
import { runToCompletion, unmetered } from '../contract/meter.ts';
import {
  numberAt,
  numbersOf,
  positionOf,
  rangesAround,
  rangesTouching,
  type NumberRange,
} from './cells.ts';
import { tryShape, type GeoShape } from './geo-shape.ts';
import { centroidDistance, distance } from './measure.ts';
import { intersects } from './relate.ts';
import { s2 } from './s2.ts';
import { angle, earthRadius } from './vector.ts';

/** Every location near a point, or touching a shape, lies in the index ranges that the search reads. */
test.each(sampleByEffort([1, 2, 3], 1))('no place is missed (seed %i)', longTest, (seed) => {
  const prng = new Prng(seed);
  const shapes = Array.from({ length: 150 }, () => {
    const shape = randomShape(prng);
    return { shape, numbers: runToCompletion(numbersOf(shape, unmetered)) };
  });
  let found = 0;
  for (let i = 0; i < byEffort(8, 40); i++) {
    const target = randomShape(prng);
    const metres = 10 ** (1 + prng.float() * 6.3);
    const around = rangesAround(target.centroid, metres);
    const touching = runToCompletion(rangesTouching(target, 0, unmetered));
    const near = runToCompletion(rangesTouching(target, metres, unmetered));
    for (const { shape, numbers } of shapes) {
      if (centroidDistance(shape, target) <= metres) {
        found++;
        expect(isIn(numbers, around)).toBe(true);
      }
      if (runToCompletion(distance(shape, target, 'sphere', unmetered)) <= metres)
        expect(isIn(numbers, near)).toBe(true);
      if (runToCompletion(intersects(shape, target, unmetered))) {
        found++;
        expect(isIn(numbers, touching)).toBe(true);
      }
    }
  }
  expect(found).toBeGreaterThan(byEffort(10, 50));
});

test('the rim of a circle is within its ranges, anywhere on earth', () => {
  const prng = new Prng(4);
  for (let i = 0; i < 1500; i++) {
    const [x, y, size] = [
      prng.float() * 350 - 175,
      prng.float() * 170 - 85,
      10 ** (1 - 7 * prng.float()),
    ];
    const centre = tryShape([x, y])!;
    const rim = tryShape([x + size * (prng.float() - 0.5), y + size * (prng.float() - 0.5)])!;
    expect(
      isIn(
        runToCompletion(numbersOf(rim, unmetered)),
        rangesAround(centre.centroid, centroidDistance(centre, rim)),
      ),
    ).toBe(true);
  }
});

test('the corners of a polygon are within its ranges', () => {
  const prng = new Prng(6);
  for (const shape of Array.from({ length: 300 }, () => randomShape(prng)))
    for (const { outer } of shape.polygons) {
      const ranges = runToCompletion(rangesTouching(shape, 0, unmetered));
      expect(outer.vertices.filter((corner) => !isIn([numberAt(corner)], ranges))).toEqual([]);
    }
});

test('positions of cells, areas and insides of rings are those of S2', () => {
  const prng = new Prng(5);
  const arctic = [0, 120, -120, 0].map((longitude) => [longitude, 70]);
  const caps = [arctic, arctic.toReversed()].map((ring) =>
    tryShape(objectFrom({ type: 'Polygon', coordinates: [ring] }))!,
  );
  for (const shape of [...caps, ...Array.from({ length: 400 }, () => randomShape(prng))]) {
    const centre = shape.centroid;
    expect(angle(centre, positionOf(numberAt(centre))) * earthRadius).toBeLessThan(0.5);
    for (const { outer } of shape.polygons) {
      const loop = new s2.Loop(outer.vertices.slice(1).map((each) => s2.Point.fromCoords(...each)));
      expect(outer.area / loop.area()).toBeCloseTo(1, 6);
      expect(outer.enclosesOrigin).toBe(loop.originInside);
      const { x, y, z } = loop.centroid().vector;
      expect(angle(centre, [x, y, z]) * earthRadius).toBeLessThan(0.5);
    }
  }
});

function isIn(numbers: readonly number[], ranges: readonly NumberRange[]): boolean {
  return numbers.some((number) => ranges.some(({ from, to }) => from <= number && number <= to));
}

function randomShape(prng: Prng): GeoShape {
  // Half of the shapes are clustered near the antimeridian.
  const isNear = prng.below(2) === 0;
  const longitude = isNear ? 179 + prng.float() * 2 : prng.float() * 360 - 180;
  const latitude = isNear ? 50 + prng.float() * 2 : Math.asin(prng.float() * 2 - 1) * 57.29;
  const at = (x: number, y: number): Value => [
    ((longitude + x + 540) % 360) - 180,
    Math.max(-90, Math.min(90, latitude + y)),
  ];
  const size = prng.float() * prng.pick([0.01, 1, 20]);
  const corner = (x: number, y: number): Value => at(x * size, y * size);
  const coordinates: Record<string, Value> = {
    Point: at(0, 0),
    MultiPoint: [corner(0, 0), corner(1, 0), corner(0, 1)],
    LineString: [corner(0, 0), corner(1, 1)],
    Polygon: [[corner(0, 0), corner(1, 0), corner(1, 1), corner(0, 1), corner(0, 0)]],
    MultiLineString: [Array.from({ length: 210 }, (_, i) => corner(Math.cos(i / 40), i / 200))],
  };
  const type = prng.pick(Object.keys(coordinates));
  return tryShape(objectFrom({ type, coordinates: coordinates[type]! })) ?? randomShape(prng);
}
