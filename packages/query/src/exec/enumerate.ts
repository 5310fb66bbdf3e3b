import { isArray, thresholds, typeRank, type Value } from '@themisdb/base';
import { Coded, Columns, concat, Constant, vectorOf, type Vector } from '@themisdb/columnar';
import { themisError } from '@themisdb/protocol';
import { integersBetween, type Evaluate, type EvaluationContext } from '@themisdb/expression';
import { rowsOf } from './batches.ts';
import type { AnyBatches, Batch, ColumnOperator, Row, Execution } from './operator.ts';
import type { Calculation } from './vectors/calculation.ts';

/**
 * The operator for a FOR over an array. It fails with AQL_ARRAY_EXPECTED for any other value.
 * @param isConsumed Whether all rows are going to be read, so that their arrays may be computed in advance.
 */
export function makeEnumerate(
  nodeId: number,
  register: number,
  list: Calculation,
  isConsumed: boolean,
): ColumnOperator {
  const items = (row: Row, context: EvaluationContext): Items =>
    mustBeArray(list.value(row, context));
  return {
    nodeId,
    columns: 'passes',
    open: (input, run) =>
      enumerateRows(
        input,
        register,
        items,
        run,
        isConsumed || list.register !== undefined ? list : undefined,
      ),
  };
}

/** FOR over `from..to`, without materializing the range. */
export function makeRangeEnumerate(
  nodeId: number,
  register: number,
  from: Evaluate,
  to: Evaluate,
): ColumnOperator {
  const items = (row: Row, context: EvaluationContext): Items =>
    integersBetween(from(row, context), to(row, context));
  return {
    nodeId,
    columns: 'passes',
    open: (input, run) => enumerateRows(input, register, items, run),
  };
}

interface Items {
  readonly length: number;
  at(index: number): Value | undefined;
}

// Batches start small and grow, because a following LIMIT may need only a few rows.
const firstBatchRows = 64;

async function* enumerateRows(
  input: AnyBatches,
  register: number,
  items: (row: Row, context: EvaluationContext) => Items,
  run: Execution,
  column?: Calculation,
): AnyBatches {
  const held = run.memory.open();
  let out: Batch = [];
  let wanted = Math.min(firstBatchRows, run.batchRows);
  try {
    for await (const batch of input) {
      const lists = batch instanceof Columns ? await column?.tryVector(batch, run) : undefined;
      if (lists !== undefined) {
        held.charge(run.memory.takeTransient());
        if (out.length > 0) yield out.splice(0);
        for (const part of unnested(batch as Columns, lists, register)) {
          if (run.checkpoint()) await run.pause();
          yield part;
        }
        held.release();
        continue;
      }
      for (const outers of rowsOf(batch, run))
        for (const outer of outers) {
          const list = await run.evaluate((context) => items(outer, context));
          held.charge(run.memory.takeTransient());
          for (let i = 0; i < list.length; i++) {
            const row = outer.slice();
            row[register] = list.at(i)!;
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

/** Yields a row for each element of the arrays in a column. */
function* unnested(batch: Columns, lists: Vector, register: number): Generator<Columns, void> {
  if (
    lists instanceof Constant &&
    isArray(lists.value) &&
    lists.value.length <= thresholds.columnRowsMin
  )
    return yield* repeated(batch, lists.value, register);
  let [owners, items]: [number[], Value[]] = [[], []];
  const take = (): Columns => {
    const [rows, vector] = [batch.select(new Int32Array(owners)), vectorOf(items)];
    [owners, items] = [[], []];
    return rows.with([register], [lists instanceof Coded ? concat([vector]) : vector]);
  };
  for (let row = 0; row < batch.length; row++) {
    const list = lists.at(row);
    // A LIMIT may end the query before this row.
    if (!isArray(list) && items.length > 0) yield take();
    for (const item of mustBeArray(list)) {
      owners.push(row);
      if (items.push(item) === thresholds.columnRowsMax) yield take();
    }
  }
  if (items.length > 0) yield take();
}

function* repeated(
  batch: Columns,
  list: readonly Value[],
  register: number,
): Generator<Columns, void> {
  const total = batch.length * list.length;
  for (let start = 0; start < total; start += thresholds.columnRowsMax) {
    const owners = new Int32Array(Math.min(thresholds.columnRowsMax, total - start));
    const codes = new Uint16Array(owners.length);
    for (let i = 0; i < codes.length; i++) {
      owners[i] = (start + i) / list.length;
      codes[i] = (start + i) % list.length;
    }
    yield batch.select(owners).with([register], [new Coded(codes, list)]);
  }
}

const typeNames = ['null', 'bool', 'number', 'string', 'array', 'object'] as const;

export function mustBeArray(value: Value): readonly Value[] {
  if (isArray(value)) return value;
  const type = typeNames[typeRank(value)]!;
  throw themisError('AQL_ARRAY_EXPECTED', {
    message: `FOR requires a collection or an array, but was given a value of type ${type}.`,
    details: { type },
  });
}
