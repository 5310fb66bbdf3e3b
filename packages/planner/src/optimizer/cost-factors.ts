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
  /** Starting a nested pipeline. */
  subquery: 5,
  /** Calling a function that is not inlined. */
  call: 50,
  /** Starting a scan under a policy, which is tested by a query of its own. */
  policyScan: 30,
  /** Starting a search of a text, vector or geo index. */
  search: 100,
  /** One hit of a ranked search. It is less than a fetch, because it saves computing the score or the distance. */
  rankedHit: 0.5,
  /** Looking up one entity in a search index. */
  probe: 3,
  /** The least cost of a full scan that competes with an index, because a small collection may grow. */
  scanMin: 200,
} as const;

/** Testing one row against a policy. Rows that agree in the deciding columns share a result, so few of them cause a call. */
export const policyCosts = { comparison: 0.1, subquery: 2, call: 10 } as const;

/** Default selectivities of conditions. */
export const shares = {
  equality: 0.1,
  rangeOpen: 0.33,
  rangeClosed: 0.11,
  notNull: 0.95,
  other: 0.5,
  /** The groups for each row. */
  groups: 0.2,
} as const;

/** From this size on, the difference between a lookup and the next record of a scan decides how to join. */
const largeRowsMin = 10_000;

/**
 * The cost of a lookup that a join repeats for each outer row. In a large collection, a fetch was measured to take as
 * long as scanning 14 records, and a seek as long as scanning 70. That holds only while the whole collection is
 * cached, and a scan also conflicts with more writers, so the factors lean towards lookups.
 */
export function repeatedCost(cost: number, isIndex: boolean, collectionRows: number): number {
  return collectionRows < largeRowsMin ? cost : isIndex ? 3.5 * cost + 15 : 5 * cost;
}

/** The cost of adding a row to a hash table. A large table no longer fits into the processor's caches. */
export function buildCost(rows: number): number {
  return rows * (rows < largeRowsMin ? costs.hash : 1.5);
}

/** Whether a hash join is likely to see all its outer rows first, and to keep only the inner rows with their keys. */
export function mayReduce(outerRows: number, innerRows: number, repeats: number): boolean {
  return repeats <= 1 && innerRows >= 1000 && outerRows < Math.min(innerRows / 2, 50_000);
}

/** The cost of sorting `rows` rows, of which the first `wanted` are kept. */
export function sortCost(rows: number, wanted: number): number {
  return rows * costs.row * Math.log2(Math.max(2, Math.min(rows, wanted)));
}
