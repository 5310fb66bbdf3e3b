/**
 * Estimated cardinality and cost. One cost unit is one record read by a full scan. The other factors are relative to
 * that, and only their order of magnitude matters.
 */
export interface Estimate {
  /** The node's output rows. */
  readonly rows: number;
  /** The cumulative cost of this node and its inputs. */
  readonly cost: number;
}

export const costs = {
  /** Seeking to the start of an index range. */
  seek: 2,
  /** One entry of an index. */
  entry: 0.6,
  /** One record fetched by key. */
  fetch: 2,
  /** One row of a hash table built or probed. */
  hash: 0.3,
  /** One row computed, compared or moved. */
  row: 0.1,
} as const;

/** Default selectivities of conditions. */
export const shares = {
  equality: 0.1,
  rangeOpen: 0.33,
  rangeClosed: 0.11,
  notNull: 0.95,
  other: 0.5,
} as const;
