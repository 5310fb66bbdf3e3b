import type { TimeSlice, Meter, Steps } from '@themisdb/base';
import {
  bucketStart,
  nextBucket,
  SeriesAggregate,
  type AggregateColumns,
  type AggregateRequest,
  type Neighbours,
  type Point,
} from '@themisdb/models';
import type { PointRange, PointTotals } from '@themisdb/storage';
import type { FoundSeries } from './find-series.ts';
import type { SeriesReader } from './series-reader.ts';

/**
 * Aggregates a group of series. Rates and gap filling depend on the points just outside the time range.
 * These are read too, so that the value of a bucket does not depend on where the range begins or ends.
 *
 * @throws TooManyBuckets
 */
export async function aggregateGroup(
  reader: SeriesReader,
  members: readonly FoundSeries[],
  request: AggregateRequest,
): Promise<AggregateColumns> {
  const { from, to, size, zone, fill } = request;
  const aggregate = new SeriesAggregate(request);
  const suffices = (totals: PointTotals): boolean => aggregate.suffices(totals);
  // The request's end is exclusive, but the end of a `PointRange` is inclusive.
  const range = { from, to: to === undefined ? undefined : to - 1 };
  let [latest, earliest] = [-Infinity, Infinity];
  for (const member of members) {
    const { before, after } = aggregate.needsNeighbours
      ? await pointsAround(reader, member, request)
      : {};
    latest = Math.max(latest, before?.time ?? -Infinity);
    earliest = Math.min(earliest, after?.time ?? Infinity);
    aggregate.beginSeries(before);
    for await (const piece of reader.readTotals(member, range, suffices)) aggregate.add(piece);
    aggregate.endSeries(after);
  }
  const outside = (start: number, end: number): Promise<AggregateColumns> =>
    aggregateGroup(reader, members, {
      ...request,
      fill: 'none',
      from: start,
      to: end,
      bucketsMax: 1,
    });
  const around: { before?: AggregateColumns; after?: AggregateColumns } = {};
  if (aggregate.fillsFromNeighbours && latest > -Infinity) {
    const start = bucketStart(latest, size!, zone);
    around.before = await outside(start, Math.min(from!, nextBucket(start, size!, zone)));
  }
  if (aggregate.fillsFromNeighbours && fill === 'linear' && earliest < Infinity) {
    const start = bucketStart(earliest, size!, zone);
    around.after = await outside(Math.max(to!, start), nextBucket(start, size!, zone));
  }
  return inSlices(reader.slice, (meter) => aggregate.result(meter, around));
}

async function pointsAround(
  reader: SeriesReader,
  series: FoundSeries,
  { from, to }: AggregateRequest,
): Promise<Neighbours<Point>> {
  const nearest = async (range: PointRange): Promise<Point | undefined> => {
    for await (const { times, values } of reader.read(series, range)) {
      const at = range.reverse === true ? times.length - 1 : 0;
      return { time: times[at]!, value: values[at]! };
    }
    return undefined;
  };
  return {
    before: from === undefined ? undefined : await nearest({ to: from - 1, reverse: true }),
    after: to === undefined ? undefined : await nearest({ from: to }),
  };
}

/** The units of work between two checks of the clock, which take about a millisecond. */
const stepUnits = 50_000;

async function inSlices<T>(slice: TimeSlice, begin: (meter: Meter) => Steps<T>): Promise<T> {
  let left = stepUnits;
  const steps = begin({ work: (units) => (left -= units) <= 0, charge: () => undefined });
  for (let next = steps.next(); ; next = steps.next()) {
    await slice.next();
    if (next.done === true) return next.value;
    left = stepUnits;
  }
}
