import {
  assert,
  type ConnectionHandlers,
  type NetworkConnection,
  type ProvenNode,
  type ThemisError,
} from '@themisdb/base';
import { themisError } from '@themisdb/protocol';

/** The members of a `net.Socket` or `tls.TLSSocket` that a channel needs. */
export interface ChannelSocket {
  readonly remoteAddress?: string | undefined;
  readonly remotePort?: number | undefined;
  readonly writable: boolean;
  readonly writableLength: number;
  readonly closed: boolean;
  on(event: 'data', listener: (bytes: Uint8Array) => void): unknown;
  on(event: 'drain' | 'close', listener: () => void): unknown;
  on(event: 'error', listener: (error: Error) => void): unknown;
  write(bytes: Uint8Array): boolean;
  pause(): unknown;
  resume(): unknown;
  end(): unknown;
  destroy(): unknown;
}

/** Uses a socket, with or without TLS, as a byte stream. It must not have been read from yet. */
export class SocketConnection implements NetworkConnection {
  readonly remoteAddress: string;
  readonly provenNode: ProvenNode | undefined;
  readonly #socket: ChannelSocket;
  #error: Error | undefined;
  #isStarted = false;
  #isOurEnd = false;

  constructor(socket: ChannelSocket, provenNode?: ProvenNode) {
    this.#socket = socket;
    this.provenNode = provenNode;
    const { remoteAddress = 'unknown', remotePort = 0 } = socket;
    this.remoteAddress = `${remoteAddress.includes(':') ? `[${remoteAddress}]` : remoteAddress}:${remotePort}`;
    // An error event without a listener would end the process.
    socket.on('error', (error) => (this.#error = error));
  }

  get bufferedBytes(): number {
    return this.#socket.writableLength;
  }

  start(handlers: ConnectionHandlers): void {
    assert(!this.#isStarted, 'a connection is started once');
    this.#isStarted = true;
    const socket = this.#socket;
    if (socket.closed) return queueMicrotask(() => handlers.close(this.#closeError()));
    socket.on('drain', () => handlers.drain?.());
    socket.on('close', () => handlers.close(this.#closeError()));
    socket.on('data', (bytes) => handlers.data(bytes));
    socket.resume();
  }

  write(bytes: Uint8Array): boolean {
    if (!this.#socket.writable) return false;
    return this.#socket.write(bytes);
  }

  pause(): void {
    this.#socket.pause();
  }

  resume(): void {
    this.#socket.resume();
  }

  end(): void {
    this.#isOurEnd = true;
    this.#socket.end();
  }

  destroy(): void {
    this.#isOurEnd = true;
    this.#socket.destroy();
  }

  #closeError(): ThemisError | undefined {
    if (this.#error === undefined || this.#isOurEnd) return undefined;
    return socketFailure(this.remoteAddress, this.#error);
  }
}

/** CONNECTION_FAILED for an error of a socket. */
export function socketFailure(address: string, error: Error): ThemisError {
  const why = (error as { code?: string }).code ?? error.message;
  return themisError('CONNECTION_FAILED', {
    message: `${address}: ${why}`,
    details: { address },
    cause: error,
  });
}
