import { assert, toHex, type Env, type TimerHandle } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';
import { keyBytes, keyText, metaName, space, type KeySpace, type KeyText } from '../format/keys.ts';
import { Footprint } from '../transaction/footprint.ts';
import { conflictsOf, lockModes, modeOfWrite, type LockModes } from '../transaction/lock-modes.ts';
import type { Effects } from '../transaction/validation.ts';
import type { LockRequest } from './shard.ts';

/** The locks of a holder expire if it has sent no request for this long, because its node may have crashed. */
export const lockLeaseMs = 8000;

/** The longest time for which a drain waits for the holders to end. */
const drainMs = 2000;
const drainPollMs = 5;

/** A transaction or session that holds or awaits locks on this shard. */
export interface Holder {
  readonly id: string;
  readonly session: string;
  /** Identifies this entry. A holder that loses its locks gets another grant. */
  readonly grant: number;
  readonly held: Map<KeyText, LockModes>;
  /** The number of its newest request. */
  sequence: number;
  readonly sinceMs: number;
  expiresMs: number;
  awaited: { readonly key: KeyText; readonly modes: LockModes } | undefined;
  wake: (() => void) | undefined;
}

/**
 * The row, table and advisory locks of one shard. They exist only in the memory of the leader. See
 * `PessimisticTransaction` in `@themisdb/coordinator` for the protocol.
 *
 * Invariants:
 * L1. Different sessions never hold conflicting modes on one key.
 * L2. While a holder has a lock on a row, no write set that conflicts with it passes validation.
 * L3. A holder loses all its locks or none, and its grant is then invalid forever.
 */
export class LockTable {
  readonly #env: Pick<Env, 'clock' | 'timers' | 'random'>;
  readonly #keys: KeySpace;
  readonly #holders = new Map<string, Holder>();
  readonly #grants = new Map<number, Holder>();
  readonly #owners = new Map<KeyText, Holder[]>();
  /** The holders that await a key, in the order of their arrival. */
  readonly #queues = new Map<KeyText, Holder[]>();
  #lastGrant: number | undefined;
  #sweep: TimerHandle | undefined;
  #drains = 0;

  constructor(env: Pick<Env, 'clock' | 'timers' | 'random'>, keys: KeySpace) {
    this.#env = env;
    this.#keys = keys;
  }

  get isEmpty(): boolean {
    return this.#owners.size === 0;
  }

  isLocked(key: KeyText): boolean {
    return this.#owners.has(key);
  }

  /**
   * Returns the holder of a request, and extends its lease.
   * @throws WRITE_CONFLICT if the request names a grant that has ended.
   */
  enter({ holder: id, session, grant }: LockRequest): Holder {
    const { clock, random, timers } = this.#env;
    if (grant !== undefined) this.mustHold(grant);
    let holder = this.#holders.get(id);
    if (holder === undefined) {
      // Grants start at a random number, so that a grant of another leader is not mistaken for one of these.
      this.#lastGrant = (this.#lastGrant ?? random.u32() * 2 ** 20) + 1;
      const waits = { awaited: undefined, wake: undefined };
      holder = {
        id,
        session,
        grant: this.#lastGrant,
        held: new Map(),
        sequence: 0,
        sinceMs: clock.monotonicMs(),
        expiresMs: 0,
        ...waits,
      };
      this.#holders.set(id, holder);
      this.#grants.set(holder.grant, holder);
      this.#sweep ??= timers.after(lockLeaseMs / 8, () => this.#expire());
    }
    holder.expiresMs = clock.monotonicMs() + lockLeaseMs;
    return holder;
  }

  /** @throws WRITE_CONFLICT if the locks of the grant are gone. */
  mustHold(grant: number): Holder {
    const holder = this.#grants.get(grant);
    if (holder !== undefined) return holder;
    throw themisError('WRITE_CONFLICT', {
      message: `the transaction lost its locks on shard ${this.#keys.shard}, because the leader changed or data moved; run it again`,
      details: { locks: 'lost' },
    });
  }

  /** Grants a lock if it is free. Otherwise returns the holders for which the caller would have to wait. */
  tryLock(holder: Holder, key: KeyText, modes: LockModes): readonly Holder[] {
    const held = holder.held.get(key) ?? 0;
    if ((held & modes) === modes) return none;
    const blockers = this.#blockers(holder, key, modes);
    if (blockers.length > 0) return blockers;
    holder.held.set(key, held | modes);
    if (held === 0) append(this.#owners, key, holder);
    if (holder.awaited?.key === key) this.stopWaiting(holder);
    return none;
  }

  /** Queues the holder, and resolves when the lock may be free, or after `timeoutMs`. It stays in the queue. */
  wait(holder: Holder, key: KeyText, modes: LockModes, timeoutMs: number): Promise<void> {
    if (holder.awaited?.key !== key) {
      this.stopWaiting(holder);
      append(this.#queues, key, holder);
    }
    holder.awaited = { key, modes };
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
    discard(this.#queues, awaited.key, holder);
    wake?.();
    this.#wake(awaited.key);
  }

  unlock(holder: Holder, key: KeyText, modes: LockModes): void {
    const held = holder.held.get(key);
    if (held === undefined) return;
    if ((held & ~modes) !== 0) holder.held.set(key, held & ~modes);
    else {
      holder.held.delete(key);
      discard(this.#owners, key, holder);
    }
    this.#wake(key);
  }

  /** Releases all locks of a holder. */
  end(id: string): void {
    const holder = this.#holders.get(id);
    if (holder === undefined) return;
    this.#holders.delete(id);
    this.#grants.delete(holder.grant);
    this.stopWaiting(holder);
    for (const key of holder.held.keys()) this.unlock(holder, key, ~0);
  }

  /** Implements `StateMachine.afterLocks`. */
  async afterLocks(work: () => Promise<unknown>, isOptional: boolean): Promise<boolean> {
    const { clock, timers } = this.#env;
    const startMs = clock.monotonicMs();
    const isOld = ({ held, sinceMs }: Holder): boolean =>
      held.size > 0 && sinceMs < startMs - drainMs;
    if (isOptional && [...this.#holders.values()].some(isOld)) return false;
    const isInUse = (): boolean => this.#owners.size + this.#queues.size > 0;
    this.#drains++;
    try {
      while (isInUse() && clock.monotonicMs() < startMs + drainMs) await timers.sleep(drainPollMs);
      if (isOptional && isInUse()) return false;
      await work();
      return true;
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
    for (const [key, owners] of this.#owners)
      if (matches(key)) for (const { id } of owners.slice()) this.end(id);
  }

  clear(): void {
    for (const id of this.#holders.keys()) this.end(id);
    assert(this.isEmpty && this.#queues.size === 0, 'every lock has a holder');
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
  mustAllow({ writeBuffer, reads, guards, points, locking }: Effects): void {
    const own = locking?.grant === undefined ? undefined : this.mustHold(locking.grant);
    if (this.isEmpty) return;
    const bulkTable = writeBuffer.bulk?.collection.id;
    // Reading the records of a bulk insert would unpack it, which is slow.
    if (bulkTable !== undefined && (reads?.size ?? 0) === 0 && !this.#hasLocksIn(bulkTable)) return;
    const check = (key: KeyText, conflicting: LockModes): void => {
      for (const { session, held } of this.#owners.get(key) ?? none)
        if (session !== own?.session && (held.get(key)! & conflicting) !== 0) throw lockedOut(key);
    };
    const tables = new Set<number>();
    writeBuffer.records.forEach(({ text, parts }) => {
      check(text, conflictsOf(modeOfWrite(parts.body === undefined)));
      tables.add(parts.collection.id);
    });
    writeBuffer.entries.forEach((entry) => {
      if (entry.isClaim) check(entry.text, conflictsOf(modeOfWrite(entry.value === undefined)));
    });
    // A pessimistic transaction has its intent lock on one shard only, and must be able to commit on the others.
    if (locking?.isPessimistic !== true)
      for (const id of tables)
        check(tableKey(this.#keys, id), conflictsOf(lockModes.intent) & ~lockModes.barrier);
    // Readers are never blocked. A writer must not rely on a row that is being deleted, such as the target of a
    // foreign key, because the deleting transaction has already looked for dependent rows.
    if (locking === undefined && tables.size === 0 && points === undefined) return;
    const scanned: { gte: KeyText; lt: KeyText }[] = [];
    for (const key of guards) check(key, lockModes.remove);
    reads?.forEach(
      (key) => check(key, lockModes.remove),
      (range) => scanned.push(range),
    );
    if (scanned.length === 0) return;
    const footprint = new Footprint(new Set(), scanned);
    for (const key of this.#owners.keys()) if (footprint.has(key)) check(key, lockModes.remove);
  }

  #hasLocksIn(collectionId: number): boolean {
    const prefix = keyText(this.#keys.owned(space.record, collectionId));
    for (const key of this.#owners.keys()) if (key.startsWith(prefix)) return true;
    return this.isLocked(tableKey(this.#keys, collectionId));
  }

  #blockers(holder: Holder, key: KeyText, modes: LockModes): readonly Holder[] {
    const [owners, queue] = [this.#owners.get(key), this.#queues.get(key)];
    if (owners === undefined && queue === undefined) return none;
    const conflicting = conflictsOf(modes);
    const isOther = ({ session }: Holder): boolean => session !== holder.session;
    const found = (owners ?? none).filter(
      (owner) => isOther(owner) && (owner.held.get(key)! & conflicting) !== 0,
    );
    // A session that already has a lock on the key passes the queue, whose members may be waiting for it.
    if (owners?.every(isOther) === false) return found;
    for (const waiter of queue ?? none) {
      if (waiter === holder) break;
      if (isOther(waiter) && (waiter.awaited!.modes & conflicting) !== 0) found.push(waiter);
    }
    return found;
  }

  #wake(key: KeyText): void {
    for (const waiter of this.#queues.get(key) ?? none)
      if (this.#blockers(waiter, key, waiter.awaited!.modes).length === 0) waiter.wake?.();
  }

  #expire(): void {
    const { clock, timers } = this.#env;
    for (const { id, expiresMs } of this.#holders.values())
      if (expiresMs < clock.monotonicMs()) this.end(id);
    this.#sweep =
      this.#holders.size === 0 ? undefined : timers.after(lockLeaseMs / 8, () => this.#expire());
  }
}

const none: readonly Holder[] = [];

function append(lists: Map<KeyText, Holder[]>, key: KeyText, holder: Holder): void {
  const list = lists.get(key);
  if (list === undefined) lists.set(key, [holder]);
  else list.push(holder);
}

function discard(lists: Map<KeyText, Holder[]>, key: KeyText, holder: Holder): void {
  const list = lists.get(key)!;
  if (list.length === 1) lists.delete(key);
  else list.splice(list.indexOf(holder), 1);
}

/** The key of a table lock, which is also the key of the table's definition. */
export function tableKey(keys: KeySpace, collectionId: number): KeyText {
  return keyText(keys.meta(metaName.collection, collectionId));
}

function lockedOut(key: KeyText): Error {
  return themisError('WRITE_CONFLICT', {
    message:
      'the transaction was not committed because an SQL transaction has locked a row or table that it uses; run it again',
    details: { lockedKey: toHex(keyBytes(key)) },
  });
}
