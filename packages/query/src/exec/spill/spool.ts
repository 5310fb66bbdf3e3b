import { Columns } from '@themisdb/columnar';
import { rebatch } from '../chain.ts';
import { estimateBatchBytes, HeldMemory, rowHeader } from '../memory.ts';
import type { Batch, Batches, Row, Run, Value, ValueSpools } from '../operator.ts';
import { BatchFile, type Block } from './batch-file.ts';

/** Bounds on the number of decoded blocks that `load` keeps. A window reads at three positions. */
const cachedBlocksMin = 3;
const cachedBlocksMax = 32;

/**
 * A list of rows that moves to disk when memory is short. Add all rows and call `finish`, and then read them either
 * in order with `batches`, or by position with `spool.at(i) ?? (await spool.load(i))`.
 */
export class Spool {
  length = 0;
  readonly #run: Run;
  readonly #nodeId: number;
  readonly #held: HeldMemory;
  #counted: Row | undefined;
  /** The rows in memory, which begin at position `#start`: those not yet written, or the block read last. */
  #rows: Row[] = [];
  #start = 0;
  #disk: OnDisk | undefined;

  constructor(run: Run, nodeId: number) {
    this.#run = run;
    this.#nodeId = nodeId;
    this.#held = new HeldMemory(run.memory);
  }

  async add(batch: Batch): Promise<void> {
    for (const row of batch) this.#rows.push(row);
    this.length += batch.length;
    const bytes = estimateBatchBytes(batch, this.#counted);
    this.#counted ??= batch[0];
    if (!this.#held.tryCharge(bytes)) await this.#spill();
  }

  /** Adds rows directly to the file, where no block combines them with others. */
  async write(batch: Batch): Promise<void> {
    if (batch.length === 0) return;
    await this.add(batch);
    await this.#spill();
  }

  async finish(): Promise<void> {
    if (this.#disk !== undefined) await this.#spill();
  }

  async *batches(): Batches {
    if (this.#disk === undefined) return yield* rebatch(this.#rows, this.#run);
    const { file, blocks } = this.#disk;
    for await (const batch of file.batches(blocks)) yield* rebatch(batch.rows(), this.#run);
  }

  /** Returns the row at a position if it is at hand. The row must not be modified. */
  at(position: number): Row | undefined {
    return position < this.#start ? undefined : this.#rows[position - this.#start];
  }

  async load(position: number): Promise<Row> {
    const { file, blocks, starts, cache } = this.#disk!;
    const index = countWhile(starts, (start) => start <= position) - 1;
    const block = blocks[index]!;
    let rows = cache.get(block);
    if (rows === undefined) {
      for (const oldest of cache.keys()) {
        if (cache.size < cachedBlocksMin) break;
        if (cache.size < cachedBlocksMax && this.#held.fits(block.bytes)) break;
        cache.delete(oldest);
        this.#held.release(oldest.bytes);
      }
      this.#held.charge(block.bytes);
      cache.set(block, (rows = (await file.read(block)).rows()));
    }
    this.#rows = rows;
    this.#start = starts[index]!;
    return rows[position - this.#start]!;
  }

  /** Returns a view that keeps its current block, so that reads at several positions do not displace each other. */
  reader(): Pick<Spool, 'at' | 'load'> {
    let [rows, start] = [this.#rows, this.#start];
    return {
      at: (position) => (position < start ? undefined : rows[position - start]),
      load: async (position) => {
        const row = await this.load(position);
        [rows, start] = [this.#rows, this.#start];
        return row;
      },
    };
  }

  close(): void {
    this.#held.release();
    this.#disk?.file.close();
  }

  async #spill(): Promise<void> {
    this.#disk ??= {
      file: new BatchFile(this.#run, this.#nodeId),
      blocks: [],
      starts: [],
      cache: new Map(),
    };
    const { file, blocks, starts } = this.#disk;
    await file.append(Columns.of(this.#rows), blocks, rowHeader + 8 * this.#counted!.length);
    for (const block of blocks.slice(starts.length)) {
      starts.push(this.#start);
      this.#start += block.rows;
    }
    this.#rows = [];
    this.#held.release();
  }
}

interface OnDisk {
  readonly file: BatchFile;
  readonly blocks: Block[];
  /** The position of each block's first row. */
  readonly starts: number[];
  readonly cache: Map<Block, Row[]>;
}

export class RunSpools implements ValueSpools {
  readonly #run: Run;
  readonly #byNumber = new Map<number, Spool>();
  #last = 0;

  constructor(run: Run) {
    this.#run = run;
  }

  create(nodeId: number): number {
    this.#byNumber.set(++this.#last, new Spool(this.#run, nodeId));
    return this.#last;
  }

  add(spool: number, values: readonly Value[]): Promise<void> {
    return this.#byNumber.get(spool)!.add(values.map((value) => [value]));
  }

  async finish(spool: number): Promise<number> {
    const found = this.#byNumber.get(spool)!;
    await found.finish();
    return found.length;
  }

  async *read(spool: number): AsyncIterable<Value[]> {
    for await (const rows of this.#byNumber.get(spool)!.batches()) yield rows.map((row) => row[0]!);
  }

  remove(spool: number): void {
    this.#byNumber.get(spool)?.close();
    this.#byNumber.delete(spool);
  }
}

/** Reads all input before it emits the first row, so that the effects of later operators cannot change it. */
export async function* readFirst(
  input: Batches,
  run: Run,
  nodeId: number,
  onCount?: (rows: number) => void,
): Batches {
  const spool = new Spool(run, nodeId);
  try {
    for await (const batch of input) await spool.add(batch);
    await spool.finish();
    onCount?.(spool.length);
    yield* spool.batches();
  } finally {
    spool.close();
  }
}

/**
 * Withholds results until their end, or until `mustWait` first returns false. It is given the number of results so far.
 */
export async function* withhold(
  results: AsyncIterable<Value[]>,
  run: Run,
  nodeId: number,
  mustWait: (count: number) => boolean,
): AsyncIterableIterator<Value[]> {
  let spool: number | undefined = run.spools.create(nodeId);
  async function* release(withheld: number): AsyncIterable<Value[]> {
    await run.spools.finish(withheld);
    yield* run.spools.read(withheld);
    run.spools.remove(withheld);
    spool = undefined;
  }
  let count = 0;
  for await (const values of results) {
    if (spool !== undefined && mustWait((count += values.length))) {
      await run.spools.add(spool, values);
      continue;
    }
    if (spool !== undefined) yield* release(spool);
    yield values;
  }
  if (spool !== undefined) yield* release(spool);
}

/** Finds the length of the prefix that passes `test`, by binary search. No later item may pass it. */
export function countWhile<T>(items: readonly T[], test: (item: T) => boolean): number {
  let low = 0;
  for (let high = items.length; low < high;) {
    const middle = (low + high) >>> 1;
    if (test(items[middle]!)) low = middle + 1;
    else high = middle;
  }
  return low;
}
