import type { Plan } from './node.ts';
import type { Value } from '@themisdb/base';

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
  warn(code: string, message: string): void;
}
