import { isArray, indexBytes, type Value, type ValueObject } from '@themisdb/base';

// Sizes in V8 with 64-bit pointers.
const pointer = 8;
const arrayHeader = 48;
const objectHeader = 56;
const stringHeader = 24;
const boxedNumber = 16;
const bigInteger = 24;

/**
 * Memoizes the sizes of large arrays and objects during one call. A value that shares its parts can
 * expand to exponentially many values, so each large part is measured only once.
 */
let measured: Map<object, number> | undefined;
const measuredBytesMin = 16 * 1024;

/** A conservative estimate of a value's heap size, in bytes. A part that occurs twice counts twice. */
export function valueBytes(value: Value): number {
  return typeof value === 'object' ? measure(value, false) : bytesOf(value, false);
}

/** The bytes that comparing or hashing a value may read. Both sort the names of each object, and so read them several times. */
export function comparedBytes(value: Value): number {
  return measure(value, true);
}

function measure(value: Value, sortsNames: boolean): number {
  try {
    return bytesOf(value, sortsNames);
  } finally {
    measured = undefined;
  }
}

function bytesOf(value: Value, sortsNames: boolean): number {
  switch (typeof value) {
    case 'string':
      return textBytes(value);
    case 'number':
      return (value | 0) === value ? 0 : boxedNumber;
    case 'bigint':
      return bigInteger;
    case 'object':
      return value === null ? 0 : (measured?.get(value) ?? containerBytes(value, sortsNames));
    default:
      return 0;
  }
}

function containerBytes(value: readonly Value[] | ValueObject, sortsNames: boolean): number {
  let bytes = 0;
  if (isArray(value)) {
    for (let i = 0; i < value.length; i++) {
      const item = value[i]!;
      if (typeof item === 'string') bytes += textBytes(item);
      else if (typeof item !== 'number') bytes += bytesOf(item, sortsNames);
      else if ((item | 0) !== item) bytes += boxedNumber;
    }
    bytes += arrayHeader + value.length * pointer;
  } else {
    let indexed = 0;
    // oxlint-disable-next-line typescript/no-for-in-array -- arrays were handled above; no keys array is made.
    for (const name in value) {
      bytes += pointer + bytesOf(value[name]!, sortsNames);
      indexed = Math.max(indexed, indexBytes(name));
    }
    bytes += objectHeader + indexed + (sortsNames ? sortingBytes(Object.keys(value)) : 0);
  }
  // The cap keeps sums of sizes within the exact integer range, so that charges and releases cancel out.
  bytes = Math.min(bytes, bytesMax);
  if (bytes >= measuredBytesMin) (measured ??= new Map()).set(value, bytes);
  return bytes;
}

const bytesMax = 2 ** 36;

function sortingBytes(names: readonly string[]): number {
  const passes = Math.floor(Math.log2(names.length + 1));
  // Reaching a name takes longer the more names there are, because they miss the processor's caches.
  return passes * names.reduce((sum, name) => sum + name.length + passes, 0);
}

/** The extra bytes that an object needs for numeric attribute names. */
export function numberedBytes(names: readonly string[]): number {
  return names.reduce((most, name) => Math.max(most, indexBytes(name)), 0);
}

const sampledLengthMin = 32;
const samples = 8;

/** Estimates the size of a string. V8 uses two bytes per UTF-16 unit if any unit is outside Latin-1. */
function textBytes(text: string): number {
  const { length } = text;
  if (length < sampledLengthMin) return stringHeader + 2 * length;
  for (let i = 0; i < samples; i++) {
    if (text.charCodeAt(Math.floor((i * length) / samples)) > 0xff)
      return stringHeader + 2 * length;
  }
  return stringHeader + length;
}
