import { thresholds, type Value } from '@themisdb/base';
import { Columns } from '@themisdb/columnar';
import { asColumns, keptBytes } from '../batches.ts';
import type { QueryAccount } from '../memory.ts';
import type { AnyBatch, Execution } from '../operator.ts';
import { BatchFile, type Block } from './batch-file.ts';
import { SortKeys, type SortColumn } from './sort-keys.ts';

type Sorted = Iterable<Columns> | AsyncIterable<Columns>;

/** The memory for sorting a row. */
const rowBytes = 40;

export const ascending = (register: number): SortColumn => ({ register, descending: false });

/**
 * A stable sort of any number of rows. It sorts runs by radix, writes them to disk when memory is short, and merges them at
 * the end, in several passes if there are too many to read at once. It must be closed.
 */
export class Sorter {
  readonly #order: readonly SortColumn[];
  readonly #run: Execution;
  readonly #nodeId: number;
  readonly #wanted: number;
  readonly #held: QueryAccount;
  #first: readonly Value[] | undefined;
  #pending = { parts: [] as Columns[], rows: 0, bytes: 0 };
  readonly #inMemory: Columns[] = [];
  readonly #onDisk: Block[][] = [];
  #file: BatchFile | undefined;
  /** The best rows so far, once there are as many as wanted. */
  #best: SortKeys | undefined;

  /** @param wanted Rows after this many may be left out. */
  constructor(
    order: readonly SortColumn[],
    run: Execution,
    nodeId: number,
    wanted: number = Infinity,
  ) {
    this.#order = order;
    this.#run = run;
    this.#nodeId = nodeId;
    this.#wanted = wanted;
    this.#held = run.memory.open();
  }

  async add(batch: Columns): Promise<void> {
    const isTop = this.#wanted <= thresholds.topRowsMax;
    const room = 2 * this.#wanted + 500;
    if (isTop && this.#best === undefined && batch.length > room) {
      await this.add(batch.slice(0, room));
      return this.add(batch.slice(room, batch.length));
    }
    let fits = this.#keep(
      this.#best === undefined
        ? batch
        : batch.select(new SortKeys(batch, this.#order).before(this.#best)),
    );
    if (isTop && this.#pending.rows >= (fits ? room : 1.5 * this.#wanted)) {
      const best = await this.#sortPending();
      this.#held.release();
      this.#best = new SortKeys(best, this.#order);
      fits = this.#keep(best);
    }
    if (!fits) await this.#spill();
    else if (!isTop && this.#pending.bytes > thresholds.sortRunBytesMax)
      this.#inMemory.push(await this.#sortPending());
  }

  /** Returns the rows in order. Nothing may be added afterwards. */
  async finish(): Promise<Sorted> {
    if (this.#file === undefined) return this.#fromMemory();
    await this.#spill();
    const runs = this.#onDisk;
    const blockBytes = runs
      .flat()
      .reduce((most, { bytes, rows }) => Math.max(most, bytes + rowBytes * rows), 0);
    for (;;) {
      // One block of each run has to fit twice, which leaves room for the output.
      let fanIn = 2;
      while (fanIn < thresholds.fanInMax && this.#held.fits(2 * (fanIn + 1) * blockBytes)) fanIn++;
      const source: BatchFile = this.#file;
      const streams = runs.splice(0).map((blocks) => source.batches(blocks));
      if (streams.length <= fanIn) return merge(streams, this.#order, this.#run);
      try {
        this.#file = new BatchFile(this.#run, this.#nodeId);
        while (streams.length > 0)
          await this.#write(merge(streams.splice(0, fanIn), this.#order, this.#run));
      } finally {
        source.close();
      }
    }
  }

  close(): void {
    this.#held.release();
    this.#file?.close();
  }

  /** Returns whether the rows fit into memory. */
  #keep(batch: Columns): boolean {
    if (batch.length === 0) return true;
    const pending = this.#pending;
    const bytes = keptBytes(batch, this.#first) + rowBytes * batch.length;
    this.#first ??= batch.bases[0];
    pending.parts.push(batch);
    pending.rows += batch.length;
    pending.bytes += bytes;
    return this.#held.tryCharge(bytes);
  }

  async #sortPending(): Promise<Columns> {
    const all = Columns.concat(this.#pending.parts);
    this.#pending = { parts: [], rows: 0, bytes: 0 };
    const rows = await new SortKeys(all, this.#order).sorted(this.#run);
    return all.select(rows.length > this.#wanted ? rows.slice(0, this.#wanted) : rows);
  }

  async #fromMemory(): Promise<Sorted> {
    if (this.#pending.rows > 0) this.#inMemory.push(await this.#sortPending());
    const runs = this.#inMemory.splice(0).map(inBatches);
    return runs.length <= 1 ? (runs[0] ?? []) : merge(runs, this.#order, this.#run);
  }

  async #spill(): Promise<void> {
    await this.#write(await this.#fromMemory());
    this.#held.release();
  }

  async #write(batches: Sorted): Promise<void> {
    const blocks: Block[] = [];
    this.#file ??= new BatchFile(this.#run, this.#nodeId);
    for await (const batch of batches) await this.#file.append(batch, blocks);
    if (blocks.length > 0) this.#onDisk.push(blocks);
  }
}

/** Sorts a stream by some of its registers. */
export async function* inOrderOf(
  input: AsyncIterable<AnyBatch>,
  registers: readonly number[],
  run: Execution,
  nodeId: number,
): AsyncIterable<Columns> {
  const sorter = new Sorter(registers.map(ascending), run, nodeId);
  try {
    for await (const batch of input) await sorter.add(asColumns(batch));
    yield* await sorter.finish();
  } finally {
    sorter.close();
  }
}

function* inBatches(all: Columns): Generator<Columns, void> {
  for (let start = 0; start < all.length; start += thresholds.columnRowsMax)
    yield all.slice(start, start + thresholds.columnRowsMax);
}

type Source = Generator<Columns, void> | AsyncGenerator<Columns, void>;

/** The current batch of a run. Its rows from `start` to `row` belong to the next output. */
interface Cursor {
  readonly rank: number;
  readonly keys: SortKeys;
  start: number;
  row: number;
}

async function* merge(
  runs: readonly Source[],
  order: readonly SortColumn[],
  run: Execution,
): AsyncIterable<Columns> {
  const nextOf = async (rank: number): Promise<Cursor | undefined> => {
    const { done, value } = await runs[rank]!.next();
    return done === true
      ? undefined
      : { rank, keys: await new SortKeys(value, order).encode(run), start: 0, row: 0 };
  };
  try {
    const heap: Cursor[] = [];
    for (const rank of runs.keys()) heap.push((await nextOf(rank))!);
    for (let i = heap.length >> 1; i >= 0; i--) siftDown(heap, i);
    while (heap.length > 0) {
      const taken: Cursor[] = [];
      // The batches that have ended stay in memory until the output is complete.
      const ended: Cursor[] = [];
      while (
        heap.length > 0 &&
        taken.length < thresholds.columnRowsMax &&
        ended.length <= runs.length / 4
      ) {
        const cursor = heap[0]!;
        taken.push(cursor);
        if (++cursor.row === cursor.keys.batch.length) {
          ended.push(cursor);
          const next = (await nextOf(cursor.rank)) ?? heap.pop()!;
          if (heap.length > 0) heap[0] = next;
        }
        if (heap.length > 1) siftDown(heap, 0);
        if (run.pausable.work(8)) await run.pause();
      }
      yield interleave(
        [...ended, ...heap].filter(({ start, row }) => start < row),
        taken,
      );
    }
  } finally {
    for (const source of runs) await source.return();
  }
}

function interleave(cursors: readonly Cursor[], taken: readonly Cursor[]): Columns {
  const parts = cursors.map(({ keys, start, row }) => keys.batch.slice(start, row));
  // For a moment, `start` is the position of the cursor's next row among all parts.
  parts.reduce((offset, { length }, i) => (cursors[i]!.start = offset) + length, 0);
  const positions = new Int32Array(taken.length);
  for (let i = 0; i < positions.length; i++) positions[i] = taken[i]!.start++;
  for (const cursor of cursors) cursor.start = cursor.row;
  return Columns.concat(parts).select(positions);
}

function precedes(a: Cursor, b: Cursor): boolean {
  return (a.keys.compare(a.row, b.keys, b.row) || a.rank - b.rank) < 0;
}

function siftDown(heap: Cursor[], from: number): void {
  const cursor = heap[from]!;
  let at = from;
  for (let child = 2 * at + 1; child < heap.length; at = child, child = 2 * at + 1) {
    if (child + 1 < heap.length && precedes(heap[child + 1]!, heap[child]!)) child++;
    if (!precedes(heap[child]!, cursor)) break;
    heap[at] = heap[child]!;
  }
  heap[at] = cursor;
}
