import type { EvaluationContext } from '../runtime/contract.ts';
import type { Batches, Operator, Row, Run } from './operator.ts';

export type Test = (row: Row, context: EvaluationContext) => boolean;

/** FILTER: keeps the rows for which the condition is truthy. */
export function makeFilter(nodeId: number, test: Test): Operator {
  return { nodeId, open: (input, run) => filterRows(input, test, run) };
}

async function* filterRows(input: Batches, test: Test, run: Run): Batches {
  const { pausable } = run;
  for await (const batch of input) {
    let kept = 0;
    for (
      let i = 0;
      i < batch.length;
      i = pausable.mustPause ? await run.advance(i, false) : i + 1
    ) {
      const row = batch[i]!;
      try {
        if (test(row, pausable)) batch[kept++] = row;
      } catch (error) {
        run.interrupted(error);
      }
    }
    run.counters.filtered += batch.length - kept;
    batch.length = kept;
    if (kept > 0) yield batch;
  }
}
