import { noItems } from '@themisdb/base';
import {
  WriteBuffer,
  type PendingEntry,
  type PendingRecord,
  type WriteBufferMark,
} from '@themisdb/storage/commit';
import type { IdempotencyRecord, Savepoint } from '@themisdb/storage';
import { PendingPoints } from '@themisdb/storage/series';
import type { StagedLayer } from './bulk/staged-layer.ts';
import type { TableLocks } from './locks/table-locks.ts';
import type { ReadState } from './read-state.ts';
import type { StatementState } from './statement-state.ts';
import type { WrittenVersions } from './written-versions.ts';
import {
  DeferredConstraints,
  type ConstraintHost,
  type PendingViolations,
} from './write/deferred-constraints.ts';

/** The transaction that makes the writes. */
interface Owner extends ConstraintHost {
  readonly reads: ReadState;
  readonly statements: StatementState;
  readonly heldTables: TableLocks | undefined;
  mustBeOpen(): void;
}

/** Everything that a rollback restores. */
export interface WritesMark {
  readonly outer: WritesMark | undefined;
  readonly buffer: WriteBufferMark;
  readonly count: number;
  readonly stagedCount: number;
  readonly layers: number;
  readonly counts: Map<number, number> | undefined;
  readonly points: PendingPoints | undefined;
  readonly violations: PendingViolations | undefined;
}

const noEntries: ReadonlyMap<never, never> = new Map<never, never>();

/**
 * The uncommitted writes of a transaction: its buffer, the staged layers beneath it, and the constraints that they leave to
 * be checked. Marks nest. A mark shares the counts and the points, which are copied before their first change after it.
 */
export class WriteState {
  readonly buffer: WriteBuffer;
  readonly #owner: Owner;
  #count = 0;
  #stagedCount = 0;
  #layers: StagedLayer[] | undefined;
  #counts: Map<number, number> | undefined;
  #points: PendingPoints | undefined;
  #constraints: DeferredConstraints | undefined;
  #idempotencyRecords: Map<string, IdempotencyRecord> | undefined;
  #unusedKeys: Set<string> | undefined;
  #newestMark: WritesMark | undefined;
  /** For each collection that has been searched since the layers last changed. */
  #versions: Map<number, WrittenVersions> | undefined;

  constructor(owner: Owner) {
    this.#owner = owner;
    this.buffer = new WriteBuffer(owner.statements);
  }

  /** The number of writes so far. */
  get count(): number {
    return this.#count;
  }

  /** The number of writes that are not in `layers`. */
  get bufferedCount(): number {
    return this.#count - this.#stagedCount;
  }

  noteBuffered(writes: number): void {
    this.#count += writes;
  }

  noteStaged(writes: number): void {
    this.#count += writes;
    this.#stagedCount += writes;
    this.forgetVersions();
  }

  versionsOf(collectionId: number): WrittenVersions | undefined {
    return this.#versions?.get(collectionId);
  }

  /** Tells `versions` of all later changes to the buffer. */
  keepVersions(versions: WrittenVersions): void {
    const { records } = this.buffer;
    const all = (this.#versions ??= new Map());
    all.set(versions.collection.id, versions);
    records.onChange = ({ text, parts: { collection } }, current) => {
      const changed = all.get(collection.id);
      if (changed?.isBloated(records.size) === true) all.delete(collection.id);
      else changed?.change(text, current);
    };
  }

  forgetVersions(): void {
    if (this.#versions !== undefined) this.#versions = this.buffer.records.onChange = undefined;
  }

  get hasRows(): boolean {
    return !this.buffer.isEmpty || this.layers.length > 0;
  }

  /** Whether a commit has nothing to write. */
  get isEmpty(): boolean {
    return !this.hasRows && (this.#points ?? this.#idempotencyRecords) === undefined;
  }

  /** The change in the number of entities, by collection. */
  get counts(): ReadonlyMap<number, number> {
    return this.#counts ?? noEntries;
  }

  addCount(collectionId: number, change: number): void {
    if (this.#counts === undefined || this.#counts === this.#newestMark?.counts)
      this.#counts = new Map(this.#counts);
    this.#counts.set(collectionId, (this.#counts.get(collectionId) ?? 0) + change);
  }

  /** The writes to time series points, if any. */
  get points(): PendingPoints | undefined {
    return this.#points;
  }

  pointsToChange(): PendingPoints {
    if (this.#points === undefined || this.#points === this.#newestMark?.points)
      this.#points = this.#points?.copy() ?? new PendingPoints();
    return this.#points;
  }

  get constraints(): DeferredConstraints {
    return (this.#constraints ??= new DeferredConstraints(this.#owner));
  }

  get violations(): PendingViolations | undefined {
    return this.#constraints?.pending;
  }

  get idempotencyRecords(): ReadonlyMap<string, IdempotencyRecord> {
    return this.#idempotencyRecords ?? noEntries;
  }

  putIdempotencyRecord(key: string, record: IdempotencyRecord): void {
    (this.#idempotencyRecords ??= new Map()).set(key, record);
  }

  /** Idempotency keys that are known to have no record in the snapshot. */
  get unusedKeys(): Set<string> {
    return (this.#unusedKeys ??= new Set());
  }

  /** The writes that are staged on the shards, oldest first. */
  get layers(): readonly StagedLayer[] {
    return this.#layers ?? noItems;
  }

  /** Takes over the layer, and closes it if the transaction has ended. */
  addLayer(layer: StagedLayer): void {
    const { reads } = this.#owner;
    try {
      this.#owner.mustBeOpen();
    } catch (error) {
      layer.close();
      throw error;
    }
    (this.#layers ??= []).push(layer);
    this.forgetVersions();
    if (!layer.isEmpty) reads.fetched?.forgetCache();
  }

  /** Returns the newest layer of a collection, unless a savepoint or a snapshot needs it as it is. */
  extensibleLayer(id: number): StagedLayer | undefined {
    const marked = this.#newestMark?.layers ?? 0;
    const seen = this.#owner.statements.snapshots.at(-1)?.layers.length ?? 0;
    return this.layers
      .slice(Math.max(marked, seen))
      .findLast(({ collectionId }) => collectionId === id);
  }

  /** Removes writes from the buffer, because they are staged now. The open snapshots must have kept them. */
  evict(records: readonly PendingRecord[], entries: readonly PendingEntry[]): void {
    const { buffer } = this;
    const { reads, heldTables } = this.#owner;
    const mark = this.#newestMark?.buffer;
    this.forgetVersions();
    buffer.records.evict(records, mark?.records);
    buffer.entries.evict(entries, mark?.entries);
    buffer.bytes = 0;
    buffer.records.forEach(
      ({ parts: { body, committed } }) =>
        (buffer.bytes += (body?.length ?? 0) + (committed?.byteLength ?? 0) + 150),
    );
    buffer.entries.forEach(
      ({ key, value }) => (buffer.bytes += key.length + (value?.length ?? 0) + 8),
    );
    this.#stagedCount =
      this.#points === undefined
        ? this.#count - buffer.records.size
        : this.#stagedCount + records.length;
    reads.fetched?.cache?.forget(records, entries);
    reads.fetched?.setLocked(undefined);
    if (mark !== undefined) heldTables?.onEvicted?.(mark);
  }

  /** Marks the writes so far. The caller must call `forgetMark` later. */
  mark(): WritesMark {
    return (this.#newestMark = {
      outer: this.#newestMark,
      buffer: this.buffer.mark(),
      count: this.#count,
      stagedCount: this.#stagedCount,
      layers: this.layers.length,
      counts: this.#counts,
      points: this.#points,
      violations: this.violations,
    });
  }

  /** Undoes the writes after a mark, which stays valid. */
  rollbackTo(mark: WritesMark): void {
    this.#closeLayers(mark.layers);
    if (this.#constraints !== undefined) this.#constraints.pending = mark.violations;
    this.buffer.rollbackTo(mark.buffer);
    this.buffer.mark();
    this.#count = mark.count;
    this.#stagedCount = mark.stagedCount;
    this.#counts = mark.counts && new Map(mark.counts);
    this.#points = mark.points?.copy();
  }

  forgetMark(): void {
    const { outer, stagedCount } = this.#newestMark!;
    this.#newestMark = outer;
    this.buffer.forgetMark();
    if (outer === undefined || stagedCount === this.#stagedCount) return;
    // Evicted writes have stayed in memory for a rollback to the forgotten mark.
    this.buffer.records.evict([], outer.buffer.records);
    this.buffer.entries.evict([], outer.buffer.entries);
    this.#owner.heldTables?.onEvicted?.(outer.buffer);
  }

  savepoint(): Savepoint {
    const mark = this.mark();
    return {
      rollback: () => {
        this.#owner.mustBeOpen();
        this.rollbackTo(mark);
      },
      release: () => this.forgetMark(),
    };
  }

  close(): void {
    this.#closeLayers(0);
    this.#constraints?.close();
  }

  #closeLayers(kept: number): void {
    if (this.layers.length <= kept) return;
    for (const layer of this.#layers!.splice(kept)) layer.close();
    this.forgetVersions();
    this.#owner.reads.fetched?.forgetCache();
  }
}
