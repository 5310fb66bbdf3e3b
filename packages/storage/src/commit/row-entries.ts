import { TupleWriter } from '@themisdb/kv';
import type { IndexInfo } from '@themisdb/catalog';
import { getU16, getU32 } from '../format/codec/integers.ts';
import { decodeValue } from '../format/codec/decode.ts';
import { valueAt } from '../format/codec/path-reader.ts';
import type { EntryEncoder, RawEntry } from '../index/entries.ts';
import { isPersistent } from '../catalog/persistent-index.ts';
import { ownerBytes, space } from '../format/keys.ts';
import { rowFields, type RowBatch } from './encoded-rows.ts';

/** Receives index entries as they are built. */
export interface EntrySink {
  /** Adds an entry with an empty value, whose key is the current content of the writer. */
  addKey(key: TupleWriter): void;
  add(entry: RawEntry): void;
}

/**
 * Builds the entries of a non-unique index directly from encoded rows. Falls back to decoding the
 * document and calling `EntryEncoder` if an attribute is not a scalar or the index has stored values.
 * Both paths give the same result.
 */
export class RowEntryWriter {
  readonly index: IndexInfo;
  readonly #encoder: EntryEncoder;
  readonly #rows: RowBatch;
  readonly #shard: number;
  readonly #slots: readonly number[];
  readonly #rests: readonly (readonly string[])[];
  readonly #isPlain: boolean;
  readonly #writer = new TupleWriter();

  constructor(encoder: EntryEncoder, shard: number, rows: RowBatch) {
    const { index } = encoder;
    this.index = index;
    this.#encoder = encoder;
    this.#rows = rows;
    this.#shard = shard;
    this.#slots = index.paths.map(({ steps }) => rows.wanted.get(steps[0]!) ?? -1);
    this.#rests = index.paths.map(({ steps }) => steps.slice(1));
    this.#isPlain =
      isPersistent(index) &&
      index.storedPaths.length === 0 &&
      index.paths.every(({ expandAfter }) => expandAfter === undefined) &&
      this.#slots.every((slot) => slot >= 0);
  }

  /** Writes the entries of a row. The row's ring token and uuid start at `owners[ownerAt]`. */
  write(row: number, owners: Uint8Array, ownerAt: number, sink: EntrySink): void {
    if (this.#isPlain && this.#tryPlain(row, owners, ownerAt, sink)) return;
    const owner = owners.slice(ownerAt, ownerAt + ownerBytes);
    for (const entry of this.#encoder.entriesOf(this.#rows.document(row), owner)) sink.add(entry);
  }

  #tryPlain(row: number, owners: Uint8Array, ownerAt: number, sink: EntrySink): boolean {
    const writer = this.#writer.truncate(0).u32(this.#shard).u8(space.index).u32(this.index.id);
    const { bytes, fields, stride } = this.#rows;
    const first = row * stride + rowFields;
    for (let i = 0; i < this.#slots.length; i++) {
      const at = fields[first + this.#slots[i]!]!;
      const rest = this.#rests[i]!;
      const kind =
        at < 0
          ? writeNull(writer)
          : rest.length === 0
            ? writeEncoded(writer, bytes, at)
            : writePlain(writer, valueAt(decodeValue(bytes, at), rest));
      if (kind === other) return false;
      if (kind === nothing && this.index.sparse) return true;
    }
    sink.addKey(writer.slice(owners, ownerAt, ownerAt + ownerBytes));
    return true;
  }
}

/** The outcomes of writing a value. */
const plain = 0;
const nothing = 1;
/** Arrays, objects and −0, which an entry must also store in its value. */
const other = 2;

function writeNull(writer: TupleWriter): number {
  writer.value(null);
  return nothing;
}

function writePlain(writer: TupleWriter, value: unknown): number {
  if (value === null) return writeNull(writer);
  if (typeof value === 'object' || Object.is(value, -0)) return other;
  writer.value(value as string | number | boolean);
  return plain;
}

/** Appends the msgpack value at offset `at` to a tuple, and returns one of the outcomes above. */
function writeEncoded(writer: TupleWriter, bytes: Uint8Array, at: number): number {
  const type = bytes[at]!;
  if (type < 0x80) writer.value(type);
  else if (type >= 0xa0 && type < 0xc0) writer.utf8(bytes, at + 1, at + 1 + (type & 31));
  else
    switch (type) {
      case 0xd9:
        writer.utf8(bytes, at + 2, at + 2 + bytes[at + 1]!);
        break;
      case 0xda:
        writer.utf8(bytes, at + 3, at + 3 + getU16(bytes, at + 1));
        break;
      case 0xdb:
        writer.utf8(bytes, at + 5, at + 5 + getU32(bytes, at + 1));
        break;
      default:
        return type >= 0xc0 ? writePlain(writer, decodeValue(bytes, at)) : other;
    }
  return plain;
}
