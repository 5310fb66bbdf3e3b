import { Columns } from '@themisdb/columnar';
import type { Value } from '@themisdb/base';
import type { Evaluate, EvaluationContext } from '../runtime/contract.ts';
import { KeySet } from '../runtime/key-table.ts';
import { valueBytes } from '../runtime/value-bytes.ts';
import { keyOf } from '../runtime/value-key.ts';
import { openColumns, openResults, streamOf, type Chain } from './chain.ts';
import { mapRows } from './map-rows.ts';
import { HeldMemory } from './memory.ts';
import type { ColumnOperator, Row, Run } from './operator.ts';
import type { Reader, Source } from './scan.ts';
import { asRows } from './batches.ts';

/** Puts each item of a source into one register. */
export function valueReader(register: number): Reader<Value> {
  return { early: (value, row) => void (row[register] = value), late() {} };
}

/** The results of several chains, one after another. */
export function makeDerived(
  nodeId: number,
  register: number,
  chains: readonly Chain[],
): ColumnOperator {
  return {
    nodeId,
    columns: 'makes',
    async *open(input, run) {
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

/** The values in the spool whose number `list` gives. */
export function spoolSource(list: Evaluate): Source<Value> {
  return {
    isEager: true,
    async *open(outer, run) {
      yield* run.spools.read(list(outer, run.context) as number);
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
  run: Run,
): AsyncGenerator<Value[], void> {
  const held = new HeldMemory(run.memory);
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
export function functionSource(calls: readonly SetCall[]): Source<Value> {
  return {
    async *open(outer, run) {
      const iterators = await mapRows(calls, run, (call, context) =>
        (call(outer, context) ?? [])[Symbol.iterator](),
      );
      let rows: Value[] = [];
      for (let number = 1; ; number++) {
        const results = iterators.map((iterator) => iterator.next());
        if (results.every(({ done }) => done === true)) break;
        rows.push([...results.map((each) => (each.done === true ? null : each.value)), number]);
        if (rows.length < run.batchRows) continue;
        yield rows;
        rows = [];
      }
      if (rows.length > 0) yield rows;
    },
  };
}
