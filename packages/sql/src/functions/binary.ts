/** The functions of bytea (manual, section 9.5) and hashes. A byte is two characters of a value. */
import { md5 } from '@noble/hashes/legacy.js';
import { sha224, sha256, sha384, sha512 } from '@noble/hashes/sha2.js';
import {
  latin1Decode,
  toBase64,
  toHex,
  utf8Encode,
  type Numeric,
  type Value,
} from '@themisdb/base';
import { spend } from '../budget.ts';
import type { SqlContext } from '../contract.ts';
import { sqlError, unsupported } from '../errors.ts';
import { shallow, slow, total, type Library } from '../routines/definition.ts';
import { decodeText, invalidParameter, quoted, isUtf8Name } from '../types/define.ts';
import { bytesOf, escapeBytes, parseEscapedBytes, parseHex } from '../types/strings.ts';
import { concatenate, findText, reserve, substringBounds } from './strings.ts';

function substring(hex: string, start: number, count?: number): string {
  const [from, to] = substringBounds(start, count);
  return hex.slice(2 * from, 2 * to);
}

function parseBase64(text: string): string {
  const compact = text.replace(/\s+/g, '');
  if (compact.length % 4 !== 0 || !/^[A-Za-z0-9+/]*={0,2}$/.test(compact))
    throw invalidParameter('invalid base64 data');
  const decoded = atob(compact);
  const bytes = new Uint8Array(decoded.length);
  for (let i = 0; i < bytes.length; i++) bytes[i] = decoded.charCodeAt(i);
  return toHex(bytes);
}

const encodings = new Map<string, { encode(hex: string): string; decode(text: string): string }>([
  ['hex', { encode: (hex) => hex, decode: parseHex }],
  [
    'base64',
    { encode: (hex) => toBase64(bytesOf(hex)).replace(/.{75}[^=]/g, '$&\n'), decode: parseBase64 },
  ],
  [
    'escape',
    {
      encode: (hex) => escapeBytes(hex, (byte) => byte === 0 || byte > 127),
      decode: parseEscapedBytes,
    },
  ],
]);

function encodingOf(
  name: string,
  input: string,
  context: SqlContext,
): { encode(hex: string): string; decode(text: string): string } {
  const encoding = encodings.get(name.toLowerCase());
  if (encoding === undefined) throw invalidParameter(`unrecognized encoding: ${quoted(name)}`);
  if (encoding === encodings.get('escape')) spend(context, 8 * input.length);
  return encoding;
}

function checkUtf8(name: string): void {
  if (!isUtf8Name(name)) throw unsupported(`the encoding ${quoted(name)}`, 'Use UTF8.');
}

function checkIndex(index: Numeric, count: number): number {
  if (index >= 0 && index < count) return Number(index);
  throw sqlError('2202E', `index ${index} out of valid range, 0..${count - 1}`);
}

const byteAt = (hex: string, index: number): number =>
  Number.parseInt(hex.slice(2 * index, 2 * index + 2), 16);
const withByte = (hex: string, index: number, byte: number): string =>
  hex.slice(0, 2 * index) + toHex(Uint8Array.of(byte)) + hex.slice(2 * index + 2);

export function defineBinary(library: Library): void {
  library.generic<[Value]>(
    'pg_column_size(any) → int4',
    ({ parameters: [type] }) =>
      ([value]) =>
        type!.length > 0 ? type!.length : 4 + type!.send(value).length,
    slow,
  );
  library.define<[string, string]>(
    '||(bytea, bytea) → bytea',
    ([a, b], context) => concatenate(a, b, context),
    shallow,
  );
  library.define<[string]>('length octet_length(bytea) → int4', ([hex]) => hex.length / 2, shallow);
  library.define<[string]>('bit_length(bytea) → int4', ([hex]) => hex.length * 4, shallow);
  library.define<[string, number, number?]>(
    'substring substr(bytea, int4, int4?) → bytea',
    (args) => substring(...args),
    shallow,
  );
  library.define<[string, string, number, number?]>(
    'overlay(bytea, bytea, int4, int4?) → bytea',
    ([hex, insert, start, count = insert.length / 2]) =>
      substring(hex, 1, start - 1) + insert + substring(hex, start + count),
  );
  library.define<[string, string]>(
    'position(bytea, bytea) → int4',
    ([hex, wanted], context) =>
      findText(latin1Decode(bytesOf(hex)), latin1Decode(bytesOf(wanted)), 0, context) + 1,
    total,
  );
  for (const name of ['btrim', 'ltrim', 'rtrim']) {
    library.define<[string, string]>(
      `${name}(bytea, bytea) → bytea`,
      ([hex, removed]) => {
        const [bytes, set] = [bytesOf(hex), new Set(bytesOf(removed))];
        const isKept = (byte: number): boolean => !set.has(byte);
        if (!bytes.some(isKept)) return '';
        return hex.slice(
          name === 'rtrim' ? 0 : 2 * bytes.findIndex(isKept),
          name === 'ltrim' ? undefined : 2 * bytes.findLastIndex(isKept) + 2,
        );
      },
      total,
    );
  }
  library.define<[string, number]>(
    'get_byte(bytea, int4) → int4',
    ([hex, index]) => byteAt(hex, checkIndex(index, hex.length / 2)),
    shallow,
  );
  library.define<[string, number, number]>(
    'set_byte(bytea, int4, int4) → bytea',
    ([hex, index, byte]) => withByte(hex, checkIndex(index, hex.length / 2), byte),
  );
  library.define<[string, Numeric]>(
    'get_bit(bytea, int8) → int4',
    ([hex, index]) =>
      (byteAt(hex, checkIndex(index, hex.length * 4) >> 3) >> (Number(index) & 7)) & 1,
    shallow,
  );
  library.define<[string, Numeric, number]>(
    'set_bit(bytea, int8, int4) → bytea',
    ([hex, index, bit]) => {
      const at = checkIndex(index, hex.length * 4);
      if (bit !== 0 && bit !== 1) throw invalidParameter('new bit must be 0 or 1');
      return withByte(hex, at >> 3, (byteAt(hex, at >> 3) & ~(1 << (at & 7))) | (bit << (at & 7)));
    },
  );
  library.define<[string, string]>('encode(bytea, text) → text', ([hex, name], context) => {
    reserve(2 * hex.length, context);
    return encodingOf(name, hex, context).encode(hex);
  });
  library.define<[string, string]>('decode(text, text) → bytea', ([text, name], context) =>
    encodingOf(name, text, context).decode(text),
  );
  library.define<[string, string]>('convert_from(bytea, name) → text', ([hex, name]) => {
    checkUtf8(name);
    return decodeText(bytesOf(hex));
  });
  library.define<[string, string]>('convert_to(text, name) → bytea', ([text, name], context) => {
    checkUtf8(name);
    reserve(2 * text.length, context);
    return toHex(utf8Encode(text));
  });
  library.define<[string]>(
    'bit_count(bytea) → int8',
    ([hex]) =>
      bytesOf(hex).reduce((sum, byte) => sum + byte.toString(2).replaceAll('0', '').length, 0),
    slow,
  );
  library.define<[string]>('md5(text) → text', ([text]) => toHex(md5(utf8Encode(text))), total);
  library.define<[string]>('md5(bytea) → text', ([hex]) => toHex(md5(bytesOf(hex))), total);
  for (const [name, hash] of Object.entries({ sha224, sha256, sha384, sha512 }))
    library.define<[string]>(`${name}(bytea) → bytea`, ([hex]) => toHex(hash(bytesOf(hex))), total);
}
