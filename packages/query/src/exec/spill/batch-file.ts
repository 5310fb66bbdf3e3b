import { failShared } from '@themisdb/base/shared-state';
import { thresholds, type Value } from '@themisdb/base';
import {
  Coded,
  Columns,
  Constant,
  Encoded,
  Numbers,
  Struct,
  Values,
  type Codec,
  type Vector,
} from '@themisdb/columnar';
import { themisError } from '@themisdb/protocol';
import { decodeVectors, encodeVectors } from '@themisdb/storage';
import { valueBytes } from '@themisdb/expression';
import { isRecord } from '../scans/materialize.ts';
import { type QueryAccount, overLimit } from '../memory.ts';
import type { Row, Execution } from '../operator.ts';
import type { Extent, TemporaryFile } from './spill-folder.ts';

/** The services of a query that its temporary files need. */
export interface FileOwner extends Pick<
  Execution,
  'memory' | 'batchRows' | 'temporaryFile' | 'checkpoint' | 'pause' | 'noteSpill'
> {
  readonly pausable: Pick<Execution['pausable'], 'work'>;
}

/** Consecutive rows in a `BatchFile`. */
export interface Block extends Extent {
  readonly rows: number;
  /** The estimated memory of the rows after reading. */
  readonly bytes: number;
  readonly registers: readonly number[];
  /** The codec of each register that was written in its encoded form. */
  readonly codecs: readonly (Codec | undefined)[];
}

/** The memory that a `Block` itself takes. */
const indexEntryBytes = 80;
/** A row is encoded without a pause, so its size must be limited. */
const rowBytesMax = 128 * 1024 * 1024;

/**
 * A temporary file of rows of equal width, which are written and read as blocks of columns. The first row also stays in
 * memory, so that values common to all rows, such as parameters and subquery results, are not written.
 */
export class BatchFile {
  readonly #run: FileOwner;
  readonly #nodeId: number;
  readonly #file: TemporaryFile;
  readonly #index: QueryAccount;
  #first: Row | undefined;

  constructor(run: FileOwner, nodeId: number) {
    this.#run = run;
    this.#nodeId = nodeId;
    this.#file = run.temporaryFile();
    this.#index = run.memory.open();
  }

  /**
   * Writes a batch, and adds its blocks to a list.
   * @param rowBytes The memory that the reader needs for each row beside its values.
   */
  async append(batch: Columns, blocks: Block[], rowBytes = 1): Promise<void> {
    for (let start = 0; start < batch.length; start += thresholds.columnRowsMax)
      await this.#append(batch.slice(start, start + thresholds.columnRowsMax), blocks, rowBytes);
  }

  async read(block: Block): Promise<Columns> {
    const bytes = await this.#file.read(block);
    if (this.#run.checkpoint()) await this.#run.pause();
    const vectors = decodeVectors(bytes).map((vector, i) =>
      vector instanceof Encoded
        ? new Encoded(vector.data, vector.bounds, block.codecs[i] ?? vector.codec)
        : vector,
    );
    return Columns.of([this.#first!], block.rows).with(block.registers, vectors);
  }

  /** Reads blocks in order. Each is charged until the next one is requested. */
  async *batches(blocks: readonly Block[]): AsyncGenerator<Columns, void> {
    const held = this.#run.memory.open();
    try {
      for (const block of blocks) {
        held.charge(block.bytes);
        yield await this.read(block);
        held.release();
      }
    } finally {
      held.release();
    }
  }

  /** Removes the file in the background. */
  close(): void {
    this.#index.release();
    this.#file.remove().catch(failShared);
  }

  async #append(batch: Columns, blocks: Block[], rowBytes: number): Promise<void> {
    const run = this.#run;
    const { bases, registers } = batch;
    for (const [register, value] of (this.#first ??= bases[0]!.map(plain)).entries())
      if (!registers.includes(register) && bases.some((row) => !Object.is(row[register], value)))
        registers.push(register);
    const vectors = registers.map((register) => batch.column(register));
    const codecs = vectors.map((vector) => (vector instanceof Encoded ? vector.codec : undefined));
    const sizes = new Float64Array(batch.length).fill(rowBytes);
    for (const vector of vectors) await addSizes(vector, sizes, run);
    for (let start = 0, end = 0; end < sizes.length; start = end) {
      let bytes = 0;
      do bytes += sizes[end++]!;
      while (end < sizes.length && bytes < run.memory.blockBytes);
      if (sizes[end - 1]! > run.memory.limit) throw overLimit(run.memory.limit);
      if (bytes > rowBytesMax) throw rowTooLarge();
      const { position, length } = await this.#file.append(
        encodeVectors(
          vectors.map((vector) => withDocuments(vector.slice(start, end))),
          bytes + 256,
        ),
      );
      blocks.push({ position, length, rows: end - start, bytes, registers, codecs });
      this.#index.charge(indexEntryBytes);
      run.noteSpill(this.#nodeId, length);
      if (run.checkpoint()) await run.pause();
    }
  }
}

/** Adds the size of each value to that of its row. */
async function addSizes(vector: Vector, sizes: Float64Array, run: FileOwner): Promise<void> {
  if (vector instanceof Struct)
    for (const field of vector.fields) await addSizes(field, sizes, run);
  else if (vector instanceof Numbers) for (let i = 0; i < sizes.length; i++) sizes[i]! += 8;
  else if (vector instanceof Encoded)
    for (let i = 0; i < sizes.length; i++)
      sizes[i]! += 8 + vector.bounds[2 * i + 1]! - vector.bounds[2 * i]!;
  else
    for (let i = 0; i < sizes.length; i++) {
      const value = vector.at(i);
      const bytes = isRecord(value) ? 2 * value.byteLength : valueBytes(value);
      sizes[i]! += 8 + bytes;
      if (run.pausable.work(bytes / 64)) await run.pause();
    }
}

function plain(value: Value): Value {
  return isRecord(value) ? value.document() : value;
}

/** Replaces encoded records by their documents. */
function withDocuments(vector: Vector): Vector {
  const values =
    vector instanceof Values
      ? vector.values
      : vector instanceof Coded
        ? vector.dictionary
        : vector instanceof Constant
          ? [vector.value]
          : [];
  return values.some(isRecord)
    ? new Values(Array.from({ length: vector.length }, (_, i) => plain(vector.at(i))))
    : vector;
}

function rowTooLarge(): Error {
  return themisError('QUERY_MEMORY', {
    message: `The query must spill to disk, but one of its rows takes more than the ${rowBytesMax} bytes allowed: use smaller values, or raise memoryLimit.`,
    details: { limit: 'row', max: rowBytesMax },
  });
}
