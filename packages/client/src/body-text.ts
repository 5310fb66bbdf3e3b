import { themisError } from '@themisdb/protocol';
import { stringifyJson } from './json.ts';

/**
 * The JSON text of a request. What JSON.stringify would change silently is refused, with its place: NaN and
 * infinities (NUMBER_OUT_OF_RANGE), bytes, maps, sets, promises, invalid dates and cycles (INVALID_FIELD).
 */
export function bodyText(value: unknown): string {
  let text: string;
  try {
    text = stringifyJson(value);
  } catch (error) {
    refuseLost(value, '', []);
    throw error;
  }
  if (traces.some((trace) => text.includes(trace))) refuseLost(value, '', []);
  return text;
}

/** Far more than a server takes by default, and less than the stack holds. */
const depthMax = 1000;

/** What such values leave in the text; nearly all texts have none of it and need no second look. */
const traces = ['null', '{}', '{"0":', '"Buffer"'];

function refuseLost(value: unknown, path: string, parents: object[]): void {
  if (typeof value === 'number' && !Number.isFinite(value)) {
    const message = `the number ${value}${placeOf(path)} has no form in JSON; use null`;
    throw themisError('NUMBER_OUT_OF_RANGE', { message });
  }
  if (typeof value !== 'object' || value === null) return;
  const way = replacementOf(value);
  if (way !== undefined) {
    const type = value.constructor.name;
    const message = `a value of type ${type}${placeOf(path)} has no form in JSON; send ${way}`;
    throw themisError('INVALID_FIELD', { message });
  }
  refuseEndless(value, path, parents);
  const written: unknown =
    'toJSON' in value && typeof value.toJSON === 'function' ? value.toJSON() : value;
  parents.push(value);
  if (written !== value) refuseLost(written, path, parents);
  else if (Array.isArray(value))
    value.forEach((item, i) => refuseLost(item, `${path}[${i}]`, parents));
  else
    for (const [name, item] of Object.entries(value)) refuseLost(item, `${path}.${name}`, parents);
  parents.pop();
}

function refuseEndless(value: object, path: string, parents: readonly object[]): void {
  if (parents.includes(value)) {
    const message = `the value${placeOf(path)} contains itself; send a key in place of the reference`;
    throw themisError('INVALID_FIELD', { message });
  }
  if (parents.length >= depthMax) {
    const message = `a value is nested more than ${depthMax} deep; send its parts as a list`;
    throw themisError('INVALID_FIELD', { message });
  }
}

/** What to send in place of an object that JSON would lose. */
function replacementOf(value: object): string | undefined {
  if (value instanceof Float32Array || value instanceof Float64Array) return 'Array.from() of it';
  if (ArrayBuffer.isView(value) || value instanceof ArrayBuffer) return 'text, such as base64';
  if (value instanceof Map || value instanceof Set) return 'an object or an array';
  if (value instanceof Promise) return 'its result, with await';
  return value instanceof Date && Number.isNaN(value.getTime()) ? 'a valid date' : undefined;
}

function placeOf(path: string): string {
  return path === '' ? '' : ` at "${path.replace(/^\./, '')}"`;
}
