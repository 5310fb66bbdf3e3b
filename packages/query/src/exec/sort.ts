import { Columns, Numbers, type Vector } from '@themisdb/columnar';
import { compareValues, type Value } from '@themisdb/base';
import type { Evaluate, EvaluationContext } from '../runtime/contract.ts';
import { mustBeComparableAtOnce } from '../runtime/large-value.ts';
import { limitValue } from './limit.ts';
import { HeldMemory } from './memory.ts';
import { MergeSorter, type Order } from '../runtime/merge-sort.ts';
import type {
  AnyBatches,
  Batch,
  Batches,
  ColumnOperator,
  Operator,
  Origin,
  Row,
  Run,
} from './operator.ts';
import { rebatch } from './chain.ts';
import {
  entriesBytes,
  ExternalSorter,
  ledBy,
  weightOf,
  type Entry,
} from './spill/external-sorter.ts';
import { asRows, rowsOf } from './batches.ts';
import { tryVectors, type Calculation } from './vectors/calculation.ts';

export interface SortKeyCode {
  readonly input: Calculation;
  readonly descending: boolean;
}

interface SortDeps {
  readonly nodeId: number;
  readonly keys: readonly SortKeyCode[];
  readonly order: Order<Entry>;
}

/** SORT: a stable sort of all input rows. */
export function makeSort(nodeId: number, keys: readonly SortKeyCode[]): Operator {
  const deps = { nodeId, keys, order: ledBy(orderOf(keys), 0, keys[0]?.descending) };
  return { nodeId, open: (input, run) => sortRows(input, deps, run) };
}

async function* sortRows(input: Batches, deps: SortDeps, run: Run): Batches {
  const sorter = new ExternalSorter(deps.order, run, deps.nodeId);
  try {
    for await (const batch of input) await sorter.add(await entriesOf(batch, deps, run));
    for await (const entries of await sorter.finish()) yield entries.map(({ row }) => row);
  } finally {
    sorter.close();
  }
}

/** Computes the sort keys of a batch, and leaves out the rows that do not precede `worst`. */
async function entriesOf(
  batch: Batch,
  { keys, order }: SortDeps,
  run: Run,
  worst?: Entry,
): Promise<Entry[]> {
  const { pausable } = run;
  const entries: Entry[] = [];
  for (let i = 0; i < batch.length; i = pausable.mustPause ? await run.advance(i) : i + 1) {
    try {
      const entry = entryOf(batch[i]!, keys, pausable);
      if (worst === undefined || order(entry, worst) < 0) entries.push(entry);
    } catch (error) {
      run.interrupted(error);
    }
  }
  return entries;
}

const topMax = 20_000;

/** Top-k sort for a SORT followed by LIMIT. It retains only the first `top` rows. */
export function makeTopSort(
  nodeId: number,
  keys: readonly SortKeyCode[],
  top: Evaluate,
  presorted = 0,
): ColumnOperator {
  const deps = { nodeId, keys, order: ledBy(orderOf(keys), 0, keys[0]?.descending) };
  const prefix = keys.slice(0, presorted);
  const sorted = { nodeId, keys: prefix, order: orderOf(prefix) };
  return {
    nodeId,
    columns: 'takes',
    open(input, run, origin) {
      const candidates =
        presorted === 0 ? input : withTies(asRows(input, run), sorted, top, run, origin);
      return topRows(candidates, deps, top, run, origin);
    },
  };
}

/** Ends a sorted stream once it has passed the first `top` rows and all that tie with the last of them. */
async function* withTies(
  input: Batches,
  deps: SortDeps,
  top: Evaluate,
  run: Run,
  origin: Origin,
): Batches {
  let missing = await limitValue(top, origin, run);
  let bound: Entry | undefined;
  for await (const batch of input) {
    if (missing <= batch.length) bound ??= (await entriesOf([batch[missing - 1]!], deps, run))[0];
    missing -= batch.length;
    const [last] = await entriesOf(batch.slice(-1), deps, run);
    yield batch;
    if (bound !== undefined && deps.order(last!, bound) !== 0) return;
  }
}

async function* topRows(
  input: AnyBatches,
  deps: SortDeps,
  top: Evaluate,
  run: Run,
  origin: Origin,
): Batches {
  const wanted = await limitValue(top, origin, run);
  if (wanted === 0) {
    await input.return?.();
    return;
  }
  // The best rows so far, followed by newer candidates.
  let entries: Entry[] = [];
  let worst: Entry | undefined;
  const held = new HeldMemory(run.memory);
  // A full sort takes over if the best rows are too many to sort repeatedly, or do not fit into memory.
  let full = wanted > topMax ? new ExternalSorter(deps.order, run, deps.nodeId) : undefined;
  const compact = async (): Promise<void> => {
    const sorter = new MergeSorter(deps.order);
    for (const entry of entries) sorter.add(entry, weightOf(entry));
    entries = (await run.finish(sorter.finish(run.pausable))).slice(0, wanted);
    if (entries.length === wanted) worst = entries[wanted - 1];
    held.release();
    if (held.tryCharge(entriesBytes(entries))) return;
    full = new ExternalSorter(deps.order, run, deps.nodeId);
    await full.add(entries.splice(0));
  };
  try {
    const room = Math.max(2 * wanted, wanted + run.batchRows);
    for await (const candidates of candidatesOf(input, deps, run, () => worst)) {
      if (full !== undefined) {
        await full.add(candidates);
        continue;
      }
      for (const entry of candidates) entries.push(entry);
      if (!held.tryCharge(entriesBytes(candidates)) || entries.length >= room) await compact();
    }
    if (full === undefined) await compact();
    if (full === undefined) {
      for (const best of rebatch(entries, run)) yield best.map(({ row }) => row);
      return;
    }
    let missing = wanted;
    for await (const sorted of await full.finish()) {
      yield sorted.slice(0, missing).map(({ row }) => row);
      missing -= sorted.length;
      if (missing <= 0) return;
    }
  } finally {
    held.release();
    full?.close();
  }
}

/** Yields the entries that precede the current bound. Columns become rows only for those. */
async function* candidatesOf(
  input: AnyBatches,
  deps: SortDeps,
  run: Run,
  bound: () => Entry | undefined,
): AsyncIterable<Entry[]> {
  for await (const batch of input) {
    const vectors =
      batch instanceof Columns
        ? await tryVectors(
            deps.keys.map((key) => key.input),
            batch,
            run,
          )
        : undefined;
    if (vectors === undefined) {
      for (const rows of rowsOf(batch, run)) yield await entriesOf(rows, deps, run, bound());
      continue;
    }
    for (let row = 0; row < batch.length;) {
      const worst = bound()?.keys;
      const limits = vectors.map((vector, k) =>
        worst && vector instanceof Numbers ? vector.numberOf(worst[k]!) : Number.NaN,
      );
      const found: number[] = [];
      for (; row < batch.length && found.length < run.batchRows; row++)
        if (worst === undefined || precedes(vectors, row, worst, limits, deps.keys))
          found.push(row);
      const rows = (batch as Columns).select(Int32Array.from(found)).rows();
      yield found.map((at, i) => ({
        row: rows[i]!,
        keys: vectors.map((vector) => mustBeComparableAtOnce(vector.at(at), run.pausable)),
      }));
      if (run.checkpoint()) await run.pause();
    }
  }
}

/** @param limits The keys of `worst` as their vectors would hold them, or NaN. */
function precedes(
  vectors: readonly Vector[],
  row: number,
  worst: readonly Value[],
  limits: readonly number[],
  keys: readonly SortKeyCode[],
): boolean {
  for (let k = 0; k < vectors.length; k++) {
    const order = Number.isNaN(limits[k])
      ? compareValues(vectors[k]!.at(row), worst[k]!)
      : (vectors[k] as Numbers).data[row]! - limits[k]!;
    // The difference of two nulls is NaN.
    if (Math.abs(order) > 0) return order > 0 === keys[k]!.descending;
  }
  return false;
}

function entryOf(row: Row, keys: readonly SortKeyCode[], context: EvaluationContext): Entry {
  if (keys.length === 1)
    return { row, keys: [mustBeComparableAtOnce(keys[0]!.input.value(row, context), context)] };
  return {
    row,
    keys: keys.map((key) => mustBeComparableAtOnce(key.input.value(row, context), context)),
  };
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
