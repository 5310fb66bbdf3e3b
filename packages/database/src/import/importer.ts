import {
  assert,
  hasCode,
  isObject,
  isThemisError,
  BugBoundary,
  ThemisError,
  TimeSlice,
  type Env,
  type TimerHandle,
  type ValueObject,
  type Account,
} from '@themisdb/base';
import {
  itemErrorToBody,
  memoryRefusal,
  themisError,
  parseJson,
  type JsonLimits,
  type NdjsonLine,
  type NdjsonSink,
} from '@themisdb/protocol';
import {
  immediateConstraints,
  runTransaction,
  type RowEncoder,
  type RowEncoderOptions,
  type RunOptions,
  type Store,
  type Transaction,
} from '@themisdb/storage';
import {
  type Catalog,
  type CollectionInfo,
  type ColumnSpec,
  partitionLeaves,
  throughParent,
} from '@themisdb/catalog';
import { uuidOfKey } from '@themisdb/sharding';
import { mustBeExternal, withJsonNulls } from '@themisdb/models';
import { mustBeAllowed } from '../access/permission.ts';
import { mustNotHaveExpired, personOf } from '../access/principal.ts';
import { jsonColumnsOf, mayHaveLongNumber, mustKeepNumbersIn } from './rounded-numbers.ts';
import { refuseTransaction } from '../collections/collections.ts';
import { mustTable } from '../lookup/must-collection.ts';
import { idempotencyRecordKey } from '../idempotency/idempotency.ts';
import type { Session } from '../session/session.ts';
import { withKey } from './import-key.ts';
import {
  ImportLedger,
  planOf,
  type CommittedBatch,
  type ImportCounts,
  type LineError,
  type UnfinishedBatch,
} from './import-ledger.ts';
import {
  asRecorded,
  decoded,
  load,
  noneRefused,
  pendingParts,
  type Division,
  type ImportBatch,
  type ImportPart,
  type Refused,
} from './import-batch.ts';

export type OnDuplicate = 'error' | 'ignore' | 'replace' | 'update';

export interface ImporterOptions {
  readonly store: Store;
  readonly env: Pick<Env, 'clock' | 'timers' | 'random' | 'reportBug'>;
  readonly collection: CollectionInfo;
  /** Wraps a transaction with the caller's permission checks. */
  readonly authorize: Session['authorize'];
  /** The longest wait for the locks of others. Default: no limit. */
  readonly lockTimeoutMs?: number | undefined;
  /** Whether it may use the `Loader`, which holds off the other writers. Default: true. */
  readonly mayLockTable?: boolean;
  /** Lets the import take turns with the other work of its caller. */
  readonly slice?: TimeSlice;
  readonly onDuplicate: OnDuplicate;
  /** The attribute whose value becomes the `_key`. */
  readonly keyFrom?: string | undefined;
  /** Whether the documents are in their stored form, as those of a backup are. */
  readonly isStored?: boolean | undefined;
  /** The limits that the parser of the lines applies. */
  readonly limits?: RowEncoderOptions | undefined;
  /** Set for an import with an idempotency key: lines that are already committed are skipped. */
  readonly ledger?: ImportLedger | undefined;
  /** The number of line errors to keep; all failed lines are counted. */
  readonly errorsMax: number;
  /** The account to which lines are charged until they are committed. */
  readonly memory?: Account | undefined;
}

export type ImportOptions = Pick<
  ImporterOptions,
  'onDuplicate' | 'keyFrom' | 'limits' | 'errorsMax' | 'memory'
>;

/**
 * Begins a bulk import into a collection. With an idempotency key, it resumes after the last line that
 * an earlier request committed (see `import-ledger.ts`).
 *
 * @throws COLLECTION_NOT_FOUND, PERMISSION_DENIED or IDEMPOTENCY_MISMATCH.
 * @throws NOT_IMPLEMENTED inside a transaction.
 * @example
 * const importer = await beginImport(session, 'users', { onDuplicate: 'error', errorsMax: 10 });
 * importer.add({ line: 1, value: { _key: 'ada' } });
 * const { created } = await importer.finish();
 */
export async function beginImport(
  session: Session,
  collectionName: string,
  options: ImportOptions,
): Promise<Importer> {
  refuseTransaction(session);
  const { store, env, isAllowed } = session.database;
  const collection = mustTable(session.catalog, session.namespace, collectionName);
  const { idempotency, principal } = session.caller;
  // Check the permission now rather than at the first write. A retried import may write nothing at all,
  // but it still returns the errors of the original request.
  if (principal.type !== 'unrestricted')
    mustBeAllowed(session.caller, 'entity:write', isAllowed, collection);
  // Every input that affects the import's result, other than the lines themselves.
  const fingerprint =
    JSON.stringify([collection.id, options.onDuplicate, options.keyFrom ?? null]) +
    (personOf(principal)?.claimsDigest ?? '');
  const ledger =
    idempotency === undefined
      ? undefined
      : new ImportLedger(
          store,
          idempotencyRecordKey(session.caller, idempotency.key),
          fingerprint,
          collection.colocatedIn,
        );
  const importer = new Importer({
    ...options,
    store,
    env,
    collection,
    ledger,
    authorize(transaction) {
      mustNotHaveExpired(session.caller.principal, env.clock);
      return session.authorize(transaction);
    },
    slice: session.timeSlice(),
    mayLockTable: !session.database.isBrowser(session.caller),
    lockTimeoutMs: session.database.tokenLimitsOf(session.caller)?.tokenLockWaitMs,
  });
  await importer.skipCommitted();
  return importer;
}

/**
 * The batch size for parsed documents. Larger batches are no faster, and fill the heap's old generation.
 */
const documentsPerCommit = 2000;
/**
 * The batch size for encoded rows. Larger batches cost less per row, but this size already occupies the
 * main thread for about 15 ms.
 */
const rowsPerCommit = 8000;
const bytesPerCommit: number = 2 * 1024 * 1024;
/** Encoded rows are charged in increments of at least this size. */
const chargedTogether = 64 * 1024;
const unparsedBytesMax = 256 * 1024;
const inFlightMax = 3;
/** Batches wait this long for others with which they can be loaded. */
const gatherMs = 1000;
const lockMsMax = 500;

/**
 * Imports documents, one per line, in transactions of a few thousand lines. The work is pipelined: while one
 * batch commits, the next is prepared and a third is parsed. Batches commit in line order, so if two lines
 * have the same key, the later one wins. Use the importer as the sink of a reader, and call `ready` after
 * each chunk.
 *
 * If the collection allows it, lines are encoded directly from their bytes (`RowEncoder`). Lines the
 * encoder does not handle are parsed and encoded from their values.
 *
 * Batches that are large enough together go through the `Loader`, in one transaction. If that refuses a line, or the
 * collection is busy, they are written one by one.
 *
 * On several shards, each such batch is divided by shard if the collection allows it (`Store.splitRows`). The
 * parts commit concurrently and in one phase, so a batch is not atomic.
 *
 * With a ledger, call `skipCommitted` first, so that lines committed by an earlier request are not
 * written again.
 */
export class Importer implements NdjsonSink {
  readonly counts: ImportCounts = { lines: 0, created: 0, updated: 0, ignored: 0, failed: 0 };
  readonly errors: LineError[] = [];
  readonly #options: ImporterOptions;
  readonly #slice: TimeSlice;
  readonly #encoder: RowEncoder | undefined;
  readonly #jsonColumns: readonly ColumnSpec[];
  #lines: number[] = [];
  #documents: ValueObject[] = [];
  #refused: Refused = noneRefused();
  #firstLine = 1;
  #batches: ImportBatch[] = [];
  /** Writes in progress, oldest first. */
  readonly #inFlight: Promise<void>[] = [];
  /** The last line of the last commit; all lines up to it were written or counted as failed. */
  #lastLine = 0;
  /** The last line that an earlier request committed. */
  #skipLine = 0;
  /** The batch after `#skipLine`, if an earlier request left it unfinished, until its lines have arrived. */
  #unfinished: UnfinishedBatch | undefined;
  /** The last line of `#unfinished` that has arrived. */
  #resentLine = 0;
  /** Whether some lines after `#lastLine` are committed. */
  #isPartlyCommitted = false;
  /**
   * The memory charged for the line that is being read. `#documentsBytes` is the memory charged for
   * `#documents`, or for the rows in the encoder.
   */
  #lineBytes = 0;
  #documentsBytes = 0;
  #inputBytes = 0;
  #gathering: TimerHandle | undefined;
  /** After a load has failed, the next one is tried from this line on. */
  #loadsFrom = 0;

  constructor(options: ImporterOptions) {
    this.#options = options;
    this.#slice = options.slice ?? TimeSlice.urgent(options.env);
    this.#jsonColumns = options.isStored === true ? [] : jsonColumnsOf(options.collection);
    this.#encoder = options.store.rowEncoder(options.collection, options.limits);
  }

  get collection(): CollectionInfo {
    return this.#options.collection;
  }

  /** Counts the lines that earlier requests with the same key committed, and skips them. */
  async skipCommitted(): Promise<void> {
    for await (const batch of this.#options.ledger?.committed() ?? []) {
      for (const outcome of batch.outcomes) this.#count(outcome);
      this.#unfinished = batch.unfinished;
      if (batch.unfinished !== undefined) return;
      this.#complete(batch.lastLine);
      this.#skipLine = batch.lastLine;
      this.#firstLine = batch.lastLine + 1;
    }
  }

  readonly charge = (bytes: number): void => {
    const { memory } = this.#options;
    if (memory === undefined) return;
    memory.charge(bytes);
    this.#lineBytes += bytes;
  };

  #releaseLine(): void {
    this.#options.memory?.add(-this.#lineBytes);
    this.#lineBytes = 0;
  }

  take(line: number, bytes: Uint8Array, start: number, end: number): boolean {
    if (this.#lineBytes > 0) this.#releaseLine();
    if (this.#skips(line)) return true;
    this.#inputBytes += end - start;
    if (this.#jsonColumns.length > 0 && mayHaveLongNumber(bytes, start, end))
      try {
        const limits = { ...(this.#options.limits as Partial<JsonLimits>), keepsDigits: true };
        mustKeepNumbersIn(
          this.#jsonColumns,
          parseJson(bytes.subarray(start, end), limits, this.charge),
        );
        this.#releaseLine();
      } catch (error) {
        this.add({ line, error });
        return true;
      }
    // Do not encode a long line directly. Parsing it charges its decoded size to the memory quota,
    // which rejects a document that could be stored but would be too large to read back.
    if (this.#options.keyFrom !== undefined || end - start > unparsedBytesMax) return false;
    if (this.#encoder?.tryAddJson(bytes, start, end) !== true) return false;
    this.#note(line);
    return true;
  }

  add(entry: NdjsonLine): void {
    const { line } = entry;
    if (this.#skips(line)) return;
    if ('error' in entry) this.#refuse(line, rethrowIfOutOfMemory(entry.error));
    else if (!isObject(entry.value)) this.#refuse(line, notAnObject());
    else this.#addDocument(line, entry.value);
    this.#releaseLine();
  }

  /**
   * Resolves when the importer can take more lines. Rejects with an error that is not caused by a
   * single line; this ends the import.
   */
  async ready(): Promise<void> {
    if (this.#batches.length === 0) return;
    const { env, memory } = this.#options;
    const sizes = this.#loadSizes();
    // Writing the batches takes memory too, so concurrent imports gather less.
    const gatheredMax = memory ? Math.min(memory.quota.leaseMax / 8, memory.room / 4) : Infinity;
    const isFull =
      sizes !== undefined &&
      (this.#total('inputBytes') >= sizes.max ||
        this.#total('bytes') >= Math.min(2 * sizes.max, gatheredMax));
    if (isFull || sizes === undefined) this.#start();
    else
      this.#gathering ??= new BugBoundary(env, (error) => this.#failNextWait(error)).after(
        gatherMs,
        () => this.#start(),
      );
    while (this.#inFlight.length >= (isFull ? 2 : inFlightMax)) await this.#inFlight.shift();
  }

  /** Starts to write the batches that are waiting, and resolves when that has ended. `ready` and `finish` report a failure. */
  async flush(): Promise<void> {
    this.#start();
    await Promise.allSettled(this.#inFlight);
  }

  /**
   * Resolves when all lines are on disk.
   * @param isInterrupted Whether the input broke off before its end.
   * @throws IDEMPOTENCY_MISMATCH if the input ends within a batch that an earlier request has begun.
   */
  async finish({
    isInterrupted = false,
  }: { readonly isInterrupted?: boolean } = {}): Promise<ImportCounts> {
    const lastLine = this.#unfinished?.plan.lastLine ?? 0;
    if (this.#resentLine < lastLine) {
      if (isInterrupted) return this.counts;
      throw themisError('IDEMPOTENCY_MISMATCH', {
        message: `this Idempotency-Key was used before for an import of at least ${lastLine} lines; send the same lines again, or make a new key`,
        details: { header: 'Idempotency-Key' },
      });
    }
    this.#cut();
    this.#start();
    for (const write of this.#inFlight.splice(0)) await write;
    const { count, errors } = this.#refused;
    this.#refused = noneRefused();
    this.#add({ lines: count, failed: count }, errors);
    return this.counts;
  }

  /**
   * The error to report when the import fails. If some lines were already committed,
   * `details.committed` says how many, and the line up to which all were committed. The error is then
   * retryable only if there is a ledger.
   */
  failure<E>(error: E): E | ThemisError {
    this.#gathering?.cancel();
    if ((this.#lastLine === 0 && !this.#isPartlyCommitted) || !isThemisError(error)) return error;
    const { created, updated, ignored } = this.counts;
    const committed = { line: this.#lastLine, created, updated, ignored };
    const { code, kind, message, position } = error;
    const which = [
      ...(committed.line > 0 ? [`the lines up to ${committed.line}`] : []),
      ...(this.#isPartlyCommitted ? [`some lines from ${committed.line + 1} on`] : []),
    ];
    return new ThemisError({
      code,
      kind,
      message: `${message}; ${which.join(' and ')} were committed before`,
      retryable: error.retryable && this.#options.ledger !== undefined,
      position,
      details: { ...error.details, committed },
      cause: error,
    });
  }

  /** Whether an earlier request has committed the line. Ends the unfinished batch after its last line. */
  #skips(line: number): boolean {
    if (line <= this.#skipLine) return true;
    const unfinished = this.#unfinished;
    if (unfinished === undefined) return false;
    this.#resentLine = line;
    if (line <= unfinished.plan.lastLine) return !unfinished.pending.has(unfinished.partOf(line));
    this.#cut();
    return false;
  }

  #addDocument(line: number, given: ValueObject): void {
    try {
      const { collection, keyFrom } = this.#options;
      if (this.#options.isStored !== true) mustBeExternal(collection, given, true);
      const document = withKey(withJsonNulls(collection, given), {
        collection: collection.name,
        from: keyFrom,
      });
      if (this.#encoder === undefined) this.#documents.push(document);
      else this.#encoder.addDocument(document);
    } catch (error) {
      this.#refuse(line, error);
      return;
    }
    if (this.#encoder === undefined) {
      this.#documentsBytes += this.#lineBytes;
      this.#lineBytes = 0;
    } else this.#releaseLine();
    this.#note(line);
  }

  #chargeEncodedRows(): void {
    const { memory } = this.#options;
    if (memory === undefined || this.#encoder === undefined) return;
    const bytes = this.#encoder.bytes - this.#documentsBytes;
    if (bytes < chargedTogether) return;
    // These rows are written even if the import ends here.
    memory.add(bytes);
    this.#documentsBytes += bytes;
    if (memory.isOverdrawn) throw memoryRefusal(memory, 0);
  }

  #note(line: number): void {
    this.#lines.push(line);
    this.#chargeEncodedRows();
    const isEnough =
      this.#encoder === undefined
        ? this.#lines.length >= documentsPerCommit || this.#documentsBytes >= 2 * bytesPerCommit
        : this.#lines.length >= rowsPerCommit || this.#encoder.bytes >= bytesPerCommit;
    if (isEnough && this.#unfinished === undefined) this.#cut();
  }

  #cut(): void {
    const unfinished = this.#unfinished;
    const lastLine = unfinished?.plan.lastLine ?? this.#lines.at(-1);
    if (lastLine === undefined) return;
    const firstLine = this.#firstLine;
    const whole = {
      lines: this.#lines,
      documents: this.#encoder === undefined ? this.#documents : this.#encoder.take(),
      refused: this.#refused,
      record: { firstLine },
    };
    this.#batches.push({
      firstLine,
      lastLine,
      whole,
      unfinished,
      bytes: this.#documentsBytes,
      inputBytes: this.#inputBytes,
    });
    this.#inputBytes = 0;
    this.#unfinished = undefined;
    this.#documentsBytes = 0;
    this.#firstLine = lastLine + 1;
    this.#lines = [];
    this.#documents = [];
    this.#refused = noneRefused();
  }

  #split(whole: ImportPart): Division {
    const { store, env } = this.#options;
    const byShard = store
      .splitRows(this.#collectionIn(store.catalog()), whole.documents)
      ?.map((part) => ({ ...part, lines: part.positions.map((i) => whole.lines[i]!) }));
    if (byShard === undefined) return { parts: [whole] };
    const plan = planOf(`${env.random.u32()}-${env.random.u32()}`, whole.lines.at(-1)!, byShard);
    const parts = byShard.map(({ lines, rows }, part) => ({
      lines,
      documents: rows,
      refused: part === 0 ? whole.refused : noneRefused(),
      record: { plan, part },
    }));
    return { parts, plan };
  }

  #total(of: 'bytes' | 'inputBytes'): number {
    return this.#batches.reduce((sum, batch) => sum + batch[of], 0);
  }

  #loadSizes(): ReturnType<Store['loadSizes']> {
    const { store } = this.#options;
    const { unfinished, firstLine, inputBytes } = this.#batches[0]!;
    const mayLoad = unfinished === undefined && firstLine >= this.#loadsFrom && inputBytes > 0;
    const collection = this.#collectionIn(store.catalog());
    return mayLoad && this.#options.mayLockTable !== false
      ? store.loadSizes(collection)
      : undefined;
  }

  /** Fails the import like a failed write, which also prevents all later writes. */
  #failNextWait(error: Error): void {
    const failed = Promise.reject(error);
    failed.catch(() => undefined);
    this.#inFlight.push(failed);
  }

  /** Starts to write the batches that are waiting. */
  #start(): void {
    this.#gathering?.cancel();
    this.#gathering = undefined;
    if (this.#batches.length === 0) return;
    const isLoaded = this.#total('inputBytes') >= (this.#loadSizes()?.min ?? Infinity);
    const batches = this.#batches.splice(0);
    for (const group of isLoaded ? [batches] : batches.map((batch) => [batch])) {
      const own = this.#writeAll(this.#inFlight.at(-1), group, isLoaded);
      // A failure is handled when this write is awaited.
      own.catch(() => undefined);
      this.#inFlight.push(own);
    }
  }

  async #writeAll(
    previous: Promise<void> | undefined,
    batches: readonly ImportBatch[],
    isLoaded: boolean,
  ): Promise<void> {
    if (isLoaded) {
      await previous;
      if (await this.#tryLoad(batches)) return;
      this.#loadsFrom = 1.5 * this.#firstLine;
    }
    for (const batch of batches) await this.#writeAfter(previous, batch);
  }

  /** Commits batches as one. Returns false, and commits nothing, unless all their documents can be inserted. */
  async #tryLoad(batches: readonly ImportBatch[]): Promise<boolean> {
    const { store, authorize, ledger, memory, errorsMax } = this.#options;
    const parts = batches.map(({ whole }) => whole);
    const created = parts.reduce((sum, { lines }) => sum + lines.length, 0);
    const failed = parts.reduce((sum, { refused }) => sum + refused.count, 0);
    const done = {
      lastLine: batches.at(-1)!.lastLine,
      counts: { lines: created + failed, created, updated: 0, ignored: 0, failed },
      errors: parts.flatMap(({ refused }) => refused.errors).slice(0, errorsMax),
    };
    const transaction = store.begin(this.#transactionOptions);
    try {
      transaction.constraints.modes = immediateConstraints;
      const collection = this.#collectionIn(transaction.catalog);
      // A load fires no triggers, and one may have been created just now.
      if (!transaction.writer(collection).canLoad()) return false;
      await load(authorize(transaction).writer(collection).beginLoad({ lockMsMax }), parts);
      ledger?.putRecord(transaction, parts[0]!.record, asRecorded(store, collection, done));
    } catch (error) {
      transaction.rollback();
      if (isThemisError(error) && error.kind !== 'internal') return false;
      throw error;
    }
    try {
      await transaction.commit();
    } catch (error) {
      if (hasCode(error, 'WRITE_CONFLICT')) return false;
      throw error;
    }
    this.#count(done);
    this.#complete(done.lastLine);
    for (const { bytes } of batches) memory?.add(-bytes);
    return true;
  }

  async #writeAfter(previous: Promise<void> | undefined, batch: ImportBatch): Promise<void> {
    const { firstLine, lastLine, unfinished } = batch;
    const whole = decoded(batch.whole);
    const { parts, plan } = unfinished ? pendingParts(unfinished, whole) : this.#split(whole);
    const preparing = parts.map((part) => this.#prepare(part, lastLine));
    const prepared = await Promise.allSettled(preparing);
    let ready: readonly Prepared[];
    try {
      // The error of an earlier batch takes precedence, because that batch may have committed.
      await previous;
      ready = await Promise.all(preparing);
      assert(firstLine === this.#lastLine + 1, 'L3: import batches commit out of order');
      if (plan !== undefined) await this.#options.ledger?.commitPlan(firstLine, plan);
    } catch (error) {
      for (const each of prepared)
        if (each.status === 'fulfilled') each.value.transaction.rollback();
      throw error;
    }
    const commits = await Promise.allSettled(
      parts.map(async (part, i) => this.#count(await this.#commit(part, lastLine, ready[i]!))),
    );
    const errors = commits.flatMap((each): unknown[] =>
      each.status === 'rejected' ? [each.reason] : [],
    );
    if (errors.length > 0)
      throw errors.find((error) => hasCode(error, 'UNKNOWN_OUTCOME')) ?? errors[0];
    this.#complete(lastLine);
    this.#options.memory?.add(-batch.bytes);
  }

  get #transactionOptions(): RunOptions {
    const { lockTimeoutMs, mayLockTable } = this.#options;
    return { isolation: 'snapshot', lockTimeoutMs, locksOnlyWrittenRows: mayLockTable === false };
  }

  async #prepare(part: ImportPart, lastLine: number): Promise<Prepared> {
    const transaction = this.#options.store.begin(this.#transactionOptions);
    try {
      return { transaction, done: await this.#write(transaction, part, lastLine) };
    } catch (error) {
      transaction.rollback();
      if (hasCode(error, 'WRITE_CONFLICT')) return { transaction, done: undefined };
      throw error;
    }
  }

  async #commit(part: ImportPart, lastLine: number, ready: Prepared): Promise<CommittedBatch> {
    if (ready.done !== undefined) {
      try {
        await ready.transaction.commit();
        return ready.done;
      } catch (error) {
        if (!hasCode(error, 'WRITE_CONFLICT')) throw error;
      }
    }
    // The prepared transaction conflicted, most likely with a key in the previous batch. Write the
    // lines again, unless another request with the same key has written them meanwhile.
    const { store, ledger } = this.#options;
    const { record } = part;
    const { result } = await runTransaction(store, this.#transactionOptions, async (tx) => {
      const known = 'part' in record ? await ledger?.findPart(tx, record) : undefined;
      return known ?? (await this.#write(tx, part, lastLine));
    });
    return result;
  }

  async #write(
    withoutAuthorization: Transaction,
    part: ImportPart,
    lastLine: number,
  ): Promise<CommittedBatch> {
    const { store, onDuplicate, ledger, authorize } = this.#options;
    const transaction = authorize(withoutAuthorization);
    transaction.constraints.modes = immediateConstraints;
    const collection = this.#collectionIn(withoutAuthorization.catalog);
    const results = await transaction.writer(collection).insertMany(part.documents);
    const outcomes: Outcome[] = [];
    for (let i = 0; i < part.lines.length; i++) {
      const result = results[i]!;
      if (!('error' in result))
        outcomes.push(
          'isSkipped' in result ? 'ignored' : 'isMerged' in result ? 'updated' : 'created',
        );
      else if (onDuplicate === 'error' || !hasCode(result.error, 'KEY_EXISTS'))
        outcomes.push(result);
      else if (onDuplicate === 'ignore') outcomes.push('ignored');
      else {
        // The inserts of several imports can end together.
        if (this.#slice.isOver) await this.#slice.pause();
        outcomes.push(await this.#overwrite(transaction, part.documents[i]!, result.error.details));
      }
    }
    const done = { lastLine, ...this.#summary(part, outcomes) };
    ledger?.putRecord(transaction, part.record, asRecorded(store, collection, done));
    return done;
  }

  /**
   * Looks the collection up again in a newer catalog, because a schema change during the
   * import may have replaced it with a rewritten copy.
   */
  #collectionIn(catalog: Catalog): CollectionInfo {
    const { collection } = this.#options;
    // A hidden collection does not own its name yet.
    if (collection.state === 'hidden') return collection;
    return catalog.find(collection.namespace, collection.name) ?? collection;
  }

  /** @param existing Names the entity. The line may not, because a table derives the key and the partition from its values. */
  async #overwrite(
    transaction: Transaction,
    document: ValueObject,
    existing: ThemisError['details'],
  ): Promise<Outcome> {
    const { onDuplicate } = this.#options;
    const { catalog } = transaction;
    const table = this.#collectionIn(catalog);
    const leaf =
      partitionLeaves(table, catalog).find(({ name }) => name === existing['collection']) ?? table;
    const collection = throughParent(leaf, table, catalog, 'wr');
    const uuid = uuidOfKey(collection, existing['key'] as string);
    try {
      await (onDuplicate === 'replace'
        ? transaction.writer(collection).replace(uuid, document)
        : transaction.writer(collection).update(uuid, document));
      return 'updated';
    } catch (error) {
      if (hasCode(error, 'WRITE_CONFLICT')) throw error;
      return { error: rethrowIfOutOfMemory(error) };
    }
  }

  #summary(
    { lines, refused }: ImportPart,
    outcomes: readonly Outcome[],
  ): Omit<CommittedBatch, 'lastLine'> {
    const counts = { lines: lines.length, created: 0, updated: 0, ignored: 0, failed: 0 };
    const errors = [...refused.errors];
    outcomes.forEach((outcome, i) => {
      if (typeof outcome === 'string') counts[outcome]++;
      else {
        counts.failed++;
        this.#describe(errors, lines[i]!, rethrowIfOutOfMemory(outcome.error));
      }
    });
    counts.lines += refused.count;
    counts.failed += refused.count;
    errors.sort((a, b) => a.line - b.line);
    return { counts, errors };
  }

  #count({ counts, errors }: CommittedBatch): void {
    this.#isPartlyCommitted = true;
    this.#add(counts, errors);
  }

  #complete(lastLine: number): void {
    this.#lastLine = lastLine;
    this.#isPartlyCommitted = false;
  }

  #add(counts: Partial<ImportCounts>, errors: readonly LineError[]): void {
    for (const name of Object.keys(counts) as (keyof ImportCounts)[])
      this.counts[name] += counts[name]!;
    if (errors.length === 0) return;
    this.errors.push(...errors);
    this.errors.sort((a, b) => a.line - b.line).splice(this.#options.errorsMax);
  }

  #refuse(line: number, error: unknown): void {
    this.#refused.count++;
    this.#describe(this.#refused.errors, line, error);
  }

  #describe(errors: LineError[], line: number, error: unknown): void {
    const body = itemErrorToBody(error);
    if (errors.length < this.#options.errorsMax) errors.push({ line, error: body });
  }
}

interface Prepared {
  readonly transaction: Transaction;
  /** The outcome of the part, or undefined if preparing it failed with a conflict. */
  readonly done: CommittedBatch | undefined;
}

type Outcome = 'created' | 'updated' | 'ignored' | { readonly error: unknown };

/**
 * Rethrows an out-of-memory error instead of reporting it for one line. Such an error ends the import,
 * because the line is valid and has to be sent again.
 */
function rethrowIfOutOfMemory(error: unknown): unknown {
  if (hasCode(error, 'TOO_MANY_REQUESTS', 'TRANSACTION_TOO_LARGE')) throw error;
  return error;
}

function notAnObject(): Error {
  return themisError('INVALID_FIELD', {
    message: 'the line is not a JSON object',
  });
}
