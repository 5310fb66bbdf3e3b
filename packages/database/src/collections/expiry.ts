import {
  isThemisError,
  BugBoundary,
  retentionNowMs,
  type Env,
  type ThemisError,
  type TimerHandle,
  TimeSlice,
} from '@themisdb/base';
import { ttlIndex, ttlTimeMs } from '@themisdb/models';
import type { Uuid } from '@themisdb/protocol';
import {
  clusterRoleOf,
  type CollectionInfo,
  type IndexInfo,
  CatalogIndex,
} from '@themisdb/catalog';
import { immediateConstraints, lockInTheWay, runTransaction, type Store } from '@themisdb/storage';

const expiring = CatalogIndex.where(({ indexes }) =>
  indexes.some(({ type }) => type === ttlIndex.type),
);

export interface ExpiryDeps {
  readonly store: Store;
  readonly env: Pick<Env, 'clock' | 'timers' | 'log' | 'reportBug'>;
  /** Whether this node removes expired entities. It does no harm if two nodes do so for a while. */
  isLeading(): boolean;
}

const pollMs = 10_000;
const batchRows = 500;
/** The longest that one index is served before the others get their turn, and its snapshot is released. */
const turnMs = 10_000;
/** Bounds the memory of the refused entities that are remembered for one index. */
const skippedMax = 50_000;

/**
 * Removes the entities that have expired under a TTL index. It uses ordinary transactions, so history, the change feed
 * and foreign keys see the removals. It keeps no durable state, so a new leader simply starts again.
 * Locked rows and tables are left for a later pass.
 */
export class Expiry {
  readonly #deps: ExpiryDeps;
  #timer: TimerHandle | undefined;
  #isClosed = false;
  /** The refused entities of each index whose scan is unfinished, by index id. Its next turn skips them. */
  #skipped = new Map<number, Set<Uuid>>();

  constructor(deps: ExpiryDeps) {
    this.#deps = deps;
    this.#poll(pollMs);
  }

  /** Stops after the current batch. */
  close(): void {
    this.#isClosed = true;
    this.#timer?.cancel();
  }

  #poll(delayMs: number): void {
    if (this.#isClosed) return;
    const boundary = new BugBoundary(this.#deps.env, () => this.#poll(pollMs));
    this.#timer = boundary.after(delayMs, () => {
      boundary.adopt(this.#expireAll().then((isBehind) => this.#poll(isBehind ? 0 : pollMs)));
    });
  }

  #isActive(): boolean {
    return (
      !this.#isClosed &&
      this.#deps.isLeading() &&
      clusterRoleOf(this.#deps.store.catalog()) === 'primary'
    );
  }

  /** Returns true if expired entities were left for lack of time. */
  async #expireAll(): Promise<boolean> {
    if (!this.#isActive()) return false;
    const { store, env } = this.#deps;
    const catalog = store.catalog();
    const unfinished = new Map<number, Set<Uuid>>();
    for (const collection of catalog.lookupEverywhere(expiring)) {
      for (const index of collection.indexes) {
        if (index.type !== ttlIndex.type || index.state !== 'ready') continue;
        const pass: Pass = {
          collection,
          index,
          endMs: env.clock.monotonicMs() + turnMs,
          skipped: this.#skipped.get(index.id) ?? new Set(),
          hasAdvanced: false,
          refused: 0,
          code: undefined,
        };
        try {
          if (!(await this.#expire(pass))) unfinished.set(index.id, pass.skipped);
        } catch (error) {
          if (lockInTheWay(error) === undefined)
            pass.code = isThemisError(error) ? error.code : String(error);
        }
        if (!this.#isActive()) return false;
        if (pass.code === undefined) continue;
        env.log.write('warn', 'expired entities could not be removed', {
          collection: `${collection.namespace}/${collection.name}`,
          refused: pass.refused,
          code: pass.code,
        });
      }
    }
    this.#skipped = unfinished;
    return unfinished.size > 0;
  }

  /** Returns false if the turn ended before the scan did. */
  async #expire(pass: Pass): Promise<boolean> {
    const { store, env } = this.#deps;
    const { collection, index } = pass;
    const untilMs = retentionNowMs(env.clock) - 1000 * (index.params['expireAfter'] as number);
    const range = { equal: [], upper: { value: untilMs, inclusive: true } };
    const snapshot = await store.beginSnapshot({ readOnly: true });
    try {
      for await (const entries of snapshot
        .reader(collection)
        .scanIndex(index, range, { batchRows })) {
        for (let i = 0; i < entries.length; i += batchRows) {
          const uuids = entries
            .slice(i, i + batchRows)
            .map(({ uuid }) => uuid)
            .filter((uuid) => !pass.skipped.has(uuid));
          if (!(await this.#removeOrSplit(pass, uuids, untilMs))) return false;
        }
      }
      return true;
    } finally {
      snapshot.rollback();
    }
  }

  /**
   * Halves a batch that is rejected, for example by a foreign key, so that only the offending entities remain.
   * Returns false if the turn ended before the batch did.
   */
  async #removeOrSplit(pass: Pass, uuids: readonly Uuid[], untilMs: number): Promise<boolean> {
    const { clock } = this.#deps.env;
    // A pass limits its own time, and must keep up with the writes.
    await TimeSlice.urgent(this.#deps.env).pause();
    // A turn must advance, or entities that cannot be removed would block the later ones.
    const isOver = pass.hasAdvanced && clock.monotonicMs() >= pass.endMs;
    if (isOver || !this.#isActive()) return false;
    if (uuids.length === 0) return true;
    try {
      if ((await this.#remove(pass, uuids, untilMs)) > 0) pass.hasAdvanced = true;
      return true;
    } catch (error) {
      const isLocked = lockInTheWay(error) === 'row';
      if (!isThemisError(error) || !(isLocked || isRejection(error))) throw error;
      if (uuids.length === 1) {
        if (!isLocked) {
          pass.refused++;
          pass.code = error.code;
        }
        if (pass.skipped.size < skippedMax) {
          pass.skipped.add(uuids[0]!);
          pass.hasAdvanced = true;
        }
        return true;
      }
      const half = uuids.length >> 1;
      return (
        (await this.#removeOrSplit(pass, uuids.slice(0, half), untilMs)) &&
        this.#removeOrSplit(pass, uuids.slice(half), untilMs)
      );
    }
  }

  async #remove(
    { collection, index, skipped }: Pass,
    uuids: readonly Uuid[],
    untilMs: number,
  ): Promise<number> {
    const { result } = await runTransaction(
      this.#deps.store,
      { noWait: true },
      async (transaction) => {
        transaction.constraints.modes = immediateConstraints;
        // The index may have been dropped, or an entity renewed, since the snapshot was taken.
        const current = transaction.catalog.byId(collection.id);
        const same = current?.indexes.find(({ id }) => id === index.id);
        if (current === undefined || same === undefined) return 0;
        let removed = 0;
        for (const record of await transaction.reader(current).getMany(uuids)) {
          if (record === undefined || (ttlTimeMs(same, record.document()) ?? Infinity) > untilMs)
            continue;
          // A cascade from an earlier entity of this batch may have removed this one.
          if (removed > 0 && (await transaction.reader(current).get(record.uuid)) === undefined)
            continue;
          if (
            (await transaction.writer(current).remove(record.uuid)).isSkipped === true &&
            skipped.size < skippedMax
          )
            skipped.add(record.uuid);
          removed++;
        }
        return removed;
      },
    );
    return result;
  }
}

/** The kinds of errors that a smaller batch may avoid. */
const rejections: ReadonlySet<string> = new Set(['invalid', 'conflict', 'exhausted']);

/** A trigger can raise an error of any kind. Its errors are those with a context. */
function isRejection({ retryable, kind, details }: ThemisError): boolean {
  return !retryable && (rejections.has(kind) || details['context'] !== undefined);
}

/** One turn of one index. */
interface Pass {
  readonly collection: CollectionInfo;
  readonly index: IndexInfo;
  readonly endMs: number;
  /** The entities that were refused since the scan began, in this turn or an earlier one. */
  readonly skipped: Set<Uuid>;
  /** Whether the next turn will have less to do than this one. */
  hasAdvanced: boolean;
  refused: number;
  /** The code of the latest error. */
  code: string | undefined;
}
