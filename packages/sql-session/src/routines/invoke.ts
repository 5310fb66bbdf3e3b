// Calls a function, procedure or aggregate in any language.
import {
  andFinally,
  awaited,
  perform,
  type Awaitable,
  type Task,
  type Value,
} from '@themisdb/base';
import { isInput, isOutput, isPolymorphic, type RoutineCall } from '@themisdb/planner';
import { describedRecord, types } from '@themisdb/sql';
import type { CollectionInfo, SqlRoutine, StoredSql } from '@themisdb/catalog';
import type { Transaction } from '@themisdb/storage';
import { parseProgram } from '../plpgsql/parser.ts';
import { parseSqlBody, returnsColumn, bodyNames } from '../plpgsql/sql-body.ts';
import type { Program, Sql } from '../plpgsql/syntax.ts';
import type { SqlRow } from '../statement/statement.ts';
import { optionPair } from '../system-catalog/databases.ts';
import type { CodeSession } from './call-stack.ts';
import {
  RoutineExecution,
  opened,
  plain,
  type ExecutionOptions,
  type Rows,
  type Slots,
} from './execution.ts';
import { rowTypeWith } from './frame.ts';
import { Interpreter } from './interpreter.ts';
import { linkStored } from './stored-expressions.ts';
import { Namespace } from '../plpgsql/reader.ts';

const programs = new WeakMap<SqlRoutine, Program>();
const sqlBodies = new WeakMap<SqlRoutine, readonly Sql[]>();
const foundType = plain(types.bool);

export interface Invocation extends Omit<RoutineCall, 'entry'> {
  /** Undefined for DO. */
  readonly entry: CollectionInfo | undefined;
  readonly routine: SqlRoutine;
  readonly args: readonly Value[];
  /** The values of `triggerVariables`. */
  readonly trigger?: Slots;
}

export function invokeRoutine(
  session: CodeSession,
  transaction: Transaction,
  invocation: Invocation,
  options: ExecutionOptions,
): Awaitable<Value> {
  const { routine, args } = invocation;
  if (
    routine.isStrict === true &&
    routine.parameters.some((each, i) => isInput(each) && args[i] === null)
  )
    return null;
  if (routine.volatility === 'volatile') session.unrepeatableCalls++;
  const mayCommit =
    options.mayCommit === true &&
    routine.settings === undefined &&
    routine.isSecurityDefiner !== true;
  const execution = new RoutineExecution(session, transaction, {
    check: options.check,
    tables: options.tables,
    mayCommit,
    isStable: routine.volatility !== 'volatile',
    snapshot: routine.volatility === 'volatile' ? undefined : options.snapshot,
  });
  const work = (): Awaitable<Value> => perform(run(invocation, execution));
  const isDefiner = routine.isSecurityDefiner === true;
  if (!isDefiner && invocation.isInOwnersView !== true) return work();
  return andFinally(
    isDefiner ? () => session.roles.asOwnerOf(invocation.entry!, work) : work,
    session.parameters.hideBrowserValues(),
  );
}

function* run(invocation: Invocation, execution: RoutineExecution): Task<Value> {
  const { entry, routine, parameters, args, result, collation, trigger } = invocation;
  const { calls, engine, roles, parameters: settings } = execution.session;
  const restore = routine.settings && settings.override(routine.settings.map(optionPair));
  if (entry !== undefined) roles.routines.push(entry);
  try {
    for (const value of args) execution.charge(execution.sizeOf(value));
    if (routine.language !== 'plpgsql')
      return yield* calls.enter(
        { place: `SQL ${routine.kind} "${routine.name}"` },
        (routine.aggregate ? runAggregate : runSql)(invocation, execution),
      );
    if (!programs.has(routine)) programs.set(routine, parseProgram(routine, engine.cache.parser));
    const given = {
      values: [...args, false, ...(trigger?.values ?? [])],
      types: [
        ...parameters,
        foundType,
        ...(trigger?.types ?? (isPolymorphic(routine.result) ? [result] : [])),
      ],
      inputCollation: collation,
    };
    const interpreter = new Interpreter(routine, programs.get(routine)!, given, result, execution);
    return yield* calls.enter(interpreter, interpreter.run());
  } finally {
    if (entry !== undefined) roles.routines.splice(roles.routines.lastIndexOf(entry), 1);
    restore?.();
    execution.close();
  }
}

function statementsOf(routine: SqlRoutine, execution: RoutineExecution): readonly Sql[] {
  if (routine.statements !== undefined)
    return linkStored(
      execution,
      routine,
      routine.statements,
      () => bodyNames(routine),
      (text) => text,
    );
  if (!sqlBodies.has(routine))
    sqlBodies.set(routine, parseSqlBody(routine, execution.session.engine.cache.parser));
  return sqlBodies.get(routine)!;
}

function* runSql(
  { routine, parameters, args, result, collation }: Invocation,
  execution: RoutineExecution,
): Task<Value> {
  const statements = statementsOf(routine, execution);
  const isGiven = (_: unknown, i: number): boolean => isInput(routine.parameters[i]!);
  const slots = {
    values: args.filter(isGiven),
    types: parameters.filter(isGiven),
    inputCollation: collation,
  };
  const { returnsSet = false } = routine;
  let last: Rows | undefined;
  for (const sql of statements) {
    yield* awaited(execution.step());
    last = yield* execution.query(
      sql,
      slots,
      sql !== statements.at(-1) || result.type === types.void ? 0 : returnsSet ? Infinity : 1,
    );
  }
  if (result.type === types.void)
    return !returnsSet && last?.columns?.[0]?.type === types.void ? '' : null;
  const isColumn = returnsColumn(routine, last?.columns, result.type);
  const { columns, rows, bytes } = last!;
  const values: Value[] = [];
  const outputs = parameters.filter((_, i) => isOutput(routine.parameters[i]!));
  const hasOutputDomain =
    (outputs.length > 1 || routine.kind === 'procedure') &&
    outputs.some(({ domain }) => domain !== undefined);
  execution.charge(bytes);
  for (const row of rows) {
    yield* awaited(execution.step());
    const datum = isColumn
      ? opened(row[0]!, columns![0]!.type)
      : { value: row, type: rowTypeWith(columns!) };
    const value =
      result.type === types.record && datum.value !== null
        ? describedRecord(datum.type, datum.value)
        : yield* execution.convert(datum, result);
    values.push(
      hasOutputDomain ? yield* inDomains(value as SqlRow | null, outputs, execution) : value,
    );
  }
  return returnsSet ? values : (values[0] ?? null);
}

/** Converts a row to the domains of the output parameters, which its own type lacks. */
function* inDomains(
  row: SqlRow | null,
  outputs: RoutineCall['parameters'],
  execution: RoutineExecution,
): Task<Value> {
  if (row === null) return null;
  const fields: Value[] = [];
  for (const [i, output] of outputs.entries())
    fields.push(yield* execution.convert({ value: row[i]!, type: output.type }, output));
  return fields;
}

function* runAggregate(
  { routine, aggregate, parameters, args: [rows], result, collation }: Invocation,
  execution: RoutineExecution,
): Task<Value> {
  const { step, final, initial } = routine.aggregate!;
  const { state: stateType, inputs } = aggregate!;
  const all = [stateType, ...parameters];
  const callOf = (called: StoredSql, owner: object, count: number): Sql => {
    const numbers = Array.from({ length: count }, (_, i) => `$${i + 1}`);
    const names = (): Namespace =>
      new Namespace(
        '',
        numbers.map(() => ({})),
      );
    return linkStored(
      execution,
      owner,
      [called],
      names,
      (name) => `SELECT ${name}(${numbers.join()})`,
    )[0]!;
  };
  const stepCall = callOf(step, routine, all.length);
  const finalCall = final === undefined ? undefined : callOf(final, routine.aggregate!, 1);
  const slotsWith = (values: Value[]): Slots => ({ values, types: all, inputCollation: collation });
  const isStrict = routine.aggregate!.isStrict === true;
  let state = initial === undefined ? undefined : stateType.type.input(initial, execution.context);
  for (const row of (rows ?? []) as readonly SqlRow[]) {
    yield* awaited(execution.step());
    if (isStrict && row.includes(null)) continue;
    const values = [state ?? null];
    for (const [i, value] of row.entries())
      values.push(yield* execution.convert({ value, type: inputs[i]! }, parameters[i]!));
    state =
      isStrict && state === undefined
        ? values[1]
        : (yield* execution.evaluate(stepCall, slotsWith(values), stateType)).value;
  }
  return finalCall === undefined
    ? (state ?? null)
    : (yield* execution.evaluate(finalCall, slotsWith([state ?? null]), result)).value;
}
