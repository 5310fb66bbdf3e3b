// The plan nodes for the parts of relational algebra that AQL's clauses cannot express. An inner join needs no node:
// it is one loop after another, followed by filters.

import type { SqlAggregate } from '@themisdb/expression';
import type { Expression } from './expression.ts';

/** The rows of subqueries, streamed one subquery after another: a derived table, a view, or the operands of a union. */
export interface DerivedNode<Pipeline> {
  readonly type: 'derived';
  readonly id: number;
  /** Receives each value that the bodies return. */
  readonly variable: string;
  readonly bodies: readonly Pipeline[];
  /** Whether its query is volatile as it was written. See volatility.ts. */
  readonly isVolatile?: boolean | undefined;
  /** For partitions by range: an attribute of the scanned rows that is never null, and less in each body than in all later ones. */
  readonly ascendingIn?: string | undefined;
  /** If set, the bodies run once, and their rows are joined by a hash table on these keys. There may be none. */
  readonly keys?: readonly { readonly inner: Expression; readonly outer: Expression }[] | undefined;
  /**
   * For a recursive query: the second body runs until it returns nothing, and finds the rows of the previous round in
   * the spool whose number is in `working`. If `key` is set, a row is dropped if an earlier one had the same key.
   */
  readonly recursion?:
    { readonly working: string; readonly key: Expression | undefined } | undefined;
}

/**
 * An outer join, semi-join or anti-join. The body is an inner join with the input rows, a batch at a time, so it may
 * hold only nodes that work row by row. A `left` join puts each returned value into `variable`, or null if there is none.
 */
export interface JoinNode<Pipeline> {
  readonly type: 'join';
  readonly id: number;
  readonly kind: 'left' | 'semi' | 'anti';
  readonly variable: string;
  readonly body: Pipeline;
}

/** The rows of set-returning functions, in step. Each is an array of one value for each call, and the row number. */
export interface FunctionScanNode {
  readonly type: 'function-scan';
  readonly id: number;
  readonly variable: string;
  /** Typed calls. */
  readonly calls: readonly Expression[];
}

/** Window functions over input that is sorted by partition and order. Numbers are positions in `inputs`. */
export interface AnalyticNode {
  readonly type: 'analytic';
  readonly id: number;
  readonly inputs: readonly Expression[];
  readonly partition: readonly number[];
  readonly order: readonly number[];
  readonly functions: readonly AnalyticFunction[];
  /** If set, the node ends at the first row whose number, by the function `name`, exceeds this input. */
  readonly limit?: { readonly name: string; readonly input: number } | undefined;
}

export interface AnalyticFunction {
  readonly variable: string;
  /** The name of a window function, such as `rank`, or the name of an aggregate in a plan. */
  readonly name: string;
  /** Set for an aggregate of SQL. */
  readonly sql?: SqlAggregate | undefined;
  /** The array of the arguments, or the input of the aggregate. */
  readonly argument: number;
  readonly frame: Frame;
}

export interface Frame {
  readonly mode: 'rows' | 'range' | 'groups';
  readonly start: FrameBound;
  readonly end: FrameBound;
  readonly exclude: 'no others' | 'current row' | 'group' | 'ties';
  /** For RANGE with an offset: the sort key that the bounds are compared with. */
  readonly key?:
    | {
        readonly input: number;
        readonly descending: boolean;
        /** Whether a row with a null key has no result, and is in no frame. */
        readonly skipsNulls?: true;
      }
    | undefined;
}

export type FrameBound =
  | { readonly kind: 'preceding' | 'following'; readonly limit: number }
  | { readonly kind: 'unbounded' | 'current' }
  /** With RANGE, `limit` is the sort key of the bound. */
  | {
      readonly kind: 'preceding' | 'following';
      readonly offset: number;
      readonly limit?: number | undefined;
    };

/** Whether the window functions only number the rows, and so need no later row. */
export function isStreaming({ functions }: Pick<AnalyticNode, 'functions'>): boolean {
  return functions.every(({ name }) => /^(row_number|rank|dense_rank)$/.test(name));
}
