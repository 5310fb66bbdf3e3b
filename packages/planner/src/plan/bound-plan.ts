import type { Plan } from './node.ts';
import type { Value } from '@themisdb/base';

/** Selects the partitions of one scan by the values of parameters. */
export interface Pruning {
  /** The number of partitions to select from. */
  readonly partitions: number;
  /** Identifies the partitions that these parameters select. */
  readonly select: (params: Readonly<Record<string, Value>>) => string;
  /** The result of `select` for the parameters with which the plan was bound. */
  readonly selected: string;
}

/** An unoptimized plan, as a front end hands it to the planner. */
export interface BoundPlan {
  readonly plan: Plan;
  /** Returns a node id that the plan does not use. */
  id(): number;
  /** Long literals, which the plan references like parameters. */
  readonly literals: ReadonlyMap<string, Value>;
  /** The parameters whose values are embedded in the plan, and those that it reads at run time. */
  readonly structuralParams: ReadonlySet<string>;
  readonly runtimeParams: ReadonlySet<string>;
  /**
   * Set in SQL, where declared types replace the types of the values. The plan holds only while each of these parameters
   * stays null, or stays not null.
   */
  readonly nullTestedParams?: ReadonlySet<string>;
  /** The plan holds only for parameters that select the same partitions. */
  readonly prunings?: readonly Pruning[];
  warn(code: string, message: string): void;
}
