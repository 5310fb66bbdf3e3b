import type { Value } from '@themisdb/base';
import type { EvaluationContext } from '../runtime/contract.ts';

/**
 * An AQL function. Its name is upper case, and it receives evaluated arguments. An argument of the wrong type raises a
 * warning through `context.warn` and returns null, unless the manual says otherwise. A wrong argument count is a
 * compile error.
 */
export interface AqlFunction {
  readonly name: string;
  readonly argumentsMin: number;
  /** The maximum number of arguments, which is Infinity for a variadic function. */
  readonly argumentsMax: number;
  /**
   * Whether equal arguments always give the same result, so that calls can be folded. False for RAND(), for example.
   */
  readonly deterministic: boolean;
  /** One line for completion, hover and the reference page: "UPPER(value) → string: …". */
  readonly signature: string;
  readonly summary: string;
  call(values: readonly Value[], context: EvaluationContext): Value;
}
