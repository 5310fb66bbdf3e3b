import type { Value, Pause, Reads, Steps } from '@themisdb/base';
import type { Uuid } from '@themisdb/protocol';
import { type TokenRange } from '@themisdb/sharding';
import type { IndexInfo } from '@themisdb/catalog';
import type { StoredRecord } from './transaction.ts';

/**
 * A search index, such as a full-text, vector or geo index, is built by each replica from its own records, and nothing of
 * it is written to the log. It consists of **segments**: immutable ones on disk, and small ones in memory for the
 * latest writes. An index kind implements a single segment, and storage combines them.
 *
 * Within a segment, each version of an entity has a number, its **slot**. An update creates a new slot and marks the
 * old one as deleted, although older transactions still see it. A search therefore receives the set of visible slots
 * (`SlotSet`) and skips all others.
 */
export interface SegmentKind {
  /** The version of the format on disk. An index that was written with another version is rebuilt. */
  readonly version: number;
  /** Creates an empty segment in memory. */
  create(index: IndexInfo): InMemoryIndex;
  /** Opens a segment that `write` has written. It must not read or retain blocks, except through `blocks`. */
  open(index: IndexInfo, blocks: SegmentBlocks): SegmentIndex;
  /** Writes one segment with the contents of others, which `create` or `open` have returned. */
  write(index: IndexInfo, sources: readonly SegmentSource[], out: SegmentOutput): Reads<void>;
}

/** The searchable contents of one segment. */
export interface SegmentIndex {
  /** Prepares a search over the visible slots. Throws a ThemisError if the request is invalid. */
  search(request: SearchRequest, visible: SlotSet): IndexSearch;
  /**
   * Computes statistics over the visible slots, such as the document frequency of a word. They must be
   * additive, because storage sums them across segments and shards, and adds `measureOf` for the transaction's own
   * writes.
   */
  measure?(query: Value, visible: SlotSet): Reads<readonly number[]>;
  /** Quickly estimates the number of matches, for the query planner. */
  estimate?(query: Value): number;
}

/** A segment in memory. All methods are synchronous and must return within a few milliseconds. */
export interface InMemoryIndex extends SegmentIndex {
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
  /** Loading from the records pauses while `waiting` exceeds this number. Default 1000. */
  readonly waitingMax?: number;
  measureOf?(query: Value, record: StoredRecord): readonly number[];
  /** The approximate memory use. */
  readonly bytes: number;
}

/**
 * The checksummed blocks of a segment on disk. The kind numbers its sections from 0 to 250, and the blocks of each
 * section from 0. If a block is damaged, the read fails and storage rebuilds the index.
 */
export interface SegmentBlocks {
  /** The number of slots. */
  readonly count: number;
  /** Reads blocks without caching them. Each has a buffer of its own. */
  read(section: number, numbers: readonly number[]): Reads<Uint8Array[]>;
  /** Reads blocks through the node's cache, which holds the decoded form. */
  cached<T extends Cached>(
    section: number,
    numbers: readonly number[],
    decode: (bytes: Uint8Array) => T,
    priority?: CachePriority,
  ): Reads<T[]>;
  /** Returns a function that reads the blocks of a section in order, and reads ahead. */
  sequence(section: number): () => Reads<Uint8Array>;
  /** The node's cache, for values that are computed from blocks. Numbers are the keys of blocks. */
  readonly cache: SegmentCache;
}

export interface SegmentCache {
  get(key: string | number): Cached | undefined;
  set(key: string | number, value: Cached): void;
}

/**
 * A block has a low priority if a search reads many like it, and only a row or two of each. A full cache admits it only
 * in place of an entry that has long been idle. Default: normal.
 */
export type CachePriority = 'normal' | 'low';

export interface Cached {
  /** The approximate memory use. */
  readonly byteLength: number;
}

export interface SegmentSource {
  readonly index: SegmentIndex;
  /** For each slot, its slot in the new segment, or -1. The order is preserved if the source is on disk. */
  readonly newSlots: Int32Array;
}

export interface SegmentOutput {
  /** The number of slots. */
  readonly count: number;
  /** The memory that the kind may use for buffers while it writes. */
  readonly memoryBytes: number;
  /** Writes a copy of the bytes as a block. */
  put(section: number, number: number, bytes: Uint8Array): Reads<void>;
}

/** One search of one segment. */
export interface IndexSearch {
  /**
   * Whether the scores from `hits` are only upper bounds. Storage then rescores each hit that is not settled with `score`,
   * and emits it once no later hit can be better. A vector index with a recall below 1 can still find a better hit later, which is
   * then emitted out of order.
   */
  readonly isApproximate?: boolean;
  /** Whether an approximate search yields equal scores in scan order, as an exact one must. Ties are then the same on every replica. */
  readonly hasOrderedTies?: boolean;
  /** Whether the hits may come in any order. */
  readonly isUnordered?: boolean;
  /** Whether unordered hits are far from the scan order, so that merging them in that order would gain nothing. */
  readonly isScattered?: boolean;
  /**
   * Yields all matching slots, best first, in batches of any size. Slots added between batches are not visible to
   * this search.
   *
   * @param scoreMin Other segments have enough hits with at least this score. The search may postpone lower scores, by
   * ending a batch with the marker `{ slot: -1, score: scoreMin }`.
   */
  hits(scoreMin?: number): Iterable<readonly SlotHit[] | Pause>;
  /**
   * Returns the exact score of a record, or undefined if it does not match. It is also called for the
   * transaction's uncommitted writes, which are not in the index. If that can take long, it returns steps; see `scoreOf`.
   */
  score(record: StoredRecord): number | undefined | Steps<number | undefined>;
}

/** The reader of an approximate search needs about this many more hits than it wants, to be sure of their order. */
export const spareHits = 2;

/** Computes `IndexSearch.score`, and yields where the caller may pause. */
export function* scoreOf(search: IndexSearch, record: StoredRecord): Steps<number | undefined> {
  const score = search.score(record);
  return typeof score === 'object' ? yield* score : score;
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
  /** Like `where`, for conditions of any form. */
  readonly filters?: readonly SearchFilter[] | undefined;
  /** The only attributes that the caller reads. A hit may then have a `ProjectedRecord`. */
  readonly projection?: readonly (readonly string[])[] | undefined;
}

/** A pure condition on some attributes, as plain data. */
export interface PlainFilter {
  readonly paths: readonly (readonly string[])[];
  /** The input of `IndexKind.compileFilter`. */
  readonly condition: Value;
}

export interface SearchFilter extends PlainFilter {
  /** Whether so few entities pass that it is faster to test all of them first than to test the hits. With null, a sample decides. */
  readonly isSelective: boolean | null;
}

/** The entities whose statistics are summed. Default: all. */
export interface MeasureScope {
  readonly among?: ReadonlySet<Uuid> | undefined;
  /**
   * Unlike the filters of a search, it is exact. It has at least one path, and is tested on the columns of the index.
   * If they are still loading or lack a value, or if the test fails, the result is `undecided`.
   */
  readonly filter?: PlainFilter | undefined;
}

/** The statistics of a `MeasureScope` whose filter could not be applied. A sum with other statistics remains so. */
export const undecided: readonly number[] = [NaN];

export function isUndecided(totals: readonly number[]): boolean {
  return Number.isNaN(totals[0]);
}

/** Takes the values of a filter's paths. Returns undefined if the evaluation fails, warns or takes too long. */
export type RowTest = (values: readonly Value[]) => boolean | undefined;

/**
 * Takes the values of a filter's attributes for some entities, and tells for each whether it may pass. It returns within
 * a few milliseconds, and never throws.
 */
export type FilterTest = (rows: readonly Value[][]) => readonly boolean[];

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
  readonly likely?: number | undefined;
  /** See `SearchHit`. With false, the hit has its whole record. An index whose hits are all alike leaves it out. */
  readonly isSettled?: boolean | undefined;
}

/** One result of `TableReader.search`. */
export interface SearchHit {
  readonly record: StoredRecord;
  /** Higher is better. */
  readonly score: number;
  /** Whether the index has found, without the record, that this is no mere candidate but a match with an exact score. */
  readonly isSettled?: boolean | undefined;
}

/** Hits in batches, best first, and the points between them at which the reader must wait or may pause. */
export type SearchSteps = Generator<readonly SearchHit[] | Pause, void>;

/** A search index of which this node has all parts. Its reads yield a promise only if they have to wait. */
export interface LocalIndex {
  /** See `TableReader.search`. */
  search(request: SearchRequest): SearchSteps;
  /** See `TableReader.measure`. Under a policy, the result can be `undecided`. */
  measure(query: Value, scope?: MeasureScope): Reads<readonly number[]>;
}

/** The entity versions (slots) of a segment that one snapshot can see: at most one per entity. */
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
