// The arguments, results and errors of the embedded API as JSON. Objects and JSON's own scalars stand for themselves, and every
// other value is an array that begins with its kind. (The format of `node:v8` would do, but Bun has another one.)
import { types } from 'node:util';
import { isThemisError, ThemisError, utf8Decode, utf8Encode } from '@themisdb/base';
import { jsonLimits, themisError } from '@themisdb/protocol';

/** It leaves room for the message around a value, so that the database refuses deep values itself. */
const depthMax = jsonLimits.depthMax + 16;

/** The database refuses functions, symbols and objects of classes, and names their path. These take their place on the way there. */
class ObjectOfClass {
  readonly isStandIn = true;
}

const decoders = {
  array: (items: unknown[]) => items.map(fromJson),
  undefined: () => undefined,
  number: (text: string) => Number(text),
  bigint: (hex: string) =>
    hex.startsWith('-') ? -BigInt(`0x${hex.slice(1)}`) : BigInt(`0x${hex}`),
  date: (ms: number | null) => new Date(ms ?? NaN),
  bytes: (base64: string) => new Uint8Array(Buffer.from(base64, 'base64')),
  buffer: (base64: string) => new Uint8Array(Buffer.from(base64, 'base64')).buffer,
  themisError: (fields: unknown) => new ThemisError(fromJson(fields) as ThemisError),
  error: (fields: Error) => Object.assign(new Error(), fields),
  function: () => () => undefined,
  symbol: () => Symbol(),
  object: () => new ObjectOfClass(),
};
type Tagged = [kind: keyof typeof decoders, content?: unknown];

/** @throws LIMIT_EXCEEDED for a value that contains itself. */
export function encode(value: unknown): Uint8Array {
  return utf8Encode(JSON.stringify(toJson(value, 0)));
}

export function decode(bytes: Uint8Array): unknown {
  return fromJson(JSON.parse(utf8Decode(bytes)));
}

/** Whether this is an object of no class, from any realm, or an object of the engine. */
export function isPlain(object: object): boolean {
  const prototype = Object.getPrototypeOf(object) as object | null;
  return prototype === null || Object.getPrototypeOf(prototype) === null;
}

function toJson(value: unknown, depth: number): unknown {
  const type = typeof value;
  if (value === null || type === 'string' || type === 'boolean') return value;
  if (Object.is(value, -0)) return ['number', '-0'] satisfies Tagged;
  if (Number.isFinite(value)) return value;
  if (typeof value === 'number' || typeof value === 'bigint') return [type, value.toString(16)];
  return type === 'object' ? objectToJson(value as object, depth + 1) : ([type] satisfies Tagged);
}

function objectToJson(value: object, depth: number): Tagged | object {
  if (depth > depthMax)
    throw themisError('LIMIT_EXCEEDED', {
      message: `values may be nested ${jsonLimits.depthMax} deep`,
      details: { limit: 'depth', max: jsonLimits.depthMax },
    });
  if (Array.isArray(value)) return ['array', Array.from(value, (item) => toJson(item, depth))];
  if (types.isDate(value)) return ['date', value.getTime()];
  if (types.isUint8Array(value)) return ['bytes', Buffer.from(value).toString('base64')];
  if (types.isArrayBuffer(value)) return ['buffer', Buffer.from(value).toString('base64')];
  if (isThemisError(value)) {
    const { code, kind, message, retryable, retryAfterMs, details, position } = value;
    const fields = { code, kind, message, retryable, retryAfterMs, details, position };
    return ['themisError', toJson(fields, depth)];
  }
  if (value instanceof Error)
    return ['error', { name: value.name, message: value.message, stack: value.stack }];
  if ('toJSON' in value && typeof value.toJSON === 'function')
    return toJson(value.toJSON(), depth) as object;
  if (!isPlain(value)) return ['object'];
  const copy: Record<string, unknown> = { ...value };
  for (const name of Object.keys(copy)) copy[name] = toJson(copy[name], depth);
  return copy;
}

function fromJson(json: unknown): unknown {
  if (typeof json !== 'object' || json === null) return json;
  if (Array.isArray(json)) {
    const [kind, content] = json as Tagged;
    return decoders[kind](content as never);
  }
  const object = json as Record<string, unknown>;
  for (const name of Object.keys(object)) object[name] = fromJson(object[name]);
  return object;
}
