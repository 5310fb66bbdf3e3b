import {
  hasCode,
  isObject,
  isThemisError,
  ThemisError,
  type Env,
  type ValueObject,
} from '@themisdb/base';
import {
  itemErrorToBody,
  themisError,
  uuidOfKey,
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
import { mustBeAllowed } from '../access/permission.ts';
import { refuseTransaction } from '../collections/collections.ts';
import { mustCollection } from '../collections/must-collection.ts';
import { answerName } from '../idempotency/idempotency.ts';
import type { Session } from '../session.ts';
import { withKey } from './import-key.ts';
import {
  ImportLedger,
  type CommittedPiece,
  type ImportCounts,
  type LineError,
} from './import-ledger.ts';

export type OnDuplicate = 'error' | 'ignore' | 'replace' | 'update';

export interface ImporterOptions {
  readonly store: Store;
  readonly env: Pick<Env, 'timers' | 'random'>;
  readonly collection: CollectionInfo;
  /** Makes a transaction check what the caller may do. */
  readonly gate: Session['gate'];
  readonly onDuplicate: OnDuplicate;
  /** The attribute whose value becomes the `_key`. */
  readonly keyFrom?: string | undefined;
  /** The limits that the parser of the lines applies. */
  readonly limits?: RowEncoderOptions | undefined;
  /** Set for an import with an idempotency key: lines that are already committed are skipped. */
  readonly ledger?: ImportLedger | undefined;
  /** The number of line errors to keep; all failed lines are counted. */
  readonly errorsMax: number;
}

export type ImportOptions = Pick<
  ImporterOptions,
  'onDuplicate' | 'keyFrom' | 'limits' | 'errorsMax'
>;

/**
 * Begins an import into a collection. With an idempotency key it continues after the last line that an
 * earlier request committed. COLLECTION_NOT_FOUND, IDEMPOTENCY_MISMATCH; NOT_IMPLEMENTED inside a
 * transaction.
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
  // A repeated import may write nothing, and so pass no gate, but it gets the errors of the first.
  if (principal.type !== 'anyone')
    mustBeAllowed(session.caller, 'entity:write', isAllowed, collection.name);
  // Everything except the lines that affects the result of the import.
  const fingerprint = JSON.stringify([collection.id, options.onDuplicate, options.keyFrom ?? null]);
  const ledger =
    idempotency === undefined
      ? undefined
      : new ImportLedger(store, answerName(session.caller, idempotency.key), fingerprint);
  const importer = new Importer({
    ...options,
    store,
    env,
    collection,
    ledger,
    gate: session.gate,
  });
  await importer.skipCommitted();
  return importer;
}

/** The documents of one commit, with their line numbers, and the lines that failed before the write. */
interface Piece {
  /** The first line after the previous piece. */
  readonly firstLine: number;
  readonly lines: readonly number[];
  readonly documents: readonly ValueObject[] | EncodedRows;
  readonly refused: Refused;
}

interface Refused {
  count: number;
  readonly errors: LineError[];
}

/** Larger batches would only fill the old generation of the heap. */
const documentsPerCommit = 2000;
/** Larger batches of encoded rows are cheaper per row; this many take the main thread about 15 ms. */
const rowsPerCommit = 8000;
const bytesPerCommit: number = 2 * 1024 * 1024;
const underWayMax = 3;

/**
 * Writes documents, one per line, in transactions of a few thousand. While one transaction commits, the
 * next is prepared and the one after that parsed. Commits keep the order of the lines, so the last of
 * two lines with the same key wins. Use it as the sink of a reader, and call `ready` after each chunk.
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
  #pieces: Piece[] = [];
  /** Writes in progress, oldest first. */
  readonly #underWay: Promise<void>[] = [];
  /** The last line of the last commit; all lines up to it were written or counted as failed. */
  #lastLine = 0;
  /** The last line that an earlier request committed. */
  #skipLine = 0;

  constructor(options: ImporterOptions) {
    this.#options = options;
    this.#encoder = options.store.rowEncoder(options.collection, options.limits);
  }

  /** Counts the lines that earlier requests with the same key committed, and skips them. */
  async skipCommitted(): Promise<void> {
    for await (const piece of this.#options.ledger?.committed() ?? []) {
      this.#count(piece);
      this.#skipLine = piece.lastLine;
      this.#firstLine = piece.lastLine + 1;
    }
  }

  take(line: number, bytes: Uint8Array, start: number, end: number): boolean {
    if (line <= this.#skipLine) return true;
    if (this.#options.keyFrom !== undefined) return false;
    if (this.#encoder?.tryAddJson(bytes, start, end) !== true) return false;
    this.#note(line);
    return true;
  }

  add(entry: NdjsonLine): void {
    const { line } = entry;
    if (line <= this.#skipLine) return;
    if ('error' in entry) this.#refuse(line, entry.error);
    else if (!isObject(entry.value)) this.#refuse(line, notAnObject());
    else this.#addDocument(line, entry.value);
  }

  /**
   * Resolves when the importer can take more lines. Rejects with an error that is not caused by a
   * single line; this ends the import.
   */
  async ready(): Promise<void> {
    for (const piece of this.#pieces.splice(0)) await this.#start(piece);
  }

  /** Resolves when all lines are on disk. */
  async finish(): Promise<ImportCounts> {
    this.#cut();
    await this.ready();
    for (const write of this.#underWay.splice(0)) await write;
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
    this.#note(line);
  }

  #note(line: number): void {
    this.#lines.push(line);
    const isEnough =
      this.#encoder === undefined
        ? this.#lines.length >= documentsPerCommit
        : this.#lines.length >= rowsPerCommit || this.#encoder.bytes >= bytesPerCommit;
    if (isEnough) this.#cut();
  }

  #cut(): void {
    if (this.#lines.length === 0) return;
    const documents = this.#encoder === undefined ? this.#documents : this.#encoder.take();
    this.#pieces.push({
      firstLine: this.#firstLine,
      lines: this.#lines,
      documents,
      refused: this.#refused,
    });
    this.#firstLine = this.#lines.at(-1)! + 1;
    this.#lines = [];
    this.#documents = [];
    this.#refused = { count: 0, errors: [] };
  }

  async #start(piece: Piece): Promise<void> {
    const previous = this.#underWay.at(-1);
    const own = this.#writeAfter(previous, piece);
    // A failure is handled when this write is awaited.
    own.catch(() => undefined);
    this.#underWay.push(own);
    if (this.#underWay.length >= underWayMax) await this.#underWay.shift();
  }

  async #writeAfter(previous: Promise<void> | undefined, piece: Piece): Promise<void> {
    const ready = await this.#prepare(piece);
    try {
      await previous;
    } catch (error) {
      ready.transaction.rollback();
      throw error;
    }
    await this.#commit(piece, ready);
  }

  async #prepare(piece: Piece): Promise<Prepared> {
    const { store } = this.#options;
    const moment = store.refresh();
    if (moment !== undefined) await moment;
    const transaction = store.begin({ isolation: 'snapshot' });
    try {
      return { transaction, done: await this.#write(transaction, piece) };
    } catch (error) {
      transaction.rollback();
      throw error;
    }
  }

  async #commit(piece: Piece, ready: Prepared): Promise<void> {
    try {
      await ready.transaction.commit();
      this.#count(ready.done);
    } catch (error) {
      if (!hasCode(error, 'WRITE_CONFLICT')) throw error;
      // Most likely the previous commit wrote one of the same keys.
      const { store } = this.#options;
      const { result } = await runTransaction(store, { isolation: 'snapshot' }, (tx) =>
        this.#write(tx, piece),
      );
      this.#count(result);
    }
  }

  async #write(ungated: Transaction, piece: Piece): Promise<CommittedPiece> {
    const { onDuplicate, ledger, gate, collection } = this.#options;
    const transaction = gate(ungated);
    const results = await this.#insert(transaction, piece);
    const outcomes: Outcome[] = [];
    for (let i = 0; i < piece.lines.length; i++) {
      const result = results[i];
      if (result === undefined || !('error' in result)) outcomes.push('created');
      else if (onDuplicate === 'error' || !hasCode(result.error, 'KEY_EXISTS'))
        outcomes.push(result);
      else if (onDuplicate === 'ignore') outcomes.push('ignored');
      else outcomes.push(await this.#overwrite(transaction, documentOf(piece, i)));
    }
    const done = this.#summary(piece, outcomes);
    // An error may quote its line, which must not reach the disk unencrypted. A repetition still counts it.
    const errors = collection.encryption === undefined ? done.errors : [];
    ledger?.remember(transaction, piece.firstLine, { ...done, errors });
    return done;
  }

  #insert(transaction: Transaction, { documents }: Piece): Promise<readonly InsertResult[]> {
    return isEncoded(documents)
      ? transaction.insertRows(documents)
      : transaction.insertMany(this.#options.collection, documents);
  }

  async #overwrite(transaction: Transaction, document: ValueObject): Promise<Outcome> {
    const { collection, onDuplicate } = this.#options;
    const uuid = uuidOfKey(collection.uuidNamespace, document['_key'] as string);
    try {
      await (onDuplicate === 'replace'
        ? transaction.replace(collection, uuid, document)
        : transaction.update(collection, uuid, document));
      return 'updated';
    } catch (error) {
      return { error };
    }
  }

  #summary({ lines, refused }: Piece, outcomes: readonly Outcome[]): CommittedPiece {
    const counts = { lines: lines.length, created: 0, updated: 0, ignored: 0, failed: 0 };
    const errors = [...refused.errors];
    outcomes.forEach((outcome, i) => {
      if (typeof outcome === 'string') counts[outcome]++;
      else {
        counts.failed++;
        this.#describe(errors, lines[i]!, outcome.error);
      }
    });
    counts.lines += refused.count;
    counts.failed += refused.count;
    errors.sort((a, b) => a.line - b.line);
    return { lastLine: lines.at(-1)!, counts, errors };
  }

  #count({ lastLine, counts, errors }: CommittedPiece): void {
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
  readonly done: CommittedPiece;
}

type InsertResult = object | { readonly error: unknown } | undefined;

type Outcome = 'created' | 'updated' | 'ignored' | { readonly error: unknown };

function isEncoded(documents: Piece['documents']): documents is EncodedRows {
  return !Array.isArray(documents);
}

function documentOf({ documents }: Piece, i: number): ValueObject {
  return isEncoded(documents) ? documents.document(i) : documents[i]!;
}

function notAnObject(): Error {
  return themisError('INVALID_FIELD', {
    message: 'the line is not a JSON object',
  });
}
