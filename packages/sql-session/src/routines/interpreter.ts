// Runs the statements of PL/pgSQL. They are generators, so that a body without waits runs synchronously.
import { awaited, hasCode, type Task, type ThemisError, type Value } from '@themisdb/base';
import { isInput, isOutput, sqlTree } from '@themisdb/planner';
import { valueBytes } from '@themisdb/expression';
import type { ValueList } from '@themisdb/query';
import {
  describedRecord,
  innerArray,
  shapeOf,
  sqlError,
  toSqlError,
  tryParseBoolean,
  typeByName,
  types,
  untyped,
  type RecordField,
  type SqlErrorFields,
  type SqlType,
  raisedError,
  raisedFacts,
} from '@themisdb/sql';
import type { SqlRoutine } from '@themisdb/catalog';
import { matchesCondition, sqlstateOfCondition } from '../plpgsql/conditions.ts';
import {
  returnsPseudoType,
  type Block,
  type Fetch,
  type Iteration,
  type Open,
  type Program,
  type Raise,
  type Source,
  type Sql,
  type Statement,
} from '../plpgsql/syntax.ts';
import type { Portal } from '../statement/portal.ts';
import type { SqlRow } from '../statement/statement.ts';
import { isErrorOfCode, makeList, withContext, type Place } from './call-stack.ts';
import { CodeCursor, forwardOnly } from './cursor.ts';
import {
  opened,
  plain,
  slotsOf,
  withParameters,
  type Datum,
  type RoutineExecution,
  type Rows,
  type Slots,
} from './execution.ts';
import { Frame, rowTypeWith } from './frame.ts';

/** The statement that has ended a list of statements early. */
type Jump =
  | { readonly kind: 'exit' | 'continue' | 'return'; readonly label?: string | undefined }
  | undefined;
type Of<Kind> = Statement & { readonly kind: Kind };

const [bool, int4, text] = [types.bool, types.int4, types.text].map(plain);
const returning: Jump = { kind: 'return' };

const loopNames = {
  while: 'WHILE',
  range: 'FOR with integer loop variable',
  rows: 'FOR over SELECT rows',
  cursor: 'FOR over cursor',
  array: 'FOREACH over array',
};
const statementNames: Partial<Record<string, string>> = {
  block: 'statement block',
  assign: 'assignment',
  sql: 'SQL statement',
  diagnostics: 'GET DIAGNOSTICS',
};
const errorItems: Readonly<Record<string, keyof SqlErrorFields>> = {
  returned_sqlstate: 'sqlstate',
  message_text: 'message',
  pg_exception_detail: 'detail',
  pg_exception_hint: 'hint',
  pg_exception_context: 'context',
  column_name: 'column',
  constraint_name: 'constraint',
  pg_datatype_name: 'dataType',
  table_name: 'table',
  schema_name: 'schema',
};

/** One call of a PL/pgSQL function. */
export class Interpreter implements Place {
  readonly #routine: SqlRoutine;
  readonly #result: sqlTree.ModifiedType;
  readonly #execution: RoutineExecution;
  readonly #frame: Frame;
  #statement: Statement;
  #rowCount = 0;
  /** The error that the running handler has caught. */
  #caught: ThemisError | undefined;
  #value: Value | undefined;
  readonly #set: Value[] = [];

  /** @param given The parameters, FOUND, and the variables of a trigger. */
  constructor(
    routine: SqlRoutine,
    program: Program,
    given: Slots,
    result: sqlTree.ModifiedType,
    execution: RoutineExecution,
  ) {
    this.#routine = routine;
    this.#result = result;
    this.#execution = execution;
    this.#frame = new Frame(program.variables, given, execution);
    this.#statement = program.block;
  }

  get place(): string {
    const statement = this.#statement;
    const { name, parameters } = this.#routine;
    const list = parameters
      .filter(isInput)
      .map(
        ({ type }) =>
          (typeByName(type.name)?.displayName ?? type.name) + (type.isArray === true ? '[]' : ''),
      );
    const what =
      statement.kind === 'loop'
        ? loopNames[statement.iteration.over]
        : statement.kind === 'sql' && statement.source.using
          ? 'EXECUTE'
          : (statementNames[statement.kind] ?? statement.kind.toUpperCase());
    return `PL/pgSQL function ${name === 'inline_code_block' ? name : `${name}(${list.join()})`} line ${statement.line} at ${what}`;
  }

  *run(): Task<Value> {
    const { returnsSet, parameters } = this.#routine;
    yield* this.#block(this.#statement as Block);
    if (returnsSet === true) return this.#set;
    if (this.#value !== undefined) return this.#value;
    if (parameters.some(isOutput)) return yield* this.#outputs();
    if (this.#result.type === types.void) return '';
    throw sqlError(
      '2F005',
      `control reached end of ${returnsPseudoType(this.#routine, 'trigger') ? 'trigger procedure' : 'function'} without RETURN`,
    );
  }

  #setFound(isFound: boolean): void {
    this.#frame.values[this.#routine.parameters.length] = isFound;
  }

  #evaluate(sql: Sql, type?: sqlTree.ModifiedType): Task<Datum> {
    return this.#execution.evaluate(sql, this.#frame, type);
  }

  *#holds(condition: Sql | undefined): Task<boolean> {
    return condition === undefined || (yield* this.#evaluate(condition, bool)).value === true;
  }

  *#required<Result extends Value>(
    sql: Sql,
    type: sqlTree.ModifiedType | undefined,
    what: string,
  ): Task<Result> {
    const { value } = yield* this.#evaluate(sql, type);
    if (value === null) throw sqlError('22004', `${what} cannot be null`);
    return value as Result;
  }

  *#all(statements: readonly Statement[]): Task<Jump> {
    for (let i = 0; i < statements.length; i++) {
      const statement = (this.#statement = statements[i]!);
      const pausing = this.#execution.step();
      if (pausing !== undefined) yield pausing;
      const jump = yield* this.#one(statement);
      if (jump !== undefined) return jump;
    }
    return undefined;
  }

  #one(statement: Statement): Task<Jump | void> {
    switch (statement.kind) {
      case 'block':
        return this.#block(statement);
      case 'assign':
        return this.#frame.compute(statement.target, statement.value);
      case 'if':
        return this.#conditional(statement);
      case 'loop':
        return this.#loop(statement);
      case 'exit':
      case 'continue':
        return this.#jump(statement);
      case 'return':
      case 'return next':
        return this.#return(statement);
      case 'return query':
      case 'perform':
        return this.#consume(statement);
      case 'sql':
        return this.#sql(statement);
      case 'call':
        return this.#call(statement);
      case 'raise':
        return this.#raise(statement);
      case 'assert':
        return this.#assert(statement);
      case 'diagnostics':
        return this.#diagnostics(statement);
      case 'open':
        return this.#open(statement);
      case 'fetch':
        return this.#fetch(statement);
      case 'close':
        return awaited(this.#close(statement.slot));
      case 'commit':
      case 'rollback':
        return this.#execution.endTransaction(statement.kind, statement.isChained);
      case 'null':
        return awaited(undefined);
    }
  }

  *#block(block: Block): Task<Jump> {
    for (const slot of block.declared) yield* this.#frame.initialize(slot);
    const jump = yield* block.handlers.length === 0 ? this.#all(block.body) : this.#guarded(block);
    return jump?.label !== undefined && jump.label === block.label ? undefined : jump;
  }

  *#guarded({ body, handlers, errorSlot }: Block): Task<Jump> {
    const outer = this.#caught;
    try {
      return yield* this.#execution.subtransaction(this.#all(body));
    } catch (error) {
      if (
        !isErrorOfCode(error) ||
        hasCode(error, 'QUERY_KILLED', 'QUERY_TIMEOUT', 'INVALID_LIVE_QUERY')
      )
        throw error;
      const { session } = this.#execution;
      session.access.caller.checkDeadline();
      const { sqlstate, message } = toSqlError(error);
      const handler = handlers.find(({ conditions }) =>
        conditions.some((each) => matchesCondition(each, sqlstate)),
      );
      if (handler === undefined) throw error;
      this.#caught = withContext(error, session.calls.context) as ThemisError;
      [sqlstate, message].forEach((value, i) =>
        this.#frame.define(errorSlot + i, { value, type: types.text }),
      );
      return yield* this.#all(handler.body);
    } finally {
      this.#caught = outer;
    }
  }

  *#conditional({ subject, branches, otherwise }: Of<'if'>): Task<Jump> {
    if (subject !== undefined)
      this.#frame.define(subject.slot, yield* this.#evaluate(subject.value));
    for (const { condition, body } of branches)
      if (yield* this.#holds(condition)) return yield* this.#all(body);
    if (otherwise === undefined)
      throw sqlError('20000', 'case not found', { hint: 'CASE statement is missing ELSE part.' });
    return yield* this.#all(otherwise);
  }

  *#jump(statement: Of<'exit' | 'continue'>): Task<Jump> {
    return (yield* this.#holds(statement.condition)) ? statement : undefined;
  }

  *#loop(statement: Of<'loop'>): Task<Jump> {
    const { label, iteration, body } = statement;
    const { advance, end } = yield* this.#iterate(iteration);
    let rounds = 0;
    try {
      for (; yield* advance(rounds); this.#statement = statement) {
        rounds++;
        const jump = yield* this.#all(body);
        if (jump?.kind === 'return' || (jump?.label ?? label) !== label) return jump;
        if (jump?.kind === 'exit') break;
        if (body.length === 0) yield* awaited(this.#execution.step());
      }
      return undefined;
    } finally {
      end?.();
      if (iteration.over !== 'while') this.#setFound(rounds > 0);
    }
  }

  /** `advance` sets the variables for a round, and returns whether there is one. */
  *#iterate(
    iteration: Iteration,
  ): Task<{ advance: (round: number) => Task<boolean>; end?: () => void }> {
    const [frame, execution] = [this.#frame, this.#execution];
    if (iteration.over === 'while') return { advance: () => this.#holds(iteration.condition) };
    if (iteration.over === 'range') {
      const from = yield* this.#required<number>(iteration.from, int4, 'lower bound of FOR loop');
      const to = yield* this.#required<number>(iteration.to, int4, 'upper bound of FOR loop');
      const by = iteration.by
        ? yield* this.#required<number>(iteration.by, int4, 'BY value of FOR loop')
        : 1;
      if (by <= 0) throw sqlError('22023', 'BY value of FOR loop must be greater than zero');
      const sign = iteration.isReverse ? -1 : 1;
      return {
        advance(round) {
          frame.define(iteration.slot, { value: from + sign * by * round, type: types.int4 });
          return awaited(by * round <= sign * (to - from));
        },
      };
    }
    const { targets } = iteration;
    if (iteration.over === 'array') {
      const { items, type } = yield* this.#elements(iteration);
      return {
        *advance(round) {
          const value = items[round];
          if (value === undefined) return false;
          yield* targets.length > 1 && type.fields
            ? frame.assignRow(targets, type.fields, (value ?? undefined) as SqlRow | undefined)
            : frame.assign(targets[0]!, { value, type });
          return true;
        },
      };
    }
    const source =
      iteration.over === 'rows' ? iteration.source : yield* this.#sourceOf(iteration.open);
    const rows = makeList(execution.session);
    try {
      const { columns } = yield* this.#rows(source, rows);
      return {
        end: () => rows.clear(),
        *advance(round) {
          const row =
            round < rows.length ? ((yield* awaited(rows.at(round))) as SqlRow) : undefined;
          if (round === 0 || row !== undefined) yield* frame.assignRow(targets, columns!, row);
          return row !== undefined;
        },
      };
    } catch (error) {
      rows.clear();
      throw error;
    }
  }

  *#elements({
    array,
    slice,
    targets,
  }: Iteration & { over: 'array' }): Task<{ items: readonly Value[]; type: SqlType }> {
    const { value, type } = yield* this.#evaluate(array);
    const { element } = type;
    if (value === null) throw sqlError('22004', 'FOREACH expression must not be null');
    if (element === undefined)
      throw sqlError(
        '42804',
        `FOREACH expression must yield an array, not type ${type.displayName}`,
      );
    const dimensions = shapeOf(element, value as SqlRow).length;
    if (slice > dimensions)
      throw sqlError(
        '2202E',
        `slice dimension (${slice}) is out of the valid range 0..${dimensions}`,
      );
    if (slice > 0 !== (this.#frame.typeOf(targets[0]!)?.type.element !== undefined))
      throw sqlError(
        '42804',
        `FOREACH loop variable must ${slice > 0 ? '' : 'not '}be of an array type`,
      );
    let lists = [value as SqlRow];
    for (let level = dimensions; level > Math.max(slice, 1); level--)
      lists = lists.flatMap((list) => list.map((item) => innerArray(element, item)!));
    return slice === 0 ? { items: lists.flat(), type: element } : { items: lists, type };
  }

  *#outputs(): Task<Value> {
    const { parameters, kind } = this.#routine;
    const { values, types: all, drafts } = this.#frame;
    drafts.release(parameters.keys());
    const outputs = parameters.flatMap((each, i) =>
      isOutput(each) ? { value: values[i]!, type: all[i]!.type } : [],
    );
    if (outputs.length === 1 && kind !== 'procedure') return yield* this.#asResult(outputs[0]!);
    return outputs.map(({ value, type }, i) =>
      value !== null && this.#result.type.fields![i]!.type === types.record
        ? describedRecord(type, value)
        : value,
    );
  }

  *#asResult(datum: Datum): Task<Value> {
    const { value, type } = datum;
    const result = this.#result;
    if (type === result.type && result.domain === undefined) return value;
    if (value === null || (result.type !== types.record && result.type.fields === undefined))
      return yield* this.#execution.convert(datum, result);
    if (type.fields === undefined)
      throw sqlError(
        '42804',
        'cannot return non-composite value from function returning composite type',
      );
    if (result.type === types.record) return describedRecord(type, value);
    mustHaveStructure(
      type.fields,
      result.type.fields!,
      'returned record type does not match expected record type',
    );
    return yield* this.#execution.convert(datum, result);
  }

  #emit(value: Value): void {
    this.#execution.charge(16 + valueBytes(value));
    this.#set.push(value);
  }

  *#return({ kind, value: sql }: Of<'return' | 'return next'>): Task<Jump> {
    const value = sql && (yield* this.#asResult(yield* this.#evaluate(sql)));
    if (kind === 'return next') {
      this.#emit(value === undefined ? yield* this.#outputs() : value);
      return undefined;
    }
    this.#value = value;
    return returning;
  }

  /** Runs a static or a dynamic statement. */
  #query({ sql, using }: Source, rowsMax: number, into?: ValueList): Task<Rows | undefined> {
    return using === undefined
      ? this.#execution.query(sql, this.#frame, rowsMax, into)
      : this.#execute(sql, using, rowsMax, into);
  }

  *#execute(
    sql: Sql,
    using: readonly Sql[],
    rowsMax: number,
    into?: ValueList,
  ): Task<Rows | undefined> {
    const execution = this.#execution;
    const source = yield* this.#required<string>(sql, text, 'query string argument of EXECUTE');
    const args: Datum[] = [];
    for (const each of using) args.push(yield* this.#evaluate(each));
    let last: Rows | undefined;
    for (const parsed of yield* awaited(
      execution.session.engine.cache.parse(source, execution.session.roles.current),
    )) {
      yield* awaited(execution.step());
      last = yield* execution.query(
        withParameters(parsed, args.length),
        slotsOf(args),
        rowsMax,
        into,
      );
    }
    return last;
  }

  *#rows(source: Source, into?: ValueList): Task<Rows> {
    const result = yield* this.#query(source, Infinity, into);
    if (result?.columns === undefined)
      throw sqlError('42P11', 'cannot open a statement that returns no rows as a cursor');
    return result;
  }

  *#consume({ kind, source }: Of<'return query' | 'perform'>): Task<void> {
    const { columns, rows, count } =
      kind === 'perform' ? (yield* this.#query(source, 0))! : yield* this.#rows(source);
    const { type } = this.#result;
    if (kind === 'return query' && type !== types.record)
      mustHaveStructure(
        columns!,
        type.fields ?? [{ type }],
        'structure of query does not match function result type',
      );
    for (const row of rows) {
      yield* awaited(this.#execution.step());
      this.#emit(
        yield* this.#asResult(
          type.fields || type === types.record
            ? { value: row, type: rowTypeWith(columns!) }
            : { value: row[0]!, type: columns![0]!.type },
        ),
      );
    }
    this.#setFound((this.#rowCount = count) > 0);
  }

  *#sql({ source, into }: Of<'sql'>): Task<void> {
    const isStatic = source.using === undefined;
    const verb = isStatic ? sqlTree.typeOfNode(source.sql.parsed.tree) : '';
    const isWrite = /^(Insert|Update|Delete|Merge)Stmt$/.test(verb);
    const {
      columns,
      rows = [],
      count = 0,
    } = (yield* this.#query(source, into === undefined ? 0 : into.isStrict || isWrite ? 2 : 1)) ??
    {};
    this.#rowCount = count;
    if (isWrite || verb === 'SelectStmt') this.#setFound(count > 0);
    if (into === undefined) {
      if (columns === undefined || !isStatic) return;
      throw sqlError('42601', 'query has no destination for result data', {
        hint: 'If you want to discard the results of a SELECT, use PERFORM instead.',
      });
    }
    if (columns === undefined)
      throw sqlError('42601', 'INTO used with a command that cannot return data');
    if (rows.length === 0 && into.isStrict) throw sqlError('P0002', 'query returned no rows');
    if (rows.length > 1)
      throw sqlError('P0003', 'query returned more than one row', {
        hint: 'Make sure the query returns a single row, or use LIMIT 1.',
      });
    yield* this.#frame.assignRow(into.targets, columns, rows[0]);
  }

  *#call({ sql, targets }: Of<'call'>): Task<void> {
    const { columns = [], rows, prepared } = yield* this.#execution.query(sql, this.#frame);
    for (const [i, { name, type }] of columns.entries()) {
      const target = targets[prepared.outputArguments![i]!];
      if (target === undefined)
        throw sqlError(
          '42601',
          `procedure parameter "${name}" is an output parameter but corresponding argument is not writable`,
        );
      yield* this.#frame.assign(target, opened(rows[0]![i]!, type));
    }
  }

  *#shown(sql: Sql): Task<string | undefined> {
    const { value, type } = yield* this.#evaluate(sql);
    return value === null ? undefined : type.output(value, this.#execution.context);
  }

  *#raise({ level, condition, format, args, options }: Raise): Task<void> {
    if ((condition ?? format) === undefined && options.length === 0)
      throw (
        this.#caught ??
        sqlError('0Z002', 'RAISE without parameters cannot be used outside an exception handler')
      );
    const shown: string[] = [];
    for (const each of args) shown.push(clipped((yield* this.#shown(each)) ?? '<NULL>'));
    const given: Record<string, string | undefined> = {
      errcode: condition,
      message:
        format && clipped(format.replace(/%%?/g, (mark) => (mark === '%' ? shown.shift()! : '%'))),
    };
    for (const [name, sql] of options) {
      if (given[name] !== undefined)
        throw sqlError('42601', `RAISE option already specified: ${name.toUpperCase()}`);
      given[name] = clipped(yield* this.#required<string>(sql, text, 'RAISE statement option'));
    }
    const {
      errcode = level === 'exception' ? 'P0001' : level === 'warning' ? '01000' : '00000',
      message = errcode,
      datatype: dataType,
      ...rest
    } = given;
    const sqlstate = sqlstateOfCondition(errcode);
    const facts = { ...rest, ...raisedFacts, ...(dataType !== undefined && { dataType }) };
    if (level === 'exception') throw raisedError({ ...facts, sqlstate, message });
    yield* awaited(this.#execution.confirmReads());
    this.#execution.session.notice(level.toUpperCase(), sqlstate, message, facts);
  }

  *#assert({ condition, message }: Of<'assert'>): Task<void> {
    if (
      tryParseBoolean(this.#execution.session.setting('plpgsql.check_asserts') ?? '') === false ||
      (yield* this.#holds(condition))
    )
      return;
    throw sqlError(
      'P0004',
      clipped((message && (yield* this.#shown(message))) ?? 'assertion failed'),
    );
  }

  *#diagnostics({ isStacked, items }: Of<'diagnostics'>): Task<void> {
    if (isStacked && this.#caught === undefined)
      throw sqlError(
        '0Z002',
        'GET STACKED DIAGNOSTICS cannot be used outside an exception handler',
      );
    for (const [target, item] of items) {
      const value =
        item === 'row_count'
          ? this.#rowCount
          : item === 'pg_context'
            ? this.#execution.session.calls.context
            : (toSqlError(this.#caught)[errorItems[item]!] ?? '');
      yield* this.#frame.assign(target, {
        value,
        type: item === 'row_count' ? types.int8 : types.text,
      });
    }
  }

  /** Sets the parameters of a bound cursor. */
  *#sourceOf({ slot, source, args }: Open): Task<Source> {
    const { cursor } = this.#frame.variables[slot]!;
    for (const [i, sql] of args.entries())
      yield* this.#frame.compute({ slot: cursor!.parameters[i]! }, sql);
    return source ?? { sql: cursor!.query };
  }

  *#open(open: Open): Task<void> {
    const { portals, calls } = this.#execution.session;
    const source = yield* this.#sourceOf(open);
    const rows = yield* this.#rows(source);
    portals.add(
      this.#cursorName(open.slot, () => calls.nextCursorName()),
      new CodeCursor(source.sql.parsed, rows, open.isForwardOnly),
    );
  }

  #cursorName(slot: number, makeName?: () => string): string {
    const { values, variables, types: all } = this.#frame;
    const { name, isConstant } = variables[slot]!;
    if (all[slot]!.type !== types.refcursor)
      throw sqlError('42804', `variable "${name}" must be of type cursor or refcursor`);
    if (values[slot]) return values[slot] as string;
    if (makeName === undefined) throw sqlError('22004', `cursor variable "${name}" is null`);
    if (isConstant === true) throw sqlError('22005', `variable "${name}" is declared CONSTANT`);
    return (values[slot] = makeName());
  }

  #cursor(slot: number): Portal {
    const portal = this.#execution.session.portals.named(this.#cursorName(slot), 'cursor');
    if (portal instanceof CodeCursor || !portal.isLive) return portal;
    throw sqlError('55000', `portal "${this.#cursorName(slot)}" cannot be run`);
  }

  #close(slot: number): void {
    this.#cursor(slot);
    this.#execution.session.portals.close(this.#cursorName(slot));
  }

  *#fetch({ slot, direction, count: given, targets }: Fetch): Task<void> {
    const portal = this.#cursor(slot);
    const wanted =
      typeof given === 'number'
        ? given
        : yield* this.#required<number>(given, int4, 'cursor position');
    if (!(portal instanceof CodeCursor) && (direction !== 'forward' || wanted !== 1))
      throw forwardOnly();
    const { row, count } =
      portal instanceof CodeCursor
        ? portal.move(direction, wanted)
        : {
            count: Number(portal.hasBufferedRows),
            row: portal.hasBufferedRows ? portal.take(1)[0] : undefined,
          };
    if (targets !== undefined) yield* this.#frame.assignRow(targets, portal.columns ?? [], row);
    this.#setFound((this.#rowCount = count) > 0);
  }
}

const messageLengthMax = 1024 * 1024;
const clipped = (message: string): string => message.slice(0, messageLengthMax);

/** The attribute of a document fits any type. */
function mustHaveStructure(
  given: readonly Pick<RecordField, 'type'>[],
  wanted: readonly Pick<RecordField, 'type'>[],
  message: string,
): void {
  if (given.length !== wanted.length)
    throw sqlError('42804', message, {
      detail: `Number of returned columns (${given.length}) does not match expected column count (${wanted.length}).`,
    });
  const at = given.findIndex(
    ({ type }, i) => type !== untyped && type.displayName !== wanted[i]!.type.displayName,
  );
  if (at >= 0)
    throw sqlError('42804', message, {
      detail: `Returned type ${given[at]!.type.displayName} does not match expected type ${wanted[at]!.type.displayName} in column ${at + 1}.`,
    });
}
