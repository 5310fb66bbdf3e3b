import { compareValues, equalValues, type Value } from '@themisdb/base';
import { isStreaming, type AnalyticNode } from '../plan/relational.ts';
import type { EvaluationContext } from '../runtime/contract.ts';
import { windowFunction } from './analytic-functions.ts';
import { mapRows } from './map-rows.ts';
import { HeldMemory } from './memory.ts';
import type { Batches, Operator, Row, Run } from './operator.ts';
import { Spool } from './spill/spool.ts';

export interface AnalyticDeps extends Pick<
  AnalyticNode,
  'partition' | 'order' | 'functions' | 'limit'
> {
  readonly nodeId: number;
  /** Returns the function that computes the inputs of a row. `origin` is the row of the enclosing query. */
  openInputs(origin: Row, context: EvaluationContext): InputsOf;
  /** The register of each function's result. */
  readonly registers: readonly number[];
}

/** Window functions, for SQL and AQL. It spools one partition at a time, unless all functions only number the rows. */
export function makeAnalytic(deps: AnalyticDeps): Operator {
  const rowsOf = isStreaming(deps) ? numberedRows : analyticRows;
  return {
    nodeId: deps.nodeId,
    async *open(input, run, origin) {
      yield* rowsOf(
        input,
        deps,
        run,
        await run.evaluate((context) => deps.openInputs(origin.row, context)),
      );
    },
  };
}

type Inputs = readonly Value[];
type InputsOf = (row: Row, context: EvaluationContext) => Inputs;

function areEqual(a: Inputs | undefined, b: Inputs, positions: readonly number[]): boolean {
  return a !== undefined && positions.every((at) => equalValues(a[at]!, b[at]!));
}

async function* numberedRows(
  input: Batches,
  deps: AnalyticDeps,
  run: Run,
  inputsOf: InputsOf,
): Batches {
  let last: Inputs | undefined;
  const numbers = { row_number: 0, rank: 0, dense_rank: 0 };
  const names = deps.functions.map(({ name }) => name as keyof typeof numbers);
  for await (const batch of input) {
    for (const [i, own] of (await mapRows(batch, run, inputsOf)).entries()) {
      if (!areEqual(last, own, deps.partition)) numbers.row_number = numbers.dense_rank = 0;
      if (++numbers.row_number === 1 || !areEqual(last, own, deps.order)) {
        numbers.rank = numbers.row_number;
        numbers.dense_rank++;
      }
      last = own;
      const { limit } = deps;
      if (
        limit !== undefined &&
        compareValues(numbers[limit.name as keyof typeof numbers], own[limit.input]!) > 0
      ) {
        if (i > 0) yield batch.slice(0, i);
        return;
      }
      for (const [f, name] of names.entries()) batch[i]![deps.registers[f]!] = numbers[name];
    }
    yield batch;
  }
}

async function* analyticRows(
  input: Batches,
  deps: AnalyticDeps,
  run: Run,
  inputsOf: InputsOf,
): Batches {
  const held = deps.functions.map(() => new HeldMemory(run.memory));
  const prepared = deps.functions.map((each, f) => windowFunction(each, run, held[f]!));
  let spool = new Spool(run, deps.nodeId);
  let pending: Row[] = [];
  const done: Row[] = [];
  let last: Inputs | undefined;
  let [group, firstPeer] = [0, 0];
  async function* finishPartition(): Batches {
    await spool.add(pending);
    await spool.finish();
    const functions = prepared.map((open) => open(spool));
    const reader = spool.reader();
    for (let position = 0; position < spool.length; position++) {
      const spooled = reader.at(position) ?? (await reader.load(position));
      const row = spooled.slice(0, -3);
      for (const [f, compute] of functions.entries()) {
        const value = compute(position, spooled);
        row[deps.registers[f]!] = value instanceof Promise ? await value : value;
      }
      if (run.pausable.work(10 * functions.length)) await run.pause();
      if (done.push(row) < run.batchRows) continue;
      if (run.checkpoint()) await run.pause();
      yield done.splice(0);
    }
    spool.close();
    [spool, pending, group, firstPeer] = [new Spool(run, deps.nodeId), [], 0, 0];
  }
  try {
    for await (const batch of input) {
      for (const [i, own] of (await mapRows(batch, run, inputsOf)).entries()) {
        if (last !== undefined && !areEqual(last, own, deps.partition)) yield* finishPartition();
        else if (last !== undefined && !areEqual(last, own, deps.order))
          [group, firstPeer] = [group + 1, spool.length + pending.length];
        pending.push([...batch[i]!, firstPeer, group, own]);
        last = own;
      }
      await spool.add(pending.splice(0));
      if (done.length > 0) yield done.splice(0);
    }
    yield* finishPartition();
    if (done.length > 0) yield done;
  } finally {
    for (const each of held) each.release();
    spool.close();
  }
}
