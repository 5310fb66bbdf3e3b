import { toHex } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';
import { stringifyJson } from './json.ts';

/**
 * Serializes a request body, rejecting values that `JSON.stringify` would silently alter. Bytes become
 * hexadecimal digits, as in a `bytes` column.
 *
 * @throws NUMBER_OUT_OF_RANGE for NaN and infinities.
 * @throws INVALID_FIELD for typed arrays, maps, sets, promises, invalid dates and cycles.
 */
export function bodyText(value: unknown): string {
  let text: string;
  try {
    text = stringifyJson(value);
  } catch (error) {
    rejectLossy(value, '', []);
    throw error;
  }
  if (!lossMarkers.some((marker) => text.includes(marker))) return text;
  return rejectLossy(value, '', []) ? stringifyJson(withHex(value)) : text;
}

function isBytes(value: object): value is Uint8Array | ArrayBuffer {
  return value instanceof Uint8Array || value instanceof ArrayBuffer;
}

function withHex(value: unknown): unknown {
  if (typeof value !== 'object' || value === null) return value;
  if (isBytes(value)) return toHex(new Uint8Array(value));
  const written = writtenFormOf(value);
  if (written !== value) return withHex(written);
  if (Array.isArray(value)) return value.map(withHex);
  return Object.fromEntries(Object.entries(value).map(([name, item]) => [name, withHex(item)]));
}

function writtenFormOf(value: object): unknown {
  return 'toJSON' in value && typeof value.toJSON === 'function' ? value.toJSON() : value;
}

/**
 * The maximum nesting depth of a value. It is well above the server's default limit, but low enough to avoid
 * a stack overflow.
 */
const depthMax = 1000;

/**
 * `JSON.stringify` silently alters some values: for example, NaN becomes `null` and a Map becomes `{}`. Each
 * such value leaves one of these substrings in the output. If the output contains none of them, the slow
 * check of every value can be skipped.
 */
const lossMarkers = ['null', '{}', '{"0":', '"Buffer"'];

/** Throws if JSON cannot represent the value faithfully. Returns whether the value contains binary data. */
function rejectLossy(value: unknown, path: string, parents: object[]): boolean {
  if (typeof value === 'number' && !Number.isFinite(value)) {
    const message = `the number ${value}${locationOf(path)} cannot be represented in JSON; use null`;
    throw themisError('NUMBER_OUT_OF_RANGE', { message });
  }
  if (typeof value !== 'object' || value === null) return false;
  if (isBytes(value)) return true;
  const hint = replacementOf(value);
  if (hint !== undefined) {
    const type = value.constructor.name;
    const message = `a value of type ${type}${locationOf(path)} cannot be represented in JSON; send ${hint}`;
    throw themisError('INVALID_FIELD', { message });
  }
  rejectCyclic(value, path, parents);
  const written = writtenFormOf(value);
  parents.push(value);
  const found =
    written !== value
      ? [rejectLossy(written, path, parents)]
      : Array.isArray(value)
        ? value.map((item, i) => rejectLossy(item, `${path}[${i}]`, parents))
        : Object.entries(value).map(([name, item]) =>
            rejectLossy(item, `${path}.${name}`, parents),
          );
  parents.pop();
  return found.includes(true);
}

function rejectCyclic(value: object, path: string, parents: readonly object[]): void {
  if (parents.includes(value)) {
    const message = `the value${locationOf(path)} contains itself; send a key instead of the reference`;
    throw themisError('INVALID_FIELD', { message });
  }
  if (parents.length >= depthMax) {
    const message = `a value is nested more than ${depthMax} deep; send its parts as a list`;
    throw themisError('INVALID_FIELD', { message });
  }
}

/** Suggests a replacement for an object that JSON cannot represent. */
function replacementOf(value: object): string | undefined {
  if (value instanceof Float32Array || value instanceof Float64Array) return 'Array.from() of it';
  if (ArrayBuffer.isView(value)) return 'a Uint8Array';
  if (value instanceof Map || value instanceof Set) return 'an object or an array';
  if (value instanceof Promise) return 'its result, with await';
  return value instanceof Date && Number.isNaN(value.getTime()) ? 'a valid date' : undefined;
}

function locationOf(path: string): string {
  return path === '' ? '' : ` at "${path.replace(/^\./, '')}"`;
}
