import {
  assert,
  compareStrings,
  fromDouble,
  fromInteger,
  isArray,
  makeObject,
  type Numeric,
  type Value,
  type ValueObject,
} from '@themisdb/base';
import { themisError } from '@themisdb/protocol';

/**
 * The order-preserving encoding of AQL values in keys. For lists of equal length, the bytewise order of
 * the encodings is the order of the lists under `compareValues`, and equal encodings mean equal values.
 * The encoding is part of the on-disk format, so changing it requires a new format version.
 *
 * Every value starts with a tag, and no encoding is a prefix of another. Tuples can therefore be
 * concatenated, or followed by arbitrary bytes. The keys that start with a given list of fields are exactly
 * those from its encoding up to `prefixEnd(prefix)`. That bound always exists, because no tag is 0xff.
 *
 * - number: the IEEE double, big-endian, with the sign bit flipped for positive numbers and all bits
 *   flipped for negative ones. For magnitudes from 2^53 to 2^64, a double cannot represent every integer.
 *   In that range, the lowest 11 bits of the magnitude are cleared in the double, and follow it in two
 *   extra bytes, which are also flipped for negative numbers.
 * - string: each UTF-8 byte plus one, then 00. UTF-8 has no byte above f4, so nothing needs escaping.
 * - array: its elements without trailing nulls (an absent element counts as null), then 00.
 * - object: for each non-null attribute, in ascending order of name, the bitwise complement of the name's
 *   string encoding followed by the value; then 00. Names are complemented to reverse their order: if two
 *   objects first differ in a name, the object with the smaller name is greater, because the other object
 *   has null for that attribute.
 *
 * The encoding does not preserve the sign of zero, trailing nulls in arrays, null attributes, or the order
 * of attributes. AQL ignores all of these when it compares values.
 */
const tag = {
  end: 0x00,
  null: 0x10,
  false: 0x20,
  true: 0x21,
  number: 0x30,
  string: 0x40,
  array: 0x50,
  object: 0x60,
} as const;

/** Encodes values as a key whose byte order matches the AQL order of the values. */
export function encodeTuple(values: readonly Value[]): Uint8Array {
  const writer = new TupleWriter();
  for (const value of values) writer.value(value);
  return writer.finish();
}

/**
 * Decodes `count` values starting at offset `at`, or all remaining values.
 *
 * @throws DATA_CORRUPT if the bytes are not a valid encoding.
 */
export function decodeTuple(
  bytes: Uint8Array,
  at = 0,
  count: number = Infinity,
): { readonly values: Value[]; readonly end: number } {
  const reader = new TupleReader(bytes, at);
  const values: Value[] = [];
  while (values.length < count && !(count === Infinity && reader.position === bytes.length)) {
    values.push(reader.value());
  }
  return { values, end: reader.position };
}

const slabBytes = 8192;
const firstSlabBytes = 256;

const float = new Float64Array(1);
const floatWords = new Uint32Array(float.buffer);
float[0] = 1;
/** Index of the word that holds sign and exponent: 1 on little-endian machines. */
const highWord = floatWords[1] === 0 ? 0 : 1;
const lowWord = 1 - highWord;
const integer = new BigUint64Array(1);
const integerWords = new Uint32Array(integer.buffer);
/** A mask for the 11 low bits of a 64-bit integer that a double cannot represent. */
const lowBits = 0x7ff;

/** Whether the magnitude of the double with this high word is in [2^53, 2^64). */
function isLarge(high: number): boolean {
  const magnitude = high & 0x7fff_ffff;
  return magnitude >= 0x4340_0000 && magnitude < 0x43f0_0000;
}

/**
 * Builds keys from raw integers, raw bytes and tuple values. The writer is reusable: `finish` returns
 * the key without copying, and the next key follows it in the buffer. Keys share 8 KiB slabs, so
 * retaining a key retains its slab.
 */
export class TupleWriter {
  #bytes = new Uint8Array(0);
  #start = 0;
  #at = 0;

  /** The current length of the key, in bytes. */
  get length(): number {
    return this.#at - this.#start;
  }

  /** Truncates the key to `length` bytes, so that a different suffix can be written. */
  truncate(length: number): this {
    assert(length >= 0 && length <= this.length, 'truncate() beyond what was written');
    this.#at = this.#start + length;
    return this;
  }

  /** Returns the finished key, and starts a new one. */
  finish(): Uint8Array {
    const key = this.#bytes.subarray(this.#start, this.#at);
    this.#start = this.#at;
    return key;
  }

  u8(value: number): this {
    this.#reserve(1);
    this.#bytes[this.#at++] = value;
    return this;
  }

  u32(value: number): this {
    this.#reserve(4);
    this.#putU32(value);
    return this;
  }

  /** `value` must be below 2^64. */
  u64(value: bigint): this {
    this.#reserve(8);
    this.#putU32(Number(value >> 32n));
    this.#putU32(Number(value & 0xffffffffn));
    return this;
  }

  /** Appends raw bytes, without a length or terminator. */
  bytes(bytes: Uint8Array): this {
    this.#reserve(bytes.length);
    this.#bytes.set(bytes, this.#at);
    this.#at += bytes.length;
    return this;
  }

  /** Appends `source[start, end)`, like `bytes` but without allocating a view. */
  slice(source: Uint8Array, start: number, end: number): this {
    this.#reserve(end - start);
    const bytes = this.#bytes;
    let at = this.#at;
    for (let i = start; i < end; i++) bytes[at++] = source[i]!;
    this.#at = at;
    return this;
  }

  /** Appends a string value, given as the UTF-8 bytes `source[start, end)`. */
  utf8(source: Uint8Array, start: number, end: number): this {
    this.#reserve(end - start + 2);
    const bytes = this.#bytes;
    let at = this.#at;
    bytes[at++] = tag.string;
    for (let i = start; i < end; i++) bytes[at++] = source[i]! + 1;
    bytes[at++] = tag.end;
    this.#at = at;
    return this;
  }

  /** Copies the written bytes to `target`, and resets the writer. */
  moveTo(target: Uint8Array, to: number): void {
    const bytes = this.#bytes;
    const start = this.#start;
    const { length } = this;
    for (let i = 0; i < length; i++) target[to + i] = bytes[start + i]!;
    this.#at = start;
  }

  value(value: Value): this {
    switch (typeof value) {
      case 'string':
        return this.#string(value);
      case 'number':
        return this.#number(value);
      case 'bigint':
        return this.#large(value);
      case 'boolean':
        return this.u8(value ? tag.true : tag.false);
      default:
        if (value === null || value === undefined) return this.u8(tag.null);
        return Array.isArray(value) ? this.#array(value) : this.#object(value as ValueObject);
    }
  }

  /**
   * Like `value`, for a key that is going to be cut at `lengthMax`. It also stops at an object, whose order can depend on a
   * collation. Returns whether the key is complete.
   */
  abbreviated(value: Value, lengthMax: number): boolean {
    if (typeof value === 'string')
      this.#string(
        (value.slice(0, lengthMax) as string & { toWellFormed(): string }).toWellFormed(),
      );
    else if (typeof value !== 'object' || value === null) this.value(value);
    else {
      this.u8(isArray(value) ? tag.array : tag.object);
      if (!isArray(value)) return false;
      const last = value.findLastIndex((item) => item !== null);
      for (let i = 0; i <= last; i++) if (!this.abbreviated(value[i]!, lengthMax)) return false;
      this.u8(tag.end);
    }
    return this.length < lengthMax;
  }

  /** Complements the key from an offset on, which reverses the order of the values there. */
  invert(from: number): void {
    for (let i = this.#start + from; i < this.#at; i++) this.#bytes[i]! ^= 0xff;
  }

  /** Writes a key prefix that matches exactly the encoded strings that begin with `text`. */
  stringPrefix(text: string): this {
    this.#string(text);
    this.#at--;
    return this;
  }

  #number(value: number): this {
    assert(value === value, 'NaN is not an AQL value');
    float[0] = value + 0; // -0 becomes 0
    const high = floatWords[highWord]!;
    if (isLarge(high)) return this.#large(BigInt(value));
    const isNegative = high >= 0x8000_0000;
    this.#reserve(9);
    this.#bytes[this.#at++] = tag.number;
    this.#putU32(isNegative ? ~high : high ^ 0x8000_0000);
    this.#putU32(isNegative ? ~floatWords[lowWord]! : floatWords[lowWord]!);
    return this;
  }

  #large(value: bigint): this {
    const flip = value < 0n ? 0xffff_ffff : 0;
    integer[0] = value < 0n ? -value : value;
    const low = integerWords[lowWord]!;
    float[0] = integerWords[highWord]! * 0x1_0000_0000 + (low - (low & lowBits));
    assert(isLarge(floatWords[highWord]!), 'an integer of a key is a number or has 64 bits');
    this.#reserve(11);
    this.#bytes[this.#at++] = tag.number;
    this.#putU32((floatWords[highWord]! | 0x8000_0000) ^ flip);
    this.#putU32(floatWords[lowWord]! ^ flip);
    this.#bytes[this.#at++] = ((low & lowBits) ^ flip) >>> 8;
    this.#bytes[this.#at++] = (low & lowBits) ^ flip;
    return this;
  }

  #string(text: string): this {
    // At most three bytes per UTF-16 unit, plus a tag and a terminator.
    this.#reserve(3 * text.length + 2);
    this.#bytes[this.#at++] = tag.string;
    this.#shiftedUtf8(text);
    return this;
  }

  #array(items: readonly Value[]): this {
    let length = items.length;
    while (length > 0 && (items[length - 1] ?? null) === null) length--;
    this.u8(tag.array);
    for (let i = 0; i < length; i++) this.value(items[i]!);
    return this.u8(tag.end);
  }

  #object(object: ValueObject): this {
    this.u8(tag.object);
    for (const name of Object.keys(object).sort(compareStrings)) {
      const value = object[name]!;
      if (value === null) continue;
      this.#reserve(3 * name.length + 1);
      const from = this.#at;
      this.#shiftedUtf8(name);
      for (let i = from; i < this.#at; i++) this.#bytes[i] = ~this.#bytes[i]!;
      this.value(value);
    }
    return this.u8(tag.end);
  }

  /** Writes each UTF-8 byte of `text` plus one, then a zero. The caller must have reserved the space. */
  #shiftedUtf8(text: string): void {
    const bytes = this.#bytes;
    let at = this.#at;
    for (let i = 0; i < text.length; i++) {
      let code = text.charCodeAt(i);
      if (code < 0x80) {
        bytes[at++] = code + 1;
        continue;
      }
      if (code < 0x800) {
        bytes[at++] = (0xc0 | (code >> 6)) + 1;
      } else {
        if (code >= 0xd800 && code <= 0xdfff) {
          code = text.codePointAt(i++)!;
          assert(code > 0xffff, 'a string in a key is not well-formed Unicode');
          bytes[at++] = (0xf0 | (code >> 18)) + 1;
          bytes[at++] = (0x80 | ((code >> 12) & 0x3f)) + 1;
        } else {
          bytes[at++] = (0xe0 | (code >> 12)) + 1;
        }
        bytes[at++] = (0x80 | ((code >> 6) & 0x3f)) + 1;
      }
      bytes[at++] = (0x80 | (code & 0x3f)) + 1;
    }
    bytes[at++] = tag.end;
    this.#at = at;
  }

  #putU32(value: number): void {
    const bytes = this.#bytes;
    const at = this.#at;
    bytes[at] = value >>> 24;
    bytes[at + 1] = value >>> 16;
    bytes[at + 2] = value >>> 8;
    bytes[at + 3] = value;
    this.#at = at + 4;
  }

  #reserve(count: number): void {
    if (this.#at + count > this.#bytes.length) this.#grow(count);
  }

  /** Moves the key being written to a new slab, or to an array of its own when it is large. */
  #grow(count: number): void {
    const length = this.length;
    const needed = length + count;
    // Many writers build only one key, so the first slab is small.
    const slab = this.#bytes.length === 0 ? Math.max(2 * needed, firstSlabBytes) : slabBytes;
    const next = new Uint8Array(needed <= slabBytes / 4 ? slab : 2 * needed);
    next.set(this.#bytes.subarray(this.#start, this.#at));
    this.#bytes = next;
    this.#start = 0;
    this.#at = length;
  }
}

/** Reads tuple values in sequence. `skip` passes over a value without decoding it. */
export class TupleReader {
  readonly #bytes: Uint8Array;
  readonly #hasLowBits: boolean;
  position: number;

  /**
   * Pass false for `hasLowBits` to read old keys, which were written before 64-bit integers were
   * supported.
   */
  constructor(bytes: Uint8Array, at = 0, hasLowBits = true) {
    this.#bytes = bytes;
    this.#hasLowBits = hasLowBits;
    this.position = at;
  }

  value(): Value {
    const kind = this.#bytes[this.position++];
    switch (kind) {
      case tag.null:
        return null;
      case tag.false:
        return false;
      case tag.true:
        return true;
      case tag.number:
        return this.#number();
      case tag.string:
        return this.#string(0xff);
      case tag.array:
        return this.#array();
      case tag.object:
        return this.#object();
      default:
        return this.#corrupt(kind === undefined ? 'it ends early' : `no value has tag ${kind}`);
    }
  }

  skip(): void {
    const kind = this.#bytes[this.position++];
    switch (kind) {
      case tag.null:
      case tag.false:
      case tag.true:
        return;
      case tag.number:
        this.#skipNumber();
        return;
      case tag.string:
        this.position = this.#find(tag.end) + 1;
        return;
      case tag.array:
        while (!this.#tookEnd()) this.skip();
        return;
      case tag.object:
        while (!this.#tookEnd()) {
          this.position = this.#find(0xff) + 1;
          this.skip();
        }
        return;
      default:
        this.#corrupt(kind === undefined ? 'it ends early' : `no value has tag ${kind}`);
    }
  }

  #number(): Numeric {
    if (this.position + 8 > this.#bytes.length) this.#corrupt('a number ends early');
    const high = this.#u32();
    const low = this.#u32();
    const isNegative = high < 0x8000_0000;
    floatWords[highWord] = isNegative ? ~high : high ^ 0x8000_0000;
    floatWords[lowWord] = isNegative ? ~low : low;
    if (!isLarge(floatWords[highWord])) return float[0]!;
    return this.#hasLowBits ? this.#large(isNegative) : fromDouble(float[0]!);
  }

  /** Reads the low bits of a large number, whose double has already been read into `float`. */
  #large(isNegative: boolean): Numeric {
    const at = this.position;
    this.position = at + 2;
    if (this.position > this.#bytes.length) this.#corrupt('a number ends early');
    const rest = (this.#bytes[at]! << 8) | this.#bytes[at + 1]!;
    const value = BigInt(float[0]!);
    return fromInteger(isNegative ? value - BigInt(rest ^ 0xffff) : value + BigInt(rest));
  }

  #skipNumber(): void {
    const first = this.#bytes[this.position]!;
    const second = this.#bytes[this.position + 1]!;
    const high = (first << 24) | (second << 16);
    this.position += this.#hasLowBits && isLarge(first < 0x80 ? ~high : high) ? 10 : 8;
    if (this.position > this.#bytes.length) this.#corrupt('a number ends early');
  }

  #array(): Value[] {
    const items: Value[] = [];
    while (!this.#tookEnd()) items.push(this.value());
    return items;
  }

  #object(): ValueObject {
    const object = makeObject();
    while (!this.#tookEnd()) {
      const name = this.#string(0x00);
      object[name] = this.value();
    }
    return object;
  }

  /** Reads a string. `mask` is 0xff for an ordinary string, and 0x00 for a complemented attribute name. */
  #string(mask: 0xff | 0x00): string {
    const from = this.position;
    const end = this.#find(mask === 0xff ? tag.end : 0xff);
    this.position = end + 1;
    const isShort = end - from <= 24;
    let text = '';
    for (let i = from; isShort && i < end; i++) {
      const byte = this.#plain(i, mask);
      if (byte >= 0x80) return this.#decode(from, end, mask);
      text += String.fromCharCode(byte);
    }
    return isShort ? text : this.#decode(from, end, mask);
  }

  #decode(from: number, end: number, mask: 0xff | 0x00): string {
    const utf8 = new Uint8Array(end - from);
    for (let i = from; i < end; i++) utf8[i - from] = this.#plain(i, mask);
    try {
      return decoder.decode(utf8);
    } catch {
      return this.#corrupt('a string is not UTF-8');
    }
  }

  #plain(index: number, mask: 0xff | 0x00): number {
    const byte = this.#bytes[index]!;
    return mask === 0xff ? byte - 1 : 0xfe - byte;
  }

  #find(byte: number): number {
    const at = this.#bytes.indexOf(byte, this.position);
    return at >= 0 ? at : this.#corrupt('a string ends early');
  }

  #tookEnd(): boolean {
    if (this.#bytes[this.position] !== tag.end) return false;
    this.position++;
    return true;
  }

  #u32(): number {
    const bytes = this.#bytes;
    const at = this.position;
    this.position = at + 4;
    return (
      ((bytes[at]! << 24) | (bytes[at + 1]! << 16) | (bytes[at + 2]! << 8) | bytes[at + 3]!) >>> 0
    );
  }

  #corrupt(what: string): never {
    throw themisError('DATA_CORRUPT', {
      message: `The key tuple is damaged at byte ${this.position}: ${what}.`,
    });
  }
}

const decoder = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });
