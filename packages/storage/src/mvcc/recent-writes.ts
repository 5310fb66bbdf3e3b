import { MemoryBudget, thresholds, type Env } from '@themisdb/base';
import { assert } from '@themisdb/base/shared-state';
import type { KeyText, TextRange } from '../format/keys.ts';
import { SortedTexts } from './sorted-texts.ts';

/** A written key. Its text may be computed lazily. */
export interface Written {
  readonly text: KeyText;
}

/** The commits after the log index `floor`, each with its index, its keys and the bounds of its ranges. */
export type RecentCommits = {
  readonly floor: number;
  readonly commits: readonly (readonly [
    index: number,
    keys: readonly KeyText[],
    ranges: readonly (readonly [gte: KeyText, lt: KeyText])[],
  ])[];
};

interface Commit {
  readonly index: number;
  written: readonly Written[];
  readonly ranges: readonly TextRange[];
}

const nothingWritten: readonly Written[] = [];
/** The memory for one key, including its entries in the lookup structures. */
export const writtenKeyBytes = 200;
/** The budget is consulted only above this size, because that takes a step for each shard. */
const uncheckedBytes = 1024 * 1024;

/**
 * Records the keys that recent commits wrote, for as long as an older transaction is open. Optimistic
 * validation uses it to find out whether a key or range was written after a given log index.
 *
 * Commits are kept as lists, and are added to a hash map or a sorted map only when a key or range is
 * first looked up. A bulk load without concurrent transactions pays for neither. Beyond the memory budget,
 * the oldest commits are dropped, and transactions that began before them can no longer commit.
 */
export class RecentWrites {
  readonly #budget: MemoryBudget;
  /** The retained commits, oldest first. Entries before `#head` have been dropped. */
  #commits: Commit[] = [];
  #head = 0;
  #size = 0;
  readonly #latest = new Map<KeyText, number>();
  readonly #sorted = new SortedTexts<number>();
  /** The positions in `#commits` up to which commits have been added to `#latest` and to `#sorted`. */
  #mappedUpTo = 0;
  #sortedUpTo = 0;
  /** The few entries of `#commits` that wrote whole ranges. */
  #withRanges: Commit[] = [];
  #floor = 0;
  /** Commits up to this log index have been reduced to their keys, to save memory; see `#strip`. */
  #strippedIndex = 0;
  #keptUntilMs = 0;
  /** The time until which each request of `keepAfter` holds, by its log index. */
  readonly #keptAfter = new Map<number, number>();

  /** @param budget May be shared with the other shards of the node. */
  constructor(budget: MemoryBudget = new MemoryBudget(2_000_000 * writtenKeyBytes)) {
    this.#budget = budget;
    budget.join(this);
  }

  close(): void {
    this.#budget.leave(this);
  }

  /** The estimated memory in use. */
  get bytes(): number {
    return this.#bytes;
  }

  /** The number of retained keys. A key is counted once for each commit that wrote it. */
  get size(): number {
    return this.#size;
  }

  /** Index of the last commit remembered; 0 when there is none. */
  get lastIndex(): number {
    return this.#commits[this.#commits.length - 1]?.index ?? 0;
  }

  get #bytes(): number {
    return this.#size * writtenKeyBytes;
  }

  record(index: number, written: readonly Written[], ranges: readonly TextRange[]): void {
    assert(index > this.lastIndex, 'commits are remembered in log order');
    const commit = { index, written, ranges };
    this.#commits.push(commit);
    this.#size += written.length;
    if (ranges.length > 0) this.#withRanges.push(commit);
    if (this.#bytes <= Math.min(uncheckedBytes, this.#budget.bytesMax)) return;
    const bytesMax = this.#budget.bytesFor(this);
    while (this.#bytes > bytesMax && this.#commits.length - this.#head > 1) {
      this.forget(this.#commits[this.#head]!.index);
    }
  }

  /** Removes the commits from `index` on, which did not reach the log. */
  undo(index: number): void {
    this.#commits = this.#commits.slice(this.#head).filter((commit) => commit.index < index);
    this.#head = this.#mappedUpTo = this.#sortedUpTo = 0;
    this.#size = this.#commits.reduce((sum, { written }) => sum + written.length, 0);
    this.#latest.clear();
    this.#sorted.clear();
    this.#withRanges = this.#withRanges.filter((commit) => commit.index < index);
  }

  /**
   * Resets after a Raft snapshot at `index` was installed, because the writes that led to it are
   * unknown.
   */
  restart(index: number): void {
    this.undo(0);
    this.#floor = Math.max(this.#floor, index);
  }

  /** Returns as many of the newest commits as have `keysMax` keys of `bytesMax` bytes together. */
  list(keysMax: number, bytesMax: number): RecentCommits {
    let first = this.#commits.length;
    let keys = 0;
    let bytes = 0;
    for (; first > this.#head; first--) {
      const { written, ranges } = this.#commits[first - 1]!;
      keys += written.length + 1;
      if (keys > keysMax) break;
      for (const { text } of written) bytes += text.length;
      for (const { gte, lt } of ranges) bytes += gte.length + lt.length;
      if (bytes > bytesMax) break;
    }
    return {
      floor: first > this.#head ? this.#commits[first - 1]!.index : this.#floor,
      commits: this.#commits.slice(first).map(({ index, written, ranges }) => {
        const keys = written.map(({ text }) => text);
        return [index, keys, ranges.map(({ gte, lt }) => [gte, lt] as const)];
      }),
    };
  }

  /** Takes over the list of another replica that has applied the same commands, if it reaches further back. */
  adopt({ floor, commits }: RecentCommits): void {
    if (floor >= this.#floor) return;
    this.undo(0);
    this.#floor = floor;
    for (const [index, keys, ranges] of commits)
      this.record(
        index,
        keys.map((text) => ({ text })),
        ranges.map(([gte, lt]) => ({ gte, lt })),
      );
  }

  /** Asks for the present commits to be kept for some time, although no view of this replica needs them. 0 ends that. */
  keepUntil(monotonicMs: number): void {
    this.#keptUntilMs = monotonicMs;
  }

  /** Asks for the commits after `index` to be kept for some time, because a view of another replica needs them. */
  keepAfter(index: number, monotonicMs: number): void {
    if (!this.isForgotten(index)) this.#keptAfter.set(index, monotonicMs);
  }

  /** The index up to which `keepUntil` and `keepAfter` let commits be forgotten. */
  keptIndex(clock: Pick<Env['clock'], 'monotonicMs'>): number {
    if (this.#keptUntilMs > 0 && this.#keptUntilMs < clock.monotonicMs()) this.#keptUntilMs = 0;
    let kept = this.#keptUntilMs > 0 ? this.#floor : Infinity;
    if (this.#keptAfter.size === 0) return kept;
    const nowMs = clock.monotonicMs();
    for (const [index, untilMs] of this.#keptAfter)
      if (untilMs < nowMs) this.#keptAfter.delete(index);
      else kept = Math.min(kept, index);
    return kept;
  }

  /** Drops the commits up to `index`. Transactions with an older snapshot can no longer be validated. */
  forget(index: number): void {
    while (this.#head < this.#commits.length && this.#commits[this.#head]!.index <= index) {
      this.#drop(this.#commits[this.#head]!);
      this.#head++;
    }
    if (this.#head === this.#commits.length) {
      this.#commits = [];
      this.#head = this.#mappedUpTo = this.#sortedUpTo = 0;
    } else if (this.#head > 1024) {
      this.#commits.splice(0, this.#head);
      this.#mappedUpTo = Math.max(0, this.#mappedUpTo - this.#head);
      this.#sortedUpTo = Math.max(0, this.#sortedUpTo - this.#head);
      this.#head = 0;
    }
    if (this.#withRanges.length > 0)
      this.#withRanges = this.#withRanges.filter((commit) => commit.index > index);
    if (index > this.#floor) this.#floor = index;
    this.#strip();
  }

  /**
   * Reduces the retained commits to their keys. Each written key otherwise keeps its whole document in
   * memory, and one long-running reader can cause millions of them to be retained.
   */
  #strip(): void {
    if (this.#size < thresholds.unstrippedKeysMax) return;
    for (let i = this.#commits.length - 1; i >= this.#head; i--) {
      const commit = this.#commits[i]!;
      if (commit.index <= this.#strippedIndex) break;
      commit.written = commit.written.map(({ text }) => ({ text }));
    }
    this.#strippedIndex = this.lastIndex;
  }

  /** Whether commits after `index` have been dropped, so that a snapshot at `index` cannot be validated. */
  isForgotten(index: number): boolean {
    return index < this.#floor;
  }

  changedSince(key: KeyText, index: number): boolean {
    if (index >= this.lastIndex) return false;
    this.#map();
    const latest = this.#latest.get(key);
    if (latest !== undefined && latest > index) return true;
    for (const commit of this.#withRanges)
      if (commit.index > index)
        for (const { gte, lt } of commit.ranges) if (key >= gte && key < lt) return true;
    return false;
  }

  rangeChangedSince(range: TextRange, index: number): boolean {
    if (index >= this.lastIndex) return false;
    this.#sort();
    if (this.#sorted.some(range.gte, range.lt, (latest) => latest > index)) return true;
    return this.#someRange(index, ({ gte, lt }) => range.gte < lt && gte < range.lt);
  }

  /** Returns the keys of a range that were written after `index`, in order. Undefined if they are not all known. */
  keysSince(range: TextRange, index: number): KeyText[] | undefined {
    if (this.isForgotten(index)) return undefined;
    if (index >= this.lastIndex) return [];
    if (this.#someRange(index, ({ gte, lt }) => range.gte < lt && gte < range.lt)) return undefined;
    this.#sort();
    const keys: KeyText[] = [];
    this.#sorted.some(range.gte, range.lt, (latest, key) => {
      if (latest > index) keys.push(key);
      return false;
    });
    return keys;
  }

  /** Returns the commits after `index`. Undefined if they have more than `keysMax` keys. */
  commitsSince(index: number, keysMax: number): Pick<Commit, 'written' | 'ranges'>[] | undefined {
    const commits: Pick<Commit, 'written' | 'ranges'>[] = [];
    for (let i = this.#commits.length - 1, keys = 0; i >= this.#head; i--) {
      const { index: at, written, ranges } = this.#commits[i]!;
      if (at <= index) break;
      if ((keys += written.length) > keysMax) return undefined;
      commits.push({ written, ranges });
    }
    return commits.reverse();
  }

  #someRange(index: number, test: (range: TextRange) => boolean): boolean {
    return this.#withRanges.some((commit) => commit.index > index && commit.ranges.some(test));
  }

  #map(): void {
    for (let i = Math.max(this.#mappedUpTo, this.#head); i < this.#commits.length; i++) {
      const { written, index } = this.#commits[i]!;
      for (const { text } of written) this.#latest.set(text, index);
    }
    this.#mappedUpTo = this.#commits.length;
  }

  #sort(): void {
    for (let i = Math.max(this.#sortedUpTo, this.#head); i < this.#commits.length; i++) {
      const { written, index } = this.#commits[i]!;
      for (const { text } of written) this.#sorted.set(text, index);
    }
    this.#sortedUpTo = this.#commits.length;
  }

  #drop(commit: Commit): void {
    const { index, written } = commit;
    // The commit stays in `#commits` for a while, and must not keep its documents alive.
    commit.written = nothingWritten;
    this.#size -= written.length;
    assert(this.#size >= 0, 'a commit is forgotten once');
    if (this.#head < this.#mappedUpTo)
      for (const { text } of written)
        if (this.#latest.get(text) === index) this.#latest.delete(text);
    if (this.#head < this.#sortedUpTo)
      for (const { text } of written)
        if (this.#sorted.get(text) === index) this.#sorted.delete(text);
  }
}
