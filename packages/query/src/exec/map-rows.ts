import type { EvaluationContext } from '@themisdb/expression';
import type { Execution } from './operator.ts';

/** Maps items in time slices. `compute` may be called again for the same item (see `Execution.advance`). */
export async function mapRows<T, R>(
  items: readonly T[],
  run: Execution,
  compute: (item: T, context: EvaluationContext, index: number) => R,
): Promise<R[]> {
  const { pausable } = run;
  const out: R[] = [];
  for (let i = 0; i < items.length; i = pausable.mustPause ? await run.advance(i) : i + 1) {
    try {
      out.push(compute(items[i]!, pausable, i));
    } catch (error) {
      run.interrupted(error);
    }
  }
  return out;
}
