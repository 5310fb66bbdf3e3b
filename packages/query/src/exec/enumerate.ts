import { isArray, typeRank, type Value } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';
import { integersBetween } from '../runtime/range.ts';
import type { Evaluate, EvaluationContext } from '../runtime/contract.ts';
import { HeldMemory } from './memory.ts';
import type { Batch, Batches, Operator, Row, Run } from './operator.ts';

/** The operator for a FOR over an array. It fails with AQL_ARRAY_EXPECTED for any other value. */
export function makeEnumerate(nodeId: number, register: number, list: Evaluate): Operator {
  const items = (row: Row, context: EvaluationContext): Items => {
    const value = list(row, context);
    if (isArray(value)) return { length: value.length, at: (i) => value[i]! };
    throw arrayExpected(value);
  };
  return { nodeId, open: (input, run) => enumerateRows(input, register, items, run) };
}

/** FOR over `from..to`, without materializing the range. */
export function makeRangeEnumerate(
  nodeId: number,
  register: number,
  from: Evaluate,
  to: Evaluate,
): Operator {
  const items = (row: Row, context: EvaluationContext): Items =>
    integersBetween(from(row, context), to(row, context));
  return { nodeId, open: (input, run) => enumerateRows(input, register, items, run) };
}

interface Items {
  readonly length: number;
  at(index: number): Value;
}

// Batches start small and grow, because a following LIMIT may need only a few rows.
const firstBatchRows = 64;

async function* enumerateRows(
  input: Batches,
  register: number,
  items: (row: Row, context: EvaluationContext) => Items,
  run: Run,
): Batches {
  const held = new HeldMemory(run.memory);
  let out: Batch = [];
  let wanted = Math.min(firstBatchRows, run.batchRows);
  try {
    for await (const batch of input) {
      for (const outer of batch) {
        const { length, at } = await run.evaluate((context) => items(outer, context));
        held.charge(run.memory.takeTransient());
        for (let i = 0; i < length; i++) {
          const row = outer.slice();
          row[register] = at(i);
          out.push(row);
          if (out.length < wanted) continue;
          if (run.checkpoint()) await run.pause();
          yield out;
          out = [];
          wanted = Math.min(wanted * 2, run.batchRows);
        }
        held.release();
      }
    }
    if (out.length > 0) yield out;
  } finally {
    held.release();
  }
}

const typeNames = ['null', 'bool', 'number', 'string', 'array', 'object'] as const;

function arrayExpected(value: Value): Error {
  const type = typeNames[typeRank(value)]!;
  return themisError('AQL_ARRAY_EXPECTED', {
    message: `FOR requires a collection or an array, but was given a value of type ${type}.`,
    details: { type },
  });
}
