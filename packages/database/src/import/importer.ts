import {
  assert,
  hasCode,
  isObject,
  isThemisError,
  ThemisError,
  type Env,
  type ValueObject,
  type Lease,
} from '@themisdb/base';
import {
  itemErrorToBody,
  themisError,
  chargeBody,
  type NdjsonLine,
  type NdjsonSink,
} from '@themisdb/protocol';
import {
  runTransaction,
  type CollectionInfo,
  type EncodedRows,
  type RowEncoder,
  type RowEncoderOptions,
  type Store,
  type Transaction,
} from '@themisdb/storage';
import { uuidOfKey } from '@themisdb/sharding';
import { mustBeAllowed } from '../access/permission.ts';
import { refuseTransaction } from '../collections/collections.ts';
import { mustCollection } from '../lookup/must-collection.ts';
import { idempotencyRecordKey } from '../idempotency/idempotency.ts';
import type { Session } from '../session/session.ts';
import { withKey } from './import-key.ts';
import {
  ImportLedger,
  type CommittedBatch,
  type ImportCounts,
  type LineError,
} from './import-ledger.ts';

export type OnDuplicate = 'error' | 'ignore' | 'replace' | 'update';

export interface ImporterOptions {
  readonly store: Store;
  readonly env: Pick<Env, 'timers' | 'random'>;
  readonly collection: CollectionInfo;
  /** Wraps a transaction with the caller's permission checks. */
  readonly authorize: Session['authorize'];
  readonly onDuplicate: OnDuplicate;
  /** The attribute whose value becomes the `_key`. */
  readonly keyFrom?: string | undefined;
  /** The limits that the parser of the lines applies. */
  readonly limits?: RowEncoderOptions | undefined;
  /** Set for an import with an idempotency key: lines that are already committed are skipped. */
  readonly ledger?: ImportLedger | undefined;
  /** The number of line errors to keep; all failed lines are counted. */
  readonly errorsMax: number;
  /** The lease to which lines are charged until they are committed. */
  readonly memory?: Lease | undefined;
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
  const collection = mustCollection(session.catalog, session.namespace, collectionName);
  const { idempotency, principal } = session.caller;
  // Check the permission now rather than at the first write. A retried import may write nothing at all,
  // but it still returns the errors of the original request.
  if (principal.type !== 'unrestricted')
    mustBeAllowed(session.caller, 'entity:write', isAllowed, collection.name);
  // Every input that affects the import's result, other than the lines themselves.
  const fingerprint = JSON.stringify([collection.id, options.onDuplicate, options.keyFrom ?? null]);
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
    authorize: session.authorize,
  });
  await importer.skipCommitted();
  return importer;
}

/** The documents of one commit, with their line numbers, and the lines that failed before the write. */
interface ImportBatch {
  /** The first line after the previous batch. */
  readonly firstLine: number;
  readonly lines: readonly number[];
  readonly documents: readonly ValueObject[] | EncodedRows;
  readonly refused: Refused;
  /** The memory that is charged for `documents`. */
  readonly bytes: number;
}

interface Refused {
  count: number;
  readonly errors: LineError[];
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
const unparsedBytesMax = 256 * 1024;
const inFlightMax = 3;

/**
 * Imports documents, one per line, in transactions of a few thousand lines. The work is pipelined: while one
 * batch commits, the next is prepared and a third is parsed. Batches commit in line order, so if two lines
 * have the same key, the later one wins. Use the importer as the sink of a reader, and call `ready` after
 * each chunk.
 *
 * If the collection allows it, lines are encoded directly from their bytes (`RowEncoder`). Lines the
 * encoder does not handle are parsed and encoded from their values.
 *
 * With a ledger, call `skipCommitted` first, so that lines committed by an earlier request are not
 * written again.
 */
export class Importer implements NdjsonSink {
  readonly counts: ImportCounts = { lines: 0, created: 0, updated: 0, ignored: 0, failed: 0 };
  readonly errors: LineError[] = [];
  readonly #options: ImporterOptions;
  readonly #encoder: RowEncoder | undefined;
  #lines: number[] = [];
  #documents: ValueObject[] = [];
  #refused: Refused = { count: 0, errors: [] };
  #firstLine = 1;
  #batches: ImportBatch[] = [];
  /** Writes in progress, oldest first. */
  readonly #inFlight: Promise<void>[] = [];
  /** The last line of the last commit; all lines up to it were written or counted as failed. */
  #lastLine = 0;
  /** The last line that an earlier request committed. */
  #skipLine = 0;
  /**
   * The memory charged for the line that is being read. `#documentsBytes` is the memory charged for
   * `#documents`.
   */
  #lineBytes = 0;
  #documentsBytes = 0;

  constructor(options: ImporterOptions) {
    this.#options = options;
    this.#encoder = options.store.rowEncoder(options.collection, options.limits);
  }

  /** Counts the lines that earlier requests with the same key committed, and skips them. */
  async skipCommitted(): Promise<void> {
    for await (const batch of this.#options.ledger?.committed() ?? []) {
      this.#count(batch);
      this.#skipLine = batch.lastLine;
      this.#firstLine = batch.lastLine + 1;
    }
  }

  readonly charge = (bytes: number): void => {
    const { memory } = this.#options;
    if (memory === undefined) return;
    chargeBody(memory, bytes);
    this.#lineBytes += bytes;
  };

  #releaseLine(): void {
    this.#options.memory?.add(-this.#lineBytes);
    this.#lineBytes = 0;
  }

  take(line: number, bytes: Uint8Array, start: number, end: number): boolean {
    if (this.#lineBytes > 0) this.#releaseLine();
    if (line <= this.#skipLine) return true;
    // Do not encode a long line directly. Parsing it charges its decoded size to the memory quota,
    // which rejects a document that could be stored but would be too large to read back.
    if (this.#options.keyFrom !== undefined || end - start > unparsedBytesMax) return false;
    if (this.#encoder?.tryAddJson(bytes, start, end) !== true) return false;
    this.#note(line);
    return true;
  }

  add(entry: NdjsonLine): void {
    const { line } = entry;
    if (line <= this.#skipLine) return;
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
    for (const batch of this.#batches.splice(0)) await this.#start(batch);
  }

  /** Resolves when all lines are on disk. */
  async finish(): Promise<ImportCounts> {
    this.#cut();
    await this.ready();
    for (const write of this.#inFlight.splice(0)) await write;
    const { count, errors } = this.#refused;
    this.#refused = { count: 0, errors: [] };
    this.#add({ lines: count, failed: count }, errors);
    return this.counts;
  }

  /**
   * The error to report when the import fails. If some lines were already committed,
   * `details.committed` says how many and up to which line, and the error is only retryable if there is
   * a ledger.
   */
  failure<E>(error: E): E | ThemisError {
    if (this.#lastLine === 0 || !isThemisError(error)) return error;
    const { created, updated, ignored } = this.counts;
    const committed = { line: this.#lastLine, created, updated, ignored };
    const { code, kind, message, position } = error;
    return new ThemisError({
      code,
      kind,
      message: `${message}; the lines up to ${committed.line} were committed before`,
      retryable: error.retryable && this.#options.ledger !== undefined,
      position,
      details: { ...error.details, committed },
      cause: error,
    });
  }

  #addDocument(line: number, given: ValueObject): void {
    try {
      const { collection, keyFrom } = this.#options;
      const document = withKey(given, { collection: collection.name, from: keyFrom });
      if (this.#encoder === undefined) this.#documents.push(document);
      else this.#encoder.addDocument(document);
    } catch (error) {
      this.#refuse(line, error);
      return;
    }
    if (this.#encoder === undefined) {
      this.#documentsBytes += this.#lineBytes;
      this.#lineBytes = 0;
    }
    this.#note(line);
  }

  #note(line: number): void {
    this.#lines.push(line);
    const isEnough =
      this.#encoder === undefined
        ? this.#lines.length >= documentsPerCommit || this.#documentsBytes >= 2 * bytesPerCommit
        : this.#lines.length >= rowsPerCommit || this.#encoder.bytes >= bytesPerCommit;
    if (isEnough) this.#cut();
  }

  #cut(): void {
    if (this.#lines.length === 0) return;
    const documents = this.#encoder === undefined ? this.#documents : this.#encoder.take();
    this.#batches.push({
      firstLine: this.#firstLine,
      lines: this.#lines,
      documents,
      refused: this.#refused,
      bytes: this.#documentsBytes,
    });
    this.#documentsBytes = 0;
    this.#firstLine = this.#lines.at(-1)! + 1;
    this.#lines = [];
    this.#documents = [];
    this.#refused = { count: 0, errors: [] };
  }

  async #start(batch: ImportBatch): Promise<void> {
    const previous = this.#inFlight.at(-1);
    const own = this.#writeAfter(previous, batch);
    // A failure is handled when this write is awaited.
    own.catch(() => undefined);
    this.#inFlight.push(own);
    if (this.#inFlight.length >= inFlightMax) await this.#inFlight.shift();
  }

  async #writeAfter(previous: Promise<void> | undefined, batch: ImportBatch): Promise<void> {
    // The error of an earlier batch takes precedence, because that batch may have committed.
    const ready = await this.#prepare(batch).catch(async (error: unknown) => {
      await previous;
      throw error;
    });

    try {
      await previous;
    } catch (error) {
      ready.transaction.rollback();
      throw error;
    }
    await this.#commit(batch, ready);
    this.#options.memory?.add(-batch.bytes);
  }

  async #prepare(batch: ImportBatch): Promise<Prepared> {
    const { store } = this.#options;

    const transaction = store.begin({ isolation: 'snapshot' });
    try {
      return { transaction, done: await this.#write(transaction, batch) };
    } catch (error) {
      transaction.rollback();
      if (hasCode(error, 'WRITE_CONFLICT')) return { transaction, done: undefined };
      throw error;
    }
  }

  async #commit(batch: ImportBatch, ready: Prepared): Promise<void> {
    assert(batch.firstLine === this.#lastLine + 1, 'L3: import batches commit out of order');
    if (ready.done !== undefined) {
      try {
        await ready.transaction.commit();
        return this.#count(ready.done);
      } catch (error) {
        if (!hasCode(error, 'WRITE_CONFLICT')) throw error;
      }
    }
    // The prepared transaction conflicted, most likely with a key in the previous batch. Write the
    // batch again.
    const { store } = this.#options;
    const { result } = await runTransaction(store, { isolation: 'snapshot' }, (tx) =>
      this.#write(tx, batch),
    );
    this.#count(result);
  }

  async #write(withoutAuthorization: Transaction, batch: ImportBatch): Promise<CommittedBatch> {
    const { onDuplicate, ledger, authorize } = this.#options;
    const transaction = authorize(withoutAuthorization);
    const collection = this.#collectionIn(withoutAuthorization);
    const results = await this.#insert(transaction, collection, batch);
    const outcomes: Outcome[] = [];
    for (let i = 0; i < batch.lines.length; i++) {
      const result = results[i];
      if (result === undefined || !('error' in result))
        outcomes.push(result !== undefined && 'isMerged' in result ? 'updated' : 'created');
      else if (onDuplicate === 'error' || !hasCode(result.error, 'KEY_EXISTS'))
        outcomes.push(result);
      else if (onDuplicate === 'ignore') outcomes.push('ignored');
      else outcomes.push(await this.#overwrite(transaction, documentOf(batch, i)));
    }
    const done = this.#summary(batch, outcomes);
    // The error messages may quote plaintext from the input, so they are not stored for an encrypted
    // collection. The number of failed lines is still stored.
    const errors = collection.encryption === undefined ? done.errors : [];
    ledger?.putRecord(transaction, batch.firstLine, { ...done, errors });
    return done;
  }

  /**
   * Looks the collection up again in the transaction's catalog, because a schema change during the
   * import may have replaced it with a rewritten copy.
   */
  #collectionIn({ catalog }: Transaction): CollectionInfo {
    const { collection } = this.#options;
    return catalog.find(collection.namespace, collection.name) ?? collection;
  }

  #insert(
    transaction: Transaction,
    collection: CollectionInfo,
    { documents }: ImportBatch,
  ): Promise<readonly InsertResult[]> {
    return isEncoded(documents)
      ? transaction.insertRows(documents)
      : transaction.insertMany(collection, documents);
  }

  async #overwrite(transaction: Transaction, document: ValueObject): Promise<Outcome> {
    const { onDuplicate } = this.#options;
    const collection = this.#collectionIn(transaction);
    const uuid = uuidOfKey(collection, document['_key'] as string);
    try {
      await (onDuplicate === 'replace'
        ? transaction.replace(collection, uuid, document)
        : transaction.update(collection, uuid, document));
      return 'updated';
    } catch (error) {
      if (hasCode(error, 'WRITE_CONFLICT')) throw error;
      return { error };
    }
  }

  #summary({ lines, refused }: ImportBatch, outcomes: readonly Outcome[]): CommittedBatch {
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
    return { lastLine: lines.at(-1)!, counts, errors };
  }

  #count({ lastLine, counts, errors }: CommittedBatch): void {
    this.#lastLine = lastLine;
    this.#add(counts, errors);
  }

  #add(counts: Partial<ImportCounts>, errors: readonly LineError[]): void {
    for (const name of Object.keys(counts) as (keyof ImportCounts)[])
      this.counts[name] += counts[name]!;
    this.errors.push(...errors.slice(0, this.#options.errorsMax - this.errors.length));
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
  /** The outcome of the batch, or undefined if preparing it failed with a conflict. */
  readonly done: CommittedBatch | undefined;
}

type InsertResult = object | { readonly error: unknown } | undefined;

type Outcome = 'created' | 'updated' | 'ignored' | { readonly error: unknown };

function isEncoded(documents: ImportBatch['documents']): documents is EncodedRows {
  return !Array.isArray(documents);
}

function documentOf({ documents }: ImportBatch, i: number): ValueObject {
  return isEncoded(documents) ? documents.document(i) : documents[i]!;
}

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
