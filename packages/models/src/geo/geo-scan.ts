import type { Value } from '@themisdb/base';
import type { Uuid } from '@themisdb/protocol';
import type { IndexEntry, IndexInfo, IndexRange, StoredRecord } from '@themisdb/storage';
import type { IndexSource } from '../contract/index-planner.ts';
import {
  numberAt,
  positionOf,
  rangesAround,
  rangesTouching,
  squareMetresPerNumber,
  type NumberRange,
} from './cells.ts';
import { tryShape, type GeoShape } from './geo-shape.ts';
import { centroid, distance } from './measure.ts';
import { angle, earthRadius, type Vector } from './vector.ts';

/**
 * Scans a geo index. Yields records by increasing distance from `nearest`, or else those that intersect
 * `shape`. `metres` limits the distance, and `withNull` adds records without a location. The result may
 * include false positives. If the requested location is invalid, it includes every record, and the
 * query's filters decide.
 */
export async function* geoScan(
  { nearest, shape, metres, withNull }: Readonly<Record<string, Value>>,
  source: IndexSource,
): Records {
  const place = tryShape(nearest ?? shape ?? null);
  const isBound = typeof metres === 'number';
  if (place !== undefined && nearest !== undefined)
    return yield* nearestFirst(place, isBound ? metres : undefined, source);
  if (place === undefined || (metres !== undefined && !isBound)) return yield* source.all();
  if (withNull === true) yield* withoutLocation(source);
  if (!isBound) return yield* recordsIn(rangesTouching(place).map(indexRangeOf), source);
  for await (const found of candidatesAround(centroid(place), metres, source))
    yield await source.recordsOf(found.map(({ entry }) => entry));
}

type Records = AsyncGenerator<readonly StoredRecord[], void>;

/** Yields the records without a location. Their distance is null, which sorts before every number. */
function withoutLocation(source: IndexSource): Records {
  return recordsIn([{ equal: [null] }], source);
}

function indexRangeOf({ from, to }: NumberRange): IndexRange {
  return {
    equal: [],
    lower: { value: from, inclusive: true },
    upper: { value: to, inclusive: true },
  };
}

async function* recordsIn(ranges: readonly IndexRange[], source: IndexSource): Records {
  const seen = new Set<Uuid>();
  for await (const entries of entriesIn(ranges, source)) {
    const fresh = entries.filter(({ uuid }) => !seen.has(uuid) && seen.add(uuid));
    if (fresh.length > 0) yield await source.recordsOf(fresh);
  }
}

/** Entries from several short ranges are batched, so that their records are fetched together. */
const entriesAtOnce = 200;

async function* entriesIn(
  ranges: readonly IndexRange[],
  source: IndexSource,
): AsyncGenerator<readonly IndexEntry[], void> {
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
        metres: angle(centre, positionOf(entry.values[0] as number)) * earthRadius,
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

/** Yields records nearest first, by scanning rings of increasing radius around the centre. */
async function* nearestFirst(
  centre: GeoShape,
  metresMax: number | undefined,
  source: IndexSource,
): Records {
  const wanted = source.limit ?? wantedDefault;
  yield* withoutLocation(source);
  const end = Math.min(halfWayRound, metresMax ?? halfWayRound);
  let inner = -1;
  let outer = Math.min(end, await radiusOf(wanted, centroid(centre), source));
  while (inner < end) {
    const ring: Candidate[] = [];
    for await (const found of candidatesAround(centroid(centre), outer, source))
      for (const each of found) if (each.metres >= inner - errorMetres) ring.push(each);
    ring.sort((a, b) => a.metres - b.metres);
    let held: { readonly record: StoredRecord; readonly metres: number }[] = [];
    for (let at = 0; at < ring.length;) {
      const next = ring.slice(at, at + Math.min(entriesAtOnce, Math.max(1, wanted, at)));
      at += next.length;
      for (const record of await source.recordsOf(next.map(({ entry }) => entry))) {
        const place = tryShape(placeIn(record, source.index));
        const metres = place === undefined ? NaN : distance(centre, place);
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
    const range = indexRangeOf(
      reverse ? { from: 0, to: own } : { from: own, to: Number.MAX_SAFE_INTEGER },
    );
    const found: IndexEntry[] = [];
    for await (const entries of source.entries(range, {
      limit,
      reverse,
    }))
      found.push(...entries);
    return found.length < limit ? Infinity : Math.abs((found.at(-1)!.values[0] as number) - own);
  });
  const area = Math.min(...(await Promise.all(spans))) * squareMetresPerNumber;
  return errorMetres + Math.sqrt((2 * area) / Math.PI);
}

function placeIn(record: StoredRecord, { paths }: IndexInfo): Value {
  const values = paths.map((path) => record.read(path));
  return values.length === 1 ? values[0]! : [values[1]!, values[0]!];
}
