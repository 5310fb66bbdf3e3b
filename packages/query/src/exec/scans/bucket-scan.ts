// The scan of a time series that sums up buckets of time for the next COLLECT. See `PointsAccess.buckets`.

import { thresholds } from '@themisdb/base';
import { Columns, grown, Numbers } from '@themisdb/columnar';
import {
  bucketEndOf,
  evaluateAll,
  mapOperands,
  type BucketEnd,
  type Bucketing,
  type Evaluate,
} from '@themisdb/expression';
import { BucketTotals, sumOf } from '@themisdb/models';
import { reference, type Expression, type PlanAggregate } from '@themisdb/planner';
import { PointRecord, type PointTotals, type SeriesOfPoints } from '@themisdb/storage';
import { asRows } from '../batches.ts';
import type { Batch, ColumnOperator, Execution, Row } from '../operator.ts';
import { columnOf, matchingSeries, rangeOf, type PointsScanDeps } from './points-scan.ts';
import type { Field } from './read-record.ts';

export interface BucketScanDeps extends PointsScanDeps {
  readonly buckets: readonly {
    readonly kind: Bucketing['kind'];
    readonly operands: readonly Evaluate[];
  }[];
  readonly fields: readonly Field[];
  /** The registers of `totalVariables`. */
  readonly totals: readonly number[];
}

const totalNames = ['count', 'sum', 'min', 'max', 'last', 'lastTime'] as const;
type TotalName = (typeof totalNames)[number];

const variableOf = (name: TotalName): string => `\u0000${name}`;

/** The internal variables through which the scan passes the totals of a bucket. */
export const totalVariables: readonly string[] = totalNames.map(variableOf);

/** Whether `inputOf` is the state of an accumulator, rather than an argument. */
export function takesStates({ total }: PlanAggregate): boolean {
  return total === 'count' || total === 'sum';
}

/** The expression that an aggregate reads: its argument, or the total that stands for it. */
export function inputOf({ total, argument }: PlanAggregate): Expression {
  if (total === undefined) return argument;
  const { span } = argument;
  const read = (name: TotalName): Expression => reference(variableOf(name), span);
  if (total === 'count') return read('count');
  if (total === 'sum') return { type: 'Array', span, elements: [read('sum'), read('count')] };
  const replaced = (part: Expression): Expression =>
    part.type === 'Member'
      ? read(part.name === 'time' ? 'lastTime' : total)
      : mapOperands(part, replaced);
  return replaced(argument);
}

const batchBucketsMin = 8192;

export function makeBucketScan(nodeId: number, deps: BucketScanDeps): ColumnOperator {
  return {
    nodeId,
    columns: 'makes',
    async *open(input, run) {
      for await (const outers of asRows(input, run))
        for (const outer of outers) yield* batchesFor(outer, deps, run);
    },
  };
}

async function* batchesFor(
  outer: Row,
  deps: BucketScanDeps,
  run: Execution,
): AsyncGenerator<Batch | Columns, void> {
  const range = await rangeOf(deps, outer, run);
  if (range.from! > range.to!) return;
  const reader = run.transaction.reader(deps.collection);
  const found = new BucketColumns();
  let buckets: BucketTotals | undefined;
  for await (const series of matchingSeries(deps, outer, run)) {
    buckets ??= new BucketTotals({
      endOf: await bucketEnds(deps, outer, run),
      take: (totals) => found.add(totals),
      isCounter: false,
      // The aggregates then detect an overflow, and keep integers exact, as they do for single points.
      sumMax: Number.MAX_SAFE_INTEGER,
    });
    for await (const piece of reader.readTotals(series.uuid, range, buckets.suffices)) {
      run.counters.scannedFull += 'times' in piece ? piece.times.length : piece.length;
      buckets.add(piece);
      if (found.length >= batchBucketsMin) yield* batchesOf(found.take(), series, outer, deps, run);
      if (run.checkpoint()) await run.pause();
    }
    buckets.flush();
    if (found.length > 0) yield* batchesOf(found.take(), series, outer, deps, run);
  }
}

type Totals<Column> = Record<TotalName | 'firstTime' | 'first', Column>;

/** The totals of consecutive buckets. They are columns, because a bucket may have a single point. */
class BucketColumns {
  length = 0;
  #columns = eachColumn(() => new Float64Array());

  add(totals: PointTotals): void {
    const at = this.length++;
    if (at === this.#columns.count.length)
      this.#columns = eachColumn((name) => grown(this.#columns[name], this.length));
    const { count, sum, min, max, firstTime, first, lastTime, last } = this.#columns;
    count[at] = totals.count;
    sum[at] = sumOf(totals);
    min[at] = totals.min;
    max[at] = totals.max;
    firstTime[at] = totals.firstTime;
    first[at] = totals.first;
    lastTime[at] = totals.lastTime;
    last[at] = totals.last;
  }

  /** Removes all buckets. */
  take(): Totals<Float64Array<ArrayBuffer>> {
    const columns = eachColumn((name) => this.#columns[name].slice(0, this.length));
    this.length = 0;
    return columns;
  }
}

function eachColumn<Column>(make: (name: keyof Totals<Column>) => Column): Totals<Column> {
  const names = [...totalNames, 'firstTime', 'first'] as const;
  return Object.fromEntries(names.map((name) => [name, make(name)])) as Totals<Column>;
}

/** A bucket ends where the first of the functions changes its result. */
async function bucketEnds(
  { buckets }: BucketScanDeps,
  outer: Row,
  run: Execution,
): Promise<BucketEnd> {
  const ends = await run.evaluate((context) =>
    buckets.map(({ kind, operands }) => bucketEndOf(kind, evaluateAll(operands, outer, context))),
  );
  if (ends.length === 1) return ends[0]!;
  return (time) => ends.reduce((least, endOf) => Math.min(least, endOf(time)), Infinity);
}

function* batchesOf(
  buckets: Totals<Float64Array<ArrayBuffer>>,
  series: SeriesOfPoints,
  outer: Row,
  { fields, totals, reader }: BucketScanDeps,
  run: Execution,
): Generator<Batch | Columns, void> {
  const { firstTime: times, first: values } = buckets;
  const columns = totalNames.map((name) => buckets[name]);
  const hasDocument = fields.some(({ steps }) => steps.length === 0);
  if (!hasDocument && 8 * times.length >= thresholds.columnRowsMin)
    return yield Columns.of([outer], times.length).with(
      [...fields.map(({ register }) => register), ...totals],
      [
        ...fields.map(({ steps }) => columnOf({ series, times, values }, steps)),
        ...columns.map((column) => new Numbers(column)),
      ],
    );
  const rows = Array.from(times, (time, at) => {
    const row = outer.slice();
    const point = new PointRecord(series, time, values[at]!);
    reader.early(point, row);
    reader.late(point, row);
    totals.forEach((register, i) => (row[register] = columns[i]![at]!));
    return row;
  });
  while (rows.length > 0) yield rows.splice(0, run.batchRows);
}
