import { latin1Slice } from './bytes.ts';

/** Thrown when the input ends in the middle of a value. */
export class ShortBytes extends Error {}

/**
 * Reads the encodings of `ByteWriter`. Returned byte strings are views of the input. Reads past the end
 * throw `ShortBytes`.
 */
export class ByteReader {
  readonly #bytes: Uint8Array;
  #at = 0;

  constructor(bytes: Uint8Array) {
    this.#bytes = bytes;
  }

  get isAtEnd(): boolean {
    return this.left === 0;
  }

  /** The number of unread bytes. */
  get left(): number {
    return this.#bytes.length - this.#at;
  }

  u8(): number {
    if (this.#at >= this.#bytes.length) throw new ShortBytes();
    return this.#bytes[this.#at++]!;
  }

  u32(): number {
    return this.u8() * 0x100_0000 + ((this.u8() << 16) | (this.u8() << 8) | this.u8());
  }

  f64(): number {
    const { buffer, byteOffset } = this.raw(8);
    return new DataView(buffer, byteOffset).getFloat64(0);
  }

  varint(): number {
    let value = 0;
    for (let scale = 1; ; scale *= 0x80) {
      const byte = this.u8();
      value += (byte & 0x7f) * scale;
      if (!Number.isSafeInteger(value) || scale > 2 ** 49) throw new ShortBytes();
      if (byte < 0x80) return value;
    }
  }

  raw(length: number): Uint8Array {
    const end = this.#at + length;
    if (end > this.#bytes.length) throw new ShortBytes();
    const out = this.#bytes.subarray(this.#at, end);
    this.#at = end;
    return out;
  }

  latin1(length: number): string {
    if (length > this.left) throw new ShortBytes();
    return latin1Slice(this.#bytes, this.#at, (this.#at += length));
  }

  sized(): Uint8Array {
    return this.raw(this.varint());
  }

  optional(): Uint8Array | undefined {
    const length = this.varint();
    return length === 0 ? undefined : this.raw(length - 1);
  }
}
