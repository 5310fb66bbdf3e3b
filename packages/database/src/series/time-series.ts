import { hasCode } from '@themisdb/base';
import { TooManyBuckets } from '@themisdb/models';
import {
  errorToBody,
  themisError,
  type SeriesAggregateResponse,
  type SeriesAggregateRequest,
  type SeriesPutResponse,
  type SeriesPutRequest,
  type SeriesQueryResponse,
  type SeriesQueryRequest,
} from '@themisdb/protocol';
import { shownNameOf, type CollectionInfo } from '@themisdb/catalog';
import type { PointRange, Transaction } from '@themisdb/storage';
import { mustCollection } from '../lookup/must-collection.ts';
import type { Session, Written } from '../session/session.ts';
import { aggregateGroup } from './aggregate-group.ts';
import { findSeries, type FoundSeries, type Tags } from './find-series.ts';
import { aggregateOf, rangeOf, writesOf, type PointPosition, type Writes } from './requests.ts';
import { SeriesReader } from './series-reader.ts';

const limitDefault = 1000;
/** The maximum number of points, or of buckets times functions, in one response. */
const cellsMax = 1_000_000;

/** Writes, reads and aggregates time series points for a caller. */
export class TimeSeries {
  readonly #session: Session;

  constructor(session: Session) {
    this.#session = session;
  }

  /**
   * Writes points. Points older than the retention period are skipped and listed in the result.
   *
   * @throws INVALID_POINT, in which case nothing is written.
   */
  async put(request: SeriesPutRequest): Promise<Written<SeriesPutResponse>> {
    const writes = await writesOf(request, this.#session.timeSlice());
    return this.#session.write(async (transaction) => {
      const collection = this.#collection(transaction, request.collection);
      const { written, tooOld, merged } = await transaction
        .writer(collection)
        .putPoints(writes.series)
        .catch((cause: unknown) => {
          throw withRequestPosition(cause, writes);
        });
      const error = errorToBody(
        themisError('POINT_TOO_OLD', {
          message: `the point is older than collection "${shownNameOf(collection)}" keeps points`,
        }),
      );
      const refused = tooOld.map(({ series, point }) => ({
        ...writes.position(series, point),
        error,
      }));
      const positions = merged.map(({ series, point }) => writes.position(series, point));
      return () => ({ written, refused, ...(merged.length > 0 && { merged: positions }) });
    });
  }

  /**
   * Returns the points of each series that matches the tags.
   *
   * @throws LIMIT_EXCEEDED if there are more than a million points.
   */
  query(request: SeriesQueryRequest): Promise<SeriesQueryResponse> {
    const range = rangeOf(request);
    return this.#session.read(async (transaction) => {
      const reader = this.#reader(transaction, request.collection);
      const series: SeriesQueryResponse['series'][number][] = [];
      let cells = 0;
      for (const found of await findSeries(reader, request.tags)) {
        const { times, values, has_more } = await readPoints(reader, found, range, request);
        if (times.length === 0) continue;
        cells += times.length;
        if (cells > cellsMax) throw resultTooLarge('points');
        series.push({ tags: found.tags, times, values, has_more });
      }
      return { series };
    });
  }

  /** Aggregates the matching series into time buckets. @throws LIMIT_EXCEEDED above a million values. */
  aggregate(request: SeriesAggregateRequest): Promise<SeriesAggregateResponse> {
    const wanted = aggregateOf(request);
    return this.#session.read(async (transaction) => {
      const reader = this.#reader(transaction, request.collection);
      const series: SeriesAggregateResponse['series'][number][] = [];
      let bucketsMax = Math.floor(cellsMax / wanted.functions.length);
      try {
        for (const { tags, members } of groupsOf(
          await findSeries(reader, request.tags),
          request.by,
        )) {
          const { times, columns } = await aggregateGroup(reader, members, {
            ...wanted,
            bucketsMax,
          });
          bucketsMax -= times.length;
          if (times.length > 0) series.push({ tags, times, columns });
        }
      } catch (error) {
        if (error instanceof TooManyBuckets) throw resultTooLarge('buckets');
        throw error;
      }
      return { series };
    });
  }

  #reader(transaction: Transaction, name: string): SeriesReader {
    return new SeriesReader(
      transaction,
      this.#collection(transaction, name),
      this.#session.timeSlice(),
    );
  }

  #collection({ catalog }: Transaction, name: string): CollectionInfo {
    const collection = mustCollection(catalog, this.#session.namespace, name);
    if (collection.model === 'timeseries') return collection;
    throw themisError('MODEL_MISMATCH', {
      message: `collection "${name}" has model ${collection.model}; points need a collection of model timeseries`,
    });
  }
}

/** Rewrites an INVALID_POINT error to give the point's position in the request. */
function withRequestPosition(error: unknown, writes: Writes): unknown {
  if (!hasCode(error, 'INVALID_POINT')) return error;
  const { series, point } = error.details as { readonly series?: number; readonly point?: number };
  if (series === undefined) return error;
  const position: Partial<PointPosition> =
    point === undefined ? writes.positionOfSeries(series) : writes.position(series, point);
  const where = Object.entries(position).map(([name, at]) => `${name} ${at}`);
  return themisError('INVALID_POINT', {
    message: `${where.join(', ')}: ${error.message}`,
    details: position,
  });
}

interface Group {
  readonly tags: Tags;
  readonly members: FoundSeries[];
}

/** Groups series by the tags named in `by`. Without `by`, each series forms its own group. */
function groupsOf(
  series: readonly FoundSeries[],
  by: readonly string[] | undefined,
): readonly Group[] {
  if (by === undefined) return series.map((each) => ({ tags: each.tags, members: [each] }));
  const groups = new Map<string, Group>();
  for (const each of series) {
    const tags: Record<string, Tags[string]> = {};
    for (const name of by) if (each.tags[name] !== undefined) tags[name] = each.tags[name];
    const key = JSON.stringify(tags);
    const group = groups.get(key);
    if (group === undefined) groups.set(key, { tags, members: [each] });
    else group.members.push(each);
  }
  return [...groups.values()];
}

/** Reads up to `limit` points from the start or the end of a series, and reports whether there are more. */
async function readPoints(
  reader: SeriesReader,
  series: FoundSeries,
  range: PointRange,
  { limit = limitDefault, keep = 'first' }: SeriesQueryRequest,
): Promise<{ times: number[]; values: number[]; has_more: boolean }> {
  const reverse = keep === 'last';
  const times: number[] = [];
  const values: number[] = [];
  let has_more = false;
  for await (const piece of reader.read(series, { ...range, reverse })) {
    const { length } = piece.times;
    const taken = Math.min(length, limit - times.length);
    for (let i = 0; i < taken; i++) {
      const at = reverse ? length - 1 - i : i;
      times.push(piece.times[at]!);
      values.push(piece.values[at]!);
    }
    has_more = taken < length;
    if (has_more) break;
  }
  return reverse
    ? { times: times.reverse(), values: values.reverse(), has_more }
    : { times, values, has_more };
}

function resultTooLarge(what: 'points' | 'buckets'): Error {
  const advice =
    what === 'points'
      ? 'ask for fewer series, a shorter range or a smaller limit'
      : 'ask for fewer series, a shorter range or larger buckets';
  return themisError('LIMIT_EXCEEDED', {
    message: `the response would have more than ${cellsMax} ${what === 'points' ? 'points' : 'values'}: ${advice}`,
    details: { limit: 'response' },
  });
}
