// A typed call is the plan's form of an SQL operator, function or cast: `PG("routine", operands…)`. The binder has
// chosen the routine by the static types of the operands, so the call itself does no dispatch. Typed calls are also
// stored in the catalog, as the text of row expressions, so the ids of routines must stay valid.

import type { Expression, FunctionCall } from '@themisdb/aql';
import { digitsAttribute, isArray, type Value } from '@themisdb/base';
import {
  routineById,
  sqlError,
  utcContext,
  type CallSteps,
  type ScalarRoutine,
  type SetRoutine,
  type SqlCatalog,
  type SqlContext,
} from '@themisdb/sql';
import type { Evaluate, EvaluationContext } from '../runtime/contract.ts';
import { once, pauseIfDue, settle, type Steps } from '../runtime/steps.ts';
import { dynamicCode, foldedCode, type Code, type Compiler } from './code.ts';
import { sqlForms } from './sql-forms.ts';

/**
 * The function name of a typed call tells the optimizer what the result depends on. All calls except immutable ones
 * have the clock as their first operand, which is the array of the time zone and the start of the transaction.
 */
export const typedCallNames = {
  immutable: 'PG',
  stable: 'PG_STABLE',
  /** Stable, but reads the catalog or the settings, which only the node of the session has. */
  session: 'PG_SESSION',
  volatile: 'PG_VOLATILE',
} as const;

/** The words with which the text of a date or a time refers to the clock. */
export const relativeTime: RegExp = /now|today|tomorrow|yesterday/i;

/** Precedes the id of a routine that is called even if an argument is null. */
export const nonStrictMark = '?';

const names: ReadonlySet<string> = new Set(Object.values(typedCallNames));

export function isTypedCall(node: Expression): boolean {
  return node.type === 'FunctionCall' && names.has(node.name);
}

/** Whether a call is a typed one whose result depends only on its operands. */
export function isPureTypedCall({ name }: FunctionCall): boolean {
  return name === typedCallNames.immutable || name === typedCallNames.stable;
}

/** The id of the routine of a typed call, or undefined for any other expression. */
export function routineOf(node: Expression): string | undefined {
  if (!isTypedCall(node)) return undefined;
  const [id] = (node as FunctionCall).arguments;
  return id?.type === 'String' ? id.value : undefined;
}

export function compileTypedCall(node: FunctionCall, compiler: Compiler): Code {
  const operands = node.arguments.slice(1).map((operand) => compiler.compile(operand));
  const runs = operands.map(({ run }) => run);
  const form = node.name === typedCallNames.immutable ? sqlForms.get(routineOf(node)!) : undefined;
  let run = form?.(runs) ?? invocation<Value>(node, runs);
  const attribute = form === undefined ? attributeWithText(node) : undefined;
  if (attribute?.type === 'Member') run = unlessText(compiler.compile(attribute).run, run);
  return isPureTypedCall(node) ? foldedCode(operands, run) : dynamicCode(run);
}

/** Most attributes that `->>` reads are their own text. */
function unlessText(attribute: Evaluate, convert: Evaluate): Evaluate {
  return (row, context) => {
    const value = attribute(row, context);
    return value === null || typeof value === 'string' ? value : convert(row, context);
  };
}

/** Compiles the call of a set-returning routine. The result is null if the routine is strict and an argument is null. */
export function compileSetCall(
  node: FunctionCall,
  compile: (operand: Expression) => Evaluate,
): (row: Value[], context: EvaluationContext) => Iterable<Value> | null {
  return invocation<Iterable<Value>>(node, node.arguments.slice(1).map(compile));
}

function invocation<Result>(
  node: FunctionCall,
  all: readonly Evaluate[],
): (row: Value[], context: EvaluationContext) => Result | null {
  const id = routineOf(node) ?? '';
  const isStrict = !id.startsWith(nonStrictMark);
  const routine = mustRoutine(isStrict ? id : id.slice(1)) as (
    values: readonly Value[],
    context: SqlContext,
  ) => Result;
  const clock = node.name === typedCallNames.immutable ? undefined : all[0]!;
  const operands = clock === undefined ? all : all.slice(1);
  const [first, second] = operands;
  const call = (values: readonly Value[], context: EvaluationContext, time: Value): Result => {
    const inner = new CallContext(context, time);
    if (context.replayLog === undefined && context.isOverdue !== true)
      return routine(values, inner);
    return afterPause(routine.bind(undefined, values, inner), context);
  };
  if (clock === undefined && isStrict && operands.length === 1)
    return (row, context) => {
      const a = first!(row, context);
      return a === null ? null : call([a], context, null);
    };
  if (clock === undefined && isStrict && operands.length === 2)
    return (row, context) => {
      const a = first!(row, context);
      const b = second!(row, context);
      return a === null || b === null ? null : call([a, b], context, null);
    };
  return (row, context) => {
    const values = operands.map((operand) => operand(row, context));
    if (isStrict && values.includes(null)) return null;
    return call(values, context, clock?.(row, context) ?? null);
  };
}

/** Yields before a call, so that the long calls of one expression do not add up. A replay does not repeat the call. */
function afterPause<Result>(call: () => Result, context: EvaluationContext): Result {
  settle(pauseIfDue(context), context);
  return once(context, call);
}

function* inTimeSlices<T>(steps: CallSteps<T>, context: EvaluationContext): Steps<T> {
  for (;;) {
    const next = steps.next();
    if (next.done === true) return next.value;
    if (context.work(0)) yield;
  }
}

/** The id of the routine that returns its operand. As a set-returning routine, it turns a list into rows. */
export const identityId = 'identity';

function mustRoutine(id: string): ScalarRoutine | SetRoutine {
  if (id === identityId) return (args: readonly Value[]) => args[0]!;
  try {
    const routine = routineById(id);
    if (typeof routine === 'function') return routine;
  } catch {
    // Only a hand-written row expression can have an invalid id.
  }
  throw sqlError('42883', `routine ${JSON.stringify(id.slice(0, 80))} does not exist`);
}

/** Presents the context of an execution to a routine. */
class CallContext implements SqlContext {
  readonly #context: EvaluationContext;
  readonly #clock: Value;

  constructor(context: EvaluationContext, clock: Value) {
    this.#context = context;
    this.#clock = clock;
  }
  get timeZone(): string {
    if (!isArray(this.#clock)) return 'UTC';
    return (this.#clock[0] as string | null) ?? this.#context.timeZone ?? 'UTC';
  }
  get nowMs(): number {
    return isArray(this.#clock) ? (this.#clock[1] as number) : this.#context.nowMs;
  }
  get catalog(): SqlCatalog {
    return (this.#context.session ?? utcContext).catalog;
  }
  clockMs(): number {
    return this.#context.session?.clockMs() ?? this.#context.nowMs;
  }
  randomBytes(length: number): Uint8Array {
    return this.#context.randomBytes(length);
  }

  finish<T>(steps: CallSteps<T>): T {
    return settle(inTimeSlices(steps, this.#context), this.#context);
  }

  random(): number {
    return this.#context.random();
  }
  charge(bytes: number): void {
    this.#context.charge(bytes);
  }
  warn(message: string): void {
    this.#context.session?.warn?.(message);
  }
  /** Routines count their worst case, and most calls take a fraction of it. */
  work(units: number): void {
    this.#context.work(Math.ceil(units / 2));
  }
}

/** @throws 42883 unless a typed call names a form or a routine. */
export function mustHaveRoutine(node: Expression): void {
  const id = routineOf(node) ?? '';
  if (!sqlForms.has(id)) mustRoutine(id.startsWith(nonStrictMark) ? id.slice(1) : id);
}

/** The operands of an immutable typed call whose routine's id starts with `id`. Other expressions have none. */
export function operandsOf(node: Expression, id: string): readonly Expression[] {
  const isCall = node.type === 'FunctionCall' && node.name === typedCallNames.immutable;
  return isCall && routineOf(node)?.startsWith(id) === true ? node.arguments.slice(1) : [];
}

/** The attribute of a document whose text an expression of SQL is, as in `doc->>'city'`. */
export function attributeWithText(expression: Expression): Expression | undefined {
  const [object, key] = operandsOf(expression, 'call ["->>(jsonb, text)');
  const [typed, type] = operandsOf(expression, 'typed');
  if (type?.type === 'String' && type.value === 'string') return typed;
  const [property] = object?.type === 'Object' ? object.properties : [];
  return property?.type === 'NamedProperty' && key?.type === 'String' && key.value === property.name
    ? property.value
    : undefined;
}

/** The operand of `->>` that stands for `whole` and decodes only one attribute. `whole` is a chain of `->` on a column. */
export function objectWithOnly(
  value: Extract<Expression, { type: 'Member' }>,
  whole: Expression,
): Expression {
  const { span } = value;
  const names = hasDigits(whole) ? [value.name, digitsAttribute] : [value.name];
  return {
    type: 'Object',
    span,
    properties: names.map((name) => ({
      type: 'NamedProperty',
      span,
      name,
      value: { ...value, name },
      shorthand: false,
    })),
  };
}

/** Whether a jsonb value can come from a column that keeps the digits of its numbers. */
function hasDigits(value: Expression): boolean {
  const [parent] = operandsOf(value, 'call ["->(jsonb, text)');
  if (parent !== undefined) return hasDigits(parent);
  return value.type !== 'Member' && !/^(document|tags)$/.test(routineOf(value) ?? '');
}
