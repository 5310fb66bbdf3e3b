import type { ErrorBody } from './problems.ts';

/** A time: milliseconds since 1970, or an ISO 8601 date. */
export type TimeBody = number | string;

export type TagValue = string | number | boolean;

/** The points of one series, as parallel arrays of the same length. */
export interface SeriesPointsBody {
  readonly tags?: Readonly<Record<string, TagValue>>;
  readonly times: readonly TimeBody[];
  readonly values: readonly number[];
}

export interface PointBody {
  readonly tags?: Readonly<Record<string, TagValue>>;
  readonly time: TimeBody;
  readonly value: number;
}

/** Either `series` or `points`. */
export interface SeriesPutRequest {
  readonly collection: string;
  readonly series?: readonly SeriesPointsBody[];
  readonly points?: readonly PointBody[];
}

export interface SeriesPutResponse {
  readonly written: number;
  /** Points that are older than the retention period. `series` is absent if the request used `points`. */
  readonly refused: readonly {
    readonly series?: number;
    readonly point: number;
    readonly error: ErrorBody;
  }[];
  /**
   * The points that overwrote another point because both fall into the same millisecond. A point is
   * listed if it overwrote an earlier point of this request, or if it overwrote a stored point after its
   * time was rounded. These points do not count as `written`. Absent if there are none.
   */
  readonly merged?: readonly { readonly series?: number; readonly point: number }[];
}

/** Selects the points that a request applies to. */
export interface SeriesPlaceBody {
  readonly collection: string;
  /** Selects the series that have at least these tags. A list matches any of its values. */
  readonly tags?: Readonly<Record<string, TagValue | readonly TagValue[]>>;
  readonly from?: TimeBody;
  /** The end of the range (exclusive). */
  readonly to?: TimeBody;
}

export interface SeriesQueryRequest extends SeriesPlaceBody {
  /** Maximum number of points per series; default 1000. */
  readonly limit?: number;
  /** Which points `limit` keeps. Default `first`. */
  readonly keep?: 'first' | 'last';
}

export interface SeriesQueryResponse {
  readonly series: readonly {
    readonly tags: Readonly<Record<string, TagValue>>;
    readonly times: readonly number[];
    readonly values: readonly number[];
    /** The series has more points in the range than `limit`. */
    readonly has_more: boolean;
  }[];
}

export interface SeriesAggregateRequest extends SeriesPlaceBody {
  /**
   * The size of a bucket, as an ISO 8601 duration or in milliseconds. By default, all points go into one
   * bucket.
   */
  readonly every?: string | number;
  /** The IANA time zone of the buckets, and of a `from` or `to` without an offset. Default: UTC. */
  readonly timezone?: string;
  /** avg, min, max, sum, count, first, last, stddev, increase, rate, median, or p and a number, as in p99. */
  readonly functions: readonly string[];
  /** The tags by which series are grouped. Default: one group per series. */
  readonly by?: readonly string[];
  /** How to fill buckets without points. Default `none`: they are omitted. */
  readonly fill?: 'none' | 'null' | 'previous' | 'linear' | number;
}

/**
 * The result of an aggregation. Each group has its tags, the start times of its buckets, and one column
 * per function.
 */
export interface SeriesAggregateResponse {
  readonly series: readonly {
    readonly tags: Readonly<Record<string, TagValue>>;
    readonly times: readonly number[];
    readonly columns: Readonly<Record<string, readonly (number | null)[]>>;
  }[];
}
