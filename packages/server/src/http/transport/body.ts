import type { IncomingMessage } from 'node:http';
import type { Account } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';

export interface BodyLimits {
  readonly bytesMax: number;
  /** The lease to which the body is charged as it arrives. */
  readonly memory?: Account | undefined;
}

export interface BodyOptions extends BodyLimits {
  /** Time limit for the whole body. A body that stops arriving runs into the timeout of the socket. */
  readonly receiveMs: number;
  readonly now: () => number;
  /** Called before the first byte is read, to send "100 Continue" to a client that waits for it. */
  readonly begin: () => void;
}

/** Whether the client waits for "100 Continue" before it sends the body. */
export function expectsContinue(request: IncomingMessage): boolean {
  return request.headers.expect?.toLowerCase() === '100-continue';
}

/** The request whose body is being received, by socket. */
const receiving = new WeakMap<object, IncomingMessage>();

/** Returns the side that holds up an incomplete body. That is the server while it has not taken all that has arrived. */
export function bodyAwaits(socket: object): 'client' | 'server' | undefined {
  const request = receiving.get(socket);
  if (request?.complete !== false) return undefined;
  return request.readableLength > 0 ? 'server' : 'client';
}

/**
 * A body that is too large is read and discarded up to this multiple of the limit, which keeps the
 * connection usable.
 */
const drainFactor = 4;

/**
 * Reads the whole body.
 *
 * @throws BODY_TOO_LARGE if the body exceeds the limit. The rest is drained first, up to four times the
 * limit, so that the client can read the response and reuse the connection.
 * @throws REQUEST_TIMEOUT if the body is still arriving after `receiveMs`. The rest is discarded for as
 * long again, so that the client can read the response, and then the connection is closed.
 */
export function readBody(request: IncomingMessage, options: BodyOptions): Promise<Uint8Array> {
  return new Promise((resolve, reject) => {
    const { bytesMax } = options;
    const chunks: Buffer[] = [];
    let bytes = 0;
    const lastMs = options.now() + options.receiveMs;
    receiving.set(request.socket, request);
    const length = Number(request.headers['content-length'] ?? 0);
    let refusal = length > bytesMax ? tooLarge(bytesMax) : undefined;
    if (refusal !== undefined && expectsContinue(request)) return reject(refusal);
    // A request that was already destroyed emits no more events.
    if (request.destroyed) return reject(cutOff());
    options.begin();
    const onData = (chunk: Buffer): void => {
      bytes += chunk.length;
      try {
        if (refusal === undefined) chunks.push(admitChunk(chunk, bytes, options));
      } catch (error) {
        refusal = error as Error;
        chunks.length = 0;
        options.memory?.add(-options.memory.used);
      }
      if (bytes > drainFactor * bytesMax) finish();
      else if (options.now() > lastMs && !request.complete && bytes !== length) {
        refusal ??= tooSlow(bytes, options.receiveMs);
        chunks.length = 0;
        finish();
        const { socket } = request;
        request.on('data', () => {
          if (options.now() > lastMs + options.receiveMs) socket.destroy();
        });
      }
    };
    const finish = (): void => {
      request.off('data', onData).off('end', finish).off('close', onClose);
      if (refusal !== undefined) reject(refusal);
      else resolve(chunks.length === 1 ? chunks[0]! : Buffer.concat(chunks, bytes));
    };
    const onClose = (): void => reject(cutOff());
    request.on('data', onData).on('end', finish).on('close', onClose);
  });
}

/**
 * Streams the body, for routes without a size limit. Backpressure slows the sender down to the reader's
 * pace. If the reader stops early, the rest is discarded, so that the connection can serve another request.
 */
export async function* streamBody(request: IncomingMessage): AsyncIterableIterator<Uint8Array> {
  receiving.set(request.socket, request);
  try {
    for await (const chunk of request.iterator({ destroyOnReturn: false })) yield chunk as Buffer;
  } catch (error) {
    throw cutOff(error);
  } finally {
    request.resume();
  }
}

function tooSlow(bytes: number, receiveMs: number): Error {
  return themisError('REQUEST_TIMEOUT', {
    message: `only ${bytes} bytes of the body arrived within ${receiveMs} ms; send a smaller body, or raise limits.receiveTimeoutMs`,
  });
}

function cutOff(cause?: unknown): Error {
  return themisError('BAD_REQUEST', {
    message: 'the connection was closed before the end of the body',
    cause,
  });
}

/**
 * Checks one chunk of a body against the size limit and charges it to the memory lease. `bytes` is the
 * size of the body so far, including this chunk.
 *
 * @throws BODY_TOO_LARGE, TOO_MANY_REQUESTS
 */
export function admitChunk<Chunk extends Uint8Array>(
  chunk: Chunk,
  bytes: number,
  { bytesMax, memory }: BodyLimits,
): Chunk {
  if (bytes > bytesMax) throw tooLarge(bytesMax);
  memory?.charge(chunk.length + chunkBytes);
  return chunk;
}

/** The heap overhead of one chunk. It becomes significant if a client sends its body one byte at a time. */
const chunkBytes = 256;

/**
 * The body size limit for routes that need no login or take no body. It is large enough for the longest
 * password in escaped form.
 */
export const smallBodyBytesMax: number = 16 * 1024;

function tooLarge(bytesMax: number): Error {
  const source =
    bytesMax === smallBodyBytesMax ? 'the limit of this route' : 'setting limits.bodyBytesMax';
  return themisError('BODY_TOO_LARGE', {
    message: `the body is larger than ${bytesMax} bytes (${source})`,
    details: { limit: 'body', max: bytesMax },
  });
}
