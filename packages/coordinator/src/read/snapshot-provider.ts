import { failShared } from '@themisdb/base/shared-state';
import { assert, hasCode, type Env, type TimerHandle } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';
import { ShardMap, tokensEnd, type OwnedRange, type TokenRange } from '@themisdb/sharding';
import {
  formatTimestamp,
  msOfTimestamp,
  type Shard,
  type ShardSnapshot,
  type Timestamp,
  isFarAhead,
} from '@themisdb/storage';
import { ShardStates } from './shard-states.ts';

const attemptsMax = 10;
/** The time for which a snapshot is kept for requests that tolerate stale data. */
const reuseMs = 1000;
/** A node that has been away may take this long to learn of the shards that were added meanwhile. */
const newShardWait = { totalMs: 5000, stepMs: 50 };
const unknownShards = 'this node does not know all shards of the cluster yet; try again shortly';

/**
 * A snapshot of all shards at one read timestamp. Several transactions may share it, and each must release it
 * once.
 */
export class ClusterSnapshot extends ShardStates {
  readonly timestamp: Timestamp;
  /** The monotonic time at which this node began to take the snapshot. */
  readonly startedMs: number;
  #holders = 0;

  constructor(of: ShardStates, timestamp: Timestamp, startedMs: number) {
    super(of.map, of.states, of.outages);
    this.timestamp = timestamp;
    this.startedMs = startedMs;
  }

  /** @throws NO_LEADER if reading the collection could show part of a transaction. */
  mustBeComplete?(collectionId: number): void;

  /** Whether every shard has exactly the versions up to `timestamp`. */
  get isExact(): boolean {
    return this.outages.size === 0 && this.mustBeComplete === undefined;
  }

  hold(): this {
    this.#holders++;
    return this;
  }

  release(): void {
    assert(this.#holders > 0, 'a snapshot is released once for each hold');
    if (--this.#holders === 0) for (const state of this.states.values()) state.release();
  }
}

export interface SnapshotRequest {
  /** The read timestamp must be at or above this one. */
  readonly atLeast?: Timestamp | undefined;
  /** The snapshot must include all writes acknowledged before this monotonic time. Default: now. */
  readonly sinceMs?: number | undefined;
  /**
   * Whether an older snapshot may be used if no shard has changed since. One of its pinned states may have
   * been lost, so this is only for the first attempt of a transaction that is retried.
   */
  readonly acceptsUnchanged?: boolean | undefined;
}

export interface SnapshotProviderDeps {
  readonly env: Pick<Env, 'clock' | 'timers'>;
  readonly shards: ReadonlyMap<number, Shard>;
  /** The best guess of the shard map until the first snapshot is taken. */
  readonly map: ShardMap;
}

interface Waiter {
  readonly atLeast: Timestamp;
  readonly acceptsUnchanged: boolean;
  resolve(snapshot: ClusterSnapshot): void;
  reject(error: unknown): void;
}

/**
 * Takes snapshots of all shards, for reads that scan more than one. A snapshot takes two rounds:
 *
 * 1. `latest`: each leader confirms its leadership and returns its applied timestamp. The highest is the
 *    read timestamp.
 * 2. `open`: each leader promises to commit nothing more at or below the read timestamp, and pins its
 *    state at that timestamp.
 *
 * Round 2 is skipped if the previous snapshot is at or above the read timestamp, because nothing has been
 * written since.
 *
 * Neither round waits for the locks of ordinary transactions; see `PinnedState`. Requests that arrive
 * while a snapshot is being taken share the next snapshot. A shard that fails to elect a leader in time is
 * left out of snapshots until it has a leader again. The protocol persists nothing except the read
 * timestamp limit, so the only effect of a crash is that the waiting reads fail.
 *
 * Invariants:
 *
 * 1. The read timestamp is at or above the version of every write acknowledged before round 1 was sent,
 *    unless its primary shard was left out.
 * 2. Every ring token has exactly one owner at the read timestamp.
 */
export class SnapshotProvider {
  /** The shard map of the newest snapshot. Point reads use it as a hint. */
  map: ShardMap;
  readonly #deps: SnapshotProviderDeps;
  #waiters: Waiter[] = [];
  #isRunning = false;
  #last: ClusterSnapshot | undefined;
  #lastTimer: TimerHandle | undefined;
  #isClosed = false;

  constructor(deps: SnapshotProviderDeps) {
    this.#deps = deps;
    this.map = deps.map;
  }

  /**
   * Returns a snapshot of all shards. The caller must release it.
   * @throws SNAPSHOT_IN_FUTURE if `atLeast` is far ahead of the clock and of all commits.
   * @throws NO_LEADER if no shard is available.
   */
  async take(request: SnapshotRequest = {}): Promise<ClusterSnapshot> {
    const { atLeast = 0n, sinceMs = Infinity, acceptsUnchanged } = request;
    const last = this.#last;
    // Equal readings of the clock do not show that the snapshot began after the request.
    if (last !== undefined && last.startedMs > sinceMs && last.timestamp >= atLeast)
      if (last.outages.size === 0) return last.hold();
    const { clock } = this.#deps.env;
    if (!isFarAhead(atLeast, clock)) return this.#next(atLeast, acceptsUnchanged);
    // The timestamp comes from a client and may be arbitrary, so it must not advance the shards' clocks.
    const snapshot = await this.#next(0n);
    if (snapshot.timestamp >= atLeast) return snapshot;
    snapshot.release();
    const aheadSeconds = Math.round((msOfTimestamp(atLeast) - clock.nowMs()) / 1000);
    throw themisError('SNAPSHOT_IN_FUTURE', {
      message: `the timestamp ${formatTimestamp(atLeast)} is ${aheadSeconds} s ahead of this node's clock; use one from a response of this database, or correct the clock`,
    });
  }

  /** Repeats round 2 of a recent snapshot. The caller must release the result. @throws SNAPSHOT_TOO_OLD, NO_LEADER */
  async reopen(timestamp: Timestamp): Promise<ClusterSnapshot> {
    // The timestamp must not advance the clocks of the shards by much.
    (await this.take({ atLeast: timestamp })).release();
    const outages = new Map<number, Error>();
    const states = await this.#round(
      outages,
      (shard) => shard.open(timestamp, []),
      (state) => state.release(),
    );
    return new ClusterSnapshot(this.#withMap(states, outages), timestamp, -Infinity).hold();
  }

  /** Brings `map` up to date. */
  async refreshMap(): Promise<void> {
    (await this.take()).release();
  }

  close(): void {
    this.#isClosed = true;
    this.#keep(undefined);
  }

  #next(atLeast: Timestamp, acceptsUnchanged = false): Promise<ClusterSnapshot> {
    return new Promise((resolve, reject) => {
      this.#waiters.push({ atLeast, acceptsUnchanged, resolve, reject });
      if (!this.#isRunning) this.#run().catch(failShared);
    });
  }

  async #run(): Promise<void> {
    this.#isRunning = true;
    // Wait one microtask, so that requests made at the same time share the first snapshot too.
    await Promise.resolve();
    while (this.#waiters.length > 0) {
      const waiters = this.#waiters;
      this.#waiters = [];
      try {
        const snapshot = await this.#takeOne(
          highest(waiters.map(({ atLeast }) => atLeast)),
          waiters.every(({ acceptsUnchanged }) => acceptsUnchanged),
        );
        for (const { resolve } of waiters) resolve(snapshot.hold());
        if (!this.#isClosed && snapshot !== this.#last) this.#keep(snapshot);
        snapshot.release();
      } catch (error) {
        for (const { reject } of waiters) reject(error);
      }
    }
    this.#isRunning = false;
  }

  /**
   * Caches a snapshot for reuse, but only briefly, because it forces every leader to retain its recent
   * writes.
   */
  #keep(snapshot: ClusterSnapshot | undefined): void {
    this.#lastTimer?.cancel();
    this.#last?.release();
    this.#last = snapshot?.hold();
    this.#lastTimer = snapshot && this.#deps.env.timers.after(reuseMs, () => this.#keep(undefined));
  }

  /** Returns a held snapshot. */
  async #takeOne(atLeast: Timestamp, acceptsUnchanged: boolean): Promise<ClusterSnapshot> {
    const startedMs = this.#deps.env.clock.monotonicMs();
    const outages = new Map<number, Error>();
    for (const [id, { outage }] of this.#deps.shards)
      if (outage !== undefined) outages.set(id, outage);
    if (outages.size === this.#deps.shards.size) outages.clear();
    for (let attempt = 1; ; attempt++) {
      const known = this.#deps.shards.size;
      const latest = await this.#round(outages, (shard) => shard.latest());
      const timestamp = highest([atLeast, ...latest.values()]);
      const last = this.#last;
      if (acceptsUnchanged && last !== undefined && last.timestamp >= timestamp)
        if (outages.size === 0 && last.states.size === latest.size) return last.hold();
      const absent = [...outages.keys()];
      try {
        const states = await this.#round(
          outages,
          (shard) => shard.open(timestamp, absent),
          (state) => state.release(),
        );
        return new ClusterSnapshot(this.#withMap(states, outages), timestamp, startedMs).hold();
      } catch (error) {
        if (attempt === attemptsMax) throw error;
        // A shard changed its leader or its catalog between the rounds.
        if (hasCode(error, 'SNAPSHOT_TOO_OLD')) continue;
        const isIncomplete = hasCode(error, 'NO_LEADER') && error.message === unknownShards;
        if (!isIncomplete || !(await this.#learnsOfShard(known))) throw error;
      }
    }
  }

  /** Waits until this node knows more than `known` shards, and returns false if that takes too long. */
  async #learnsOfShard(known: number): Promise<boolean> {
    const { env, shards } = this.#deps;
    const { totalMs, stepMs } = newShardWait;
    for (let ms = 0; ms < totalMs && shards.size === known && !this.#isClosed; ms += stepMs)
      await env.timers.sleep(stepMs);
    return shards.size > known;
  }

  /** Calls all available shards. A shard without a leader is added to `outages`. */
  async #round<Result>(
    outages: Map<number, Error>,
    call: (shard: Shard) => Promise<Result>,
    discard?: (result: Result) => void,
  ): Promise<ReadonlyMap<number, Result>> {
    const shards = [...this.#deps.shards.values()].filter(({ id }) => !outages.has(id));
    const settled = await Promise.allSettled(shards.map(call));
    const results = new Map<number, Result>();
    let failure: unknown;
    settled.forEach((each, i) => {
      const { id } = shards[i]!;
      if (each.status === 'fulfilled') results.set(id, each.value);
      else if (hasCode(each.reason, 'NO_LEADER')) outages.set(id, each.reason);
      else failure ??= each.reason;
    });
    if (failure === undefined && results.size > 0) return results;
    if (discard !== undefined) results.forEach((result) => discard(result));
    throw failure ?? outages.values().next().value;
  }

  #withMap(
    states: ReadonlyMap<number, ShardSnapshot>,
    outages: ReadonlyMap<number, Error>,
  ): ShardStates {
    try {
      this.map = mapOfStates(this.map, states, outages);
      return new ShardStates(this.map, states, outages);
    } catch (error) {
      for (const state of states.values()) state.release();
      throw error;
    }
  }
}

/**
 * Builds the shard map from the ring ranges that each shard reports. Ranges that nobody reports belong to
 * unavailable shards, and keep their last known owner. Returns `last` if nothing has changed.
 */
export function mapOfStates(
  last: ShardMap,
  states: ReadonlyMap<number, ShardSnapshot>,
  outages: ReadonlyMap<number, Error>,
): ShardMap {
  const ranges: OwnedRange[] = [...states].flatMap(([shard, { owned }]) =>
    owned.map(({ start, end }) => ({ start, end, shard, epoch: 1 })),
  );
  ranges.sort(byStart);
  const [firstAbsent] = outages.keys();
  for (const gap of gapsOf(ranges)) {
    if (firstAbsent === undefined) throw themisError('NO_LEADER', { message: unknownShards });
    for (let { start } = gap; start < gap.end;) {
      const known = last.rangeOf(start);
      const end = known.end < gap.end ? known.end : gap.end;
      ranges.push({
        start,
        end,
        shard: outages.has(known.shard) ? known.shard : firstAbsent,
        epoch: 1,
      });
      start = end;
    }
  }
  ranges.sort(byStart);
  const isSame =
    ranges.length === last.ranges.length &&
    ranges.every(
      ({ end, shard }, i) => end === last.ranges[i]!.end && shard === last.ranges[i]!.shard,
    );
  // The constructor checks invariant 2.
  return isSame ? last : new ShardMap(ranges, last.version + 1);
}

function gapsOf(sorted: readonly TokenRange[]): TokenRange[] {
  const ends = [0n, ...sorted.map(({ end }) => end)];
  return ends
    .map((start, i) => ({ start, end: sorted[i]?.start ?? tokensEnd }))
    .filter(({ start, end }) => start < end);
}

function byStart(a: TokenRange, b: TokenRange): number {
  return a.start < b.start ? -1 : 1;
}

export function highest(timestamps: readonly Timestamp[]): Timestamp {
  return timestamps.reduce((a, b) => (a > b ? a : b), 0n);
}
