import { Duplex } from 'node:stream';
import type { SimScheduler } from '@themisdb/testing';

export interface SocketListener {
  receive(bytes: Uint8Array): void;
  closed(): void;
}

export interface SimSocketOptions {
  readonly listener: SocketListener;
  readonly clientScheduler: SimScheduler;
  readonly serverScheduler: SimScheduler;
  /** It is constant, so that bytes arrive in order. */
  readonly latencyMs: number;
}

/** The TCP connection of a client to a simulated server. */
export class SimSocket {
  readonly serverEnd: Duplex;
  readonly #options: SimSocketOptions;
  #isClientOpen = true;
  #isServerAlive = true;

  constructor(options: SimSocketOptions) {
    this.#options = options;
    const { listener } = options;
    const closed = (): void => this.#toClient(() => listener.closed());
    this.serverEnd = new Duplex({
      read() {},
      write: (chunk: Uint8Array, _encoding, done) => {
        const bytes = new Uint8Array(chunk);
        this.#toClient(() => listener.receive(bytes));
        done();
      },
    })
      .on('finish', closed)
      .on('close', closed);
  }

  send(bytes: Uint8Array): void {
    this.#toServer(bytes);
  }

  close(): void {
    this.#toServer(null);
    this.#isClientOpen = false;
  }

  /** The server's process has ended, so its code must see no further event. */
  reset(): void {
    this.#toClient(() => this.#options.listener.closed());
    this.#isServerAlive = false;
  }

  #toServer(bytes: Uint8Array | null): void {
    const { serverScheduler, latencyMs } = this.#options;
    if (this.#isClientOpen)
      serverScheduler.at(latencyMs, () => this.#isServerAlive && this.serverEnd.push(bytes));
  }

  #toClient(deliver: () => void): void {
    const { clientScheduler, latencyMs } = this.#options;
    if (this.#isServerAlive) clientScheduler.at(latencyMs, () => this.#isClientOpen && deliver());
  }
}
