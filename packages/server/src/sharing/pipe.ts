import { Duplex } from 'node:stream';
import { setImmediate } from 'node:timers';

/** One end of a connection within the process. Data arrives in a later turn of the event loop, as over a network. */
export class PipeEnd extends Duplex {
  peer: PipeEnd | undefined;
  /** Completes the peer's write, once the reader wants more. */
  #resumePeer: (() => void) | undefined;

  /** Creates the other end. */
  makePeer(): PipeEnd {
    this.peer = new PipeEnd();
    this.peer.peer = this;
    return this.peer;
  }

  override _read(): void {
    const resume = this.#resumePeer;
    this.#resumePeer = undefined;
    resume?.();
  }

  override _writev(chunks: { chunk: Buffer }[], done: () => void): void {
    const bytes = Buffer.concat(chunks.map(({ chunk }) => chunk));
    setImmediate(() => this.deliver(bytes, done));
  }

  protected deliver(bytes: Buffer, done: () => void): void {
    const { peer } = this;
    if (peer === undefined || peer.destroyed || bytes.length === 0 || peer.push(bytes)) done();
    else peer.#resumePeer = done;
  }

  override _final(done: () => void): void {
    this.peer?.push(null);
    done();
  }

  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    this._read();
    if (!this.writableFinished) setImmediate(() => this.peer?.destroy());
    done(error);
  }
}
