import type { Value } from '@themisdb/base';
import {
  angle,
  centroid,
  distance,
  earthRadius,
  numberAt,
  positionOf,
  rangesAround,
  rangesTouching,
  squareMetresPerNumber,
  tryShape,
  type GeoShape,
  type NumberRange,
  type Vector,
} from '@themisdb/models';
import type { Uuid } from '@themisdb/protocol';
import type {
  CollectionInfo,
  IndexEntry,
  IndexInfo,
  IndexRange,
  StoredRecord,
} from '@themisdb/storage';
import type { Evaluate } from '../expression/contract.ts';
import type { Run } from './operator.ts';
import { fullScan, type Source } from './scan.ts';

export interface GeoParts {
  readonly collection: CollectionInfo;
  readonly index: IndexInfo;
  readonly region: GeoRegionCode | undefined;
  /** Rows come by rising distance from this place. */
  readonly nearest: Evaluate | undefined;
}

export interface GeoRegionCode {
  readonly shape: Evaluate;
  /** Undefined: what touches the shape. */
  readonly metres: Evaluate | undefined;
  /** Entities without a place belong to it. */
  readonly withNull: boolean;
}

/**
 * Records from a region of a geo index, each once; some that lie just outside are among them. Where the
 * place asked for is none, conditions have to decide about every record.
 */
export function geoScan(parts: GeoParts): Source<StoredRecord> {
  const { region, nearest } = parts;
  return {
    async *open(outer, run, limit) {
      const evaluate = async (code: Evaluate | undefined): Promise<Value | undefined> =>
        code && run.evaluate((context) => code(outer, context));
      const centre = tryShapeOf(await evaluate(nearest));
      const metres = await evaluate(region?.metres);
      const hasBound = region?.metres === undefined || typeof metres === 'number';
      if (centre !== undefined && hasBound) {
        yield* nearestFirst(centre, metres as number | undefined, parts, run, limit);
        return;
      }
      const shape = tryShapeOf(await evaluate(region?.shape));
      if (nearest !== undefined || shape === undefined || !hasBound) {
        yield* fullScan(parts.collection).open(outer, run, undefined);
        return;
      }
      if (region?.withNull === true) yield* withoutPlace(parts, run);
      if (metres === undefined)
        yield* recordsIn(rangesTouching(shape).map(indexRangeOf), parts, run);
      else
        for await (const found of candidatesAround(centroid(shape), metres as number, parts, run))
          yield await recordsOf(
            found.map(({ entry }) => entry),
            parts,
            run,
          );
    },
  };
}

function tryShapeOf(value: Value | undefined): GeoShape | undefined {
  return value === undefined ? undefined : tryShape(value);
}

type Records = AsyncGenerator<readonly StoredRecord[], void>;

/** Their distance is null, which comes before every number. */
function withoutPlace(parts: GeoParts, run: Run): Records {
  return recordsIn([{ equal: [null] }], parts, run);
}

function indexRangeOf({ from, to }: NumberRange): IndexRange {
  return {
    equal: [],
    lower: { value: from, inclusive: true },
    upper: { value: to, inclusive: true },
  };
}

async function* recordsIn(ranges: readonly IndexRange[], parts: GeoParts, run: Run): Records {
  const seen = new Set<Uuid>();
  for await (const entries of entriesIn(ranges, parts, run)) {
    const fresh = entries.filter(({ uuid }) => !seen.has(uuid) && seen.add(uuid));
    if (fresh.length > 0) yield await recordsOf(fresh, parts, run);
  }
}

/** Entries of several short ranges are given together, so that their records are read together. */
const entriesAtOnce = 200;

async function* entriesIn(
  ranges: readonly IndexRange[],
  { collection, index }: GeoParts,
  run: Run,
): AsyncGenerator<readonly IndexEntry[], void> {
  let found: readonly IndexEntry[] = [];
  for (const range of ranges) {
    for await (const entries of run.transaction.scanIndex(collection, index, range)) {
      run.counters.scannedIndex += entries.length;
      found = found.concat(entries);
      if (found.length < entriesAtOnce) continue;
      yield found;
      found = [];
      if (run.checkpoint()) await run.pause();
    }
  }
  yield found;
}

async function recordsOf(
  entries: readonly IndexEntry[],
  { collection }: GeoParts,
  run: Run,
): Promise<readonly StoredRecord[]> {
  run.counters.documentLookups += entries.length;
  const records = await run.transaction.getMany(
    collection,
    entries.map(({ uuid }) => uuid),
  );
  return records.filter((record) => record !== undefined);
}

interface Candidate {
  readonly entry: IndexEntry;
  /** The distance as far as the index knows it. */
  readonly metres: number;
}

/** How far the distance of a candidate may be from the true one. */
const errorMetres = 1;

async function* candidatesAround(
  centre: Vector,
  radius: number,
  parts: GeoParts,
  run: Run,
): AsyncGenerator<readonly Candidate[], void> {
  for await (const entries of entriesIn(
    rangesAround(centre, radius).map(indexRangeOf),
    parts,
    run,
  )) {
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
/** How many times as wide the next circle is. */
const growth = 2;
/** Looked for where conditions decide how many have to be read. */
const wantedDefault = 20;

/** Circles around the centre, each given from where the one before ended. */
async function* nearestFirst(
  centre: GeoShape,
  metresMax: number | undefined,
  parts: GeoParts,
  run: Run,
  wanted = wantedDefault,
): Records {
  yield* withoutPlace(parts, run);
  const end = Math.min(halfWayRound, metresMax ?? halfWayRound);
  let inner = -1;
  let outer = Math.min(end, await radiusOf(wanted, centroid(centre), parts, run));
  while (inner < end) {
    const ring: Candidate[] = [];
    for await (const found of candidatesAround(centroid(centre), outer, parts, run))
      for (const each of found) if (each.metres >= inner - errorMetres) ring.push(each);
    ring.sort((a, b) => a.metres - b.metres);
    let held: { readonly record: StoredRecord; readonly metres: number }[] = [];
    for (let at = 0; at < ring.length;) {
      const next = ring.slice(at, at + Math.min(run.batchRows, Math.max(1, wanted, at)));
      at += next.length;
      for (const record of await recordsOf(
        next.map(({ entry }) => entry),
        parts,
        run,
      )) {
        const place = tryShape(placeIn(record, parts.index));
        const metres = place === undefined ? NaN : distance(centre, place);
        if (metres > inner && metres <= outer) held.push({ record, metres });
      }
      // A record is given when none that is still unread can be nearer.
      const certain = (ring[at]?.metres ?? Infinity) - errorMetres;
      const ready = held
        .filter(({ metres }) => metres < certain)
        .sort((a, b) => a.metres - b.metres);
      held = held.filter(({ metres }) => metres >= certain);
      while (ready.length > 0) yield ready.splice(0, run.batchRows).map(({ record }) => record);
      if (run.checkpoint()) await run.pause();
    }
    if (outer >= end) return;
    inner = outer;
    outer = Math.min(end, outer * growth);
  }
}

/** A circle that probably has as many entities as wanted, judging by the entries before and after its centre. */
async function radiusOf(
  wanted: number,
  centre: Vector,
  { collection, index }: GeoParts,
  run: Run,
): Promise<number> {
  const own = numberAt(centre);
  const limit = Math.max(4, Math.min(wanted, entriesAtOnce));
  const spans = [false, true].map(async (reverse) => {
    const range = indexRangeOf(
      reverse ? { from: 0, to: own } : { from: own, to: Number.MAX_SAFE_INTEGER },
    );
    const found: IndexEntry[] = [];
    for await (const entries of run.transaction.scanIndex(collection, index, range, {
      limit,
      reverse,
    }))
      found.push(...entries);
    run.counters.scannedIndex += found.length;
    return found.length < limit ? Infinity : Math.abs((found.at(-1)!.values[0] as number) - own);
  });
  const area = Math.min(...(await Promise.all(spans))) * squareMetresPerNumber;
  return errorMetres + Math.sqrt((2 * area) / Math.PI);
}

function placeIn(record: StoredRecord, { paths }: IndexInfo): Value {
  const values = paths.map(({ steps }) => record.read({ steps }));
  return values.length === 1 ? values[0]! : [values[1]!, values[0]!];
}
