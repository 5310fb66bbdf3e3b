import { type Awaitable, type Value, type ValueObject, perform, type Task } from '@themisdb/base';
import type { CollectionInfo } from '@themisdb/catalog';
import { themisError, type Uuid } from '@themisdb/protocol';
import { lockModes, modeOfAssignment } from '@themisdb/storage/commit';
import {
  type Changer,
  type ChangerOptions,
  type LoadOptions,
  type LockIntent,
  type LockMode,
  type WaitPolicy,
  allowsLoads,
  type SeriesWrite,
  type SeriesWritten,
  type BatchOptions,
  type InsertOptions,
  type PutOptions,
  type RowLoader,
  type TableWriter,
  type Transaction,
  type Upserter,
  type UpserterOptions,
  type WriteOptions,
  type WriteResult,
  keyText,
  ownedPrefixBytes,
  rowLockModes,
} from '@themisdb/storage';
import { tryBeginChange, tryBeginUpsert } from './bulk/begin-change.ts';
import { BulkLoader } from './bulk/loader.ts';
import { makeRoom } from './bulk/stage-writes.ts';
import type { TransactionState } from './state.ts';
import type { TransactionWriter } from './write/writer.ts';

/** The transaction as a whole, without the snapshot of a statement. */
interface WritingTransaction extends Transaction {
  readonly rowWriter: TransactionWriter;
}

/** Implements `TableWriter`. `TransactionWriter` has the steps of a write. */
export class StoreTableWriter implements TableWriter {
  readonly #state: TransactionState;
  readonly #table: CollectionInfo;
  readonly #transaction: WritingTransaction;

  constructor(state: TransactionState, table: CollectionInfo, transaction: WritingTransaction) {
    this.#state = state;
    this.#table = table;
    this.#transaction = transaction;
  }

  uuidOf(key: string): Uuid {
    return this.#state.uuidOf(this.#table, key);
  }

  async prefetch(uuids: readonly Uuid[]): Promise<number> {
    const records = await this.#transaction.reader(this.#table).getMany(uuids, true);
    return records.reduce((bytes, record) => bytes + (record?.byteLength ?? 0), 0);
  }

  insert(document: ValueObject, options?: InsertOptions): Awaitable<WriteResult> {
    return start(this.#transaction.rowWriter.insert(this.#table, document, options));
  }

  insertMany(
    documents: readonly ValueObject[],
    options?: BatchOptions,
  ): Promise<(WriteResult | { readonly error: unknown })[]> {
    return this.#transaction.rowWriter.insertMany(this.#table, documents, options);
  }

  canLoad(hasDefaults?: boolean): boolean {
    return (
      this.#table.model !== 'timeseries' &&
      allowsLoads(this.#state.rulesOf(this.#table), hasDefaults)
    );
  }

  beginLoad(options: LoadOptions = {}): RowLoader {
    const writer = this.#transaction.rowWriter;
    return new BulkLoader(
      { state: this.#state, transaction: this.#transaction, writer },
      writer.current(this.#table),
      options,
    );
  }

  tryBeginChange(options: ChangerOptions): Promise<Changer | undefined> {
    const transaction = this.#transaction;
    const table = transaction.rowWriter.current(this.#table);
    return tryBeginChange(this.#state, transaction, table, options);
  }

  tryBeginUpsert(options: UpserterOptions): Promise<Upserter | undefined> {
    const transaction = this.#transaction;
    const table = transaction.rowWriter.current(this.#table);
    return tryBeginUpsert(this.#state, transaction, table, options);
  }

  makeRoom(): Promise<void> | undefined {
    return makeRoom(this.#state);
  }

  put(document: ValueObject, options?: PutOptions): Awaitable<WriteResult> {
    return start(this.#transaction.rowWriter.put(this.#table, document, options));
  }

  replace(uuid: Uuid, document: ValueObject, options?: WriteOptions): Awaitable<WriteResult> {
    return start(
      this.#transaction.rowWriter.update('replace', this.#table, uuid, document, options),
    );
  }

  update(uuid: Uuid, patch: ValueObject, options?: WriteOptions): Awaitable<WriteResult> {
    return start(this.#transaction.rowWriter.update('update', this.#table, uuid, patch, options));
  }

  remove(uuid: Uuid, options?: WriteOptions): Awaitable<WriteResult> {
    return start(this.#transaction.rowWriter.remove(this.#table, uuid, options));
  }

  putPoints(series: readonly SeriesWrite[]): Promise<SeriesWritten> {
    return this.#transaction.rowWriter.putPoints(this.#table, series);
  }

  removePoints(points: readonly Value[]): Promise<(WriteResult | { readonly error: unknown })[]> {
    return this.#transaction.rowWriter.removePoints(this.#table, points);
  }

  chooseRow(uuid: Uuid, assigned: readonly string[] | undefined): void {
    const state = this.#state;
    state.statements.choose(
      state.placeOf(this.#table, uuid).text,
      modeOfAssignment(this.#table, assigned),
    );
  }

  noteConflictingRow(uuid: Uuid, document?: ValueObject): void {
    const state = this.#state;
    const key = state.recordKey(this.#table, uuid);
    // The keys of an exclusion constraint have no claims to wait for, and any update can change them.
    const hasExclusion = this.#table.sql?.indexes?.some(
      ({ constraint }) => constraint === 'exclusion',
    );
    state.statements.noteConflictingRow(
      keyText(key),
      hasExclusion === true ? lockModes.share : lockModes.probe,
    );
    if (document === undefined || this.#table.encryption !== undefined) return;
    for (const index of this.#table.indexes.filter(({ unique }) => unique)) {
      const encoder = state.deps.encoderOf(index);
      for (const entry of encoder.entriesOf(document, key.subarray(ownedPrefixBytes)))
        state.statements.noteConflictingRow(keyText(encoder.claimOf(entry.key).key));
    }
  }

  lockRow(uuid: Uuid, mode: LockMode, policy: WaitPolicy): void {
    const state = this.#state;
    if (state.locks !== undefined) return state.locks.lockRow(this.#table, uuid, mode, policy);
    if (state.readOnly) return;
    if (policy !== 'wait')
      throw themisError('NOT_IMPLEMENTED', {
        message: `${policy.toUpperCase()} is not supported in stored code that is called from outside SQL; use an SQL statement, or let the code wait for the lock`,
      });
    const { text } = state.placeOf(this.#table, uuid);
    state.reads.guard(text);
    // The other modes stand for the ranges that a constraint has read, which the commit validates.
    if (rowLockModes.includes(mode)) state.statements.request(text, lockModes[mode]);
  }

  isSkipped(uuid: Uuid, mode: LockMode): boolean {
    return this.#state.locks?.rows.isSkipped(this.#table, uuid, mode) ?? false;
  }

  lockAndFetch(uuid: Uuid, intent: LockIntent): Awaitable<void> {
    return this.#state.locks?.lockAndFetch(this.#table, uuid, intent);
  }
}

/** Runs a write. Its failure is always a rejection, as the contract promises. */
function start(write: Task<WriteResult>): Awaitable<WriteResult> {
  try {
    return perform(write);
  } catch (error) {
    return Promise.reject(error as Error);
  }
}
