import { appended, noItems, toHex, type Env, type TimerHandle } from '@themisdb/base';
import { assert } from '@themisdb/base/shared-state';
import { retryError } from '@themisdb/protocol';
import { keyBytes, space, spaceOf, type KeySpace, type KeyText } from '../format/keys.ts';
import { Footprint } from '../commit/footprint.ts';
import {
  conflictsOf,
  lockModes,
  modeOfWrite,
  optimisticTableConflicts,
  type LockModes,
} from '../commit/lock-modes.ts';
import { modeOfRecord } from '../commit/row-lock-modes.ts';
import type { Effects } from '../commit/validation.ts';
import { HoldersByMode } from './holders-by-mode.ts';
import type { LockChange, LockListener } from './table-lock-notices.ts';
import type { LockRequest } from './shard.ts';
import type { BuiltCommand, CommitPosition } from '../mvcc/shard-state.ts';
import type { Timestamp } from '../contract/transaction.ts';
import type { Pace } from '../contract/command-log.ts';

/** The locks of a holder expire if it has sent no request for this long, because its node may have crashed. */
export const lockLeaseMs = 8000;
/**
 * A session gives up its advisory locks if no leader has confirmed them for this long. A new leader grants none for
 * `advisoryGraceMs`, so the earlier holders have given up by then.
 */
export const advisoryLeaseMs = 5000;
export const advisoryGraceMs: number = advisoryLeaseMs + 1000;

const sweepMs = lockLeaseMs / 8;

/** A waiter learns of this many owners at most. It learns of the others as these leave. */
const blockersMax = 64;
/** Added to the modes of a waiter that already has a lock on its key, and therefore passes the queue. */
const upgrade = 1 << 16;

/** The longest time for which a drain waits for the holders to end. */
const drainMs = 2000;
const drainPollMs = 5;
/** A larger transaction keeps all its locks until it is applied. */
const earlyLocksMax = 256;

/** A transaction or session that holds or awaits locks on this shard. */
export interface Holder {
  readonly id: string;
  session: string;
  /** See `LockRequest.node`. */
  node: number | undefined;
  /** Identifies this entry. A holder that loses its locks gets another grant. */
  readonly grant: number;
  readonly held: Map<KeyText, LockModes>;
  /** The number of its newest request. */
  sequence: number;
  expiresMs: number;
  /** `ticket` is its position in the queue. */
  awaited:
    { readonly key: KeyText; readonly modes: LockModes; readonly ticket: number } | undefined;
  wake: (() => void) | undefined;
  /** The newest proposed version that the holder has read, or 0. */
  dependsOn: Timestamp;
}

/** A holder as it is handed to the next leader. */
export type HolderLocks = {
  readonly id: string;
  readonly session: string;
  readonly grant: number;
  readonly sequence: number;
  readonly held: readonly (readonly [KeyText, LockModes])[];
};

/** A version of a row that is in the log, but not yet applied. */
export interface ProposedRow {
  readonly value: Uint8Array;
  readonly timestamp: Timestamp;
}

/**
 * The row, table and advisory locks of one shard. They exist only in the memory of the leader, which may hand them to
 * its successor (see `Handover`). See
 * `PessimisticLocks` in `@themisdb/coordinator` for the protocol.
 *
 * Invariants:
 * L1. Different sessions never hold conflicting modes on one key.
 * L2. While a holder has a lock on a row, no write set that conflicts with it passes validation.
 * L3. A holder loses all its locks or none, and its grant is then invalid forever.
 * L4. The cost of a request does not depend on the number of waiters.
 */
export class LockTable {
  readonly #env: Pick<Env, 'clock' | 'timers' | 'random'>;
  readonly #keys: KeySpace;
  readonly #onChange: LockListener | undefined;
  readonly #holders = new Map<string, Holder>();
  readonly #grants = new Map<number, Holder>();
  readonly #owners = new HoldersByMode<Holder>();
  readonly #queues = new HoldersByMode<Holder>();
  readonly #proposed = new Map<KeyText, ProposedRow>();
  #lastTicket = 0;
  #lastGrant: number | undefined;
  #sweep: TimerHandle | undefined;
  #sweepAtMs = 0;
  #drains = 0;

  constructor(
    env: Pick<Env, 'clock' | 'timers' | 'random'>,
    keys: KeySpace,
    onChange?: LockListener,
  ) {
    this.#onChange = onChange;
    this.#env = env;
    this.#keys = keys;
  }

  get isEmpty(): boolean {
    return this.#owners.size === 0;
  }

  get lockedKeys(): number {
    return this.#owners.size;
  }

  isLocked(key: KeyText): boolean {
    return this.#owners.has(key);
  }

  /** Whether another session holds one of the `conflicting` modes on a key. */
  isHeldByOther(key: KeyText, conflicting: LockModes, ownSession: string | undefined): boolean {
    for (const { modes, holders } of this.#owners.of(key))
      if ((modes & conflicting) !== 0)
        for (const { session } of holders) if (session !== ownSession) return true;
    return false;
  }

  /**
   * Returns the holder of a request, and extends its lease.
   * @throws WRITE_CONFLICT if the request names a grant that has ended.
   */
  enter({ holder: id, session, node, grant }: LockRequest): Holder {
    const { clock, random } = this.#env;
    if (grant !== undefined) this.mustHold(grant);
    let holder = this.#holders.get(id);
    if (holder === undefined) {
      // Grants start at a random number, so that a grant of another leader is not mistaken for one of these.
      this.#lastGrant = (this.#lastGrant ?? random.u32() * 2 ** 20) + 1;
      holder = this.#add(id, session, this.#lastGrant);
      if (this.#sweep === undefined) this.#scheduleSweep();
    }
    // See `LockHolder.joinSession`.
    holder.session = session;
    holder.node = node;
    holder.expiresMs = clock.monotonicMs() + lockLeaseMs;
    return holder;
  }

  #add(id: string, session: string, grant: number): Holder {
    const holder: Holder = {
      id,
      session,
      node: undefined,
      grant,
      held: new Map(),
      sequence: 0,
      expiresMs: 0,
      awaited: undefined,
      wake: undefined,
      dependsOn: 0n,
    };
    this.#holders.set(id, holder);
    this.#grants.set(grant, holder);
    return holder;
  }

  /** Returns the holders, except for the largest ones if they have more than `locksMax` locks together. */
  list(locksMax: number): { readonly holders: HolderLocks[]; readonly isComplete: boolean } {
    assert(this.#proposed.size === 0, 'locks are handed over only while no commit is in flight');
    const holders: HolderLocks[] = [];
    const bySize = [...this.#holders.values()].sort((a, b) => a.held.size - b.held.size);
    let count = 0;
    for (const { id, session, grant, sequence, held } of bySize) {
      count += held.size;
      if (count <= locksMax) holders.push({ id, session, grant, sequence, held: [...held] });
    }
    return { holders, isComplete: count <= locksMax };
  }

  /** Takes over the holders of the previous leader, each with a new lease. Waiters queue again with their next request. */
  adopt(holders: readonly HolderLocks[]): void {
    assert(this.#holders.size === 0, 'a follower has no holders');
    for (const { id, session, grant, sequence, held } of holders) {
      const holder = this.#add(id, session, grant);
      holder.sequence = sequence;
      holder.expiresMs = this.#env.clock.monotonicMs() + lockLeaseMs;
      for (const [key, modes] of held) this.#setModes(holder, key, modes);
    }
    if (holders.length > 0 && this.#sweep === undefined) this.#scheduleSweep();
  }

  /** In a mirror: copies a lock of the owner. It needs no lease, because the owner announces its end too. */
  follow({ id, session, key, modes }: LockChange): void {
    const holder = this.#holders.get(id) ?? this.#add(id, session, 0);
    this.#setModes(holder, key, modes);
    if (holder.held.size === 0) this.end(id);
  }

  /** @throws WRITE_CONFLICT if the locks of the grant are gone. */
  mustHold(grant: number): Holder {
    const holder = this.#grants.get(grant);
    if (holder !== undefined) return holder;
    throw retryError(
      'locks lost',
      `the transaction lost its locks on shard ${this.#keys.shard}, because the leader changed or data moved; run it again`,
    );
  }

  /** Grants a lock if it is free. Otherwise returns the holders for which the caller would have to wait. */
  tryLock(holder: Holder, key: KeyText, modes: LockModes): readonly Holder[] {
    const held = holder.held.get(key) ?? 0;
    if ((held & modes) === modes) return none;
    const blockers = this.#blockers(holder, key, modes);
    if (blockers.length > 0) return blockers;
    this.#setModes(holder, key, held | modes);
    if (holder.awaited?.key === key) this.stopWaiting(holder);
    return none;
  }

  /** Queues the holder, and resolves when the lock may be free, or after `timeoutMs`. It stays in the queue. */
  wait(holder: Holder, key: KeyText, modes: LockModes, timeoutMs: number): Promise<void> {
    if (holder.awaited?.key !== key) {
      this.stopWaiting(holder);
      const queued = holder.held.has(key) ? modes | upgrade : modes;
      holder.awaited = { key, modes: queued, ticket: ++this.#lastTicket };
      this.#queues.add(key, queued, holder);
    }
    return new Promise((resolve) => {
      const timer = this.#env.timers.after(timeoutMs, resolve);
      holder.wake = () => {
        timer.cancel();
        resolve();
      };
    });
  }

  stopWaiting(holder: Holder): void {
    const { awaited, wake } = holder;
    if (awaited === undefined) return;
    holder.awaited = holder.wake = undefined;
    this.#queues.delete(awaited.key, awaited.modes, holder);
    wake?.();
    this.#wake(awaited.key);
  }

  unlock(holder: Holder, key: KeyText, modes: LockModes): void {
    const held = holder.held.get(key);
    if (held === undefined) return;
    this.#setModes(holder, key, held & ~modes);
    this.#wake(key);
  }

  /** Releases all locks of a holder. */
  end(id: string): void {
    const holder = this.#holders.get(id);
    if (holder === undefined) return;
    this.#holders.delete(id);
    this.#grants.delete(holder.grant);
    this.stopWaiting(holder);
    holder.held.forEach((modes, key) => {
      this.#owners.delete(key, modes, holder);
      this.#onChange?.(holder, key, modes, 0);
      this.#wake(key);
    });
    holder.held.clear();
  }

  /** Extends the leases of a process that is known to exist, although it does not run. */
  renewAllOf(node: number): void {
    const expiresMs = this.#env.clock.monotonicMs() + lockLeaseMs;
    for (const holder of this.#holders.values())
      if (holder.node === node) holder.expiresMs = expiresMs;
  }

  /** Ends the holders of a process that is known to have ended, without waiting for their leases. */
  endAllOf(node: number): void {
    for (const holder of this.#holders.values()) if (holder.node === node) this.end(holder.id);
  }

  /**
   * Runs `work`, which makes transactions lose their locks, once the present holders have ended, or else after two
   * seconds. New holders are held back until the work is done.
   */
  async afterLocks<Result>(work: () => Promise<Result>): Promise<Result> {
    const { clock, timers } = this.#env;
    const startMs = clock.monotonicMs();
    const isInUse = (): boolean => this.#owners.size + this.#queues.size > 0;
    this.#drains++;
    try {
      while (isInUse() && clock.monotonicMs() < startMs + drainMs) await timers.sleep(drainPollMs);
      return await work();
    } finally {
      this.#drains--;
    }
  }

  /** Delays a holder without locks during a drain. Returns undefined if it may proceed at once. */
  holdBack(holder: Holder): Promise<void> | undefined {
    const isNew = holder.held.size === 0 && holder.awaited === undefined;
    return this.#drains > 0 && isNew ? this.#env.timers.sleep(4 * drainPollMs) : undefined;
  }

  /** Ends the holders that have locked a matching key. */
  revoke(matches: (key: KeyText) => boolean): void {
    for (const { id, held } of this.#holders.values())
      if ([...held.keys()].some(matches)) this.end(id);
  }

  clear(): void {
    for (const id of this.#holders.keys()) this.end(id);
    assert(this.isEmpty && this.#queues.size === 0, 'every lock has a holder');
    this.#proposed.clear();
    this.#sweep?.cancel();
    this.#sweep = undefined;
  }

  /** Returns at most `limit` keys with a prefix on which the holder could not get `modes`. */
  lockedWith(prefix: string, holder: Holder, modes: LockModes, limit: number): KeyText[] {
    const found: KeyText[] = [];
    for (const key of this.#owners.keys())
      if (key.startsWith(prefix) && this.#blockers(holder, key, modes).length > 0)
        if (found.push(key) === limit) break;
    return found;
  }

  /**
   * Enforces invariant L2 for a write set.
   * @throws WRITE_CONFLICT with `details.lockedKey`, or if the write set's own locks are gone.
   */
  mustAllow(effects: Effects): void {
    const { writeBuffer, reads, guards, points, locking } = effects;
    const own = locking?.grant === undefined ? undefined : this.mustHold(locking.grant);
    if (locking?.advisoryGrant !== undefined) this.mustHold(locking.advisoryGrant);
    if (this.isEmpty || (own !== undefined && this.#holders.size === 1)) return;
    const check = (key: KeyText, conflicting: LockModes): void => {
      if (this.isHeldByOther(key, conflicting, own?.session)) throw lockedOut(key);
    };
    const tables = new Set<number>();
    writeBuffer.records.forEach((record) => {
      if (this.isHeldByOther(record.text, ~0, own?.session))
        check(record.text, conflictsOf(modeOfRecord(record)));
      tables.add(record.parts.collection.id);
    });
    writeBuffer.entries.forEach((entry) => {
      if (entry.isClaim) check(entry.text, conflictsOf(modeOfWrite(entry.value === undefined)));
    });
    // A pessimistic transaction has its intent lock on one shard only, and must be able to commit on the others.
    if (locking?.isPessimistic !== true)
      for (const id of tables) check(tableKey(this.#keys, id), optimisticTableConflicts);
    // An open insert has found its points absent, and its commit would replace these.
    if (locking?.isPessimistic !== true)
      points?.forEachLockKey(
        (series) => this.isHeldByOther(series, ~0, own?.session),
        (key) => check(key, conflictsOf(lockModes['key share'])),
      );
    // Readers are never blocked. A writer must not rely on a row that is being deleted, because the deleting transaction
    // has already looked for dependent rows. The target of a foreign key is a guard, which FOR UPDATE keeps away too.
    if (locking === undefined && tables.size === 0 && points === undefined) return;
    for (const key of guards) check(key, conflictsOf(lockModes['key share']));
    if (effects.ignoresLocksOnReads === true) return;
    const scanned: { gte: KeyText; lt: KeyText }[] = [];
    reads?.forEach(
      (key) => check(key, lockModes.remove),
      (range) => scanned.push(range),
    );
    if (scanned.length === 0) return;
    const footprint = new Footprint(new Set(), scanned);
    for (const key of this.#owners.keys()) if (footprint.has(key)) check(key, lockModes.remove);
  }

  /**
   * Makes a one-phase commit release its transaction's locks. Those on the rows that it updates are released at once
   * (early lock release), so that a hot row is not limited to one commit for each round of replication. The next holder
   * may read the proposed version, under these rules:
   *
   * E1. Its client learns no value and no error before that version is applied.
   * E2. It commits only with its grant, and so later in the same log and term.
   * E3. A proposal that is undone ends the grants of its transaction and of all that depend on it.
   * E4. Every other new holder waits until the version is applied.
   *
   * `docs/internals/locks.md` describes the model that shows each rule to be necessary.
   */
  releaseWith(
    built: BuiltCommand,
    { locking, writeBuffer }: Effects,
    timestamp: Timestamp,
  ): BuiltCommand {
    if (locking?.isPessimistic !== true || locking.grant === undefined) return built;
    const holder = this.#grants.get(locking.grant);
    if (holder === undefined) return built;
    const rows: KeyText[] = [];
    if (built.catalog === undefined && holder.held.size <= earlyLocksMax)
      writeBuffer.records.forEach(({ key, text, committed }) => {
        // Nothing is gained without a waiter, and most rows have none.
        if (committed === undefined || !this.#queues.has(text)) return;
        const put = built.command.operations.find(
          (each) => each.type === 'put' && each.key === key,
        );
        if (put?.type !== 'put') return;
        rows.push(text);
        this.#proposed.set(text, { value: put.value, timestamp });
        this.unlock(holder, text, ~0);
      });
    const end = (): void => {
      for (const text of rows)
        if (this.#proposed.get(text)?.timestamp === timestamp) this.#proposed.delete(text);
      this.end(holder.id);
    };
    const { command, written, ranges = noItems, catalog, version, counts } = built;
    return {
      command,
      written,
      ranges,
      catalog,
      version,
      counts,
      applied: (position: CommitPosition) => {
        built.applied?.(position);
        end();
      },
      undo: () => {
        built.undo?.();
        end();
        for (const { id, dependsOn } of this.#holders.values())
          if (dependsOn >= timestamp) this.end(id);
      },
    };
  }

  /** A commit that may hand a row on does not wait to be batched. */
  paceOf(locking: Effects['locking']): Pace {
    return locking?.isPessimistic === true && this.#queues.size > 0 ? 'eager' : 'batched';
  }

  /** Returns the version of a row whose lock was released early, until it is applied. */
  proposed(key: KeyText): ProposedRow | undefined {
    return this.#proposed.size === 0 ? undefined : this.#proposed.get(key);
  }

  #setModes(holder: Holder, key: KeyText, modes: LockModes): void {
    const before = holder.held.get(key);
    if (before !== undefined) this.#owners.delete(key, before, holder);
    this.#onChange?.(holder, key, before ?? 0, modes);
    if (modes === 0) return void holder.held.delete(key);
    holder.held.set(key, modes);
    this.#owners.add(key, modes, holder);
  }

  /**
   * Returns the conflicting owners, and of the conflicting waiters ahead only the first of each mode. Every blocked
   * holder has a blocker, so a deadlock always leaves a cycle in the wait-for graph.
   */
  #blockers(holder: Holder, key: KeyText, modes: LockModes): readonly Holder[] {
    const owners = this.#owners.of(key);
    const queues = this.#queues.of(key);
    if (owners.length + queues.length === 0) return none;
    const conflicting = conflictsOf(modes);
    let found: Holder[] = [];
    for (const group of owners) {
      if ((group.modes & conflicting) === 0) continue;
      for (const owner of group.holders) {
        if (owner.session !== holder.session) found = appended(found, owner);
        if (found.length === blockersMax) return found;
      }
    }
    // An owner passes the queue, whose members may be waiting for it.
    if (holder.held.has(key)) return found;
    const ticket = holder.awaited?.key === key ? holder.awaited.ticket : Infinity;
    const awaitsOwner = found.length > 0;
    for (const group of queues) {
      const [first] = group.holders;
      const isAhead = first!.awaited!.ticket < ticket && first!.session !== holder.session;
      // A waiter whose blockers all block this holder too is no cause of a deadlock, and must not be its victim.
      const isRedundant = awaitsOwner && (conflictsOf(group.modes) & ~conflicting) === 0;
      if (isAhead && !isRedundant && (group.modes & conflicting) !== 0)
        found = appended(found, first!);
    }
    return found;
  }

  /** Wakes the first waiter of each mode if its turn has come. It wakes the next one as it leaves the queue. */
  #wake(key: KeyText): void {
    for (const { modes, holders } of this.#queues.of(key)) {
      const [first] = holders;
      // Among upgrades, the first can be waiting for a later one.
      const next = this.#blockers(first!, key, modes)[0] ?? first!;
      const isQueued = holders instanceof Set ? holders.has(next) : next === first;
      if (isQueued && this.#blockers(next, key, modes).length === 0) next.wake?.();
    }
  }

  #scheduleSweep(): void {
    const { clock, timers } = this.#env;
    this.#sweepAtMs = clock.monotonicMs() + sweepMs;
    this.#sweep = timers.after(sweepMs, this.#expire.bind(this));
  }

  #expire(): void {
    const nowMs = this.#env.clock.monotonicMs();
    // No holder could renew its lease while this process was paused, so that time does not count.
    const pausedMs = Math.max(0, nowMs - this.#sweepAtMs);
    for (const holder of this.#holders.values()) {
      holder.expiresMs = Math.min(holder.expiresMs + pausedMs, nowMs + lockLeaseMs);
      if (holder.expiresMs < nowMs) this.end(holder.id);
    }
    this.#sweep = undefined;
    if (this.#holders.size > 0) this.#scheduleSweep();
  }
}

const none: readonly Holder[] = [];

/** The key of a table lock, which is also the key of the table's definition. */
export function tableKey(keys: KeySpace, collectionId: number): KeyText {
  return keys.definitionText(collectionId);
}

function lockedOut(key: KeyText): Error {
  return retryError(
    spaceOf(keyBytes(key)) === space.meta ? 'table locked' : 'row locked',
    'the transaction was not committed because an SQL transaction has locked a row or table that it uses; run it again',
    { lockedKey: toHex(keyBytes(key)) },
  );
}
