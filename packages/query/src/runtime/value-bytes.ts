import { isArray, indexBytes, type Value } from '@themisdb/base';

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
