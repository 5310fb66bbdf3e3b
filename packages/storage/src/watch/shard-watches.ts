import { toHex, type TimerHandle } from '@themisdb/base';
import type { ShardContext } from '../commit/context.ts';
import { keyText, metaName } from '../format/keys.ts';
import type { BuiltCommand } from '../mvcc/shard-state.ts';
import { FilteredWatches, type FilteredReads, type FilteredWatch } from './filtered-reads.ts';
import { WatchIndex, type WatchedReads } from './watch-index.ts';

export interface Registration extends WatchedReads {
  readonly id: number;
  /** The log index of the snapshot that was read. */
  readonly since: number;
  readonly filtered: readonly FilteredReads[];
}

/** Idempotent, except that each request without `watcher` creates one. */
export interface WatchRequest {
  readonly watcher: string | undefined;
  readonly added: readonly Registration[];
  readonly removed: readonly number[];
  /** Whether to wait until a registration is invalid, or until the watcher's next poll arrives. */
  readonly isPoll: boolean;
}

export interface WatchResult {
  /** Undefined if the shard has dropped the watcher with all its registrations. */
  readonly watcher: string | undefined;
  /** After a poll, the invalid registrations. They are reported until they are removed. */
  readonly invalid: readonly number[];
}

/** A watcher polls at least this often. */
export const watchKeepAliveMs = 2000;
const watcherIdleMsMax = 8 * watchKeepAliveMs;
/** If more keys were written between a snapshot and its registration, no filter is applied to them. */
const recentKeysMax = 1000;

interface Watcher {
  readonly id: string;
  readonly entries: Map<number, Entry>;
  readonly invalid: Set<number>;
  expiry?: TimerHandle;
  endPoll?: () => void;
}

interface Entry extends WatchedReads {
  readonly id: number;
  readonly watcher: Watcher;
  readonly filtered: readonly FilteredWatch[];
}

/**
 * The read sets of live queries at the leader of a shard. Each node that has some is a watcher.
 *
 * 1. Register. A read set arrives with the log index of its snapshot, and is checked against `RecentWrites`.
 * 2. Match. In a later task than their commit, applied commands are matched against all read sets. A write into
 *    filtered reads counts only if its old or its new row passes their filter (`FilteredWatches`).
 * 3. Report. The watcher's poll returns the read sets that step 1 or 2 has found changed.
 *
 * Nothing is persisted. A change of leader or of ownership, or a missed keep-alive, drops the watcher, which then
 * treats all its read sets as changed.
 *
 * Invariants:
 * 1. Step 1 covers the commands built before the registration, and step 2 those applied after it.
 * 2. A read set is reported only once its change is visible, so that one more run of the query suffices.
 * 3. No commit waits for a watcher. Without watchers, the commit pipeline does not call this class.
 */
export class ShardWatches {
  readonly #shard: ShardContext;
  readonly #watchers = new Map<string, Watcher>();
  readonly #index = new WatchIndex<Entry>();
  readonly #filtered: FilteredWatches;
  #unmatched: BuiltCommand[] = [];

  constructor(shard: ShardContext) {
    this.#shard = shard;
    this.#filtered = new FilteredWatches(shard.env, shard.indexKinds);
  }

  /** The number of valid registrations. */
  get size(): number {
    return this.#index.size;
  }

  async serve({ watcher: id, added, removed, isPoll }: WatchRequest): Promise<WatchResult> {
    const { env, pipeline } = this.#shard;
    pipeline.mustLead();
    const watcher = id === undefined ? this.#open() : this.#watchers.get(id);
    if (watcher === undefined) return { watcher: undefined, invalid: [] };
    watcher.expiry?.cancel();
    watcher.expiry = env.timers.after(watcherIdleMsMax, () => this.#drop(watcher));
    // Earlier commands must not be matched against the new read sets.
    this.#match();
    for (const each of added) if (!watcher.entries.has(each.id)) this.#register(watcher, each);
    for (const each of removed) this.#remove(watcher, each);
    if (!isPoll) return { watcher: watcher.id, invalid: [] };
    watcher.endPoll?.();
    if (watcher.invalid.size === 0) await new Promise<void>((end) => (watcher.endPoll = end));
    return { watcher: this.#watchers.get(watcher.id)?.id, invalid: [...watcher.invalid] };
  }

  /** Drops all watchers. */
  clear(): void {
    for (const watcher of this.#watchers.values()) this.#drop(watcher);
  }

  /** See `CommandObserver`. */
  applied(commands: readonly { readonly built: BuiltCommand }[]): void {
    if (this.#unmatched.length === 0) this.#shard.env.timers.defer(this.#match);
    for (const { built } of commands) this.#unmatched.push(built);
  }

  readonly #match = (): void => {
    if (this.#unmatched.length === 0) return;
    const found = new Set<Entry>();
    const commands = this.#unmatched;
    this.#unmatched = [];
    for (const command of commands) this.#index.collect(command, found);
    for (const entry of found) this.#invalidate(entry);
    this.#filtered.match(commands);
  };

  #open(): Watcher {
    const id = toHex(this.#shard.env.random.bytes(8));
    const watcher: Watcher = { id, entries: new Map(), invalid: new Set() };
    this.#watchers.set(id, watcher);
    this.#shard.pipeline.observer = this;
    return watcher;
  }

  #register(watcher: Watcher, registration: Registration): void {
    const { id, since, keys, ranges, collections } = registration;
    const { recent, pipeline, clock } = this.#shard;
    const isWritten = (reads: FilteredReads | Registration): boolean =>
      reads.keys.some((key) => recent.changedSince(key, since)) ||
      reads.ranges.some((range) => recent.rangeChangedSince(range, since));
    const missed = registration.filtered.some(isWritten)
      ? recent.commitsSince(since, recentKeysMax)
      : [];
    const hasChanged =
      missed === undefined ||
      recent.isForgotten(since) ||
      recent.changedSince(keyText(this.#shard.keys.meta(metaName.ownedRanges)), since) ||
      isWritten(registration);
    const visible = Promise.allSettled(
      hasChanged || missed.length > 0 ? [Promise.resolve(pipeline.visibleUpTo(clock.last))] : [],
    );
    const report = (): void => void visible.then(() => this.#invalidate(entry));
    const filtered = registration.filtered.map((each) => ({
      ...each,
      keys: [...each.keys],
      collections,
      onChange: report,
    }));
    const entry: Entry = { id, watcher, keys, ranges, collections, filtered };
    watcher.entries.set(id, entry);
    if (hasChanged) return report();
    this.#index.add(entry);
    for (const watch of filtered) this.#filtered.add(watch, missed);
  }

  #invalidate(entry: Entry): void {
    const { watcher, id } = entry;
    if (watcher.entries.get(id) !== entry) return;
    this.#unindex(entry);
    watcher.invalid.add(id);
    watcher.endPoll?.();
  }

  #remove({ entries, invalid }: Watcher, id: number): void {
    const entry = entries.get(id);
    if (entry !== undefined) this.#unindex(entry);
    entries.delete(id);
    invalid.delete(id);
  }

  #unindex(entry: Entry): void {
    this.#index.delete(entry);
    for (const watch of entry.filtered) this.#filtered.delete(watch);
  }

  #drop(watcher: Watcher): void {
    for (const id of watcher.entries.keys()) this.#remove(watcher, id);
    this.#watchers.delete(watcher.id);
    if (this.#watchers.size === 0) this.#shard.pipeline.observer = undefined;
    watcher.expiry?.cancel();
    watcher.endPoll?.();
  }
}
