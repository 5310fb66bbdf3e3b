/**
 * How an optimistic transaction waits before it tries again. It holds no locks while it runs, so all its waits lie between
 * two attempts, or between two requests to commit. What it waits for depends on what has refused it:
 *
 * | Refused by | The retry waits for |
 * |---|---|
 * | Another commit | retry priority over its keys (`RetryPriority`). From the second retry on, a random pause comes first, unless there is only one replica. |
 * | A row lock or a table lock of a pessimistic transaction | that lock and the locks on the rows that it writes, which it keeps for one attempt; then priority |
 * | Anything, after it has locked tables for staged writes | the locks on those tables; then priority |
 * | Another commit, for the second time, if a client drives the transaction | the locks on the rows that it writes, because priority would not let it pass SQL transactions; then priority |
 * | A migration of a collection | the end of the migration; then priority |
 *
 * With `locksOnlyWrittenRows`, priority covers only the keys that it writes, and it waits for the lock on a row that it has only
 * read without keeping that lock. Such a transaction can starve.
 *
 * A client's transaction is not retried by the server. If a lock refuses its commit, the commit itself waits for that lock, and is
 * sent once more (`queueToCommit`).
 *
 * No guarantee depends on any of these waits. They only keep a transaction from starving. The locks of `lockRequestedRows` are
 * different: without them, SELECT … FOR UPDATE in a trigger would exclude nothing.
 */
import { hasCode, toHex, waitUntil, type Env } from '@themisdb/base';
import { retryError } from '@themisdb/protocol';
import { keyBytes, type LockWait, type PriorityLock, type ShardStore } from '@themisdb/storage';
import {
  footprintOf,
  footprintOfWrites,
  lockModes,
  writesInto,
  type LockModes,
} from '@themisdb/storage/commit';
import { isWholeRing, space, spaceOf, type KeyText } from '@themisdb/storage/format';
import type { TransactionState } from '../state.ts';
import { awaitUnchangedRows, probeRows, rowsNotHeld } from '../../locks/await-rows.ts';
import {
  areLocksLost,
  isLockError,
  LockHolder,
  type LockHolderDeps,
} from '../../locks/lock-holder.ts';
import { RetryPriority, type PriorityHolder } from '../../locks/retry-priority.ts';
import { WantedLocks } from '../../locks/row-locks.ts';
import { excludeWriters, OptimisticTableLocks } from './table-locks.ts';

export interface RetryWaitsDeps extends LockHolderDeps {
  readonly env: Env;
  /** This node's replica of the catalog shard. */
  readonly catalogStore: ShardStore;
  /** Whether the database has one shard with one replica. */
  hasOneReplica(): boolean;
}

type SignalOf = (() => AbortSignal | undefined) | undefined;

const backOffMs = { min: 20, max: 500 };
const migrationPollMs = 20;
/** A footprint has only keys, so the snapshot does not matter. */
const anySnapshot = { index: 0 };

export class RetryWaits {
  readonly priority: RetryPriority;
  readonly #deps: RetryWaitsDeps;
  /** The row locks for which a retry has queued. */
  readonly #queued = new WeakMap<
    PriorityLock,
    { readonly holder: LockHolder; readonly wanted: WantedLocks }
  >();

  constructor(deps: RetryWaitsDeps) {
    this.#deps = deps;
    this.priority = new RetryPriority(deps.env);
  }

  /** Implements `Store.acquirePriority`, by the table above. @param before The priority of the attempt that was refused. */
  async beforeRetry(
    refused: TransactionState,
    before: PriorityHolder | undefined,
    signal: SignalOf,
  ): Promise<PriorityLock> {
    const earlier = before && this.#queued.get(before)?.wanted;
    const isStarving =
      before !== undefined && refused.options.attempt === undefined && refused.hasWrites;
    const needsLocks = (refused.lockedKey ?? refused.heldTables) !== undefined || isStarving;
    if (!needsLocks && earlier === undefined) {
      if (before !== undefined) await this.#backOff(before);
      return await this.#takePriority(refused, before, signal);
    }

    before?.end();
    // The locks of an earlier attempt do not order this one against those whose commits it has met.
    if (before !== undefined && !needsLocks) await this.#backOff(before);
    const wanted = earlier ?? new WantedLocks();
    const holder = await queueForLocks(this.#deps, refused, { signal: signal?.() }, wanted);
    try {
      const priority = await this.#takePriority(refused, before, signal);
      this.#queued.set(priority, { holder, wanted });
      // The client may never return.
      void this.priority.untilEnd(priority).then(() => holder.expire());
      return priority;
    } catch (error) {
      holder.close();
      throw error;
    }
  }

  /** Returns the holder of the locks that an optimistic transaction has waited for, or has taken for staged writes. */
  holderOf({ heldTables, priorityLock }: TransactionState): LockHolder | undefined {
    if (heldTables instanceof OptimisticTableLocks) return heldTables.holder;
    return priorityLock && this.#queued.get(priorityLock)?.holder;
  }

  /** Delays a commit while a retry has priority over the keys that it writes. */
  yieldToPriority(state: TransactionState): Promise<void> | undefined {
    if (!this.priority.isTaken || state.priorityLock !== undefined) return undefined;
    return this.priority.waitForPriorityLocks(
      (footprint) => writesInto(state.effects(anySnapshot), footprint),
      state.waitFor,
    );
  }

  /**
   * After a lock has refused the commit of a client's transaction, waits for that lock. The caller must close the holder.
   * Returns undefined for any other refusal, and for a transaction that the server retries.
   */
  queueToCommit(state: TransactionState): Promise<LockHolder> | undefined {
    const { attempt, signal } = state.options;
    if (state.lockedKey === undefined || attempt !== undefined || signal === undefined)
      return undefined;
    return queueForLocks(this.#deps, state, { signal: signal() });
  }

  /**
   * Checks the rows of `StatementState.awaited`. A transaction that the server does not retry cannot wait for them, but under
   * snapshot isolation it fails if one of them has changed.
   *
   * @throws WRITE_CONFLICT if one of the rows is locked.
   */
  async mustNotBeLocked(
    state: TransactionState,
    rows: ReadonlyMap<KeyText, LockModes>,
  ): Promise<void> {
    const { attempt, isolation, signal } = state.options;
    if (attempt === undefined && isolation !== 'snapshot') return;
    const own = this.holderOf(state);
    const holder = new LockHolder(this.#deps, { isRestartable: true, session: own?.session });
    const { view } = state.reads;
    try {
      if (attempt === undefined)
        return await awaitUnchangedRows(holder, view, rows, { policy: 'skip locked' });
      // A second request for a lock that this attempt holds would be refused because of those who wait for it.
      const others = own === undefined ? rows : rowsNotHeld(own, view, rows);
      const { refused } = await probeRows(holder, view, others, { signal: signal?.() });
      if (refused === undefined) return;
      state.lockedKey = refused.key;
      state.statements.awaitAll(rows);
      throw retryError('row locked', 'an SQL transaction has locked a row that the statement uses');
    } catch (error) {
      await view.recover(error);
      throw error;
    } finally {
      holder.close();
    }
  }

  /**
   * Takes the locks that the locking reads of an optimistic transaction have asked for, in their own modes. The commit then
   * validates that the rows have not changed, so the transaction is ordered as if it had held the locks all along.
   *
   * @throws WRITE_CONFLICT with `details.lockedKey`, if one of the locks is not free.
   */
  async lockRequestedRows(state: TransactionState, holder: LockHolder): Promise<void> {
    const rows = state.statements.requested!;
    const { mark } = holder;
    const { refused } = await probeRows(holder, state.reads.view, rows, {
      signal: state.options.signal?.(),
    });
    if (refused === undefined) return;
    holder.releaseTo(mark);
    state.statements.awaitAll(rows);
    throw retryError(
      'row locked',
      'an SQL transaction has locked a row that a locking read has chosen',
      {
        lockedKey: toHex(keyBytes(refused.key)),
      },
    );
  }

  async #takePriority(
    refused: TransactionState,
    before: PriorityHolder | undefined,
    signal: SignalOf,
  ): Promise<PriorityHolder> {
    const { context, participant } = this.#deps.catalogStore;
    const measure = refused.options.locksOnlyWrittenRows === true ? footprintOfWrites : footprintOf;
    const footprint = measure(refused.effects(anySnapshot));
    const wait = waitUntil(signal);
    // The commit that caused the conflict may not be applied yet. Until it is, every retry would read the old state
    // and conflict again. With several shards, `#backOff` serves that purpose.
    const applying =
      isWholeRing(participant.owned) && context.pipeline.visibleUpTo(context.clock.now());
    // A change of leader ends the wait too.
    if (applying) await wait(applying.catch(() => undefined));
    if (refused.awaitedLock === undefined) return this.priority.take(footprint, before, wait);
    before?.end();
    await this.#awaitMigration(refused.awaitedLock, signal?.());
    return this.priority.take(footprint, undefined, wait);
  }

  async #awaitMigration(collectionId: number, signal: AbortSignal | undefined): Promise<void> {
    const { env, catalogStore } = this.#deps;
    while (catalogStore.catalog().byId(collectionId)?.state === 'locked') {
      await env.timers.sleep(migrationPollMs);
      signal?.throwIfAborted();
      catalogStore.context.pipeline.mustAcceptWork();
    }
  }

  /**
   * Retry priority applies only within a node, so a random pause keeps transactions on different nodes from conflicting
   * again. It grows, so that the attempts outlast a slow commit.
   */
  async #backOff({ sinceMs }: PriorityLock): Promise<void> {
    if (this.#deps.hasOneReplica()) return;
    const { clock, timers, random } = this.#deps.env;
    const grownMs = Math.min((clock.monotonicMs() - sinceMs) / 2, backOffMs.max);
    await timers.sleep(random.float() * Math.max(backOffMs.min, grownMs));
  }
}

/**
 * How long a transaction that holds some of its locks waits for the others, before it releases all and starts again.
 * The deadlock detector would keep SQL transactions waiting for a second.
 */
const firstTimeoutMs = 50;

/**
 * Makes an optimistic transaction wait for the lock that refused its commit. It queues for that lock and for the
 * rows that it writes, because it would otherwise starve beside pessimistic writers of the same rows. The caller
 * must close the returned holder.
 *
 * @param wanted The rows of earlier attempts, to which those of this one are added.
 */
async function queueForLocks(
  deps: LockHolderDeps,
  state: TransactionState,
  wait: LockWait,
  wanted: WantedLocks = new WantedLocks(),
): Promise<LockHolder> {
  const { writes, reads, options, lockedKey, heldTables, statements } = state;
  const tables = heldTables instanceof OptimisticTableLocks ? [...heldTables.tables] : [];
  if (tables.length === 0) {
    writes.buffer.records.forEach((record) => wanted.addRecord(record));
    writes.buffer.entries.forEach((entry) => wanted.addEntry(entry));
    wanted.addAll(statements.awaited);
  }
  const groups = wanted.byShard(reads.view);
  /** The lock that is released as soon as it has been granted. */
  let passing: (typeof groups)[number] | undefined;
  if (
    lockedKey !== undefined &&
    !groups.some(({ locks }) => locks.some(({ key }) => key === lockedKey))
  ) {
    const bytes = keyBytes(lockedKey);
    const modes = spaceOf(bytes) === space.meta ? lockModes.intent : lockModes['key share'];
    const shard = new DataView(bytes.buffer, bytes.byteOffset).getUint32(0);
    groups.unshift({ shard, locks: [{ key: lockedKey, modes }], tables: [] });
    if (options.locksOnlyWrittenRows === true && modes !== lockModes.intent) passing = groups[0];
  }
  const { clock } = deps.env;
  const endMs = clock.monotonicMs() + (options.lockTimeoutMs ?? Infinity);
  const within = (ms: number): LockWait => {
    const timeoutMs = Math.max(1, Math.min(ms, endMs - clock.monotonicMs()));
    return { ...wait, onWait: options.onLockWait, ...(timeoutMs < Infinity && { timeoutMs }) };
  };
  for (let timeoutMs = firstTimeoutMs; ; timeoutMs *= 2) {
    const holder = new LockHolder(deps, { isRestartable: true });
    try {
      for (const id of tables) await excludeWriters(state.deps, holder, id, within(Infinity));
      for (const group of groups) {
        const { shard, locks } = group;
        const { mark } = holder;
        if (mark === 0) await holder.acquire(shard, locks.slice(0, 1), within(Infinity));
        await holder.acquire(shard, locks, within(timeoutMs));
        if (group === passing) holder.releaseTo(mark);
      }
      return holder;
    } catch (error) {
      holder.close();
      if (isLockError(error, '55P03') && clock.monotonicMs() >= endMs) throw error;
      // Other transactions may lock these rows in the opposite order.
      const mayBeDeadlock = isLockError(error, '55P03') || isLockError(error, '40P01');
      if (mayBeDeadlock) for (const { locks } of groups.reverse()) locks.reverse();
      if (mayBeDeadlock || areLocksLost(error)) continue;
      // The rows have moved, so the next attempt has to find them first.
      if (hasCode(error, 'WRITE_CONFLICT')) return holder;
      throw error;
    }
  }
}
