import {
  fromDouble,
  indexBytes,
  makeObject,
  setDigits,
  type MutableObject,
  type Numeric,
  type Value,
} from '@themisdb/base';
import { themisError } from '@themisdb/protocol';
import { getU16, getU32, getU64 } from './integers.ts';
import { cachedName, decodeText } from './text.ts';
import { isHiddenName } from './encode.ts';

// The decoder works on module state rather than on an object: decoding is synchronous and never
// re-entered, and V8 reads module variables fastest. It avoids DataView, because creating one per record would cost
// more than decoding all of the record's numbers.
let source: Uint8Array = new Uint8Array(0);
let at = 0;

const float = new Float64Array(1);
const floatBytes = new Uint8Array(float.buffer);

/** Decodes the one value that starts at `start`; bytes after it are ignored. */
export function decodeValue(bytes: Uint8Array, start = 0): Value {
  source = bytes;
  at = start;
  return read();
}

/** Decodes the map that starts at `start` into `out`, overwriting existing attributes. */
export function decodeMapInto(out: MutableObject, bytes: Uint8Array, start: number): void {
  source = bytes;
  at = start;
  const type = source[at++]!;
  if ((type & 0xf0) === 0x80) readInto(out, type & 0x0f);
  else if (type === 0xde) readInto(out, getU16(source, skip(2)));
  else if (type === 0xdf) readInto(out, getU32(source, skip(4)));
  else badByte(type);
}

/** Decodes a value, and returns it with its end offset. */
export function decodeValueAt(bytes: Uint8Array, start: number): { value: Value; end: number } {
  source = bytes;
  at = start;
  const value = read();
  return { value, end: at };
}

function read(): Value {
  const type = source[at++]!;
  if (type < 0x80) return type;
  if (type < 0x90) return readMap(type & 0x0f);
  if (type < 0xa0) return readArray(type & 0x0f);
  if (type < 0xc0) return readString(type & 0x1f);
  if (type >= 0xe0) return type - 0x100;
  return readTyped(type);
}

function readTyped(type: number): Value {
  switch (type) {
    case 0xc0:
      return null;
    case 0xc2:
      return false;
    case 0xc3:
      return true;
    case 0xcb:
      return readFloat();
    case 0xcc:
      return source[at++]!;
    case 0xcd:
      return getU16(source, skip(2));
    case 0xce:
      return getU32(source, skip(4));
    case 0xcf:
      return readU64();
    case 0xd0:
      return (source[at++]! << 24) >> 24;
    case 0xd1:
      return (getU16(source, skip(2)) << 16) >> 16;
    case 0xd2:
      return getU32(source, skip(4)) | 0;
    case 0xd3:
      return readI64();
    case 0xd9:
      return readString(source[at++]!);
    case 0xda:
      return readString(getU16(source, skip(2)));
    case 0xdb:
      return readString(getU32(source, skip(4)));
    case 0xdc:
      return readArray(getU16(source, skip(2)));
    case 0xdd:
      return readArray(getU32(source, skip(4)));
    case 0xde:
      return readMap(getU16(source, skip(2)));
    case 0xdf:
      return readMap(getU32(source, skip(4)));
    default:
      return badByte(type);
  }
}

function readFloat(): Numeric {
  const start = skip(8);
  // The platforms we run on are little-endian; the encoding is big-endian.
  for (let i = 0; i < 8; i++) floatBytes[i] = source[start + 7 - i]!;
  return fromDouble(float[0]!);
}

function readU64(): Numeric {
  const start = skip(8);
  const near = getU32(source, start) * 0x1_0000_0000 + getU32(source, start + 4);
  return near <= Number.MAX_SAFE_INTEGER ? near : getU64(source, start);
}

function readI64(): Numeric {
  const start = skip(8);
  const near = (getU32(source, start) | 0) * 0x1_0000_0000 + getU32(source, start + 4);
  return near >= Number.MIN_SAFE_INTEGER ? near : BigInt.asIntN(64, getU64(source, start));
}

/** Moves past `count` bytes and returns where they start. */
function skip(count: number): number {
  const start = at;
  at += count;
  return start;
}

function readString(length: number): string {
  const start = at;
  at += length;
  return decodeText(source, start, length);
}

/** The minimum array length at which creating a DataView is worthwhile. */
const floatsMin = 32;

/** Reads an array that holds mostly floats. This is a separate function so that V8 keeps the numbers unboxed. */
function readMostlyFloats(length: number): Value[] {
  const bytes = source;
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  const out = new Array<Value>(Math.min(length, bytes.length));
  for (let i = 0; i < length; i++) {
    const value = bytes[at] === 0xcb && at + 9 <= bytes.length ? view.getFloat64(at + 1) : NaN;
    if (Math.abs(value) <= Number.MAX_SAFE_INTEGER) {
      out[i] = value;
      at += 9;
    } else out[i] = read();
  }
  return out;
}

function readArray(length: number): Value[] {
  if (length >= floatsMin && source[at] === 0xcb) return readMostlyFloats(length);
  const out: Value[] = [];
  for (let i = 0; i < length; i++) out.push(read());
  return out;
}

function readMap(count: number): Value {
  return readInto(makeObject(), count);
}

function readInto(out: MutableObject, count: number): MutableObject {
  for (let i = 0; i < count; i++) {
    const isHidden = isHiddenName(source, at);
    const name = readName();
    if (name.charCodeAt(0) <= 0x39 && indexBytes(name) > denseBytesMax) makeSparse(out);
    if (isHidden) setDigits(out, read());
    else out[name] = read();
  }
  return out;
}

const denseBytesMax = 400;

/**
 * Makes V8 keep numbered attributes in a hash table. Otherwise `{"1000": 0}` takes 12 kB, and a document of
 * a few megabytes fills the heap.
 */
function makeSparse(object: MutableObject): void {
  const index = 2 ** 30;
  if (index in object) return;
  object[index] = null;
  Reflect.deleteProperty(object, index);
}

function readName(): string {
  const type = source[at++]!;
  const length = type < 0xc0 ? type & 0x1f : nameLength(type);
  const start = at;
  at += length;
  return cachedName(source, start, length);
}

function nameLength(type: number): number {
  if (type === 0xd9) return source[at++]!;
  if (type === 0xda) return getU16(source, skip(2));
  if (type === 0xdb) return getU32(source, skip(4));
  return badByte(type);
}

function badByte(type: number): never {
  throw themisError('DATA_CORRUPT', {
    message: `a stored value holds the byte 0x${type.toString(16)} where a value must start`,
  });
}
