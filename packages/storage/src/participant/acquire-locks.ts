import { hasCode, noItems, thenReturn, type Awaitable } from '@themisdb/base';
import { keyBytes, keyText, ownedPrefixBytes, type KeyText } from '../format/keys.ts';
import { Footprint } from '../commit/footprint.ts';
import { lockModes } from '../commit/lock-modes.ts';
import type { ParticipantContext } from './context.ts';
import { affects } from './in-doubt.ts';
import type { Holder } from './lock-table.ts';
import { matchesSchema, mustOwnKey, ownedIn } from './preconditions.ts';
import type { Prepared } from './prepared-transactions.ts';
import type { LockRequest, LockResult } from './shard.ts';
import { isWholeRing } from '../format/owned-ranges.ts';

/** A request waits for at most this long, so that it ends well within the timeout of its RPC. */
export const lockPollMs = 500;
/** The number of locked rows that a request with `skip locked` learns about. */
const reportedMax = 1000;

/** Implements `Shard.lock` on the leader. */
export function acquireLocks(
  context: ParticipantContext,
  request: LockRequest,
): Awaitable<LockResult> {
  return new Acquisition(context, request).start();
}

/** The steps of one lock request, in order. Each calls the next, at once or after its wait. */
class Acquisition {
  readonly #context: ParticipantContext;
  readonly #request: LockRequest;
  readonly #holder: Holder;
  readonly #readText: KeyText | undefined;
  /** The position of the next key to lock. */
  #at = 0;
  #endMs: number | undefined;
  #waitedMs = 0;
  #skipped: KeyText[] | undefined;

  constructor(context: ParticipantContext, request: LockRequest) {
    this.#context = context;
    this.#request = request;
    this.#holder = context.locks.enter(request);
    this.#readText = request.read && keyText(request.read);
  }

  start(): Awaitable<LockResult> {
    const table = this.#context.locks;
    const holder = this.#holder;
    const { sequence, locks, releases } = this.#request;
    // A heartbeat has the number 0. Any other older request is a delayed duplicate.
    if (sequence < holder.sequence) return this.#result('waiting');
    if (sequence > holder.sequence) table.stopWaiting(holder);
    holder.sequence = sequence;
    for (const { key, modes } of releases) table.unlock(holder, key, modes);
    this.#mustOwnKeys();
    const heldBack = locks.length === 0 ? undefined : table.holdBack(holder);
    return heldBack === undefined
      ? this.#lockKeys()
      : thenReturn(heldBack, this.#result('waiting'));
  }

  #lockKeys(): Awaitable<LockResult> {
    const table = this.#context.locks;
    const { locks, policy } = this.#request;
    for (; this.#at < locks.length; this.#at++) {
      const { key, modes } = locks[this.#at]!;
      const blockers = table.tryLock(this.#holder, key, modes);
      if (blockers.length === 0) continue;
      if (policy === 'nowait' || this.#leftMs <= 0)
        return { ...this.#result('waiting'), blockers: blockers.map(({ session }) => session) };
      if (policy === 'wait') return this.#awaitKey();
      // The statement is going to be repeated, and should not choose the next locked row then.
      this.#skipped ??= table.lockedWith(
        key.slice(0, ownedPrefixBytes),
        this.#holder,
        modes,
        reportedMax,
      );
      this.#skipped.push(key);
    }
    const prepared = this.#context.prepared.isEmpty
      ? noItems
      : preparedInTheWay(this.#context, this.#request);
    return prepared.length === 0 ? this.#checkChanges() : this.#awaitPrepared(prepared);
  }

  async #awaitKey(): Promise<LockResult> {
    const { locks: table, engine } = this.#context;
    const { key, modes } = this.#request.locks[this.#at]!;
    if (key === this.#readText) {
      const reading = engine.get(this.#request.read!);
      // As in PostgreSQL, a statement does not wait for a row whose insertion has not committed.
      if ((reading instanceof Promise ? await reading : reading) === undefined) {
        table.stopWaiting(this.#holder);
        this.#skipped = [key];
        return this.#result('unchanged');
      }
    }
    if (this.#isCurrent() && table.tryLock(this.#holder, key, modes).length > 0) {
      await table.wait(this.#holder, key, modes, this.#leftMs);
      this.#waitedMs = lockPollMs - this.#leftMs;
    }
    return this.#isCurrent() ? this.#lockKeys() : this.#result('waiting');
  }

  /** A prepared transaction has passed validation before the locks were granted, so its outcome decides. */
  async #awaitPrepared(entries: readonly Prepared[]): Promise<LockResult> {
    const { timers } = this.#context.env;
    try {
      for (const entry of entries) await entry.ended(timers, Math.max(1, this.#leftMs));
    } catch (error) {
      if (!hasCode(error, 'NO_LEADER')) throw error;
      await timers.sleep(Math.max(0, this.#leftMs));
      return this.#result('waiting');
    }
    return this.#checkChanges();
  }

  #checkChanges(): Awaitable<LockResult> {
    if (!this.#isCurrent()) return this.#result('waiting');
    this.#mustOwnKeys();
    const { locks: table, pipeline, clock, views } = this.#context;
    const { locks, since, schema, read, acceptsProposed } = this.#request;
    const holder = this.#holder;
    const isStale = !matchesSchema(pipeline.catalog, schema);
    const isChanged = this.#isChangedSince(since);
    const proposed =
      acceptsProposed && this.#readText !== undefined ? table.proposed(this.#readText) : undefined;
    if (proposed !== undefined && !isStale) {
      if (proposed.timestamp > holder.dependsOn) holder.dependsOn = proposed.timestamp;
      return this.#result('unchanged', proposed.value, true);
    }
    // The caller's next snapshot must have the change, because a lock that is held is not checked again. After a
    // wait for a lock, the change is usually visible, and the commits of other rows need not be awaited.
    const mustSee =
      isChanged || read !== undefined || locks.some(({ key }) => table.proposed(key) !== undefined);
    const needsNewest = isStale || (mustSee && this.#isChangedSince(views.current.index));
    const upTo = needsNewest ? clock.now() : acceptsProposed ? 0n : holder.dependsOn;
    const status = isStale ? 'stale' : isChanged ? 'changed' : 'unchanged';
    const applying = upTo === 0n ? undefined : pipeline.visibleUpTo(upTo);
    return applying === undefined
      ? this.#read(status)
      : applying.then(this.#read.bind(this, status));
  }

  #read(status: LockResult['status']): Awaitable<LockResult> {
    const { read } = this.#request;
    const reading = read && this.#context.engine.get(read);
    return reading instanceof Promise
      ? reading.then(this.#answer.bind(this, status))
      : this.#answer(status, reading);
  }

  /** A requested row that is absent stays unlocked. */
  #answer(status: LockResult['status'], value: Uint8Array | undefined): LockResult {
    if (!this.#isCurrent()) return this.#result('waiting');
    if (value !== undefined || this.#readText === undefined) return this.#result(status, value);
    for (const { key, modes } of this.#request.locks) {
      if (key !== this.#readText) continue;
      this.#context.locks.unlock(this.#holder, key, modes);
      (this.#skipped ??= []).push(key);
    }
    return this.#result(status);
  }

  #result(status: LockResult['status'], value?: Uint8Array, isProposed = false): LockResult {
    return {
      status,
      grant: this.#holder.grant,
      blockers: noItems,
      waitedMs: Math.round(this.#waitedMs),
      skipped: this.#skipped ?? noItems,
      value,
      isProposed,
    };
  }

  /** The time counts from the first wait. */
  get #leftMs(): number {
    const nowMs = this.#context.env.clock.monotonicMs();
    return (this.#endMs ??= nowMs + lockPollMs) - nowMs;
  }

  #isCurrent(): boolean {
    const { pipeline, locks } = this.#context;
    pipeline.mustLead();
    return locks.mustHold(this.#holder.grant).sequence === this.#request.sequence;
  }

  #isChangedSince(index: number): boolean {
    const { recent } = this.#context;
    if (recent.isForgotten(index)) return true;
    if (index >= recent.lastIndex) return false;
    for (const { key } of this.#request.locks)
      if (recent.changedSince(key, index) && this.#skipped?.includes(key) !== true) return true;
    // A single key is found without sorting the recent writes.
    return this.#request.ranges.some((range) =>
      range.lt === `${range.gte}\0`
        ? recent.changedSince(range.gte, index)
        : recent.rangeChangedSince(range, index),
    );
  }

  #mustOwnKeys(): void {
    const { catalog } = this.#context.pipeline;
    const owned = ownedIn(this.#context, catalog);
    if (isWholeRing(owned)) return;
    const owner = { owned, catalog, schema: this.#request.schema };
    for (const { key } of this.#request.locks) mustOwnKey(owner, keyBytes(key));
  }
}

function preparedInTheWay(
  context: ParticipantContext,
  { locks, ranges, schema, read }: LockRequest,
): readonly Prepared[] {
  const { prepared } = context;
  if (locks.length + ranges.length === 0 && read === undefined) return [];
  const keys = locks.map(({ key }) => keyBytes(key));
  // The holder may have its lock on this row already, and `key share` has not kept writers away.
  if (read !== undefined) keys.push(read);
  const scanned = new Footprint(new Set(), ranges);
  const removed = locks.filter(({ modes }) => (modes & lockModes.remove) !== 0);
  return prepared.all.filter((entry) => {
    if (affects(context, entry, { keys }, schema)) return true;
    const { written, touched, appended } = prepared.locksOf(entry);
    if (appended.overlaps(scanned)) return true;
    return written.overlaps(scanned) || removed.some(({ key }) => touched.has(key));
  });
}
