import { hasCode, isNumber, isObject, type Value, type ValueObject } from '@themisdb/base';
import { themisError, tryFormatIso, type Uuid } from '@themisdb/protocol';
import { uuidOfKey } from '@themisdb/sharding';
import type { CollectionInfo } from '../contract/catalog.ts';
import type { Points, SeriesWrite, SeriesWritten } from '../contract/series.ts';
import type { WriteResult } from '../contract/transaction.ts';
import { keyText } from '../format/keys.ts';
import { readRecords } from './reader.ts';
import type { TransactionState } from './state.ts';
import { between, positionOf } from '../series/points.ts';
import { inOrder, pointsOf, seriesKeyOf, tagsOf, timeOf, valueOf } from '../series/check-points.ts';
import { Pause } from '../series/pause.ts';
import { PendingPoints } from '../series/pending-points.ts';
import { PointRecord } from '../series/point-record.ts';
import { readPoints } from './read-points.ts';
import { oldestKept } from '../series/retention.ts';

type Failed = { readonly error: unknown };
type Outcome = WriteResult | Failed;

/** Creates the records of series that are new: with their tags, under the given `_key`. */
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

/** See `Transaction.putPoints`. */
export async function putPoints(
  state: TransactionState,
  collection: CollectionInfo,
  given: readonly SeriesWrite[],
  create: CreateSeries,
): Promise<SeriesWritten> {
  const oldest = oldestKept(collection, state.nowMs);
  const pause = new Pause(state.context.env.timers);
  const tooOld: { readonly series: number; readonly point: number }[] = [];
  const targets: Target[] = [];
  const writes: Points[][] = [];
  let written = 0;
  for (const [series, write] of given.entries()) {
    const pieces: Points[] = [];
    for (const [from, to] of slicesOf(write)) {
      const points = inSeries(series, () => pointsOf(write, from, to));
      const kept = between(points, oldest, Infinity);
      if (kept.times.length < points.times.length)
        for (let point = from; point < to; point++)
          if (timeOf(write.times[point]!) < oldest) tooOld.push({ series, point });
      if (kept.times.length > 0) pieces.push(kept);
      await pause.after(to - from);
    }
    written += write.times.length;
    if (pieces.length === 0) continue;
    const tags = inSeries(series, () => tagsOf(write.tags));
    targets.push(targetOf(collection, tags));
    writes.push(pieces);
  }
  state.mustFit(pointBytes * written, targets.length);
  await ensureSeries(state, collection, targets, create);
  targets.forEach((target, i) => {
    for (const points of writes[i]!) buffer(state, collection, target, points);
  });
  return { written: written - tooOld.length, tooOld };
}

/** Positions of points that are checked without a pause; an empty series has one slice. */
function* slicesOf({ times }: SeriesWrite): Generator<readonly [from: number, to: number]> {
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

/** INSERT: documents `{time, value, …tags}`; results or errors in their order. */
export async function insertPoints(
  state: TransactionState,
  collection: CollectionInfo,
  documents: readonly ValueObject[],
  create: CreateSeries,
): Promise<Outcome[]> {
  const groups = new Groups(collection);
  const oldest = oldestKept(collection, state.nowMs);
  const results = documents.map((document): Outcome => {
    try {
      const time = timeOf(document['time'] ?? null);
      const value = valueOf(document['value'] ?? null);
      if (time < oldest) throw tooOldError(collection, time, oldest);
      const target = groups.add(tagsOf(document, columns), time, value);
      return resultOf(state, target, { after: [time, value] });
    } catch (error) {
      return { error };
    }
  });
  state.mustFit(pointBytes * documents.length, groups.targets.length);
  await ensureSeries(state, collection, groups.targets, create);
  groups.forEach((target, points) => buffer(state, collection, target, points));
  return results;
}

/** REMOVE: points named by documents with their time and the tags of their series. */
export async function removePoints(
  state: TransactionState,
  collection: CollectionInfo,
  documents: readonly Value[],
): Promise<Outcome[]> {
  const groups = new Groups(collection);
  const wanted = documents.map((document): { target: Target; time: number } | Failed => {
    try {
      if (!isObject(document)) throw noPoint(collection);
      const time = timeOf(document['time'] ?? null);
      return { target: groups.add(tagsOf(document, columns), time, NaN), time };
    } catch (error) {
      return { error };
    }
  });
  state.mustFit(pointBytes * documents.length, groups.targets.length);
  const found = new Map<Target, Points>();
  for (const { target, points } of groups.all()) {
    const there = await pointsAt(state, collection, target, points.times);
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

/** A series was removed: its points go with it. */
export function removeSeries(
  state: TransactionState,
  collection: CollectionInfo,
  uuid: Uuid,
): void {
  state.points ??= new PendingPoints();
  state.points.clear(state.recordKey(collection, uuid));
}

/** Returns those of the given times at which the series has a point, in ascending order. */
async function pointsAt(
  state: TransactionState,
  collection: CollectionInfo,
  { uuid }: Target,
  wanted: Float64Array,
): Promise<Points> {
  const times: number[] = [];
  const values: number[] = [];
  const range = { from: wanted[0]!, to: wanted[wanted.length - 1]! };
  for await (const piece of readPoints(state, collection, uuid, range)) {
    let at = 0;
    for (const time of wanted) {
      while (at < piece.times.length && piece.times[at]! < time) at++;
      if (piece.times[at] !== time) continue;
      times.push(time);
      values.push(piece.values[at]!);
    }
  }
  return { times: Float64Array.from(times), values: Float64Array.from(values) };
}

/** Single points, gathered by their series. */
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

  forEach(visit: (target: Target, points: Points) => void): void {
    for (const { target, points } of this.all()) visit(target, points);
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
    else state.guards.add(keyText(state.recordKey(collection, uuid)));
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
  state.points ??= new PendingPoints();
  state.points.add(state.recordKey(collection, uuid), points);
  state.writeBuffer.bytes += pointBytes * points.times.length + 100;
  state.writes++;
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

function tooOldError({ name }: CollectionInfo, time: number, oldest: number): Error {
  return themisError('POINT_TOO_OLD', {
    message: `collection "${name}" keeps points from ${tryFormatIso(oldest)} on; this one is of ${tryFormatIso(time)}`,
  });
}

function noPoint({ name }: CollectionInfo, time?: Value): Error {
  if (!isNumber(time))
    return themisError('INVALID_POINT', {
      message: `collection "${name}" holds time series: a point is named by an object with its time and tags`,
    });
  return themisError('ENTITY_NOT_FOUND', {
    message: `collection "${name}" has no point at ${time} in the series with these tags`,
  });
}
