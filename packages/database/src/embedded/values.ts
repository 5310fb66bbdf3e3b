import {
  fromDouble,
  fromInteger,
  isInt64,
  makeObject,
  toHex,
  type Value,
  type ValueObject,
} from '@themisdb/base';
import { jsonLimits, themisError } from '@themisdb/protocol';

/**
 * Converts a JavaScript value to an engine value. All JSON types are accepted. Attributes that are
 * `undefined` are omitted, Dates become ISO 8601 text, bytes become hexadecimal digits, and `toJSON` is
 * respected. A bigint may have up to 64 bits, and becomes a number if it is a safe integer.
 *
 * @throws INVALID_FIELD, with the path, for any other value, such as a function, a symbol or NaN.
 */
export function toValue(input: unknown, path = 'value', depth = 1): Value {
  switch (typeof input) {
    case 'string':
      if ((input as WellFormedText).isWellFormed?.() === false) {
        throw invalid(path, 'is a string with a lone surrogate');
      }
      return input;
    case 'boolean':
      return input;
    case 'number':
      if (Number.isFinite(input)) return fromDouble(input);
      throw invalid(path, 'is not a finite number');
    case 'bigint':
      if (isInt64(input)) return fromInteger(input);
      throw themisError('NUMBER_OUT_OF_RANGE', {
        message: `${path} is ${shortened(input)}, an integer beyond 64 bits; store it as a string`,
        details: { path },
      });
    case 'object':
      if (input === null) return null;
      if (depth > jsonLimits.depthMax) {
        throw themisError('LIMIT_EXCEEDED', {
          message: `values may be nested ${jsonLimits.depthMax} deep`,
          details: { limit: 'depth', max: jsonLimits.depthMax },
        });
      }
      return fromObject(input, path, depth);
    default:
      throw invalid(path, input === undefined ? 'is undefined' : `is a ${typeof input}`);
  }
}

/** Like `toValue`, for a document: the value must be an object. */
export function toDocument(input: unknown): ValueObject {
  const value = toValue(input, 'document');
  if (typeof value === 'object' && value !== null && !Array.isArray(value)) {
    return value as ValueObject;
  }
  throw invalid('document', 'is not an object');
}

export function toParams(
  input: Readonly<Record<string, unknown>> | undefined,
): Record<string, Value> | undefined {
  if (input === undefined) return undefined;
  const out = makeObject();
  // As in JSON, a parameter that is undefined is missing. Taking it for null would select other documents.
  for (const name of Object.keys(input))
    if (input[name] !== undefined) out[name] = toValue(input[name], name);
  return out;
}

type WellFormedText = string & { isWellFormed?(): boolean };

function fromObject(input: object, path: string, depth: number): Value {
  if (input instanceof Uint8Array) return toHex(input);
  if (Array.isArray(input)) {
    // A vector has hundreds of numbers, whose paths are not worth building.
    return Array.from(input, (item: unknown, i) =>
      typeof item === 'number' && Number.isFinite(item)
        ? fromDouble(item)
        : toValue(item ?? null, `${path}[${i}]`, depth + 1),
    );
  }
  if (typeof (input as { toJSON?: unknown }).toJSON === 'function') {
    return toValue((input as { toJSON(): unknown }).toJSON(), path, depth + 1);
  }
  const prototype: unknown = Object.getPrototypeOf(input);
  const isPlain =
    prototype === null || prototype === Object.prototype || isBare(prototype as object);
  if (!isPlain) throw invalid(path, 'is an object of a class');
  const out = makeObject();
  for (const name of Object.keys(input)) {
    const value = (input as Record<string, unknown>)[name];
    if (value !== undefined) out[name] = toValue(value, `${path}.${name}`, depth + 1);
  }
  return out;
}

/**
 * Whether this is the prototype of engine objects, which has no members and no prototype of its own.
 */
function isBare(prototype: object): boolean {
  return Object.getPrototypeOf(prototype) === null && Object.keys(prototype).length === 0;
}

function shortened(value: bigint): string {
  const text = String(value);
  return text.length > 60 ? `${text.slice(0, 60)}…` : text;
}

function invalid(path: string, what: string): Error {
  return themisError('INVALID_FIELD', {
    message: `${path} ${what}; allowed: null, booleans, finite numbers, integers of 64 bits as bigint, well-formed strings, arrays and plain objects of these`,
    details: { path },
  });
}
