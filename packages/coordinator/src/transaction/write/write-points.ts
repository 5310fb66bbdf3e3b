import {
  hasCode,
  isNumber,
  isObject,
  type TimeSlice,
  type Value,
  type ValueObject,
} from '@themisdb/base';
import { hasSubMilliseconds, themisError, tryFormatIso, type Uuid } from '@themisdb/protocol';
import { uuidOfKey } from '@themisdb/sharding';
import { shownNameOf, type CollectionInfo } from '@themisdb/catalog';
import {
  type BatchOptions,
  type PointRange,
  type Points,
  type SeriesWrite,
  type SeriesWritten,
  type WriteResult,
  keyText,
  positionOf,
  looksLikeSeconds,
  PointRecord,
  oldestKept,
} from '@themisdb/storage';
import { readRecords } from '../reader.ts';
import type { TransactionState } from '../state.ts';
import {
  between,
  inOrder,
  pointsOf,
  seriesCipher,
  seriesKeyOf,
  tagsOf,
  timeOf,
  valueOf,
} from '@themisdb/storage/series';
import { peekPoints, readPoints } from '../read-points.ts';
import { lockPoints } from './lock-points.ts';

type Failed = { readonly error: unknown };
type Outcome = WriteResult | Failed;

/** Creates the records of new series, each with its tags and the given `_key`. */
export type CreateSeries = (
  collection: CollectionInfo,
  documents: readonly ValueObject[],
) => Promise<readonly Outcome[]>;

/** One series that is written to. */
interface Target {
  readonly key: string;
  readonly uuid: Uuid;
  readonly tags: ValueObject;
}

const pointBytes = 16;
const pointsAtOnce = 16_384;

const columns: ReadonlySet<string> = new Set(['time', 'value']);

/** See `TableWriter.putPoints`. */
export async function putPoints(
  state: TransactionState,
  collection: CollectionInfo,
  given: readonly SeriesWrite[],
  create: CreateSeries,
): Promise<SeriesWritten> {
  const oldest = oldestKept(collection, state.nowMs);
  const slice = state.timeSlice();
  const tooOld: { readonly series: number; readonly point: number }[] = [];
  const targets: Target[] = [];
  const writes: Points[][] = [];
  const blocks: (Uint8Array | undefined)[] = [];
  const sources = new Map<Uuid, { readonly series: number[]; mayMerge: boolean }>();
  let written = 0;
  for (const [series, write] of given.entries()) {
    const pieces: Points[] = [];
    let mayMerge = write.reportsReplacements === true || write.times.some(isRounded);
    for (const [from, to] of slicesOf(write)) {
      if (write.isVerbatim === true) {
        const column = (all: readonly Value[]): Float64Array =>
          Float64Array.from(all.slice(from, to) as number[]);
        if (to > from) pieces.push({ times: column(write.times), values: column(write.values) });
        continue;
      }
      const points = inSeries(series, () => pointsOf(write, from, to));
      const kept = between(points, oldest, Infinity);
      const last = pieces.at(-1)?.times.at(-1) ?? -Infinity;
      mayMerge ||= points.times.length < to - from || kept.times[0]! <= last;
      if (kept.times.length < points.times.length)
        for (let point = from; point < to; point++)
          if (timeOf(write.times[point]!) < oldest) tooOld.push({ series, point });
      if (kept.times.length > 0) pieces.push(kept);
      await slice.next();
    }
    written += write.times.length;
    if (pieces.length === 0 && write.block === undefined) continue;
    const tags = inSeries(series, () => tagsOf(write.tags));
    const target = targetOf(collection, tags);
    const source = sources.get(target.uuid);
    if (source === undefined) sources.set(target.uuid, { series: [series], mayMerge });
    else {
      source.series.push(series);
      source.mayMerge = write.isVerbatim !== true;
    }
    targets.push(target);
    writes.push(pieces);
    blocks.push(write.block);
  }
  state.mustFit(pointBytes * written, targets.length);
  await ensureSeries(state, collection, targets, create);
  if (given.some((each) => each.reportsReplacements === true))
    targets.forEach(({ uuid }, i) => {
      for (const { times } of writes[i]!)
        lockPoints(state, collection, uuid, times, { size: written, keepsOld: true });
    });
  const merged: { readonly series: number; readonly point: number }[] = [];
  for (const [uuid, { series: all, mayMerge }] of sources) {
    if (!mayMerge) continue;
    const merges = new Merges(state, collection, uuid);
    for (const series of all)
      for (const point of await merges.among(
        given[series]!.times,
        slice,
        given[series]!.reportsReplacements,
      ))
        merged.push({ series, point });
  }
  for (const { series } of merged) if (given[series]!.mergeError) throw given[series]!.mergeError;
  targets.forEach((target, i) => {
    for (const points of writes[i]!) buffer(state, collection, target, points);
    if (blocks[i] !== undefined) bufferBlock(state, collection, target, blocks[i]);
  });
  return { written: written - tooOld.length - merged.length, tooOld, merged };
}

function isRounded(time: Value): boolean {
  return typeof time === 'string' && hasSubMilliseconds(time);
}

/** Finds the points of one write to a series that fall into the millisecond of another point. */
class Merges {
  readonly #seen = new Set<number>();
  readonly #oldest: number;
  readonly #read: (range: PointRange) => AsyncIterable<Points>;

  constructor(state: TransactionState, collection: CollectionInfo, uuid: Uuid) {
    this.#oldest = oldestKept(collection, state.nowMs);
    this.#read = (range) => peekPoints(state, collection, uuid, range);
  }

  /**
   * Returns the positions in `given` of the times that collide with another point. All times must be
   * valid. Unless `checksAll` is set, stored points are checked only for times that were rounded.
   */
  async among(given: readonly Value[], slice: TimeSlice, checksAll = false): Promise<number[]> {
    const merged: number[] = [];
    const isChecked = (time: Value): boolean => checksAll || isRounded(time);
    for (const [from, to] of slicesOf({ times: given })) {
      const checked = Float64Array.from(given.slice(from, to).filter(isChecked), timeOf).sort();
      const stored = new Set((await pointsAt(this.#read, checked)).times);
      for (let point = from; point < to; point++) {
        const time = timeOf(given[point]!);
        if (time < this.#oldest) continue;
        if (this.#seen.has(time) || (stored.has(time) && isChecked(given[point]!)))
          merged.push(point);
        this.#seen.add(time);
      }
      await slice.next();
    }
    return merged;
  }
}

/**
 * Splits a write into slices of points, each small enough to validate without yielding to the event
 * loop. An empty write has one empty slice.
 */
function* slicesOf({
  times,
}: Pick<SeriesWrite, 'times'>): Generator<readonly [from: number, to: number]> {
  for (let from = 0; from === 0 || from < times.length; from += pointsAtOnce)
    yield [from, Math.min(times.length, from + pointsAtOnce)];
}

/** Adds the position of the series to INVALID_POINT errors. */
function inSeries<Result>(series: number, run: () => Result): Result {
  try {
    return run();
  } catch (error) {
    if (!hasCode(error, 'INVALID_POINT')) throw error;
    const details = { ...error.details, series };
    throw themisError('INVALID_POINT', { message: error.message, details });
  }
}

/**
 * Implements INSERT for documents of the form `{time, value, …tags}`. Returns a result or an error for
 * each, in input order.
 */
export async function insertPoints(
  state: TransactionState,
  collection: CollectionInfo,
  documents: readonly ValueObject[],
  create: CreateSeries,
  existing: BatchOptions['existingPoints'] = 'replace',
): Promise<Outcome[]> {
  const groups = new Groups(collection);
  const oldest = oldestKept(collection, state.nowMs);
  const rows = new Map<Target, number[]>();
  const results = documents.map((document, row): Outcome => {
    try {
      const time = timeOf(document['time'] ?? null);
      const value = valueOf(document['value'] ?? null);
      if (time < oldest) throw tooOldError(collection, time, oldest);
      const target = groups.add(tagsOf(document, columns), time, value);
      if (rows.get(target)?.push(row) === undefined) rows.set(target, [row]);
      return resultOf(state, target, { after: [time, value] });
    } catch (error) {
      return { error };
    }
  });
  state.mustFit(pointBytes * documents.length, groups.targets.length);
  await ensureSeries(state, collection, groups.targets, create);
  const slice = state.timeSlice();
  for (const { target, points } of groups.all()) {
    const own = rows.get(target)!;
    const times = own.map((row) => documents[row]!['time']!);
    const keepsOld = existing !== 'replace';
    lockPoints(state, collection, target.uuid, points.times, { size: documents.length, keepsOld });
    const collisions =
      keepsOld || points.times.length < own.length || times.some(isRounded)
        ? await new Merges(state, collection, target.uuid).among(times, slice, keepsOld)
        : [];
    for (const at of collisions) {
      const result = results[own[at]!] as WriteResult;
      results[own[at]!] =
        existing === 'refuse'
          ? { error: pointExists(collection, timeOf(times[at]!)) }
          : { ...result, ...(keepsOld ? { isSkipped: true } : { isMerged: true }) };
    }
    const kept = keepsOld && collisions.length > 0 ? pointsBut(collisions, own, documents) : points;
    if (kept.times.length > 0) buffer(state, collection, target, kept);
  }
  return results;
}

/** The points of some documents, without those at the given positions in `rows`. */
function pointsBut(
  positions: readonly number[],
  rows: readonly number[],
  documents: readonly ValueObject[],
): Points {
  const leftOut = new Set(positions);
  const kept = rows.filter((_, at) => !leftOut.has(at)).map((row) => documents[row]!);
  return inOrder({
    times: Float64Array.from(kept, (each) => timeOf(each['time']!)),
    values: Float64Array.from(kept, (each) => valueOf(each['value']!)),
  });
}

function pointExists(collection: CollectionInfo, time: number): Error {
  return themisError('SQL_CONSTRAINT_VIOLATION', {
    message: `duplicate point in time series "${shownNameOf(collection)}"`,
    details: {
      sqlstate: '23505',
      detail: `A point with these tags already exists at ${tryFormatIso(time)}.`,
      hint: 'Add ON CONFLICT DO NOTHING, or ON CONFLICT (time, tags) DO UPDATE SET value = excluded.value.',
    },
  });
}

/**
 * Implements REMOVE for points. Each document identifies a point by its time and the tags of its series.
 */
export async function removePoints(
  state: TransactionState,
  collection: CollectionInfo,
  documents: readonly Value[],
): Promise<Outcome[]> {
  const groups = new Groups(collection);
  const wanted = documents.map((document): { target: Target; time: number } | Failed => {
    try {
      if (!isObject(document)) throw noPoint(collection);
      const given = document['time'] ?? null;
      // A point that was read has its time as a number, even in early 1970.
      const time = typeof given === 'number' && looksLikeSeconds(given) ? given : timeOf(given);
      return { target: groups.add(tagsOf(document, columns), time, NaN), time };
    } catch (error) {
      return { error };
    }
  });
  state.mustFit(pointBytes * documents.length, groups.targets.length);
  const found = new Map<Target, Points>();
  for (const { target, points } of groups.all()) {
    const there = await pointsAt(
      (range) => readPoints(state, collection, target.uuid, range),
      points.times,
    );
    found.set(target, there);
    if (there.times.length === 0) continue;
    const values = new Float64Array(there.times.length).fill(NaN);
    buffer(state, collection, target, { times: there.times, values });
  }
  const removed = new Set<string>();
  return wanted.map((one): Outcome => {
    if ('error' in one) return one;
    const { target, time } = one;
    const there = found.get(target)!;
    const at = positionOf(there, time);
    const name = `${target.key} ${time}`;
    if (there.times[at] !== time || removed.has(name)) return { error: noPoint(collection, time) };
    removed.add(name);
    return resultOf(state, target, { before: [time, there.values[at]!] });
  });
}

/** Removes all points of a series whose record was removed. */
export function removeSeries(
  state: TransactionState,
  collection: CollectionInfo,
  uuid: Uuid,
): void {
  state.writes.pointsToChange().clear(state.recordKey(collection, uuid));
}

/** Returns those of the given times at which the series has a point, in ascending order. */
async function pointsAt(
  read: (range: PointRange) => AsyncIterable<Points>,
  wanted: Float64Array,
): Promise<Points> {
  const times: number[] = [];
  const values: number[] = [];
  let next = 0;
  for await (const piece of wanted.length === 0
    ? []
    : read({ from: wanted[0]!, to: wanted.at(-1)! })) {
    for (; wanted[next]! <= piece.times.at(-1)!; next++) {
      const at = positionOf(piece, wanted[next]!);
      if (piece.times[at] !== wanted[next]) continue;
      times.push(wanted[next]!);
      values.push(piece.values[at]!);
    }
  }
  return { times: Float64Array.from(times), values: Float64Array.from(values) };
}

/** Groups individual points by series. */
class Groups {
  readonly #collection: CollectionInfo;
  readonly #groups = new Map<string, { target: Target; times: number[]; values: number[] }>();

  constructor(collection: CollectionInfo) {
    this.#collection = collection;
  }

  add(tags: ValueObject, time: number, value: number): Target {
    const name = JSON.stringify(tags);
    let group = this.#groups.get(name);
    if (group === undefined) {
      group = { target: targetOf(this.#collection, tags), times: [], values: [] };
      this.#groups.set(name, group);
    }
    group.times.push(time);
    group.values.push(value);
    return group.target;
  }

  get targets(): Target[] {
    return [...this.#groups.values()].map(({ target }) => target);
  }

  all(): { readonly target: Target; readonly points: Points }[] {
    return [...this.#groups.values()].map(({ target, times, values }) => ({
      target,
      points: inOrder({ times: Float64Array.from(times), values: Float64Array.from(values) }),
    }));
  }
}

function targetOf(collection: CollectionInfo, tags: ValueObject): Target {
  const key = seriesKeyOf(collection, tags);
  return { key, uuid: uuidOfKey(collection, key), tags };
}

/** Creates missing series, and guards existing ones so that a concurrent removal causes a conflict. */
async function ensureSeries(
  state: TransactionState,
  collection: CollectionInfo,
  targets: readonly Target[],
  create: CreateSeries,
): Promise<void> {
  const records = await readRecords(
    state,
    collection,
    targets.map(({ uuid }) => uuid),
  );
  const missing = new Map<Uuid, ValueObject>();
  targets.forEach(({ key, uuid, tags }, i) => {
    if (records[i] === undefined) missing.set(uuid, { ...tags, _key: key });
    else state.reads.guard(keyText(state.recordKey(collection, uuid)));
  });
  if (missing.size === 0) return;
  for (const result of await create(collection, [...missing.values()]))
    if ('error' in result) throw result.error;
}

function buffer(
  state: TransactionState,
  collection: CollectionInfo,
  { uuid }: Target,
  points: Points,
): void {
  const cipher = seriesCipher(state.deps.cipher, collection, uuid);
  state.writes.pointsToChange().add(state.recordKey(collection, uuid), points, cipher);
  state.writes.buffer.bytes += pointBytes * points.times.length + 100;
  state.writes.noteBuffered(1);
}

function bufferBlock(
  state: TransactionState,
  collection: CollectionInfo,
  { uuid }: Target,
  block: Uint8Array,
): void {
  state.mustFit(block.length, 0);
  state.writes.pointsToChange().addBlock(state.recordKey(collection, uuid), block);
  state.writes.buffer.bytes += block.length + 100;
  state.writes.noteBuffered(1);
}

function resultOf(
  state: TransactionState,
  { key, uuid, tags }: Target,
  point: {
    readonly before?: readonly [number, number];
    readonly after?: readonly [number, number];
  },
): WriteResult {
  const series = { uuid, version: state.cell.version, tags };
  return {
    uuid,
    key,
    ...(point.before && { before: new PointRecord(series, ...point.before) }),
    ...(point.after && { after: new PointRecord(series, ...point.after) }),
  };
}

function tooOldError(collection: CollectionInfo, time: number, oldest: number): Error {
  return themisError('POINT_TOO_OLD', {
    message: `collection "${shownNameOf(collection)}" keeps points from ${tryFormatIso(oldest)} on; this one is of ${tryFormatIso(time)}`,
  });
}

function noPoint(collection: CollectionInfo, time?: Value): Error {
  if (!isNumber(time))
    return themisError('INVALID_POINT', {
      message: `collection "${shownNameOf(collection)}" holds time series: a point is named by an object with its time and tags`,
    });
  return themisError('ENTITY_NOT_FOUND', {
    message: `collection "${shownNameOf(collection)}" has no point at ${time} in the series with these tags`,
  });
}
