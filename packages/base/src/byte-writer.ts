import { assert } from './assert.ts';
import { copyWords } from './copy-words.ts';

const encoder = new TextEncoder();
/** Up to this length, copying ASCII in a loop is faster than a call of the native encoder. */
const shortTextMax = 128;

/**
 * A buffer that grows as it is written. `bytes` is replaced on growth, so keep offsets, not views,
 * while writing. `subarray` shares the buffer; `slice` copies.
 */
export class ByteWriter {
  bytes: Uint8Array;
  length = 0;
  /** The buffer grows to this size in larger steps. Pages that are never written cost nothing, unlike copying. */
  expectedBytes = 0;
  #view: DataView | undefined;

  /** @param room The initial capacity in bytes, or a zeroed buffer to write into. */
  constructor(room: number | Uint8Array = 256) {
    this.bytes = typeof room === 'number' ? new Uint8Array(room) : room;
  }

  get view(): DataView {
    const { bytes } = this;
    return (this.#view ??= new DataView(bytes.buffer, bytes.byteOffset, bytes.length));
  }

  /** Makes room for `extra` more bytes. */
  reserve(extra: number): void {
    const needed = this.length + extra;
    if (needed <= this.bytes.length) return;
    const { length } = this.bytes;
    const grown = new Uint8Array(
      Math.max(needed, 2 * length, Math.min(16 * length, this.expectedBytes)),
    );
    grown.set(this.bytes.subarray(0, this.length));
    this.bytes = grown;
    this.#view = undefined;
  }

  u8(value: number): void {
    this.reserve(1);
    this.bytes[this.length++] = value;
  }

  u16(value: number): void {
    this.reserve(2);
    this.bytes[this.length++] = value >>> 8;
    this.bytes[this.length++] = value;
  }

  u32(value: number): void {
    this.u16(value >>> 16);
    this.u16(value);
  }

  /** Writes the low 64 bits of a value, in two's complement. */
  u64(value: bigint): void {
    this.reserve(8);
    this.view.setBigUint64(this.length, value);
    this.length += 8;
  }

  /** Writes an integer within ±2^53 as 64-bit two's complement, without converting it to a bigint. */
  i64(value: number): void {
    this.reserve(8);
    this.view.setInt32(this.length, Math.floor(value / 0x1_0000_0000));
    this.view.setUint32(this.length + 4, value >>> 0);
    this.length += 8;
  }

  f64(value: number): void {
    this.reserve(8);
    this.view.setFloat64(this.length, value);
    this.length += 8;
  }

  /** Writes a non-negative safe integer as a LEB128 varint. */
  varint(value: number): void {
    this.reserve(8);
    let rest = value;
    if (value !== value >>> 0) {
      if (!Number.isSafeInteger(value) || value < 0) assert(false, `${value} cannot be a varint`);
      for (; rest > 0xffff_ffff; rest = Math.floor(rest / 0x80))
        this.bytes[this.length++] = (rest % 0x80) | 0x80;
    }
    while (rest >= 0x80) {
      this.bytes[this.length++] = (rest & 0x7f) | 0x80;
      rest >>>= 7;
    }
    this.bytes[this.length++] = rest;
  }

  /** Writes a string as UTF-8, without its length. */
  text(value: string): void {
    this.reserve(value.length);
    if (value.length > shortTextMax) return this.#encode(value);
    const { bytes, length } = this;
    for (let i = 0; i < value.length; i++) {
      const code = value.charCodeAt(i);
      if (code >= 0x80) return this.#encode(value);
      bytes[length + i] = code;
    }
    this.length += value.length;
  }

  #encode(value: string): void {
    const { read, written } = encoder.encodeInto(value, this.bytes.subarray(this.length));
    this.length += written;
    if (read < value.length) this.raw(encoder.encode(value.slice(read)));
  }

  raw(source: Uint8Array): void {
    this.reserve(source.length);
    this.bytes.set(source, this.length);
    this.length += source.length;
  }

  /** Like `raw`, but faster for many short ranges of one buffer. */
  copy(source: DataView, start: number, end: number): void {
    this.reserve(end - start);
    this.length = copyWords(source, start, end, this.view, this.length);
  }

  /** Writes the length as a varint, followed by the bytes. */
  sized(source: Uint8Array): void {
    this.varint(source.length);
    this.raw(source);
  }

  /** Like `sized`, but distinguishes undefined from empty. */
  optional(source: Uint8Array | undefined): void {
    this.varint(source === undefined ? 0 : source.length + 1);
    if (source !== undefined) this.raw(source);
  }

  /** Empties the buffer, and gives it up if it has grown beyond `keptBytesMax`. */
  clear(keptBytesMax: number): void {
    this.length = 0;
    if (this.bytes.length <= keptBytesMax) return;
    this.bytes = new Uint8Array(0);
    this.#view = undefined;
  }

  subarray(start = 0): Uint8Array {
    return this.bytes.subarray(start, this.length);
  }

  slice(start = 0): Uint8Array {
    return this.bytes.slice(start, this.length);
  }
}
