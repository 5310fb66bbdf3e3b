import { explainViolation } from './explain-linearizability.ts';
import { counted, type Operation } from './history/history.ts';
import type { Model } from './model.ts';
import { searchLinearization } from './search.ts';

/**
 * - `linearizable`: some order explains every observation.
 * - `violation`: no order does. `operations` is a small counterexample on one key, and `text` explains it.
 *   A violation takes precedence over `unknown`.
 * - `unknown`: the step budget ran out on `key`. This is inconclusive and must not be treated as a pass.
 */
export type LinearizabilityVerdict<Input, Output> =
  | { readonly type: 'linearizable'; readonly text: string }
  | {
      readonly type: 'violation';
      readonly key: string;
      readonly operations: readonly Operation<Input, Output>[];
      readonly text: string;
    }
  | { readonly type: 'unknown'; readonly key: string; readonly text: string };

export interface LinearizabilityOptions {
  /** The maximum number of model steps per key. The default takes one or two seconds. */
  readonly stepsMax?: number;
}

export const STEPS_MAX_DEFAULT = 2_000_000;

/**
 * Checks whether a history is linearizable (Herlihy and Wing, 1990). Linearizability is local: a
 * history is linearizable if its part for each object is, so each key is searched separately.
 */
export function checkLinearizability<State, Input, Output>(
  model: Model<State, Input, Output>,
  operations: readonly Operation<Input, Output>[],
  { stepsMax = STEPS_MAX_DEFAULT }: LinearizabilityOptions = {},
): LinearizabilityVerdict<Input, Output> {
  const keys = splitByKey(operations);
  let gaveUp: string | undefined;
  for (const [key, all] of keys) {
    const some = model.relevant?.(all) ?? all;
    const result = searchLinearization(model, some, stepsMax);
    if (result.type === 'none') {
      return { type: 'violation', key, ...explainViolation(model, some, result.stuck) };
    }
    if (result.type === 'gave-up') gaveUp ??= key;
  }
  if (gaveUp !== undefined) {
    const text = `no verdict: key ${gaveUp} needs more than ${stepsMax} steps`;
    return { type: 'unknown', key: gaveUp, text };
  }
  return {
    type: 'linearizable',
    text: `linearizable: ${counted(operations.length, 'operation')} on ${counted(keys.size, 'key')}`,
  };
}

function splitByKey<Input, Output>(
  operations: readonly Operation<Input, Output>[],
): Map<string, Operation<Input, Output>[]> {
  const keys = new Map<string, Operation<Input, Output>[]>();
  for (const operation of operations) {
    const list = keys.get(operation.key);
    if (list === undefined) keys.set(operation.key, [operation]);
    else list.push(operation);
  }
  return keys;
}
