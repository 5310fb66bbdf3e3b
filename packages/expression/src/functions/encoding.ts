import { md5, sha1 } from '@noble/hashes/legacy.js';
import { sha256, sha512 } from '@noble/hashes/sha2.js';
import {
  crc32c,
  isThemisError,
  toBase64,
  toHex,
  utf8Encode,
  type Value,
  type Steps,
} from '@themisdb/base';
import { parseJsonInSteps, themisError } from '@themisdb/protocol';
import {
  documentText,
  fromJsonb,
  hasDigits,
  isJsonText,
  jsonTextMark,
  loadedWithDigits,
} from '@themisdb/sql';
import { randomSourceOf, type EvaluationContext } from '../runtime/contract.ts';
import { toInteger, toText } from '../runtime/convert.ts';
import { jsonInSteps, jsonOf } from '../runtime/json-steps.ts';
import { valueBytes } from '../runtime/value-bytes.ts';
import { checksumFunction, checksumOf, type Checksum } from './checksum.ts';
import type { AqlFunction } from './contract.ts';
import { converting, define, define1, defineSteps, nondeterministic, wrongType } from './define.ts';
import { Fnv64 } from './fnv.ts';

const hexPairs = Array.from({ length: 256 }, (_, byte) => toHex(Uint8Array.of(byte)));

function toFlatHex(bytes: Uint8Array): string {
  return Array.from(bytes, (byte) => hexPairs[byte]).join('');
}

// The chunk size is a multiple of 3, so that the base64 chunks have no padding and can be concatenated.
const encodedBytes = 3 * 4096;

/** Encodes the bytes of a string in chunks. */
function* encoded(
  text: string,
  write: (bytes: Uint8Array) => string,
  context: EvaluationContext,
): Steps<string> {
  // A UTF-16 unit takes up to three bytes, and a byte up to two characters.
  context.charge(3 * text.length);
  const bytes = utf8Encode(text);
  context.charge(2 * bytes.length);
  let out = '';
  for (let from = 0; from < bytes.length; from += encodedBytes) {
    out += write(bytes.subarray(from, from + encodedBytes));
    if (context.work(encodedBytes)) yield;
  }
  return out;
}

function* jsonParse([text]: readonly Value[], context: EvaluationContext): Steps {
  if (typeof text !== 'string') return wrongType(context, 'JSON_PARSE');
  context.charge(text.length);
  const steps = parseJsonInSteps(text, undefined, (bytes) => context.charge(bytes));
  try {
    for (let next = steps.next(); ; next = steps.next()) {
      if (next.done === true) return next.value;
      if (context.work(parseStepUnits)) yield;
    }
  } catch (error) {
    if (!isThemisError(error) || memoryCodes.includes(error.code)) throw error;
    return wrongType(context, 'JSON_PARSE', `${error.code}: ${error.message}`);
  }
}

const memoryCodes = ['QUERY_MEMORY', 'TOO_MANY_REQUESTS'];
// The work charged for each step of the JSON parser, which takes about a millisecond.
const parseStepUnits = 30_000;

/** An incremental CRC-32C. */
class Crc32 implements Checksum {
  #value = 0;

  update(bytes: Uint8Array): void {
    this.#value = crc32c(bytes, 0, bytes.length, this.#value);
  }

  digest(): Uint8Array {
    const out = new Uint8Array(4);
    new DataView(out.buffer).setUint32(0, this.#value);
    return out;
  }
}

/** Formats bytes as upper-case hexadecimal digits, without leading zeroes. */
function shortHex(bytes: Uint8Array): string {
  return toHex(bytes)
    .toUpperCase()
    .replace(/^0+(?=.)/, '');
}

function* hashOf(value: Value, context: EvaluationContext): Steps {
  const text = yield* jsonInSteps(value, 'canonical', context);
  const bytes = yield* checksumOf(text, () => new Fnv64(), context);
  return Number(new DataView(bytes.buffer).getBigUint64(0) & 0x7_ffff_ffff_ffffn);
}

const tokenCharacters = 'abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789';
const tokenLengthMax = 65_536;

function randomToken(value: Value, context: EvaluationContext): Value {
  const length = toInteger(value);
  if (length < 0 || length > tokenLengthMax) {
    throw themisError('AQL_INVALID_ARGUMENT', {
      message: `RANDOM_TOKEN() makes tokens of 0 to ${String(tokenLengthMax)} characters, not ${String(length)}.`,
    });
  }
  context.work(length);
  // A string built by appending single characters would take thirty times its length in memory.
  const out: string[] = [];
  while (out.length < length) {
    for (const byte of randomSourceOf(context).randomBytes(length - out.length)) {
      // Rejection sampling avoids bias: 248 is the largest multiple of 62 that fits in a byte.
      if (byte < 248) out.push(tokenCharacters[byte % 62]!);
    }
  }
  return out.join('');
}

/** A random UUID (RFC 9562, version 4). */
function uuid(context: EvaluationContext): string {
  const bytes = randomSourceOf(context).randomBytes(16).slice();
  bytes[6] = (bytes[6]! & 0x0f) | 0x40;
  bytes[8] = (bytes[8]! & 0x3f) | 0x80;
  const hex = toHex(bytes);
  return [
    hex.slice(0, 8),
    hex.slice(8, 12),
    hex.slice(12, 16),
    hex.slice(16, 20),
    hex.slice(20),
  ].join('-');
}

export const stringifyFunction: AqlFunction = define1(
  'JSON_STRINGIFY(value) → string',
  'Serializes a value as JSON.',
  (value, context) => jsonOf(value, 'plain', context),
);

/** A stored value takes less memory than this. A computed one can be exponentially larger than its parts. */
const columnBytesMax = 128 * 2 ** 20;

function mustFitColumn(value: Value, context: EvaluationContext): void {
  const bytes = valueBytes(value);
  if (bytes <= columnBytesMax) return void context.work(bytes);
  throw themisError('LIMIT_EXCEEDED', {
    message: 'The argument of JSON_TEXT() is larger than a column can be: use JSON_STRINGIFY().',
    details: { limit: 'value', max: columnBytesMax },
  });
}

export const encodingFunctions: readonly AqlFunction[] = [
  define1(
    'JSON_TEXT(column) → any',
    'The text of a `json` or `jsonb` column of SQL. It is `"null"` for a JSON null, and null for NULL.',
    (value, context) => {
      if (isJsonText(value)) return value.slice(jsonTextMark.length);
      if (value === null) return null;
      mustFitColumn(value, context);
      return hasDigits(value)
        ? documentText(loadedWithDigits(value))
        : jsonOf(fromJsonb(value), 'plain', context);
    },
  ),
  defineSteps(
    'JSON_PARSE(text) → any',
    'Parses a JSON string. Invalid JSON returns null with a warning.',
    jsonParse,
  ),
  converting(
    'ENCODE_URI_COMPONENT',
    'Percent-encodes a string for use as a URI component.',
    encodeURIComponent,
  ),
  defineSteps('TO_BASE64(text) → string', 'The UTF-8 bytes in base64.', ([text], context) =>
    encoded(toText(text!), toBase64, context),
  ),
  defineSteps('TO_HEX(text) → string', 'The UTF-8 bytes in hexadecimal.', ([text], context) =>
    encoded(toText(text!), toFlatHex, context),
  ),
  checksumFunction('MD5', 'The MD5 checksum in hexadecimal.', () => md5.create(), toHex),
  checksumFunction('SHA1', 'The SHA-1 checksum in hexadecimal.', () => sha1.create(), toHex),
  checksumFunction('SHA256', 'The SHA-256 checksum in hexadecimal.', () => sha256.create(), toHex),
  checksumFunction('SHA512', 'The SHA-512 checksum in hexadecimal.', () => sha512.create(), toHex),
  checksumFunction('CRC32', 'The CRC-32C checksum in hexadecimal.', () => new Crc32(), shortHex),
  checksumFunction('FNV64', 'The 64-bit FNV-1a hash in hexadecimal.', () => new Fnv64(), shortHex),
  defineSteps(
    'HASH(value) → number',
    'A 51-bit hash of any value. Equal values have equal hashes.',
    ([value], context) => hashOf(value!, context),
  ),
  nondeterministic(
    define1('RANDOM_TOKEN(length) → string', 'Random letters and digits.', randomToken),
  ),
  nondeterministic(
    define('UUID() → string', 'A random UUID.', (_values, context) => uuid(context)),
  ),
];
