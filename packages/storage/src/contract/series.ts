import type { Value, ValueObject } from '@themisdb/base';

/**
 * Points of one series in strictly ascending time order, as two columns of equal length. Times are
 * integer milliseconds since 1970. The arrays must not be modified.
 */
export interface Points {
  readonly times: Float64Array;
  readonly values: Float64Array;
}

/** A block of points with encrypted values, which can be copied without the key. It lies within one day. */
export interface EncryptedPoints {
  readonly times: Float64Array;
  readonly block: Uint8Array;
}

/** One stored block of a series. Later blocks replace the points of earlier ones, and the value NaN removes a point. */
export interface PointBlock {
  readonly points: Points | EncryptedPoints;
  /** Whether the block has not been compacted yet. */
  readonly isFresh: boolean;
}

/** Points to write to one series, in any order. If times are equal, the last point wins. */
export interface SeriesWrite {
  /** The strings, numbers or booleans that together identify the series. */
  readonly tags: ValueObject;
  /** Milliseconds since 1970, or ISO 8601 dates. */
  readonly times: readonly Value[];
  /** One value per time. */
  readonly values: readonly Value[];
  /**
   * Whether the points were copied from a store. If so, they bypass input validation and the retention
   * period, their times must be in ascending order, and the value NaN removes a point.
   */
  readonly isVerbatim?: boolean | undefined;
  /**
   * The block of some `EncryptedPoints`, which is stored as it is, instead of `times` and `values`. The transaction
   * cannot read the series afterwards.
   */
  readonly block?: Uint8Array | undefined;
  /** Whether `merged` is to report every point that replaces another. */
  readonly reportsReplacements?: boolean | undefined;
  /** Thrown before any point is written, if `merged` would report one of this series. */
  readonly mergeError?: Error | undefined;
}

export interface SeriesWritten {
  readonly written: number;
  /** The input positions of points that were skipped because they are older than the retention period. */
  readonly tooOld: readonly { readonly series: number; readonly point: number }[];
  /**
   * The input positions of points that overwrote another point with the same time. This is reported if the
   * other point came earlier in the same call, or if the times became equal only through rounding to
   * milliseconds.
   */
  readonly merged: readonly { readonly series: number; readonly point: number }[];
}

export interface PointRange {
  /** The inclusive start time. */
  readonly from?: number | undefined;
  /** The inclusive end time. */
  readonly to?: number | undefined;
  /** Returns the batches latest first. Points within a batch are always in ascending order. */
  readonly reverse?: boolean | undefined;
  /** Whether only the times are wanted. The read then needs no key, and its values are meaningless. */
  readonly omitsValues?: boolean | undefined;
}

/** Aggregates over consecutive points of one series. */
export interface PointTotals {
  count: number;
  /** A compensated sum: `lost` accumulates the rounding error, so that ten times 0.1 is exactly 1. */
  sum: number;
  lost: number;
  min: number;
  max: number;
  firstTime: number;
  first: number;
  lastTime: number;
  last: number;
  /** The increase of a counter from the first point to the last; NaN if it is not known exactly. */
  increase: number;
}

/** Either raw points or aggregates over consecutive points, in time order. */
export type PointsOrTotals = Points | readonly PointTotals[];
