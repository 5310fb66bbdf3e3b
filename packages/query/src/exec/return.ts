import { Columns } from '@themisdb/columnar';
import { LikeInput, numbered } from './batches.ts';
import { type ColumnOperator, type Execution } from './operator.ts';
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
      const form = new LikeInput();
      async function* values(): AsyncIterable<Columns> {
        for await (const { batch, vectors } of evaluated(input, [value], run)) {
          form.note(batch);
          yield Columns.of([origin.row], batch.length).with([register], vectors);
        }
      }
      for await (const found of firstOccurrences(values(), register, run, nodeId))
        yield* form.emit(found, run);
    },
  };
}

/** Yields the first row for each value of a register, in input order. */
async function* firstOccurrences(
  input: AsyncIterable<Columns>,
  register: number,
  run: Execution,
  nodeId: number,
): AsyncIterable<Columns> {
  const distinct = new DistinctRows([register], run, nodeId);
  const held = run.memory.open();
  let count = 0;
  try {
    for await (const batch of input) {
      for await (const found of distinct.addWithin(numbered(batch, position, count), held))
        yield found.without([position]);
      count += batch.length;
    }
    held.release();
    if (distinct.hasSpilled)
      for await (const found of inOrderOf(distinct.rest(), [position], run, nodeId))
        yield found.without([position]);
  } finally {
    held.release();
    distinct.close();
  }
}
