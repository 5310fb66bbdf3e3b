import { valueBytes } from '../runtime/value-bytes.ts';
import type { Value } from '@themisdb/base';
import type { Evaluate } from '../runtime/contract.ts';
import { HeldMemory } from './memory.ts';
import type { Batches, Operator, Origin, Run } from './operator.ts';
import { KeySet } from '../runtime/key-table.ts';
import { keyOf } from '../runtime/value-key.ts';
import { byFirstKey, ExternalSorter, type Entry } from './spill/external-sorter.ts';

interface DistinctDeps {
  readonly nodeId: number;
  readonly register: number;
  readonly value: Evaluate;
}

/**
 * RETURN DISTINCT: computes the value like LET, and drops duplicates. When the set of known values outgrows its memory,
 * the values that are not in it are set aside, and emitted at the end in the order of their first occurrence.
 */
export function makeDistinct(nodeId: number, register: number, value: Evaluate): Operator {
  const deps = { nodeId, register, value };
  return { nodeId, open: (input, run, origin) => distinctRows(input, deps, run, origin) };
}

async function* distinctRows(
  input: Batches,
  deps: DistinctDeps,
  run: Run,
  origin: Origin,
): Batches {
  const { nodeId, register, value } = deps;
  const { pausable } = run;
  const held = new HeldMemory(run.memory);
  let seen = new KeySet();
  let overflow: ExternalSorter | undefined;
  let position = 0;
  try {
    for await (const batch of input) {
      const aside: Entry[] = [];
      let kept = 0;
      let bytes = 0;
      for (let i = 0; i < batch.length; i = pausable.mustPause ? await run.advance(i) : i + 1) {
        const row = batch[i]!;
        try {
          const result = value(row, pausable);
          const key = keyOf(result, pausable);
          if (seen.has(key)) continue;
          if (overflow !== undefined) {
            aside.push({ row: [position++, result], keys: [key] });
            continue;
          }
          seen.add(key);
          bytes += 40 + valueBytes(key);
          row[register] = result;
          batch[kept++] = row;
        } catch (error) {
          run.interrupted(error);
        }
      }
      held.charge(bytes);
      if (overflow !== undefined) await overflow.add(aside);
      else if (!held.fits()) overflow = new ExternalSorter(byFirstKey, run, nodeId);
      batch.length = kept;
      if (kept > 0) yield batch;
    }
    if (overflow === undefined) return;
    seen = new KeySet();
    held.release();
    yield* firstOccurrences(overflow, deps, run, origin);
  } finally {
    held.release();
    overflow?.close();
  }
}

/** Keeps the first entry of each key, and restores the input order. */
async function* firstOccurrences(
  byKey: ExternalSorter,
  { nodeId, register }: DistinctDeps,
  run: Run,
  origin: Origin,
): Batches {
  const byPosition = new ExternalSorter(byFirstKey, run, nodeId);
  try {
    let last: Value | undefined;
    for await (const entries of await byKey.finish()) {
      const firsts: Entry[] = [];
      for (const { row, keys } of entries) {
        if (keys[0] !== last) firsts.push({ row: [row[1]!], keys: [row[0]!] });
        last = keys[0];
      }
      await byPosition.add(firsts);
    }
    byKey.close();
    for await (const entries of await byPosition.finish()) {
      yield entries.map(({ row: [result] }) => {
        const row = origin.row.slice();
        row[register] = result!;
        return row;
      });
    }
  } finally {
    byPosition.close();
  }
}
