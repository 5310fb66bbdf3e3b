import { ReadSet } from '@themisdb/storage/commit';
import type { Timestamp, TransactionOptions } from '@themisdb/storage';
import type { KeyText, TextRange } from '@themisdb/storage/format';
import { FetchedRows } from './fetched-rows.ts';
import { FilteredReadSets } from './filtered-read-sets.ts';
import type { DistributedView } from '../read/distributed-view.ts';

const noKeys: ReadonlySet<KeyText> = new Set();

/** The reads on which constraints and `lockRow` rely at any isolation level. */
export interface GuardedReads {
  readonly guards: ReadonlySet<KeyText>;
  readonly constraintReads: ReadSet | undefined;
}

/**
 * The snapshot of a transaction, and what it has read from it. A rollback to a savepoint changes nothing here, because the
 * client may have seen those reads.
 */
export class ReadState implements GuardedReads {
  readonly asOf: Timestamp | undefined;
  /** Set in a watched transaction, unless its queries may read the clock. */
  readonly filtered: FilteredReadSets | undefined;
  readonly onHiddenClock: (() => void) | undefined;
  #view: DistributedView;
  #after: Timestamp;
  #validated: ReadSet | undefined;
  #constraintReads: ReadSet | undefined;
  #isChecking = false;
  #guards: Set<KeyText> | undefined;
  #hasUnguardedChecks = false;
  #fetched: FetchedRows | undefined;

  constructor(view: DistributedView, options: TransactionOptions, readOnly: boolean) {
    const isSerializable = (options.isolation ?? 'serializable') === 'serializable';
    this.asOf = options.asOf;
    this.onHiddenClock = options.onHiddenClock;
    this.#after = options.after ?? 0n;
    if ((isSerializable && !readOnly) || options.isWatched === true)
      this.#validated = new ReadSet();
    if (options.isWatched === true && options.mayReadClock !== true)
      this.filtered = new FilteredReadSets();
    this.#view = view;
  }

  get view(): DistributedView {
    return this.#view;
  }

  /** Directs all further reads to another view. The caller releases the old one. */
  moveTo(view: DistributedView): void {
    this.commitAfter(this.#view.timestamp);
    this.#view = view;
    this.#fetched?.forgetCache();
  }

  /** Undefined until the transaction has kept a row. */
  get fetched(): FetchedRows | undefined {
    return this.#fetched;
  }

  openFetched(): FetchedRows {
    return (this.#fetched ??= new FetchedRows());
  }

  /** The version of the commit must be above this timestamp. */
  get after(): Timestamp {
    return this.#after;
  }

  commitAfter(timestamp: Timestamp): void {
    if (timestamp > this.#after) this.#after = timestamp;
  }

  /** The set that has to record a read which is made now. Undefined if that read is not validated. */
  get validated(): ReadSet | undefined {
    if (this.#validated !== undefined || !this.#isChecking) return this.#validated;
    return (this.#constraintReads ??= new ReadSet());
  }

  /** Returns whether the read was recorded. */
  noteKey(key: KeyText): boolean {
    this.#validated?.addKey(key);
    if (this.#isChecking) (this.#constraintReads ??= new ReadSet()).addKey(key);
    return this.#isChecking || this.#validated !== undefined;
  }

  /** Records a range on which a constraint relies. */
  noteCheckedRange(range: TextRange): void {
    this.#validated?.addRange(range);
    (this.#constraintReads ??= new ReadSet()).addRange(range);
  }

  /** The reads of constraint checks, which are locked or validated at any isolation level. A serializable transaction has only the keys here, and the ranges of `noteCheckedRange`. */
  get constraintReads(): ReadSet | undefined {
    return this.#constraintReads;
  }

  /** Sets whether the following reads are those of a constraint. Returns the previous setting. */
  setChecking(isChecking: boolean): boolean {
    const was = this.#isChecking;
    this.#isChecking = isChecking;
    return was;
  }

  forgetConstraintReads(): void {
    this.#constraintReads = undefined;
  }

  /** Keys that must not have changed at commit, whatever the isolation. */
  get guards(): ReadonlySet<KeyText> {
    return this.#guards ?? noKeys;
  }

  guard(key: KeyText): void {
    (this.#guards ??= new Set()).add(key);
  }

  /** Makes the commit yield to the locks with which `key share` conflicts on the targets of foreign keys. */
  guardConstraintReads(): void {
    this.#constraintReads?.forEach(
      (key) => this.guard(key),
      () => (this.#hasUnguardedChecks = true),
    );
  }

  /** Whether checks have relied on ranges of keys, which `guardConstraintReads` cannot guard. */
  get hasUnguardedChecks(): boolean {
    return this.#hasUnguardedChecks;
  }

  /** Call this once locks protect the guarded reads, or the caller has put them aside. */
  forgetGuardedReads(): void {
    this.#guards = this.#constraintReads = undefined;
  }

  /** Has the commit validate these reads, whatever the isolation level. */
  validateAtCommit({ guards, constraintReads }: GuardedReads): void {
    if (guards !== this.guards) for (const key of guards) this.guard(key);
    this.#validated ??= constraintReads;
  }
}
