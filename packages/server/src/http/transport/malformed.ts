import type { Socket } from 'node:net';
import type { Timers } from '@themisdb/base';
import { problemType } from './media-type.ts';

const lingerMs = 2000;

/** The statuses of errors from Node's HTTP parser and timeouts. Everything else is a bad request. */
const statusOf: Readonly<Record<string, string>> = {
  HPE_HEADER_OVERFLOW: '431 Request Header Fields Too Large',
  HPE_CHUNK_EXTENSIONS_OVERFLOW: '413 Payload Too Large',
  ERR_HTTP_REQUEST_TIMEOUT: '408 Request Timeout',
};

/** Responds to input that is not valid HTTP, and closes the connection. */
export function refuseMalformed(
  error: NodeJS.ErrnoException,
  socket: Socket,
  timers: Pick<Timers, 'after'>,
): void {
  if (error.code === 'ECONNRESET') socket.destroy();
  else refuseConnection(socket, statusOf[error.code ?? ''] ?? '400 Bad Request', timers);
}

/**
 * Sends a status line, optionally with a problem document, and closes the connection. Input is drained for a
 * short time, because closing a socket with unread data resets the connection and the client would lose the
 * response.
 */
export function refuseConnection(
  socket: Socket,
  status: string,
  timers: Pick<Timers, 'after'>,
  problem = '',
): void {
  if (!socket.writable) return void socket.destroy();
  // Removes the parser, which would fail again on every chunk.
  socket.removeAllListeners('data').on('data', () => undefined);
  const timer = timers.after(lingerMs, () => socket.destroy());
  socket.once('close', () => timer.cancel());
  const head =
    problem && `content-type: ${problemType}\r\ncontent-length: ${Buffer.byteLength(problem)}\r\n`;
  socket.end(`HTTP/1.1 ${status}\r\nconnection: close\r\n${head}\r\n${problem}`);
}
