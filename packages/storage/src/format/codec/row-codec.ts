import {
  isArray,
  makeObject,
  type ByteWriter,
  type MutableObject,
  type Value,
  type ValueObject,
} from '@themisdb/base';
import type { CollectionInfo, ColumnSpec, RowLayout } from '@themisdb/catalog';
import { copyBytes } from '@themisdb/kv';
import type { StoreLimits } from '../limits.ts';
import { keyOfPrimaryKey } from '../primary-key.ts';
import { tryWriteDate, tryWriteDecimal, tryWriteVector } from './compact.ts';
import { decodeMapInto } from './decode.ts';
import { beginDocument, encodeAttribute, encodeField, encodeMapHeader } from './encode.ts';
import { decodeField, fieldAt, fieldLength, noField, PackedRowWriter } from './packed-row.ts';

/** The part of a definition that determines how records are encoded. */
export type RecordFormat = Pick<CollectionInfo, 'layout' | 'columns'>;

const codecs = new WeakMap<RowLayout, RowCodec>();

/** Returns the codec of a table, or undefined if the collection's records are documents. */
export function rowCodecOf({ layout, columns }: RecordFormat): RowCodec | undefined {
  if (layout === undefined) return undefined;
  let codec = codecs.get(layout);
  if (codec === undefined) codecs.set(layout, (codec = new RowCodec(layout, columns)));
  return codec;
}

/** Decodes the body of a record into `out`. It has `_key`, but no derived attribute. */
export function decodeBody(
  format: RecordFormat,
  bytes: Uint8Array,
  start: number,
  out: MutableObject = makeObject(),
): ValueObject {
  const codec = rowCodecOf(format);
  if (codec === undefined) decodeMapInto(out, bytes, start);
  else codec.decodeInto(out, bytes, start);
  return out;
}

/** Returns the `_key` of a packed row that does not store it. */
export function derivedKey({ key }: RowLayout, bytes: Uint8Array, start: number): string {
  const values = key!.slots.map((slot) => decodeField(bytes, fieldAt(bytes, start, slot + 1)));
  return keyOfPrimaryKey(values, key!.shardKeyAt)!;
}

/** Converts between documents and the packed rows of one layout. Any document survives the round trip. */
export class RowCodec {
  readonly #layout: RowLayout;
  readonly #slots: ReadonlyMap<string, number>;
  /** By slot. */
  readonly #columns: readonly (ColumnSpec | undefined)[];
  /** The named slots, in the order of their columns. */
  readonly #order: readonly number[];
  readonly #writer: PackedRowWriter;

  constructor(layout: RowLayout, columns: readonly ColumnSpec[] = []) {
    const { slots } = layout;
    const byName = new Map<string | undefined, ColumnSpec>(
      columns.map((column) => [column.name, column]),
    );
    this.#layout = layout;
    this.#slots = new Map(
      slots.flatMap(({ name }, slot) => (name === undefined ? [] : [[name, slot] as const])),
    );
    this.#columns = slots.map(({ name }) => byName.get(name));
    this.#order = [
      ...new Set([
        ...columns.flatMap(({ name }) => this.#slots.get(name) ?? []),
        ...this.#slots.values(),
      ]),
    ];
    this.#writer = new PackedRowWriter(slots.length);
  }

  /** @param names The names of the document's attributes. */
  encode(
    out: ByteWriter,
    document: ValueObject,
    names: readonly string[],
    key: string,
    limits: StoreLimits,
  ): void {
    const writer = this.#writer;
    beginDocument(out, names.length, limits);
    writer.begin(out);
    const others = names.filter(this.#hasNoSlot);
    const storesKey = this.#keyOf(document) !== key;
    if (storesKey || others.length > 0) encodeMapHeader(out, others.length + Number(storesKey));
    if (storesKey) encodeAttribute(out, '_key', key, limits);
    for (const name of others) encodeAttribute(out, name, document[name]!, limits);
    writer.endField(out);
    for (let slot = 0; slot < this.#columns.length; slot++) {
      const value = this.#valueIn(document, slot);
      if (value !== undefined) encodeColumn(out, value, this.#columns[slot], limits);
      writer.endField(out);
    }
    writer.finish(out);
  }

  decodeInto(out: MutableObject, bytes: Uint8Array, start: number): void {
    const { slots } = this.#layout;
    out['_key'] ??= null;
    const others = fieldAt(bytes, start, 0);
    if (others >= 0) decodeMapInto(out, bytes, others);
    out['_key'] ??= derivedKey(this.#layout, bytes, start);
    for (let i = 0; i < this.#order.length; i++) {
      const slot = this.#order[i]!;
      const { name, missing } = slots[slot]!;
      const at = fieldAt(bytes, start, slot + 1);
      if (at >= 0) out[name!] = decodeField(bytes, at);
      else if (at === noField.notYetAdded && missing !== undefined) out[name!] = missing;
    }
  }

  hasSlot(name: string): boolean {
    return this.#slots.has(name);
  }

  /** Whether a row has a field for every column. One that is older than a column has none for it. */
  isComplete(bytes: Uint8Array, start: number): boolean {
    return this.#order.every((slot) => fieldAt(bytes, start, slot + 1) >= 0);
  }

  /** Decodes some columns of a complete row. */
  decodeColumns(names: readonly string[], bytes: Uint8Array, start: number): MutableObject {
    const out = makeObject();
    for (const name of names)
      out[name] = decodeField(bytes, fieldAt(bytes, start, this.#slots.get(name)! + 1));
    return out;
  }

  /** Encodes a complete row with new values in some columns, none of which is in its key. The other fields are copied. */
  encodeChanged(
    out: ByteWriter,
    changes: ValueObject,
    bytes: Uint8Array,
    start: number,
    limits: StoreLimits,
  ): void {
    const writer = this.#writer;
    beginDocument(out, this.#order.length, limits);
    writer.begin(out);
    copyField(out, bytes, start, 0);
    writer.endField(out);
    for (let slot = 0; slot < this.#columns.length; slot++) {
      const value = this.#valueIn(changes, slot);
      if (value !== undefined) encodeColumn(out, value, this.#columns[slot], limits);
      else if (this.#layout.slots[slot]!.name !== undefined) copyField(out, bytes, start, slot + 1);
      writer.endField(out);
    }
    writer.finish(out);
  }

  readonly #hasNoSlot = (name: string): boolean => name !== '_key' && !this.#slots.has(name);

  #valueIn(document: ValueObject, slot: number): Value | undefined {
    const { name } = this.#layout.slots[slot]!;
    return name !== undefined && Object.hasOwn(document, name) ? document[name] : undefined;
  }

  #keyOf(document: ValueObject): string | null {
    const { key } = this.#layout;
    if (key === undefined) return null;
    return keyOfPrimaryKey(
      key.slots.map((slot) => this.#valueIn(document, slot) ?? null),
      key.shardKeyAt,
    );
  }
}

/** Appends a field of the packed row at `start`, if it has that field. */
export function copyField(out: ByteWriter, bytes: Uint8Array, start: number, field: number): void {
  const at = fieldAt(bytes, start, field);
  if (at < 0) return;
  const length = fieldLength(bytes, start, field);
  out.reserve(length);
  out.length = copyBytes(bytes, at, at + length, out.bytes, out.length);
}

/** Writes the field of a packed row that holds a stored value. */
export function encodeColumn(
  out: ByteWriter,
  value: Value,
  column: ColumnSpec | undefined,
  limits: StoreLimits,
): void {
  if (isArray(value) && column?.sql?.type === 'vector' && tryWriteVector(out, value)) return;
  const type = column?.type;
  const isWritten =
    typeof value === 'string'
      ? (type === 'date' || type === 'timestamp') && tryWriteDate(out, value)
      : typeof value === 'number' &&
        type === 'decimal' &&
        tryWriteDecimal(out, value, column!.scale ?? 0);
  if (!isWritten) encodeField(out, value, limits);
}
