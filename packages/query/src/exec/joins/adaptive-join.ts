import type { AnyBatches, ColumnOperator, Operator, Origin, Execution } from '../operator.ts';
import { asRows, ReadAhead } from '../batches.ts';

/**
 * Joins by lookups if the whole execution has at most `rowsMax` outer rows, and otherwise by a hash table.
 * @param rowsMin The least that `rowsMax` can be. For fewer rows, it is not asked.
 */
export function makeAdaptiveJoin(
  byLookup: Operator,
  byHash: ColumnOperator,
  rowsMin: number,
  rowsMax: (run: Execution) => Promise<number>,
): ColumnOperator {
  async function* choose(input: AnyBatches, run: Execution, origin: Origin): AnyBatches {
    // The hash join keeps its own state under the id itself.
    const seen = run.shared(~byHash.nodeId, () => ({ rows: 0 }));
    const ahead = new ReadAhead(input, run.memory.open());
    try {
      await ahead.fill(rowsMin - seen.rows);
      const limit = ahead.hasEnded ? Infinity : await rowsMax(run);
      if (limit < Infinity) await ahead.fill(limit - seen.rows);
      const looksUp = ahead.hasEnded || limit === Infinity;
      seen.rows += looksUp ? ahead.rows : Infinity;
      yield* looksUp
        ? byLookup.open(asRows(ahead.replay(), run), run, origin)
        : byHash.open(ahead.replay(), run, origin);
    } finally {
      await ahead.close();
    }
  }
  return {
    ...byHash,

    open: choose,
  };
}
