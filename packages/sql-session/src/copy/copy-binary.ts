// The binary format of COPY. Source: PostgreSQL's manual, "COPY", section "Binary Format".

import { ByteWriter, type Value } from '@themisdb/base';
import { sqlError, type SqlContext, type SqlType } from '@themisdb/sql';
import { recordBytesMax, type Fields } from './copy-format.ts';

type Columns = readonly { readonly type: SqlType }[];

const signature = Uint8Array.from('PGCOPY\n\xff\r\n\0', (character) => character.charCodeAt(0));

/** The signature, no flags, and no extension. */
export const binaryHeader: Uint8Array = Uint8Array.of(...signature, ...new Uint8Array(8));
export const binaryTrailer: Uint8Array = Uint8Array.of(0xff, 0xff);

/** Encodes one row after the bytes of `prefix`. */
export function binaryRow(
  row: readonly Value[],
  columns: Columns,
  prefix: Uint8Array = new Uint8Array(),
): Uint8Array {
  const fields = row.map((value, i) => (value === null ? undefined : columns[i]!.type.send(value)));
  const bytes = new Uint8Array(
    fields.reduce((sum, field) => sum + 4 + (field?.length ?? 0), prefix.length + 2),
  );
  const view = new DataView(bytes.buffer);
  bytes.set(prefix);
  view.setInt16(prefix.length, fields.length);
  let at = prefix.length + 2;
  for (const field of fields) {
    view.setInt32(at, field?.length ?? -1);
    if (field !== undefined) bytes.set(field, at + 4);
    at += 4 + (field?.length ?? 0);
  }
  return bytes;
}

/** Splits chunks of any size into records, with the text form of each value. */
export class BinaryReader {
  /** The number of rows so far. */
  line = 0;
  readonly #columns: Columns;
  readonly #context: SqlContext;
  readonly #parser = this.#parse();
  /** The number of bytes that the parser waits for, and those of them that have arrived. */
  #wanted: number;
  readonly #pending = new ByteWriter(1_024);
  readonly #rows: Fields[] = [];
  #mayEnd = false;

  constructor(columns: Columns, context: SqlContext) {
    this.#columns = columns;
    this.#context = context;
    this.#wanted = this.#parser.next().value;
  }

  /** Yields the records that a chunk completes. Undefined stands for the end of the input. @throws 22P04, 22P03, 54000 */
  *read(chunk: Uint8Array | undefined): Generator<Fields, void> {
    const pending = this.#pending;
    if (chunk === undefined) {
      if (this.#mayEnd && pending.length === 0) return;
      throw sqlError('22P04', 'unexpected EOF in COPY data');
    }
    for (let at = 0; at < chunk.length || this.#wanted === 0;) {
      const part = chunk.subarray(at, at + this.#wanted - pending.length);
      at += part.length;
      pending.raw(part);
      if (pending.length < this.#wanted) return;
      const bytes = pending.bytes.subarray(0, pending.length);
      pending.length = 0;
      this.#mayEnd = false;
      this.#wanted = this.#parser.next(bytes).value;
      yield* this.#rows.splice(0);
    }
  }

  /** Yields the number of bytes that it needs next, and receives them. */
  *#parse(): Generator<number, never, Uint8Array> {
    const viewOf = (bytes: Uint8Array): DataView =>
      new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
    if (!(yield signature.length).every((byte, i) => byte === signature[i]))
      throw sqlError('22P04', 'COPY file signature not recognized');
    if (viewOf(yield 4).getUint16(0) !== 0)
      throw sqlError('22P04', 'unrecognized critical flags in COPY file header');
    yield mustFit(viewOf(yield 4).getInt32(0));
    for (;;) {
      this.#mayEnd = true;
      const count = viewOf(yield 2).getInt16(0);
      if (count === -1) break;
      this.line++;
      if (count !== this.#columns.length)
        throw sqlError('22P04', `row field count is ${count}, expected ${this.#columns.length}`);
      const fields: Fields = [];
      let bytes = 0;
      for (const { type } of this.#columns) {
        const length = viewOf(yield 4).getInt32(0);
        if (length !== -1) mustFit((bytes += mustFit(length)));
        fields.push(length === -1 ? null : type.output(type.receive(yield length), this.#context));
      }
      this.#rows.push(fields);
    }
    this.#mayEnd = true;
    yield 1;
    throw sqlError('22P04', 'received copy data after EOF marker');
  }
}

function mustFit(length: number): number {
  if (length < 0) throw sqlError('22P04', 'invalid field size');
  if (length > recordBytesMax)
    throw sqlError('54000', `a row of COPY is longer than ${recordBytesMax} bytes`);
  return length;
}
