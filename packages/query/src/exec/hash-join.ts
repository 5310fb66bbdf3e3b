import { valueBytes } from '../runtime/value-bytes.ts';
import type { Value } from '@themisdb/base';
import type { Evaluate, EvaluationContext } from '../runtime/contract.ts';
import { KeyTable } from '../runtime/key-table.ts';
import { keyOf, valuesKey, type ValueKey } from '../runtime/value-key.ts';
import type { Test } from './filter.ts';
import { mapRows } from './map-rows.ts';
import type { Batch, Batches, Operator, Row, Run } from './operator.ts';
import type { Reader, Source } from './scan.ts';

export interface HashJoinDeps<Item> {
  readonly nodeId: number;
  /** The build side, which does not depend on outer rows. */
  readonly source: Source<Item>;
  readonly reader: Reader<Item>;
  /** Registers the reader fills. */
  readonly registers: readonly number[];
  /** Conditions on the inner side alone. */
  readonly buildTest: Test | undefined;
  readonly innerKeys: readonly Evaluate[];
  readonly outerKeys: readonly Evaluate[];
  /** Other conditions on joined rows. */
  readonly test: Test | undefined;
}

/**
 * Hash join: reads the inner collection into a hash table once per execution, and probes it with each outer row. The
 * output order is that of a nested loop: by outer row, then in the inner side's scan order.
 */
export function makeHashJoin<Item>(deps: HashJoinDeps<Item>): Operator {
  return { nodeId: deps.nodeId, open: (input, run) => joinRows(input, deps, run) };
}

/** Maps a join key to the inner register values of all matching rows, concatenated. */
type Table = Pick<KeyTable<readonly Value[]>, 'get'>;

async function* joinRows<Item>(input: Batches, deps: HashJoinDeps<Item>, run: Run): Batches {
  const { registers, outerKeys, test } = deps;
  const { pausable } = run;
  const width = registers.length;
  let out: Batch = [];
  for await (const batch of input) {
    const table = await run.shared(deps.nodeId, () => buildTable(batch[0]!.slice(), deps, run));
    const keys = await mapRows(batch, run, (row, context) => keyOfRow(outerKeys, row, context));
    for (const [i, outer] of batch.entries()) {
      const values = table.get(keys[i]!) ?? [];
      const matches = values.length / Math.max(1, width);
      for (let match = 0; match < matches;) {
        const row = outer.slice();
        for (let w = 0; w < width; w++) row[registers[w]!] = values[match * width + w]!;
        try {
          if (test === undefined || test(row, pausable)) out.push(row);
          else run.counters.filtered++;
        } catch (error) {
          run.interrupted(error);
        }
        match = pausable.mustPause ? await run.advance(match) : match + 1;
        if (out.length < run.batchRows) continue;
        if (run.checkpoint()) await run.pause();
        yield out;
        out = [];
      }
    }
    if (run.checkpoint()) await run.pause();
    if (out.length === 0) continue;
    yield out;
    out = [];
  }
}

async function buildTable<Item>(row: Row, deps: HashJoinDeps<Item>, run: Run): Promise<Table> {
  const { registers, reader, buildTest, innerKeys } = deps;
  const { pausable } = run;
  const table = new KeyTable<Value[]>();
  for await (const items of deps.source.open(row, run, undefined)) {
    let bytes = 0;
    for (let i = 0; i < items.length; i = pausable.mustPause ? await run.advance(i) : i + 1) {
      try {
        reader.early(items[i]!, row);
        if (buildTest !== undefined && !buildTest(row, pausable)) {
          run.counters.filtered++;
          continue;
        }
        reader.late(items[i]!, row);
        const key = keyOfRow(innerKeys, row, pausable);
        let values = table.get(key);
        if (values === undefined) {
          table.set(key, (values = []));
          bytes += 100 + valueBytes(key);
        }
        // A match without output registers still needs a placeholder, so that it is counted.
        if (registers.length === 0) values.push(null);
        for (const register of registers) {
          values.push(row[register]!);
          bytes += 8 + valueBytes(row[register]!);
        }
      } catch (error) {
        run.interrupted(error);
      }
    }
    run.memory.charge(bytes);
    if (run.checkpoint()) await run.pause();
  }
  return table;
}

function keyOfRow(keys: readonly Evaluate[], row: Row, context: EvaluationContext): ValueKey {
  if (keys.length === 1) return keyOf(keys[0]!(row, context), context);
  return valuesKey(
    keys.map((key) => key(row, context)),
    context,
  );
}
