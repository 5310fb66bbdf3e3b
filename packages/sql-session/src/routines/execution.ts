// Runs the expressions and the SQL statements of stored code, in the transaction of its caller.
import {
  andFinally,
  andThen,
  awaited,
  noItems,
  perform,
  type Awaitable,
  type Task,
  type Value,
  type Account,
} from '@themisdb/base';
import { themisError, accountKinds } from '@themisdb/protocol';
import { type ValueList, readerKey } from '@themisdb/query';
import {
  CodeContext,
  compileCodeExpression,
  hasDomain,
  soleExpression,
  variableCollation,
  type AssignmentTarget,
  type CodeExpression,
  type CodeVariables,
  type ResultColumn,
  type sqlTree,
} from '@themisdb/planner';
import { valueBytes, clockOf } from '@themisdb/expression';
import {
  openRecord,
  sqlError,
  types,
  unsupported,
  type ParsedStatement,
  type pg,
  type RecordField,
  type SqlType,
} from '@themisdb/sql';
import { type Catalog, CatalogReads, type CollationRef, isSameCollation } from '@themisdb/catalog';
import type { CodeCaller, Transaction } from '@themisdb/storage';
import { isImmediate, schemaChangeOf } from '../ddl/run-ddl.ts';
import type { Sql, Target } from '../plpgsql/syntax.ts';
import type { SettingValues } from '../settings/settings.ts';
import {
  prepareStatement,
  rowCountIn,
  settingsKey,
  type CodeStatement,
  type PreparedStatement,
  type SqlRow,
  type StatementResult,
} from '../statement/statement.ts';
import {
  describesSnapshot,
  readsCatalog,
  sendsMessages,
} from '../system-catalog/functions/define-function.ts';
import {
  bindingSchema,
  contextOf,
  type StatementContext,
} from '../system-catalog/names/binding-schema.ts';
import type { RunningStatement } from '../system-catalog/session-catalog.ts';
import { isErrorOfCode, withContext, type CodeSession } from './call-stack.ts';
import type { VariableDrafts } from './variable-drafts.ts';
import { runLocking } from '../statement/run-locking.ts';

type ModifiedType = sqlTree.ModifiedType;

export interface Datum {
  readonly value: Value;
  readonly type: SqlType;
}

/** The variables of a running function, by their slots. */
export interface Slots {
  readonly values: readonly Value[];
  readonly types: readonly ModifiedType[];
  /** See `RoutineCall.collation`. */
  readonly inputCollation?: CollationRef | undefined;
  /** For the variables whose declarations override that. */
  readonly declaredCollations?: readonly (CollationRef | undefined)[] | undefined;
  /** The fields of each assigned `record`, with the modifiers, domains and collations that an anonymous row type lacks. */
  readonly recordFields?: readonly (readonly RecordField[] | undefined)[] | undefined;
  readonly drafts?: VariableDrafts | undefined;
}

export interface Rows {
  readonly columns: readonly ResultColumn[] | undefined;
  readonly rows: readonly SqlRow[];
  /** The number of rows that the statement has returned or changed. */
  readonly count: number;
  readonly bytes: number;
  readonly prepared: PreparedStatement;
}

export interface ExecutionOptions extends Omit<CodeCaller, 'session'> {
  /** Whether statements share the caller's snapshot, and cannot write. */
  readonly isStable?: boolean;
  /** Whether COMMIT and ROLLBACK are allowed. */
  readonly mayCommit?: boolean;
  /** The transition tables of a trigger. */
  readonly tables?: readonly (Datum & { readonly name: string })[] | undefined;
}

type SlotCollations = Pick<CodeVariables['names'][number], 'collation' | 'fieldCollations'>;

/** What the variables of an expression or a statement were declared as. */
interface SlotForms {
  readonly types: readonly ModifiedType[];
  readonly collations: readonly SlotCollations[];
}

interface Compiled extends SlotForms {
  readonly reads: CatalogReads;
  readonly variant: string;
  readonly target: AssignmentTarget | undefined;
  readonly expression: CodeExpression | undefined;
}

/** All sessions of an engine share the compiled expressions. One has several forms if, for example, a trigger function serves several tables. */
const compiled = new WeakMap<object, WeakMap<Sql, Compiled[]>>();
const formsMax = 256;

function formsOf(engine: object, sql: Sql): Compiled[] {
  let all = compiled.get(engine);
  if (all === undefined) compiled.set(engine, (all = new WeakMap()));
  let forms = all.get(sql);
  if (forms === undefined) all.set(sql, (forms = []));
  return forms;
}

const sameType = (a: ModifiedType | undefined, b: ModifiedType | undefined): boolean =>
  a?.type === b?.type && a?.typmod === b?.typmod && a?.domain === b?.domain;

export const plain = (type: SqlType): ModifiedType => ({ type, typmod: -1 });

/** A statement whose parameters are the first `count` slots. */
export function withParameters(parsed: ParsedStatement, count: number): Sql {
  const slots = Array.from({ length: count }, (_, i) => i);
  return {
    parsed,
    slots,
    names: slots.map((i) => ({ path: [`$${i + 1}`], parameter: i + 1 })),
    conflict: 'error',
  };
}

export function slotsOf(data: readonly Datum[]): Slots {
  return { values: data.map(({ value }) => value), types: data.map(({ type }) => plain(type)) };
}

function selecting(val: pg.Node): ParsedStatement {
  return { text: '', offset: 0, tree: { SelectStmt: { targetList: [{ ResTarget: { val } }] } } };
}

const firstParameter = withParameters(selecting({ ParamRef: { number: 1 } }), 1);
const partAssignments = new WeakMap<Sql, Sql>();
const chargedBytesMin = 4096;

/** One call of a function. */
export class RoutineExecution {
  readonly session: CodeSession;
  readonly options: ExecutionOptions;
  /** The number of EXCEPTION blocks that are open. */
  subtransactions = 0;
  /** Not wrapped for a principal. */
  #transaction: Transaction;
  #memory: Account | undefined;
  #current:
    | {
        readonly whole: Catalog;
        readonly settings: SettingValues;
        readonly running: RunningStatement;
        readonly context: StatementContext;
        readonly clock: Value;
        readonly variant: string;
        /** The queries that have been prepared in this state, for the later rounds of a loop. */
        prepared: WeakMap<CodeStatement, PreparedStatement> | undefined;
      }
    | undefined;

  constructor(session: CodeSession, transaction: Transaction, options: ExecutionOptions) {
    this.session = session;
    this.#transaction = transaction.at(options.snapshot);
    this.options = options;
  }

  get catalog(): Catalog {
    return this.#transaction.catalog;
  }

  get #state() {
    const { session: scope } = this;
    const whole = this.#transaction.catalog;
    const settings = scope.parameters.values;
    if (this.#current?.whole === whole && this.#current.settings === settings) return this.#current;
    const transaction = scope.access.authorize(this.#transaction);
    const running = {
      scope,
      parser: scope.engine.cache.parser,
      transaction,
      signal: scope.lockWait().signal,
    };
    const context = contextOf(running);

    const variant = scope.access.namespace + settingsKey(context) + readerKey(transaction.catalog);
    return (this.#current = {
      whole,
      settings,
      running,
      context,
      variant,
      clock: clockOf(context),
      prepared: undefined,
    });
  }

  get context(): StatementContext {
    return this.#state.context;
  }

  /** Call it before each statement and each round of a loop. It throws after a cancellation, whatever handlers there are. */
  step(): Promise<void> | undefined {
    this.session.access.caller.checkDeadline();
    return this.session.calls.step()?.then(() => {
      this.options.check?.();
      this.session.access.database.mustBeOpen();
      if (this.#transaction.state !== 'open')
        throw themisError('TRANSACTION_ENDED', {
          message: 'the transaction has ended during a function',
        });
    });
  }

  /** Charges memory, or with a negative number releases it. @throws 53200 */
  charge(bytes: number): void {
    if (bytes === 0) return;
    (this.#memory ??= this.session.access.openAccount(accountKinds.variables)).charge(bytes);
  }

  /** The size with which a variable is charged. */
  sizeOf(value: Value): number {
    const bytes = typeof value === 'number' ? 0 : valueBytes(value);
    return bytes < chargedBytesMin ? 0 : bytes;
  }

  close(): void {
    this.#memory?.close();
  }

  #compile(
    sql: Sql,
    slots: Slots,
    target: AssignmentTarget | undefined,
  ): CodeExpression | undefined {
    // The rules for live queries are applied to plans.
    const isLive = this.#transaction.onHiddenClock !== undefined;
    if (isLive && target?.part === undefined && sql !== firstParameter) return undefined;
    const { whole, variant } = this.#state;
    const forms = formsOf(this.session.engine, sql);
    for (const form of forms)
      if (
        form.variant === variant &&
        sameType(form.target, target) &&
        fitsSlots(form, sql, slots)
      ) {
        if (form.reads.holdFor(whole)) return form.expression;
        forms.splice(forms.indexOf(form), 1);
        break;
      }
    return this.#addForm(forms, sql, slots, target);
  }

  #addForm(
    forms: Compiled[],
    sql: Sql,
    slots: Slots,
    target: AssignmentTarget | undefined,
  ): CodeExpression | undefined {
    const { whole, variant, running, context } = this.#state;
    const reads = new CatalogReads(whole);
    const given = sql.slots.map((slot) => slots.types[slot]!);
    const node = soleExpression(sql.parsed.tree);
    const schema = {
      ...bindingSchema(running, running.transaction!.catalog, context),
      variables: variablesOf(sql, slots),
    };
    let expression =
      node &&
      reads.during(() =>
        compileCodeExpression(
          node,
          schema,
          given.map(({ type }) => type),
          target,
        ),
      );
    // Only a query fetches the newest catalog, takes a snapshot, writes, or hides its writes from its stable functions.
    if (
      expression !== undefined &&
      target?.part === undefined &&
      sql !== firstParameter &&
      (readsCatalog(expression.sessionCalls) ||
        describesSnapshot(expression.sessionCalls) ||
        sendsMessages(expression.sessionCalls) ||
        (expression.readsSnapshot && expression.isVolatile))
    )
      expression = undefined;
    const collations = sql.slots.map((slot) => collationsAt(slots, slot));
    if (forms.push({ reads, variant, types: given, collations, target, expression }) > formsMax)
      forms.shift();
    return expression;
  }

  /** @param edit How the expression changes a variable in place, if it may. */
  #compute(
    expression: CodeExpression,
    { slots: read }: Sql,
    { values, drafts }: Slots,
    edit: CodeExpression['edits'][number] | undefined,
  ): Awaitable<Value> {
    const { context, clock } = this.#state;
    const params = read.map((slot) => values[slot]!);
    const work = (): Awaitable<Value> => {
      // The caller may have read its rows already, and this expression may decide which of their values it returns.
      if (expression.definitions.length > 0)
        this.#transaction.useDefinitions(expression.definitions, true);
      return expression.evaluate(params, clock, {
        context: new CodeContext(context),
        call: (through, args) => {
          drafts?.share(args, read);
          return through(args, this.#transaction, {
            session: context,
            snapshot: this.options.snapshot,
            check: this.options.check,
          });
        },
        edit:
          edit && ((args) => drafts!.edit(read[edit.parameter]!, edit.editor, args, read, context)),
      });
    };
    return expression.readsSnapshot ? this.#asStatement(work) : work();
  }

  /**
   * Evaluates an expression, and converts the result as an assignment to `target` does.
   *
   * @param replaced The slot of the variable in which the caller will store the result.
   */
  *evaluate(sql: Sql, slots: Slots, target?: AssignmentTarget, replaced?: number): Task<Datum> {
    const expression = this.#compile(sql, slots, target);
    if (expression !== undefined) {
      // An expression with a snapshot may be repeated.
      const edit = expression.readsSnapshot ? undefined : editOf(replaced, expression, sql);
      const computed = this.#compute(expression, sql, slots, edit);
      const value = computed instanceof Promise ? yield* awaited(computed) : computed;
      if (edit === undefined) slots.drafts?.share(value, sql.slots);
      return opened(value, expression.type);
    }
    if (target?.part !== undefined)
      throw unsupported(
        'a subquery in the subscript of an assignment',
        'Assign the subscript to a variable first.',
      );
    const { columns = [], rows } = yield* this.query(sql, slots, 2);
    if (columns.length !== 1) throw sqlError('42601', `query returned ${columns.length} columns`);
    if (rows.length > 1) throw sqlError('21000', 'query returned more than one row');
    const datum = opened(rows[0]?.[0] ?? null, columns[0]!.type);
    return target === undefined
      ? datum
      : { value: yield* this.convert(datum, target), type: target.type };
  }

  *convert({ value, type }: Datum, target: ModifiedType): Task<Value> {
    if ((value === null || (type === target.type && target.typmod < 0)) && !hasDomain(target))
      return value;
    return (yield* this.evaluate(firstParameter, slotsOf([opened(value, type)]), target)).value;
  }

  /** Returns the value of a variable in which an element or a field is replaced. */
  withPart({ slot, part }: Target, { value, type }: Datum, slots: Slots): Task<Datum> {
    const { sql } = part!;
    let assignment = partAssignments.get(sql);
    if (assignment === undefined) {
      assignment = {
        ...sql,
        parsed: selecting({ ParamRef: { number: -1 } }),
        slots: [...sql.slots, slots.values.length],
        names: [...sql.names, { path: ['$-1'], parameter: sql.slots.length + 1 }],
      };
      partAssignments.set(sql, assignment);
    }
    const { inputCollation, declaredCollations, recordFields, drafts } = slots;
    const more = {
      values: slots.values.concat([value]),
      types: slots.types.concat([plain(type)]),
      inputCollation,
      declaredCollations,
      recordFields,
      drafts,
    };
    const { type: whole, typmod, domain } = slots.types[slot]!;
    return this.evaluate(assignment, more, { type: whole, typmod, domain, part: part! }, slot);
  }

  /** Validates what has been read so far, before the client is told of it. */
  confirmReads(): Promise<void> | undefined {
    return this.#state.running.transaction?.confirmReads();
  }

  #asStatement<Result>(work: () => Awaitable<Result>, isWrite = false): Awaitable<Result> {
    const { locks } = this.#transaction;
    const { session } = this;
    if (locks === undefined || this.options.isStable === true) return work();
    const { clientStatement: client } = session.block;
    const hints = { reads: isWrite ? ('speculative' as const) : undefined, isNested: true, client };
    const run = (): Awaitable<Result> => perform(runLocking(session, locks, work, hints));
    if (!session.block.isReadCommitted) return run();
    // The ids are noted before the new snapshot is taken, but after any wait of the enclosing statement.
    return andThen(locks.settle(), () =>
      andFinally(run, session.transactionIds.beforeNestedSnapshot()),
    );
  }

  /**
   * Runs a statement. A query stops after `rowsMax` rows; with 0 it runs to its end, and its rows are only counted. The
   * caller must charge the rows that it keeps, unless it has them put `into` a list.
   */
  *query(sql: Sql, slots: Slots, rowsMax: number = Infinity, into?: ValueList): Task<Rows> {
    const {
      session,
      options: { tables = noItems, mayCommit = false },
    } = this;
    const { tree, text } = sql.parsed;
    if ('TransactionStmt' in tree || 'CopyStmt' in tree || 'DiscardStmt' in tree)
      throw sqlError(
        '0A000',
        `${text.trim().split(/\s/, 1)[0]!.toUpperCase()} is not allowed in a function`,
      );
    slots.drafts?.release(sql.slots);
    const { statement, declared } = declaredStatementOf(sql, slots, tables);
    const params: Value[] = sql.slots.map((slot) => slots.values[slot]!);
    for (const { value } of tables) params.push(value);
    try {
      const { running } = this.#state;
      const options = {
        transaction: running.transaction,
        signal: running.signal!,
        mayCommit: mayCommit && this.subtransactions === 0,
        isLazy: rowsMax > 0 && rowsMax < Infinity,
      };
      const run = (prepared: PreparedStatement): Awaitable<Rows> => {
        this.#mustBeAllowed(prepared, text);
        return perform(this.#collect(prepared, prepared.execute(params, options), rowsMax, into));
      };
      const isWrite = 'InsertStmt' in tree || 'UpdateStmt' in tree || 'DeleteStmt' in tree;
      const isQuery = isWrite || 'SelectStmt' in tree || 'MergeStmt' in tree;
      // A shipped statement must leave commands and schema changes to the node of its connection, and even their preparation.
      if (!isQuery || schemaChangeOf(tree) !== undefined) session.beforeCall?.(text);
      const command = session.prepareCommand(statement, declared, running.transaction!);
      if (command !== undefined) return yield* awaited(run(yield* awaited(command)));
      if (schemaChangeOf(tree) !== undefined) yield* this.#beginSchemaChange(sql.parsed);
      else if (this.options.isStable !== true && !this.#transaction.readOnly) {
        const making = this.#transaction.code.makeRoom();
        if (making instanceof Promise) yield making;
      }
      const rows = this.#asStatement(
        () =>
          andThen(
            isQuery
              ? this.#prepareQuery(statement, declared)
              : prepareStatement(session, statement, declared, running.transaction),
            run,
          ),
        isWrite,
      );
      return rows instanceof Promise ? yield* awaited(rows) : rows;
    } catch (error) {
      throw withContext(error, `SQL statement "${text.slice(0, 500)}"`);
    } finally {
      session.sequences.endStatement();
      // A procedure can have committed.
      if (mayCommit && session.block.transaction !== undefined)
        this.#adopt(session.block.transaction);
    }
  }

  #prepareQuery(
    statement: CodeStatement,
    declared: readonly SqlType[],
  ): Awaitable<PreparedStatement> {
    const state = this.#state;
    const known = state.prepared?.get(statement);
    if (known !== undefined) return known;
    const preparing = prepareStatement(
      this.session,
      statement,
      declared,
      state.running.transaction,
    );
    // The catalog can change during a wait.
    if (!(preparing instanceof Promise))
      (state.prepared ??= new WeakMap()).set(statement, preparing);
    return preparing;
  }

  #mustBeAllowed({ kind }: Pick<PreparedStatement, 'kind'>, text: string): void {
    if (kind === 'read' || kind === 'utility' || kind === 'call') return;
    const verb = (): string =>
      kind === 'lock' ? 'a locking statement' : /\w+/.exec(text)![0].toUpperCase();
    if (this.options.isStable === true)
      throw sqlError('0A000', `${verb()} is not allowed in a non-volatile function`);
    if (this.#transaction.readOnly || this.session.parameters.common.isReadOnly)
      throw sqlError('25006', `cannot execute ${verb()} in a read-only transaction`, {
        hint:
          this.session.block.hasBegun && !this.session.block.isNested
            ? undefined
            : 'A query that modifies no data cannot lock or write rows in the functions of a policy, or in those that AQL calls.',
      });
  }

  *#beginSchemaChange({ tree, text }: ParsedStatement): Task<void> {
    const { access, catalog, block } = this.session;
    this.#mustBeAllowed({ kind: 'ddl' }, text);
    isImmediate(tree, catalog, false);
    if (block.transaction !== this.#transaction || block.locks === undefined)
      throw unsupported(
        'DDL in stored code that is called from outside SQL',
        'Call the function, or fire the trigger, with an SQL statement.',
      );
    yield* awaited(access.database.store.syncCatalog());
    this.#transaction.refreshCatalog();
    access.schemaTransaction = this.#transaction;
  }

  *#collect(
    prepared: PreparedStatement,
    starting: Awaitable<StatementResult>,
    rowsMax: number,
    into: ValueList | undefined,
  ): Task<Rows> {
    // The statement can be a repetition.
    into?.clear();
    const result = starting instanceof Promise ? yield* awaited(starting) : starting;
    const rows: SqlRow[] = [];
    let bytes = 0;
    try {
      while (rowsMax === 0 || rows.length < rowsMax) {
        const reading = result.next();
        const batch = reading instanceof Promise ? yield* awaited(reading) : reading;
        if (batch === undefined) break;
        if (into !== undefined) {
          for (const row of batch) yield* awaited(into.add(row));
          continue;
        }
        const kept = batch.slice(0, rowsMax - rows.length);
        const size = rowsMax <= 2 ? 0 : valueBytes(kept);
        this.charge(size);
        bytes += size;
        for (const row of kept) rows.push(row);
      }
      const count =
        rowsMax > 0 && prepared.columns !== undefined
          ? rows.length
          : (rowCountIn(result.commandTag) ?? 0);
      return { prepared, columns: prepared.columns, rows, count, bytes };
    } finally {
      result.close();
      this.charge(-bytes);
    }
  }

  /** Runs a block whose effects are undone if it fails. */
  *subtransaction<Result>(body: Task<Result>): Task<Result> {
    const transaction = this.#transaction;
    const isWritable = !transaction.readOnly && this.options.isStable !== true;
    if (isWritable) yield* awaited(transaction.locks?.settle());
    const savepoint = isWritable ? transaction.savepoint() : undefined;
    const { block, parameters } = this.session;
    const [restore, settings] = [block.markSession(), parameters.values];
    this.subtransactions++;
    try {
      return yield* body;
    } catch (error) {
      // After a restart of the enclosing statement, the locks have to stay.
      if (isErrorOfCode(error) && transaction.state === 'open') {
        savepoint?.rollback();
        restore();
        parameters.restore(settings);
      }
      throw error;
    } finally {
      this.subtransactions--;
      savepoint?.release();
    }
  }

  /** Carries out COMMIT or ROLLBACK, and begins the next transaction. */
  *endTransaction(kind: 'commit' | 'rollback', isChained: boolean): Task<void> {
    const { session } = this;
    if (this.options.mayCommit !== true) throw sqlError('2D000', 'invalid transaction termination');
    if (this.subtransactions > 0)
      throw sqlError(
        '2D000',
        `cannot ${kind === 'commit' ? kind : 'roll back'} while a subtransaction is active`,
      );
    const modes = isChained ? session.parameters.transactionModes() : [];
    session.sequences.endStatement();
    yield* awaited(session[kind]());
    for (const [name, value] of modes) session.changeSetting(name, value, true);
    yield* awaited(session.runner.beginNextTransaction());
    this.#adopt(session.block.transaction!);
  }

  #adopt(transaction: Transaction): void {
    if (transaction !== this.#transaction)
      [this.#transaction, this.#current] = [transaction, undefined];
  }
}

function editOf(
  replaced: number | undefined,
  { edits }: CodeExpression,
  { slots }: Sql,
): CodeExpression['edits'][number] | undefined {
  for (const edit of edits) if (slots[edit.parameter] === replaced) return edit;
  return undefined;
}

export function collationAt(slots: Slots, slot: number): CollationRef | undefined {
  return (
    slots.declaredCollations?.[slot] ?? variableCollation(slots.types[slot]!, slots.inputCollation)
  );
}

function collationsAt(slots: Slots, slot: number): SlotCollations {
  const ofFields = slots.recordFields?.[slot]?.map(({ collation }) => collation);
  return {
    collation: collationAt(slots, slot),
    fieldCollations: ofFields?.some(Boolean) === true ? ofFields : undefined,
  };
}

function hasCollations(slots: Slots, slot: number, wanted: SlotCollations): boolean {
  const fields = slots.recordFields?.[slot];
  if (fields === undefined)
    return (
      wanted.fieldCollations === undefined &&
      isSameCollation(collationAt(slots, slot), wanted.collation)
    );
  return fields.every(({ collation }, i) =>
    isSameCollation(collation, wanted.fieldCollations?.[i]),
  );
}

function fitsSlots({ types: all, collations }: SlotForms, sql: Sql, slots: Slots): boolean {
  for (let i = 0; i < all.length; i++) {
    const slot = sql.slots[i]!;
    if (!sameType(all[i], slots.types[slot]) || !hasCollations(slots, slot, collations[i]!))
      return false;
  }
  return true;
}

interface DeclaredStatement extends SlotForms {
  readonly statement: CodeStatement;
  readonly declared: readonly SqlType[];
}

/** The last form of each statement, which the rounds of a loop share. */
const declaredStatements = new WeakMap<Sql, DeclaredStatement>();

function declaredStatementOf(
  sql: Sql,
  slots: Slots,
  tables: NonNullable<ExecutionOptions['tables']>,
): DeclaredStatement {
  const known = tables.length === 0 ? declaredStatements.get(sql) : undefined;
  if (known !== undefined && fitsSlots(known, sql, slots)) return known;
  const given = sql.slots.map((slot) => slots.types[slot]!);
  const variables = {
    ...variablesOf(sql, slots),
    tables: tables.map(({ name }, i) => ({ name, parameter: sql.slots.length + i + 1 })),
  };
  const made = {
    types: given,
    collations: sql.slots.map((slot) => collationsAt(slots, slot)),
    statement: { ...sql.parsed, variables },
    declared: [...given, ...tables].map(({ type }) => type),
  };
  if (tables.length === 0) declaredStatements.set(sql, made);
  return made;
}

function variablesOf(sql: Sql, slots: Slots): CodeVariables {
  return {
    conflict: sql.conflict,
    names: sql.names.map((name) => {
      const slot = sql.slots[name.parameter - 1]!;
      return { ...name, domain: slots.types[slot]!.domain, ...collationsAt(slots, slot) };
    }),
  };
}

/** Gives a value of the plain type `record` its own type. */
export function opened(value: Value, type: SqlType): Datum {
  if (type !== types.record || value === null) return { value, type };
  const record = openRecord(value);
  return { value: record.items, type: record.type };
}
