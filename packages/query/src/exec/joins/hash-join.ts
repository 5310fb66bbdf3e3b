import { thresholds, type Value } from '@themisdb/base';
import { Columns, concat, Numbers, type Vector } from '@themisdb/columnar';
import { asColumns, keptBytes, numbered, ReadAhead } from '../batches.ts';
import { openOperator } from '../chain.ts';
import { filterBatch, type Conditions } from '../filter.ts';
import type { QueryAccount } from '../memory.ts';
import type { AnyBatches, AnyOperator, ColumnOperator, Origin, Execution } from '../operator.ts';
import type { BatchFile, Block } from '../spill/batch-file.ts';
import { groupById, Partitions } from '../spill/partitions.ts';
import { inOrderOf } from '../spill/sorter.ts';
import { BloomFilter } from '../vectors/bloom-filter.ts';
import { evaluated, type Calculation, type Evaluated } from '../vectors/calculation.ts';
import { HashTable, positionsOf } from '../vectors/hash-table.ts';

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
  /** Whether the inner rows depend on the settings of the session, which the statement may change. */
  readonly readsSettings: boolean;
  /** Other conditions on joined rows. */
  readonly conditions: Conditions;
  /** Whether the operators that follow do not depend on the order of the rows. */
  readonly ignoresOrder: boolean;
  /** A register for the position of an outer row. */
  readonly position: number;
  /** Set if it only matters whether an outer row has a match: a register for its position in a batch. */
  readonly semiRegister: number | undefined;
}

/**
 * Hash join: reads the inner collection into a hash table once per execution, and probes it with each outer row. The
 * output order is that of a nested loop: by outer row, then in the inner side's scan order.
 *
 * If the table outgrows its memory, both sides are partitioned on disk, recursively if necessary. A partition that
 * consists mostly of one key is joined in parts. In the rows of both sides, the keys have the registers -1, -2 and so on.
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

/** The inner rows on disk. */
interface Spilled {
  readonly partitions: Partitions;
  /** For each partition that has been joined: its subdivision, or null if it has none. */
  readonly parts: Map<number, Spilled | null>;
}

/** The state of a join that lasts for the whole execution. */
interface Shared {
  isOpened: boolean;
  isOnDisk: boolean;
  table: Promise<Table | Spilled> | undefined;
  /** The memory of `table`. */
  readonly memory: QueryAccount;
  /** The `sessionSettings` when the join was last opened. */
  settings: object | undefined;
}

function sharedOf(nodeId: number, run: Execution): Shared {
  return run.shared<Shared>(nodeId, () => ({
    isOpened: false,
    isOnDisk: false,
    table: undefined,
    memory: run.memory.open(),
    settings: undefined,
  }));
}

/** A subquery that runs again after `set_config` must not see the rows that the old settings have chosen. */
function dropIfSettingsChanged(shared: Shared, run: Execution): void {
  const settings = run.sessionSettings();
  if (settings === shared.settings) return;
  shared.settings = settings;
  shared.isOpened = false;
  shared.table = undefined;
  shared.memory.release();
}

const keyRegisters = ({ innerKeys }: HashJoinDeps): number[] => innerKeys.map((_, k) => ~k);

async function* joinRows(input: AnyBatches, deps: HashJoinDeps, run: Execution): AnyBatches {
  const shared = sharedOf(deps.nodeId, run);
  const held = run.memory.open();
  const ahead = new ReadAhead(input, run.memory.open());
  try {
    if (deps.readsSettings) dropIfSettingsChanged(shared, run);
    // A reduced table serves only one stream. If the join is opened again, the full table is built and shared.
    await ahead.fill(shared.isOpened ? 0 : deps.readAheadRows);
    shared.isOpened = true;
    if (ahead.batches.length === 0) return;
    const [row] = asColumns(ahead.batches[0]!).rows(0, 1);
    let outers: AsyncIterable<Evaluated> | Evaluated[] = evaluated(
      ahead.replay(),
      deps.outerKeys,
      run,
    );
    let table: Table | Spilled;
    if (ahead.hasEnded) {
      const [all, wanted] = [[] as Evaluated[], new HashTable(deps.outerKeys.length, run)];
      for await (const each of outers) {
        all.push(each);
        await wanted.ids(each.vectors, each.batch.length, true, run);
      }
      held.charge(all.reduce((sum, { batch }) => sum + keptBytes(batch), 0));
      const wantedKeys = async (): Promise<Value> => {
        const filter = BloomFilter.forKeys(wanted.size, run);
        for (const { batch, vectors } of all) {
          await filter.add(vectors, batch.length, run);
          if (run.checkpoint()) await run.pause();
        }
        return filter.toValue();
      };
      [outers, table] = [all, await buildTable({ row: row!, wantedKeys }, deps, run, held, wanted)];
    } else table = await (shared.table ??= buildTable({ row: row! }, deps, run, shared.memory));
    if ('partitions' in table) {
      shared.isOnDisk = true;
      return yield* joinOnDisk(outers, table, deps, run);
    }
    for await (const each of outers) yield* probeTable(each, table, deps, run);
  } finally {
    held.release();
    await ahead.close();
  }
}

async function* probeTable(
  { batch, vectors: keys }: Evaluated,
  table: Table,
  deps: HashJoinDeps,
  run: Execution,
): AnyBatches {
  const ids = await table.keys.ids(keys, batch.length, false, run);
  if (deps.semiRegister !== undefined) {
    const rows =
      deps.conditions.length === 0
        ? positionsOf(
            ids.map((id) => (countOf(id, table) > 0 ? id : -1)),
            'known',
          )
        : await rowsWithMatch(asColumns(batch), ids, table, deps, run);
    if (rows.length > 0)
      yield batch instanceof Columns ? batch.select(rows) : Array.from(rows, (row) => batch[row]!);
    return;
  }
  for (const cursor = { row: 0, match: 0, from: 0, to: 2 ** 30 }; cursor.row < ids.length;) {
    const [outer, inner] = nextPairs(ids, table, cursor);
    if (outer.length === 0) return;
    const joined = asColumns(batch).select(outer).with(deps.registers(), table.vectors, inner);
    yield* filterBatch(
      batch instanceof Columns || joined.length >= thresholds.columnRowsMin
        ? joined
        : joined.rows(),
      deps.conditions,
      run,
    );
    if (run.checkpoint()) await run.pause();
  }
}

function countOf(id: number, { starts }: Table): number {
  return id < 0 ? 0 : starts[id + 1]! - starts[id]!;
}

/** Tests ever more candidates of the rows that have no match yet, so that a frequent key does not take quadratic time. */
async function rowsWithMatch(
  outers: Columns,
  ids: Int32Array,
  table: Table,
  deps: HashJoinDeps,
  run: Execution,
): Promise<Int32Array> {
  const matched = new Int32Array(ids.length).fill(-1);
  for (
    let [from, to] = [0, 4];
    ids.some((id) => countOf(id, table) > from);
    [from, to] = [to, 4 * to]
  )
    for (const cursor = { row: 0, match: from, from, to }; cursor.row < ids.length;) {
      const [outer, inner] = nextPairs(ids, table, cursor);
      if (outer.length === 0) break;
      const joined = outers
        .select(outer)
        .with(deps.registers(), table.vectors, inner)
        .with([deps.semiRegister!], [new Numbers(new Float64Array(outer))]);
      for await (const batch of filterBatch(joined, deps.conditions, run)) {
        const owners = asColumns(batch).column(deps.semiRegister!);
        for (let i = 0; i < owners.length; i++) {
          const row = owners.at(i) as number;
          matched[row] = 0;
          ids[row] = -1;
        }
      }
      if (run.checkpoint()) await run.pause();
    }
  return positionsOf(matched, 'known');
}

const outerScratch = new Int32Array(thresholds.columnRowsMax);
const innerScratch = new Int32Array(thresholds.columnRowsMax);

/** Returns the positions of the next matching rows on both sides, and advances the cursor, which selects a range of each row's matches. */
function nextPairs(
  ids: Int32Array,
  { starts, rows }: Table,
  cursor: { row: number; match: number; readonly from: number; readonly to: number },
): [Int32Array, Int32Array] {
  const countMax = Math.min(outerScratch.length, thresholds.columnRowsMax);
  let { row, match } = cursor;
  let count = 0;
  for (; row < ids.length; row++, match = cursor.from) {
    const id = ids[row]!;
    if (id < 0) continue;
    const matches = Math.min(cursor.to, starts[id + 1]! - starts[id]!);
    for (; match < matches && count < countMax; match++) {
      outerScratch[count] = row;
      innerScratch[count++] = rows[starts[id]! + match]!;
    }
    if (match < matches) break;
  }
  [cursor.row, cursor.match] = [row, match];
  return [outerScratch.slice(0, count), innerScratch.slice(0, count)];
}

/** Collects inner rows for a `Table`. */
class TableBuilder {
  readonly parts: Columns[] = [];
  readonly #ids: Int32Array[] = [];
  readonly #deps: HashJoinDeps;
  readonly #run: Execution;
  readonly #keys: HashTable;
  #keyBytes = 0;

  constructor(
    deps: HashJoinDeps,
    run: Execution,
    keys = new HashTable(deps.innerKeys.length, run),
  ) {
    this.#deps = deps;
    this.#run = run;
    this.#keys = keys;
  }

  /** Returns the memory that the rows need. */
  async add(inner: Columns, ids?: Int32Array): Promise<number> {
    const keys = keyRegisters(this.#deps).map((key) => inner.column(key));
    this.#ids.push(ids ?? (await this.#keys.ids(keys, inner.length, true, this.#run)));
    this.parts.push(inner);
    // The parts are copied once more at the end.
    return (
      Math.ceil(1.5 * inner.compact()) +
      12 * inner.length -
      this.#keyBytes +
      (this.#keyBytes = this.#keys.bytes)
    );
  }

  async finish(): Promise<Table> {
    const vectors: Vector[] = [];
    for (const place of this.parts.length === 0 ? [] : this.#deps.registers().keys()) {
      vectors.push(concat(this.parts.map((part) => part.column(place))));
      if (this.#run.checkpoint()) await this.#run.pause();
    }
    this.parts.length = 0;
    return { keys: this.#keys, vectors, ...groupById(this.#ids, this.#keys.size) };
  }
}

/** @param wanted The keys of all outer rows, if they are known. */
async function buildTable(
  origin: Origin,
  deps: HashJoinDeps,
  run: Execution,
  held: QueryAccount,
  wanted?: HashTable,
): Promise<Table | Spilled> {
  const keys = keyRegisters(deps);
  const heldBefore = held.used;
  let target: TableBuilder | Partitions = new TableBuilder(deps, run, wanted);
  for await (const { batch, vectors } of evaluated(
    openOperator(deps.build, [origin.row], run, origin),
    deps.innerKeys,
    run,
  )) {
    const ids = await wanted?.ids(vectors, batch.length, false, run);
    const found = ids && positionsOf(ids, 'known');
    if (found?.length === 0) continue;
    const rows = found === undefined ? asColumns(batch) : asColumns(batch).select(found);
    const inner = Columns.ofVectors(
      deps.registers().map((register) => rows.column(register)),
      rows.length,
    ).with(keys, vectors, found);
    if (target instanceof Partitions) await target.add(inner);
    else if (
      !held.tryCharge(
        await target.add(
          inner,
          found?.map((at) => ids![at]!),
        ),
      )
    ) {
      const parts: Columns[] = target.parts.reverse();
      target = new Partitions(keys, run, deps.nodeId);
      held.release(held.used - heldBefore);
      while (parts.length > 0) await target.add(parts.pop()!);
    }
  }
  if (target instanceof TableBuilder) return target.finish();
  await target.flush();
  return { partitions: target, parts: new Map() };
}

async function* joinOnDisk(
  outers: AsyncIterable<Evaluated> | readonly Evaluated[],
  inner: Spilled,
  deps: HashJoinDeps,
  run: Execution,
): AnyBatches {
  const { position, ignoresOrder, nodeId } = deps;
  async function* keyed(): AsyncIterable<Columns> {
    let count = 0;
    for await (const { batch, vectors } of outers) {
      const rows = asColumns(batch).with(keyRegisters(deps), vectors);
      yield ignoresOrder ? rows : numbered(rows, position, count);
      count += batch.length;
    }
  }
  const joined = joinPartitions(keyed(), inner, deps, run);
  yield* ignoresOrder ? joined : inOrderOf(joined, [position], run, nodeId);
}

async function* joinPartitions(
  outers: AsyncIterable<Columns>,
  inner: Spilled,
  deps: HashJoinDeps,
  run: Execution,
): AnyBatches {
  const { file, lists, seed } = inner.partitions;
  const divided = new Partitions(keyRegisters(deps), run, deps.nodeId, { seed });
  try {
    for await (const batch of outers) await divided.add(batch);
    await divided.flush();
    for (const [n, blocks] of divided.lists.entries()) {
      if (blocks.length === 0) continue;
      const readOuters = (): AsyncIterable<Columns> => divided.file.batches(blocks);
      const finer = await subdivided(inner, n, deps, run);
      yield* finer === null
        ? joinInParts(readOuters, file, lists[n]!, deps, run)
        : joinPartitions(readOuters(), finer, deps, run);
    }
  } finally {
    divided.close();
  }
}

/** Divides a partition further if it is too large for the memory, or for being read once for each run of a subquery. */
async function subdivided(
  { partitions: { file, lists }, parts }: Spilled,
  n: number,
  deps: HashJoinDeps,
  run: Execution,
): Promise<Spilled | null> {
  const sizes = lists.map((blocks) =>
    blocks.reduce((sum, { bytes, rows }) => sum + 2 * bytes + 80 * rows, 0),
  );
  const isLarge = parts.has(n)
    ? sizes[n]! > 2 * run.memory.blockBytes
    : !run.memory.fits(sizes[n]!, 0);
  let finer = parts.get(n) ?? null;
  if (finer === null && isLarge && sizes[n]! < 0.75 * sizes.reduce((a, b) => a + b)) {
    const partitions = new Partitions(keyRegisters(deps), run, deps.nodeId, { file });
    for await (const batch of file.batches(lists[n]!)) await partitions.add(batch);
    await partitions.flush();
    finer = { partitions, parts: new Map() };
  }
  parts.set(n, finer);
  return finer;
}

/** Builds a table of as many blocks as fit, and reads the outer rows once for each table. */
async function* joinInParts(
  readOuters: () => AsyncIterable<Columns>,
  file: BatchFile,
  blocks: readonly Block[],
  deps: HashJoinDeps,
  run: Execution,
): AnyBatches {
  const keys = keyRegisters(deps);
  const held = run.memory.open();
  try {
    for (let next = 0; next < blocks.length; held.release()) {
      const builder = new TableBuilder(deps, run);
      for (let fits = true; fits && next < blocks.length;)
        fits = held.tryCharge(await builder.add(await file.read(blocks[next++]!)));
      const table = await builder.finish();
      for await (const outer of readOuters())
        yield* probeTable(
          { batch: outer.without(keys), vectors: keys.map((key) => outer.column(key)) },
          table,
          deps,
          run,
        );
    }
  } finally {
    held.release();
  }
}
