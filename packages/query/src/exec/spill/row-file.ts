import { ByteWriter, type Value } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';
import { decodeValueAt, encodeValue, type StoreLimits } from '@themisdb/storage';
import { valueBytes } from '../../runtime/value-bytes.ts';
import { isRecord } from '../materialize.ts';
import { HeldMemory, overLimit, rowHeader } from '../memory.ts';
import type { Row, Run } from '../operator.ts';
import type { Extent, TemporaryFile } from './spill-folder.ts';

/** Consecutive rows in a `RowFile`. */
export interface Block extends Extent {
  readonly rows: number;
  /** The estimated size of the decoded rows. */
  readonly bytes: number;
}

/** The memory that a `Block` itself takes. */
const indexEntryBytes = 80;

/** A row is encoded without a pause, so its size must be limited. */
const rowBytesMax = 128 * 1024 * 1024;

/** Stands for the value that the file's first row has in the same register. MessagePack never uses this byte. */
const sameAsFirst = 0xc1;

const unlimited: StoreLimits = {
  documentBytesMax: Infinity,
  documentValuesMax: Infinity,
  depthMax: Infinity,
  attributesMax: Infinity,
  transactionWritesMax: Infinity,
  bulkBytesMin: Infinity,
  sortBytes: Infinity,
  transactionBytesMax: Infinity,
};

/**
 * A temporary file of rows of equal width, which are written and read in blocks. The first row also stays in memory,
 * so that values common to all rows, such as parameters and subquery results, are not written.
 */
export class RowFile {
  readonly #run: Run;
  readonly #nodeId: number;
  readonly #file: TemporaryFile;
  readonly #index: HeldMemory;
  #first: Row | undefined;

  constructor(run: Run, nodeId: number) {
    this.#run = run;
    this.#nodeId = nodeId;
    this.#file = run.temporaryFile();
    this.#index = new HeldMemory(run.memory);
  }

  /** Writes rows in blocks that take about `blockBytes` when they are decoded. */
  async append(
    rows: readonly Row[],
    blockBytes: number = this.#run.memory.blockBytes,
  ): Promise<Block[]> {
    const run = this.#run;
    const blocks: Block[] = [];
    const writer = new ByteWriter(blockBytes);
    for (let next = 0; next < rows.length;) {
      const start = next;
      let bytes = 0;
      writer.length = 0;
      do bytes += this.#encode(rows[next++]!, writer);
      while (next < rows.length && bytes < blockBytes);
      const { position, length } = await this.#file.append(writer.subarray());
      blocks.push({ position, length, rows: next - start, bytes });
      this.#index.charge(indexEntryBytes);
      run.noteSpill(this.#nodeId, length);
      if (run.checkpoint()) await run.pause();
    }
    return blocks;
  }

  /** Returns new rows, which belong to the caller. */
  async read(block: Block): Promise<Row[]> {
    const bytes = await this.#file.read(block);
    if (this.#run.checkpoint()) await this.#run.pause();
    const first = this.#first!;
    const rows: Row[] = [];
    for (let at = 0; rows.length < block.rows;) {
      const row = first.slice();
      for (let i = 0; i < row.length; i++) {
        if (bytes[at] === sameAsFirst) at++;
        else ({ value: row[i], end: at } = decodeValueAt(bytes, at));
      }
      rows.push(row);
    }
    return rows;
  }

  /** Removes the file in the background. */
  close(): void {
    this.#index.release();
    void this.#file.remove();
  }

  /** Returns the estimated size of the row after decoding. */
  #encode(row: Row, writer: ByteWriter): number {
    const first = (this.#first ??= row.slice());
    const { limit } = this.#run.memory;
    let bytes = rowHeader + row.length * 8;
    for (let i = 0; i < first.length; i++) {
      let value: Value = row[i]!;
      // 0 and −0 are equal, but must keep their signs.
      if (value === first[i] && value !== 0) {
        writer.u8(sameAsFirst);
        continue;
      }
      if (typeof value === 'object' && value !== null && isRecord(value)) value = value.document();
      bytes += valueBytes(value);
      if (bytes > limit) throw overLimit(limit);
      if (bytes > rowBytesMax) throw rowTooLarge();
      encodeValue(writer, value, unlimited);
    }
    return bytes;
  }
}

/** Equals `first.concat(second)`, which takes several times as long for short arrays. */
export function concatRows(first: Row, second: Row): Row {
  const row = new Array<Value>(first.length + second.length);
  for (let i = 0; i < first.length; i++) row[i] = first[i]!;
  for (let i = 0; i < second.length; i++) row[first.length + i] = second[i]!;
  return row;
}

function rowTooLarge(): Error {
  return themisError('QUERY_MEMORY', {
    message: `The query must spill to disk, but one of its rows takes more than the ${rowBytesMax} bytes allowed: use smaller values, or raise memoryLimit.`,
    details: { limit: 'row', max: rowBytesMax },
  });
}
