import { decodeResponse, encodeRequest, socketPath } from '@themisdb/protocol';
import type { TransportRequest } from './transport.ts';

const openMsMax = 5_000;

/**
 * Like `fetch`, but on a WebSocket, which does not count against a browser's six connections to a server. Resolves with
 * undefined if the request was not sent, for example because a proxy does not pass WebSockets.
 */
export function fetchOverSocket({
  method,
  origin,
  path,
  headers,
  body = '',
  signal,
}: TransportRequest): Promise<Response | undefined> {
  const message =
    typeof body === 'string'
      ? encodeRequest({ method, path, headers, body: new TextEncoder().encode(body) })
      : undefined;
  if (message === undefined || signal?.aborted === true) return Promise.resolve(undefined);
  return new Promise((resolve, reject) => {
    const socket = new WebSocket(origin.replace(/^http/, 'ws') + socketPath);
    let pieces: ReadableStreamDefaultController<Uint8Array> | undefined;
    let isSent = false;
    const listening = new AbortController();
    const close = (): void => {
      clearTimeout(timer);
      listening.abort();
      socket.close();
    };
    const fail = (): void => {
      close();
      const error = new Error('the WebSocket was closed');
      if (pieces !== undefined) pieces.error(error);
      else if (isSent) reject(error);
      else resolve(undefined);
    };
    const on = <Name extends keyof WebSocketEventMap>(
      name: Name,
      listener: (event: WebSocketEventMap[Name]) => void,
    ): void => socket.addEventListener(name, listener, { signal: listening.signal });
    const timer = setTimeout(fail, openMsMax);
    signal?.addEventListener('abort', fail, { signal: listening.signal });
    socket.binaryType = 'arraybuffer';
    on('error', fail);
    on('open', () => {
      clearTimeout(timer);
      isSent = true;
      socket.send(message as Uint8Array<ArrayBuffer>);
    });
    on('message', ({ data }) => {
      const bytes = new Uint8Array(data as ArrayBuffer);
      if (pieces !== undefined) return pieces.enqueue(bytes);
      const head = decodeResponse(bytes);
      const stream = new ReadableStream<Uint8Array>({
        start: (controller) => void (pieces = controller),
        cancel: close,
      });
      resolve(new Response(stream, { status: head.status, headers: head.headers }));
    });
    on('close', ({ code }) => {
      if (code !== 1000 || pieces === undefined) return fail();
      close();
      pieces.close();
    });
  });
}
