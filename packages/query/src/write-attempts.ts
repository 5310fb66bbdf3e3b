import { Cancellation, type Abortable, type Value } from '@themisdb/base';
import type { LockWaitListener, Timestamp } from '@themisdb/storage';
import type { QueryWrite, RunningQuery, WriteObserver } from './contract/query-engine.ts';
import { killed } from './exec/run.ts';
import { waitLimitOf, type ListedQuery, type QueryHost, type QuerySettings } from './query-host.ts';

/** The part of a `WritingQuery` that its `WriteAttempts` use. */
export interface Attempt extends ListedQuery {
  /** Ends the attempt without a report, because another one replaces it. */
  discard(): void;
  committed(timestamp: Timestamp, finalize: (rows: readonly Value[]) => readonly Value[]): void;
  failed(error: unknown): unknown;
}

/** Implements `QueryWrite`. It stands for its attempts in the list of running queries. */
export class WriteAttempts implements QueryWrite, ListedQuery {
  readonly id: string;
  readonly startMs: number;
  readonly attemptsMax: number;
  /** The number of attempts after the first. */
  conflictRetries = 0;
  lockWaitMs = 0;
  readonly #running: QueryHost['running'];
  readonly #observer: WriteObserver;
  #link: ReturnType<QueryHost['running']['add']> | undefined;
  #last: Attempt | undefined;
  #settings: QuerySettings | undefined;
  #blockers: readonly string[] = [];
  #isKilled = false;
  #waitLimit: Cancellation | undefined;

  constructor(
    running: QueryHost['running'],
    { id, startMs, attemptsMax }: Pick<WriteAttempts, 'id' | 'startMs' | 'attemptsMax'>,
    observer: WriteObserver,
  ) {
    this.id = id;
    this.startMs = startMs;
    this.attemptsMax = attemptsMax;
    this.#running = running;
    this.#observer = observer;
  }

  /** Called by each attempt before it starts. */
  add(attempt: Attempt, settings: QuerySettings, isListed: boolean): void {
    if (this.#last !== undefined) {
      this.#last.discard();
      this.conflictRetries++;
    } else if (isListed) this.#link = this.#running.add(this);
    this.#last = attempt;
    this.#settings = settings;
  }

  mustNotBeKilled(): void {
    if (this.#isKilled || this.#observer.signal?.aborted === true) throw this.#killError;
  }

  get signal(): AbortSignal {
    if (this.#waitLimit === undefined) {
      const limit = this.#settings === undefined ? new Cancellation() : waitLimitOf(this.#settings);
      const abort = (): void => limit.abort(this.#killError);
      const source: Abortable | undefined = this.#observer.signal;
      source?.addEventListener('abort', abort);
      this.#waitLimit = limit.onEnd(() => source?.removeEventListener('abort', abort));
      if (this.#isKilled || source?.aborted === true) abort();
    }
    return this.#waitLimit.signal;
  }

  get #killError(): Error {
    return killed(this.#observer.signal?.reason);
  }

  onLockWait(...[blockers, waitedMs]: Parameters<LockWaitListener>): void {
    this.#blockers = blockers;
    this.lockWaitMs += waitedMs;
    this.#observer.onLockWait?.(blockers, waitedMs);
  }

  kill(): void {
    this.#isKilled = true;
    this.#last!.kill();
    this.#waitLimit?.abort(this.#killError);
  }

  describe(): RunningQuery {
    const blockers = this.#blockers;
    const state = this.#isKilled ? 'killed' : blockers.length > 0 ? 'waiting' : 'running';
    return { ...this.#last!.describe(), state, blockers };
  }

  committed(timestamp: Timestamp, finalize: Parameters<Attempt['committed']>[1]): void {
    this.#end();
    this.#last?.committed(timestamp, finalize);
  }

  failed(error: unknown): unknown {
    this.#end();
    return this.#last?.failed(error) ?? error;
  }

  #end(): void {
    this.#waitLimit?.end();
    if (this.#link !== undefined) this.#running.remove(this.#link);
  }
}
