import { isContainer } from '../../runtime/large-value.ts';
import { valueBytes } from '../../runtime/value-bytes.ts';
import { rebatch } from '../chain.ts';
import { estimateBatchBytes, HeldMemory } from '../memory.ts';
import type { Row, Run } from '../operator.ts';
import { EntrySorter, type Entry, type EntryOrder } from './entry-sorter.ts';
import { concatRows, RowFile, type Block } from './row-file.ts';

export { byFirstKey, ledBy, type Entry, type EntryOrder } from './entry-sorter.ts';

/** A sorted sequence of entries on disk. */
type SortedRun = readonly Block[];

const fanInMax = 64;
/** The largest number of entries that are merged or written in one step. */
const stepEntries = 4096;

/**
 * A stable sort of any number of entries. When memory is short, it writes the entries that it holds as a sorted run.
 * At the end it merges the runs, in several passes if there are too many to read at once.
 */
export class ExternalSorter {
  readonly #order: EntryOrder;
  readonly #run: Run;
  readonly #nodeId: number;
  readonly #sorter: EntrySorter;
  readonly #held: HeldMemory;
  #first: Entry | undefined;
  #file: RowFile | undefined;
  #runs: SortedRun[] = [];
  #largestBlockBytes = 0;

  constructor(order: EntryOrder, run: Run, nodeId: number) {
    this.#order = order;
    this.#run = run;
    this.#nodeId = nodeId;
    this.#sorter = new EntrySorter(order);
    this.#held = new HeldMemory(run.memory);
  }

  async add(entries: readonly Entry[]): Promise<void> {
    const run = this.#run;
    for (const entry of entries) {
      const weight = weightOf(entry);
      this.#sorter.add(entry, weight);
      if (run.pausable.work(weight)) await run.pause();
    }
    const bytes = entriesBytes(entries, this.#first);
    this.#first ??= entries[0];
    if (!this.#held.tryCharge(bytes)) await this.#spill();
  }

  /** Returns the entries in order, in batches of at most `run.batchRows`. Nothing may be added afterwards. */
  async finish(): Promise<Iterable<Entry[]> | AsyncIterable<Entry[]>> {
    const run = this.#run;
    if (this.#file === undefined)
      return rebatch(await run.finish(this.#sorter.finish(run.pausable)), run);
    if (this.#sorter.length > 0) await this.#spill();
    for (let fanIn = this.#fanIn(); this.#runs.length > fanIn; fanIn = this.#fanIn())
      await this.#mergePass(fanIn);
    return this.#merge(this.#file, this.#runs, run.batchRows);
  }

  close(): void {
    this.#held.release();
    this.#file?.close();
  }

  async #spill(): Promise<void> {
    const run = this.#run;
    this.#file ??= new RowFile(run, this.#nodeId);
    const sorted = await run.finish(this.#sorter.finish(run.pausable));
    const blocks: Block[] = [];
    // Entries are dropped as they are written, because a record keeps its document once it is decoded.
    sorted.reverse();
    while (sorted.length > 0) await this.#write(sorted.splice(-stepEntries).reverse(), blocks);
    this.#runs.push(blocks);
    this.#held.release();
  }

  async #write(entries: readonly Entry[], blocks: Block[]): Promise<void> {
    const rows = entries.map(({ row, keys }) => concatRows(row, keys));
    for (const block of await this.#file!.append(rows)) {
      blocks.push(block);
      this.#largestBlockBytes = Math.max(this.#largestBlockBytes, block.bytes);
    }
  }

  /** The number of runs of which one block each fits into memory, twice over to leave room for the output. */
  #fanIn(): number {
    let fanIn = 2;
    while (fanIn < fanInMax && this.#held.fits(2 * (fanIn + 1) * this.#largestBlockBytes)) fanIn++;
    return fanIn;
  }

  /** Merges adjacent runs into a new file, which keeps equal entries in order. */
  async #mergePass(fanIn: number): Promise<void> {
    const [source, runs] = [this.#file!, this.#runs];
    this.#file = new RowFile(this.#run, this.#nodeId);
    this.#runs = [];
    try {
      for (let i = 0; i < runs.length; i += fanIn) {
        const blocks: Block[] = [];
        for await (const entries of this.#merge(source, runs.slice(i, i + fanIn), stepEntries))
          await this.#write(entries, blocks);
        this.#runs.push(blocks);
      }
    } finally {
      source.close();
    }
  }

  async *#merge(
    file: RowFile,
    runs: readonly SortedRun[],
    batchEntries: number,
  ): AsyncGenerator<Entry[], void> {
    const run = this.#run;
    const order = this.#order;
    const isBefore = (a: Cursor, b: Cursor): boolean =>
      a.abbreviation === b.abbreviation
        ? (order(a.entry, b.entry) || a.rank - b.rank) < 0
        : a.abbreviation < b.abbreviation;
    const source = { file, held: this.#held, sorter: this.#sorter, width: this.#first!.row.length };
    const heap = runs.map((blocks, rank) => new Cursor(source, blocks, rank));
    for (const cursor of heap) await cursor.nextBlock();
    for (let i = heap.length >> 1; i >= 0; i--) siftDown(heap, i, isBefore);
    let out: Entry[] = [];
    let bytes = 0;
    while (heap.length > 0) {
      const cursor = heap[0]!;
      out.push(cursor.entry);
      bytes += cursor.entryBytes;
      if (!cursor.next() && !(await cursor.nextBlock())) {
        heap[0] = heap.at(-1)!;
        heap.pop();
      }
      if (heap.length > 0) {
        siftDown(heap, 0, isBefore);
        if (out.length < batchEntries && bytes < 4 * run.memory.blockBytes) continue;
      }
      if (run.checkpoint()) await run.pause();
      yield out;
      out = [];
      bytes = 0;
    }
  }
}

interface CursorSource {
  readonly file: RowFile;
  readonly held: HeldMemory;
  readonly sorter: EntrySorter;
  /** The number of registers, which the keys follow in the file. */
  readonly width: number;
}

/** Reads a run, holding one block at a time. */
class Cursor {
  readonly rank: number;
  entry!: Entry;
  abbreviation = 0;
  /** The mean size of the entries in the current block. */
  entryBytes = 0;
  readonly #source: CursorSource;
  readonly #blocks: SortedRun;
  #blocksRead = 0;
  #rows: Row[] = [];
  #next = 0;

  constructor(source: CursorSource, blocks: SortedRun, rank: number) {
    this.#source = source;
    this.#blocks = blocks;
    this.rank = rank;
  }

  /** Moves to the next entry. Returns false at the end of the block. */
  next(): boolean {
    if (this.#next === this.#rows.length) return false;
    const stored = this.#rows[this.#next++]!;
    const { width, sorter } = this.#source;
    this.entry = { row: stored.slice(0, width), keys: stored.slice(width) };
    this.abbreviation = sorter.abbreviate(this.entry);
    return true;
  }

  /** Moves to the first entry of the next block. Returns false at the end of the run. */
  async nextBlock(): Promise<boolean> {
    const { file, held } = this.#source;
    if (this.#blocksRead > 0) held.release(this.#blocks[this.#blocksRead - 1]!.bytes);
    const block = this.#blocks[this.#blocksRead++];
    if (block === undefined) return false;
    held.charge(block.bytes);
    this.#rows = await file.read(block);
    this.#next = 0;
    this.entryBytes = block.bytes / block.rows;
    return this.next();
  }
}

function siftDown<T>(heap: T[], from: number, isBefore: (a: T, b: T) => boolean): void {
  const item = heap[from]!;
  let at = from;
  for (let child = 2 * at + 1; child < heap.length; child = 2 * at + 1) {
    if (child + 1 < heap.length && isBefore(heap[child + 1]!, heap[child]!)) child++;
    if (!isBefore(heap[child]!, item)) break;
    heap[at] = heap[child]!;
    at = child;
  }
  heap[at] = item;
}

/** The relative cost of comparing an entry, which grows with the length of its keys. */
export function weightOf({ keys }: Entry): number {
  let weight = 1;
  for (const key of keys) {
    if (typeof key === 'string') weight += key.length >> 6;
    else if (isContainer(key)) weight += valueBytes(key) >> 5;
  }
  return weight;
}

const keySamples = 8;

/** Estimates the size of entries. Values that they share with `counted` are left out. */
export function entriesBytes(entries: readonly Entry[], counted?: Entry): number {
  const stride = Math.ceil(entries.length / keySamples);
  let bytes = 0;
  for (let i = 0; i < entries.length; i += stride) {
    const { row, keys } = entries[i]!;
    let own = 96 + keys.length * 8;
    for (const key of keys) if (!row.includes(key)) own += valueBytes(key);
    bytes += own * Math.min(stride, entries.length - i);
  }
  const rows = entries.map(({ row }) => row);
  return bytes + estimateBatchBytes(rows, counted?.row);
}
