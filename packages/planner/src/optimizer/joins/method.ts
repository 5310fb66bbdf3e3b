import type { Steps } from '@themisdb/base';
import type { FilterNode, Pipeline, PlanNode } from '../../plan/node.ts';
import type { AccessPath, PlanningContext } from '../paths/access-path.ts';

/** How a pipeline or a node is used. */
export interface Demand {
  /** The estimated number of input rows in the whole execution. */
  readonly runs: number;
  /** Whether there is certainly at most one. */
  readonly isOnce: boolean;
  /** The number of rows that are read for each, or Infinity for all. */
  readonly wanted: number;
  /** Set for the step of a recursion, whose rows can exceed any estimate. */
  readonly mayGrow?: boolean | undefined;
}

/** Nodes with their access paths and algorithms. */
export interface Planned {
  readonly nodes: Pipeline;
  /** All output rows for one input row, and the cost of those that are read. */
  readonly rows: number;
  readonly cost: number;
  /** The cost that an execution pays once, as for a hash table. */
  readonly setupCost: number;
  /** Whether there is certainly at most one output row for each input row. */
  readonly isSingle: boolean;
  /** The optimizer switches that the nodes rely on. */
  readonly uses: readonly string[];
}

/** One way to run a step of a join, with its filters. */
export interface Method extends Planned, Pick<AccessPath, 'sorted' | 'adapt'> {}

/** The use of a step, which depends on the order that it delivers. */
export interface Load extends Pick<Demand, 'runs' | 'isOnce' | 'mayGrow'> {
  /** The share of the rows for one input row that is read. */
  readonly share: number;
  /** Whether the query may end before it has read all rows. */
  readonly mayEndEarly: boolean;
}

export interface SearchContext extends PlanningContext {
  plan(pipeline: Pipeline, demand: Demand): Steps<Planned>;
}

export function totalCost(
  { cost, setupCost }: Pick<Planned, 'cost' | 'setupCost'>,
  runs: number,
): number {
  return setupCost + cost * runs;
}

/** A loop and its filters, with the estimate for them all. */
export function withEstimate(
  node: PlanNode,
  filters: readonly FilterNode[],
  fanOut: number,
): Pipeline {
  return [{ ...node, fanOut } as PlanNode, ...filters.map((filter) => ({ ...filter, fanOut: 1 }))];
}
