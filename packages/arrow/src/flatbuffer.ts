import { themisError } from '@themisdb/protocol';

export function damaged(reason: string): Error {
  return themisError('BAD_REQUEST', {
    message: `the Arrow data is damaged: ${reason}; write it again`,
  });
}

export function viewOf(bytes: Uint8Array): DataView {
  return new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
}

/** Unlike `subarray`, refuses a range that is out of bounds. */
export function rangeOf(bytes: Uint8Array, start: number, length: number): Uint8Array {
  if (start >= 0 && length >= 0 && start + length <= bytes.length)
    return bytes.subarray(start, start + length);
  throw damaged('an offset points outside its buffer');
}

/** Reads a signed integer of 1, 2, 4 or 8 bytes. */
export function integerAt(bytes: Uint8Array, start: number, width: number): number {
  if (start < 0 || start + width > bytes.length) throw damaged('a buffer is too short');
  let value = (bytes[start + width - 1]! << 24) >> 24;
  for (let i = width - 2; i >= 0; i--) value = value * 256 + bytes[start + i]!;
  return value;
}

const decoder = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });

export function textOf(bytes: Uint8Array): string {
  try {
    return decoder.decode(bytes);
  } catch {
    throw damaged('a string is not valid UTF-8');
  }
}

/** A table of FlatBuffers, the encoding of Arrow's metadata. Its slots are numbered in the order of their declaration. */
export class FlatTable {
  readonly #bytes: Uint8Array;
  readonly #start: number;
  /** The bytes of vectors that may still be read. Tables can share their parts, and so describe a huge tree. */
  readonly #budget: { bytes: number };

  constructor(
    bytes: Uint8Array,
    pointer = 0,
    budget: { bytes: number } = { bytes: 4 * bytes.length },
  ) {
    this.#bytes = bytes;
    this.#start = pointer + integerAt(bytes, pointer, 4);
    this.#budget = budget;
  }

  integer(slot: number, width: number, otherwise = 0): number {
    const at = this.#position(slot);
    return at === undefined ? otherwise : integerAt(this.#bytes, at, width);
  }

  table(slot: number): FlatTable | undefined {
    const at = this.#position(slot);
    return at === undefined ? undefined : new FlatTable(this.#bytes, at, this.#budget);
  }

  text(slot: number): string {
    return textOf(this.vector(slot, 1));
  }

  tables(slot: number): FlatTable[] {
    const pointers = this.vector(slot, 4);
    const start = pointers.byteOffset - this.#bytes.byteOffset;
    return Array.from(
      { length: pointers.length / 4 },
      (_, i) => new FlatTable(this.#bytes, start + 4 * i, this.#budget),
    );
  }

  /** The bytes of a vector whose elements have `width` bytes each. */
  vector(slot: number, width: number): Uint8Array {
    const bytes = this.#bytes;
    const at = this.#position(slot);
    if (at === undefined) return bytes.subarray(0, 0);
    const start = at + integerAt(bytes, at, 4);
    const elements = rangeOf(bytes, start + 4, width * integerAt(bytes, start, 4));
    if ((this.#budget.bytes -= elements.length) < 0) throw damaged('its metadata overlaps');
    return elements;
  }

  #position(slot: number): number | undefined {
    const bytes = this.#bytes;
    const slots = this.#start - integerAt(bytes, this.#start, 4);
    if (4 + 2 * slot >= integerAt(bytes, slots, 2)) return undefined;
    const offset = integerAt(bytes, slots + 4 + 2 * slot, 2) & 0xffff;
    return offset === 0 ? undefined : this.#start + offset;
  }
}
