import { Columns, Constant, Struct, vectorOf } from '@themisdb/columnar';
import { isArray, isObject, type Value } from '@themisdb/base';
import {
  type Evaluate,
  type EvaluationContext,
  KeySet,
  valueBytes,
  keyOf,
} from '@themisdb/expression';
import { openColumns, openResults, rebatch, streamOf, type Chain } from './chain.ts';
import { mapRows } from './map-rows.ts';
import type { AnyBatches, ColumnOperator, Row, Execution } from './operator.ts';
import type { Reader, Source } from './scans/scan.ts';
import { asColumns, asRows, LikeInput, rowsOf } from './batches.ts';

/** Puts each item of a source into one register. */
export function valueReader(register: number): Reader<Value> {
  return { early: (value, row) => void (row[register] = value), late() {} };
}

/**
 * The results of several chains, one after another.
 * @param isShared Whether there is one chain, and one stream of it can serve all outer rows.
 */
export function makeDerived(
  nodeId: number,
  register: number,
  chains: readonly Chain[],
  isShared: boolean,
): ColumnOperator {
  return {
    nodeId,
    columns: 'makes',
    async *open(input, run, origin) {
      const shared = isShared ? chains[0]!.result : undefined;
      if (shared !== undefined)
        for await (const batch of openColumns(chains[0]!, input, run, origin, true))
          yield batch instanceof Columns
            ? batch.with([register], [batch.column(shared)])
            : batch.map((row) => row.with(register, row[shared]!));
      else
        for await (const outers of asRows(input, run))
          for (const outer of outers)
            for (const chain of chains) {
              const [row, { result }] = [outer.slice(), chain];
              for await (const batch of openColumns(chain, streamOf([row]), run, { row }, false))
                if (result !== undefined)
                  yield batch instanceof Columns
                    ? Columns.of([outer], batch.length).with([register], [batch.column(result)])
                    : batch.map((inner) => outer.with(register, inner[result]!));
              if (run.checkpoint()) await run.pause();
            }
    },
  };
}

/** The values in the spool whose number `list` gives, or in a `ValueList`. */
export function spoolSource(list: Evaluate): Source<Value> {
  return {
    isEager: true,
    async *open(outer, run) {
      const given = list(outer, run.context);
      if (isArray(given)) yield* rebatch(given, run);
      else yield* run.spools.read((isObject(given) ? given['spool'] : given) as number);
    },
  };
}

export interface Recursion {
  readonly nodeId: number;
  readonly initial: Chain;
  readonly step: Chain;
  readonly working: number;
  /** The register from which `key` reads a result. */
  readonly register: number;
  readonly key: Evaluate | undefined;
}

/** The results of a recursive query. Each round starts only when the rows of the previous one are consumed. */
export function recursiveSource(recursion: Recursion): Source<Value> {
  return { isEager: true, open: (outer, run) => rounds(recursion, outer, run) };
}

async function* rounds(
  { nodeId, initial, step, working, register, key }: Recursion,
  outer: Row,
  run: Execution,
): AsyncGenerator<Value[], void> {
  const held = run.memory.open();
  const seen = new KeySet();
  const scratch = outer.slice();
  const { spools } = run;
  let [previous, found] = [0, 0];
  try {
    for (let chain = initial; ; chain = step) {
      found = spools.create(nodeId);
      for await (let values of openResults(chain, outer.with(working, previous), run)) {
        if (key !== undefined) {
          const keys = await mapRows(values, run, (value, context) => {
            scratch[register] = value;
            return keyOf(key(scratch, context), context);
          });
          values = values.filter((_, i) => {
            if (seen.has(keys[i]!)) return false;
            seen.add(keys[i]!);
            held.charge(40 + valueBytes(keys[i]!));
            return true;
          });
        }
        await spools.add(found, values);
        yield values;
      }
      spools.remove(previous);
      previous = found;
      if ((await spools.finish(found)) === 0) return;
      if (run.checkpoint()) await run.pause();
    }
  } finally {
    held.release();
    spools.remove(previous);
    spools.remove(found);
  }
}

type SetCall = (row: Row, context: EvaluationContext) => Iterable<Value> | null;

/** The rows of set-returning functions. A function that ends before the others contributes nulls. */
export function makeFunctionScan(
  nodeId: number,
  register: number,
  calls: readonly SetCall[],
): ColumnOperator {
  return {
    nodeId,
    columns: 'passes',
    open: (input, run) => functionRows(input, register, calls, run),
  };
}

async function* functionRows(
  input: AnyBatches,
  register: number,
  calls: readonly SetCall[],
  run: Execution,
): AnyBatches {
  const { memory, pausable } = run;
  const form = new LikeInput();
  const owners: number[] = [];
  /** One for each function, and then the ordinality. */
  const fields = Array.from({ length: calls.length + 1 }, (): Value[] => []);
  const iterators: Iterator<Value>[] = [];
  async function* emit(batch: Columns): AnyBatches {
    const rows = batch.select(new Int32Array(owners.splice(0)));
    const values = fields.map((field) => vectorOf(field.splice(0).slice(0, rows.length)));
    if (run.checkpoint()) await run.pause();
    if (rows.length > 0)
      yield* form.emit(
        rows.with([register], [new Struct(values, new Constant(true, rows.length))]),
        run,
      );
  }
  for await (const batch of input) {
    form.note(batch);
    let owner = 0;
    for (const outers of rowsOf(batch, run))
      for (const outer of outers) {
        for (let f = 0; f < calls.length; f++) {
          const set = run.evaluateFor(calls[f]!, outer);
          iterators[f] = ((set instanceof Promise ? await set : set) ?? [])[Symbol.iterator]();
        }
        for (let number = 1; readNext(iterators, fields, owners.length); number++) {
          fields[calls.length]!.push(number);
          if (owners.push(owner) === run.batchRows) yield* emit(asColumns(batch));
        }
        owner++;
        if (memory.transient > 4 * memory.blockBytes) yield* emit(asColumns(batch));
        if (pausable.work(10)) await run.pause();
      }
    yield* emit(asColumns(batch));
  }
}

/** Stores the next value of each function at a position. Returns false if all have ended. */
function readNext(
  iterators: readonly Iterator<Value>[],
  fields: readonly Value[][],
  at: number,
): boolean {
  let hasValue = false;
  for (let f = 0; f < iterators.length; f++) {
    const next = iterators[f]!.next();
    hasValue ||= next.done !== true;
    fields[f]![at] = next.done === true ? null : next.value;
  }
  return hasValue;
}
