import { objectFrom, Prng, type Value, runToCompletion, unmetered } from '@themisdb/base';
import { parseAttributePath, type IndexInfo } from '@themisdb/catalog';
import {
  scoreOf,
  type SegmentIndex,
  type SlotHit,
  type SlotSet,
  type StoredRecord,
} from '@themisdb/storage';
import { byEffort, longTest, sampleByEffort } from '@themisdb/testing/effort';
import { expect, test, vi } from 'vitest';
import { writeSegment } from '../testing/segments.ts';
import { geoSegments } from './geo-segments.ts';
import { shapeOf, tryShapeInSteps, type GeoShape } from './geo-shape.ts';
import { centroidDistance, distance } from './measure.ts';
import { intersects } from './relate.ts';

const info = { fields: ['at'], paths: [parseAttributePath('at')] } as unknown as IndexInfo;
const recordOf = (place: Value): StoredRecord => ({ read: () => place }) as unknown as StoredRecord;

function inMemory(places: readonly Value[]): SegmentIndex {
  const segment = geoSegments.create(info);
  places.forEach((place, slot) => segment.put(slot, recordOf(place)));
  return segment;
}

/** Seals each part, and then merges them all. */
function onDisk(...parts: readonly (readonly Value[])[]): SegmentIndex {
  let slots = 0;
  const sources = parts.map((places) => ({
    index: writeSegment(geoSegments, info, [
      { index: inMemory(places), newSlots: Int32Array.from(places.keys()) },
    ]),
    newSlots: Int32Array.from(places, () => slots++),
  }));
  return writeSegment(geoSegments, info, sources);
}

function slotsWhere(end: number, has: (slot: number) => boolean): SlotSet {
  return { end, has, isWhole: false, at: undefined, compare: (a, b) => a - b };
}

function hitsOf(segment: SegmentIndex, query: Record<string, Value>, visible: SlotSet): SlotHit[] {
  const steps = [...segment.search({ query: objectFrom(query), wanted: 5 }, visible).hits()];
  return steps.flatMap((step) => (Array.isArray(step) ? (step as SlotHit[]) : []));
}

const polygon = (...ring: Value[]): Value =>
  objectFrom({ type: 'Polygon', coordinates: [[...ring, ring[0]!]] });
const parallel = (latitude: number, longitudes: readonly number[]): Value[] =>
  longitudes.map((longitude) => [longitude, latitude]);
const westToEast = [-170, -85, 0, 85, 170];
/** Rings around each pole, and one around more than half of the earth. */
const oddShapes = [
  polygon(...parallel(80, [0, 120, -120])),
  polygon(...parallel(-88, [0, -90, 180, 90])),
  polygon(...parallel(-50, westToEast), ...parallel(50, westToEast.toReversed())),
];

function randomPlace(prng: Prng): Value {
  const [longitude, latitude] = prng.pick([
    [179 + 2 * prng.float(), 50 + 2 * prng.float()],
    [360 * prng.float() - 180, 90 - 12 * prng.float()],
    [360 * prng.float() - 180, Math.asin(2 * prng.float() - 1) * 57.29],
    [7, 50],
  ] as const);
  const size = prng.float() * prng.pick([0.01, 1, 20]);
  const corner = (x: number, y: number): Value => [
    ((longitude + x * size + 540) % 360) - 180,
    Math.min(90, latitude + y * size),
  ];
  const line = objectFrom({ type: 'LineString', coordinates: [corner(0, 0), corner(1, 1)] });
  const place = prng.pick([
    corner(0, 0),
    corner(0, 0),
    objectFrom({ type: 'MultiPoint', coordinates: [corner(0, 0), corner(1, 0), corner(0, 1)] }),
    objectFrom({ type: 'Feature', geometry: line }),
    polygon(corner(0, 0), corner(1, 0), corner(1, 1), corner(0, 1)),
  ]);
  return runToCompletion(tryShapeInSteps(place, unmetered)) ? place : randomPlace(prng);
}

test.each(sampleByEffort([1, 2, 3], 1))('no place is missed (seed %i)', longTest, (seed) => {
  const prng = new Prng(seed);
  const drawn = Array.from({ length: 600 }, () => (prng.chance(0.02) ? null : randomPlace(prng)));
  const places = [...oddShapes, ...drawn];
  const segments = [inMemory(places), onDisk(places.slice(0, 9), [], places.slice(9))];
  const visible = slotsWhere(places.length, (slot) => slot % 10 < 9);
  const located = [...places.keys()].filter((slot) => visible.has(slot) && places[slot] !== null);
  const shapes = places.map((place) => place && shapeOf(place)) as GeoShape[];
  const targets = Array.from({ length: byEffort(8, 40) }, () => randomPlace(prng));
  for (const place of [...oddShapes, [0, 90], ...targets]) {
    const target = shapeOf(place);
    const byOutline = prng.chance(0.5);
    const distances = shapes.map((shape) =>
      shape && byOutline
        ? runToCompletion(distance(target, shape, 'sphere', unmetered))
        : shape && centroidDistance(target, shape),
    );
    // A place lies exactly on the rim.
    const metres = distances[prng.pick(located)]!;
    const touching = located.filter((slot) =>
      runToCompletion(intersects(target, shapes[slot]!, unmetered)),
    );
    const near = located.filter((slot) => distances[slot]! <= metres);
    for (const segment of segments) {
      for (const [query, expected] of [
        [{ shape: place }, touching],
        [{ shape: place, metres, byOutline }, near],
        [{ nearest: place, metres, byOutline }, near],
      ] as const) {
        const matches = hitsOf(segment, query, visible);
        const found = new Set(matches.map(({ slot }) => slot));
        for (const { slot } of matches.filter(({ isSettled }) => isSettled === true))
          expect(Array.isArray(places[slot]) && expected.includes(slot)).toBe(true);
        expect(expected.filter((slot) => !found.has(slot))).toEqual([]);
        expect([...found].filter((slot) => !located.includes(slot))).toEqual([]);
        // The same holds for the writes of a transaction.
        const search = segment.search({ query: objectFrom(query) }, visible);
        const scores = expected.map((slot) =>
          runToCompletion(scoreOf(search, recordOf(places[slot]!))),
        );
        expect(scores).not.toContain(undefined);
      }
      const hits = hitsOf(segment, { nearest: place, byOutline, nullsLast: true }, visible);
      expect(hits).toHaveLength(places.filter((_, slot) => visible.has(slot)).length);
      expect(hits).toEqual(hits.toSorted((a, b) => b.score - a.score || a.slot - b.slot));
      const isWrong = ({ slot, score }: SlotHit): boolean =>
        Array.isArray(places[slot]) ? -score !== distances[slot] : -score > distances[slot]!;
      expect(hits.slice(0, located.length).filter(isWrong)).toEqual([]);
    }
  }
});

test('the nearest points are found among few caps', () => {
  const prng = new Prng(4);
  const points = Array.from({ length: 20_000 }, () => [10 * prng.float(), 10 * prng.float()]);
  const visible = slotsWhere(points.length, () => true);
  const search = onDisk(points).search(
    { query: objectFrom({ nearest: [5, 5] }), wanted: 10 },
    visible,
  );
  const angles = vi.spyOn(Math, 'atan2');
  for (const step of search.hits()) if (Array.isArray(step)) break;
  const { length } = angles.mock.calls;
  angles.mockRestore();
  expect(length).toBeLessThan(400);
});

test('equal points come in scan order, and with pauses', longTest, () => {
  const count = byEffort(30_000, 100_000, 1_000_000);
  const segment = onDisk(new Array<Value>(count).fill([7, 50]));
  const visible = slotsWhere(count, () => true);
  const search = segment.search({ query: objectFrom({ nearest: [8, 51] }), wanted: 3 }, visible);
  const steps = [...search.hits()];
  const pauses = steps.findIndex((step) => Array.isArray(step));
  expect((steps[pauses] as SlotHit[]).map(({ slot }) => slot)).toEqual([0, 1, 2]);
  expect(pauses).toBeGreaterThanOrEqual(count / 15_000);
});

test('a large polygon around a pole finds its points, with pauses', longTest, () => {
  const ring = Array.from({ length: 3600 }, (_, i) => [i / 10 - 180, 80 + (i % 2)]);
  const points = Array.from({ length: 12_000 }, (_, i) => [(i % 360) - 180, i % 2 === 0 ? 82 : 79]);
  const query = objectFrom({ shape: polygon(...ring) });
  const segment = onDisk(points);
  const stepsOf = (): unknown[] => [
    ...segment
      .search(
        { query },
        slotsWhere(points.length, () => true),
      )
      .hits(),
  ];
  // The first search also parses the polygon.
  stepsOf();
  const steps = stepsOf();
  const hits = steps.filter((step) => Array.isArray(step)).flat() as SlotHit[];
  expect(hits.map(({ slot }) => points[slot]![1])).toEqual(new Array<number>(6000).fill(82));
  expect(steps.filter((step) => step === undefined).length).toBeGreaterThanOrEqual(3);
});
