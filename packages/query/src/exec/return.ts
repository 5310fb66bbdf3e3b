import { valueBytes } from '../runtime/value-bytes.ts';
import type { Evaluate } from '../runtime/contract.ts';
import type { Batches, Operator, Run } from './operator.ts';
import { KeySet } from '../runtime/key-table.ts';
import { keyOf } from '../runtime/value-key.ts';

/** RETURN DISTINCT: computes the value like LET, and drops duplicates. */
export function makeDistinct(nodeId: number, register: number, value: Evaluate): Operator {
  return { nodeId, open: (input, run) => distinctRows(input, register, value, run) };
}

async function* distinctRows(input: Batches, register: number, value: Evaluate, run: Run): Batches {
  const { pausable } = run;
  const seen = new KeySet();
  let charged = 0;
  try {
    for await (const batch of input) {
      let kept = 0;
      let bytes = 0;
      for (let i = 0; i < batch.length; i = pausable.mustPause ? await run.advance(i) : i + 1) {
        const row = batch[i]!;
        try {
          const result = value(row, pausable);
          const key = keyOf(result, pausable);
          if (seen.has(key)) continue;
          seen.add(key);
          bytes += 40 + valueBytes(key);
          row[register] = result;
          batch[kept++] = row;
        } catch (error) {
          run.interrupted(error);
        }
      }
      charged += bytes;
      run.memory.charge(bytes);
      batch.length = kept;
      if (kept > 0) yield batch;
    }
  } finally {
    run.memory.release(charged);
  }
}
