import {
  andThen,
  type Awaitable,
  type Value,
  type ValueObject,
  objectFrom,
  perform,
  isThemisError,
  awaited,
  type Task,
} from '@themisdb/base';
import { retryError, themisError, type Uuid } from '@themisdb/protocol';
import { shownNameOf, mustBePrimary, type CollectionInfo } from '@themisdb/catalog';
import {
  allowsBatches,
  hasTransitionTable,
  indexOfFormerUrn,
  mustMatch,
  runsCode,
  uuidIn,
  type BatchOptions,
  type CollectionRules,
  type InsertOptions,
  type PutOptions,
  type RefusedRow,
  type SeriesWrite,
  type SeriesWritten,
  type StatementOptions,
  type Transaction,
  type WriteEvent,
  type WriteOptions,
  type WriteResult,
} from '@themisdb/storage';
import { presentUuid } from '../former-urns.ts';
import { WriteStatement } from './write-statement.ts';
import { BufferedRecord } from '@themisdb/storage/format';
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
 * A write of one entity is a `Task`, which waits only for a fetch, for stored code, or because its time slice is over. `insert`,
 * `update` and `remove` take steps 1 and 2, and `#store` takes the rest. The methods for triggers and partitions are detours within step 2.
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
    // Recovery removes the hidden copy of a table once its schema change has lost its locks.
    if (given.state === 'hidden')
      throw retryError(
        'locks lost',
        `the change of "${shownNameOf(given)}" was interrupted; run it again`,
      );
    throw themisError('COLLECTION_NOT_FOUND', {
      message: `collection "${shownNameOf(given)}" does not exist in this transaction's snapshot`,
    });
  }

  /** See `Transaction.statement`. Within a running statement, `work` becomes a part of it. */
  statement<Result>(options: StatementOptions, work: () => Awaitable<Result>): Awaitable<Result> {
    return this.#state.statements.writing === undefined
      ? perform(new WriteStatement(this.#state, this, options).run(work))
      : work();
  }

  *insert(
    given: CollectionInfo,
    document: ValueObject,
    options: ChangeOptions = noOptions,
  ): Task<WriteResult> {
    const state = this.#state;
    const collection = this.current(given);
    if (options.check !== undefined) {
      const uuid = uuidIn(collection, document);
      options.check(uuid && (yield* awaited(readRecord(state, collection, uuid))));
    }
    if (collection.model === 'timeseries')
      return onlyResult(yield* awaited(this.insertMany(collection, [document], options)));
    const change = new RowChange(state, 'insert', collection, options);
    if (allowsBatches(change.rules)) return yield* this.#insertRow(change, document);
    const event = { collection, event: 'insert' } as const;
    return yield* this.#asRow(event, this.#completeAndInsert(change, document), options.step);
  }

  /** @param given The patch of an update, or the new document of a replacement. */
  *update(
    operation: 'update' | 'replace',
    table: CollectionInfo,
    named: Uuid,
    given: ValueObject,
    options: WriteOptions = noOptions,
  ): Task<WriteResult> {
    const collection = mustNotHoldSeries(this.current(table));
    const former = indexOfFormerUrn(collection, named);
    const uuid = former
      ? yield* awaited(presentUuid(this.#state, collection, former, named))
      : named;
    const change = new RowChange(this.#state, operation, collection, options);
    const fetching = change.fetch(uuid);
    change.before = fetching instanceof Promise ? yield* awaited(fetching) : fetching;
    return yield* this.#updateFetched(change, given);
  }

  *remove(
    given: CollectionInfo,
    named: Uuid,
    options: WriteOptions = noOptions,
  ): Task<WriteResult> {
    const collection = this.current(given);
    const former = indexOfFormerUrn(collection, named);
    const uuid = former
      ? yield* awaited(presentUuid(this.#state, collection, former, named))
      : named;
    const change = new RowChange(this.#state, 'remove', collection, options);
    const fetching = change.fetch(uuid);
    change.before = fetching instanceof Promise ? yield* awaited(fetching) : fetching;
    options.check?.(change.before);
    mustMatch(collection, uuid, change.before, options);

    const { isCascaded, root = collection } = options;
    const removal = this.#removeRow(change);
    if (change.rules?.runsCode !== true && !collectsPartitions(root)) return yield* removal;
    return yield* this.#asRow({ collection: root, event: 'delete', isCascaded }, removal);
  }

  *put(
    given: CollectionInfo,
    document: ValueObject,
    options: PutOptions = noOptions,
  ): Task<WriteResult> {
    const collection = mustNotHoldSeries(this.current(given));
    const uuid = uuidIn(collection, document);
    if (uuid === undefined) return yield* this.insert(collection, document, options);
    const change = new RowChange(this.#state, options.existing ?? 'replace', collection, options);
    const fetching = change.fetch(uuid);
    change.before = fetching instanceof Promise ? yield* awaited(fetching) : fetching;
    if (change.before !== undefined || options.ifVersion !== undefined)
      return yield* this.#updateFetched(change, document);
    options.check?.(undefined);
    return yield* this.insert(collection, document, { isAbsent: true, admit: options.admit });
  }

  /** Takes steps 2 and 3 for all documents together, if the rules allow that. */
  async insertMany(
    given: CollectionInfo,
    documents: readonly ValueObject[],
    { admit, admitsAll, existingPoints, ...options }: ManyOptions = {},
  ): Promise<(WriteResult | RefusedRow)[]> {
    const state = this.#state;
    const collection = this.current(given);
    if (collection.model === 'timeseries' && options.isSeries !== true)
      return insertPoints(
        state,
        collection,
        documents,
        this.#createSeries.bind(this),
        existingPoints,
      );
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
      else if (state.statements.writing?.isQueueing === true)
        results.push(attempt(() => this.#queueChecks(change, this.#buffer(change, stored))));
      else
        results.push(
          await attemptLater(
            async () =>
              await perform(this.#asRow(undefined, this.#bufferInStatement(change, stored))),
          ),
        );
    }
    return results;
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

  /** Begins step 2 of an update or a replacement. Returns the task that takes the rest. */
  #updateFetched(change: RowChange, given: ValueObject): Task<WriteResult> {
    const { collection, options, rules } = change;
    options.check?.(change.before);
    mustMatch(collection, change.uuid, change.before, options);
    change.decode(change.neededColumns(given));
    const wanted = change.wantedRow(given);
    const isShown =
      rules?.runsCode === true || change.mayMove || collectsPartitions(options.root ?? collection);
    return wanted !== undefined && isShown
      ? this.#completeAndUpdate(change, given, wanted)
      : this.#updateRow(change, given, wanted);
  }

  /** Applies the rules to the row that an update asks for. Returns the task that stores it. */
  #updateRow(
    change: RowChange,
    given: ValueObject,
    wanted: ValueObject | undefined,
  ): Task<WriteResult> {
    let row = change.tryApplyRules(wanted, given);
    if (row === undefined) {
      change.decode('all columns');
      row = change.tryApplyRules(change.wantedRow(given), given)!;
    }
    if (change.changesKey(row)) return this.#moveToKey(change, row);
    change.setUpdated(row);
    return this.#store(change);
  }

  /** The end of step 2, and steps 3 to 5, for any operation. */
  *#store(change: RowChange): Task<WriteResult> {
    const state = this.#state;
    const { collection, rules } = change;
    const encoding = change.encode();
    if (encoding !== undefined) yield encoding;
    if (this.#mustPause(collection, rules)) yield state.slice.pause();

    const reading = readStoredFor(state, change);
    const stored = reading instanceof Promise ? yield* awaited(reading) : reading;

    if (rules?.afterWrite === undefined) return this.#buffer(change, stored);
    if (state.statements.writing?.isQueueing === true)
      return this.#queueChecks(change, this.#buffer(change, stored));
    return yield* this.#asRow(undefined, this.#bufferInStatement(change, stored));
  }

  // Step 2 of an insert.

  /** Inserts a row that routing or stored code has to see with its defaults. */
  *#completeAndInsert(change: RowChange, given: ValueObject): Task<WriteResult> {
    const state = this.#state;
    const { collection, options } = change;
    const rules = change.rules!;
    const drawing = tryAwaitDefaults(state, this, collection, rules, given);
    const document = drawing === undefined ? given : yield* awaited(drawing);
    if (rules.route === undefined && !rules.runsCode)
      return yield* this.#insertRow(change, document);
    const row = rules.complete(document, change.ruleContext());
    if (rules.route !== undefined) {
      const partition = this.current(rules.route(row));
      const routed = new RowChange(state, 'insert', partition, routedTo(partition, options));
      // The partition refuses a value for a generated column, which `row` has lost.
      return yield* this.#completeAndInsert(routed, objectFrom({ ...row, ...document }));
    }
    const { step, isCascaded } = options;
    const write = { collection, event: 'insert', isCascaded } as const;
    const admit = step === 'accept' ? options.admit : this.#withCodeChecks(change, write);
    // A trigger can change the key, so what the caller knows about it no longer holds.
    const apply = (final: ValueObject): Task<WriteResult> =>
      this.#insertRow(new RowChange(state, 'insert', collection, { step, admit }), final);
    return yield* this.code.write({
      ...write,
      before: undefined,
      old: undefined,
      new: row,
      step,
      apply,
    });
  }

  *#insertRow(change: RowChange, row: ValueObject): Task<WriteResult> {
    const setting = this.#setNewRow(change, row);
    if (setting instanceof Promise) yield setting;
    if (change.options.step !== 'propose') return yield* this.#store(change);
    yield* awaited(change.encode());
    const { collection, uuid, key, body } = change;
    return { uuid, key, after: new BufferedRecord(collection, uuid, body!, this.#state.cell) };
  }

  /** Gives a new row its defaults and its key, and applies the rules to it. */
  #setNewRow(change: RowChange, given: ValueObject): Awaitable<void> {
    const state = this.#state;
    const rules = change.options.isStored === true ? undefined : change.rules;
    const row = tryAwaitDefaults(state, this, change.collection, rules, given) ?? given;
    return andThen(row, setInserted, change, state, rules);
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
        async () => await perform(this.insert(collection, document, { admit })),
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
      const encoding = attempt(() => andThen(this.#setNewRow(change, document), encode, change));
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
      const refusal = isEncoded(change)
        ? await attemptLater(() => admit(change.document!))
        : undefined;
      if (refusal !== undefined) changes[i] = refusal;
      if (this.#state.slice.isOver) await this.#state.slice.pause();
    }
  }

  // The detours of an update.

  /** Shows the new row to the BEFORE triggers and to the choice of a partition, and then updates or moves the row. */
  #completeAndUpdate(
    change: RowChange,
    given: ValueObject,
    wanted: ValueObject,
  ): Task<WriteResult> {
    const { collection, options, before, old, mayMove } = change;
    const { isCascaded, root = collection } = options;
    const rules = change.rules!;
    const completed = rules.complete(wanted, change.ruleContext());
    const columns =
      options.columns ?? (change.operation === 'update' ? Object.keys(given) : undefined);
    const write = { collection, event: 'update', isCascaded, columns } as const;
    const apply = (row: ValueObject, current = before): Task<WriteResult> => {
      change.before = current;
      const partition = mayMove ? this.#state.rulesOf(root)!.route!(row) : collection;
      if (partition.id !== collection.id) {
        rules.mustBeMovable?.(row, change.ruleContext(given));
        return this.#moveToPartition(change, partition, row);
      }
      change.admit = this.#withCodeChecks(change, write);
      return this.#updateRow(change, given, row);
    };
    const update = rules.runsCode
      ? this.code.write({ ...write, before, old, new: completed, apply })
      : later(() => apply(completed));
    return this.#asRow({ ...write, collection: root }, update);
  }

  /** As in PostgreSQL, a deletion and an insertion follow the BEFORE UPDATE triggers. */
  *#moveToPartition(
    change: RowChange,
    partition: CollectionInfo,
    { _key, ...row }: ValueObject,
  ): Task<WriteResult> {
    const removal = yield* this.#removeRow(change.asRemoval());
    if (removal.isSkipped === true) return removal;
    const target = this.current(partition);
    const options = routedTo(target, change.options);
    const insertion = yield* this.#completeAndInsert(
      new RowChange(this.#state, 'insert', target, options),
      objectFrom(row),
    );
    const { uuid, key, after } = insertion;
    return insertion.isSkipped === true ? insertion : { uuid, key, before: change.before, after };
  }

  /** Stores a row under the `_key` of its new primary key. The rules see one update. */
  *#moveToKey(change: RowChange, row: ValueObject): Task<WriteResult> {
    const state = this.#state;
    const { collection, before, admit } = change;
    if (admit !== undefined) yield admit(row);
    const removal = change.asRemoval();
    removal.decode(removal.neededColumns());
    yield* awaited(removal.encode());
    bufferChange(state, removal, yield* awaited(readStoredFor(state, removal)));
    // The rules have run already, and would compute the generated columns that the update has kept.
    const stored = storedFormOf(state, collection, undefined, row, true);
    const document = change.rules!.encrypt?.(stored.document, stored.uuid) ?? stored.document;
    const insertion = new RowChange(state, 'insert', collection, noOptions);
    insertion.setInserted({ ...stored, document });
    yield* awaited(insertion.encode());
    const { after } = bufferChange(
      state,
      insertion,
      yield* awaited(readStoredFor(state, insertion)),
    );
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

  *#removeRow(change: RowChange): Task<WriteResult> {
    change.decode(change.neededColumns());
    const { collection, before, old, options } = change;
    if (change.rules?.runsCode === true) {
      const apply = (_: ValueObject, current = before): Task<WriteResult> => {
        change.before = current;
        return this.#store(change);
      };
      const write = { collection, event: 'delete', isCascaded: options.isCascaded } as const;
      return yield* this.code.write({ ...write, before, old, new: undefined, apply });
    }
    const removal = yield* this.#store(change);
    if (collection.model === 'timeseries') removeSeries(this.#state, collection, removal.uuid);
    return removal;
  }

  // Steps 4 and 5.

  /** Must be run by `#asRow`, because it queues checks. */
  #bufferInStatement(change: RowChange, stored: StoredValues): Task<WriteResult> {
    return later(() => awaited(this.#queueChecks(change, this.#buffer(change, stored))));
  }

  #buffer(change: RowChange, stored: StoredValues): WriteResult {
    const record = bufferChange(this.#state, change, stored);
    if (change.rules?.kinds.includes('publication') === true)
      recordEvent(this.#state, change.collection, change.before, record.after);
    return record.result();
  }

  #queueChecks({ collection, rules }: RowChange, result: WriteResult): WriteResult {
    const written = { collection, before: result.before, after: result.after };
    if (rules!.afterWrite !== undefined)
      this.#state.statements.writing!.afterWrite(this.#transaction, rules!, written);
    return result;
  }

  /** Runs the write of one row where it can queue actions: in the running statement, or else as one of its own. */
  *#asRow(
    event: WriteEvent | undefined,
    write: Task<WriteResult>,
    step?: InsertOptions['step'],
  ): Task<WriteResult> {
    const statement = this.#state.statements.writing;
    if (statement === undefined) {
      const own = new WriteStatement(this.#state, this, {});
      return yield* own.run(() => perform(this.#asRow(event, write, step)));
    }
    const hasTriggers = event !== undefined && runsCode(event.collection);
    if (hasTriggers) yield* awaited(statement.begin(event));
    const isCollected =
      event !== undefined && step !== 'propose' && collectsPartitions(event.collection);
    const row = isCollected ? statement.collectRouted(event, write) : write;
    const result = yield* statement.isQueueing ? row : statement.row(row);
    // The second call moves the AFTER STATEMENT triggers behind the actions of this row.
    if (hasTriggers) yield* awaited(statement.begin(event));
    return result;
  }

  /**
   * Whether to yield to the event loop. Writes without rules or indexes are always fast, so the clock is
   * not read for them.
   */
  #mustPause({ indexes }: CollectionInfo, rules: CollectionRules | undefined): boolean {
    return (rules !== undefined || indexes.length > 0) && this.#state.slice.isOver;
  }
}

function setInserted(
  row: ValueObject,
  change: RowChange,
  state: TransactionState,
  rules: CollectionRules | undefined,
): void {
  change.setInserted(storedFormOf(state, change.collection, rules, row, change.isTyped));
}

const encode = (_: void, change: RowChange): Awaitable<void> => change.encode();

const isEncoded = (change: Attempted): change is RowChange => change instanceof RowChange;

function onlyResult([result]: readonly (WriteResult | RefusedRow)[]): WriteResult {
  if ('error' in result!) throw result.error;
  return result!;
}

/** Returns a task that is made only when it starts. */
function* later<Result>(make: () => Task<Result>): Task<Result> {
  return yield* make();
}

/** Whether a table is partitioned, and has transition tables for the rows that are written through it. */
function collectsPartitions({ sql }: CollectionInfo): boolean {
  return sql?.partitioning !== undefined && sql.triggers?.some(hasTransitionTable) === true;
}

/** A policy tests a new row as one of its partition. */
function routedTo(partition: CollectionInfo, options: RowChange['options']): RowChange['options'] {
  const { admit } = options;
  if (admit === undefined) return options;
  return { ...options, admit: (document, leaf = partition) => admit(document, leaf) };
}
