import { type Columns, decodedBytes, Values, type Vector } from '@themisdb/columnar';
import type { QueryAccount } from '../memory.ts';
import type { Execution } from '../operator.ts';
import { HashTable, positionsOf } from '../vectors/hash-table.ts';
import { Partitions } from './partitions.ts';

/** Finds the first row for each tuple of some registers. It must be closed. */
export class DistinctRows {
  readonly #keys: readonly number[];
  readonly #run: Execution;
  readonly #nodeId: number;
  #table: HashTable | undefined;
  #others: Partitions | undefined;

  constructor(keys: readonly number[], run: Execution, nodeId: number) {
    this.#keys = keys;
    this.#run = run;
    this.#nodeId = nodeId;
    this.#table = new HashTable(keys.length, run);
  }

  get bytes(): number {
    return this.#table?.bytes ?? 0;
  }

  get hasSpilled(): boolean {
    return this.#others !== undefined;
  }

  /** Returns the rows with new tuples. After `spill`, these wait in partitions instead. */
  async add(batch: Columns): Promise<Columns> {
    const { size } = this.#table!;
    const ids = await this.#table!.ids(
      this.#keys.map((key) => batch.column(key)),
      batch.length,
      !this.hasSpilled,
      this.#run,
    );
    await this.#others?.add(batch.select(positionsOf(ids, 'unknown')));
    return batch.select(positionsOf(ids, size));
  }

  /** Like `add`, and spills when the table no longer fits into `held`. */
  async *addWithin(batch: Columns, held: QueryAccount): AsyncIterable<Columns> {
    const rowBytes = this.#keys.reduce((sum, key) => sum + keyBytes(batch.column(key)), 0);
    for (let start = 0; start < batch.length;) {
      const found = await this.add(
        batch.slice(
          start,
          (start += held.rowsAtOnce(batch.length, this.hasSpilled ? 0 : rowBytes)),
        ),
      );
      held.resize(this.bytes);
      if (!held.fits()) this.spill();
      if (found.length > 0) yield found;
    }
  }

  spill(): void {
    this.#others ??= new Partitions(this.#keys, this.#run, this.#nodeId);
  }

  /** Drops the table, and yields the first rows of the tuples that have waited, in any order. */
  async *rest(): AsyncIterable<Columns> {
    this.#table = undefined;
    await this.#others?.flush();
    for (const blocks of this.#others?.lists ?? []) {
      const inner = new DistinctRows(this.#keys, this.#run, this.#nodeId);
      const held = this.#run.memory.open();
      try {
        for await (const batch of this.#others!.file.batches(blocks))
          yield* inner.addWithin(batch, held);
        held.release();
        yield* inner.rest();
      } finally {
        held.release();
        inner.close();
      }
    }
  }

  close(): void {
    this.#others?.close();
  }
}

/** Estimates the memory that one value of a vector takes when it is kept as a new key. */
export function keyBytes(vector: Vector): number {
  return (
    66 + 2.5 * (vector instanceof Values ? vector.bytes / vector.length : decodedBytes(vector))
  );
}
