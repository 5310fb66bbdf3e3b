import { valueBytes } from '../runtime/value-bytes.ts';
import { compareValues, type Value } from '@themisdb/base';
import type { Evaluate, EvaluationContext } from '../runtime/contract.ts';
import { KeySet, KeyTable } from '../runtime/key-table.ts';
import { keyOf, valuesKey, type ValueKey } from '../runtime/value-key.ts';
import type { Test } from './filter.ts';
import { mapRows } from './map-rows.ts';
import { estimateBatchBytes, HeldMemory } from './memory.ts';
import type { Batch, Batches, Operator, Row, Run } from './operator.ts';
import type { Reader, Source } from './scan.ts';
import { byFirstKey, ExternalSorter, type Entry } from './spill/external-sorter.ts';
import { concatRows } from './spill/row-file.ts';
import { countWhile, Spool } from './spill/spool.ts';

export interface HashJoinDeps<Item> {
  readonly nodeId: number;
  /** The build side, which does not depend on outer rows. */
  readonly source: Source<Item>;
  readonly reader: Reader<Item>;
  /** Registers the reader fills. */
  readonly registers: readonly number[];
  /** Conditions on the inner side alone. */
  readonly buildTest: Test | undefined;
  readonly innerKeys: readonly Evaluate[];
  readonly outerKeys: readonly Evaluate[];
  /** See `HashAccess.isReduced`. */
  readonly isReduced?: boolean;
  /** Other conditions on joined rows. */
  readonly test: Test | undefined;
}

/**
 * Hash join: reads the inner collection into a hash table once per execution, and probes it with each outer row. The
 * output order is that of a nested loop: by outer row, then in the inner side's scan order. A table that outgrows its
 * memory is sorted on disk instead, and the operator becomes a merge join with the same output.
 */
export function makeHashJoin<Item>(deps: HashJoinDeps<Item>): Operator {
  return {
    nodeId: deps.nodeId,
    open: (input, run) => joinRows(input, deps, run),
    isOnDisk: (run) => sharedOf(deps.nodeId, run).isOnDisk,
  };
}

/** Maps a join key to the inner register values of all matching rows, concatenated. */
type Table = KeyTable<Value[]>;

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

/** Above this number of outer rows, the table is built in full. */
const readAheadRowsMax = 100_000;

/**
 * A semi-join reduction: holds the outer rows back until they have ended, and reports their keys before it passes
 * them on. If they are too many, they are passed on without a report.
 */
async function* readAhead(
  input: Batches,
  outerKeys: readonly Evaluate[],
  run: Run,
  report: (keys: KeySet) => void,
): Batches {
  const held = new HeldMemory(run.memory);
  const batches: Batch[] = [];
  let [rows, isHolding] = [0, true];
  try {
    for await (const batch of input) {
      batches.push(batch);
      isHolding &&=
        (rows += batch.length) <= readAheadRowsMax && held.tryCharge(estimateBatchBytes(batch));
      if (isHolding) continue;
      held.release();
      yield* batches.splice(0);
    }
    const keys = new KeySet();
    for (const batch of batches) {
      await mapRows(batch, run, (row, context) => keys.add(keyOfRow(outerKeys, row, context)));
      if (run.checkpoint()) await run.pause();
    }
    report(keys);
    yield* batches;
  } finally {
    held.release();
  }
}

async function* joinRows<Item>(outers: Batches, deps: HashJoinDeps<Item>, run: Run): Batches {
  const { registers, outerKeys, test } = deps;
  const shared = sharedOf(deps.nodeId, run);
  let wanted: KeySet | undefined;
  // A reduced table serves only one stream. If the join is opened again, the full table is built and shared.
  const input =
    deps.isReduced === true && !shared.isOpened
      ? readAhead(outers, outerKeys, run, (keys) => (wanted = keys))
      : outers;
  shared.isOpened = true;
  let table: Table | SortedTable | undefined;
  const { pausable } = run;
  const width = registers.length;
  let out: Batch = [];
  for await (const batch of input) {
    table ??= await (wanted === undefined
      ? (shared.table ??= buildTable(batch[0]!.slice(), deps, run))
      : buildTable(batch[0]!.slice(), deps, run, wanted));
    if (!(table instanceof KeyTable)) {
      shared.isOnDisk = true;
      return yield* mergeRows(batch, input, table, deps, run);
    }
    const keys = await mapRows(batch, run, (row, context) => keyOfRow(outerKeys, row, context));
    for (let i = 0; i < batch.length; i++) {
      const values = table.get(keys[i]!);
      if (values === undefined) continue;
      const outer = batch[i]!;
      const matches = values.length / Math.max(1, width);
      for (let match = 0; match < matches;) {
        const row = match === matches - 1 ? outer : outer.slice();
        for (let w = 0; w < width; w++) row[registers[w]!] = values[match * width + w]!;
        try {
          if (test === undefined || test(row, pausable)) out.push(row);
          else run.counters.filtered++;
        } catch (error) {
          run.interrupted(error);
        }
        match = pausable.mustPause ? await run.advance(match) : match + 1;
        if (out.length < run.batchRows) continue;
        if (run.checkpoint()) await run.pause();
        yield out;
        out = [];
      }
    }
    if (run.checkpoint()) await run.pause();
    if (out.length === 0) continue;
    yield out;
    out = [];
  }
}

async function buildTable<Item>(
  row: Row,
  deps: HashJoinDeps<Item>,
  run: Run,
  wanted?: KeySet,
): Promise<Table | SortedTable> {
  const { registers, reader, buildTest, innerKeys } = deps;
  const { pausable } = run;
  const table = new KeyTable<Value[]>();
  // The table, in memory or on disk, is kept until the execution ends.
  const held = new HeldMemory(run.memory);
  let sorter: ExternalSorter | undefined;
  for await (const items of deps.source.open(row, run, undefined)) {
    const entries: Entry[] = [];
    let bytes = 0;
    for (let i = 0; i < items.length; i = pausable.mustPause ? await run.advance(i) : i + 1) {
      try {
        reader.early(items[i]!, row);
        if (buildTest !== undefined && !buildTest(row, pausable)) {
          run.counters.filtered++;
          continue;
        }
        // The keys of a reduced table are read early, together with the attributes of the filters.
        const known = wanted && keyOfRow(innerKeys, row, pausable);
        if (wanted?.has(known!) === false) continue;
        reader.late(items[i]!, row);
        const key = known ?? keyOfRow(innerKeys, row, pausable);
        let values = sorter === undefined ? table.get(key) : [];
        if (values === undefined) {
          table.set(key, (values = []));
          bytes += 100 + valueBytes(key);
        }
        // A match without output registers still needs a placeholder, so that it is counted.
        if (registers.length === 0) values.push(null);
        for (const register of registers) values.push(row[register]!);
        if (sorter !== undefined) entries.push({ row: values, keys: [key] });
        else for (const register of registers) bytes += 8 + valueBytes(row[register]!);
      } catch (error) {
        run.interrupted(error);
      }
    }
    if (sorter !== undefined) await sorter.add(entries);
    else if (!held.tryCharge(bytes)) {
      sorter = new ExternalSorter(byFirstKey, run, deps.nodeId);
      await moveTable(table, Math.max(1, registers.length), sorter);
      held.release();
    }
    if (run.checkpoint()) await run.pause();
  }
  return sorter === undefined ? table : sortedTable(sorter, deps.nodeId, run);
}

async function moveTable(table: Table, width: number, sorter: ExternalSorter): Promise<void> {
  const entries: Entry[] = [];
  for (const [key, values] of table.drain()) {
    for (let i = 0; i < values.length; i += width) {
      entries.push({ row: values.slice(i, i + width), keys: [key] });
      if (entries.length === 1000) await sorter.add(entries.splice(0));
    }
  }
  await sorter.add(entries);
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
async function* mergeRows<Item>(
  first: Batch,
  rest: Batches,
  table: SortedTable,
  deps: HashJoinDeps<Item>,
  run: Run,
): Batches {
  const byKey = new ExternalSorter(byFirstKey, run, deps.nodeId);
  const byPosition = new ExternalSorter(byFirstKey, run, deps.nodeId);
  let position = 0;
  const add = async (batch: Batch): Promise<void> => {
    const keys = await mapRows(batch, run, (row, context) =>
      keyOfRow(deps.outerKeys, row, context),
    );
    await byKey.add(batch.map((row, i) => ({ row, keys: [keys[i]!, position++] })));
  };
  try {
    await add(first);
    for await (const batch of rest) await add(batch);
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
async function probe<Item>(
  outers: readonly Entry[],
  { rows, index }: SortedTable,
  joined: ExternalSorter,
  { registers, test }: HashJoinDeps<Item>,
  run: Run,
): Promise<void> {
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

function keyOfRow(keys: readonly Evaluate[], row: Row, context: EvaluationContext): ValueKey {
  if (keys.length === 1) return keyOf(keys[0]!(row, context), context);
  return valuesKey(
    keys.map((key) => key(row, context)),
    context,
  );
}
