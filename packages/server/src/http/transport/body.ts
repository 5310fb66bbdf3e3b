import type { IncomingMessage } from 'node:http';
import { themisError } from '@themisdb/protocol';

export interface BodyOptions {
  readonly bytesMax: number;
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

/** Whether the client has yet to send the rest of a body. */
export function isReceiving(socket: object): boolean {
  return receiving.get(socket)?.complete === false;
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
 */
export function readBody(request: IncomingMessage, options: BodyOptions): Promise<Uint8Array> {
  return new Promise((resolve, reject) => {
    const chunks: Buffer[] = [];
    let bytes = 0;
    const lastMs = options.now() + options.receiveMs;
    receiving.set(request.socket, request);
    let isTooLarge = Number(request.headers['content-length'] ?? 0) > options.bytesMax;
    if (isTooLarge && expectsContinue(request)) return reject(tooLarge(options.bytesMax));
    // A request that was already destroyed emits no more events.
    if (request.destroyed) return reject(cutOff());
    options.begin();
    const onData = (chunk: Buffer): void => {
      bytes += chunk.length;
      if (bytes > options.bytesMax) {
        isTooLarge = true;
        chunks.length = 0;
        if (bytes > drainFactor * options.bytesMax) finish();
      } else if (!isTooLarge) chunks.push(chunk);
      if (options.now() > lastMs && !request.complete) request.socket.destroy();
    };
    const finish = (): void => {
      request.off('data', onData).off('end', finish).off('close', onClose);
      if (isTooLarge) reject(tooLarge(options.bytesMax));
      else resolve(chunks.length === 1 ? chunks[0]! : Buffer.concat(chunks, bytes));
    };
    const onClose = (): void => reject(cutOff());
    request.on('data', onData).on('end', finish).on('close', onClose);
  });
}

/**
 * Streams the body, for routes without a size limit. Backpressure slows the sender down to the reader's
 * pace.
 */
export async function* streamBody(request: IncomingMessage): AsyncIterableIterator<Uint8Array> {
  receiving.set(request.socket, request);
  try {
    for await (const chunk of request) yield chunk as Buffer;
  } catch (error) {
    throw cutOff(error);
  }
}

function cutOff(cause?: unknown): Error {
  return themisError('BAD_REQUEST', {
    message: 'the connection was closed before the end of the body',
    cause,
  });
}

export function tooLarge(bytesMax: number): Error {
  return themisError('BODY_TOO_LARGE', {
    message: `the body is larger than ${bytesMax} bytes (setting limits.bodyBytesMax)`,
    details: { limit: 'body', max: bytesMax },
  });
}
