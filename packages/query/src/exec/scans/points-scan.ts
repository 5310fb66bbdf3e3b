import { isNumber, thresholds, typeRank, type Value } from '@themisdb/base';
import { Columns, Constant, Numbers, type Vector } from '@themisdb/columnar';
import { themisError } from '@themisdb/protocol';
import {
  looksLikeSeconds,
  PointRecord,
  type PointRange,
  type Points,
  type ScanRequest,
  type SeriesOfPoints,
  type StoredRecord,
} from '@themisdb/storage';
import { shownNameOf, type CollectionInfo } from '@themisdb/catalog';
import type { Evaluate } from '@themisdb/expression';
import { sameSteps, type SeriesEnd } from '@themisdb/planner';
import { attributeAt } from '../attribute-path.ts';
import { asRows } from '../batches.ts';
import { filterBatch, type Conditions, type Test } from '../filter.ts';
import { limitValue } from '../limit.ts';
import type { ColumnOperator, Row, Execution } from '../operator.ts';
import type { Field } from './read-record.ts';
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
  /** See `PointsAccess`. */
  readonly ends: { readonly count: Evaluate; readonly sides: readonly SeriesEnd[] } | undefined;
}

export interface TimeBoundCode {
  readonly kind: 'lower' | 'upper' | 'equal';
  readonly value: Evaluate;
  readonly inclusive: boolean;
}

/** Consecutive points of one series. */
interface SeriesPart extends Points {
  readonly series: SeriesOfPoints;
}

/** Scans a time series collection, and produces its points as records, one series after another. */
export function pointsScan(deps: PointsScanDeps): Source<StoredRecord> {
  return {
    async *open(outer, run, limit, ringRanges) {
      for await (const { series, times, values } of partsOf(deps, outer, run, {
        limit,
        ringRanges,
      })) {
        const rows = new Array<StoredRecord>(times.length);
        for (let i = 0; i < rows.length; i++)
          rows[i] = new PointRecord(series, times[i]!, values[i]!);
        yield rows;
      }
    },
  };
}

const columnRowsMax = 16_384;

/** Like `pointsScan`, but passes the decoded arrays on as columns. A tag is a constant. */
export function makePointColumnScan(
  nodeId: number,
  deps: PointsScanDeps,
  fields: readonly Field[],
  conditions: Conditions,
): ColumnOperator {
  const registers = fields.map(({ register }) => register);
  return {
    nodeId,
    columns: 'makes',
    async *open(input, run) {
      for await (const outers of asRows(input, run))
        for (const outer of outers)
          for await (const part of coalesced(partsOf(deps, outer, run, {}))) {
            const vectors = fields.map(({ steps }) => columnOf(part, steps));
            for (let start = 0; start < part.times.length; start += columnRowsMax) {
              const end = Math.min(part.times.length, start + columnRowsMax);
              const slices = vectors.map((vector) => vector.slice(start, end));
              const batch = Columns.of([outer], end - start).with(registers, slices);
              // Rows cost more here than in a table, because each time has to be formatted.
              const isSmall = 8 * batch.length < thresholds.columnRowsMin;
              yield* filterBatch(isSmall ? batch.rows() : batch, conditions, run);
            }
          }
    },
  };
}

/** Joins the parts of a sparse series, whose chunks are too small for kernels. */
async function* coalesced(parts: AsyncIterable<SeriesPart>): AsyncGenerator<SeriesPart, void> {
  let waiting: SeriesPart[] = [];
  let count = 0;
  const take = (): SeriesPart => {
    const all = waiting;
    const { series } = all[0]!;
    const joined = { series, times: new Float64Array(count), values: new Float64Array(count) };
    let at = 0;
    for (const { times, values } of all) {
      joined.times.set(times, at);
      joined.values.set(values, at);
      at += times.length;
    }
    waiting = [];
    count = 0;
    return joined;
  };
  for await (const part of parts) {
    const isLarge = part.times.length >= joinedRowsMax;
    if (
      waiting.length > 0 &&
      (isLarge || count >= joinedRowsMax || part.series !== waiting[0]!.series)
    )
      yield take();
    if (isLarge) yield part;
    else {
      waiting.push(part);
      count += part.times.length;
    }
  }
  if (waiting.length > 0) yield take();
}

const joinedRowsMax = 2048;

export function columnOf({ series, times, values }: SeriesPart, steps: readonly string[]): Vector {
  if (sameSteps(steps, ['time'])) return new Numbers(times);
  if (sameSteps(steps, ['value'])) return new Numbers(values);
  return new Constant(attributeAt(series.tags, steps), times.length);
}

async function* partsOf(
  deps: PointsScanDeps,
  outer: Row,
  run: Execution,
  { limit, ringRanges }: ScanRequest,
): AsyncGenerator<SeriesPart, void> {
  const range = await rangeOf(deps, outer, run);
  if (range.from! > range.to!) return;
  const { ends } = deps;
  const most = ends === undefined ? Infinity : await limitValue(ends.count, { row: outer }, run);
  let left = limit ?? Infinity;
  for await (const series of matchingSeries(deps, outer, run, ringRanges)) {
    for (const side of ends?.sides ?? ['earliest']) {
      const request = { ...range, reverse: side === 'latest' };
      for await (const part of partsOfSeries(series, request, Math.min(most, left), deps, run)) {
        left -= part.times.length;
        yield part;
      }
    }
    if (left <= 0) return;
  }
}

/** Yields the series whose tags pass the test. */
export async function* matchingSeries(
  deps: PointsScanDeps,
  outer: Row,
  run: Execution,
  ringRanges?: ScanRequest['ringRanges'],
): AsyncGenerator<SeriesOfPoints, void> {
  for await (const records of deps.series.open(outer, run, undefined, ringRanges))
    for (const record of records) {
      const series = seriesOf(record);
      if (await passes(series, deps, outer, run)) yield series;
      if (run.checkpoint()) await run.pause();
    }
}

/** Reads the points of one series in the scan direction. */
async function* partsOfSeries(
  series: SeriesOfPoints,
  range: PointRange,
  wanted: number,
  { collection }: PointsScanDeps,
  run: Execution,
): AsyncGenerator<SeriesPart, void> {
  let left = wanted;
  if (left <= 0) return;
  for await (const { times, values } of run.transaction
    .reader(collection)
    .readPoints(series.uuid, range)) {
    const count = Math.min(left, times.length);
    const start = range.reverse === true ? times.length - count : 0;
    run.counters.scannedFull += count;
    yield {
      series,
      times: times.subarray(start, start + count),
      values: values.subarray(start, start + count),
    };
    left -= count;
    if (left === 0) return;
    if (run.checkpoint()) await run.pause();
  }
}

function passes(
  series: SeriesOfPoints,
  { test, reader }: PointsScanDeps,
  outer: Row,
  run: Execution,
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
export async function rangeOf(
  { collection, times: bounds }: PointsScanDeps,
  outer: Row,
  run: Execution,
): Promise<PointRange> {
  mustNotReadPastSnapshot(collection, run);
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
function mustNotReadPastSnapshot(collection: CollectionInfo, { transaction }: Execution): void {
  if (transaction.indexesReadable) return;
  throw themisError('NOT_IMPLEMENTED', {
    message: `collection "${shownNameOf(collection)}" holds time series, whose points cannot be read at a past timestamp`,
  });
}

/** Counts the points of all series. */
export async function countPoints(collection: CollectionInfo, run: Execution): Promise<number> {
  mustNotReadPastSnapshot(collection, run);
  let count = 0;
  for await (const records of run.transaction.reader(collection).scan()) {
    for (const { uuid } of records) {
      for await (const piece of run.transaction.reader(collection).readTotals(uuid, {}, () => true))
        if ('times' in piece) count += piece.times.length;
        else for (const totals of piece) count += totals.count;
      if (run.checkpoint()) await run.pause();
    }
  }
  return count;
}
