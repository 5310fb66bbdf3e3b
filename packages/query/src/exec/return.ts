import { Columns } from '@themisdb/columnar';
import { LikeInput, numbered } from './batches.ts';
import { HeldMemory } from './memory.ts';
import type { ColumnOperator } from './operator.ts';
import { DistinctRows } from './spill/distinct-rows.ts';
import { inOrderOf } from './spill/sorter.ts';
import { evaluated, type Calculation } from './vectors/calculation.ts';

const position = -1;

/** RETURN DISTINCT: computes the value like LET, and emits each value once, in the order of its first occurrence. */
export function makeDistinct(nodeId: number, register: number, value: Calculation): ColumnOperator {
  return {
    nodeId,
    columns: 'passes',
    async *open(input, run, origin) {
      const distinct = new DistinctRows([register], run, nodeId);
      const held = new HeldMemory(run.memory);
      const form = new LikeInput();
      let count = 0;
      try {
        for await (const { batch, vectors } of evaluated(input, [value], run)) {
          form.note(batch);
          const values = numbered(
            Columns.of([origin.row], batch.length).with([register], vectors),
            position,
            count,
          );
          count += batch.length;
          for await (const found of distinct.addWithin(values, held))
            yield* form.emit(found.without([position]), run);
        }
        held.release();
        if (distinct.hasSpilled)
          for await (const found of inOrderOf(distinct.rest(), [position], run, nodeId))
            yield* form.emit(found.without([position]), run);
      } finally {
        held.release();
        distinct.close();
      }
    },
  };
}
