import type { Value } from '@themisdb/base';
import type { Uuid } from '@themisdb/protocol';
import type { IndexEntry, IndexRange, ScanRequest, StoredRecord } from '@themisdb/storage';
import type { IndexInfo } from '@themisdb/catalog';
import type { IndexSource } from '../contract/index-planner.ts';
import {
  numberAt,
  positionOf,
  rangesAround,
  rangesTouching,
  squareMetresPerNumber,
  type NumberRange,
} from './cells.ts';
import { isCompound, tryShape, tryShapeInSteps, type GeoShape } from './geo-shape.ts';
import { centroidDistance, distance } from './measure.ts';
import { planarMarginOf } from './planar.ts';
import { angle, earthRadius, type Vector } from './vector.ts';

/**
 * Scans a geo index. The inputs of the plan are:
 *
 * - `nearest`: yield the records in order of their distance from this location.
 * - `shape`: if there is no `nearest`, yield the records that intersect this shape.
 * - `planar`: the edges of `shape` are straight on a map.
 * - `metres`: the maximum distance.
 * - `byOutline`: measure distances between the nearest points of shapes, instead of between their centroids.
 * - `withNull`: also yield the records that have no location.
 * - `nullsLast`: with `nearest`, yield those records last instead of first.
 *
 * The result may include false positives, which the query's filters remove. If the requested location is
 * invalid, every record is yielded.
 */
export async function* geoScan(
  {
    nearest,
    shape,
    planar,
    metres,
    byOutline,
    withNull,
    nullsLast,
  }: Readonly<Record<string, Value>>,
  source: IndexSource,
): Records {
  const place = await source.compute((meter) => tryShapeInSteps(nearest ?? shape ?? null, meter));
  const bound = typeof metres === 'number' ? metres : undefined;
  if (place === undefined || (nearest === undefined && metres !== undefined && bound === undefined))
    return yield* source.all();
  if (withNull === true || (nearest !== undefined && nullsLast !== true))
    yield* withoutLocation(source);
  // If all locations are points, the nearest points are the centroids. The centroid search is then
  // preferred, because it reads fewer entries.
  const byCentroid = byOutline !== true || (place.type === 'Point' && !(await hasShapes(source)));
  if (nearest !== undefined) {
    const end = Math.min(halfWayRound, bound ?? halfWayRound);
    yield* (byCentroid ? byNearestCentroid : byNearestOutline)(place, end, source);
    if (nullsLast === true) yield* withoutLocation(source);
    return;
  }
  const margin = planar === true ? planarMarginOf(shape!) * earthRadius : 0;
  if (bound === undefined || !byCentroid)
    return yield* recordsOf(entriesTouching(place, bound ?? margin, source), source);
  for await (const found of candidatesAround(place.centroid, bound, source))
    yield await source.recordsOf(found.map(({ entry }) => entry));
}

type Entries = AsyncGenerator<readonly IndexEntry[], void>;
type Records = AsyncGenerator<readonly StoredRecord[], void>;

/** Yields the records without a location. Their distance is null, which sorts before every number. */
function withoutLocation(source: IndexSource): Records {
  return recordsOf(entriesIn([{ equal: [null] }], source), source);
}

function indexRangeOf({ from, to }: NumberRange): IndexRange {
  return {
    equal: [],
    lower: { value: from, inclusive: true },
    upper: { value: to, inclusive: true },
  };
}

async function firstEntries(
  range: NumberRange,
  request: ScanRequest,
  source: IndexSource,
): Promise<readonly IndexEntry[]> {
  const found: IndexEntry[] = [];
  for await (const entries of source.entries(indexRangeOf(range), request)) found.push(...entries);
  return found;
}

function numberIn({ values }: IndexEntry): number {
  return values[0] as number;
}

/** Whether the index contains any location that is not a point. */
async function hasShapes(source: IndexSource): Promise<boolean> {
  const covers = { from: -Number.MAX_SAFE_INTEGER, to: -1 };
  return (await firstEntries(covers, { limit: 1 }, source)).length > 0;
}

/** Fetches the entities that are not in `seen`, and adds them to it. */
async function* recordsOf(batches: Entries, source: IndexSource, seen = new Set<Uuid>()): Records {
  for await (const entries of batches) {
    const fresh = entries.filter(({ uuid }) => !seen.has(uuid) && seen.add(uuid));
    if (fresh.length > 0) yield await source.recordsOf(fresh);
  }
}

/** The number of entries that one step of a skip scan reads. */
const skipEntries = 16;

/**
 * Yields the index entries of everything that may be within a distance of a shape. An entry may be
 * yielded more than once. There are many key ranges to read and most of them are empty, so a skip scan
 * is used instead of one scan per range.
 */
async function* entriesTouching(shape: GeoShape, metres: number, source: IndexSource): Entries {
  const ranges = await source.compute((meter) => rangesTouching(shape, metres, meter));
  const whole = ranges.filter(({ to }) => to >= 0);
  let open = ranges.filter(({ to }) => to < 0);
  while (open.length > 0) {
    const rest = { from: open[0]!.from, to: open.at(-1)!.to };
    const entries = await firstEntries(rest, { limit: skipEntries }, source);
    yield entries.filter((entry) =>
      open.some(({ from, to }) => from <= numberIn(entry) && numberIn(entry) <= to),
    );
    const last = entries.length < skipEntries ? Infinity : numberIn(entries.at(-1)!);
    whole.push(...open.filter(({ from, to }) => from <= last && last <= to));
    open = open.filter(({ from }) => from > last);
  }
  yield* entriesIn(whole.map(indexRangeOf), source);
}

/** Entries from several short ranges are batched, so that their records are fetched together. */
const entriesAtOnce = 200;

async function* entriesIn(ranges: readonly IndexRange[], source: IndexSource): Entries {
  let found: readonly IndexEntry[] = [];
  for (const range of ranges) {
    for await (const entries of source.entries(range)) {
      found = found.concat(entries);
      if (found.length < entriesAtOnce) continue;
      yield found;
      found = [];
    }
  }
  yield found;
}

interface Candidate {
  readonly entry: IndexEntry;
  /** The approximate distance, computed from the index entry. */
  readonly metres: number;
}

/** The maximum error of a candidate's approximate distance. */
const errorMetres = 1;

async function* candidatesAround(
  centre: Vector,
  radius: number,
  source: IndexSource,
): AsyncGenerator<readonly Candidate[], void> {
  for await (const entries of entriesIn(rangesAround(centre, radius).map(indexRangeOf), source)) {
    const found = entries
      .map((entry) => ({
        entry,
        metres: angle(centre, positionOf(numberIn(entry))) * earthRadius,
      }))
      .filter(({ metres }) => metres <= radius + errorMetres);
    if (found.length > 0) yield found;
  }
}

const halfWayRound = Math.PI * earthRadius;
/** The factor by which the search radius grows in each round. */
const growth = 2;
/** The number of records to aim for when filters make the required number unknown. */
const wantedDefault = 20;

/**
 * Yields records in order of the distance between their nearest point and `shape`, up to `end` metres.
 * It searches a zone around the shape, and widens the zone in each round.
 */
async function* byNearestOutline(shape: GeoShape, end: number, source: IndexSource): Records {
  const wanted = source.limit ?? wantedDefault;
  const seen = new Set<Uuid>();
  // Only uuids are kept, and each record is fetched again when it is yielded, because the records of a zone may not
  // fit in memory.
  const held: { readonly uuid: Uuid; readonly metres: number }[] = [];
  for (let radius = await radiusOf(wanted, shape.centroid, source); ; radius *= growth) {
    const reach = Math.min(radius, end);
    for await (const records of recordsOf(entriesTouching(shape, reach, source), source, seen)) {
      for (const record of records) {
        const value = placeIn(record, source.index);
        const metres = await source.compute(function* (meter) {
          const place = yield* tryShapeInSteps(value, meter);
          return place === undefined ? NaN : yield* distance(shape, place, 'sphere', meter);
        });
        if (metres <= end) held.push({ uuid: record.uuid, metres });
      }
    }
    held.sort((a, b) => a.metres - b.metres);
    const ready = held.splice(0, held.findLastIndex(({ metres }) => metres <= reach) + 1);
    const size = Math.min(entriesAtOnce, Math.max(1, wanted));
    for (let at = 0; at < ready.length; at += size)
      yield await source.recordsOf(ready.slice(at, at + size));
    if (reach >= end) return;
  }
}

/** Yields records by the distance of their centroids, up to `end`, by scanning rings of increasing radius. */
async function* byNearestCentroid(centre: GeoShape, end: number, source: IndexSource): Records {
  const wanted = source.limit ?? wantedDefault;
  let inner = -1;
  let outer = Math.min(end, await radiusOf(wanted, centre.centroid, source));
  while (inner < end) {
    const ring: Candidate[] = [];
    for await (const found of candidatesAround(centre.centroid, outer, source))
      for (const each of found) if (each.metres >= inner - errorMetres) ring.push(each);
    ring.sort((a, b) => a.metres - b.metres);
    let held: { readonly record: StoredRecord; readonly metres: number }[] = [];
    for (let at = 0; at < ring.length;) {
      const next = ring.slice(at, at + Math.min(entriesAtOnce, Math.max(1, wanted, at)));
      at += next.length;
      for (const record of await source.recordsOf(next.map(({ entry }) => entry))) {
        const value = placeIn(record, source.index);
        const place = isCompound(value)
          ? await source.compute((meter) => tryShapeInSteps(value, meter))
          : tryShape(value);
        const metres = place === undefined ? NaN : centroidDistance(centre, place);
        if (metres > inner && metres <= outer) held.push({ record, metres });
      }
      // Yield a record only when no unread record can be nearer.
      const certain = (ring[at]?.metres ?? Infinity) - errorMetres;
      const ready = held
        .filter(({ metres }) => metres < certain)
        .sort((a, b) => a.metres - b.metres);
      held = held.filter(({ metres }) => metres >= certain);
      while (ready.length > 0) yield ready.splice(0, entriesAtOnce).map(({ record }) => record);
    }
    if (outer >= end) return;
    inner = outer;
    outer = Math.min(end, outer * growth);
  }
}

/**
 * Estimates the radius that contains `wanted` entities, from the index entries on both sides of the
 * centre.
 */
async function radiusOf(wanted: number, centre: Vector, source: IndexSource): Promise<number> {
  const own = numberAt(centre);
  const limit = Math.max(4, Math.min(wanted, entriesAtOnce));
  const spans = [false, true].map(async (reverse) => {
    const range = reverse ? { from: 0, to: own } : { from: own, to: Number.MAX_SAFE_INTEGER };
    const found = await firstEntries(range, { limit, reverse }, source);
    return found.length < limit ? Infinity : Math.abs(numberIn(found.at(-1)!) - own);
  });
  const area = Math.min(...(await Promise.all(spans))) * squareMetresPerNumber;
  return errorMetres + Math.sqrt((2 * area) / Math.PI);
}

function placeIn(record: StoredRecord, { paths }: IndexInfo): Value {
  const values = paths.map((path) => record.read(path));
  return values.length === 1 ? values[0]! : [values[1]!, values[0]!];
}
