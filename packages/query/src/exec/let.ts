import { andThen, type Value } from '@themisdb/base';
import type { Evaluate } from '../runtime/contract.ts';
import { HeldMemory } from './memory.ts';
import type { Batches, Operator, Row, Run } from './operator.ts';

/** LET: puts a value computed from the row into a register. */
export function makeLet(nodeId: number, register: number, value: Evaluate): Operator {
  return {
    nodeId,
    open: (input, run) => computeRows(input, register, value, run),
    mapRow: (row, run) => andThen(run.evaluateFor(value, row), stored, row, register),
  };
}

function stored(value: Value, row: Row, register: number): Row {
  row[register] = value;
  return row;
}

async function* computeRows(input: Batches, register: number, value: Evaluate, run: Run): Batches {
  const { pausable } = run;
  const held = new HeldMemory(run.memory);
  try {
    for await (const batch of input) {
      held.release();
      for (let i = 0; i < batch.length; i++) {
        const row = batch[i]!;
        try {
          row[register] = value(row, pausable);
        } catch (error) {
          run.interrupted(error);
        }
        if (!pausable.mustPause) continue;
        const isRepeated = (await run.advance(i)) === i;
        if (isRepeated) i--;
        else if (i + 1 < batch.length) {
          // A batch of large values is passed on in parts, so that only one part is in memory.
          held.charge(run.memory.takeTransient());
          if (held.bytes < 4 * run.memory.blockBytes) continue;
          yield batch.splice(0, i + 1);
          held.release();
          i = -1;
        }
      }
      // The memory of the computed values stays charged until the next operator has consumed the batch.
      // An operator that keeps the values longer must charge for them itself.
      held.charge(run.memory.takeTransient());
      yield batch;
    }
  } finally {
    held.release();
  }
}

/** LET with a value that is computed asynchronously, for one row after another. */
export function makeAwaitingLet(nodeId: number, register: number, value: Evaluate): Operator {
  return {
    nodeId,
    async *open(input, run) {
      for await (const batch of input) {
        for (const row of batch) {
          row[register] = await Promise.resolve(value(row, run.context));
          if (run.checkpoint()) await run.pause();
        }
        yield batch;
      }
    },
  };
}
