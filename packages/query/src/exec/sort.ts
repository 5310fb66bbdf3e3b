import { valueBytes } from '../runtime/value-bytes.ts';
import { compareValues, type Value } from '@themisdb/base';
import type { Evaluate, EvaluationContext } from '../runtime/contract.ts';
import { isContainer, weighed } from '../runtime/large-value.ts';
import { limitValue } from './limit.ts';
import { estimateBatchBytes, HeldMemory } from './memory.ts';
import { MergeSorter, type Order } from '../runtime/merge-sort.ts';
import type { Batch, Batches, Operator, Origin, Row, Run } from './operator.ts';
import { rebatch } from './chain.ts';

export interface SortKeyCode {
  readonly value: Evaluate;
  readonly descending: boolean;
}

/** A row with its sort values, computed once. */
interface Entry {
  readonly row: Row;
  readonly keys: readonly Value[];
}

/** SORT: a stable sort of all input rows. */
export function makeSort(nodeId: number, keys: readonly SortKeyCode[]): Operator {
  const order = orderOf(keys);
  return { nodeId, open: (input, run) => sortRows(input, keys, order, run) };
}

async function* sortRows(
  input: Batches,
  keys: readonly SortKeyCode[],
  order: Order<Entry>,
  run: Run,
): Batches {
  const sorter = new MergeSorter(order);
  const held = new HeldMemory(run.memory);
  try {
    for await (const batch of input) {
      held.charge(estimateBatchBytes(batch) + batch.length * entryBytes(keys));
      await eachEntry(batch, keys, run, (entry) => sorter.add(entry, weightOf(entry)));
    }
    yield* rowsOf(await run.finish(sorter.finish(run.pausable)), run);
  } finally {
    held.release();
  }
}

async function eachEntry(
  batch: Batch,
  keys: readonly SortKeyCode[],
  run: Run,
  use: (entry: Entry) => void,
): Promise<void> {
  const { pausable } = run;
  for (let i = 0; i < batch.length; i = pausable.mustPause ? await run.advance(i) : i + 1) {
    try {
      use(entryOf(batch[i]!, keys, pausable));
    } catch (error) {
      run.interrupted(error);
    }
  }
}

/** The relative cost of comparing an entry, which grows with the length of its keys. */
function weightOf({ keys }: Entry): number {
  let weight = 1;
  for (const key of keys) {
    if (typeof key === 'string') weight += key.length >> 6;
    else if (isContainer(key)) weight += valueBytes(key) >> 5;
  }
  return weight;
}

/** The rows of sorted entries, a batch at a time. */
function* rowsOf(entries: readonly Entry[], run: Run): Generator<Batch, void> {
  for (const batch of rebatch(entries, run)) yield batch.map((entry) => entry.row);
}

const topMax = 20_000;

/** Top-k sort for a SORT followed by LIMIT. It retains only the first `top` rows. */
export function makeTopSort(nodeId: number, keys: readonly SortKeyCode[], top: Evaluate): Operator {
  const order = orderOf(keys);
  return { nodeId, open: (input, run, origin) => topRows(input, keys, order, top, run, origin) };
}

async function* topRows(
  input: Batches,
  keys: readonly SortKeyCode[],
  order: Order<Entry>,
  top: Evaluate,
  run: Run,
  origin: Origin,
): Batches {
  const wanted = await limitValue(top, origin, run);
  if (wanted === 0) {
    await input.return?.();
    return;
  }
  // For a large limit, a full time-sliced sort avoids blocking the event loop.
  if (wanted > topMax) return yield* sortRows(input, keys, order, run);
  // The best rows so far, followed by newer candidates.
  const entries: Entry[] = [];
  let worst: Entry | undefined;
  const held = new HeldMemory(run.memory);
  const compact = async (): Promise<void> => {
    const sorter = new MergeSorter(order);
    for (const entry of entries) sorter.add(entry, weightOf(entry));
    const sorted = await run.finish(sorter.finish(run.pausable));
    entries.splice(0, entries.length);
    for (let i = 0; i < sorted.length && i < wanted; i++) entries.push(sorted[i]!);
    if (entries.length === wanted) worst = entries[wanted - 1];
    held.release();
    held.charge(bytesOf(entries, keys));
  };
  try {
    const room = Math.max(2 * wanted, wanted + run.batchRows);
    for await (const batch of input) {
      const before = entries.length;
      await eachEntry(batch, keys, run, (entry) => {
        if (worst === undefined || order(entry, worst) < 0) entries.push(entry);
      });
      held.charge(bytesOf(entries.slice(before), keys));
      if (entries.length >= room) await compact();
    }
    await compact();
    yield* rowsOf(entries, run);
  } finally {
    held.release();
  }
}

function bytesOf(entries: readonly Entry[], keys: readonly SortKeyCode[]): number {
  const rows = entries.map((entry) => entry.row);
  return estimateBatchBytes(rows) + entries.length * entryBytes(keys);
}

function entryBytes(keys: readonly SortKeyCode[]): number {
  return 48 + keys.length * 8;
}

function entryOf(row: Row, keys: readonly SortKeyCode[], context: EvaluationContext): Entry {
  if (keys.length === 1) return { row, keys: [weighed(keys[0]!.value(row, context), context)] };
  return { row, keys: keys.map((key) => weighed(key.value(row, context), context)) };
}

function orderOf(keys: readonly SortKeyCode[]): Order<Entry> {
  if (keys.length === 1) {
    return keys[0]!.descending
      ? (a, b) => compareValues(b.keys[0]!, a.keys[0]!)
      : (a, b) => compareValues(a.keys[0]!, b.keys[0]!);
  }
  const signs = keys.map((key) => (key.descending ? -1 : 1));
  return (a, b) => {
    for (let i = 0; i < signs.length; i++) {
      const order = compareValues(a.keys[i]!, b.keys[i]!);
      if (order !== 0) return order * signs[i]!;
    }
    return 0;
  };
}
