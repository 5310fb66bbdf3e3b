// The body of a table's record, which has no attribute names. The table's `RowLayout` gives them.
//
//     [width u8][number of fields][end of each field][fields]
//
// The number and the ends have `width` bytes each (1, 2 or 4), and the ends count from the first field. Field 0 is a
// map of the attributes that have no slot, `_key` among them unless it follows from the primary key. Field n + 1 is
// the value of slot n, in msgpack or a form of `compact.ts`. An empty field is an absent attribute.
import { type ByteWriter, type Value } from '@themisdb/base';
import { compactType, readCompact } from './compact.ts';
import { decodeValue } from './decode.ts';
import { getU16, getU32 } from './integers.ts';
import { decodeText } from './text.ts';

/** The results of `fieldAt` other than an offset. */
export const noField = { empty: -1, notYetAdded: -2 } as const;

/** Returns the offset of a field in the packed row at `start`, or one of `noField`. */
export function fieldAt(bytes: Uint8Array, start: number, field: number): number {
  if (bytes[start] !== 1) return wideFieldAt(bytes, start, field);
  const count = bytes[start + 1]!;
  if (field >= count) return noField.notYetAdded;
  const from = field === 0 ? 0 : bytes[start + 1 + field]!;
  return from === bytes[start + 2 + field] ? noField.empty : start + 2 + count + from;
}

function wideFieldAt(bytes: Uint8Array, start: number, field: number): number {
  const width = bytes[start]!;
  const get = width === 2 ? getU16 : getU32;
  const count = get(bytes, start + 1);
  if (field >= count) return noField.notYetAdded;
  const from = field === 0 ? 0 : get(bytes, start + 1 + field * width);
  return from === get(bytes, start + 1 + (field + 1) * width)
    ? noField.empty
    : start + 1 + (count + 1) * width + from;
}

/** Returns the length of a field that the packed row at `start` has. */
export function fieldLength(bytes: Uint8Array, start: number, field: number): number {
  const width = bytes[start]!;
  const at = start + 1 + field * width;
  if (width === 1) return bytes[at + 1]! - (field === 0 ? 0 : bytes[at]!);
  const get = width === 2 ? getU16 : getU32;
  return get(bytes, at + width) - (field === 0 ? 0 : get(bytes, at));
}

/** Decodes a field of a packed row, or an attribute of a document. */
export function decodeField(bytes: Uint8Array, at: number): Value {
  const type = bytes[at]!;
  if (type < 0x80) return type;
  if (type === 0xcc) return bytes[at + 1]!;
  if (type === 0xcd) return getU16(bytes, at + 1);
  if (type === 0xce) return getU32(bytes, at + 1);
  if ((type & 0xe0) === 0xa0) return decodeText(bytes, at + 1, type & 0x1f);
  return type >= compactType.date && type <= compactType.vector
    ? readCompact(bytes, at)
    : decodeValue(bytes, at);
}

/** Frames the fields that a caller appends to a buffer: `begin`, then `endField` after each, then `finish`. */
export class PackedRowWriter {
  readonly #ends: Uint32Array;
  #count = 0;
  #start = 0;

  constructor(slots: number) {
    this.#ends = new Uint32Array(slots + 1);
  }

  begin(out: ByteWriter): void {
    out.reserve(2 + this.#ends.length);
    this.#start = out.length += 2 + this.#ends.length;
    this.#count = 0;
  }

  endField(out: ByteWriter): void {
    this.#ends[this.#count++] = out.length - this.#start;
  }

  finish(out: ByteWriter): void {
    const ends = this.#ends;
    const count = ends.length;
    let at = this.#start - 2 - count;
    const largest = Math.max(count, out.length - this.#start);
    if (largest > 0xff) return this.#finishWide(out, at, largest > 0xffff ? 4 : 2);
    const { bytes } = out;
    bytes[at++] = 1;
    bytes[at++] = count;
    for (let i = 0; i < count; i++) bytes[at++] = ends[i]!;
  }

  #finishWide(out: ByteWriter, start: number, width: number): void {
    const ends = this.#ends;
    const extra = (width - 1) * (ends.length + 1);
    out.reserve(extra);
    const { bytes } = out;
    bytes.copyWithin(this.#start + extra, this.#start, out.length);
    out.length += extra;
    bytes[start] = width;
    for (let i = -1, at = start + 1; i < ends.length; i++)
      for (let shift = 8 * width - 8; shift >= 0; shift -= 8)
        bytes[at++] = (i < 0 ? ends.length : ends[i]!) >>> shift;
  }
}
