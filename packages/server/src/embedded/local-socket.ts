import { setImmediate } from 'node:timers';
import { FrameReader, MessageWriter } from '@themisdb/pgwire';
import { PipeEnd } from '../sharing/pipe.ts';
import type { Lifetime } from './lifetime.ts';

/** The part of `net.Socket` that node-postgres uses. */
export class LocalSocket extends PipeEnd {
  readonly #accept: (socket: LocalSocket) => void;
  readonly #lifetime: Lifetime;
  #isHolding = false;
  #isAwaiting = false;
  #isDetached = false;
  #held: (() => void)[] | undefined;
  /** Whether the current batch of messages has had its error. */
  #hasFailed = false;

  /** @param accept Serves `peer`. Its error refuses the connection. */
  constructor(accept: (socket: LocalSocket) => void, lifetime: Lifetime) {
    super({ allowHalfOpen: false });
    this.#accept = accept;
    this.#lifetime = lifetime;
    this.once('close', () => this.unref());
  }

  connect(): this {
    this.makePeer();
    setImmediate(() => {
      if (this.destroyed) return;
      try {
        this.#accept(this);
      } catch (error) {
        return void this.destroy(error as Error);
      }
      this.emit('connect');
    });
    return this.ref();
  }

  /** Keeps further messages from a database that is closing. `detach` answers them. */
  holdInput(): void {
    this.#held ??= [];
  }

  /**
   * Takes the place of a database that is closing, and refuses every statement. If the connection ended instead,
   * node-postgres would emit an `error` event, which ends a process that does not listen for it.
   */
  async detach(): Promise<void> {
    const peer = this.peer!;
    // The last response may still be under way.
    do await new Promise((resolve) => setImmediate(resolve));
    while (peer.writableLength > 0 && !peer.destroyed && !this.destroyed && !this.isPaused());
    this.peer = peer.peer = undefined;
    this.#isDetached = true;
    peer.destroy();
    this.unref();
    if (this.writableFinished) this.push(null);
    else if (this.#isAwaiting) this.#refuse('S');
    this.once('finish', () => this.push(null));
    for (const deliver of this.#held ?? []) deliver();
  }

  override push(bytes: Buffer | null): boolean {
    // The server writes only whole messages.
    for (let at = 0; at + 5 <= (bytes?.length ?? 0); at += 1 + bytes!.readUInt32BE(at + 1)) {
      const type = String.fromCharCode(bytes![at]!);
      if (type === 'E') this.#hasFailed = true;
      else if (type === 'Z') this.#isAwaiting = this.#hasFailed = false;
    }
    return super.push(bytes);
  }

  protected override deliver(bytes: Buffer, done: () => void): void {
    if (!this.#isDetached) {
      if (this.#held !== undefined) return void this.#held.push(() => this.deliver(bytes, done));
      this.#isAwaiting = bytes.toString('latin1', 0, 1) !== 'X';
      return super.deliver(bytes, done);
    }
    // Only the startup message has no type.
    if (bytes[0] === 0) this.#refuse('H');
    else {
      const reader = new FrameReader();
      reader.bytesMax = Infinity;
      reader.push(bytes);
      for (let frame; (frame = reader.next()) !== undefined;) this.#refuse(frame.type);
    }
    done();
  }

  /** A client waits for a response after Query, Sync and Flush (H). */
  #refuse(type: string): void {
    if (!'QSH'.includes(type)) return;
    const out = new MessageWriter();
    if (!this.#hasFailed)
      out.report('ERROR', { sqlstate: '57P01', message: 'the database is closed' });
    if (type !== 'H') out.readyForQuery('I');
    this.push(Buffer.from(out.take()));
  }

  ref(): this {
    if (this.#isHolding || this.#isDetached || this.destroyed) return this;
    this.#isHolding = true;
    this.#lifetime.hold();
    return this;
  }

  unref(): this {
    if (this.#isHolding) this.#lifetime.release();
    this.#isHolding = false;
    return this;
  }

  setNoDelay(): this {
    return this;
  }

  setKeepAlive(): this {
    return this;
  }
}
