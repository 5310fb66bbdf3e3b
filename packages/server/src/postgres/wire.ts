import type { Duplex } from 'node:stream';
import {
  BugBoundary,
  throwIfAborted,
  type Abortable,
  type BoundaryEnv,
  type TimerHandle,
  type Account,
} from '@themisdb/base';
import { FrameReader, MessageWriter, type Frame } from '@themisdb/pgwire';
import { toSqlError } from '@themisdb/sql';
import type { RoundMember, Rounds } from './rounds.ts';

/** Reading pauses while this many bytes wait to be processed. Longer messages are charged to the user. */
const readAheadBytes = 65_536;
/** Output is sent before the client asks for it once this many bytes have accumulated. */
export const flushBytes = 32_768;
/** The time for which a closing connection waits for the client to take the last messages. */
const lingerMs = 1_000;
/** The intervals at which a connection whose input has backed up is tested. */
const probeMs = { pipeline: 1_000, copy: 10_000 };

/** The messages on a socket, with backpressure in both directions. */
export class Wire {
  readonly reader: FrameReader = new FrameReader();
  readonly out: MessageWriter = new MessageWriter();
  /** Called when the client has gone. Messages that it has left get a moment to be processed first. */
  onGone: () => void = () => undefined;
  /** How to test whether the client is still there. Undefined until it has logged in. */
  probe: keyof typeof probeMs | undefined;
  /** Set whenever bytes arrive. */
  hasNewInput = false;
  /** Pays for long messages. */
  memory: Account | undefined;
  /** Awaited before a long message is received. Its result is called when the next message is awaited. */
  takeTurn: ((bytes: number) => Promise<() => void>) | undefined;
  /** After a bug in a callback, it closes the connection. */
  readonly boundary: BugBoundary;
  #endTurn: (() => void) | undefined;
  readonly #onData: (chunk: Uint8Array) => void;
  readonly #socket: Duplex;
  readonly #stallMs: number;
  readonly #rounds: Rounds | undefined;
  readonly #member: RoundMember;
  /** Whether a flush has been left to the end of the round. */
  #isFlushDue = false;
  #wake: (() => void) | undefined;
  #probeTimer: TimerHandle | undefined;
  #isAwaiting = false;
  #hasEnded = false;
  #isClosed = false;

  /**
   * @param stallMs How long the client may pause in the middle of a message, or leave a response unread.
   * @param rounds Without it, input is always processed as it arrives.
   */
  constructor(socket: Duplex, env: BoundaryEnv, stallMs: number, rounds?: Rounds) {
    this.#socket = socket;
    this.boundary = new BugBoundary(env, (error) => {
      this.close(error);
      this.onGone();
    });
    this.#onData = this.boundary.guard(this.#receive);
    const onEnd = this.boundary.guard(this.#end);
    this.#stallMs = stallMs;
    this.#rounds = rounds;
    this.#member = {
      serve: this.boundary.guard(this.#resume),
      send: this.boundary.guard(() => {
        if (this.#isFlushDue) this.send();
      }),
    };
    socket
      .on('data', this.#onData)
      .on('end', onEnd)
      .on('close', onEnd)
      .on('drain', this.#resume)
      .on('error', () => undefined);
    socket.resume();
  }

  readonly #receive = (chunk: Uint8Array): void => {
    if (this.#isClosed) return;
    this.reader.push(chunk);
    this.hasNewInput = true;
    if (this.reader.buffered > readAheadBytes) {
      this.#socket.pause();
      this.#scheduleProbe();
    }
    if (this.#rounds === undefined) this.#resume();
    else this.#rounds.add(this.#member);
  };

  /**
   * The end of a connection is queued behind its unread input, so only a write reveals that the client has gone. The
   * protocol allows both of these messages at any time, but not every driver accepts a parameter status during COPY.
   */
  #scheduleProbe(): void {
    this.#probeTimer?.cancel();
    this.#probeTimer = this.boundary.after(probeMs[this.probe ?? 'pipeline'], () => {
      if (this.isClosed || this.probe === undefined || !this.#socket.isPaused()) return;
      if (this.probe === 'pipeline') this.out.parameterStatus('server_encoding', 'UTF8');
      else
        this.out.report('NOTICE', {
          sqlstate: '00000',
          message: 'COPY is not ready for more data yet',
        });
      this.#socket.write(this.out.take());
      this.#scheduleProbe();
    });
  }

  readonly #end = (): void => {
    // Input that still waits for its round has arrived before the end.
    if (this.reader.buffered > 0) this.#resume();
    this.#hasEnded = true;
    if (this.reader.buffered === 0 || this.#socket.destroyed) this.onGone();
    else {
      const timer = this.boundary.after(lingerMs, () => this.#socket.destroy());
      this.#socket.once('close', () => timer.cancel());
    }
    this.#resume();
  };

  readonly #resume = (): void => {
    const wake = this.#wake;
    this.#wake = undefined;
    wake?.();
  };

  /** Waits for the next event of the socket. */
  #event(mayStall: boolean): Promise<void> {
    const event = new Promise<void>(this.#setWake);
    return mayStall ? event : this.#withStallLimit(event);
  }

  readonly #setWake = (wake: () => void): void => {
    // A replication stream waits for reading and for writing at the same time.
    this.#wake = this.#wake === undefined ? wake : both(this.#wake, wake);
  };

  #withStallLimit(event: Promise<void>): Promise<void> {
    const timer = this.boundary.after(this.#stallMs, () => this.#socket.destroy());
    return event.then(() => timer.cancel());
  }

  get isClosed(): boolean {
    return this.#isClosed || this.#socket.destroyed;
  }

  /** Waits for the next message. Returns undefined once the connection has ended. */
  async read(isStartup = false, signal?: Abortable): Promise<Frame | undefined> {
    for (;;) {
      throwIfAborted(signal);
      const next = this.poll(isStartup);
      if (!(next instanceof Promise)) return next;
      signal?.addEventListener('abort', this.#resume);
      await next;
      signal?.removeEventListener('abort', this.#resume);
    }
  }

  /** If no input is left, returns true, and calls `onEvent` once at the next event of the socket. */
  awaitsInput(onEvent: () => void): boolean {
    if (this.reader.buffered > 0 || this.#hasEnded) return false;
    this.#endMessage();
    this.#setWake(onEvent);
    if (this.#socket.isPaused()) this.#socket.resume();
    return true;
  }

  /** Releases what the last message has held. */
  #endMessage(): void {
    if (this.#isAwaiting) return;
    this.#isAwaiting = true;
    this.#charge(0);
    this.#endTurn?.();
    this.#endTurn = undefined;
  }

  /** One step of `read`. Returns a promise if the caller has to wait, and then poll again. */
  poll(isStartup = false): Frame | undefined | Promise<void> {
    if (this.isClosed) return undefined;
    const frame = this.reader.next(isStartup);
    if (frame !== undefined || this.#hasEnded) {
      this.#isAwaiting = false;
      return frame;
    }
    this.#endMessage();
    const { buffered } = this.reader;
    // The data of a COPY belongs to a request that is already running.
    if (
      buffered > readAheadBytes &&
      this.takeTurn !== undefined &&
      this.#endTurn === undefined &&
      this.reader.nextType !== 'd'
    )
      return this.#awaitTurn(this.takeTurn(this.reader.nextLength));
    this.#charge(buffered > readAheadBytes ? 2 * buffered : 0);
    if (this.#socket.isPaused()) this.#socket.resume();
    return this.#event(buffered === 0);
  }

  async #awaitTurn(turn: Promise<() => void>): Promise<void> {
    this.#endTurn = await turn;
    if (this.isClosed) this.#endTurn();
  }

  #charge(bytes: number): void {
    this.memory?.resize(bytes);
  }

  /** Sends the messages so far, now or at the end of the round. Returns a promise if the client has to catch up first. */
  flush(): Promise<void> | undefined {
    this.#isFlushDue =
      this.#rounds?.isServing(this.#member) === true &&
      this.out.length < flushBytes &&
      !this.isCongested;
    return this.#isFlushDue || this.send() ? undefined : this.#drained();
  }

  /** Like `flush`, without waiting. Returns false if the client has fallen behind. */
  send(): boolean {
    this.#isFlushDue = false;
    if (this.out.length === 0) return true;
    const bytes = this.out.take();
    return this.isClosed || this.#socket.write(bytes);
  }

  get isCongested(): boolean {
    return this.#socket.writableNeedDrain;
  }

  async #drained(): Promise<void> {
    while (this.#socket.writableNeedDrain && !this.isClosed) await this.#event(false);
  }

  /** Sends the single letter that answers a request for encryption. */
  answer(letter: 'S' | 'N'): void {
    this.#socket.write(letter);
  }

  /** Stops reading, so that TLS can take over the socket. */
  detach(): void {
    this.#socket.pause().off('data', this.#onData);
  }

  /** Closes the connection, after reporting `error` as fatal. */
  close(error?: unknown): void {
    if (this.#isClosed) return;
    if (error !== undefined) this.out.report('FATAL', toSqlError(error));
    const socket = this.#socket;
    if (!socket.destroyed) {
      // Unread data would make the kernel reset the connection, and the client might miss the error.
      const timer = this.boundary.after(lingerMs, () => socket.destroy());
      socket
        .end(this.out.take())
        .once('close', () => timer.cancel())
        .resume();
    }
    this.#isClosed = true;
    this.#probeTimer?.cancel();
    this.memory?.close();
    this.#endTurn?.();
    this.memory = undefined;
    this.#resume();
  }
}

function both(first: () => void, second: () => void): () => void {
  return () => {
    first();
    second();
  };
}
