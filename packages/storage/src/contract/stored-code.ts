// The interface through which a transaction runs functions and triggers. The package `sql-session` implements it.
import type { Awaitable, Value, ValueObject } from '@themisdb/base';
import type {
  Catalog,
  CollectionInfo,
  ColumnSpec,
  SqlCheck,
  SqlTrigger,
  TriggerEvent,
} from '@themisdb/catalog';
import type { StatementClock, Transaction, WriteOrigin, WriteResult } from './transaction.ts';

/** The query on whose behalf stored code runs. */
export interface CodeCaller {
  /** The context of an SQL statement. Other callers get a session of their own. */
  readonly session?: StatementClock | undefined;
  /** Throws once the query has been killed or has timed out. */
  readonly check?: (() => void) | undefined;
  /** Set for a call from a query, which does not see the function's writes. */
  readonly query?: { readonly isClosed: boolean };
}

/** One kind of write that a statement makes. */
export interface WriteEvent {
  /** Whether the action of a foreign key makes the write. */
  readonly isCascaded?: boolean | undefined;
  readonly collection: CollectionInfo;
  readonly event: TriggerEvent;
  /** The attributes that an update sets. Default: all. */
  readonly columns?: readonly string[] | undefined;
}

export interface RowEvent extends WriteEvent {
  readonly old: ValueObject | undefined;
  readonly new: ValueObject | undefined;
}

/** The triggers of one statement. */
export interface StatementTriggers {
  /** Fires the BEFORE STATEMENT triggers, unless they have fired. */
  begin(write: WriteEvent): Awaitable<void>;
  /** Fires the BEFORE ROW triggers. Returns the row to write or remove, or undefined to skip it. */
  beforeRow(row: RowEvent): Awaitable<ValueObject | undefined>;
  /** Queues the AFTER ROW triggers of an SQL statement. Other writers report errors by row, so theirs fire at once. */
  afterRow(row: RowEvent, result: WriteResult): Awaitable<void>;
  /** Fires the queued triggers, and then the AFTER STATEMENT triggers. */
  finish(): Awaitable<void>;
  /** Must be called in any case. */
  close(): void;
}

/** Runs the stored code of one transaction. */
export interface CodeRunner {
  /** @param call A `RoutineCall` of the package `query`. */
  call(
    call: { readonly entry: CollectionInfo },
    args: readonly Value[],
    caller: CodeCaller,
  ): Awaitable<Value>;
  triggers(caller: CodeCaller): StatementTriggers;
  close(): void;
}

/** Without `open`, a write to a table with triggers fails. */
export interface StoredCodeHost {
  open: ((transaction: Transaction, origin: WriteOrigin) => CodeRunner) | undefined;
}

/** The stored code of a transaction, as its users see it. */
export interface TransactionCode extends Pick<CodeRunner, 'call'> {
  /** Makes the writes of `work` one statement for triggers. Otherwise each call of the transaction is one. */
  statement<Result>(
    writes: readonly WriteEvent[],
    caller: CodeCaller,
    work: () => Awaitable<Result>,
  ): Awaitable<Result>;
  /** Fires the BEFORE triggers for a row that ON CONFLICT proposes. See `InsertOptions.isProposed`. */
  propose(collection: CollectionInfo, row: ValueObject): Awaitable<ValueObject | undefined>;
  /** Like `Transaction.spill`, between two statements of stored code. */
  makeRoom(): Promise<void> | undefined;
}

/** Whether writes to a collection run stored code. A rewrite or a restore fills a hidden collection, and fires nothing. */
export function runsCode(collection: CollectionInfo): boolean {
  const { sql, state } = collection;
  return (
    sql !== undefined &&
    state !== 'hidden' &&
    (sql.triggers?.some(isEnabled) === true || checksByCode(collection))
  );
}

/** Whether a check constraint or a domain of a table calls stored code. */
export function checksByCode({ sql, columns }: CollectionInfo): boolean {
  return sql?.checks?.some(callsCode) === true || columns?.some(hasDomainWithCode) === true;
}

const isEnabled = ({ enabled }: SqlTrigger): boolean => enabled !== 'D';
const callsCode = (check: SqlCheck): boolean => check.callsCode === true;
const hasDomainWithCode = ({ sql }: ColumnSpec): boolean => sql?.domainCheck === true;

const triggered = new WeakMap<Catalog, Map<string, boolean>>();

/** Whether a namespace has functions or triggers. */
export function hasStoredCode(catalog: Catalog, namespace: string): boolean {
  if (!triggered.has(catalog)) triggered.set(catalog, new Map());
  const known = triggered.get(catalog)!;
  if (!known.has(namespace) && catalog.collections(namespace).length > 0)
    known.set(namespace, catalog.collections(namespace).some(isCode));
  return known.get(namespace) === true;
}

const isCode = ({ sql }: CollectionInfo): boolean => (sql?.routine ?? sql?.triggers) !== undefined;
