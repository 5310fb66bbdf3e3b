import type { IncomingHttpHeaders } from 'node:http';
import type { Principal } from '@themisdb/database';
import { themisError } from '@themisdb/protocol';

/** The head of a request that is forwarded to another node. */
export interface RequestHead {
  readonly method: string;
  readonly url: string;
  readonly headers: IncomingHttpHeaders;
  /** The sender of the request. Undefined if the receiving node still has to authenticate it. */
  readonly principal: Principal | undefined;
  /** Network address of the client. */
  readonly address: string;
}

export interface ResponseHead {
  /** For a router, which cannot check credentials itself. */
  readonly hasLoggedIn?: true | undefined;
  readonly status: number;
  /** Header names and values, alternating. */
  readonly head: readonly string[];
  /** Whether the body is a stream of unknown length. */
  readonly isStream?: boolean;
}

/**
 * Encodes a head as `[length u32][JSON][first bytes of the body]`, so that a small message fits in one
 * frame.
 */
export function encodeHead(head: RequestHead | ResponseHead, body: Uint8Array): Uint8Array {
  const json = Buffer.from(JSON.stringify(head));
  const out = Buffer.allocUnsafe(4 + json.length + body.length);
  out.writeUInt32LE(json.length);
  out.set(json, 4);
  out.set(body, 4 + json.length);
  return out;
}

export function decodeHead<Head extends RequestHead | ResponseHead>(
  bytes: Uint8Array,
): { readonly head: Head; readonly body: Uint8Array } {
  const view = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  const end = view.length < 4 ? Infinity : 4 + view.readUInt32LE();
  if (end > view.length) {
    throw themisError('PROTOCOL_ERROR', { message: 'a forwarded message is truncated' });
  }
  const head = JSON.parse(view.toString('utf8', 4, end)) as Head;
  return { head, body: view.subarray(end) };
}

/** Bodies up to this size are sent together with the head. */
export const inlineBytesMax: number = 64 * 1024;
const chunkBytes: number = 256 * 1024;

export const noBytes: Uint8Array = new Uint8Array(0);

/** Splits a body into the part sent with the head and the chunks after it. */
export function splitBody(body: Uint8Array): {
  readonly inline: Uint8Array;
  readonly chunks: AsyncIterable<Uint8Array>;
} {
  return body.length <= inlineBytesMax
    ? { inline: body, chunks: chunksOf(noBytes) }
    : { inline: noBytes, chunks: chunksOf(body) };
}

// eslint-disable-next-line typescript/require-await
async function* chunksOf(body: Uint8Array): AsyncGenerator<Uint8Array> {
  for (let at = 0; at < body.length; at += chunkBytes) yield body.subarray(at, at + chunkBytes);
}
