import type { Value } from '@themisdb/base';
import type { Uuid } from '@themisdb/protocol';
import { type TokenRange } from '@themisdb/sharding';
import type { StoredRecord } from './transaction.ts';

/**
 * An index, such as a full-text or vector index, that each replica builds in memory from the records.
 * Nothing of it is written to the log or to disk. `IndexKind.open` creates one.
 *
 * Storage assigns each version of each entity a number, its **slot**. An update creates a new slot and
 * marks the old one dead, although older transactions still see it. The index is therefore append-only:
 * a search receives the set of visible slots (`SlotSet`) and skips all others. When too many slots are
 * dead, storage rebuilds the index in the background and discards the old one.
 *
 * All methods are synchronous and must return within a few milliseconds.
 *
 * A newly opened index is loaded in the background (see `IndexStatistics.inMemory`). Searches wait for a
 * limited time and then fail with INDEX_LOADING, so they never see a partial index.
 */
export interface InMemoryIndex {
  /**
   * Indexes one version of an entity under the number `slot`. Slots are consecutive from 0, and some may
   * never become visible.
   *
   * - Copy any data that is needed later. A reference to the record would keep its whole log command in
   *   memory.
   * - Defer expensive work to `work`, because the commit waits for this call. The slot must nevertheless be
   *   searchable immediately.
   * - Do not throw. `IndexKind.check` has already rejected unsuitable documents.
   */
  put(slot: number, record: StoredRecord): void;
  /**
   * Performs about 2 ms of deferred work, and returns true if more remains. Storage yields to the event
   * loop between calls.
   */
  work?(): boolean;
  /** The number of entity versions (slots) for which `work` still has something to do. */
  readonly waiting?: number;
  /** The initial load pauses while `waiting` exceeds this number. Default 1000. */
  readonly waitingMax?: number;
  /** Prepares a search over the visible slots. Throws a ThemisError if the request is invalid. */
  search(request: SearchRequest, visible: SlotSet): IndexSearch;
  /**
   * Computes statistics over the visible slots, such as the document frequency of a word. They must be
   * additive, because storage sums them across shards and adds `measureOf` for the transaction's own
   * writes. Each `yield` is a point at which the caller may pause.
   */
  measure?(query: Value, visible: SlotSet): Generator<void, readonly number[], void>;
  measureOf?(query: Value, record: StoredRecord): readonly number[];
  /** Quickly estimates the number of matches, for the query planner. */
  estimate?(query: Value): number;
  /** The approximate memory use. */
  readonly bytes: number;
}

/** One search over a transaction's snapshot. */
export interface IndexSearch {
  /**
   * Whether the scores from `hits` are only upper bounds. Storage then rescores each hit with `score`,
   * and emits it once no later hit can be better.
   */
  readonly isApproximate?: boolean;
  /**
   * Yields all matching slots, best first, in batches of any size. Yield an empty batch every few
   * milliseconds, so that the caller can yield to the event loop. Slots added between batches are not
   * visible to this search.
   */
  hits(): Iterable<readonly SlotHit[]>;
  /**
   * Returns the exact score of a record, or undefined if it does not match. It is also called for the
   * transaction's uncommitted writes, which are not in the index.
   */
  score(record: StoredRecord): number | undefined;
}

export interface SearchRequest {
  /**
   * The query, in a form specific to the index kind. It is a plain value, so that it can be sent to
   * other shards.
   */
  readonly query: Value;
  /** The number of hits that the caller expects to read. Default: all. */
  readonly wanted?: number | undefined;
  /** Restricts the search to these entities. */
  readonly among?: ReadonlySet<Uuid> | undefined;
  /** See `ScanRequest.ringRanges`. */
  readonly ringRanges?: readonly TokenRange[] | undefined;
  /** Filters that the index may apply. The caller must still apply them to the hits. */
  readonly where?: readonly Comparison[] | undefined;
}

/**
 * A comparison of an attribute with a value, under AQL semantics. The attribute is given as a list of
 * path steps.
 */
export type Comparison = readonly [
  steps: readonly string[],
  operator: '==' | '<' | '<=' | '>' | '>=' | 'IN',
  value: Value,
  /**
   * Whether the comparison also matches if the path leads to or through an array, and any element
   * satisfies it.
   */
  ofElements: boolean,
];

export interface SlotHit {
  readonly slot: number;
  /** Higher is better. */
  readonly score: number;
  /**
   * In an approximate search, a likely lower bound of the exact score. It is used only to choose how
   * many records to read first.
   */
  readonly likely?: number;
}

/** One result of `Transaction.search`. */
export interface SearchHit {
  readonly record: StoredRecord;
  /** Higher is better. */
  readonly score: number;
}

/** The entity versions (slots) that one snapshot can see: exactly one per entity. */
export interface SlotSet {
  has(slot: number): boolean;
  /** An exclusive upper bound of the visible slots. */
  readonly end: number;
  /** The visible slots in ascending order, if they are available as a list. */
  readonly few?: Int32Array;
  /** Whether every slot below `end` is visible. */
  readonly isWhole: boolean;
  /**
   * Together with `end`, a cache key: two sets with equal `at` and `end` contain the same slots. Undefined if
   * the set cannot be cached.
   */
  readonly at: number | undefined;
  /**
   * Compares two slots in collection scan order, which breaks ties between scores identically on every
   * replica.
   */
  compare(a: number, b: number): number;
}
