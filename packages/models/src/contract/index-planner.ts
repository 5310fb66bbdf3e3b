import type { Expression as Syntax, Span } from '@themisdb/aql';
import type { Value } from '@themisdb/base';
import type {
  IndexEntry,
  IndexKind,
  IndexRange,
  ScanRequest,
  SearchRequest,
  StoredRecord,
} from '@themisdb/storage';
import type { IndexInfo } from '@themisdb/catalog';
import type { Meter, Steps } from './meter.ts';

/** A bound expression. An index planner can pass on the calls and forms of SQL, but does not look into them. */
export type PlanExpression = Syntax<{
  readonly type: 'Call' | 'Form' | 'Program';
  readonly span: Span;
}>;

/** An index type with both its storage format and its query planner. */
export interface PlannedIndexKind extends IndexKind {
  readonly planner?: IndexPlanner;
}

/**
 * Tells the query engine which conditions and sort orders an index can serve, and executes the resulting
 * plans. The engine derives access paths, the switches `use-TYPE-index` and `use-TYPE-index-for-sort`, cost
 * estimates, and EXPLAIN and PROFILE output from it, and runs the scan on the shards.
 */
export interface IndexPlanner {
  /**
   * Returns a plan that finds at least the rows that satisfy a condition. The engine still rechecks the
   * condition.
   */
  forFilter?(condition: PlanExpression, scope: IndexScope): IndexPlan | undefined;
  /**
   * Plans a SORT with LIMIT. The plan must produce rows in exactly the sort order, so that the SORT can
   * be removed.
   *
   * `filtered` is the plan that `forFilter` produced for the same index, if any. The new plan must find
   * all rows that `filtered` would find or, without `filtered`, all rows of the collection.
   */
  forSort?(key: SortKey, scope: IndexScope, filtered: IndexPlan | undefined): IndexPlan | undefined;
  /** Executes a plan with the values of its inputs, and yields each record once. */
  read(inputs: Readonly<Record<string, Value>>, source: IndexSource): RecordBatches;
}

export interface SortKey {
  readonly expression: PlanExpression;
  readonly descending: boolean;
  /** Set for SQL's order. In that of AQL, null is the smallest value. A plan must honour it. */
  readonly isNullLargest: boolean;
}

/** One index of the collection that a FOR reads. */
export interface IndexScope {
  readonly index: IndexInfo;
  /** Whether the expressions are the indexed attributes of the row, in their order. */
  areFields(expressions: readonly PlanExpression[]): boolean;
  /**
   * Whether an expression can be evaluated before the scan begins. Only such expressions can be plan
   * inputs.
   */
  isKnown(expression: PlanExpression): boolean;
  /** The expression as EXPLAIN prints it. */
  show(expression: PlanExpression): string;
}

/** A plan for an index scan. It is plain data, so that it can be sent to other shards. */
export interface IndexPlan {
  readonly inputs: Readonly<Record<string, PlanExpression>>;
  /** The estimated share of the collection that is read, from 0 to 1. */
  readonly share: number;
  /** What EXPLAIN prints after the name of the index. */
  readonly text: string;
}

/**
 * A query's access to an index. The methods count reads, yield to the event loop, and throw if the query
 * is killed.
 */
export interface IndexSource {
  readonly index: IndexInfo;
  /** The number of records that the query needs, if known. */
  readonly limit: number | undefined;
  /** Scans an index whose entries are stored in the key-value engine. */
  entries(range: IndexRange, request?: ScanRequest): AsyncIterable<readonly IndexEntry[]>;
  recordsOf(entries: readonly Pick<IndexEntry, 'uuid'>[]): Promise<readonly StoredRecord[]>;
  /** Runs a long computation in the query's time slices. */
  compute<T>(steps: (meter: Meter) => Steps<T>): Promise<T>;
  /** Searches an in-memory index. */
  search(request: SearchRequest): RecordBatches;
  /** Scans the whole collection, for inputs that the index cannot use. */
  all(): RecordBatches;
}

export type RecordBatches = AsyncIterable<readonly StoredRecord[]>;
