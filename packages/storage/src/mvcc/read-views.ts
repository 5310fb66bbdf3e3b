// Multi-version concurrency control (MVCC). Readers never block writers, because versions are kept at
// two levels:
//
// - Open transactions read engine snapshots. Each applied batch of commands publishes a new `ReadView`,
// and a transaction pins the view that is current when it begins. The engine keeps the data of a
// snapshot until its last holder releases it. Views exist only in memory, so a crash ends them along
// with their transactions.
// - Time travel (`asOf`) reads the history space, to which every update or removal copies the
// superseded version in the same command. `GarbageCollector` deletes these versions after the retention
// period.
//
// Invariants:
// 1. A view never changes: its snapshot is taken before the next write to the engine (`freeze`).
// 2. Views are published in log order. Only installing a Raft snapshot can replace a view by an earlier
// one.
// 3. Each `hold` is matched by exactly one `release`.
import { assert } from '@themisdb/base/shared-state';
import type { KvEngine, KvSnapshot } from '@themisdb/kv';
import type { CatalogView } from '../catalog/catalog.ts';
import type { Timestamp } from '../contract/transaction.ts';

/** The state of a shard at one log index. All transactions that begin at that index share the view. */
export class ReadView {
  readonly index: number;
  readonly timestamp: Timestamp;
  readonly catalog: CatalogView;
  readonly #engine: Pick<KvEngine, 'snapshot'>;
  #holders = 0;
  #snapshot: KvSnapshot | undefined;

  constructor(
    engine: Pick<KvEngine, 'snapshot'>,
    at: { readonly index: number; readonly timestamp: Timestamp; readonly catalog: CatalogView },
  ) {
    this.#engine = engine;
    this.index = at.index;
    this.timestamp = at.timestamp;
    this.catalog = at.catalog;
  }

  get isHeld(): boolean {
    return this.#holders > 0;
  }

  /** Returns the engine snapshot, which is taken on first use or before the next write to the engine. */
  snapshot(): KvSnapshot {
    return (this.#snapshot ??= this.#engine.snapshot());
  }

  hold(): void {
    this.#holders++;
  }

  release(): void {
    this.#holders--;
    assert(this.#holders >= 0, 'invariant 3: a view is released once for each hold');
    if (this.#holders === 0) this.#drop();
  }

  /** Releases the engine snapshot if no transaction is using this view. */
  dropIfIdle(): void {
    if (this.#holders === 1) this.#drop();
  }

  #drop(): void {
    this.#snapshot?.release();
    this.#snapshot = undefined;
  }
}

/** The current view and those that open transactions still hold. */
export class ReadViews {
  #current: ReadView;
  #older: ReadView[] = [];
  #openCount = 0;
  #isClosed = false;
  #isFrozen = false;

  constructor(first: ReadView) {
    this.#current = first;
    first.hold();
  }

  get current(): ReadView {
    return this.#current;
  }

  get openCount(): number {
    return this.#openCount;
  }

  /** Whether the engine is being written to, and so may match no view. */
  get isFrozen(): boolean {
    return this.#isFrozen;
  }

  /** Lists the views that may have an engine snapshot. */
  held(): ReadView[] {
    return [...this.#older.filter((view) => view.isHeld), this.#current];
  }

  hold(): ReadView {
    this.#openCount++;
    this.#current.hold();
    return this.#current;
  }

  /** Adds a holder to a view that is already held. */
  holdAgain(view: ReadView): void {
    this.#openCount++;
    view.hold();
  }

  release(view: ReadView): void {
    this.#openCount--;
    view.release();
    // The shards of a node share the engine, so the snapshot of an idle shard would retain old data of all others.
    if (view === this.#current && !this.#isFrozen && !this.#isClosed) view.dropIfIdle();
  }

  /** Call this right before writing to the engine, so that the current view does not see the write. */
  freeze(): void {
    this.#isFrozen = true;
    if (this.#current.isHeld) this.#current.snapshot();
  }

  /** Call this once the engine shows the new state. */
  publish(next: ReadView): void {
    assert(next.index >= this.#current.index, 'invariant 2: views are published in log order');
    this.replace(next);
  }

  /** Replaces the current view by an equal one with a new engine snapshot, unless a write is about to replace it. */
  renew(same: ReadView): void {
    if (this.#isFrozen) return;
    // Later writes freeze only the new view, although a transaction may hold the old one without having read it yet.
    this.freeze();
    this.replace(same);
  }

  /**
   * Like `publish`, after a Raft snapshot was installed or the data was deleted. The index may go
   * backwards.
   */
  replace(next: ReadView): void {
    const previous = this.#current;
    this.#isFrozen = false;
    this.#current = next;
    if (!this.#isClosed) {
      next.hold();
      previous.release();
    }
    if (previous.isHeld) this.#older.push(previous);
  }

  /**
   * Releases the current view. Open transactions release their own. Entries that the log applies after
   * this call are not published to readers.
   */
  close(): void {
    this.#isClosed = true;
    this.#current.release();
  }

  /** The log index of the oldest view against which a transaction may still be validated. */
  oldestIndex(): number {
    if (this.#older.length > 0) this.#older = this.#older.filter((view) => view.isHeld);
    return this.#older[0]?.index ?? this.#current.index;
  }

  /** Whether an earlier view with a log index in [from, to) is still held. */
  isHeldBetween(from: number, to: number): boolean {
    return this.#older.some(({ isHeld, index }) => isHeld && from <= index && index < to);
  }
}
