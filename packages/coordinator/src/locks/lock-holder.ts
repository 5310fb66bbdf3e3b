import {
  allOrFirstError,
  andThen,
  hasCode,
  throwIfAborted,
  utf8Encode,
  type Abortable,
  type Awaitable,
  type Env,
  type TimerHandle,
  TimeSlice,
} from '@themisdb/base';
import { themisError, retryError, retryReasonOf } from '@themisdb/protocol';
import {
  type KeyLock,
  type LockCounts,
  type LockMode,
  type LockRequest,
  type LockResult,
  type LockWait,
  type SchemaVersions,
  type Shard,
  type WaitPolicy,
  keyText,
} from '@themisdb/storage';
import {
  advisoryLeaseMs,
  lockLeaseMs,
  sinceWithoutReads,
  tableKey,
} from '@themisdb/storage/participant';
import {
  KeySpace,
  metaName,
  space,
  spaceOfText,
  type KeyText,
  type TextRange,
} from '@themisdb/storage/format';
import { lockModes, withWeaker, type LockModes } from '@themisdb/storage/commit';
import { catalogShardId, soleOwnerOf, type ShardMap } from '@themisdb/sharding';
import type { CollectionInfo } from '@themisdb/catalog';
import type { PendingReleases } from './pending-releases.ts';

export interface LockHolderDeps {
  readonly env: Pick<Env, 'clock' | 'timers' | 'random'>;
  readonly shards: ReadonlyMap<number, Shard>;
  readonly counts?: LockCounts;
  readonly releases?: PendingReleases;
}

/** Every lock on a table begins on the same shard, so that two cannot deadlock: its only one, or else shard 1. */
export function firstShardToLock(map: ShardMap, table: CollectionInfo | undefined): number {
  return soleOwnerOf(map, table)?.shard ?? catalogShardId;
}

export interface LockHolderOptions {
  /** Holders of one session do not block each other. Default: a session of its own. */
  readonly session?: string | undefined;
  /** Whether the caller retries after a deadlock, which makes it the preferred victim. */
  readonly isRestartable?: boolean | undefined;
  /** Makes the locks a lease on both sides. Called once they are gone, or unconfirmed for `advisoryLeaseMs`. */
  readonly onLost?: ((error: Error) => void) | undefined;
}

export interface Acquisition extends LockWait {
  readonly policy?: WaitPolicy | undefined;
  /** The log index of the state that the caller has read. */
  readonly since?: number | undefined;
  /** Key ranges that are checked for changes, but not locked. */
  readonly ranges?: readonly TextRange[] | undefined;
  readonly schema?: SchemaVersions | undefined;
  /** See `LockRequest`. */
  readonly read?: Uint8Array | undefined;
  /** Set if the client will learn the result, so that it must be committed, and come from the current leader. */
  readonly isRevealed?: boolean | undefined;
  /** Set if this node has confirmed the leader since the client's statement arrived. */
  readonly isLeaderKnown?: boolean | undefined;
}

export type Acquired = Pick<LockResult, 'skipped' | 'value' | 'isProposed'> & {
  readonly status: Exclude<LockResult['status'], 'waiting'>;
};

interface OnShard {
  /** Undefined until the leader has responded. */
  grant: number | undefined;
  readonly held: Map<KeyText, LockModes>;
  /** The number of the newest request. The shard answers an older one with `waiting`, at once and forever. */
  sequence: number;
  /** Settles when the releases that were sent have been served. */
  releasing: Promise<unknown> | undefined;
  /** The sessions for which the running request waits. */
  blockers: readonly string[];
  /** The locks of the running request. */
  requested?: readonly KeyLock[] | undefined;
}

/** A holder between two requests, as JSON. */
export interface HolderImage {
  readonly id: string;
  readonly sequence: number;
  readonly shards: readonly {
    readonly shard: number;
    readonly grant?: number | undefined;
    readonly held: readonly (readonly [KeyText, LockModes])[];
  }[];
  readonly log: readonly (KeyLock & { readonly shard: number })[];
}

const locksPerRequestMax = 5000;
const noSchema: SchemaVersions = new Map();
const none: readonly never[] = [];
const unchanged: Acquired = { status: 'unchanged', skipped: none };

/** The client of the shards' lock tables, for one transaction or session. See `LockTable`. */
export class LockHolder {
  /** Called before locks are requested. */
  onRequest: ((shard: number) => void) | undefined;
  readonly #deps: LockHolderDeps;
  readonly #options: LockHolderOptions;
  /** Sorts by age, youngest last. */
  #id: string;
  #session: string;
  readonly #shards = new Map<number, OnShard>();
  /** The locks that were requested, in order, with only the modes that were new. */
  #log: (KeyLock & { readonly shard: number })[] = [];
  #sequence = 0;
  #waits = 0;
  #heartbeat: TimerHandle | undefined;
  #lease: { readonly sinceMs: number; readonly timer: TimerHandle } | undefined;
  #isVictim = false;
  #isClosed = false;
  declare private isKept?: boolean;

  constructor(deps: LockHolderDeps, options: LockHolderOptions = {}) {
    const { clock, random } = deps.env;
    const age = Math.floor(clock.nowMs()).toString(16).padStart(12, '0');
    this.#deps = deps;
    this.#options = options;
    this.#id = `${options.isRestartable === true ? '~' : ''}${age}${random.u32().toString(32)}.${random.u32().toString(32)}`;
    this.#session = options.session ?? this.#id;
  }

  get session(): string {
    return this.#session;
  }

  /** Sets the option `session`. Each shard learns it with the next request or heartbeat. */
  joinSession(session: string): void {
    this.#session = session;
  }

  /** The grant of each shard on which locks are held, which a commit must present. */
  get grants(): Map<number, number> {
    const grants = new Map<number, number>();
    this.#shards.forEach(({ held, grant }, shard) => held.size > 0 && grants.set(shard, grant!));
    return grants;
  }

  /** The position for `releaseTo`, which is also the number of locks that were requested. */
  get mark(): number {
    return this.#log.length;
  }

  /** Grows whenever a request has had to wait for another session. */
  get waits(): number {
    return this.#waits;
  }

  /** The locks of the requests that have been told to wait. */
  get awaited(): readonly KeyLock[] {
    return [...this.#shards.values()].flatMap(({ blockers, requested = [] }) =>
      blockers.length === 0 ? [] : requested,
    );
  }

  /** Implements `TransactionLocks.onTable`. */
  onTable(id: number): { readonly mode: LockMode; readonly isGranted: boolean }[] {
    let [held, wanted] = [0, 0];
    for (const [shard, here] of this.#shards) {
      const key = tableKey(new KeySpace(shard), id);
      held |= here.held.get(key) ?? 0;
      if (here.blockers.length > 0)
        wanted |= here.requested?.find((lock) => lock.key === key)?.modes ?? 0;
    }
    return (Object.keys(lockModes) as LockMode[])
      .filter((mode) => ((held | wanted) & lockModes[mode]) !== 0)
      .map((mode) => ({ mode, isGranted: (wanted & lockModes[mode]) === 0 }));
  }

  holds(shard: number, key: KeyText, modes: LockModes): boolean {
    const held = this.#shards.get(shard)?.held.get(key) ?? 0;
    // The modes of a table have no order, and those of an advisory lock are released separately.
    return ((spaceOfText(key) === space.meta ? held : withWeaker(held)) & modes) === modes;
  }

  /**
   * Acquires locks on one shard in the given order, and reports whether their keys have changed. Locks that are
   * already held are left out. Calls for one shard must not overlap.
   *
   * @throws The errors of `TransactionLocks`; WRITE_CONFLICT if earlier locks are lost or a key has moved.
   */
  acquire(shard: number, given: readonly KeyLock[], how: Acquisition): Awaitable<Acquired> {
    const locks = this.#notHeld(shard, given);
    const {
      policy = 'wait',
      since = sinceWithoutReads,
      ranges = none,
      schema = noSchema,
      read,
      isRevealed = false,
    } = how;
    if (locks.length + ranges.length === 0 && read === undefined && !isRevealed) return unchanged;
    this.onRequest?.(shard);
    if (locks.length > locksPerRequestMax) return this.#acquireInParts(shard, locks, how);
    const here = this.#on(shard);
    if (here.releasing !== undefined) return this.#acquireAfterRelease(shard, locks, how);
    for (let i = 0; i < locks.length; i++) {
      const { key, modes } = locks[i]!;
      this.#log.push({ shard, key, modes: modes & ~(here.held.get(key) ?? 0) });
    }
    const request = {
      sequence: this.#nextSequence(here),
      locks,
      ranges,
      since,
      schema,
      policy,
      read,
      isConfirmed: isRevealed && how.isLeaderKnown !== true,
      acceptsProposed: !isRevealed,
    };
    if (this.#deps.counts !== undefined) this.#deps.counts.requests++;
    const first = this.#send(shard, request);
    const isAnswered = !(first instanceof Promise) && first.status !== 'waiting';
    return andThen(isAnswered ? first : this.#poll(shard, request, how, first), (result) =>
      noteGranted(result, here, locks),
    );
  }

  async #acquireAfterRelease(
    shard: number,
    locks: readonly KeyLock[],
    how: Acquisition,
  ): Promise<Acquired> {
    await untilReleased(this.#on(shard));
    return await this.acquire(shard, locks, how);
  }

  #notHeld(shard: number, locks: readonly KeyLock[]): readonly KeyLock[] {
    for (let i = 0; i < locks.length; i++)
      if (this.holds(shard, locks[i]!.key, locks[i]!.modes))
        return locks.filter(({ key, modes }) => !this.holds(shard, key, modes));
    return locks;
  }

  async #acquireInParts(
    shard: number,
    locks: readonly KeyLock[],
    how: Acquisition,
  ): Promise<Acquired> {
    let { status, skipped } = unchanged;
    const slice = TimeSlice.urgent(this.#deps.env);
    for (let at = 0; at < locks.length; at += locksPerRequestMax) {
      if (at > 0) await slice.pause();
      const result = await this.acquire(shard, locks.slice(at, at + locksPerRequestMax), how);
      if (status !== 'stale' && result.status !== 'unchanged') status = result.status;
      skipped = skipped.concat(result.skipped);
    }
    return { status, skipped };
  }

  /** Locks a table on all shards. @param first See `firstShardToLock`. */
  async lockTable(id: number, mode: LockMode, how: Acquisition, first: number): Promise<void> {
    const lock = async (shard: number): Promise<unknown> =>
      this.acquire(
        shard,
        [{ key: tableKey(new KeySpace(shard), id), modes: lockModes[mode] }],
        how,
      );
    await lock(first);
    await allOrFirstError([...this.#deps.shards.keys()].map(lock));
  }

  /** @throws WRITE_CONFLICT if the locks on one of the shards are lost. */
  confirm(shards: Iterable<number>): Awaitable<void> {
    return allOrFirstError([...shards].map((shard) => this.#send(shard, { isConfirmed: true })));
  }

  /** Releases the locks that were requested after `mark`, except for those that `keeps` selects. */
  releaseTo(mark: number, keeps?: (key: KeyText) => boolean): void {
    this.#release(this.#log.splice(mark).filter(({ key }) => keeps?.(key) !== true));
  }

  release(shard: number, lock: KeyLock): void {
    this.#log = this.#log.filter(({ key, modes }) => key !== lock.key || modes !== lock.modes);
    this.#release([{ shard, ...lock }]);
  }

  /** Releases all locks. If a request is lost, they expire with their lease. */
  close(): void {
    this.#isClosed = true;
    this.#heartbeat?.cancel();
    this.#lease?.timer.cancel();
    for (const [shard, here] of this.#shards) {
      const unlocking = this.#deps.shards
        .get(shard)!
        .unlock(this.#id)
        .catch(() => undefined);
      if (here.held.size > 0) this.#noteRelease(shard, unlocking);
    }
    this.#shards.clear();
  }

  /** Waits for the releases that were sent. @param isLast Set to forget the locks, so that `close` leaves them. */
  async exportImage(isLast: boolean): Promise<HolderImage> {
    for (const here of this.#shards.values()) await untilReleased(here);
    const shards = Array.from(this.#shards, ([shard, { grant, held }]) => ({
      shard,
      grant,
      held: [...held],
    }));
    if (isLast) this.#shards.clear();
    return { id: this.#id, sequence: this.#sequence, shards, log: this.#log };
  }

  /** Becomes the holder of the image, which continues this one or replaces one without locks. */
  adoptImage({ id, sequence, shards, log }: HolderImage): void {
    [this.#id, this.#sequence, this.#log] = [id, sequence, [...log]];
    for (const { shard, grant, held } of shards)
      this.#shards.set(shard, { ...this.#on(shard), grant, held: new Map(held) });
  }

  /** Forgets the locks on a shard that has released them on its own. */
  forget(shard: number): void {
    this.#shards.delete(shard);
  }

  #release(locks: readonly (KeyLock & { readonly shard: number })[]): void {
    for (const [shard, here] of this.#shards) {
      const releases = locks.filter((lock) => lock.shard === shard);
      if (releases.length === 0) continue;
      for (const { key, modes } of releases) {
        const left = (here.held.get(key) ?? 0) & ~modes;
        if (left === 0) here.held.delete(key);
        else here.held.set(key, left);
      }
      // Without locks, it does not matter any more whether the grant is still valid.
      if (here.held.size === 0) here.grant = undefined;
      const sequence = this.#nextSequence(here);
      const send = async (): Promise<unknown> => this.#send(shard, { sequence, releases });
      here.releasing = (here.releasing?.then(send) ?? send()).catch(() => undefined);
      this.#noteRelease(shard, here.releasing);
    }
  }

  /** A shard that this node leads releases its locks before any other request can reach it. */
  #noteRelease(shard: number, releasing: Promise<unknown>): void {
    if (!this.#deps.shards.get(shard)!.isLocal) this.#deps.releases?.add(this.#session, releasing);
  }

  /** Releases the locks of an idle retry, unless staged writes rely on them. */
  expire(): void {
    if (this.isKept !== true) this.close();
  }

  /** Keeps the locks until `close`. Returns false if they have expired. */
  tryKeep(): boolean {
    return (this.isKept = !this.#isClosed);
  }

  #nextSequence(here: OnShard): number {
    return (here.sequence = ++this.#sequence);
  }

  #on(shard: number): OnShard {
    if (this.#isClosed) throw ended();
    let here = this.#shards.get(shard);
    if (here === undefined) {
      here = { grant: undefined, held: new Map(), sequence: 0, releasing: undefined, blockers: [] };
      this.#shards.set(shard, here);
    }
    this.#heartbeat ??= this.#scheduleHeartbeat();
    return here;
  }

  /** Repeats a request until it is granted. */
  async #poll(
    shard: number,
    request: Partial<LockRequest>,
    { signal, timeoutMs, onWait }: LockWait,
    first: Awaitable<LockResult>,
  ): Promise<LockResult> {
    const here = this.#on(shard);
    const limit = new WaitLimit(this.#deps.env, signal, timeoutMs);
    here.requested = request.locks;
    try {
      for (let sent = first; ; sent = this.#send(shard, request)) {
        const result = await limit.race(Promise.resolve(sent));
        if (this.#isClosed) throw ended();
        const { status, blockers, waitedMs } = result;
        if (waitedMs > 0) onWait?.(blockers, waitedMs);
        if (waitedMs > 0) this.#waits++;
        if (status !== 'waiting') return result;
        if (request.sequence !== here.sequence)
          throw lockError('55P03', 'the request for a lock was withdrawn');
        if (request.policy === 'nowait' && blockers.length > 0)
          throw lockError('55P03', 'could not obtain a lock without waiting');
        if (this.#isVictim) throw lockError('40P01', 'deadlock detected');
        this.#report(here, blockers);
      }
    } catch (error) {
      // A request with a higher number takes this holder out of the queue.
      if (request.sequence === here.sequence)
        Promise.resolve(this.#send(shard, { sequence: this.#nextSequence(here) })).catch(
          () => undefined,
        );
      throw error;
    } finally {
      limit.end();
      here.requested = undefined;
      if (here.blockers.length > 0) {
        this.#report(here, []);
        onWait?.([], 0);
      }
    }
  }

  /** Tells the deadlock detector. The wait continues meanwhile, and also if shard 1 is unavailable. */
  #report(here: OnShard, blockers: readonly string[]): void {
    here.blockers = blockers;
    const all = new Set([...this.#shards.values()].flatMap((each) => each.blockers));
    if (all.size === 0) this.#isVictim = false;
    const { mark } = this;
    this.#deps.shards
      .get(catalogShardId)!
      .reportWait({ session: this.#session, rank: this.#id, blockers: [...all] })
      .then(
        (isVictim) =>
          (this.#isVictim ||= isVictim && mark === this.mark && here.blockers.length > 0),
        () => undefined,
      );
  }

  #send(shard: number, request: Partial<LockRequest>): Awaitable<LockResult> {
    if (this.#isClosed) return Promise.reject(ended());
    const isLeased = this.#options.onLost !== undefined;
    const sentMs = isLeased ? this.#deps.env.clock.monotonicMs() : 0;
    let sending: Awaitable<LockResult>;
    try {
      sending = this.#deps.shards.get(shard)!.lock({
        holder: this.#id,
        session: this.#session,
        grant: this.#shards.get(shard)?.grant,
        sequence: request.sequence ?? 0,
        locks: request.locks ?? none,
        releases: request.releases ?? none,
        ranges: request.ranges ?? none,
        since: request.since ?? sinceWithoutReads,
        schema: request.schema ?? noSchema,
        policy: request.policy ?? 'wait',
        isConfirmed: isLeased || request.isConfirmed === true,
        read: request.read,
        acceptsProposed: request.acceptsProposed ?? request.isConfirmed !== true,
      });
    } catch (error) {
      sending = Promise.reject(error as Error);
    }
    return isLeased ? this.#extendLease(Promise.resolve(sending), sentMs) : sending;
  }

  /** The lease counts from before the request, so it ends earlier here than at the leader. */
  async #extendLease(sending: Promise<LockResult>, sinceMs: number): Promise<LockResult> {
    const { clock, timers } = this.#deps.env;
    const giveUp = (error: Error): void => {
      if (this.grants.size > 0) this.#options.onLost!(error);
    };
    const result = await sending.catch((error: unknown) => {
      if (areLocksLost(error)) giveUp(error as Error);
      throw error;
    });
    const leftMs = sinceMs + advisoryLeaseMs - clock.monotonicMs();
    // A grant that arrives this late is requested again, which starts a new lease.
    if (leftMs < advisoryLeaseMs / 2 && result.status !== 'waiting')
      return { ...result, status: 'waiting' };
    if (this.#isClosed || sinceMs <= (this.#lease?.sinceMs ?? -Infinity)) return result;
    const expire = (): void => {
      // The only replica is in this process, which was paused. It has not given the locks to anyone else.
      if (this.#deps.shards.get(catalogShardId)!.isAlone !== true) giveUp(leaseExpired());
      else this.#lease = { sinceMs, timer: timers.after(advisoryLeaseMs / 2, expire) };
    };
    this.#lease?.timer.cancel();
    this.#lease = { sinceMs, timer: timers.after(Math.max(0, leftMs), expire) };
    return result;
  }

  #scheduleHeartbeat(): TimerHandle {
    const leaseMs = this.#options.onLost === undefined ? lockLeaseMs : advisoryLeaseMs;
    return this.#deps.env.timers.after(leaseMs / 4, () => {
      for (const shard of this.grants.keys())
        Promise.resolve(this.#send(shard, {})).catch(() => undefined);
      this.#heartbeat = this.#scheduleHeartbeat();
    });
  }
}

async function untilReleased(here: OnShard): Promise<void> {
  const { releasing } = here;
  await releasing;
  if (here.releasing === releasing) here.releasing = undefined;
}

function noteGranted(result: LockResult, here: OnShard, locks: readonly KeyLock[]): Acquired {
  const refused = result.skipped.length === 0 ? undefined : new Set(result.skipped);
  for (const { key, modes } of locks)
    if (refused?.has(key) !== true) here.held.set(key, (here.held.get(key) ?? 0) | modes);
  // Only a grant with locks gets heartbeats. Any other would expire, and fail the next request.
  here.grant = here.held.size > 0 ? result.grant : undefined;
  return result as Acquired;
}

/** Ends a wait early, after a cancellation or a timeout. */
export class WaitLimit {
  readonly #signal: Abortable | undefined;
  readonly #timer: TimerHandle | undefined;
  #timeout: Error | undefined;
  #reject: ((error: unknown) => void) | undefined;
  readonly #onAbort = (): void => this.#reject?.(this.#signal!.reason);

  constructor({ timers }: Pick<Env, 'timers'>, signal?: Abortable, timeoutMs?: number) {
    this.#signal = signal;
    signal?.addEventListener('abort', this.#onAbort);
    if (timeoutMs === undefined) return;
    this.#timer = timers.after(timeoutMs, () => {
      this.#timeout = lockError('55P03', 'canceling statement due to lock timeout');
      this.#reject?.(this.#timeout);
    });
  }

  race<Result>(waiting: Promise<Result>): Promise<Result> {
    return new Promise((resolve, reject) => {
      this.#reject = reject;
      waiting.then(resolve, reject);
      if (this.#timeout !== undefined) throw this.#timeout;
      if (this.#signal !== undefined) throwIfAborted(this.#signal);
    });
  }

  end(): void {
    this.#timer?.cancel();
    this.#signal?.removeEventListener('abort', this.#onAbort);
  }
}

/** Returns the key of a lock on shard 1 that stands for no row or table. */
export function namedKey(name: string): KeyText {
  return keyText(
    Uint8Array.of(...new KeySpace(1).meta(metaName.collection, 0), ...utf8Encode(name)),
  );
}

export function areLocksLost(error: unknown): boolean {
  return retryReasonOf(error) === 'locks lost';
}

export function isLockError(error: unknown, sqlstate: '40P01' | '55P03'): boolean {
  return hasCode(error, 'SQL_INVALID_STATE') && error.details['sqlstate'] === sqlstate;
}

function lockError(sqlstate: '40P01' | '55P03', message: string): Error {
  return themisError('SQL_INVALID_STATE', { message, details: { sqlstate } });
}

function leaseExpired(): Error {
  return retryError('locks lost', 'no leader has confirmed the locks in time');
}

function ended(): Error {
  return themisError('TRANSACTION_ENDED', { message: 'the transaction has ended' });
}
