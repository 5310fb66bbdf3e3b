// Reads Arrow's IPC format. A message consists of the marker -1, the length of its metadata, the metadata (Message.fbs),
// and a body. A stream is a schema, then dictionaries and record batches, and then a message of length 0. A file ends
// with a footer (File.fbs) that locates its messages.

import { concatBytes, emptyBytes, latin1Decode } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';
import { damaged, FlatTable, integerAt, rangeOf } from './flatbuffer.ts';
import { columnLabel, invalid, readSchema, type Field } from './schema.ts';
import { decompressLz4 } from './lz4.ts';

/** The values of a field. `validity` and `values` are long enough, but the offsets in `values` are unchecked. */
export interface ArrowArray {
  readonly field: Field;
  readonly length: number;
  readonly validity: Uint8Array | undefined;
  /** Values, offsets, views or dictionary indexes. */
  readonly values: Uint8Array;
  /** The bytes to which offsets and views refer. */
  readonly data: readonly Uint8Array[];
  readonly children: readonly ArrowArray[];
  /** The dictionary, followed by its extensions. */
  readonly dictionary: readonly ArrowArray[] | undefined;
}

export interface RecordBatch {
  readonly length: number;
  readonly columns: readonly ArrowArray[];
  /** The encoded message. */
  readonly message: Uint8Array;
}

export interface ReaderLimits {
  readonly messageBytesMax: number;
  /** Whether LZ4 is accepted. Its output is not charged. */
  readonly decompresses?: boolean;
  /** Called with each change in the number of bytes that the reader holds. */
  readonly charge?: (bytes: number) => void;
}

const headers = { schema: 1, dictionary: 2, recordBatch: 3 };
const lz4Codec = 0;
const prefixBytes = 8;
const metadataBytesMax = 2 * 1024 * 1024;
const dictionaryPartsMax = 1_000;
/** Columns of the type null occupy no space, so the size of a batch does not limit their rows. */
const emptyRowsMax = 1 << 17;
/** The estimated heap bytes for each byte of decoded metadata. */
const metadataFactor = 16;

/** Decodes a stream from arbitrarily split chunks. All its errors are `ThemisError`s. */
export class ArrowReader {
  /** Undefined until the schema has arrived. */
  fields: readonly Field[] | undefined;
  schemaMessage: Uint8Array = emptyBytes;
  readonly #limits: ReaderLimits;
  readonly #dictionaries = new Map<number, { parts: readonly ArrowArray[]; bytes: number }>();
  /** The current message, as far as its length is known. */
  #message: Uint8Array = new Uint8Array(prefixBytes);
  #filled = 0;
  #hasEnded = false;

  constructor(limits: ReaderLimits = { messageBytesMax: 2 ** 31 - 1, decompresses: true }) {
    this.#limits = limits;
  }

  /** Yields the record batches that the chunk completes. */
  *push(chunk: Uint8Array): Generator<RecordBatch> {
    for (let at = 0; at < chunk.length;) {
      if (this.#hasEnded) throw damaged('bytes follow the end of the stream');
      const message = this.#message;
      const part = chunk.subarray(at, at + message.length - this.#filled);
      message.set(part, this.#filled);
      at += part.length;
      if ((this.#filled += part.length) < message.length) return;
      const length = this.#lengthOf(message);
      if (length > message.length) {
        this.#limits.charge?.(length - message.length);
        (this.#message = new Uint8Array(length)).set(message);
        continue;
      }
      [this.#message, this.#filled] = [new Uint8Array(prefixBytes), 0];
      if (length === prefixBytes) this.#hasEnded = true;
      else yield* this.#decode(message);
      this.#limits.charge?.(prefixBytes - length);
    }
  }

  /** The bytes of an incomplete message after its prefix. See `failureOfStream`. */
  get rest(): Uint8Array {
    return this.#message.subarray(prefixBytes, this.#filled);
  }

  /** A batch without rows, which shows the schema of a file that has no batch. */
  emptyBatch(): RecordBatch {
    const none = { length: 0, validity: undefined, values: emptyBytes, dictionary: undefined };
    const columns = (this.fields ?? []).map((field) => ({
      ...none,
      field,
      data: [],
      children: [],
    }));
    return { length: 0, columns, message: emptyBytes };
  }

  finish(): void {
    if (!this.#hasEnded || this.fields === undefined)
      throw damaged('it ends before its end-of-stream marker');
  }

  /** The length of a message, as far as its first bytes determine it. */
  #lengthOf(start: Uint8Array): number {
    if (integerAt(start, 0, 4) !== -1)
      throw this.fields === undefined
        ? invalid(
            'the data is not an Arrow IPC stream; themisdb import also reads .parquet and .arrow files',
          )
        : damaged('a message has no marker');
    const metadataBytes = integerAt(start, 4, 4);
    if (metadataBytes < 0 || metadataBytes > metadataBytesMax)
      throw damaged(`a message claims ${metadataBytes} bytes of metadata`);
    const bodyBytes = start.length === prefixBytes ? 0 : metadataOf(start).integer(3, 8);
    if (bodyBytes < 0) throw damaged('a message has a negative length');
    const max = this.#limits.messageBytesMax;
    if (bodyBytes <= max) return prefixBytes + metadataBytes + bodyBytes;
    throw themisError('LIMIT_EXCEEDED', {
      message: `an Arrow record batch has ${bodyBytes} bytes, and the limit is ${max}; write batches of fewer rows`,
      details: { limit: 'record batch', max },
    });
  }

  *#decode(message: Uint8Array): Generator<RecordBatch> {
    const metadata = metadataOf(message);
    const [type, header] = [metadata.integer(1, 1), metadata.table(2)];
    if (header === undefined || (type === headers.schema) !== (this.fields === undefined))
      throw damaged('it does not begin with exactly one schema');
    if (type === headers.schema) {
      this.#limits.charge?.(metadataFactor * message.length);
      this.fields = readSchema(header);
      this.schemaMessage = message;
    } else if (type === headers.recordBatch) yield this.#batch(this.fields!, header, message);
    else if (type === headers.dictionary) this.#addDictionary(header, message);
    else throw damaged(`a message has the unknown type ${type}`);
  }

  #addDictionary(header: FlatTable, message: Uint8Array): void {
    const [id, values, isDelta] = [
      header.integer(0, 8),
      header.table(1),
      header.integer(2, 1) !== 0,
    ];
    const field = fieldOfDictionary(this.fields!, id);
    if (field === undefined || values === undefined)
      throw damaged('a dictionary belongs to no column');
    if (fieldOfDictionary(field.children) !== undefined)
      throw invalid(
        `${columnLabel(field.name)} has a dictionary within a dictionary; decode one of them`,
      );
    const before = this.#dictionaries.get(id);
    const kept = isDelta ? before : undefined;
    const parts = [
      ...(kept?.parts ?? []),
      ...this.#batch([{ ...field, dictionary: undefined }], values, message).columns,
    ];
    if (parts.length > dictionaryPartsMax)
      throw invalid(
        `${columnLabel(field.name)} has more than ${dictionaryPartsMax} dictionary deltas; write it without deltas`,
      );
    const bytes = (kept?.bytes ?? 0) + message.length + metadataFactor * integerAt(message, 4, 4);
    this.#limits.charge?.(bytes - (before?.bytes ?? 0));
    this.#dictionaries.set(id, { parts, bytes });
  }

  #batch(fields: readonly Field[], header: FlatTable, message: Uint8Array): RecordBatch {
    const codec = header.table(3)?.integer(0, 1);
    if (codec !== undefined && (codec !== lz4Codec || this.#limits.decompresses !== true))
      throw invalid(
        'the Arrow data is compressed; write it without compression, or with LZ4 for themisdb import',
      );
    const body = message.subarray(prefixBytes + integerAt(message, 4, 4));
    const [nodes, regions, counts] = [
      integersOf(header.vector(1, 16)),
      integersOf(header.vector(2, 16)),
      integersOf(header.vector(4, 8)),
    ];
    let bodyBytes = body.length;
    const buffer = (): Uint8Array => {
      const bytes = rangeOf(body, regions(), regions());
      if (codec === undefined || bytes.length === 0) return bytes;
      const length = integerAt(bytes, 0, 8);
      if (length === -1) return bytes.subarray(8);
      bodyBytes += length;
      if (bodyBytes > this.#limits.messageBytesMax)
        throw damaged(`a record batch claims ${bodyBytes} bytes`);
      return decompressLz4(bytes.subarray(8), length);
    };
    const read = (field: Field): ArrowArray => {
      const [length, nulls] = [nodes(), nodes()];
      const { kind, layout, width } = field.dictionary?.index ?? field;
      const bits = kind === 'null' ? undefined : buffer();
      const validity = nulls === 0 ? undefined : bits;
      const hasValues = layout !== undefined || !['null', 'struct', 'list'].includes(kind);
      const values = hasValues ? buffer() : emptyBytes;
      if (
        length < 0 ||
        (hasValues && values.length < length * width) ||
        (validity && 8 * validity.length < length)
      )
        throw damaged(`${columnLabel(field.name)} has too few values`);
      const data = layout === 'offsets' && field.children.length === 0 ? [buffer()] : [];
      if (layout === 'views') for (let left = counts(); left > 0; left--) data.push(buffer());
      const dictionary =
        field.dictionary && (this.#dictionaries.get(field.dictionary.id)?.parts ?? []);
      return {
        field,
        length,
        validity,
        values,
        data,
        dictionary,
        children: dictionary ? [] : field.children.map(read),
      };
    };
    const [length, columns] = [header.integer(0, 8), fields.map(read)];
    if (
      length > Math.max(emptyRowsMax, 8 * bodyBytes) ||
      columns.some((column) => column.length !== length)
    )
      throw damaged(`a record batch does not have the ${length} rows that it claims`);
    return { length, columns, message };
  }
}

function metadataOf(message: Uint8Array): FlatTable {
  return new FlatTable(rangeOf(message, prefixBytes, integerAt(message, 4, 4)));
}

/** Returns a function that reads the next 64-bit integer. */
function integersOf(bytes: Uint8Array): () => number {
  let next = 0;
  return () => integerAt(bytes, 8 * next++, 8);
}

/** Finds the field with the given dictionary, or with any. */
function fieldOfDictionary(fields: readonly Field[], id?: number): Field | undefined {
  for (const field of fields) {
    if (field.dictionary && (id === undefined || field.dictionary.id === id)) return field;
    const found = fieldOfDictionary(field.children, id);
    if (found !== undefined) return found;
  }
  return undefined;
}

interface RandomAccess {
  readonly size: number;
  read(start: number, length: number): Promise<Uint8Array>;
}

const magic = 'ARROW1';
const blockBytes = 24;
const readBytes = 1 << 20;

/** Reads a file in the file format or the stream format. Each batch comes with the share of the file that is read. */
export async function* readArrowFile(
  file: RandomAccess,
  reader: ArrowReader = new ArrowReader(),
): AsyncIterable<[batch: RecordBatch, fraction: number]> {
  const read = (start: number, length: number): Promise<Uint8Array> => {
    if (start >= 0 && length >= 0 && start + length <= file.size) return file.read(start, length);
    throw damaged('the file is incomplete');
  };
  async function* batches(start: number, end: number): AsyncIterable<[RecordBatch, number]> {
    for (let at = start; at < end;) {
      const chunk = await read(at, Math.min(readBytes, end - at));
      at += chunk.length;
      for (const batch of reader.push(chunk)) yield [batch, at / file.size];
    }
  }
  if (latin1Decode(await read(0, magic.length)) !== magic) {
    yield* batches(0, file.size);
    return reader.finish();
  }
  const footerEnd = file.size - magic.length - 4;
  const tail = await read(footerEnd, 4 + magic.length);
  if (latin1Decode(tail.subarray(4)) !== magic) throw damaged('the file is incomplete');
  const footerBytes = integerAt(tail, 0, 4);
  const footer = new FlatTable(await read(footerEnd - footerBytes, footerBytes));
  const schema = footer.table(1);
  if (schema === undefined) throw damaged('the file has no schema');
  reader.fields = readSchema(schema);
  const blocks = concatBytes(footer.vector(2, blockBytes), footer.vector(3, blockBytes));
  for (let at = 0; at < blocks.length; at += blockBytes) {
    const start = integerAt(blocks, at, 8);
    const length = integerAt(blocks, at + 8, 4) + integerAt(blocks, at + 16, 8);
    yield* batches(start, start + length);
    if (length <= prefixBytes || reader.rest.length > 0) throw damaged('a message is incomplete');
  }
}
