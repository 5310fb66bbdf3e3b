import { isArray, type Value } from '@themisdb/base';

// Sizes in V8 with 64-bit pointers.
const pointer = 8;
const arrayHeader = 48;
const objectHeader = 56;
const stringHeader = 24;
const boxedNumber = 16;
const bigInteger = 24;

/** A conservative estimate of a value's heap size, in bytes. */
export function valueBytes(value: Value): number {
  switch (typeof value) {
    case 'string':
      return textBytes(value);
    case 'number':
      return (value | 0) === value ? 0 : boxedNumber;
    case 'bigint':
      return bigInteger;
    case 'object': {
      if (value === null) return 0;
      let bytes = 0;
      if (isArray(value)) {
        for (const item of value) bytes += valueBytes(item);
        return arrayHeader + value.length * pointer + bytes;
      }
      let indexed = 0;
      // oxlint-disable-next-line typescript/no-for-in-array -- arrays were handled above; no keys array is made.
      for (const name in value) {
        bytes += pointer + valueBytes(value[name]!);
        indexed = Math.max(indexed, indexBytes(name));
      }
      return objectHeader + indexed + bytes;
    }
    default:
      return 0;
  }
}

/** V8 stores an attribute named "404" in a backing array of about 1.5 times that length, up to about 1,024. */
function indexBytes(name: string): number {
  if (name.charCodeAt(0) > 0x39) return 0;
  const index = Number(name);
  if (!Number.isInteger(index) || index < 0) return 0;
  return 160 + (index < 1024 ? index * 1.5 * pointer : 0);
}

/** The extra bytes that an object needs for numeric attribute names. */
export function numberedBytes(names: readonly string[]): number {
  return names.reduce((most, name) => Math.max(most, indexBytes(name)), 0);
}

const sampledLengthMin = 32;
const samples = 8;

/** A string takes two bytes per unit if any unit is outside Latin-1. */
function textBytes(text: string): number {
  const { length } = text;
  if (length < sampledLengthMin) return stringHeader + 2 * length;
  for (let i = 0; i < samples; i++) {
    if (text.charCodeAt(Math.floor((i * length) / samples)) > 0xff)
      return stringHeader + 2 * length;
  }
  return stringHeader + length;
}
