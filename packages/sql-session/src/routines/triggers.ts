// Decides which triggers apply, and runs them. `WriteStatement` in the package `storage` calls this for every writer.
import {
  awaited,
  noItems,
  andThen,
  thenReturn,
  assert,
  perform,
  type Awaitable,
  type Task,
  type Value,
  type ValueObject,
} from '@themisdb/base';
import {
  sqlNameOf,
  sqlSchemaOf,
  type CollectionInfo,
  type SqlTrigger,
  oidOfCollection,
  type StoredSql,
} from '@themisdb/catalog';
import { nameOf } from '@themisdb/database';
import { sqlViolation } from '@themisdb/models';
import { tableColumns, checkRowExpression } from '@themisdb/planner';
import type { ValueList } from '@themisdb/query';
import { triggerArguments, types } from '@themisdb/sql';
import {
  type CodeCaller,
  type RowEvent,
  type StatementTriggers,
  type Transaction,
  type WriteEvent,
  type WrittenRow,
  hasTransitionTable,
} from '@themisdb/storage';
import { Namespace } from '../plpgsql/reader.ts';
import { builtInTrigger, conditionNames, triggerFunction } from '../plpgsql/trigger-functions.ts';
import type { SqlRow } from '../statement/statement.ts';
import { makeList, type CodeSession } from './call-stack.ts';
import { RoutineExecution, plain, type ExecutionOptions, type Slots } from './execution.ts';
import { invokeRoutine } from './invoke.ts';
import { TriggerRows } from './trigger-rows.ts';
import { linkStored } from './stored-expressions.ts';

/** Runs stored code in the session of a statement, or else in that of its transaction. */
export type InSession = <Result>(
  object: CollectionInfo,
  work: (session: CodeSession) => Awaitable<Result>,
) => Awaitable<Result>;

interface Firing {
  readonly trigger: BatchTrigger;
  readonly write: WriteEvent;
  readonly old: SqlRow | null;
  readonly new: SqlRow | null;
}

/** The writes of one kind to one table, with their transition tables. */
interface Batch {
  readonly write: WriteEvent;
  old?: ValueList;
  new?: ValueList;
  /** Set once a trigger has read the tables. The later rows of a cascade then begin another batch. */
  isClosed?: true;
  /** The row triggers that read the tables, each with a copy that names this batch. */
  readonly readers: Map<SqlTrigger, BatchTrigger>;
}

interface BatchTrigger extends SqlTrigger {
  readonly batch?: Batch;
}

const tableRows = new WeakMap<CollectionInfo, TriggerRows>();
const variableTypes = [
  types.name,
  types.text,
  types.text,
  types.text,
  types.oid,
  types.name,
  types.name,
  types.name,
  types.int4,
  triggerArguments,
].map(plain);
const bool = plain(types.bool);

function rowsOf(table: CollectionInfo): TriggerRows {
  if (!tableRows.has(table)) tableRows.set(table, new TriggerRows(table));
  return tableRows.get(table)!;
}

function triggersFor(
  { collection, event, columns }: WriteEvent,
  timing: SqlTrigger['timing'],
  level: SqlTrigger['level'],
): readonly SqlTrigger[] {
  // The column `doc` changes with any attribute. So does a generated one if a trigger can change its sources.
  const isRecomputed = (generated: string): boolean =>
    collection.sql!.triggers!.some(
      (each) => each.timing === 'before' && each.level === 'row' && each.events.includes('update'),
    ) || checkRowExpression(generated, 'generated column').some((name) => columns!.includes(name));
  const isSet = (name: string): boolean =>
    tableColumns(collection).some(
      (each) =>
        each.name === name &&
        (columns!.includes(each.attribute) ||
          each.rest !== undefined ||
          (each.spec?.generated !== undefined && isRecomputed(each.spec.generated))),
    );
  return (collection.sql?.triggers ?? noItems).filter(
    (each) =>
      each.timing === timing &&
      each.level === level &&
      each.enabled !== 'D' &&
      each.events.includes(event) &&
      (event !== 'update' || columns === undefined || (each.columns?.some(isSet) ?? true)),
  );
}

export class Triggers implements StatementTriggers {
  readonly #transaction: Transaction;
  readonly #caller: CodeCaller;
  readonly #inSession: InSession;
  #batches: Batch[] = [];

  constructor(transaction: Transaction, caller: CodeCaller, inSession: InSession) {
    this.#transaction = transaction;
    this.#caller = caller;
    this.#inSession = inSession;
  }

  #batchesOf({ collection, event }: WriteEvent): Batch[] {
    return this.#batches.filter(
      ({ write }) => write.collection.id === collection.id && write.event === event,
    );
  }

  /** Returns the batch that takes new rows. */
  #batchOf(write: WriteEvent): Batch {
    const last = this.#batchesOf(write).at(-1);
    if (last !== undefined && last.isClosed !== true) return last;
    const batch = { write, readers: new Map() };
    this.#batches.push(batch);
    return batch;
  }

  #inBatch(trigger: SqlTrigger, write: WriteEvent): BatchTrigger {
    const batch = this.#batchOf(write);
    if (!batch.readers.has(trigger)) batch.readers.set(trigger, { ...trigger, batch });
    return batch.readers.get(trigger)!;
  }

  #run<Result>(
    { collection }: WriteEvent,
    task: (session: CodeSession) => Task<Result>,
  ): Awaitable<Result> {
    return this.#inSession(collection, (session) => perform(task(session)));
  }

  /** As in PostgreSQL, the action of a foreign key and its BEFORE triggers run as the owner of the table. */
  #runBefore<Result>(
    write: WriteEvent,
    task: (session: CodeSession) => Task<Result>,
  ): Awaitable<Result> {
    const { collection, isCascaded } = write;
    return isCascaded === true
      ? this.#inSession(collection, (session) =>
          session.roles.asOwnerOf(collection, () => perform(task(session))),
        )
      : this.#run(write, task);
  }

  begin(write: WriteEvent): Awaitable<void> {
    const firings = statementFirings(write, 'before');
    return firings.length === 0
      ? undefined
      : this.#runBefore(write, (session) => this.#fireEach(session, firings));
  }

  end(write: WriteEvent): Awaitable<void> {
    const batches = this.#batchesOf(write);
    if (batches.length === 0) batches.push(this.#batchOf(write));
    const firings = batches.flatMap((batch) =>
      statementFirings(write, 'after').map((each) => ({
        ...each,
        trigger: { ...each.trigger, batch },
      })),
    );
    return andThen(
      firings.length === 0
        ? undefined
        : this.#run(write, (session) => this.#fireEach(session, firings)),
      () => {
        batches.forEach(clearBatch);
        this.#batches = this.#batches.filter((each) => !batches.includes(each));
      },
    );
  }

  close(): void {
    this.#batches.forEach(clearBatch);
  }

  *#fireEach(session: CodeSession, firings: readonly Firing[]): Task<void> {
    for (const firing of firings)
      if (yield* this.#applies(session, firing)) yield* this.#fire(session, firing, this.#caller);
  }

  beforeRow(write: RowEvent): Awaitable<ValueObject | undefined> {
    const triggers = triggersFor(write, 'before', 'row');
    return triggers.length === 0
      ? (write.new ?? write.old)
      : this.#runBefore(write, (session) => this.#fireBefore(session, write, triggers));
  }

  *#fireBefore(
    session: CodeSession,
    write: RowEvent,
    triggers: readonly SqlTrigger[],
  ): Task<ValueObject | undefined> {
    const rows = rowsOf(write.collection);
    if (write.isCascaded === true) this.#audit(session, write, write.old);
    const [old, proposed] = [rows.rowOf(write.old), rows.rowOf(write.new)];
    let row = proposed;
    // In PostgreSQL, a cascade is a trigger itself.
    const levels = Number(write.isCascaded === true);
    session.calls.triggerDepth += levels;
    try {
      for (const trigger of triggers) {
        const firing = { trigger, write, old, new: row };
        if (!(yield* this.#applies(session, firing))) continue;
        const result = yield* this.#fire(session, firing, this.#caller);
        if (result === null) return undefined;
        if (row !== null) row = result as SqlRow;
      }
    } finally {
      session.calls.triggerDepth -= levels;
    }
    return write.new === undefined ? write.old : rows.changed(write.new, proposed!, row!);
  }

  check(write: WriteEvent, row: ValueObject): Awaitable<void> {
    const { collection } = write;
    return this.#runBefore(write, (session) =>
      this.#check(session, collection, rowsOf(collection).rowOf(row)!),
    );
  }

  afterRow(write: WriteEvent, row: WrittenRow): Awaitable<readonly SqlTrigger[]> {
    const triggers = triggersFor(write, 'after', 'row');
    return triggers.length === 0
      ? triggers
      : this.#runBefore(write, (session) => {
          if (write.isCascaded === true) this.#audit(session, write, row.before?.document());
          return this.#select(session, triggers, row);
        });
  }

  *#select(
    session: CodeSession,
    triggers: readonly SqlTrigger[],
    row: WrittenRow,
  ): Task<SqlTrigger[]> {
    const change = changeOf(row);
    const due = [];
    for (const trigger of triggers) {
      const firing = { trigger, ...change };
      if ((yield* this.#applies(session, firing)) && !this.#tryDefer(session, trigger, row))
        due.push(hasTransitionTable(trigger) ? this.#inBatch(trigger, change.write) : trigger);
    }
    return due;
  }

  collect({ collection, event }: WriteEvent, written: WrittenRow): Awaitable<void> {
    const { old, new: row } = changeOf({ ...written, collection });
    const write = { collection, event };
    const batch = this.#batchOf(write);
    const audit = (session: CodeSession): void =>
      this.#audit(session, write, written.before?.document());
    return this.#run(write, function* (session) {
      audit(session);
      if (old !== null) yield* awaited((batch.old ??= makeList(session)).add(old));
      if (row !== null) yield* awaited((batch.new ??= makeList(session)).add(row));
    });
  }

  /** The action of a foreign key runs below the audit of reads, but a trigger gets its rows. */
  #audit(
    { access: { database, caller } }: CodeSession,
    { collection }: WriteEvent,
    old: ValueObject | undefined,
  ): void {
    if (old === undefined) return;
    database.readAudit
      ?.open(caller.principal, collection)
      ?.add(this.#transaction.reader(collection).uuidOf(old['_key'] as string));
  }

  fire(trigger: SqlTrigger, row: WrittenRow): Awaitable<void> {
    const firing = { trigger, ...changeOf(row) };
    return thenReturn(
      this.#run(firing.write, (session) => this.#fire(session, firing, this.#caller)),
      undefined,
    );
  }

  *#transitionTables(
    { oldTable, newTable, batch }: BatchTrigger,
    write: WriteEvent,
  ): Task<ExecutionOptions['tables']> {
    assert(batch !== undefined, 'a trigger with transition tables names their batch');
    batch.isClosed = true;
    const type = rowsOf(write.collection).type.type.array!;
    const tables = [];
    for (const [name, rows] of [
      [oldTable, batch.old],
      [newTable, batch.new],
    ] as const)
      if (name !== undefined)
        tables.push({ name, type, value: yield* awaited(rows?.asParameter() ?? []) });
    return tables;
  }

  #tryDefer({ roles }: CodeSession, trigger: SqlTrigger, row: WrittenRow): boolean {
    const { name, deferrable } = trigger;
    if (deferrable === undefined) return false;
    const writer = roles.isServer ? roles.current : undefined;
    const run = async (written: WrittenRow): Promise<void> =>
      void (await this.#inSession(written.collection, (session) => {
        const firing = { trigger, ...changeOf(written) };
        const fire = (): Awaitable<Value> => perform(this.#fire(session, firing, {}));
        return writer === undefined ? fire() : session.roles.as(writer, fire);
      }));
    const variant = `trigger ${this.#caller.session === undefined} ${writer && nameOf(writer)}`;
    const isDeferred = this.#transaction.constraints.tryDefer(
      { table: row.collection, name, deferrable, isTrigger: true, variant, run },
      row,
    );
    if (isDeferred && writer === undefined) roles.mustNotBeRestricted('fire deferred trigger');
    return isDeferred;
  }

  /** Evaluates a stored expression over some variables. */
  *#test(
    session: CodeSession,
    owner: object,
    text: StoredSql,
    names: () => Namespace,
    slots: Slots,
  ): Task<Value> {
    const execution = new RoutineExecution(session, this.#transaction, this.#caller);
    return (yield* execution.evaluate(linkStored(execution, owner, [text], names)[0]!, slots, bool))
      .value;
  }

  /** Checks the constraints that call stored code. */
  *#check(session: CodeSession, table: CollectionInfo, row: SqlRow): Task<void> {
    const fields = rowsOf(table).type.type.fields!;
    const slots = {
      values: row,
      types: fields.map(({ type, domain }) => ({ type, typmod: -1, domain })),
      declaredCollations: fields.map(({ collation }) => collation),
    };
    for (const [i, target] of slots.types.entries())
      yield* new RoutineExecution(session, this.#transaction, this.#caller).convert(
        { value: row[i]!, type: target.type },
        target,
      );
    for (const check of table.sql!.checks ?? [])
      if (
        check.callsCode === true &&
        (yield* this.#test(
          session,
          check,
          check.text,
          () => new Namespace(sqlNameOf(table), fields),
          slots,
        )) === false
      )
        throw sqlViolation(
          'SCHEMA_VIOLATION',
          table,
          `new row for relation "${sqlNameOf(table)}" violates check constraint "${check.name}"`,
          { sqlstate: '23514', constraint: check.name },
        );
  }

  *#applies(session: CodeSession, { trigger, write, old, new: row }: Firing): Task<boolean> {
    const { enabled, condition } = trigger;
    if (this.#transaction.constraints.modes.skipsTriggers === true) return false;
    if (enabled !== 'A' && (enabled === 'R') !== session.block.skipsForeignKeys) return false;
    if (condition === undefined) return true;
    const { type } = rowsOf(write.collection);
    return (
      (yield* this.#test(session, trigger, condition, conditionNames, {
        values: [row, old],
        types: [type, type],
      })) === true
    );
  }

  *#fire(
    session: CodeSession,
    { trigger, write, old, new: row }: Firing,
    { check, snapshot }: CodeCaller,
  ): Task<Value> {
    const { collection, event } = write;
    const { name, timing, level, args } = trigger;
    const transaction = this.#transaction;
    const { type } = rowsOf(collection);
    const entry = triggerFunction(trigger.function, transaction.catalog, collection.namespace);
    const routine = entry?.sql!.routine ?? builtInTrigger(trigger);
    if (entry !== undefined) transaction.useDefinitions([entry], false);
    const table = sqlNameOf(collection);
    const variables = {
      values: [
        row,
        old,
        name,
        timing.toUpperCase(),
        level.toUpperCase(),
        event.toUpperCase(),
        oidOfCollection(collection),
        table,
        table,
        sqlSchemaOf(collection),
        args.length,
        args.length === 0 ? null : args,
      ],
      types: [type, type, ...variableTypes],
    };
    const tables = hasTransitionTable(trigger)
      ? yield* this.#transitionTables(trigger, write)
      : undefined;
    const { tenant } = session.calls;
    session.calls.tenant = rowsOf(collection).tenantOf(row ?? old) ?? tenant;
    session.calls.triggerDepth++;
    try {
      return yield* awaited(
        invokeRoutine(
          session,
          transaction,
          { entry, routine, parameters: noItems, args: noItems, result: type, trigger: variables },
          // A cascade is a statement of its own, which sees the write that has caused it.
          { check, snapshot: write.isCascaded === true ? undefined : snapshot, tables },
        ),
      );
    } finally {
      session.calls.triggerDepth--;
      session.calls.tenant = tenant;
    }
  }
}

function statementFirings(write: WriteEvent, timing: SqlTrigger['timing']): Firing[] {
  return triggersFor(write, timing, 'statement').map((trigger) => ({
    trigger,
    write,
    old: null,
    new: null,
  }));
}

function clearBatch(batch: Batch): void {
  batch.old?.clear();
  batch.new?.clear();
}

type Change = Omit<Firing, 'trigger'>;

function changeOf({ collection, before, after }: WrittenRow): Change {
  const rows = rowsOf(collection);
  const event = before === undefined ? 'insert' : after === undefined ? 'delete' : 'update';
  return {
    write: { collection, event },
    old: rows.rowOf(before?.document()),
    new: rows.rowOf(after?.document()),
  };
}
