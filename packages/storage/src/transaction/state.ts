import { assert } from '@themisdb/base';
import { themisError, type Uuid } from '@themisdb/protocol';
import type { KvSnapshot } from '@themisdb/kv';
import type { CollectionInfo } from '../contract/catalog.ts';
import type { RememberedAnswer, Timestamp, TransactionOptions } from '../contract/transaction.ts';
import type { TransactionContext } from '../context.ts';
import type { KeyText } from '../keys.ts';
import { provisionalFrom } from '../timestamp.ts';
import type { VersionCell } from '../record.ts';
import type { PendingPoints } from '../series/pending-points.ts';
import { Overlay } from './overlay.ts';
import { ReadSet } from './read-set.ts';
import { waitUntil, type Holder, type WaitFor } from './right-of-way.ts';
import type { View } from './views.ts';

/** What the reading, writing and committing parts of one transaction share. */
export class TransactionState {
  readonly context: TransactionContext;
  view: View;
  readonly readOnly: boolean;
  readonly asOf: Timestamp | undefined;
  readonly overlay: Overlay = new Overlay();
  /** Absent where reads are not validated. */
  readonly reads: ReadSet | undefined;
  /** What was done to points of time series, if anything was. */
  points: PendingPoints | undefined;
  /** Keys that must not have changed at commit, whatever the isolation. */
  readonly guards: Set<KeyText> = new Set<KeyText>();
  readonly cell: VersionCell;
  readonly turn: Holder | undefined;
  readonly waitFor: WaitFor;
  /** Change of the number of entities, by collection. */
  readonly counts: Map<number, number> = new Map<number, number>();
  readonly answers: Map<string, RememberedAnswer> = new Map<string, RememberedAnswer>();
  /** Keys under which the snapshot has no answer. */
  readonly unanswered: Set<string> = new Set<string>();
  /** What the last read of a few records found in the snapshot, for the writes that follow it. */
  lastRead: ReadonlyMap<KeyText, Uint8Array | undefined> | undefined;
  status: 'open' | 'committing' | 'committed' | 'rolled-back' = 'open';
  #settling: Promise<void> | undefined;
  #nowMs: number | undefined;
  writes = 0;

  constructor(context: TransactionContext, options: TransactionOptions) {
    this.context = context;
    this.asOf = options.asOf;
    this.readOnly = options.readOnly === true || options.asOf !== undefined;
    const isSerializable = (options.isolation ?? 'serializable') === 'serializable';
    this.reads = isSerializable && !this.readOnly ? new ReadSet() : undefined;
    this.turn = options.turn as Holder | undefined;
    this.waitFor = waitUntil(options.signal);
    this.cell = { version: provisionalVersion(context) };
    this.view = context.views.hold();
    if (this.asOf !== undefined) this.#awaitMoment(this.asOf);
  }

  /**
   * Await this before reading as of a moment, as commits stamped before it may still be on their way.
   * NOT_LEADER, STORE_FAILED.
   */
  async settled(): Promise<void> {
    if (this.#settling !== undefined) await this.#settling;
  }

  /** Changes to a newer view once all commits up to `moment` are visible. */
  #awaitMoment(moment: Timestamp): void {
    const { views } = this.context;
    this.#settling = this.context.visibleUpTo(moment)?.then(() => {
      if (this.status !== 'open') return;
      views.release(this.view);
      this.view = views.hold();
    });
    // The error is for those who read; without a reader nobody needs it.
    this.#settling?.catch(() => undefined);
  }

  snapshot(): KvSnapshot {
    return this.view.snapshot();
  }

  /** The moment by which the whole transaction judges what has expired. */
  get nowMs(): number {
    return (this.#nowMs ??= this.context.env.clock.nowMs());
  }

  mustBeOpen(): void {
    if (this.status === 'open') {
      if (this.turn !== undefined) this.context.rightOfWay.use(this.turn);
      this.context.mustBeAlive();
      return;
    }
    throw themisError('TRANSACTION_ENDED', {
      message: `the transaction is ${this.status}; begin another one`,
    });
  }

  recordKey(collection: CollectionInfo, uuid: Uuid): Uint8Array {
    return this.context.keys.record(collection.id, this.context.tokenOf(uuid), uuid);
  }

  noteRead(text: KeyText): void {
    this.reads?.addKey(text);
  }

  addCount(collectionId: number, change: number): void {
    this.counts.set(collectionId, (this.counts.get(collectionId) ?? 0) + change);
  }

  end(status: 'committed' | 'rolled-back'): void {
    assert(this.status === 'open' || this.status === 'committing', 'a transaction ends once');
    this.status = status;
    this.context.views.release(this.view);
  }
}

/**
 * The `_rev` that a buffered write shows. It is beyond every real timestamp and different in every
 * transaction, so that it can be found and replaced once the final one is known.
 */
function provisionalVersion(context: TransactionContext): Timestamp {
  const { random } = context.env;
  return provisionalFrom | (BigInt(random.u32() & 0xffff) << 32n) | BigInt(random.u32());
}
