import type { Evaluate } from '@themisdb/expression';
import { asColumns, LikeInput } from './batches.ts';
import { limitValue } from './limit.ts';
import type { ColumnOperator } from './operator.ts';
import { SortKeys } from './spill/sort-keys.ts';
import { withCopiedRecords } from './scans/materialize.ts';
import { Sorter } from './spill/sorter.ts';
import { evaluated, type Calculation } from './vectors/calculation.ts';
import { mustBeComparable } from './vectors/hash-table.ts';

export interface SortDeps {
  readonly nodeId: number;
  readonly keys: readonly { readonly input: Calculation; readonly descending: boolean }[];
  /** The number of first rows that a later LIMIT needs. */
  readonly top: Evaluate | undefined;
  /** The number of leading keys by which the input is sorted already. */
  readonly presorted: number;
}

/** SORT: a stable sort of all input rows. */
export function makeSort({ nodeId, keys, top, presorted }: SortDeps): ColumnOperator {
  const inputs = keys.map(({ input }) => input);
  const order = keys.map(({ input, descending }, k) => ({
    register: input.register ?? ~k,
    descending,
  }));
  const added = order.map(({ register }) => register).filter((register) => register < 0);
  const prefix = order.slice(0, presorted);
  return {
    nodeId,
    columns: 'passes',
    async *open(input, run, origin) {
      let wanted = top === undefined ? Infinity : await limitValue(top, origin, run);
      if (wanted === 0) return void (await input.return?.());
      const sorter = new Sorter(order, run, nodeId, wanted);
      const form = new LikeInput();
      let count = 0;
      let last: SortKeys | undefined;
      try {
        for await (const { batch, vectors } of evaluated(input, inputs, run)) {
          form.note(batch);
          for (const vector of vectors) await mustBeComparable(vector, run);
          const keyed = asColumns(batch).with(
            added,
            added.map((register) => vectors[~register]!),
          );
          await sorter.add(top === undefined ? withCopiedRecords(keyed) : keyed);
          if ((count += batch.length) < wanted || presorted === 0) continue;
          // Sorted input ends after the rows that tie with the last wanted one.
          const row = batch.length - 1 - (count - wanted);
          last ??= new SortKeys(keyed.slice(row, row + 1), prefix);
          if (last.compare(0, new SortKeys(keyed, prefix), batch.length - 1) !== 0) break;
        }
        for await (const batch of await sorter.finish()) {
          for (const part of form.emit(batch.slice(0, wanted).without(added), run)) yield part;
          if ((wanted -= batch.length) <= 0) return;
          if (run.checkpoint()) await run.pause();
        }
      } finally {
        sorter.close();
      }
    },
  };
}
