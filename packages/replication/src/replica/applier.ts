import { andThen, probe, type Awaitable, type TimerHandle } from '@themisdb/base';
import { assert } from '@themisdb/base/shared-state';
import {
  asConfChangeV2,
  decodeConfChange,
  isConfChangeEntry,
  type AnyConfChange,
  type Entry,
} from '@themisdb/raft';
import type { LogEntry } from '@themisdb/storage';
import type { ReplicaContext } from './context.ts';
import {
  changedMembership,
  decodePlacements,
  encodeMembership,
  type Membership,
} from '../log/membership.ts';
import type { Reads } from './reads.ts';

const commitSaveMs = 500;

/** Applies committed entries to the store, and membership changes to the Raft core as well. */
export class Applier {
  readonly #context: ReplicaContext;
  readonly #reads: Reads;
  #saveTimer: TimerHandle | undefined;

  constructor(context: ReplicaContext, reads: Reads) {
    this.#context = context;
    this.#reads = reads;
  }

  apply(entries: readonly Entry[]): Awaitable<void> {
    const missing = this.#missing(entries);
    const change = missing.findLast(isConfChangeEntry);
    if (change === undefined) return this.#apply(missing);
    return this.#context.log
      .saveCommitted(change.index)
      .then(() => this.#apply(this.#missing(entries)));
  }

  #apply(missing: readonly Entry[]): Awaitable<void> {
    const { env, machine, nodeId, shard } = this.#context;
    if (missing.length === 0) return;
    if (env.foreground !== undefined) env.foreground.events += missing.length;
    const before = this.#context.group.membership;
    const fresh = missing.map((entry) => this.#logEntry(entry));
    probe('replica applies', { nodeId, shard, entries: fresh });
    return andThen(machine.apply(this.#withMembership(fresh, before)), () => {
      if (fresh.some(({ membership }) => membership !== undefined)) this.compactInitialEntries();
      if (shard === 1 && !this.#context.group.isAlone) this.#saveCommitIndexSoon();
    });
  }

  /**
   * Schedules saving the commit index. Every node reads the catalog, the users and the directory from its
   * replica of shard 1, even while that shard has no leader. After a crash, that replica must therefore be
   * able to recover its state without learning the commit index from a leader.
   */
  #saveCommitIndexSoon(): void {
    const context = this.#context;
    const { env, log, machine } = context;
    this.#saveTimer ??= env.timers.after(commitSaveMs, () => {
      this.#saveTimer = undefined;
      if (context.isStopped || log.isGivenUp || log.state.installing !== undefined) return;
      log.saveCommitted(machine.applied.index).catch(context.fail);
    });
  }

  /**
   * Returns the entries that the store still lacks. Entries covered by an installed or pending snapshot
   * are skipped: the core already has the snapshot's membership, so older membership changes must not be
   * applied on top of it.
   */
  #missing(entries: readonly Entry[]): readonly Entry[] {
    const { machine, state } = this.#context;
    const from = Math.max(machine.applied.index, state.restoredTo);
    return entries.filter(({ index }) => index > from);
  }

  /**
   * Drops the first entries of the log from the cache, so that a new replica is always sent a snapshot.
   * Replaying the log from index 1 would not work, because the log does not contain the initial membership.
   */
  compactInitialEntries(): void {
    const { log, machine } = this.#context;
    if (log.cache.before.index === 0) log.cache.compact(machine.applied.index);
  }

  #logEntry(entry: Entry): LogEntry {
    const { index, term, data } = entry;
    if (!isConfChangeEntry(entry))
      return { index, term, data, path: this.#context.log.runFileOf(entry) };
    const change = decodeConfChange(entry);
    assert(change !== undefined, () => `entry ${index} is not a membership change`);
    this.compactInitialEntries();
    const membership = this.#changeMembers(change);
    return { index, term, data: undefined, membership: encodeMembership(membership) };
  }

  #changeMembers(change: AnyConfChange): Membership {
    const { core, group, env, shard } = this.#context;
    const { context } = asConfChangeV2(change);
    const confState = core.applyConfChange(change);
    const placed = decodePlacements(context);
    const membership = changedMembership(group.membership, confState, placed);
    group.set(membership);
    // End the read lease, because a quorum of the new membership could elect another leader before it
    // expires.
    this.#reads.endLease();
    const nodes = [...membership.nodes].map(([replica, node]) => `${replica} on ${node}`);
    env.log.write('info', 'membership changed', { shard, ...confState, nodes: nodes.join(', ') });
    return membership;
  }

  /**
   * Attaches the initial membership to the first applied entry, because snapshots must contain a
   * membership.
   */
  #withMembership(entries: readonly LogEntry[], before: Membership): readonly LogEntry[] {
    const first = entries[0];
    if (this.#context.machine.membership !== undefined || first!.membership !== undefined)
      return entries;
    return [{ ...first!, membership: encodeMembership(before) }, ...entries.slice(1)];
  }
}
