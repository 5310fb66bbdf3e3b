import { Columns, Constant, type Vector } from '@themisdb/columnar';
import { countWhile } from '@themisdb/base';
import { rebatch } from '../chain.ts';
import { estimateBatchBytes, type QueryAccount, rowHeader } from '../memory.ts';
import type { AnyBatch, Batch, Batches, Row, Execution, Value, ValueSpools } from '../operator.ts';
import { BatchFile, type Block, type FileOwner } from './batch-file.ts';
import { asColumns, keptBytes } from '../batches.ts';

/** Bounds on the number of decoded blocks that are kept for cursors. A window reads at three positions. */
const cachedBlocksMin = 3;
const cachedBlocksMax = 32;

/**
 * A list of rows that moves to disk when memory is short. Add all rows and call `finish`, and then read them either
 * in order, or by position with a cursor. It takes either batches of rows or batches of columns.
 */
export class Spool {
  length = 0;
  readonly #run: FileOwner;
  readonly #nodeId: number;
  readonly #held: QueryAccount;
  #counted: Row | undefined;
  /** The rows that are not written. */
  readonly #parts: (Part & { readonly bytes: number })[] = [];
  #disk: OnDisk | undefined;

  constructor(run: FileOwner, nodeId: number) {
    this.#run = run;
    this.#nodeId = nodeId;
    this.#held = run.memory.open();
  }

  async add(batch: AnyBatch): Promise<void> {
    if (batch.length === 0) return;
    const isRows = !(batch instanceof Columns);
    const bytes = isRows
      ? estimateBatchBytes(batch, this.#counted)
      : keptBytes(batch, this.#counted);
    this.#counted ??= isRows ? batch[0] : (batch.bases[0] as Row);
    const last = this.#parts.at(-1)?.batch;
    if (isRows && Array.isArray(last)) for (const row of batch) last.push(row);
    else this.#parts.push({ batch: isRows ? [...batch] : batch, start: this.length, bytes });
    this.length += batch.length;
    if (!this.#held.tryCharge(bytes)) await this.#spill();
  }

  /** Adds rows directly to the file, where no block combines them with others. */
  async write(batch: Batch): Promise<void> {
    if (batch.length === 0) return;
    await this.add(batch);
    await this.#spill();
  }

  async finish(): Promise<void> {
    if (this.#disk !== undefined && this.#parts.length > 0) await this.#spill();
  }

  async *batches(): Batches {
    for await (const batch of this.#stored())
      yield* rebatch(batch instanceof Columns ? batch.rows() : batch, this.#run);
  }

  async *columns(): AsyncIterable<Columns> {
    for await (const batch of this.#stored()) yield asColumns(batch);
  }

  cursor(register: number): SpoolCursor {
    return new SpoolCursor(register, (position) => this.#partAt(position));
  }

  close(): void {
    this.#held.release();
    this.#disk?.file.close();
  }

  #stored(): Iterable<AnyBatch> | AsyncIterable<AnyBatch> {
    return this.#disk?.file.batches(this.#disk.blocks) ?? this.#parts.map(({ batch }) => batch);
  }

  async #partAt(position: number): Promise<Part> {
    if (this.#disk === undefined)
      return this.#parts[countWhile(this.#parts, ({ start }) => start <= position) - 1]!;
    const { file, blocks, starts, cache } = this.#disk;
    const index = countWhile(starts, (start) => start <= position) - 1;
    const block = blocks[index]!;
    let batch = cache.get(block);
    if (batch === undefined) {
      for (const oldest of cache.keys()) {
        if (cache.size < cachedBlocksMin) break;
        if (cache.size < cachedBlocksMax && this.#held.fits(block.bytes)) break;
        cache.delete(oldest);
        this.#held.release(oldest.bytes);
      }
      this.#held.charge(block.bytes);
      cache.set(block, (batch = await file.read(block)));
    }
    return { batch, start: starts[index]! };
  }

  async #spill(): Promise<void> {
    this.#disk ??= {
      file: new BatchFile(this.#run, this.#nodeId),
      blocks: [],
      starts: [0],
      cache: new Map(),
    };
    const { file, blocks, starts } = this.#disk;
    // Small batches are joined, so that they do not become small blocks.
    for (const parts = this.#parts.reverse(); parts.length > 0;) {
      const joined: Columns[] = [];
      for (
        let bytes = 0;
        parts.length > 0 && bytes < 4 * this.#run.memory.blockBytes;
        bytes += parts.pop()!.bytes
      )
        joined.push(asColumns(parts.at(-1)!.batch));
      await file.append(Columns.concat(joined), blocks, rowHeader + 8 * this.#counted!.length);
    }
    for (const { rows } of blocks.slice(starts.length - 1)) starts.push(starts.at(-1)! + rows);
    this.#held.release();
  }
}

interface Part {
  readonly batch: AnyBatch;
  /** The position of its first row. */
  readonly start: number;
}

interface OnDisk {
  readonly file: BatchFile;
  readonly blocks: Block[];
  /** The position of each block's first row, and then their end. */
  readonly starts: number[];
  readonly cache: Map<Block, Columns>;
}

/** Reads one register of a spool. Call `load` for a position that it does not have at hand. */
export class SpoolCursor {
  /** The values from the position `start` on. */
  vector: Vector = new Constant(null, 0);
  start = 0;
  #end = 0;
  readonly #register: number;
  readonly #partAt: (position: number) => Promise<Part>;

  constructor(register: number, partAt: (position: number) => Promise<Part>) {
    this.#register = register;
    this.#partAt = partAt;
  }

  has(position: number): boolean {
    return position >= this.start && position < this.#end;
  }

  at(position: number): Value {
    return this.vector.at(position - this.start);
  }

  async load(position: number): Promise<Value> {
    const { batch, start } = await this.#partAt(position);
    [this.vector, this.start, this.#end] = [
      asColumns(batch).column(this.#register),
      start,
      start + batch.length,
    ];
    return this.at(position);
  }
}

export class RunSpools implements ValueSpools {
  readonly #run: Execution;
  readonly #byNumber = new Map<number, Spool>();
  readonly #shared: ReadonlyMap<number, Spool> | undefined;
  #last = 0;

  constructor(run: Execution, shared: ReadonlyMap<number, Spool> | undefined) {
    this.#shared = shared;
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
    const found = (spool < 0 ? this.#shared! : this.#byNumber).get(spool)!;
    for await (const rows of found.batches()) yield rows.map((row) => row[0]!);
  }

  remove(spool: number): void {
    this.#byNumber.get(spool)?.close();
    this.#byNumber.delete(spool);
  }
}

/** Passes its input on, but first calls `onLong` if there are at least `rowsMin` rows. */
export async function* lookAhead(
  input: Batches,
  rowsMin: number,
  onLong: () => Promise<void>,
  run: Execution,
  nodeId: number,
): Batches {
  let spool: Spool | undefined = new Spool(run, nodeId);
  async function* release(held: Spool): Batches {
    await held.finish();
    yield* held.batches();
    held.close();
    spool = undefined;
  }
  try {
    for await (const batch of input) {
      if (spool !== undefined && spool.length + batch.length >= rowsMin) {
        await onLong();
        yield* release(spool);
      }
      if (spool === undefined) yield batch;
      else await spool.add(batch);
    }
    if (spool !== undefined) yield* release(spool);
  } finally {
    spool?.close();
  }
}

/**
 * Withholds results until their end, or until `mustWait` first returns false. It is given the number of results so far.
 */
export async function* withhold(
  results: AsyncIterable<Value[]>,
  run: Execution,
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
