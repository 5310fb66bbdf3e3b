import { estimateBatchBytes, HeldMemory } from './memory.ts';
import type { Batch, Batches, Operator } from './operator.ts';

/** Joins by lookups if the whole execution has at most `rowsMax` outer rows, and otherwise by a hash table. */
export function makeAdaptiveJoin(byLookup: Operator, byHash: Operator, rowsMax: number): Operator {
  return {
    ...byHash,
    async *open(input, run, origin) {
      // The hash join keeps its own state under the id itself.
      const seen = run.shared(~byHash.nodeId, () => ({ rows: 0 }));
      const held = new HeldMemory(run.memory);
      const batches: Batch[] = [];
      async function* replay(): Batches {
        yield* batches.splice(0);
        held.release();
        yield* input;
      }
      try {
        while (seen.rows <= rowsMax) {
          const next = await input.next();
          if (next.done === true) break;
          batches.push(next.value);
          seen.rows += held.tryCharge(estimateBatchBytes(next.value))
            ? next.value.length
            : Infinity;
        }
        yield* (seen.rows <= rowsMax ? byLookup : byHash).open(replay(), run, origin);
      } finally {
        held.release();
        await input.return?.();
      }
    },
  };
}
