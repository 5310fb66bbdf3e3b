import { thresholds, type Value } from '@themisdb/base';
import { Columns, Numbers } from '@themisdb/columnar';
import type { AnyBatch, AnyBatches, Batch, Batches, Row, Execution } from './operator.ts';
import { estimateBatchBytes, type QueryAccount } from './memory.ts';

export function asColumns(batch: AnyBatch): Columns {
  return batch instanceof Columns ? batch : Columns.of(batch);
}

/** Yields a batch as rows, in parts of the usual size and of about 1 MiB at most. */
export function* rowsOf(batch: AnyBatch, run: Execution): Generator<Batch, void> {
  if (!(batch instanceof Columns)) return yield batch;
  const step = Math.min(run.batchRows, Math.ceil(2 ** 20 / (1 + batch.rowBytes)));
  for (let start = 0; start < batch.length; start += step)
    yield batch.rows(start, Math.min(batch.length, start + step));
}

export async function* asRows(input: AnyBatches, run: Execution): Batches {
  for await (const batch of input) {
    if (!(batch instanceof Columns)) yield batch;
    else
      for (const rows of rowsOf(batch, run)) {
        if (run.checkpoint()) await run.pause();
        yield rows;
      }
  }
}

/** Prepares a batch for being kept, and returns its size, without the values that it shares with `counted`. */
export function keptBytes(batch: AnyBatch, counted?: readonly Value[]): number {
  if (!(batch instanceof Columns)) return estimateBatchBytes(batch);
  // Rows that share an encoded value get a copy each when batches are joined.
  return (
    Math.ceil(Math.max(batch.compact(), batch.length * batch.rowBytes)) +
    (batch.bases.length === batch.length || counted !== undefined
      ? estimateBatchBytes(batch.bases as Row[], counted as Row | undefined)
      : 0)
  );
}

/** Adds a column with the position of each row, counting from `first`. */
export function numbered(batch: Columns, register: number, first: number): Columns {
  const positions = new Float64Array(batch.length);
  for (let i = 0; i < positions.length; i++) positions[i] = first + i;
  return batch.with([register], [new Numbers(positions)]);
}

/** Lets an operator that works on columns emit rows if it has received only rows. */
export class LikeInput {
  #hasColumns = false;

  note(input: AnyBatch): void {
    this.#hasColumns ||= input instanceof Columns;
  }

  emit(output: Columns, run: Execution): Iterable<AnyBatch> {
    return this.#hasColumns && output.length > 1 ? [output] : rowsOf(output, run);
  }
}

/** A stream whose first batches can be read before they are passed on. */
export class ReadAhead {
  readonly batches: AnyBatch[] = [];
  rows = 0;
  /** Whether `batches` has all that remains of the input. */
  hasEnded = false;
  readonly #input: AnyBatches;
  readonly #held: QueryAccount;

  constructor(input: AnyBatches, held: QueryAccount) {
    this.#input = input;
    this.#held = held;
  }

  /** Reads until there are more than `rowsMax` rows, or the memory is used up. */
  async fill(rowsMax: number): Promise<void> {
    while (this.rows <= rowsMax && !this.hasEnded) {
      const next = await this.#input.next();
      this.hasEnded = next.done === true;
      if (next.done === true) return;
      this.batches.push(next.value);
      if (
        (this.rows += next.value.length) <= rowsMax &&
        !this.#held.tryCharge(keptBytes(next.value))
      )
        return;
    }
  }

  /** Removes the batches that were read. They stay charged until `release`. */
  take(): AnyBatch[] {
    this.rows = 0;
    return this.batches.splice(0);
  }

  release(): void {
    this.#held.release();
  }

  /** Yields the batches that were read, of which small ones are joined, and then the rest of the input. */
  async *replay(): AnyBatches {
    for (const waiting = this.take().reverse(); waiting.length > 0;) {
      const parts = [waiting.pop()!];
      const fits = (rows: number): boolean =>
        parts[0] instanceof Columns &&
        waiting.at(-1) instanceof Columns &&
        rows + waiting.at(-1)!.length <= thresholds.columnRowsMax / 2;
      for (let rows = parts[0]!.length; fits(rows); rows += parts.at(-1)!.length)
        parts.push(waiting.pop()!);
      yield parts.length === 1 ? parts[0]! : Columns.concat(parts as Columns[]);
    }
    this.release();
    if (!this.hasEnded) yield* this.#input;
  }

  async close(): Promise<void> {
    this.release();
    await this.#input.return?.();
  }
}
