import { compareValues, equalValues, thresholds, type Value } from '@themisdb/base';
import { Numbers, type Columns, type Vector } from '@themisdb/columnar';
import { isStreaming, type AnalyticNode } from '@themisdb/planner';
import type { EvaluationContext } from '@themisdb/expression';
import { windowFunction, ranksOf } from './analytic-functions.ts';
import { asColumns, LikeInput } from '../batches.ts';
import type { AnyBatches, ColumnOperator, Row, Execution } from '../operator.ts';
import { Spool } from '../spill/spool.ts';
import { evaluated, type Calculation } from '../vectors/calculation.ts';
import { growthOf } from './aggregate-code.ts';
import { inputRegister, marks, type WindowRows } from './window-frames.ts';
import { compareIn } from '../spill/sort-keys.ts';

export interface AnalyticDeps extends Pick<
  AnalyticNode,
  'partition' | 'order' | 'functions' | 'limit'
> {
  readonly nodeId: number;
  readonly inputs: readonly Calculation[];
  /** Returns a function that derives further inputs from the others. `origin` is the row of the enclosing query. */
  readonly openDerived?: (origin: Row, context: EvaluationContext) => Derive;
  /** The register of each function's result. */
  readonly registers: readonly number[];
}

type Derive = (inputs: readonly Vector[], run: Execution) => Promise<Vector[]>;

/** Window functions, for SQL and AQL. It spools rows until a partition ends, unless all functions only number them. */
export function makeAnalytic(deps: AnalyticDeps): ColumnOperator {
  const compute = isStreaming(deps) ? numberedRows : spooledRows;
  return {
    nodeId: deps.nodeId,
    columns: 'passes',
    async *open(input, run, origin) {
      const derive = await run.evaluate((context) => deps.openDerived?.(origin.row, context));
      const form = new LikeInput();
      for await (const batch of compute(withStarts(input, deps, run, form, derive), deps, run))
        yield* form.emit(batch.without(batch.registers.filter((register) => register < 0)), run);
    },
  };
}

/** What a row can begin. */
const [newPeers, newPartition] = [1, 2];

/** Batches with the inputs of the functions, and with what each of their rows begins. */
type Started = AsyncIterable<{ readonly batch: Columns; readonly starts: Uint8Array }>;

async function* withStarts(
  input: AnyBatches,
  { inputs, partition, order }: AnalyticDeps,
  run: Execution,
  form: LikeInput,
  derive: Derive | undefined,
): Started {
  const keys = [...partition, ...order];
  let last: readonly Value[] | undefined;
  for await (const { batch, vectors } of evaluated(input, inputs, run)) {
    form.note(batch);
    const starts = new Uint8Array(batch.length);
    if (last === undefined) starts[0] = newPartition;
    for (const [k, key] of keys.entries()) {
      const start = k < partition.length ? newPartition : newPeers;
      if (starts[0] === 0 && !equalValues(last![k]!, vectors[key]!.at(0))) starts[0] = start;
      markChanges(vectors[key]!, starts, start);
    }
    last = keys.map((key) => vectors[key]!.at(batch.length - 1));
    const all = derive === undefined ? vectors : [...vectors, ...(await derive(vectors, run))];
    yield {
      batch: asColumns(batch)
        .with([...all.keys()].map(inputRegister), all)
        .without(keys.map(inputRegister)),
      starts,
    };
  }
}

function markChanges(vector: Vector, starts: Uint8Array, start: number): void {
  for (let i = 1; i < starts.length; i++)
    if (starts[i] === 0 && compareIn(vector, i - 1, vector, i) !== 0) starts[i] = start;
}

/** Adds the `marks` to consecutive rows. */
class Marker {
  #position = 0;
  #partition = 0;
  #peers = 0;
  #group = 0;

  mark(batch: Columns, starts: Uint8Array): WindowRows {
    const first = this.#position;
    const [partition, peers, group] = [
      new Float64Array(batch.length),
      new Float64Array(batch.length),
      new Float64Array(batch.length),
    ];
    for (let i = 0; i < batch.length; i++) {
      if (starts[i] === newPartition) this.#group = 0;
      partition[i] = starts[i] === newPartition ? (this.#partition = first + i) : this.#partition;
      peers[i] = starts[i] === 0 ? this.#peers : (this.#peers = first + i);
      group[i] = starts[i] === 0 ? this.#group : ++this.#group;
    }
    this.#position += batch.length;
    return {
      first,
      batch: batch.with(
        [marks.partition, marks.peers, marks.group],
        [partition, peers, group].map((data) => new Numbers(data)),
      ),
    };
  }
}

async function* numberedRows(
  input: Started,
  { functions, limit, registers }: AnalyticDeps,
): AsyncIterable<Columns> {
  const marker = new Marker();
  for await (const { batch, starts } of input) {
    const rows = marker.mark(batch, starts);
    const output = batch.with(
      registers,
      functions.map(({ name }) => ranksOf(name, rows)),
    );
    const end =
      limit === undefined
        ? -1
        : ranksOf(limit.name, rows).data.findIndex(
            (each, i) => compareValues(each, batch.column(inputRegister(limit.input)).at(i)) > 0,
          );
    if (end !== 0) yield end < 0 ? output : output.slice(0, end);
    if (end >= 0) return;
  }
}

async function* spooledRows(
  input: Started,
  deps: AnalyticDeps,
  run: Execution,
): AsyncIterable<Columns> {
  const held = deps.functions.map(() => run.memory.open());
  const prepared = deps.functions.map((each, f) => windowFunction(each, run, held[f]!));
  const step = deps.functions.some(({ name, sql }) => growthOf(name, sql).collects)
    ? run.batchRows
    : thresholds.columnRowsMax;
  let [spool, marker] = [new Spool(run, deps.nodeId), new Marker()];
  async function* finishSpool(): AsyncIterable<Columns> {
    await spool.finish();
    const functions = prepared.map((open) => open(spool));
    let first = 0;
    for await (const all of spool.columns())
      for (let start = 0; start < all.length; start += step) {
        const batch = all.slice(start, start + step);
        const results: Vector[] = [];
        for (const compute of functions) {
          results.push(await compute({ batch, first }));
          if (run.pausable.work(batch.length)) await run.pause();
        }
        first += batch.length;
        if (run.checkpoint()) await run.pause();
        yield batch.with(deps.registers, results);
      }
    spool.close();
    [spool, marker] = [new Spool(run, deps.nodeId), new Marker()];
  }
  try {
    for await (const { batch, starts } of input) {
      const last = starts.lastIndexOf(newPartition);
      if (last > 0) await spool.add(marker.mark(batch.slice(0, last), starts).batch);
      if (last >= 0 && spool.length > 0) yield* finishSpool();
      const rest = Math.max(0, last);
      await spool.add(marker.mark(batch.slice(rest, batch.length), starts.subarray(rest)).batch);
    }
    yield* finishSpool();
  } finally {
    for (const each of held) each.release();
    spool.close();
  }
}
