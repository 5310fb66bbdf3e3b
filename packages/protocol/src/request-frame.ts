import { ByteReader, ByteWriter, pooledBytes, ShortBytes } from '@themisdb/base';
import { themisError } from './errors.ts';

// Encodes HTTP requests and responses for the frame protocol between clients and servers. The layout is
// specified in docs/internals/frames.md. Frames use the same routes as HTTP.

/** The protocol name that a client sends in `Upgrade`. */
export const framesProtocol = 'themis-frames';
/** The version in a client's hello. It does not follow the cluster version, because clients are upgraded on their own. */
export const framesVersion = 1;
/** The path of the upgrade request. */
export const framesPath = '/frames';

/** Positions in these lists are part of the wire format: append new names, and never remove one. */
const methods = ['GET', 'POST', 'PUT', 'PATCH', 'DELETE', 'HEAD'] as const;
const headerNames: readonly string[] = [
  'accept',
  'authorization',
  'content-type',
  'idempotency-key',
  'if-match',
  'if-none-match',
  'x-request-id',
  'x-request-timeout',
  'x-themis-consistency',
  'x-themis-leader',
  'x-themis-namespace',
  'x-themis-commit-token',
  'x-themis-transaction',
  'etag',
  'location',
  'retry-after',
  'x-themis-call',
];
const headerNumbers = new Map(headerNames.map((name, index) => [name, index + 1]));

export interface FramedRequest {
  readonly method: string;
  /** Path and query. */
  readonly path: string;
  /** Names are in lower case. */
  readonly headers: Readonly<Record<string, string>>;
  readonly body: Uint8Array;
}

export interface FramedResponse {
  readonly status: number;
  readonly headers: Readonly<Record<string, string>>;
  readonly body: Uint8Array;
}

/** Returns undefined if the request cannot be encoded, for example because a header is not Latin-1. */
export function encodeRequest(request: FramedRequest): Uint8Array | undefined {
  const method = methods.indexOf(request.method as (typeof methods)[number]);
  if (method === -1) return undefined;
  const out = new ByteWriter(pooledBytes(256 + request.body.length));
  out.u8(method);
  if (!writeText(out, request.path)) return undefined;
  const names = Object.keys(request.headers);
  if (names.length > 0xff) return undefined;
  out.u8(names.length);
  for (const name of names) if (!writeHeader(out, name, request.headers[name]!)) return undefined;
  out.raw(request.body);
  return out.subarray();
}

/** @throws PROTOCOL_ERROR if the bytes are malformed. */
export function decodeRequest(bytes: Uint8Array): FramedRequest {
  return decode(bytes, (input) => {
    const method = methods[input.u8()];
    if (method === undefined) throw new ShortBytes();
    const path = readText(input);
    if (!/^\/[\x21-\x7e]*$/.test(path)) throw new ShortBytes();
    return { method, path, headers: readHeaders(input), body: input.raw(input.left) };
  });
}

/** Encodes a response. `head` lists its headers as `[name, value, name, value, …]`. */
export function encodeResponse(
  status: number,
  head: readonly string[],
  body: Uint8Array | string,
): Uint8Array {
  const out = new ByteWriter(pooledBytes(256 + body.length));
  out.u16(status);
  out.u8(head.length / 2);
  for (let i = 0; i < head.length; i += 2) writeHeader(out, head[i]!, head[i + 1]!);
  if (typeof body === 'string') out.text(body);
  else out.raw(body);
  return out.subarray();
}

/** @throws PROTOCOL_ERROR if the bytes are malformed. */
export function decodeResponse(bytes: Uint8Array): FramedResponse {
  return decode(bytes, (input) => {
    const status = input.u8() * 256 + input.u8();
    return { status, headers: readHeaders(input), body: input.raw(input.left) };
  });
}

function decode<T>(bytes: Uint8Array, read: (input: ByteReader) => T): T {
  try {
    return read(new ByteReader(bytes));
  } catch (error) {
    if (!(error instanceof ShortBytes)) throw error;
    throw themisError('PROTOCOL_ERROR', { message: 'the head of a framed message is malformed' });
  }
}

function writeHeader(out: ByteWriter, name: string, value: string): boolean {
  const number = headerNumbers.get(name) ?? 0;
  out.u8(number);
  return (number !== 0 || writeText(out, name)) && writeText(out, value);
}

function readHeaders(input: ByteReader): Record<string, string> {
  const headers: Record<string, string> = {};
  for (let count = input.u8(); count > 0; count--) {
    const number = input.u8();
    const name = number === 0 ? readText(input) : headerNames[number - 1];
    // Reject unknown header numbers: ignoring a header from a newer version could change the meaning of
    // the request.
    if (name === undefined || (number === 0 && !/^[a-z0-9-]+$/.test(name))) throw new ShortBytes();
    const value = readText(input);
    // eslint-disable-next-line no-control-regex
    if (/[\x00-\x08\x0a-\x1f\x7f]/.test(value)) throw new ShortBytes();
    headers[name] = value;
  }
  return headers;
}

/** Writes a text as Latin-1, as in HTTP. Returns false if the text has other characters or is too long. */
function writeText(out: ByteWriter, text: string): boolean {
  const { length } = text;
  if (length > 0xffff) return false;
  out.u16(length);
  out.reserve(length);
  const { bytes } = out;
  for (let i = 0; i < length; i++) {
    const code = text.charCodeAt(i);
    if (code > 0xff) return false;
    bytes[out.length++] = code;
  }
  return true;
}

function readText(input: ByteReader): string {
  return input.latin1(input.u8() * 256 + input.u8());
}

/**
 * A WebSocket at this path carries one request. The client sends it as `encodeRequest` does. The server sends the head
 * of the response as `encodeResponse` does, then the pieces of its body, and then closes with the code 1000.
 */
export const socketPath = '/socket';
