// The interface through which a transaction runs functions and triggers. The package `sql-session` implements it.
import type { Awaitable, Value, ValueObject } from '@themisdb/base';
import {
  type CollectionInfo,
  type ColumnSpec,
  type SqlCheck,
  type SqlTrigger,
  type TriggerEvent,
  type Catalog,
  CatalogIndex,
} from '@themisdb/catalog';
import { themisError } from '@themisdb/protocol';
import type { StatementClock, Transaction, WriteOrigin, CommandSnapshot } from './transaction.ts';
import type { WrittenRow } from './rules.ts';

/** The query on whose behalf stored code runs. */
export interface CodeCaller {
  /** Called before a function returns if it has run anything volatile, at any depth, and whatever it is declared to be. */
  readonly onVolatile?: (() => void) | undefined;
  /** The context of an SQL statement. Other callers get a session of their own. */
  readonly session?: StatementClock | undefined;
  /** Throws once the query has been killed or has timed out. */
  readonly check?: (() => void) | undefined;
  /** What the query sees, and so do the functions that are not volatile. Default: the newest writes. */
  readonly snapshot?: CommandSnapshot | undefined;
}

/** One kind of write that a statement makes. */
export interface WriteEvent {
  /** Whether the action of a foreign key makes the write. */
  readonly isCascaded?: boolean | undefined;
  /** Whether its writer calls `announce` when it starts. Otherwise it starts with its statement. */
  readonly isAnnounced?: boolean | undefined;
  readonly collection: CollectionInfo;
  readonly event: TriggerEvent;
  /** The attributes that an update sets. Default: all. */
  readonly columns?: readonly string[] | undefined;
}

export interface RowEvent extends WriteEvent {
  readonly old: ValueObject | undefined;
  readonly new: ValueObject | undefined;
}

/** Decides which triggers of a statement apply, and runs them. `WriteStatement` decides when. */
export interface StatementTriggers {
  /** Fires the BEFORE STATEMENT triggers. */
  begin(write: WriteEvent): Awaitable<void>;
  /** Fires the BEFORE ROW triggers. Returns the row to write or remove, or undefined to skip it. */
  beforeRow(row: RowEvent): Awaitable<ValueObject | undefined>;
  /** Checks the constraints that call stored code. */
  check(write: WriteEvent, row: ValueObject): Awaitable<void>;
  /** Returns the AFTER ROW triggers whose conditions hold, except those that it defers to the commit. */
  afterRow(write: WriteEvent, row: WrittenRow): Awaitable<readonly SqlTrigger[]>;
  /** Adds a row to the transition tables of a write. It can be a row of a partition of the write's table. */
  collect(write: WriteEvent, row: WrittenRow): Awaitable<void>;
  /** Fires one of the triggers that `afterRow` has returned. */
  fire(trigger: SqlTrigger, row: WrittenRow): Awaitable<void>;
  /** Fires the AFTER STATEMENT triggers, and empties their transition tables. */
  end(write: WriteEvent): Awaitable<void>;
  /** Must be called in any case. */
  close(): void;
}

export function hasTransitionTable({ oldTable, newTable }: SqlTrigger): boolean {
  return (oldTable ?? newTable) !== undefined;
}

/** Runs the stored code of one transaction. */
export interface CodeRunner {
  /** @param call A `RoutineCall` of the package `query`. */
  call(
    call: { readonly entry: CollectionInfo },
    args: readonly Value[],
    caller: CodeCaller,
  ): Awaitable<Value>;
  /** The settings and the role with which a call would run now. While these objects stay the same, so does a stable function. */
  environmentOf(caller: CodeCaller): readonly unknown[];
  /** Returns the function that undoes the changes that code makes to settings and constraint modes from now on, for a write outside SQL. */
  markSettings(): () => void;
  /**
   * Returns the settings, if code has changed any for a writer without an SQL session. Later code for such a writer
   * begins with the defaults again.
   */
  takeSettings(): SessionSettings | undefined;
  triggers(caller: CodeCaller): StatementTriggers;
  /** Computes the default of a column, in its stored form. */
  defaultOf(write: WriteEvent, column: string, caller: CodeCaller): Awaitable<Value>;
  close(): void;
}

/** The names and values of the settings of an SQL session. */
export type SessionSettings = readonly (readonly [name: string, value: string])[];

/** Without `open`, a write to a table with triggers fails. */
export interface StoredCodeHost {
  open: ((transaction: Transaction, origin: WriteOrigin) => CodeRunner) | undefined;
}

/** The stored code of a transaction, as its users see it. */
export interface TransactionCode extends Pick<
  CodeRunner,
  'call' | 'environmentOf' | 'takeSettings'
> {
  /** Notes the action of a foreign key or a write in WITH, whose statement triggers fire even if it finds no row. */
  announce(write: WriteEvent): Awaitable<void>;
  /** Notes the last row of a write, in a statement that has several. */
  conclude(write: WriteEvent): void;
  /** Computes the default of a column for the running statement, in its stored form. */
  defaultOf(write: WriteEvent, column: string): Awaitable<Value>;
  /** Like `TableWriter.makeRoom`, between two statements of stored code. */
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

export function alreadyModified(): Error {
  return themisError('SQL_INVALID_STATE', {
    message:
      'tuple to be updated or deleted was already modified by an operation triggered by the current command',
    details: {
      sqlstate: '27000',
      hint: 'Consider using an AFTER trigger instead of a BEFORE trigger to propagate changes to other rows.',
    },
  });
}

const withCode = CatalogIndex.where(({ sql }) => (sql?.routine ?? sql?.triggers) !== undefined);

/** Whether a namespace has functions or triggers. */
export function hasStoredCode(catalog: Catalog, namespace: string): boolean {
  return catalog.has(namespace, withCode);
}
