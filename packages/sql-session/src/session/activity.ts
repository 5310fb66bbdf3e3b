import { preciseNowMs, utf8Decode, utf8Encode, type Env } from '@themisdb/base';
import type { LockWaitListener } from '@themisdb/storage';

/** As PostgreSQL's `track_activity_query_size`. */
const queryLengthMax = 1024;

/** What a session is doing. Its times are those of the wall clock, with microseconds. */
export class Activity {
  readonly startedMs: number;
  /** Whether the server is working for the client, instead of waiting for it. */
  isBusy = false;
  changedMs: number;
  transactionStartMs: number | undefined;
  queryMs = 0;
  /** The running statement, or else the last one. */
  query = '';
  /** The `lockSession` of each session for which this one waits. */
  blockers: readonly string[] = [];
  /** How far the running statement has come, if it reports that. */
  progress: string | undefined;
  readonly #clock: Env['clock'];
  #lockWaitMs = 0;

  constructor(clock: Env['clock']) {
    this.#clock = clock;
    this.startedMs = this.changedMs = preciseNowMs(clock);
  }

  begin(text: string): void {
    // A plain substring would keep the whole text in memory.
    this.query =
      text.length <= queryLengthMax ? text : utf8Decode(utf8Encode(text.slice(0, queryLengthMax)));
    this.queryMs = this.changedMs = preciseNowMs(this.#clock);
  }

  pause(): void {
    this.isBusy = false;
    this.progress = undefined;
    this.changedMs = preciseNowMs(this.#clock);
  }

  /** Returns the start of the transaction, which is now unless it has begun already. */
  beginTransaction(): number {
    return (this.transactionStartMs ??= preciseNowMs(this.#clock));
  }

  /** The age of the transaction, if there is one. */
  get transactionMs(): number | undefined {
    return this.transactionStartMs === undefined
      ? undefined
      : Math.max(0, this.#clock.nowMs() - Math.floor(this.transactionStartMs));
  }

  readonly onLockWait: LockWaitListener = (blockers, waitedMs) => {
    this.blockers = blockers;
    this.#lockWaitMs += waitedMs;
  };

  /** Returns the time spent waiting for locks since the last call. */
  takeLockWaitMs(): number {
    const waitedMs = this.#lockWaitMs;
    this.#lockWaitMs = 0;
    return waitedMs;
  }

  readonly onProgress = (progress: string): void => {
    this.progress = progress;
  };

  readonly setBlockers = (sessions: readonly string[]): void => {
    this.blockers = sessions;
  };
}

/** Returns the process IDs of lock sessions. A holder without a connection, such as an HTTP request, has the ID 0. */
export function pidsOf(lockSessions: readonly string[]): number[] {
  return [...new Set(lockSessions.map((id) => Number(/^(\d+)-/.exec(id)?.[1] ?? 0)))];
}
