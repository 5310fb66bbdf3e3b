import type { KvEngine } from '@themisdb/kv';
import { themisError } from '@themisdb/protocol';
import type { CatalogView } from '../catalog/catalog.ts';
import type { ChangesPage, ChangesRequest, ResumeToken } from '../contract/store.ts';
import type { Timestamp } from '../contract/transaction.ts';
import { changeCount, decodeChanges } from '../format/change-codec.ts';
import { getU53 } from '../format/codec/integers.ts';
import { rangeOf, space, type KeySpace } from '../format/keys.ts';
import type { ReadView } from '../mvcc/read-views.ts';
import type { ShardState } from '../mvcc/shard-state.ts';
import { findChange, changesPage, type FoundChange } from './describe-changes.ts';
import { beforeAll, positionOfToken, tokenOfPosition, type LogPosition } from './log-position.ts';

/** The maximum number of changes that one read examines, including those that its filter skips. */
export const passedOverMax = 10_000;

/** The most recent change in the log. */
export interface LastChange extends LogPosition {
  /** The timestamp of its command. */
  readonly timestamp: Timestamp;
}

interface Waiter {
  isWokenBy(last: LastChange): boolean;
  resolve(): void;
}

/** Reads the change log of one shard, and wakes callers that wait for new changes. */
export class ChangeLog {
  readonly #context: ShardState;

  #last: LastChange;
  readonly #waiters = new Set<Waiter>();

  constructor(
    context: ShardState,

    last: LastChange,
  ) {
    this.#context = context;

    this.#last = last;
  }

  get last(): LastChange {
    return this.#last;
  }

  /** Reports that all changes up to `last` are visible. */
  noteApplied(last: LastChange): void {
    this.#last = last;
    for (const waiter of this.#waiters) if (waiter.isWokenBy(last)) waiter.resolve();
  }

  async read(request: ChangesRequest): Promise<ChangesPage> {
    this.#context.pipeline.mustBeAlive();
    const after = this.#startOf(request.after);
    const { views } = this.#context;
    const view = views.hold();
    try {
      return await this.#readAt(view, request, after);
    } finally {
      views.release(view);
    }
  }

  end(): ResumeToken {
    return tokenOfPosition({ index: this.#context.views.current.index, n: Infinity });
  }

  hasReached(token: ResumeToken): boolean {
    return positionOfToken(token).index <= this.#context.views.current.index;
  }

  /** Resolves as soon as there may be changes after `token`, without reading the log. */
  async wait(token: ResumeToken, signal: AbortSignal): Promise<void> {
    const after = positionOfToken(token);
    await this.waitUntil((last) => isAfter(last, after), signal);
  }

  /** Resolves when the most recent change satisfies `isWokenBy`. */
  waitUntil(isWokenBy: (last: LastChange) => boolean, signal: AbortSignal): Promise<void> {
    return new Promise((resolve, reject) => {
      if (signal.aborted) return reject(signal.reason as Error);
      if (isWokenBy(this.#last)) return resolve();
      const end = (settle: () => void): void => {
        this.#waiters.delete(waiter);
        signal.removeEventListener('abort', onAbort);
        settle();
      };
      const onAbort = (): void => end(() => reject(signal.reason as Error));
      const waiter: Waiter = { isWokenBy, resolve: () => end(resolve) };
      this.#waiters.add(waiter);
      signal.addEventListener('abort', onAbort, { once: true });
    });
  }

  close(): void {
    for (const waiter of this.#waiters) waiter.resolve();
  }

  /** @throws CHANGES_TRIMMED, INVALID_FIELD */
  #startOf(after: ChangesRequest['after']): LogPosition {
    const { trimmedIndex } = this.#context.retained.current;
    if (after === undefined)
      return trimmedIndex === 0 ? beforeAll : { index: trimmedIndex, n: Infinity };
    const position = positionOfToken(after === 'now' ? this.end() : after);
    if (position.index >= trimmedIndex) return position;
    throw themisError('CHANGES_TRIMMED', {
      message: `changes up to log index ${trimmedIndex} are no longer retained, but the request starts after ${position.index}`,
      details: { oldest: tokenOfPosition({ index: trimmedIndex, n: Infinity }) },
    });
  }

  async #readAt(view: ReadView, request: ChangesRequest, after: LogPosition): Promise<ChangesPage> {
    const { keys, engine } = this.#context;
    const { limit, upTo } = request;
    const end = upTo === undefined ? Infinity : positionOfToken(upTo).index;
    const range = { gte: keys.change(after.index), lt: rangeOf(keys.whole(space.change)).lt };
    const found: FoundChange[] = [];
    let next = after;
    let looked = 0;
    const page = (hasMore: boolean): Promise<ChangesPage> =>
      changesPage(this.#context, snapshot, found, { next: tokenOfPosition(next), hasMore });
    const snapshot = view.snapshot();
    const options = { snapshot, batchEntries: Math.min(256, limit) };
    for await (const batch of engine.scan(range, options)) {
      for (const { key, value } of batch) {
        const index = indexOfKey(key);
        if (index > end) return page(false);
        const { version, changes: records } = decodeChanges(value);
        for (let n = index === after.index ? after.n + 1 : 0; n < records.length; n++) {
          if (found.length >= limit || looked >= passedOverMax) return page(true);
          looked++;
          next = { index, n };
          const at = { token: tokenOfPosition(next), timestamp: version };
          const change = findChange(view.catalog as CatalogView, request, records[n]!, at);
          if (change !== undefined) found.push(change);
        }
      }
    }
    return page(false);
  }
}

function isAfter(a: LogPosition, b: LogPosition): boolean {
  return a.index > b.index || (a.index === b.index && a.n > b.n);
}

/** Reads the most recent change. Returns `beforeAll` if the log is empty. */
export async function lastChange(engine: KvEngine, keys: KeySpace): Promise<LastChange> {
  const range = rangeOf(keys.whole(space.change));
  for await (const [entry] of engine.scan(range, { reverse: true, limit: 1 })) {
    const { key, value } = entry!;
    const { timestamp } = decodeChanges(value);
    return { index: indexOfKey(key), n: changeCount(value) - 1, timestamp };
  }
  return { ...beforeAll, timestamp: 0n };
}

function indexOfKey(key: Uint8Array): number {
  return getU53(key, 5);
}
