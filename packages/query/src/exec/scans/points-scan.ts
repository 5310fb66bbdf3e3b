import { isNumber, typeRank, type Value } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';
import {
  looksLikeSeconds,
  PointRecord,
  type PointRange,
  type SeriesOfPoints,
  type StoredRecord,
} from '@themisdb/storage';
import type { CollectionInfo } from '@themisdb/catalog';
import type { Evaluate } from '@themisdb/expression';
import type { Test } from '../filter.ts';
import { limitValue } from '../limit.ts';
import type { Row, Run } from '../operator.ts';
import type { Reader, Source } from './scan.ts';

export interface PointsScanDeps {
  readonly collection: CollectionInfo;
  /** The records of the series. */
  readonly series: Source<StoredRecord>;
  /** Reads the fields that `test` needs. */
  readonly reader: Reader<StoredRecord>;
  /** Evaluated once per series, on its tags. */
  readonly test: Test | undefined;
  readonly times: readonly TimeBoundCode[];
  /** Limits each series to its earliest or latest `count` points. */
  readonly ends: { readonly count: Evaluate; readonly latest: boolean } | undefined;
}

export interface TimeBoundCode {
  readonly kind: 'lower' | 'upper' | 'equal';
  readonly value: Evaluate;
  readonly inclusive: boolean;
}

/** Scans a time series collection, and produces its points as records, one series after another. */
export function pointsScan(deps: PointsScanDeps): Source<StoredRecord> {
  return {
    async *open(outer, run, limit, ringRanges) {
      mustNotReadPastSnapshot(deps.collection, run);
      const range = await rangeOf(deps.times, outer, run);
      if (range.from! > range.to!) return;
      const { ends } = deps;
      const most =
        ends === undefined ? undefined : await limitValue(ends.count, { row: outer }, run);
      const wanted = Math.min(limit ?? Infinity, most ?? Infinity);
      const reverse = ends?.latest === true;
      let left = limit ?? Infinity;
      for await (const records of deps.series.open(outer, run, undefined, ringRanges)) {
        for (const record of records) {
          const series = seriesOf(record);
          if (!(await passes(series, deps, outer, run))) continue;
          const request = { ...range, reverse };
          for await (const rows of rowsOf(series, request, Math.min(wanted, left), deps, run)) {
            left -= rows.length;
            yield rows;
          }
          if (left <= 0) return;
        }
      }
    },
  };
}

/** Reads the points of one series in the scan direction. */
async function* rowsOf(
  series: SeriesOfPoints,
  range: PointRange,
  wanted: number,
  { collection }: PointsScanDeps,
  run: Run,
): AsyncGenerator<readonly StoredRecord[], void> {
  let left = wanted;
  if (left <= 0) return;
  for await (const { times, values } of run.transaction.readPoints(
    collection,
    series.uuid,
    range,
  )) {
    const count = Math.min(left, times.length);
    const start = range.reverse === true ? times.length - count : 0;
    const rows = new Array<StoredRecord>(count);
    for (let i = 0; i < count; i++)
      rows[i] = new PointRecord(series, times[start + i]!, values[start + i]!);
    run.counters.scannedFull += count;
    yield rows;
    left -= count;
    if (left === 0) return;
    if (run.checkpoint()) await run.pause();
  }
}

function passes(
  series: SeriesOfPoints,
  { test, reader }: PointsScanDeps,
  outer: Row,
  run: Run,
): boolean | Promise<boolean> {
  if (test === undefined) return true;
  const row = outer.slice();
  reader.early(new PointRecord(series, 0, 0), row);
  return run.evaluate((context) => test(row, context));
}

function seriesOf(record: StoredRecord): SeriesOfPoints {
  const { _key, _id, _rev, _urn, ...tags } = record.document();
  return { uuid: record.uuid, version: record.version, tags };
}

/**
 * Intersects the bounds into one time range. Non-numeric bounds sort before or after all numbers, as in any comparison.
 */
async function rangeOf(
  bounds: readonly TimeBoundCode[],
  outer: Row,
  run: Run,
): Promise<PointRange> {
  let from = -Infinity;
  let to = Infinity;
  for (const { kind, value, inclusive } of bounds) {
    const bound = await run.evaluate((context) => value(outer, context));
    const mistake = mistakeIn(bound);
    if (mistake !== undefined) run.context.warn('AQL_INVALID_ARGUMENT_TYPE', mistake);
    const at = placeOf(bound);
    const step = inclusive || kind === 'equal' ? 0 : 1;
    if (kind !== 'upper') from = Math.max(from, isWhole(at) ? at + step : Math.ceil(at));
    if (kind !== 'lower') to = Math.min(to, isWhole(at) ? at - step : Math.floor(at));
  }
  return { from, to };
}

/** Returns a warning for a bound that is almost certainly a mistake. */
function mistakeIn(bound: Value): string | undefined {
  if (typeof bound === 'string')
    return `The time of a point is a number, and was compared with a string: write DATE_TIMESTAMP(${JSON.stringify(bound.slice(0, 40))}).`;
  if (typeof bound === 'number' && looksLikeSeconds(bound))
    return `The time of a point is in milliseconds, and was compared with what looks like seconds: write ${Math.round(bound * 1000)} instead of ${bound}.`;
  return undefined;
}

function isWhole(at: number): boolean {
  return Number.isInteger(at);
}

function placeOf(value: Value): number {
  if (isNumber(value)) return Number(value);
  return typeRank(value) < typeRank(0) ? -Infinity : Infinity;
}

/** Rejects `asOf` reads. Points are not versioned, and series created later would be silently missing. */
function mustNotReadPastSnapshot({ name }: CollectionInfo, { transaction }: Run): void {
  if (transaction.indexesReadable) return;
  throw themisError('NOT_IMPLEMENTED', {
    message: `collection "${name}" holds time series, whose points cannot be read at a past timestamp`,
  });
}

/** Counts the points of all series. */
export async function countPoints(collection: CollectionInfo, run: Run): Promise<number> {
  mustNotReadPastSnapshot(collection, run);
  let count = 0;
  for await (const records of run.transaction.scan(collection)) {
    for (const { uuid } of records) {
      for await (const { times } of run.transaction.readPoints(collection, uuid))
        count += times.length;
      if (run.checkpoint()) await run.pause();
    }
  }
  return count;
}
