import { noItems, thresholds, type Awaitable, type ValueObject } from '@themisdb/base';
import { mustKeepShardKey, type CollectionInfo } from '@themisdb/catalog';
import type { Uuid } from '@themisdb/protocol';
import { mergePatch, toStored } from '@themisdb/storage/commit';
import {
  tryPreparePartial,
  type CollectionRules,
  type PrepareContext,
  type WriteOptions,
} from '@themisdb/storage';
import {
  decodeBody,
  CommittedRecord,
  type AnyRecord,
  type RecordPlace,
} from '@themisdb/storage/format';
import { readRecord } from '../reader.ts';
import type { TransactionState } from '../state.ts';
import { columnUsageOf, type ColumnUsage } from './column-usage.ts';
import { entryChanges, precomputeEntries, type EntryChange } from './index-changes.ts';
import type { NewRow } from './new-row.ts';
import { storedDocument } from './write-targets.ts';

export type Operation = 'insert' | 'replace' | 'update' | 'remove';

export interface ChangeOptions extends WriteOptions {
  /** The transaction already knows that this `_key` is absent, which saves a lookup. */
  readonly isAbsent?: boolean;
  /** The document has passed the rules that precede a write, and is encrypted. */
  readonly isStored?: boolean;
}

/**
 * The write of one row, on its way through the steps of `TransactionWriter`. This class takes the first two, which fill its
 * fields from top to bottom, and do not touch the write buffer.
 *
 * An update or a removal decodes only the columns that it needs. It encodes those and the assigned ones, and copies the others.
 * Documents, triggers, policies and some rules need all columns, and then nothing is left to copy.
 */
export class RowChange {
  readonly operation: Operation;
  readonly collection: CollectionInfo;
  readonly rules: CollectionRules | undefined;
  readonly options: ChangeOptions;
  /** Stored code adds its own checks to `InsertOptions.admit`. */
  admit: WriteOptions['admit'];
  /** The version that is replaced or removed. */
  before: AnyRecord | undefined;
  readonly #state: TransactionState;
  #place: RecordPlace | undefined;
  /** The decoded columns of `before`, as they are stored. */
  #old: ValueObject | undefined;
  #oldPlaintext: ValueObject | undefined;
  #hasAllColumns = true;
  #key = '';
  #isKeyGenerated = false;
  #document: ValueObject | undefined;
  #body: Uint8Array | undefined;
  #entries: readonly EntryChange[] = noItems;

  /** @param collection A result of `TransactionWriter.current`. */
  constructor(
    state: TransactionState,
    operation: Operation,
    collection: CollectionInfo,
    options: ChangeOptions,
  ) {
    this.#state = state;
    this.operation = operation;
    this.collection = collection;
    this.rules = state.rulesOf(collection);
    this.options = options;
    this.admit = options.admit;
  }

  get place(): RecordPlace {
    return this.#place!;
  }

  get uuid(): Uuid {
    return this.place.uuid;
  }

  /** The `_key`. */
  get key(): string {
    return this.#key;
  }

  /** Whether the key cannot collide with another. */
  get isKeyGenerated(): boolean {
    return this.#isKeyGenerated;
  }

  /** Whether the `_key` is the writer's own choice, and must not exist yet. */
  get mustBeNew(): boolean {
    return this.operation === 'insert' && !this.#isKeyGenerated;
  }

  get old(): ValueObject {
    return this.#old!;
  }

  /** The new row in its stored form. Undefined for a removal, as is `body`. */
  get document(): ValueObject | undefined {
    return this.#document;
  }

  get body(): Uint8Array | undefined {
    return this.#body;
  }

  get entries(): readonly EntryChange[] {
    return this.#entries;
  }

  /** See `PrepareContext.isTyped`. */
  get isTyped(): boolean {
    return this.#state.statements.writing?.isTyped === true;
  }

  /** Whether the row is written through its partitioned table, and so can move to another partition. */
  get mayMove(): boolean {
    const { root } = this.options;
    return root !== undefined && root.id !== this.collection.id && this.isTyped;
  }

  /** Step 1. The caller stores the result in `before`. */
  fetch(uuid: Uuid): Awaitable<AnyRecord | undefined> {
    const state = this.#state;
    const place = (this.#place = state.placeOf(this.collection, uuid));
    const { current } = this.options;
    const isCurrent =
      current instanceof CommittedRecord &&
      current.uuid === uuid &&
      !state.hasLayers &&
      state.writes.buffer.records.get(place.text) === undefined;
    if (!isCurrent) return readRecord(state, this.collection, uuid);
    state.noteRead(place.text);
    return current;
  }

  /** Returns the removal of the row that this change has fetched. */
  asRemoval(): RowChange {
    const removal = new RowChange(this.#state, 'remove', this.collection, this.options);
    removal.#place = this.#place;
    removal.before = this.before;
    return removal;
  }

  /** Returns the columns that suffice for this change. @param patch The argument of an update. */
  neededColumns(patch?: ValueObject): ColumnUsage | 'all columns' {
    const usage = columnUsageOf(this.#state.deps, this.collection, this.rules);
    if (usage === 'all columns') return usage;
    const { bytes, bodyStart, byteLength } = this.before!;
    const suffices =
      (this.operation === 'remove' || this.#onlyAssigns(patch!, usage.assignable)) &&
      byteLength <= thresholds.partialRowBytesMax &&
      usage.codec.isComplete(bytes, bodyStart);
    return suffices ? usage : 'all columns';
  }

  /** Step 2 begins by decoding `before`. */
  decode(columns: ColumnUsage | 'all columns'): void {
    const before = this.before!;
    const old =
      columns === 'all columns'
        ? storedDocument(this.collection, before)
        : columns.codec.decodeColumns(columns.read, before.bytes, before.bodyStart);
    this.#hasAllColumns = columns === 'all columns';
    this.#old = old;
    // SQL addresses a row by the key that it has read, which saves deriving that from the columns again.
    const addressed = this.#state.statements.writing?.isSql === true ? this.options.key : undefined;
    this.#key = (old['_key'] ?? addressed ?? before.key) as string;
    if (this.operation !== 'remove')
      this.#oldPlaintext = this.rules?.decrypt?.(old, this.uuid) ?? old;
  }

  /** Returns the row that an update or a replacement asks for, or undefined if the old one is stored again as it is. */
  wantedRow(given: ValueObject): ValueObject | undefined {
    if (this.operation === 'replace') return given;
    const { mergeObjects = true, removeNulls = false, isUnchanged } = this.options;
    return isUnchanged === true
      ? undefined
      : mergePatch(this.#oldPlaintext!, given, { mergeObjects, removeNulls });
  }

  /** @param patch The argument of an update, for the rules that ask which attributes it assigns. */
  ruleContext(patch?: ValueObject): PrepareContext {
    const listsAssigned = this.operation === 'update' && this.options.keepsGenerated === true;
    return {
      operation: this.operation as PrepareContext['operation'],
      before: this.#oldPlaintext,
      assigned: listsAssigned ? patch && Object.keys(patch) : undefined,
      isTyped: this.isTyped,
      origin: this.#state.origin,
    };
  }

  /**
   * Applies the rules to a result of `wantedRow`. Returns undefined if they refuse a row that lacks some columns, because the
   * error has to show all of them.
   */
  tryApplyRules(wanted: ValueObject | undefined, given: ValueObject): ValueObject | undefined {
    const old = this.#oldPlaintext!;
    if (!this.#hasAllColumns)
      return tryPreparePartial(this.rules!, wanted!, old, this.#state.origin);
    const row = (wanted && this.rules?.prepare(wanted, this.ruleContext(given))) ?? wanted ?? old;
    mustKeepShardKey(this.collection, old, row);
    return row;
  }

  /** Whether a result of `tryApplyRules` has another primary key. */
  changesKey(row: ValueObject): boolean {
    return (
      this.#hasAllColumns &&
      this.isTyped &&
      this.collection.sql?.primaryKey !== undefined &&
      row['_key'] !== this.#key
    );
  }

  /** Sets the new version of an update or a replacement, from a result of `tryApplyRules`. */
  setUpdated(row: ValueObject): void {
    const plaintext = this.#hasAllColumns ? toStored(this.collection, row, this.#key) : row;
    this.#document = this.rules?.encrypt?.(plaintext, this.uuid) ?? plaintext;
  }

  /** Sets the row of an insert. */
  setInserted({ key, isMade, uuid, document }: NewRow): void {
    this.#place = this.#state.placeOf(this.collection, uuid);
    this.#key = key;
    this.#isKeyGenerated = isMade;
    this.#document = document;
  }

  /** Completes step 2: has the new row admitted, encodes it, and derives the changes of its index entries. */
  encode(): Promise<void> | undefined {
    const { admit } = this;
    const document = this.#document;
    if (admit === undefined || document === undefined) return this.#encodeAdmitted();
    return admit(document).then(this.#encodeAdmitted.bind(this));
  }

  #encodeAdmitted(): Promise<void> | undefined {
    const { collection, place } = this;
    // An index may need several time slices for the old or the new document.
    const precomputing = precomputeEntries(
      this.#state,
      collection,
      place.key,
      this.#old,
      this.#document,
    );
    if (precomputing !== undefined) return precomputing.then(this.#encodeNow.bind(this));
    this.#encodeNow();
    return undefined;
  }

  #encodeNow(): void {
    const { collection } = this;
    const state = this.#state;
    const document = this.#document;
    if (document !== undefined) {
      const { arena, limits } = state.deps;
      const copied = this.#hasAllColumns ? undefined : this.before;
      const body = (this.#body = arena.encode(collection, document, this.#key, copied));
      // The encoder has not counted the values in the copied fields. Each takes at least a byte, so only a large row can have too many.
      if (copied !== undefined && body.length > limits.documentValuesMax)
        arena.encode(collection, decodeBody(collection, body, 0), this.#key);
    }
    // A proposed row is never stored.
    if (collection.indexes.length > 0 && this.options.step !== 'propose')
      this.#entries = entryChanges(state, collection, this.place.key, {
        before: this.#old,
        after: document,
      });
  }

  /** Whether an update only sets some of these columns to values of their types, and no policy has to see the row. */
  #onlyAssigns(patch: ValueObject, columns: ReadonlySet<string>): boolean {
    const { mergeObjects, removeNulls, isUnchanged } = this.options;
    if (this.operation !== 'update' || isUnchanged === true) return false;
    if (mergeObjects !== false || removeNulls === true || !this.isTyped) return false;
    if (this.admit !== undefined || this.mayMove) return false;
    for (const name in patch) if (!columns.has(name)) return false;
    return true;
  }
}
