// The form in which a value is encrypted: JSON, or a tag and little-endian floats. As JSON, a vector would be five times as
// large, and a search would spend most of its time parsing candidates. No JSON text begins with one of the tags.
import { isArray, utf8Decode, utf8Encode, withDigits, type Value } from '@themisdb/base';
import { parseJson, stringifyLosslessly } from '@themisdb/protocol';
import type { CollectionInfo } from '@themisdb/catalog';

/** Each tag is the width of its floats in bytes. */
const tag = { float32: 4, float64: 8 } as const;
const componentsMin = 8;

export function encodePlaintext({ columns }: CollectionInfo, given: Value): Uint8Array {
  const value = columns ? withDigits(given, 'shown') : given;
  if (!isVector(value)) return utf8Encode(stringifyLosslessly(value));
  const width = value.every((each) => Math.fround(each) === each) ? tag.float32 : tag.float64;
  const bytes = new Uint8Array(1 + width * value.length);
  const view = new DataView(bytes.buffer, 1);
  bytes[0] = width;
  for (let i = 0; i < value.length; i++)
    if (width === tag.float32) view.setFloat32(width * i, value[i]!, true);
    else view.setFloat64(width * i, value[i]!, true);
  return bytes;
}

export function decodePlaintext({ columns }: CollectionInfo, bytes: Uint8Array): Value {
  const width = bytes[0];
  if (width !== tag.float32 && width !== tag.float64) {
    const value = parseJson(utf8Decode(bytes));
    return columns ? withDigits(value, 'hidden') : value;
  }
  const view = new DataView(bytes.buffer, bytes.byteOffset + 1, bytes.length - 1);
  const vector: number[] = [];
  for (let at = 0; at < view.byteLength; at += width)
    vector.push(width === tag.float32 ? view.getFloat32(at, true) : view.getFloat64(at, true));
  return vector;
}

function isVector(value: Value): value is readonly number[] {
  return isArray(value) && value.length >= componentsMin && value.every(Number.isFinite);
}
