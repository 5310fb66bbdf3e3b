import type { PendingCalls } from '@themisdb/base';
import { readAll, type NativeSession, type ReadResult } from './binding.ts';
import { fromNative } from './errors.ts';
import { atEndOfTurn } from './turn.ts';

export type Values = (Uint8Array | undefined)[];

interface Request {
  /** The offset of the request's first key among the keys of this event loop turn. */
  readonly at: number;
  readonly count: number;
  readonly resolve: (values: Values) => void;
  readonly reject: (error: unknown) => void;
}

interface Turn {
  readonly keys: Uint8Array[];
  readonly requests: Request[];
}

/**
 * A batch of reads is split into several native calls only if it has at least this many keys, which take
 * about half a millisecond to read.
 */
const splitKeysMin = 128;
/** The maximum number of native calls per turn, which is the default size of the thread pool. */
const splitMax = 4;

/**
 * Batches point reads. A native call costs as much as reading several keys, so all requests for one view
 * in one event loop turn share a call. Large batches are split across the thread pool and read from one
 * snapshot, so no read sees a partial write batch.
 */
export class Reader {
  readonly #live: NativeSession;
  readonly #pending: PendingCalls;
  readonly #onFailure: (failure: Error) => void;
  readonly #turns = new Map<NativeSession, Turn>();

  constructor(live: NativeSession, pending: PendingCalls, onFailure: (failure: Error) => void) {
    this.#onFailure = onFailure;
    this.#live = live;
    this.#pending = pending;
  }

  /**
   * Returns the values in the order of the keys. The read is queued, so call `send(session)` before closing
   * the session.
   */
  read(session: NativeSession, keys: readonly Uint8Array[]): Promise<Values> {
    return new Promise((resolve, reject) => {
      const turn = this.#turn(session);
      turn.requests.push({ at: turn.keys.length, count: keys.length, resolve, reject });
      for (const key of keys) turn.keys.push(key);
    });
  }

  /** Sends the pending reads now instead of at the end of the turn. */
  send(session: NativeSession): void {
    const turn = this.#turns.get(session);
    if (turn === undefined) return;
    this.#turns.delete(session);
    void this.#result(session, turn);
  }

  #turn(session: NativeSession): Turn {
    const waiting = this.#turns.get(session);
    if (waiting !== undefined) return waiting;
    const turn: Turn = { keys: [], requests: [] };
    this.#turns.set(session, turn);
    atEndOfTurn(() => this.send(session));
    return turn;
  }

  async #result(session: NativeSession, { keys, requests }: Turn): Promise<void> {
    try {
      const results = await this.#pending.watch(this.#readSplit(session, keys));
      const anyFailed = results.some((result) => result instanceof Error);
      for (const { at, count, resolve, reject } of requests) {
        const own = count === results.length ? results : results.slice(at, at + count);
        // A corrupt block fails only the requests that read from it, not the others in this turn.
        const failure = anyFailed && own.find((result) => result instanceof Error);
        if (failure) reject(this.#report(failure));
        else resolve(own as Values);
      }
    } catch (error) {
      const failure = this.#report(error);
      for (const { reject } of requests) reject(failure);
    }
  }

  #report(error: unknown): Error {
    const failure = fromNative(error, 'reading');
    this.#onFailure(failure);
    return failure;
  }

  async #readSplit(session: NativeSession, keys: readonly Uint8Array[]): Promise<ReadResult[]> {
    const parts = Math.min(splitMax, Math.floor(keys.length / splitKeysMin));
    if (parts < 2) return readAll(session, keys);
    const isLive = session === this.#live;
    const view = isLive ? session.snapshot() : session;
    const length = Math.ceil(keys.length / parts);
    const calls: Promise<ReadResult[]>[] = [];
    for (let at = 0; at < keys.length; at += length) {
      calls.push(readAll(view, keys.slice(at, at + length)));
    }
    // The calls hold their own references to the snapshot.
    if (isLive) void view.close();
    return (await Promise.all(calls)).flat();
  }
}
