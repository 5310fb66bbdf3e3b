import { compareValues, equalValues, type Awaitable, type Value } from '@themisdb/base';
import { Coded, Columns, Numbers, vectorOf, type Vector } from '@themisdb/columnar';
import { compareAt } from '@themisdb/kv';
import { isText } from '../expression/kernels/kernel.ts';
import { isStreaming, type AnalyticNode } from '../plan/relational.ts';
import type { EvaluationContext } from '../runtime/contract.ts';
import { windowFunction, type Compute, type Partition } from './analytic-functions.ts';
import { rowsOf } from './batches.ts';
import { mapRows } from './map-rows.ts';
import { HeldMemory } from './memory.ts';
import type { AnyBatch, AnyBatches, ColumnOperator, Row, Run } from './operator.ts';
import { Spool } from './spill/spool.ts';
import { evaluated, type Calculation } from './vectors/calculation.ts';

export interface AnalyticDeps extends Pick<
  AnalyticNode,
  'partition' | 'order' | 'functions' | 'limit'
> {
  readonly nodeId: number;
  /** The inputs of `partition`, `order` and `limit`, in this order. `openInputs` need not compute them. */
  readonly keys: readonly Calculation[];
  /** Returns the function that computes the inputs of a row. `origin` is the row of the enclosing query. */
  openInputs(origin: Row, context: EvaluationContext): InputsOf;
  /** The register of each function's result. */
  readonly registers: readonly number[];
}

/** Window functions, for SQL and AQL. It spools one partition at a time, unless all functions only number the rows. */
export function makeAnalytic(deps: AnalyticDeps): ColumnOperator {
  if (isStreaming(deps))
    return {
      nodeId: deps.nodeId,
      columns: 'passes',
      open: (input, run) => numberedRows(input, deps, run),
    };
  return {
    nodeId: deps.nodeId,
    columns: 'passes',
    async *open(input, run, origin) {
      yield* analyticRows(
        input,
        deps,
        run,
        await run.evaluate((context) => deps.openInputs(origin.row, context)),
      );
    },
  };
}

type InputsOf = (row: Row, context: EvaluationContext) => readonly Value[];

/** What a row can begin. */
const [newPeers, newPartition] = [1, 2];

/** Yields each batch with its keys, and with what each of its rows begins. */
async function* withStarts(
  input: AnyBatches,
  { keys, partition, order }: AnalyticDeps,
  run: Run,
): AsyncIterable<{ batch: AnyBatch; vectors: readonly Vector[]; starts: Uint8Array }> {
  let last: readonly Value[] | undefined;
  for await (const { batch, vectors } of evaluated(input, keys, run)) {
    const starts = new Uint8Array(batch.length);
    if (last === undefined) starts[0] = newPartition;
    for (let k = 0; k < partition.length + order.length; k++) {
      const start = k < partition.length ? newPartition : newPeers;
      if (starts[0] === 0 && !equalValues(last![k]!, vectors[k]!.at(0))) starts[0] = start;
      markChanges(vectors[k]!, starts, start);
    }
    last = vectors.map((vector) => vector.at(batch.length - 1));
    yield { batch, vectors, starts };
  }
}

function markChanges(vector: Vector, starts: Uint8Array, start: number): void {
  for (let i = 1; i < starts.length; i++)
    if (starts[i] === 0 && !isRepeated(vector, i)) starts[i] = start;
}

function isRepeated(vector: Vector, row: number): boolean {
  if (vector instanceof Numbers) return vector.data[row - 1] === vector.data[row];
  if (vector instanceof Coded && vector.codes[row - 1] === vector.codes[row]) return true;
  if (!isText(vector)) return equalValues(vector.at(row - 1), vector.at(row));
  const { data, bounds } = vector;
  const [before, own] = [bounds[2 * row - 2]!, bounds[2 * row]!];
  return before < 0 || own < 0
    ? before === own
    : compareAt(data, before, bounds[2 * row - 1]!, data, own, bounds[2 * row + 1]!) === 0;
}

async function* numberedRows(input: AnyBatches, deps: AnalyticDeps, run: Run): AnyBatches {
  const { functions, limit, registers } = deps;
  let [number, rank, denseRank] = [0, 0, 0];
  for await (const { batch, vectors, starts } of withStarts(input, deps, run)) {
    const { length } = batch;
    const all = {
      row_number: new Float64Array(length),
      rank: new Float64Array(length),
      dense_rank: new Float64Array(length),
    };
    for (let i = 0; i < length; i++) {
      if (starts[i] === newPartition) number = denseRank = 0;
      all.row_number[i] = ++number;
      all.rank[i] = starts[i] === 0 ? rank : (rank = number);
      all.dense_rank[i] = starts[i] === 0 ? denseRank : ++denseRank;
    }
    const results = functions.map(({ name }) => new Numbers(all[name as keyof typeof all]));
    const output = withColumns(batch, registers, results);
    const end =
      limit === undefined
        ? -1
        : all[limit.name as keyof typeof all].findIndex(
            (each, i) => compareValues(each, vectors.at(-1)!.at(i)) > 0,
          );
    if (end !== 0) yield end < 0 ? output : output.slice(0, end);
    if (end >= 0) return;
  }
}

async function* analyticRows(
  input: AnyBatches,
  deps: AnalyticDeps,
  run: Run,
  inputsOf: InputsOf,
): AnyBatches {
  const held = deps.functions.map(() => new HeldMemory(run.memory));
  const prepared = deps.functions.map((each, f) => windowFunction(each, run, held[f]!));
  let spool = new Spool(run, deps.nodeId);
  let [length, group, firstPeer] = [0, 0, 0];
  const results = prepared.map((): Value[] => []);

  /** Appends the results of a row. */
  function compute(
    functions: readonly Compute[],
    position: number,
    row: Row,
    from = 0,
  ): Awaitable<void> {
    for (let f = from; f < functions.length; f++) {
      const value = functions[f]!(position, row);
      if (value instanceof Promise) return resume(value, functions, position, row, f);
      results[f]!.push(value);
    }
    return run.pausable.work(10 * functions.length) ? run.pause() : undefined;
  }
  async function resume(
    value: Promise<Value>,
    functions: readonly Compute[],
    position: number,
    row: Row,
    f: number,
  ): Promise<void> {
    results[f]!.push(await value);
    await compute(functions, position, row, f + 1);
  }
  async function withResults(batch: AnyBatch): Promise<AnyBatch> {
    if (run.checkpoint()) await run.pause();
    return withColumns(
      batch,
      deps.registers,
      results.map((values) => vectorOf(values.splice(0))),
    );
  }
  async function* finishSpool(): AnyBatches {
    await spool.finish();
    const [functions, reader, done] = [
      prepared.map((open) => open(spool)),
      spool.reader(),
      [] as Row[],
    ];
    for (let position = 0; position < spool.length; position++) {
      const row = reader.at(position) ?? (await reader.load(position));
      const computing = compute(functions, position, row);
      if (computing !== undefined) await computing;
      if (done.push(row.slice(0, -3)) === run.batchRows || position + 1 === spool.length)
        yield await withResults(done.splice(0));
    }
    spool.close();
    spool = new Spool(run, deps.nodeId);
  }

  try {
    for await (const { batch, starts: all } of withStarts(input, deps, run)) {
      let offset = 0;
      for (const rows of rowsOf(batch, run)) {
        const starts = all.subarray(offset, offset + rows.length);
        const tails = (await mapRows(rows, run, inputsOf)).map((inputs, i): Row => {
          if (starts[i] === newPartition) length = group = 0;
          else if (starts[i] === newPeers) group++;
          if (starts[i] !== 0) firstPeer = length;
          length++;
          return [firstPeer, group, inputs];
        });
        const keep = (start: number, end: number): Promise<void> =>
          spool.add(rows.slice(start, end).map((row, i) => row.concat(tails[start + i]!)));
        // The partitions between these positions are complete, and so need no spool.
        const [first, last] = [starts.indexOf(newPartition), starts.lastIndexOf(newPartition)];
        if (first >= 0) {
          await keep(0, first);
          yield* finishSpool();
        }
        for (let start = first; start < last;) {
          const own = tails.slice(start, (start = starts.indexOf(newPartition, start + 1)));
          const partition = partitionOf(own);
          const functions = prepared.map((open) => open(partition));
          for (let position = 0; position < own.length; position++) {
            const computing = compute(functions, position, own[position]!);
            if (computing !== undefined) await computing;
          }
        }
        if (first < last) yield await withResults(batch.slice(offset + first, offset + last));
        await keep(Math.max(0, last), rows.length);
        offset += rows.length;
      }
    }
    yield* finishSpool();
  } finally {
    for (const each of held) each.release();
    spool.close();
  }
}

function partitionOf(rows: readonly Row[]): Partition {
  const reader = {
    at: (position: number) => rows[position],
    load: async (position: number) => rows[position]!,
  };
  return { length: rows.length, reader: () => reader };
}

function withColumns(
  batch: AnyBatch,
  registers: readonly number[],
  vectors: readonly Vector[],
): AnyBatch {
  if (batch instanceof Columns) return batch.with(registers, vectors);
  for (const [f, vector] of vectors.entries())
    for (let i = 0; i < batch.length; i++) batch[i]![registers[f]!] = vector.at(i);
  return batch;
}
