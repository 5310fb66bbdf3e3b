import {
  assert,
  type ConnectionHandlers,
  type NetworkConnection,
  type Prng,
  type ThemisError,
} from '@themisdb/base';
import { themisError } from '@themisdb/protocol';
import type { SimScheduler } from './scheduler.ts';

// The combined size of the simulated kernel buffers at both ends. Written data fills these first, and only
// then the writer's own buffer.
const kernelBytes = 65_536;
const highWaterMark = 65_536;
const cutChance = 0.1;

type Segment = Uint8Array | 'end' | 'reset';

/** The network services that a connection end needs. */
export interface SimWire {
  readonly scheduler: SimScheduler;
  readonly prng: Prng;
  /** How long the writer waits on a silent path before it gives up the connection. */
  readonly timeoutMs: number;
  delayMs(from: string, to: string): number;
  isBlocked(from: string, to: string): boolean;
  count(bytes: number): void;
  note(line: string): void;
}

/** One end of a simulated connection, including its outgoing direction. */
export class SimConnection implements NetworkConnection {
  readonly host: string;
  readonly remoteAddress: string;
  readonly #wire: SimWire;
  #other: SimConnection | undefined;
  #handlers: ConnectionHandlers | undefined;
  /** The segments in transit to the other end, oldest first. */
  #inTransit: Segment[] = [];
  #held = 0;
  #holdEpoch = 0;
  #lastArrivalMs = 0;
  /** Segments that have arrived but are not yet delivered. */
  #inbox: Segment[] = [];
  #isDelivering = false;
  #isPaused = false;
  /** The number of bytes written that the other end has not read yet. */
  #unread = 0;
  #isSaturated = false;
  #hasEnded = false;
  #closeError: ThemisError | undefined;
  #state: 'open' | 'closing' | 'closed' | 'dead' = 'open';

  constructor(wire: SimWire, host: string, remoteAddress: string) {
    this.#wire = wire;
    this.host = host;
    this.remoteAddress = remoteAddress;
  }

  static pair(
    wire: SimWire,
    a: [string, string],
    b: [string, string],
  ): [SimConnection, SimConnection] {
    const [first, second] = [new SimConnection(wire, ...a), new SimConnection(wire, ...b)];
    first.#other = second;
    second.#other = first;
    return [first, second];
  }

  /** True when this end is closed and everything it sent has arrived. */
  get isForgotten(): boolean {
    return this.isGone && this.#inTransit.length === 0;
  }

  get isGone(): boolean {
    return this.#state === 'closed' || this.#state === 'dead';
  }

  get remoteHost(): string {
    return this.#other!.host;
  }

  get bufferedBytes(): number {
    return Math.max(this.#unread - kernelBytes, 0);
  }

  start(handlers: ConnectionHandlers): void {
    assert(this.#handlers === undefined, 'a connection is started once');
    this.#handlers = handlers;
    if (this.#state === 'closed') this.#notifyClosed();
    else this.#scheduleDelivery();
  }

  write(bytes: Uint8Array): boolean {
    if (this.#state !== 'open' || this.#hasEnded) return false;
    if (bytes.length > 0) {
      this.#unread += bytes.length;
      this.#wire.count(bytes.length);
      // Copied, so that writer and reader do not share memory.
      for (const part of this.#cut(new Uint8Array(bytes))) this.#dispatch(part);
    }
    this.#isSaturated = this.bufferedBytes >= highWaterMark;
    return !this.#isSaturated;
  }

  pause(): void {
    this.#isPaused = true;
  }

  resume(): void {
    this.#isPaused = false;
    this.#scheduleDelivery();
  }

  end(): void {
    if (this.#state !== 'open' || this.#hasEnded) return;
    this.#hasEnded = true;
    this.#dispatch('end');
  }

  destroy(): void {
    if (this.#state !== 'open') return;
    // The operating system closes gracefully if nothing is left unread, and resets otherwise.
    if (!this.#hasEnded) this.#dispatch(this.#wire.prng.chance(0.5) ? 'end' : 'reset');
    this.#close(undefined);
  }

  /** Breaks the connection and reports `why` to this end. */
  fail(why: string): void {
    const error = themisError('CONNECTION_FAILED', {
      message: `${this.remoteAddress}: ${why}`,
      details: { address: this.remoteAddress },
    });
    this.#close(this.#hasEnded ? undefined : error);
  }

  /**
   * Simulates the death of the process at this end, without calling any of its handlers. With `reset`, only
   * the process dies: its operating system still sends the data that was written, and then resets the
   * connection. With `silent`, the whole machine dies, and unsent data is lost.
   */
  die(how: 'silent' | 'reset'): void {
    this.#state = 'dead';
    this.#inbox = [];
    if (how === 'reset') return this.#dispatch('reset');
    if (this.#held === 0) return;
    this.#inTransit = [];
    this.#held = 0;
    this.#holdEpoch++;
  }

  /** Resends the segments that were held back by a blocked path, once the path is clear. */
  release(): void {
    if (this.#held === 0 || this.#wire.isBlocked(this.host, this.remoteHost)) return;
    this.#held = 0;
    this.#holdEpoch++;
    for (let i = this.#inTransit.length; i > 0; i--) this.#travel();
  }

  #cut(bytes: Uint8Array): Uint8Array[] {
    const { prng } = this.#wire;
    if (bytes.length < 2 || !prng.chance(cutChance)) return [bytes];
    const at = prng.between(1, bytes.length - 1);
    return [bytes.subarray(0, at), bytes.subarray(at)];
  }

  #dispatch(segment: Segment): void {
    this.#inTransit.push(segment);
    this.#travel();
  }

  #travel(): void {
    const { scheduler } = this.#wire;
    const arrivalMs = scheduler.nowMs + this.#wire.delayMs(this.host, this.remoteHost);
    this.#lastArrivalMs = Math.max(this.#lastArrivalMs, arrivalMs);
    const epoch = this.#holdEpoch;
    scheduler.at(this.#lastArrivalMs - scheduler.nowMs, () => this.#arrive(epoch));
  }

  #arrive(epoch: number): void {
    // Ignore an arrival that was scheduled before the path was blocked. The segment has been sent again since
    // then, and that later arrival delivers it.
    if (epoch !== this.#holdEpoch) return;
    if (this.#held > 0 || this.#wire.isBlocked(this.host, this.remoteHost)) return this.#hold();
    const segment = this.#inTransit.shift()!;
    const size = typeof segment === 'string' ? segment : segment.length;
    this.#wire.note(`${this.host}>${this.remoteHost} ${size}`);
    const other = this.#other!;
    if (other.isGone) return this.#refused(segment);
    if (segment === 'reset') return other.fail('reset by the other side');
    other.#inbox.push(segment);
    other.#scheduleDelivery();
  }

  #hold(): void {
    this.#held++;
    if (this.#held > 1) return;
    const epoch = this.#holdEpoch;
    this.#wire.scheduler.at(this.#wire.timeoutMs, () => {
      if (epoch === this.#holdEpoch && !this.isGone) this.fail('timed out');
    });
  }

  /** Responds with a reset when a segment arrives at an end that no longer exists. */
  #refused(segment: Segment): void {
    if (segment === 'reset' || this.isGone) return;
    const { scheduler } = this.#wire;
    scheduler.at(this.#wire.delayMs(this.remoteHost, this.host), () => {
      if (!this.isGone) this.fail('reset by the other side');
    });
  }

  #scheduleDelivery(): void {
    if (this.#isDelivering || this.#isPaused || this.#handlers === undefined) return;
    if (this.#inbox.length === 0) return;
    this.#isDelivering = true;
    this.#wire.scheduler.at(0, () => {
      this.#isDelivering = false;
      this.#deliver();
    });
  }

  #deliver(): void {
    if (this.isGone || this.#isPaused) return;
    const segment = this.#inbox.shift();
    if (segment === undefined) return;
    if (segment === 'end') {
      // Connections are never half open: this end closes too, after sending what was written so far.
      if (!this.#hasEnded) this.#dispatch('end');
      return this.#close(undefined);
    }
    this.#other!.#taken((segment as Uint8Array).length);
    this.#handlers!.data(segment as Uint8Array);
    this.#scheduleDelivery();
  }

  #taken(bytes: number): void {
    this.#unread -= bytes;
    if (!this.#isSaturated || this.bufferedBytes > 0) return;
    this.#isSaturated = false;
    this.#wire.scheduler.at(0, () => {
      if (this.#state === 'open' && !this.#isSaturated) this.#handlers?.drain?.();
    });
  }

  #close(error: ThemisError | undefined): void {
    if (this.#state !== 'open') return;
    this.#state = 'closing';
    this.#inbox = [];
    this.#wire.note(`${this.host} closes ${this.remoteAddress} ${error?.message ?? ''}`);
    this.#closeError = error;
    this.#notifyClosed();
  }

  /**
   * Calls the close handler in a later event. If no handler is installed yet, it is called once `start`
   * installs one.
   */
  #notifyClosed(): void {
    this.#wire.scheduler.at(0, () => {
      if (this.#state === 'dead') return;
      this.#state = 'closed';
      this.#handlers?.close(this.#closeError);
    });
  }
}
