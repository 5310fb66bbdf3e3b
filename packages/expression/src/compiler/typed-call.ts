// Compiles the calls and forms of SQL.

import {
  type Expression,
  type Form,
  type Call,
  isPure,
  operandsOf,
  isCallOf,
} from '../tree/expression.ts';
import { digitsAttribute, isArray, type Value, objectFrom, type Steps } from '@themisdb/base';
import {
  implementationOf,
  utcContext,
  type SqlCatalog,
  type SqlContext,
  type Routine,
  type OutputFormats,
} from '@themisdb/sql';
import { randomSourceOf, type Evaluate, type EvaluationContext } from '../runtime/contract.ts';
import { once, pauseIfDue, settle, settleCall } from '../runtime/steps.ts';
import { dynamicCode, evaluateAll, foldedCode, type Code, type Compiler } from './code.ts';
import { isLongText, sharedResult, usesOnlyParameters } from './invariant.ts';
import { sqlForms } from './sql-forms.ts';
import { jsonbFieldText, jsonbField } from '../tree/signatures.ts';

/** The words with which the text of a date or a time refers to the clock. */
export const relativeTime: RegExp = /now|today|tomorrow|yesterday/i;

export function compileForm(node: Form, compiler: Compiler): Code {
  const operands = node.arguments.map((operand) => compiler.compile(operand));
  return foldedCode(operands, sqlForms[node.name](operands.map(({ run }) => run)));
}

export function compileTypedCall(node: Call, compiler: Compiler): Code {
  const clock = node.clock && compiler.compile(node.clock);
  const operands = node.arguments.map((operand) => compiler.compile(operand));
  let run = invocation<Value>(
    node.routine,
    clock?.run,
    operands.map((operand) => operand.run),
    node.volatility === 'immutable' && clock === undefined && usesOnlyParameters(node),
  );
  const attribute = attributeWithText(node);
  if (attribute?.type === 'Member') run = unlessText(compiler.compile(attribute).run, run);
  return isPure(node) ? foldedCode(clock ? [clock, ...operands] : operands, run) : dynamicCode(run);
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
  node: Call,
  compile: (operand: Expression) => Evaluate,
): (row: Value[], context: EvaluationContext) => Iterable<Value> | null {
  return invocation<Iterable<Value>>(
    node.routine,
    node.clock && compile(node.clock),
    node.arguments.map(compile),
  );
}

/** @param isInvariant Whether a scalar call has the same result wherever it occurs in a statement. */
function invocation<Result>(
  callee: Routine,
  clock: Evaluate | undefined,
  operands: readonly Evaluate[],
  isInvariant: boolean = false,
): (row: Value[], context: EvaluationContext) => Result | null {
  const { isStrict } = callee;
  const routine = implementationOf(callee) as (
    values: readonly Value[],
    context: SqlContext,
  ) => Result;
  const [first, second] = operands;
  const call = (values: readonly Value[], context: EvaluationContext, time: Value): Result => {
    const inner = new CallContext(context, time);
    if (isInvariant && values.some(isLongText)) {
      const compute = routine.bind(undefined, values, inner) as () => Value;
      return afterPause(() => sharedResult(callee, values, compute, context), context) as Result;
    }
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
    const values = evaluateAll(operands, row, context);
    if (isStrict && values.includes(null)) return null;
    return call(values, context, clock?.(row, context) ?? null);
  };
}

/** Yields before a call, so that the long calls of one expression do not add up. A replay does not repeat the call. */
export function afterPause<Result>(call: () => Result, context: EvaluationContext): Result {
  settle(pauseIfDue(context), context);
  return once(context, call);
}

/**
 * The part of a session that stable calls receive as a value, so that any node can evaluate them. In a row expression, a
 * time zone of null stands for the settings of each writer.
 */
export function clockOf({ timeZone, nowMs, formats }: SqlContext): Value {
  return formats === undefined ? [timeZone, nowMs] : [timeZone, nowMs, objectFrom({ ...formats })];
}

/** A fragment on another node has no session, but the budget of its caller. */
const tokenCatalog: SqlCatalog = { ...utcContext.catalog, hasTokenLimits: true };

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
  get formats(): OutputFormats | undefined {
    if (!isArray(this.#clock)) return undefined;
    return this.#clock[0] === null
      ? this.#context.formats
      : (this.#clock[2] as OutputFormats | undefined);
  }
  get nowMs(): number {
    // The clock of a row expression has no time zone, and its `DATE_NOW()` lacks the microseconds.
    return isArray(this.#clock) && this.#clock[0] !== null
      ? (this.#clock[1] as number)
      : this.#context.nowMs;
  }
  get catalog(): SqlCatalog {
    const { session, hasTokenLimits } = this.#context;
    return session?.catalog ?? (hasTokenLimits === true ? tokenCatalog : utcContext.catalog);
  }
  clockMs(): number {
    return this.#context.session?.clockMs() ?? this.#context.clockMs?.() ?? this.#context.nowMs;
  }
  randomBytes(length: number): Uint8Array {
    return randomSourceOf(this.#context).randomBytes(length);
  }

  finish<T>(steps: Steps<T>): T {
    return settleCall(steps, this.#context);
  }

  random(): number {
    return randomSourceOf(this.#context).random();
  }
  charge(bytes: number): void {
    this.#context.charge(bytes);
  }
  warn(message: string): void {
    this.#context.session?.warn?.(message);
  }
  /** Routines count their worst case, and most calls take a fraction of it. */
  work(units: number): boolean {
    return this.#context.work(Math.ceil(units / 2));
  }
}

/** The attribute of a document whose text an expression of SQL is, as in `doc->>'city'`. */
export function attributeWithText(expression: Expression): Expression | undefined {
  const [object, key] = operandsOf(expression, jsonbFieldText);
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
  const [parent] = operandsOf(value, jsonbField);
  if (parent !== undefined) return hasDigits(parent);
  return value.type !== 'Member' && !isCallOf(value, 'document', 'tags');
}
