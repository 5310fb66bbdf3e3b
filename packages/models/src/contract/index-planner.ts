import type { Expression as Syntax, Span } from '@themisdb/aql';
import type { IndexKind } from '@themisdb/storage';
import type { IndexInfo } from '@themisdb/catalog';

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
 * Tells the query engine which conditions and sort orders a search index can serve. The engine derives access paths, the
 * switches `use-TYPE-index` and `use-TYPE-index-for-sort`, cost estimates, and EXPLAIN and PROFILE output from it.
 */
export interface IndexPlanner {
  /**
   * Returns a plan that finds at least the rows that satisfy a condition. The engine still rechecks the
   * condition, unless the plan `settles` it.
   */
  forFilter?(condition: PlanExpression, scope: IndexScope): IndexPlan | undefined;
  /**
   * Plans a SORT with LIMIT. The plan must produce rows in exactly the sort order, so that the SORT can
   * be removed.
   *
   * `filtered` is the plan that `forFilter` produced for the same index, if any. The new plan must find
   * all rows that `filtered` would find or, without `filtered`, all rows of the collection. It must settle what
   * `filtered` settles, and the score of a settled hit must be its negative sort key.
   */
  forSort?(key: SortKey, scope: IndexScope, filtered: IndexPlan | undefined): IndexPlan | undefined;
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
  areSame(a: PlanExpression, b: PlanExpression): boolean;
  /** The expression as EXPLAIN prints it. Different ones can look the same. */
  show(expression: PlanExpression): string;
}

/** A plan for a search. */
export interface IndexPlan {
  /** An object with their values is the `SearchRequest.query`. */
  readonly inputs: Readonly<Record<string, PlanExpression>>;
  /** The estimated share of the collection that is read, from 0 to 1. */
  readonly share: number;
  /** What EXPLAIN prints after the name of the index. */
  readonly text: string;
  /** Whether the condition of `forFilter` is true for every settled hit (`SearchHit.isSettled`). */
  readonly settles?: boolean;
}
