import {
  andThen,
  assert,
  type Awaitable,
  type Value,
  type ValueObject,
  objectFrom,
  perform,
  thenReturn,
  isThemisError,
} from '@themisdb/base';
import { themisError, type Uuid } from '@themisdb/protocol';
import { mustBePrimary, type CollectionInfo } from '@themisdb/catalog';
import {
  runsCode,
  type WriteEvent,
  hasTransitionTable,
  type SeriesWrite,
  type SeriesWritten,
  type CollectionRules,
  allowsBatches,
  type BatchOptions,
  type EncodedRows,
  type InsertOptions,
  type PutOptions,
  type RefusedRow,
  type StatementOptions,
  type Transaction,
  type WriteOptions,
  type WriteResult,
  mustMatch,
  uuidIn,
} from '@themisdb/storage';
import { RowBatch } from '@themisdb/storage/commit';
import { insertRows, mayInsertRows } from '../bulk/insert-rows.ts';
import { WriteStatement } from './write-statement.ts';
import { type AnyRecord, BufferedRecord, type VersionCell } from '@themisdb/storage/format';
import { storedFormOf, tryAwaitDefaults } from './new-row.ts';
import { mustHoldSeries, mustNotHoldSeries } from '@themisdb/storage/series';
import { StoredCode } from './stored-code.ts';
import {
  insertPoints,
  putPoints,
  removePoints,
  removeSeries,
  type CreateSeries,
} from './write-points.ts';
import { beingChanged } from '@themisdb/storage/catalog';
import { readRecord } from '../reader.ts';
import type { TransactionState } from '../state.ts';
import { attempt, attemptLater } from './write-targets.ts';
import { bufferChange, readStored, readStoredFor, type StoredValues } from './buffer-change.ts';
import { RowChange, type ChangeOptions } from './row-change.ts';
import type { ColumnUsage } from './column-usage.ts';
import { recordEvent } from './record-event.ts';

interface ManyOptions extends ChangeOptions, BatchOptions {
  /** In a time series collection, treat the documents as series records instead of points. */
  readonly isSeries?: boolean;
}

type Attempted = RowChange | RefusedRow;

const noOptions: ChangeOptions = {};
const uncheckedBatchBytes = 1024 * 1024;

/**
 * The writing half of a transaction, for every language and route. Each write is a `RowChange`, which takes these steps:
 *
 * 1. Fetch the entity, unless the caller has.
 * 2. Compute defaults, fire BEFORE triggers, apply the collection's rules, encode the document, and derive its index entries.
 * 3. Fetch the unique values that the change takes or frees.
 * 4. Check them, and buffer the change.
 * 5. Queue the checks of foreign keys and the AFTER triggers for the end of the `WriteStatement`.
 *
 * A write of one entity returns a promise only if a fetch has to wait, or its time slice is over.
 */
export class TransactionWriter {
  readonly #state: TransactionState;
  readonly #transaction: Transaction;
  #code: StoredCode | undefined;

  constructor(state: TransactionState, transaction: Transaction) {
    this.#state = state;
    this.#transaction = transaction;
  }

  get schema(): Transaction['schema'] {
    return this.#transaction.schema;
  }

  get locksRows(): boolean {
    return this.#transaction.locks !== undefined;
  }

  get code(): StoredCode {
    return (this.#code ??= new StoredCode(this.#state, this.#transaction));
  }

  /** The collection as it is now; its indexes may have changed since the caller looked it up. */
  current(given: CollectionInfo): CollectionInfo {
    this.#state.mustBeOpen();
    if (this.#state.readOnly)
      throw themisError('BAD_REQUEST', { message: 'the transaction is read-only' });
    const current = this.#state.catalog.byId(given.id);
    if (this.#state.options.isReplay !== true) mustBePrimary(this.#state.catalog, current ?? given);
    if (current?.state === 'locked') {
      this.#state.awaitedLock = current.id;
      throw beingChanged(current);
    }
    if (current !== undefined) return current;
    throw themisError('COLLECTION_NOT_FOUND', {
      message: `collection "${given.name}" does not exist in this transaction's snapshot`,
    });
  }

  /** See `Transaction.statement`. Within a running statement, `work` becomes a part of it. */
  statement<Result>(options: StatementOptions, work: () => Awaitable<Result>): Awaitable<Result> {
    return this.#state.statements.writing === undefined
      ? new WriteStatement(this.#state, this, options).run(work)
      : work();
  }

  insert(
    given: CollectionInfo,
    document: ValueObject,
    options: ChangeOptions = noOptions,
  ): Awaitable<WriteResult> {
    const change = new RowChange(this.#state, 'insert', this.current(given), options);
    const uuid = options.check && uuidIn(change.collection, document);
    const existing = uuid && readRecord(this.#state, change.collection, uuid);
    return existing instanceof Promise
      ? existing.then(this.#insert.bind(this, change, document))
      : this.#insert(change, document, existing);
  }

  update(
    given: CollectionInfo,
    uuid: Uuid,
    patch: ValueObject,
    options: WriteOptions = noOptions,
  ): Awaitable<WriteResult> {
    const collection = mustNotHoldSeries(this.current(given));
    return this.#fetchAndWrite(
      new RowChange(this.#state, 'update', collection, options),
      uuid,
      patch,
    );
  }

  replace(
    given: CollectionInfo,
    uuid: Uuid,
    document: ValueObject,
    options: WriteOptions = noOptions,
  ): Awaitable<WriteResult> {
    const collection = mustNotHoldSeries(this.current(given));
    return this.#fetchAndWrite(
      new RowChange(this.#state, 'replace', collection, options),
      uuid,
      document,
    );
  }

  remove(
    given: CollectionInfo,
    uuid: Uuid,
    options: WriteOptions = noOptions,
  ): Awaitable<WriteResult> {
    const change = new RowChange(this.#state, 'remove', this.current(given), options);
    return this.#fetchAndWrite(change, uuid, undefined);
  }

  put(
    given: CollectionInfo,
    document: ValueObject,
    options: PutOptions = noOptions,
  ): Awaitable<WriteResult> {
    const collection = mustNotHoldSeries(this.current(given));
    const uuid = uuidIn(collection, document);
    if (uuid === undefined) return this.insert(collection, document, options);
    const change = new RowChange(this.#state, options.existing ?? 'replace', collection, options);
    return andThen(change.fetch(uuid), () => {
      if (change.before !== undefined || options.ifVersion !== undefined)
        return this.#writeFetched(change, document);
      options.check?.(undefined);
      return this.insert(collection, document, { isAbsent: true, admit: options.admit });
    });
  }

  /** Takes steps 2 and 3 for all documents together, if the rules allow that. */
  async insertMany(
    given: CollectionInfo,
    documents: readonly ValueObject[],
    { admit, admitsAll, ...options }: ManyOptions = {},
  ): Promise<(WriteResult | RefusedRow)[]> {
    const state = this.#state;
    const collection = this.current(given);
    if (collection.model === 'timeseries' && options.isSeries !== true)
      return insertPoints(state, collection, documents, this.#createSeries.bind(this));
    const rules = state.rulesOf(collection);
    if (!allowsBatches(rules, options.isStored ?? state.statements.writing?.isSql))
      return this.statement({ reportsRows: true }, () =>
        this.#insertEach(collection, documents, admit),
      );
    const changes = await this.#encodeAll(collection, documents, options);
    if (admit !== undefined) await this.#admitAll(changes, admit, admitsAll);
    if (this.#mustPause(collection, rules)) await state.slice.pause();
    const reading = readStored(state, changes.filter(isEncoded));
    const stored = reading instanceof Promise ? await reading : reading;
    const results: (WriteResult | RefusedRow)[] = [];
    for (const change of changes) {
      if (rules?.afterWrite !== undefined && state.slice.isOver) await state.slice.pause();
      if (!isEncoded(change)) results.push(change);
      else if (rules?.afterWrite === undefined)
        results.push(attempt(() => this.#buffer(change, stored)));
      else results.push(await attemptLater(async () => await this.#bufferAndQueue(change, stored)));
    }
    return results;
  }

  async insertRows(rows: EncodedRows): Promise<(RefusedRow | undefined)[]> {
    assert(rows instanceof RowBatch, 'rows come from a RowEncoder');
    const collection = this.current(rows.collection);
    if (mayInsertRows(this.#state, collection, rows))
      return insertRows(this.#state, collection, rows);
    const documents = Array.from({ length: rows.count }, (_, i) => rows.document(i));
    const results = await this.insertMany(collection, documents);
    return results.map((result) => ('error' in result ? result : undefined));
  }

  async putPoints(given: CollectionInfo, series: readonly SeriesWrite[]): Promise<SeriesWritten> {
    const collection = mustHoldSeries(this.current(given));
    return putPoints(this.#state, collection, series, this.#createSeries.bind(this));
  }

  async removePoints(
    given: CollectionInfo,
    points: readonly Value[],
  ): Promise<(WriteResult | { readonly error: unknown })[]> {
    return removePoints(this.#state, mustHoldSeries(this.current(given)), points);
  }

  #createSeries(
    collection: CollectionInfo,
    documents: readonly ValueObject[],
  ): ReturnType<CreateSeries> {
    return this.insertMany(collection, documents, { isSeries: true });
  }

  // Step 1.

  /** @param given The new document or the patch. Undefined for a removal. */
  #fetchAndWrite(
    change: RowChange,
    uuid: Uuid,
    given: ValueObject | undefined,
  ): Awaitable<WriteResult> {
    const fetching = change.fetch(uuid);
    return fetching instanceof Promise
      ? fetching.then(this.#writeFetched.bind(this, change, given))
      : this.#writeFetched(change, given);
  }

  #writeFetched(change: RowChange, given: ValueObject | undefined): Awaitable<WriteResult> {
    const { collection, before, options } = change;
    options.check?.(before);
    mustMatch(collection, change.uuid, before, options);
    if (given !== undefined) return this.#update(change, given, change.neededColumns(given));
    const { isCascaded, root = collection } = options;
    if (change.rules?.runsCode !== true && !collectsPartitions(root)) return this.#remove(change);
    return this.#asRow(
      { collection: root, event: 'delete', isCascaded },
      this.#remove.bind(this, change),
    );
  }

  // Step 2 of an insert.

  #insert(
    change: RowChange,
    document: ValueObject,
    existing: AnyRecord | undefined,
  ): Awaitable<WriteResult> {
    const { collection, options } = change;
    options.check?.(existing);
    if (collection.model === 'timeseries')
      return this.insertMany(collection, [document], options).then(onlyResult);
    if (allowsBatches(change.rules)) return this.#insertRow(change, document);
    return this.#asRow(
      { collection, event: 'insert' },
      this.#completeAndInsert.bind(this, change, document),
      options.step,
    );
  }

  /** Inserts a row that routing or stored code has to see with its defaults. */
  #completeAndInsert(change: RowChange, given: ValueObject): Awaitable<WriteResult> {
    const state = this.#state;
    const { collection, options } = change;
    const rules = change.rules!;
    return andThen(tryAwaitDefaults(state, this, collection, rules, given) ?? given, (document) => {
      if (rules.route === undefined && !rules.runsCode) return this.#insertRow(change, document);
      const row = rules.complete(document, change.ruleContext());
      // The partition refuses a value for a generated column, which `row` has lost.
      if (rules.route !== undefined)
        return this.#completeAndInsert(
          new RowChange(state, 'insert', this.current(rules.route(row)), options),
          objectFrom({ ...row, ...document }),
        );
      const { step, isCascaded } = options;
      const write = { collection, event: 'insert', isCascaded } as const;
      const admit = step === 'accept' ? options.admit : this.#withCodeChecks(change, write);
      // A trigger can change the key, so what the caller knows about it no longer holds.
      const apply = (final: ValueObject): Awaitable<WriteResult> =>
        this.#insertRow(new RowChange(state, 'insert', collection, { step, admit }), final);
      return perform(
        this.code.write({ ...write, before: undefined, old: undefined, new: row, step, apply }),
      );
    });
  }

  #insertRow(change: RowChange, row: ValueObject): Awaitable<WriteResult> {
    const encoding = this.#encodeInsert(change, row);
    return change.options.step === 'propose'
      ? andThen(encoding, proposalOf, change, this.#state.cell)
      : this.#finish(change, encoding);
  }

  #encodeInsert(change: RowChange, given: ValueObject): Awaitable<void> {
    const state = this.#state;
    const { collection } = change;
    const rules = change.options.isStored === true ? undefined : change.rules;
    const drawing = tryAwaitDefaults(state, this, collection, rules, given);
    if (drawing !== undefined) return drawing.then(this.#encodeInsert.bind(this, change));
    return change.encodeInsert(storedFormOf(state, collection, rules, given, change.isTyped));
  }

  /** Inserts rows one after another, and returns the error of each that is refused. */
  async #insertEach(
    collection: CollectionInfo,
    documents: readonly ValueObject[],
    admit: BatchOptions['admit'],
  ): Promise<(WriteResult | RefusedRow)[]> {
    const results = [];
    for (const document of documents) {
      const result = await attemptLater(
        async () => await this.insert(collection, document, { admit }),
      );
      if ('error' in result && (!isThemisError(result.error) || result.error.retryable))
        throw result.error;
      results.push(result);
      if (this.#state.slice.isOver) await this.#state.slice.pause();
    }
    return results;
  }

  /**
   * Checks and encodes many documents, yielding to the event loop periodically, because rules and indexes can
   * make each document expensive.
   *
   * @throws TRANSACTION_TOO_LARGE or TOO_MANY_REQUESTS as soon as the documents exceed the available memory.
   */
  async #encodeAll(
    collection: CollectionInfo,
    documents: readonly ValueObject[],
    options: ChangeOptions,
  ): Promise<Attempted[]> {
    const state = this.#state;
    const changes: Attempted[] = [];
    let bytes = 0;
    let entries = 0;
    for (const document of documents) {
      const change = new RowChange(state, 'insert', collection, options);
      const encoding = attempt(() => this.#encodeInsert(change, document));
      const refusal = encoding instanceof Promise ? await attemptLater(() => encoding) : encoding;
      changes.push(refusal ?? change);
      if (refusal === undefined) {
        bytes += change.body!.length;
        for (const { key, value } of change.entries) bytes += key.length + (value?.length ?? 0);
        entries += change.entries.length;
        if (bytes > uncheckedBatchBytes) state.mustFit(bytes, entries);
      }
      if (state.slice.isOver) await state.slice.pause();
    }
    return changes;
  }

  /** Replaces the changes that are not admitted by their errors. */
  async #admitAll(
    changes: Attempted[],
    admit: NonNullable<BatchOptions['admit']>,
    admitsAll: BatchOptions['admitsAll'],
  ): Promise<void> {
    if (await admitsAll?.(changes.filter(isEncoded).map(({ document }) => document!))) return;
    for (const [i, change] of changes.entries()) {
      if (isEncoded(change))
        changes[i] = await attemptLater(() => admit(change.document!).then(() => change));
      if (this.#state.slice.isOver) await this.#state.slice.pause();
    }
  }

  // Step 2 of an update or a replacement.

  #update(
    change: RowChange,
    given: ValueObject,
    columns: ColumnUsage | 'all columns',
  ): Awaitable<WriteResult> {
    change.decode(columns);
    const wanted = change.wantedRow(given);
    const { root = change.collection } = change.options;
    const isShown = change.rules?.runsCode === true || change.mayMove || collectsPartitions(root);
    return wanted !== undefined && isShown
      ? this.#completeAndUpdate(change, given, wanted)
      : this.#updateRow(change, given, wanted);
  }

  /** Shows the new row to the BEFORE triggers and to the choice of a partition, and then updates or moves the row. */
  #completeAndUpdate(
    change: RowChange,
    given: ValueObject,
    wanted: ValueObject,
  ): Awaitable<WriteResult> {
    const { collection, options, before, old, mayMove } = change;
    const { isCascaded, root = collection } = options;
    const rules = change.rules!;
    const completed = rules.complete(wanted, change.ruleContext());
    const columns =
      options.columns ?? (change.operation === 'update' ? Object.keys(given) : undefined);
    const write = { collection, event: 'update', isCascaded, columns } as const;
    const apply = (row: ValueObject, current = before): Awaitable<WriteResult> => {
      change.before = current;
      const partition = mayMove ? this.#state.rulesOf(root)!.route!(row) : collection;
      if (partition.id !== collection.id) {
        rules.mustBeMovable?.(row, change.ruleContext(given));
        return this.#moveToPartition(change, partition, row);
      }
      change.admit = this.#withCodeChecks(change, write);
      return this.#updateRow(change, given, row);
    };
    return this.#asRow({ ...write, collection: root }, () =>
      rules.runsCode
        ? perform(this.code.write({ ...write, before, old, new: completed, apply }))
        : apply(completed),
    );
  }

  #updateRow(
    change: RowChange,
    given: ValueObject,
    wanted: ValueObject | undefined,
  ): Awaitable<WriteResult> {
    const row = change.tryApplyRules(wanted, given);
    if (row === undefined) return this.#update(change, given, 'all columns');
    if (change.changesKey(row)) return this.#moveToKey(change, row);
    return this.#finish(change, change.encodeUpdate(row));
  }

  /** As in PostgreSQL, a deletion and an insertion follow the BEFORE UPDATE triggers. */
  async #moveToPartition(
    change: RowChange,
    partition: CollectionInfo,
    { _key, ...row }: ValueObject,
  ): Promise<WriteResult> {
    const removal = await this.#remove(change.asRemoval());
    if (removal.isSkipped === true) return removal;
    const target = this.current(partition);
    const { admit } = change.options;
    const options = {
      ...change.options,
      admit: admit && ((document: ValueObject) => admit(document, target)),
    };
    const insertion = await this.#completeAndInsert(
      new RowChange(this.#state, 'insert', target, options),
      objectFrom(row),
    );
    const { uuid, key, after } = insertion;
    return insertion.isSkipped === true ? insertion : { uuid, key, before: change.before, after };
  }

  /** Stores a row under the `_key` of its new primary key. The rules see one update. */
  async #moveToKey(change: RowChange, row: ValueObject): Promise<WriteResult> {
    const state = this.#state;
    const { collection, before, admit } = change;
    await admit?.(row);
    const removal = change.asRemoval();
    removal.decode(removal.neededColumns());
    await removal.encodeRemoval();
    bufferChange(state, removal, await readStoredFor(state, removal));
    // The rules have run already, and would compute the generated columns that the update has kept.
    const stored = storedFormOf(state, collection, undefined, row, true);
    const document = change.rules!.encrypt?.(stored.document, stored.uuid) ?? stored.document;
    const insertion = new RowChange(state, 'insert', collection, noOptions);
    await insertion.encodeInsert({ ...stored, document });
    const { after } = bufferChange(state, insertion, await readStoredFor(state, insertion));
    recordEvent(state, collection, before, after);
    return this.#queueChecks(change, { uuid: insertion.uuid, key: insertion.key, before, after });
  }

  #withCodeChecks(
    { rules, options: { admit } }: RowChange,
    write: WriteEvent,
  ): InsertOptions['admit'] {
    if (!rules!.kinds.includes('checks by code')) return admit;
    return async (row) => {
      await admit?.(row);
      await this.#state.statements.writing!.withTriggers((triggers) => triggers.check(write, row));
    };
  }

  // Step 2 of a removal.

  #remove(change: RowChange): Awaitable<WriteResult> {
    change.decode(change.neededColumns());
    if (change.rules?.runsCode === true) return this.#removeBetweenTriggers(change);
    const removing = this.#finish(change, change.encodeRemoval());
    return change.collection.model === 'timeseries'
      ? andThen(removing, withoutPoints, this.#state, change.collection)
      : removing;
  }

  #removeBetweenTriggers(change: RowChange): Awaitable<WriteResult> {
    const { collection, before, old } = change;
    const { isCascaded } = change.options;
    const apply = (_: ValueObject, current = before): Awaitable<WriteResult> => {
      change.before = current;
      return this.#finish(change, change.encodeRemoval());
    };
    return perform(
      this.code.write({
        collection,
        event: 'delete',
        isCascaded,
        before,
        old,
        new: undefined,
        apply,
      }),
    );
  }

  // Steps 3 to 5.

  /** @param encoding The end of step 2. */
  #finish(change: RowChange, encoding: Awaitable<void>): Awaitable<WriteResult> {
    if (encoding instanceof Promise) return encoding.then(this.#finish.bind(this, change));
    // The write goes on after one pause, even if the next slice is over at once.
    if (this.#mustPause(change.collection, change.rules))
      return this.#state.slice.pause().then(this.#readAndBuffer.bind(this, change));
    return this.#readAndBuffer(change);
  }

  #readAndBuffer(change: RowChange): Awaitable<WriteResult> {
    const stored = readStoredFor(this.#state, change);
    return stored instanceof Promise
      ? stored.then(this.#bufferAndQueue.bind(this, change))
      : this.#bufferAndQueue(change, stored);
  }

  #bufferAndQueue(change: RowChange, stored: StoredValues): Awaitable<WriteResult> {
    if (change.rules?.afterWrite === undefined) return this.#buffer(change, stored);
    if (this.#state.statements.writing?.isQueueing !== true)
      return this.#asRow(undefined, this.#bufferAndQueue.bind(this, change, stored));
    return this.#queueChecks(change, this.#buffer(change, stored));
  }

  #buffer(change: RowChange, stored: StoredValues): WriteResult {
    const record = bufferChange(this.#state, change, stored);
    if (change.rules?.kinds.includes('publication') === true)
      recordEvent(this.#state, change.collection, change.before, record.after);
    return record.result();
  }

  #queueChecks({ collection, rules }: RowChange, result: WriteResult): WriteResult {
    const { afterWrite, concerns } = rules!;
    const written = { collection, before: result.before, after: result.after };
    if (afterWrite !== undefined && concerns(written))
      this.#state.statements.writing!.check(
        afterWrite,
        written,
        afterWrite.bind(undefined, this.#transaction),
      );
    return result;
  }

  /** Runs the write of one row where it can queue actions: in the running statement, or else as one of its own. */
  #asRow(
    event: WriteEvent | undefined,
    writeRow: () => Awaitable<WriteResult>,
    step?: InsertOptions['step'],
  ): Awaitable<WriteResult> {
    const statement = this.#state.statements.writing;
    if (statement === undefined)
      return this.statement({}, () => this.#asRow(event, writeRow, step));
    const write =
      event === undefined || step === 'propose' || !collectsPartitions(event.collection)
        ? writeRow
        : () =>
            andThen(writeRow(), (result) =>
              result.isSkipped === true
                ? result
                : thenReturn(perform(statement.collectRouted(event, result)), result),
            );
    const run = statement.isQueueing ? write : () => statement.row(write);
    if (event === undefined || !runsCode(event.collection)) return run();
    // The second call moves the AFTER STATEMENT triggers behind the actions of this row.
    return andThen(andThen(statement.begin(event), run), (result) =>
      thenReturn(statement.begin(event), result),
    );
  }

  /**
   * Whether to yield to the event loop. Writes without rules or indexes are always fast, so the clock is
   * not read for them.
   */
  #mustPause({ indexes }: CollectionInfo, rules: CollectionRules | undefined): boolean {
    return (rules !== undefined || indexes.length > 0) && this.#state.slice.isOver;
  }
}

const isEncoded = (change: Attempted): change is RowChange => change instanceof RowChange;

function onlyResult([result]: readonly (WriteResult | RefusedRow)[]): WriteResult {
  if ('error' in result!) throw result.error;
  return result!;
}

/** See `InsertOptions.step`. */
function proposalOf(
  _: void,
  { collection, uuid, key, body }: RowChange,
  cell: VersionCell,
): WriteResult {
  return { uuid, key, after: new BufferedRecord(collection, uuid, body!, cell) };
}

/** Removes the points of a series whose record has been removed. */
function withoutPoints(
  removal: WriteResult,
  state: TransactionState,
  collection: CollectionInfo,
): WriteResult {
  removeSeries(state, collection, removal.uuid);
  return removal;
}

/** Whether a table is partitioned, and has transition tables for the rows that are written through it. */
function collectsPartitions({ sql }: CollectionInfo): boolean {
  return sql?.partitioning !== undefined && sql.triggers?.some(hasTransitionTable) === true;
}
