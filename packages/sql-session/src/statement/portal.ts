import {
  appended,
  Cancellation,
  noItems,
  throwIfAborted,
  type Awaitable,
  type Task,
  type Value,
  type Account,
} from '@themisdb/base';
import { valueBytes } from '@themisdb/expression';
import type { ParsedStatement } from '@themisdb/sql';
import type { PreparedStatement, SqlRow, StatementResult, Declared } from './statement.ts';

export type SqlColumns = PreparedStatement['columns'];

/** A statement of a session. */
export interface SessionStatement {
  /** The whole text that was parsed, to which the positions of errors refer. */
  readonly source: string;
  /** Undefined for an empty text. */
  readonly parsed: ParsedStatement | undefined;
  readonly prepared: PreparedStatement;
  /** Whether the session runs the statement itself, as it does SET and COMMIT. */
  readonly isSessionCommand: boolean;
  /** The statements of the same text that run as part of this one. See `joinRewrites`. */
  readonly joined?: readonly ParsedStatement[];
  /** Set if the tree is that of a template. See shapes/shape.ts. */
  readonly prepareAsWritten?: () => Awaitable<SessionStatement>;
}

/** Prepares the statements of a session. */
export interface Preparer {
  /** Takes a text of at most one statement. */
  prepare(text: string, declared: Declared): Awaitable<SessionStatement>;
  prepareParsed(
    source: string,
    parsed: ParsedStatement | undefined,
    declared: Declared,
  ): Awaitable<SessionStatement>;
}

/** An estimate of the memory that the text, the tree and the plan of a statement take. */
export function statementBytes({ source, parsed }: SessionStatement): number {
  return 2_048 + 2 * source.length + (parsed?.treeBytes ?? 64 * (parsed?.text.length ?? 0));
}

/** A statement with its parameters, and the rows that it has yet to return. A cursor is a portal too. */
export class Portal {
  statement: SessionStatement;
  /** Whether the client has not been told the columns yet, so that they can follow a schema change. */
  mayChangeColumns = false;
  readonly params: readonly Value[];
  /** For each column, whether the client wants its binary form. */
  formats: readonly boolean[] = noItems;
  readonly cancellation: Cancellation = new Cancellation();
  /** Whether the portal outlives a commit, and whether it has done so. */
  hold: 'no' | 'wanted' | 'held' = 'no';
  commandTag = '';
  /** Whether the client may never fetch its later rows, because it is a cursor or has a row limit. */
  isLazy = false;
  /** Whether DECLARE has made it. */
  isDeferred = false;
  /** Whether the rows come from the session's transaction, instead of a snapshot of their own. */
  usesTransaction = false;
  /** Set while the statement can still be shipped to another node. */
  beforeFirstRead: ((shard: number, isOfTenant: boolean) => void) | undefined;
  /** Whether the statement has sent a notice, or has used state of its session that shipping leaves behind. */
  needsSession = false;
  #source: StatementResult | undefined;
  #hasStarted = false;
  /** Once the statement has committed, it is too late to cancel it. */
  #isFinal = false;
  #batches: (readonly SqlRow[])[] = [];
  /** Set once the rows are being materialized. It pays for the further ones. */
  #openAccount: (() => Account) | undefined;
  /** The number of rows of the first batch that have been returned. */
  #offset = 0;
  #takes = 0;
  #memory: Account | undefined;
  /** The part of the account that is not for rows. */
  #keptBytes = 0;

  constructor(statement: SessionStatement, params: readonly Value[]) {
    this.statement = statement;
    this.params = params;
  }

  get columns(): SqlColumns {
    return this.statement.prepared.columns;
  }

  get hasStarted(): boolean {
    return this.#hasStarted;
  }

  /** Whether the statement is still running. */
  get isLive(): boolean {
    return this.#source !== undefined;
  }

  /** A number that changes whenever the portal returns rows. */
  get position(): number {
    return this.#takes;
  }

  get hasBufferedRows(): boolean {
    return this.#batches.length > 0;
  }

  /** Whether the statement's effect can no longer be undone, so that neither a cancellation nor a limit may fail it. */
  get isFinal(): boolean {
    return this.#isFinal;
  }

  /** The rows that have been computed, and not yet returned. */
  get bufferedRows(): readonly SqlRow[] {
    return this.#batches.flat().slice(this.#offset);
  }

  /** Called when the statement has committed, before its rows are returned. `finalize` corrects their revisions. */
  markCommitted(finalize: (rows: readonly SqlRow[]) => readonly SqlRow[]): void {
    this.#isFinal = true;
    if (this.#batches.length > 0) this.#batches = this.#batches.map(finalize);
  }

  preventShipping(): void {
    this.beforeFirstRead = undefined;
    this.needsSession = true;
  }

  /** Charges the parameters of a portal that outlives its message. */
  keep(memory: Account, extraBytes: number): void {
    this.#memory = memory;
    memory.charge(extraBytes + valueBytes(this.params));
    this.#keptBytes = memory.used;
  }

  /** A statement that is repeated starts its portal again, which discards the rows so far. */
  start(source: StatementResult): void {
    this.discardRows();
    this.#hasStarted = true;
    this.#source = source;
    this.#isFinal = source.isFinal === true && !this.usesTransaction;
  }

  /** Computes the next batch of a live portal. */
  fill(): Awaitable<void> {
    if (!this.#isFinal) throwIfAborted(this.cancellation);
    const source = this.#source!;
    const next = source.next();
    return next instanceof Promise
      ? next.then(this.#receive.bind(this, source))
      : this.#receive(source, next);
  }

  #receive(source: StatementResult, batch: readonly SqlRow[] | undefined): void {
    if (batch === undefined) {
      this.commandTag = source.commandTag;
      this.#source = undefined;
      source.close();
    } else if (batch.length > 0) this.#buffer(batch);
  }

  #buffer(batch: readonly SqlRow[]): void {
    this.#batches = appended(this.#batches, batch);
    if (this.#openAccount === undefined) return;
    const memory = (this.#memory ??= this.#openAccount());
    if (this.#isFinal) memory.add(valueBytes(batch));
    else memory.charge(valueBytes(batch));
  }

  /** Removes at most `rowsMax` buffered rows. */
  take(rowsMax: number): readonly SqlRow[] {
    if (!this.#isFinal) throwIfAborted(this.cancellation);
    const batch = this.#batches[0]!;
    const start = this.#offset;
    this.#takes++;
    this.#offset += rowsMax;
    if (this.#offset >= batch.length) {
      this.#batches.shift();
      this.#offset = 0;
    }
    return start === 0 && rowsMax >= batch.length ? batch : batch.slice(start, start + rowsMax);
  }

  /** Computes all remaining rows, so that they no longer depend on the transaction. */
  *materialize(openAccount: () => Account): Task<void> {
    this.#openAccount = openAccount;
    while (this.isLive) {
      const filling = this.fill();
      if (filling instanceof Promise) yield filling;
    }
  }

  discardRows(): void {
    this.#source?.close();
    this.#source = undefined;
    if (this.#batches.length > 0) this.#batches = [];
    this.#memory?.add(this.#keptBytes - this.#memory.used);
  }

  close(): void {
    this.discardRows();
    this.#memory?.close();
  }
}
