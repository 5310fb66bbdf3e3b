import { Columns, concat, sequence, vectorOf, type Vector } from '@themisdb/columnar';
import { valueBytes } from '../runtime/value-bytes.ts';
import { compareValues, type Value } from '@themisdb/base';
import type { EvaluationContext } from '../runtime/contract.ts';
import { valuesKey, type ValueKey } from '../runtime/value-key.ts';
import { filterBatch, testOf, type Conditions } from './filter.ts';
import { mapRows } from './map-rows.ts';
import { HeldMemory } from './memory.ts';
import type {
  AnyBatch,
  AnyBatches,
  AnyOperator,
  Batches,
  ColumnOperator,
  Row,
  Run,
} from './operator.ts';
import { byFirstKey, ExternalSorter, type Entry } from './spill/external-sorter.ts';
import { concatRows } from './spill/row-file.ts';
import { countWhile, Spool } from './spill/spool.ts';
import {
  asColumns,
  columnRowsMax,
  columnRowsMin,
  keptBytes,
  ReadAhead,
  rowsOf,
} from './batches.ts';
import { openOperator } from './chain.ts';
import { HashTable } from './vectors/hash-table.ts';
import { tryVectors, type Calculation } from './vectors/calculation.ts';

export interface HashJoinDeps {
  readonly nodeId: number;
  /** Produces the inner rows, which do not depend on its input row. */
  readonly build: AnyOperator;
  /** The registers of the inner rows that are read afterwards. */
  registers(): readonly number[];
  readonly innerKeys: readonly Calculation[];
  readonly outerKeys: readonly Calculation[];
  /** If the outer rows end within this number, the table gets only the inner rows with their keys. */
  readonly readAheadRows: number;
  /** Other conditions on joined rows. */
  readonly conditions: Conditions;
}

/**
 * Hash join: reads the inner collection into a hash table once per execution, and probes it with each outer row. The
 * output order is that of a nested loop: by outer row, then in the inner side's scan order. A table that outgrows its
 * memory is sorted on disk instead, and the operator becomes a merge join with the same output.
 */
export function makeHashJoin(deps: HashJoinDeps): ColumnOperator {
  return {
    nodeId: deps.nodeId,
    columns: 'makes',
    open: (input, run) => joinRows(input, deps, run),
    isOnDisk: (run) => sharedOf(deps.nodeId, run).isOnDisk,
  };
}

interface Table {
  readonly keys: HashTable;
  /** The inner rows with the key `id` are `rows[starts[id]]` up to `rows[starts[id + 1]]`. */
  readonly starts: Int32Array;
  readonly rows: Int32Array;
  /** One for each register. */
  readonly vectors: readonly Vector[];
}

/** The inner rows on disk, sorted by key and then in scan order. Each row is the key followed by the register values. */
interface SortedTable {
  readonly rows: Spool;
  /** The key and position of each block's first row. */
  readonly index: readonly { readonly key: Value; readonly position: number }[];
}

/** The state of a join that lasts for the whole execution. */
interface Shared {
  isOpened: boolean;
  isOnDisk: boolean;
  table: Promise<Table | SortedTable> | undefined;
}

function sharedOf(nodeId: number, run: Run): Shared {
  return run.shared<Shared>(nodeId, () => ({ isOpened: false, isOnDisk: false, table: undefined }));
}

interface Keyed {
  readonly batch: AnyBatch;
  readonly keys: readonly Vector[];
}

async function* withKeys(
  input: AnyBatches,
  keys: readonly Calculation[],
  run: Run,
): AsyncIterableIterator<Keyed> {
  for await (const batch of input) {
    const vectors = batch instanceof Columns ? await tryVectors(keys, batch, run) : undefined;
    if (vectors !== undefined) yield { batch, keys: vectors };
    else
      for (const rows of rowsOf(batch, run)) {
        const computed: Vector[] = [];
        for (const { value } of keys) computed.push(vectorOf(await mapRows(rows, run, value)));
        yield { batch: rows, keys: computed };
      }
    if (run.checkpoint()) await run.pause();
  }
}

async function* joinRows(input: AnyBatches, deps: HashJoinDeps, run: Run): AnyBatches {
  const shared = sharedOf(deps.nodeId, run);
  const held = new HeldMemory(run.memory);
  const ahead = new ReadAhead(input, new HeldMemory(run.memory));
  try {
    // A reduced table serves only one stream. If the join is opened again, the full table is built and shared.
    await ahead.fill(shared.isOpened ? 0 : deps.readAheadRows);
    shared.isOpened = true;
    if (ahead.batches.length === 0) return;
    const [row] = asColumns(ahead.batches[0]!).rows(0, 1);
    let outers: AsyncIterable<Keyed> | Keyed[] = withKeys(ahead.replay(), deps.outerKeys, run);
    let table: Table | SortedTable;
    if (ahead.hasEnded) {
      const [all, wanted] = [[] as Keyed[], new HashTable(deps.outerKeys.length, run)];
      for await (const each of outers) {
        all.push(each);
        await wanted.ids(each.keys, each.batch.length, true, run);
      }
      held.charge(all.reduce((sum, { batch }) => sum + keptBytes(batch), 0));
      [outers, table] = [all, await buildTable(row!, deps, run, held, wanted)];
    } else table = await (shared.table ??= buildTable(row!, deps, run, new HeldMemory(run.memory)));
    if ('index' in table) {
      shared.isOnDisk = true;
      return yield* mergeRows(outers, table, deps, run);
    }
    for await (const each of outers) yield* probeTable(each, table, deps, run);
  } finally {
    held.release();
    await ahead.close();
  }
}

async function* probeTable(
  { batch, keys }: Keyed,
  table: Table,
  deps: HashJoinDeps,
  run: Run,
): AnyBatches {
  const ids = await table.keys.ids(keys, batch.length, false, run);
  for (const cursor = { row: 0, match: 0 }; cursor.row < ids.length;) {
    const [outer, inner] = nextPairs(ids, table, cursor);
    if (outer.length === 0) return;
    const joined = asColumns(batch).select(outer).with(deps.registers(), table.vectors, inner);
    yield* filterBatch(
      batch instanceof Columns || joined.length >= columnRowsMin ? joined : joined.rows(),
      deps.conditions,
      run,
    );
    if (run.checkpoint()) await run.pause();
  }
}

const [outerScratch, innerScratch] = [new Int32Array(columnRowsMax), new Int32Array(columnRowsMax)];

/** Returns the positions of the next matching rows on both sides, and advances the cursor. */
function nextPairs(
  ids: Int32Array,
  { starts, rows }: Table,
  cursor: { row: number; match: number },
): [Int32Array, Int32Array] {
  let { row, match } = cursor;
  let count = 0;
  for (; row < ids.length; row++, match = 0) {
    const id = ids[row]!;
    if (id < 0) continue;
    const matches = starts[id + 1]! - starts[id]!;
    for (; match < matches && count < outerScratch.length; match++) {
      outerScratch[count] = row;
      innerScratch[count++] = rows[starts[id]! + match]!;
    }
    if (match < matches) break;
  }
  [cursor.row, cursor.match] = [row, match];
  return [outerScratch.slice(0, count), innerScratch.slice(0, count)];
}

/** Some inner rows: their keys, and then their registers. */
interface Part {
  readonly ids: Int32Array;
  readonly columns: Columns;
}

/** @param wanted The keys of all outer rows, if they are known. */
async function buildTable(
  row: Row,
  deps: HashJoinDeps,
  run: Run,
  held: HeldMemory,
  wanted?: HashTable,
): Promise<Table | SortedTable> {
  const registers = deps.registers();
  const width = deps.innerKeys.length;
  const places = [...sequence(width + registers.length)];
  const keys = wanted ?? new HashTable(width, run);
  const parts: Part[] = [];
  const heldBefore = held.bytes;
  let tableBytes = 0;
  let sorter: ExternalSorter | undefined;
  for await (const each of withKeys(
    openOperator(deps.build, [row], run, { row }),
    deps.innerKeys,
    run,
  )) {
    const all = await keys.ids(
      each.keys,
      each.batch.length,
      wanted === undefined && sorter === undefined,
      run,
    );
    const found = wanted && positionsOfKnown(all);
    if (found?.length === 0) continue;
    const inner = found === undefined ? asColumns(each.batch) : asColumns(each.batch).select(found);
    const columns = Columns.of([[]], inner.length)
      .with(places.slice(0, width), each.keys, found)
      .with(
        places.slice(width),
        registers.map((register) => inner.column(register)),
      );
    parts.push({ ids: found?.map((at) => all[at]!) ?? all, columns });
    // The parts are copied once more at the end.
    if (
      sorter === undefined &&
      held.tryCharge(
        1.5 * columns.compact() + 12 * columns.length - tableBytes + (tableBytes = keys.bytes),
      )
    )
      continue;
    sorter ??= new ExternalSorter(byFirstKey, run, deps.nodeId);
    for (const part of parts.splice(0))
      for (const rows of rowsOf(part.columns, run))
        await sorter.add(
          await mapRows(rows, run, (values, context) => ({
            keys: [valuesKey(values.slice(0, width), context)],
            row: [...values.slice(width), null],
          })),
        );
    held.release(held.bytes - heldBefore);
  }
  if (sorter !== undefined) return sortedTable(sorter, deps.nodeId, run);
  const vectors: Vector[] = [];
  for (const place of parts.length === 0 ? [] : places.slice(width)) {
    vectors.push(concat(parts.map(({ columns }) => columns.column(place))));
    if (run.checkpoint()) await run.pause();
  }
  return { keys, vectors, ...groupByKey(parts, keys.size) };
}

function positionsOfKnown(ids: Int32Array): Int32Array {
  const out = new Int32Array(ids.length);
  let count = 0;
  for (let i = 0; i < ids.length; i++) if (ids[i]! >= 0) out[count++] = i;
  return out.subarray(0, count);
}

/** A counting sort, which keeps the scan order within each key. */
function groupByKey(parts: readonly Part[], keys: number): Pick<Table, 'starts' | 'rows'> {
  const starts = new Int32Array(keys + 2);
  for (const { ids } of parts) for (let i = 0; i < ids.length; i++) starts[ids[i]! + 2]!++;
  for (let id = 2; id < starts.length; id++) starts[id]! += starts[id - 1]!;
  const rows = new Int32Array(starts.at(-1)!);
  let row = 0;
  for (const { ids } of parts)
    for (let i = 0; i < ids.length; i++) rows[starts[ids[i]! + 1]!++] = row++;
  return { starts, rows };
}

/** Blocks are small, because a subquery reads one for each of its outer rows. */
const tableBlockBytes = 32 * 1024;

async function sortedTable(sorter: ExternalSorter, nodeId: number, run: Run): Promise<SortedTable> {
  const rows = new Spool(run, nodeId);
  const index: SortedTable['index'][number][] = [];
  const blockBytes = Math.min(tableBlockBytes, 4 * run.memory.blockBytes);
  let pending: Row[] = [];
  const write = async (): Promise<void> => {
    const start = rows.length;
    for (const position of await rows.write(pending, blockBytes)) {
      const key = pending[position - start]![0]!;
      index.push({ key, position });
      run.memory.charge(48 + valueBytes(key));
    }
    pending = [];
  };
  for await (const entries of await sorter.finish()) {
    for (const { row, keys } of entries) pending.push(concatRows(keys, row));
    if (pending.length >= 64) await write();
  }
  await write();
  sorter.close();
  return { rows, index };
}

/** Sorts the outer rows by key, so that each block of the table is read once, and then restores their order. */
async function* mergeRows(
  outers: AsyncIterable<Keyed> | readonly Keyed[],
  table: SortedTable,
  deps: HashJoinDeps,
  run: Run,
): Batches {
  const byKey = new ExternalSorter(byFirstKey, run, deps.nodeId);
  const byPosition = new ExternalSorter(byFirstKey, run, deps.nodeId);
  let position = 0;
  try {
    for await (const { batch, keys } of outers) {
      const first = position;
      for (const rows of rowsOf(batch, run)) {
        const keyAt = (at: number, context: EvaluationContext): ValueKey =>
          valuesKey(
            keys.map((key) => key.at(at - first)),
            context,
          );
        await byKey.add(
          await mapRows(rows, run, (row, context, i) => ({
            row,
            keys: [keyAt(position + i, context), position + i],
          })),
        );
        position += rows.length;
      }
    }
    for await (const entries of await byKey.finish())
      await probe(entries, table, byPosition, deps, run);
    byKey.close();
    for await (const entries of await byPosition.finish()) yield entries.map(({ row }) => row);
  } finally {
    byKey.close();
    byPosition.close();
  }
}

/** Joins outer entries, whose keys are the join key and the input position, and adds the results to `joined`. */
async function probe(
  outers: readonly Entry[],
  { rows, index }: SortedTable,
  joined: ExternalSorter,
  deps: HashJoinDeps,
  run: Run,
): Promise<void> {
  const [registers, test] = [deps.registers(), testOf(deps.conditions)];
  const out: Entry[] = [];
  // The first inner row whose key is not below the current one.
  let start = 0;
  // The number of blocks that begin below the current key.
  let before = 0;
  for (const { row: outer, keys } of outers) {
    const [key, position] = keys as [Value, number];
    if (before < index.length && compareValues(index[before]!.key, key) < 0)
      before = countWhile(index, (block) => compareValues(block.key, key) < 0);
    if (before > 0) start = Math.max(start, index[before - 1]!.position);
    for (let at = start; at < rows.length; at++) {
      const inner = rows.at(at) ?? (await rows.load(at));
      const order = compareValues(inner[0]!, key);
      if (order > 0) break;
      if (order < 0) {
        start = at + 1;
        continue;
      }
      const row = outer.slice();
      for (let w = 0; w < registers.length; w++) row[registers[w]!] = inner[w + 1]!;
      const passes = test === undefined || (await run.evaluate((context) => test(row, context)));
      if (passes) out.push({ row, keys: [position] });
      else run.counters.filtered++;
      if (out.length >= 256) await joined.add(out.splice(0));
      if (run.pausable.work(4)) await run.pause();
    }
  }
  await joined.add(out);
}
