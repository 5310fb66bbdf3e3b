import { assert } from '@themisdb/base/shared-state';
import type { WalRecord } from './contract.ts';
import type { LogIndex } from './log-index.ts';

interface Tail {
  /** The first index a record may have; below it the records have been truncated. */
  first: number;
  /** The index the next record should have; equal to `first` when the group holds nothing. */
  next: number;
}

/**
 * Tracks each group's index range including queued appends, to validate new appends. Groups without
 * queued appends fall back to the log index.
 */
export class GroupTails {
  readonly #index: LogIndex;
  #tails: Map<number, Tail> = new Map();
  #broken: Map<number, number> = new Map();

  constructor(index: LogIndex) {
    this.#index = index;
  }

  /**
   * Registers the records as queued. Returns false if one of them follows a record whose append failed. The
   * caller must not leave a gap, or use an index below the group's first.
   */
  tryAppend(records: readonly WalRecord[]): boolean {
    const groups = new Set<number>();
    for (const { group, index } of this.#broken.size === 0 ? [] : records) {
      if (!groups.has(group) && index > (this.#broken.get(group) ?? Infinity)) return false;
      groups.add(group);
    }
    for (const group of groups) this.#broken.delete(group);
    for (const record of records) this.#appendOne(record);
    return true;
  }

  truncateBefore(group: number, index: number): void {
    const tail = this.#tail(group);
    if (tail === undefined) return;
    tail.first = Math.max(tail.first, index);
    if (tail.first >= tail.next) this.#tails.set(group, { first: 1, next: 1 });
  }

  /**
   * Resets each group to its last durable record after all queued appends have failed. `records` are the
   * failed ones.
   */
  failed(records: Iterable<{ readonly group: number; readonly index: number }>): void {
    this.#tails = new Map();
    for (const { group, index } of records) {
      this.#broken.set(group, Math.min(this.#broken.get(group) ?? Infinity, index));
    }
  }

  /** Call this when no appends are queued. The log index then describes all groups on its own. */
  settled(): void {
    this.#tails = new Map();
  }

  #appendOne({ group, index }: WalRecord): void {
    const tail = this.#tail(group);
    if (tail === undefined) {
      this.#tails.set(group, { first: index, next: index + 1 });
      return;
    }
    assert(
      index >= tail.first && index <= tail.next,
      () => `append to group ${group} at ${index}, not from ${tail.first} to ${tail.next}`,
    );
    tail.next = index + 1;
  }

  /** Returns the index range of a group, or undefined if the group is empty. */
  #tail(group: number): Tail | undefined {
    let tail = this.#tails.get(group);
    if (tail === undefined) {
      const records = this.#index.group(group);
      if (records === undefined || records.isEmpty) return undefined;
      tail = { first: records.first, next: records.last + 1 };
      this.#tails.set(group, tail);
    }
    return tail.first === tail.next ? undefined : tail;
  }
}
