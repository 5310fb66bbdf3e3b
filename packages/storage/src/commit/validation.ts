import { themisError } from '@themisdb/protocol';
import { shownNameOf, type CollectionInfo } from '@themisdb/catalog';
import { idempotencyPeriod, idempotencySuffix } from '../changes/idempotency-records.ts';
import type { IdempotencyRecord } from '../contract/transaction.ts';
import { keyText, type KeyText, type TextRange } from '../format/keys.ts';
import type { PendingPoints } from '../series/pending-points.ts';
import type { ShardContext } from './context.ts';
import type { ReadSet } from './read-set.ts';
import type { WriteBuffer } from './write-buffer.ts';
import { mustBeLive } from '../format/timed-keys.ts';
import type { StagedShare } from '../contract/staging.ts';
import type { ChangeRecord } from '../format/change-codec.ts';

/** The reads and writes to commit: a whole transaction, or this shard's part of a distributed one. */
export interface Effects {
  /** The snapshot that was read. Writes after its log index may conflict. */
  readonly view: { readonly index: number };
  readonly writeBuffer: WriteBuffer;
  /** Undefined if reads are not validated. */
  readonly reads: ReadSet | undefined;
  /** Keys that must be unchanged at commit, at any isolation level. They conflict with the same locks as `key share`. */
  readonly guards: ReadonlySet<KeyText>;
  /** Set if no constraint relies on a key outside `guards`, so that the other reads need not yield to a removal. */
  readonly ignoresLocksOnReads?: boolean | undefined;
  /** The change in the number of entities, by collection. */
  readonly counts: ReadonlyMap<number, number>;
  readonly idempotencyRecords: ReadonlyMap<string, IdempotencyRecord>;
  /** The writes to time series points, if any. */
  readonly points?: PendingPoints | undefined;
  /** The keys that a schema change or range move writes. */
  readonly locks?: Locks | undefined;
  /** This shard's share of the events, if the write buffer is only such a share too. */
  readonly events?: readonly ChangeRecord[] | undefined;
  /** The layers beneath the write buffer, oldest first. */
  readonly staged?: readonly StagedShare[] | undefined;
  /** Set if the transaction holds row locks, and for the read-only participants of one that writes. */
  readonly locking?: Locking | undefined;
}

export interface Locking {
  /** Whether this is the commit of a transaction that has locked all its writes, which ends its locks. See `LockTable`. */
  readonly isPessimistic: boolean;
  /** Identifies the locks that the transaction holds on this shard, which must still exist. */
  readonly grant: number | undefined;
  /** The same for the advisory locks of its session. */
  readonly advisoryGrant?: number | undefined;
}

/**
 * Optimistic concurrency control with backward validation (Kung and Robinson, 1981). The first committer
 * wins.
 *
 * 1. Read phase: the transaction reads a snapshot, buffers its writes, and records its reads if it is
 * serializable. It takes no locks.
 * 2. Validation, in this class: the leader checks the transaction against the locks of prepared
 * transactions, and against `RecentWrites`, the keys of all commands built since the snapshot. Any
 * overlap throws WRITE_CONFLICT.
 * 3. Write phase: the writes become one log command. Its commit in the log is the commit point.
 *
 * A crash before the commit point leaves no trace, because steps 1 and 2 change only memory.
 *
 * Invariants:
 * 1. Validating a transaction and recording its writes happen in one synchronous step of
 * `CommitPipeline`, so transactions are validated one at a time, in log order.
 * 2. `RecentWrites` covers every command after the snapshot. If it no longer does, the transaction
 * conflicts.
 * 3. At any isolation level, the written records, claims, guards, idempotency keys and collection
 * definitions are unchanged since the snapshot.
 * 4. For a serializable transaction, so are all keys and ranges that it read, which rules out write skew
 * and phantoms.
 */
export class Validation {
  readonly #context: ShardContext;
  readonly #effects: Effects;

  constructor(context: ShardContext, effects: Effects) {
    this.#context = context;
    this.#effects = effects;
  }

  run(): void {
    const { view, reads, guards, idempotencyRecords } = this.#effects;
    const { recent, prepared, keys } = this.#context;
    for (const key of idempotencyRecords.keys())
      mustBeLive(idempotencyPeriod(key), this.#context.clock.last);
    this.#context.locks.mustAllow(this.#effects);
    if (!prepared.isEmpty && prepared.locksOut(this.#effects))
      this.#conflict('something it read or wrote is being changed by another transaction');
    const from = view.index;
    if (recent.isForgotten(from)) this.#conflict('it was open for too long, or the leader changed');
    if (recent.lastIndex <= from) return;
    for (const id of this.#validateWriteBuffer(from)) {
      const text = keys.definitionText(id);
      if (recent.changedSince(text, from))
        this.#conflict('the definition of a collection it wrote to was changed');
    }
    for (const key of idempotencyRecords.keys()) {
      const text = keyText(keys.idempotencyRecord(idempotencySuffix(key)));
      if (recent.changedSince(text, from)) this.#conflict('its idempotency key was used');
    }
    if (reads?.conflicts(recent, from)) this.#conflict('something it read was changed');
    for (const text of guards) {
      if (recent.changedSince(text, from))
        this.#conflict('a row or series on which it relies was changed');
    }
  }

  /** Returns the ids of the collections that the transaction writes to. */
  #validateWriteBuffer(from: number): Iterable<number> {
    const { writeBuffer } = this.#effects;
    const { recent } = this.#context;
    const collections = new Set<number>();
    writeBuffer.records.forEach(({ text, parts }) => {
      if (recent.changedSince(text, from)) this.#conflict(changedEntity(parts.collection));
      collections.add(parts.collection.id);
    });
    writeBuffer.entries.forEach((entry) => {
      const { index } = entry;
      if (entry.isClaim && recent.changedSince(entry.text, from))
        this.#conflict(`a value of unique index "${index.name}" was taken or freed`);
      collections.add(index.collectionId);
    });
    return collections;
  }

  #conflict(why: string): never {
    this.#context.conflicts++;
    throw themisError('WRITE_CONFLICT', {
      message: `the transaction was not committed because ${why} meanwhile; run it again`,
    });
  }
}

function changedEntity(collection: CollectionInfo): string {
  return `an entity of collection "${shownNameOf(collection)}" it wrote was changed`;
}

/** The keys and ranges that a schema change or range move writes. */
export interface Locks {
  readonly keys: readonly KeyText[];
  readonly ranges: readonly TextRange[];
}
