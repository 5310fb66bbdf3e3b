import type { ValueObject } from '@themisdb/base';
import type { Strategy } from './strategy.ts';

/** The physical plan as data (JSON) and as text. */
export interface Explanation {
  readonly nodes: readonly ExplainedNode[];
  readonly planText: string;
  readonly estimatedCost: number;
  readonly estimatedRows: number;
  readonly rules: readonly string[];
  readonly collections: readonly { readonly name: string; readonly access: 'read' | 'write' }[];
  readonly warnings: readonly QueryWarning[];
  readonly modifies: boolean;
  /** Present only if the data is on several shards. */
  readonly strategy?: Strategy;
  /** Likewise: where the collections lie, as in `whole on shard-001 (users, posts)`. */
  readonly placements?: readonly string[];
  /** Present only for SQL. */
  readonly tree?: PlanTree;
  /** Present only for SQL, without a profile: whether the statement runs as a program, and otherwise why not. */
  readonly executor?: string;
}

/** A node of a plan in the terms of SQL. Types and properties have the names that PostgreSQL's EXPLAIN gives them. */
export interface PlanTree extends Pick<ExplainedNode, 'estimatedRows' | 'estimatedCost'> {
  /** The ids of the operator that emits the node's rows, and of the one that reads and spills them. */
  readonly id: number;
  readonly source: number | undefined;
  readonly type: string;
  readonly properties: Readonly<Record<string, string | number | readonly string[] | undefined>>;
  readonly children: readonly PlanTree[];
}

export interface ExplainedNode {
  readonly id: number;
  /** Depth in subqueries: 0 at the top. */
  readonly depth: number;
  readonly type: string;
  readonly text: string;
  readonly estimatedRows: number;
  readonly estimatedCost: number;
  readonly details: ValueObject;
}

export interface QueryWarning {
  readonly code: string;
  /** The equivalent ArangoDB error number, if there is one. */
  readonly arangoErrorNum?: number | undefined;
  readonly message: string;
}
