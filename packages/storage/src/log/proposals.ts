import { assert } from '@themisdb/base/shared-state';
import type { BuiltCommand, CommitPosition } from '../mvcc/shard-state.ts';
import type { Waiting } from './pipeline.ts';

/** A commit that has been assigned a log index. */
export interface Proposed extends Waiting, CommitPosition {
  readonly built: BuiltCommand;
  /** The index of its first entry; `index` is that of the last. */
  readonly firstIndex: number;
  /** Set when the log has accepted the entries. */
  term: number;
}

/** Commits of this replica that are in the log and not yet applied, in log order. */
export class Proposals {
  #queue: Proposed[] = [];
  #head = 0;

  get isEmpty(): boolean {
    return this.#head === this.#queue.length;
  }

  /** The oldest one. */
  get first(): Proposed | undefined {
    return this.#queue[this.#head];
  }

  add(proposed: readonly Proposed[]): void {
    const last = this.#queue.at(-1);
    assert(
      last === undefined || proposed.length === 0 || proposed[0]!.firstIndex > last.index,
      'commits are proposed in log order',
    );
    for (const each of proposed) this.#queue.push(each);
  }

  /** Removes and returns the commit that ends with this entry, if this replica proposed it. */
  take(entry: { readonly index: number; readonly term: number }): Proposed | undefined {
    const next = this.first;
    if (next === undefined || next.index !== entry.index || next.term !== entry.term)
      return undefined;
    this.#head++;
    if (this.#head === this.#queue.length) {
      this.#queue = [];
      this.#head = 0;
    } else if (this.#head > 4096) {
      this.#queue.splice(0, this.#head);
      this.#head = 0;
    }
    return next;
  }

  /** Removes and returns the commits that end at or before `index`, in log order. */
  cutUpTo(index: number): Proposed[] {
    const all = this.#queue.slice(this.#head);
    this.#queue = all.filter((each) => each.index > index);
    this.#head = 0;
    return all.filter((each) => each.index <= index);
  }

  /** Removes and returns the commits that end after `index`, in log order. */
  cutAfter(index: number): Proposed[] {
    const all = this.#queue.slice(this.#head);
    this.#queue = all.filter((each) => each.index <= index);
    this.#head = 0;
    return all.filter((each) => each.index > index);
  }
}
