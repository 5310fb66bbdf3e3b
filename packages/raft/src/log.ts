import { assert } from '@themisdb/base/shared-state';
import { entriesSize, limitSize } from './size.ts';
import type {
  Compacted,
  Entry,
  RaftLogger,
  Snapshot,
  Storage,
  Unavailable,
} from './contract/types.ts';
import { type EntryId, Unstable } from './unstable.ts';

/** The payload of an append message: consecutive entries that follow `previous`. */
export interface LogSlice {
  readonly previous: EntryId;
  readonly entries: readonly Entry[];
}

/**
 * The complete Raft log, which combines the stable entries in the host's storage with the unstable tail in
 * memory. It also tracks how far the log has been committed and applied.
 *
 * Invariant: applied <= applying <= committed <= lastIndex. `applying` is the last index handed to
 * the application, `applied` the last it has acknowledged.
 */
export class RaftLog {
  readonly unstable: Unstable;
  committed: number;
  applying: number;
  applied: number;
  readonly #storage: Storage;
  readonly #logger: RaftLogger | undefined;
  /** Limit on the encoded bytes of entries in (applied, applying]. */
  readonly applyingBytesMax: number;
  #applyingBytes = 0;
  /** No more entries are handed out until the application has acknowledged some. */
  #applyingPaused = false;

  constructor(storage: Storage, applyingBytesMax: number, logger?: RaftLogger) {
    this.#storage = storage;
    this.#logger = logger;
    this.applyingBytesMax = applyingBytesMax;
    this.unstable = new Unstable(storage.lastIndex() + 1, logger);
    // Compacted entries were applied, and therefore committed.
    const compacted = storage.firstIndex() - 1;
    this.committed = compacted;
    this.applying = compacted;
    this.applied = compacted;
  }

  // Reading.

  get firstIndex(): number {
    return this.unstable.firstIndex ?? this.#storage.firstIndex();
  }

  get lastIndex(): number {
    return this.unstable.lastIndex ?? this.#storage.lastIndex();
  }

  get lastEntryId(): EntryId {
    const index = this.lastIndex;
    return { index, term: this.mustTerm(index) };
  }

  /** Term of an entry in [firstIndex - 1, lastIndex]. */
  term(index: number): number | Compacted | Unavailable {
    const term = this.unstable.term(index);
    if (term !== undefined) return term;
    if (index + 1 < this.firstIndex) return 'compacted';
    return index > this.lastIndex ? 'unavailable' : this.#storage.term(index);
  }

  /** Returns the term of an entry that must exist. */
  mustTerm(index: number): number {
    const term = this.term(index);
    assert(typeof term === 'number', () => `log: term of entry ${index} is ${term}`);
    return term;
  }

  /**
   * Whether the log has an entry with this index and term. False if the index is compacted or
   * unavailable.
   */
  matches({ index, term }: EntryId): boolean {
    return this.term(index) === term;
  }

  /** Returns the entries from `index` to the end, limited to `bytesMax` but including at least one. */
  entriesFrom(index: number, bytesMax: number): readonly Entry[] | Compacted {
    const last = this.lastIndex;
    return index > last ? [] : this.slice(index, last + 1, bytesMax);
  }

  /**
   * Returns the entries in [lo, hi), limited to `bytesMax` but including at least one. `hi` must not
   * exceed `lastIndex + 1`.
   */
  slice(lo: number, hi: number, bytesMax: number): readonly Entry[] | Compacted {
    assert(lo <= hi && hi <= this.lastIndex + 1, () => `log: [${lo}, ${hi}) is out of bounds`);
    if (lo < this.firstIndex) return 'compacted';
    if (lo === hi) return [];
    const { offset } = this.unstable;
    if (lo >= offset) return limitSize(this.unstable.slice(lo, hi), bytesMax);
    const stable = this.#storage.entries(lo, Math.min(hi, offset), bytesMax);
    if (stable === 'compacted') return stable;
    assert(
      stable !== 'unavailable',
      () => `log: entries [${lo}, ${offset}) are missing in storage`,
    );
    const isCut = stable.length < Math.min(hi, offset) - lo;
    return hi <= offset || isCut ? stable : this.#extend(stable, hi, bytesMax);
  }

  /** Adds unstable entries up to `hi` to the stable ones before them, as far as `bytesMax` allows. */
  #extend(stable: readonly Entry[], hi: number, bytesMax: number): readonly Entry[] {
    const { offset } = this.unstable;
    const bytesLeft = bytesMax - entriesSize(stable);
    const more = limitSize(this.unstable.slice(offset, hi), bytesLeft);
    // An oversized entry is allowed only as the first of the result, and the result already has one.
    if (more.length === 1 && entriesSize(more) > bytesLeft) return stable;
    return [...stable, ...more];
  }

  /** The latest snapshot; undefined while the host prepares it. */
  snapshot(): Snapshot | undefined {
    return this.unstable.snapshot ?? this.#storage.snapshot();
  }

  // Log matching (Raft paper section 5.3).

  /**
   * Appends a leader's entries if the log contains the preceding entry, and returns the slice's last
   * index. Returns undefined otherwise. Matching entries are kept, and the log is overwritten from the
   * first conflict.
   */
  maybeAppend({ previous, entries }: LogSlice, committed: number): number | undefined {
    if (!this.matches(previous)) return undefined;
    const conflict = this.#findConflict(entries);
    if (conflict !== undefined) {
      assert(
        conflict > this.committed,
        () => `log: entry ${conflict} conflicts with committed entry ${this.committed}`,
      );
      this.append(entries.slice(conflict - previous.index - 1));
    }
    const last = previous.index + entries.length;
    this.commitTo(Math.min(committed, last));
    return last;
  }

  /** Returns the index of the first entry that is missing or has a different term in our log. */
  #findConflict(entries: readonly Entry[]): number | undefined {
    const entry = entries.find((candidate) => !this.matches(candidate));
    if (entry !== undefined && entry.index <= this.lastIndex) {
      this.#logger?.log(
        'info',
        `found conflict at index ${entry.index} ` +
          `[existing term: ${this.term(entry.index)}, conflicting term: ${entry.term}]`,
      );
    }
    return entry?.index;
  }

  /**
   * Finds the last entry at or before `index` whose term is at most `term`. This is the best guess for
   * where the other log matches ours, and skips a whole term at once (end of paper section 5.3). Returns
   * term 0 if our log does not reach back that far.
   */
  findConflictByTerm({ index, term }: EntryId): EntryId {
    let at = index;
    for (; at > 0; at--) {
      const ours = this.term(at);
      if (typeof ours !== 'number') return { index: at, term: 0 };
      if (ours <= term) return { index: at, term: ours };
    }
    return { index: 0, term: 0 };
  }

  /**
   * Whether a candidate's log, given by its last entry, is at least as up to date as ours. Only such a
   * candidate may get our vote (Raft paper section 5.4.1).
   */
  isUpToDate({ index, term }: EntryId): boolean {
    const ours = this.lastEntryId;
    return term > ours.term || (term === ours.term && index >= ours.index);
  }

  append(entries: readonly Entry[]): void {
    if (entries.length === 0) return;
    const first = entries[0]!.index;
    assert(first > this.committed, () => `log: append at ${first} overwrites committed entries`);
    this.unstable.truncateAndAppend(entries);
  }

  /** Replaces the log with a snapshot. */
  restore(snapshot: Snapshot): void {
    const { index, term } = snapshot.metadata;
    this.#logger?.log(
      'info',
      `log [${this}] starts to restore snapshot [index: ${index}, term: ${term}]`,
    );
    this.committed = index;
    this.unstable.restore(snapshot);
  }

  // Committing.

  commitTo(index: number): void {
    if (index <= this.committed) return;
    const last = this.lastIndex;
    assert(
      index <= last,
      () =>
        `this node has lost log entries that it had acknowledged: entry ${index} is committed, but its log ends at ${last}. ` +
        'Its data folder has probably returned to an older disk snapshot. Replace the node: start one with an empty ' +
        'data folder and an unused number, and run themisdb node replace',
    );
    this.committed = index;
  }

  /**
   * Commits up to an entry that a quorum has stored, provided that it is from the leader's own term.
   * Earlier entries commit with it (Raft paper section 5.4.2). Term 0 never matches.
   */
  maybeCommit(at: EntryId): boolean {
    if (at.term === 0 || at.index <= this.committed || !this.matches(at)) return false;
    this.commitTo(at.index);
    return true;
  }

  hasCommittedInTerm(term: number): boolean {
    return this.matches({ index: this.committed, term });
  }

  // Applying.

  /**
   * Whether there are committed entries to apply. With `allowUnstable`, an entry may be applied before
   * the local copy of it is durable.
   */
  hasNextCommitted(allowUnstable: boolean): boolean {
    if (this.#applyingPaused || this.unstable.snapshot !== undefined) return false;
    return this.applying < this.#appliableIndex(allowUnstable);
  }

  /** Committed entries to hand to the application next. */
  nextCommitted(allowUnstable: boolean): readonly Entry[] {
    if (!this.hasNextCommitted(allowUnstable)) return [];
    const bytesLeft = this.applyingBytesMax - this.#applyingBytes;
    assert(bytesLeft > 0, 'log: application is to be paused but is not');
    const hi = this.#appliableIndex(allowUnstable) + 1;
    const entries = this.slice(this.applying + 1, hi, bytesLeft);
    assert(
      entries !== 'compacted',
      'log: committed entries were compacted before they were applied',
    );
    return entries;
  }

  /**
   * Records that the entries up to `index`, with a total size of `bytes`, were handed to the
   * application.
   */
  acceptApplying(index: number, bytes: number, allowUnstable: boolean): void {
    assert(index <= this.committed, () => `log: applying ${index} past commit ${this.committed}`);
    this.applying = index;
    this.#applyingBytes += bytes;
    // Pause when the size limit is reached. Also pause if committed entries were left out because they did
    // not fit, or they would be delivered in ever smaller batches.
    this.#applyingPaused =
      this.#applyingBytes >= this.applyingBytesMax || index < this.#appliableIndex(allowUnstable);
  }

  /** Records that the application has applied the entries up to `index`, with a total size of `bytes`. */
  appliedTo(index: number, bytes: number): void {
    assert(
      this.applied <= index && index <= this.committed,
      () => `log: applied(${index}) is out of range [${this.applied}, ${this.committed}]`,
    );
    this.applied = index;
    this.applying = Math.max(this.applying, index);
    // Installing a snapshot can finish before earlier entries are reported as applied, so clamp the byte
    // count at zero.
    this.#applyingBytes = Math.max(0, this.#applyingBytes - bytes);
    this.#applyingPaused = this.#applyingBytes >= this.applyingBytesMax;
  }

  #appliableIndex(allowUnstable: boolean): number {
    return allowUnstable ? this.committed : Math.min(this.committed, this.unstable.offset - 1);
  }

  /** Whether any entry in [lo, hi) passes `test`. Reads the range in pages. */
  some(lo: number, hi: number, test: (entry: Entry) => boolean): boolean {
    for (let at = lo; at < hi;) {
      const page = this.slice(at, hi, this.applyingBytesMax);
      assert(page !== 'compacted' && page.length > 0, () => `log: no entry at ${at}`);
      if (page.some(test)) return true;
      at += page.length;
    }
    return false;
  }

  toString(): string {
    const { offset, offsetInProgress, length } = this.unstable;
    return (
      `committed=${this.committed}, applied=${this.applied}, applying=${this.applying}, ` +
      `unstable.offset=${offset}, unstable.offsetInProgress=${offsetInProgress}, ` +
      `len(unstable.Entries)=${length}`
    );
  }
}
