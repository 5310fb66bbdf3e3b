import type { Value } from '@themisdb/base';
import type { Routine } from '@themisdb/sql';
import { type Expression, hasArguments } from '../tree/expression.ts';
import { hasPart } from '../tree/map-node.ts';
import { dynamicCode, type Code, type Compiler } from './code.ts';
import type { CompileScope, EvaluationContext, Row } from '../runtime/contract.ts';
import { isMovable } from './movable.ts';
import { once } from '../runtime/steps.ts';
import { valueBytes } from '../runtime/value-bytes.ts';

/** Whether an expression depends on nothing but constants and the statement's parameters, whose names start with `@`. */
export function usesOnlyParameters(node: Expression): boolean {
  return !hasPart(node, (part) =>
    part.type === 'Reference' ? !part.name.startsWith('@') : part.type === 'ExpansionItem',
  );
}

/**
 * Compiles an expression whose value is usually the same for many rows, and is then reused: a call with parameters, or
 * the array of a membership test, as in `person.city IN cities[*].name`, together with its hash index.
 */
export function compileInvariant(node: Expression, compiler: Compiler): Code {
  const isMade = hasArguments(node) || node.type === 'Expansion';
  if (!isMade || !isMovable(node)) return compiler.compile(node);
  const registers = new Set<number>();
  if (compiler.itemRegister !== undefined) registers.add(compiler.itemRegister);
  const code = compiler.withScope(recording(compiler.scope, registers)).compile(node);
  if (code.constant !== undefined) return code;
  const inputs = [...registers];
  return dynamicCode((row, context) => valueFor(row, context, code, inputs));
}

function valueFor(
  row: Row,
  context: EvaluationContext,
  code: Code,
  registers: readonly number[],
): Value {
  const last = context.invariants.get(code);
  const isSame = last !== undefined && registers.every((at, i) => row[at] === last.inputs[i]);
  const cached = isSame ? last.value : undefined;
  // A replay must take the same path as the attempt before it, although that attempt may have cached the value.
  const known = context.replayLog === undefined ? cached : once(context, () => cached);
  if (known !== undefined) return known;
  const value = code.run(row, context);
  // The cached copy is preferred, because an array's hash index may already be built for it.
  if (cached !== undefined) return cached;
  if (isSame) {
    context.invariants.set(code, { inputs: last.inputs, value }, valueBytes(value));
  } else {
    const inputs = registers.map((at) => row[at]!);
    context.invariants.set(code, { inputs, value: undefined }, 0);
  }
  return value;
}

/** Whether parsing a value can take about as long as a time slice. */
export function isLongText(value: Value): boolean {
  return typeof value === 'string' && value.length > 100_000;
}

/** Enough for the largest shape. Keeping a larger result could exhaust the memory of a query that uses it only once. */
const sharedBytesMax = 16 * 1024 * 1024;

/**
 * Computes a costly call once for all its occurrences in a plan. A condition such as `ST_Covers(ST_GeogFromText($1), place)`
 * becomes a test for null, the query of an index and a filter, and each of them may be evaluated again after a pause.
 */
export function sharedResult(
  routine: Routine,
  inputs: readonly Value[],
  compute: () => Value,
  { invariants }: EvaluationContext,
): Value {
  const last = invariants.get(routine);
  const isSame =
    last?.inputs.length === inputs.length &&
    inputs.every((input, i) => Object.is(input, last.inputs[i]));
  if (isSame) return last.value!;
  const value = compute();
  const bytes = valueBytes(value);
  if (bytes <= sharedBytesMax) invariants.set(routine, { inputs, value }, bytes);
  return value;
}

/** Wraps `scope` to record which registers are read. */
function recording(scope: CompileScope, registers: Set<number>): CompileScope {
  const noted = (register: number | undefined): number | undefined => {
    if (register !== undefined) registers.add(register);
    return register;
  };
  return {
    register: (name) => noted(scope.register(name)),
    projection: (name, steps) => noted(scope.projection(name, steps)),
    hoisted: (node) => noted(scope.hoisted(node)),
    allocate: () => scope.allocate(),
    bind: (name) => scope.bind(name),
  };
}
