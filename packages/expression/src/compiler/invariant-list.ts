import { isArray, type Value } from '@themisdb/base';
import { type Expression, hasArguments } from '../tree/expression.ts';
import { dynamicCode, type Code, type Compiler } from './code.ts';
import type { CompileScope, EvaluationContext, Row } from '../runtime/contract.ts';
import { isMovable } from './movable.ts';
import { valueBytes } from '../runtime/value-bytes.ts';

/**
 * Compiles the array operand of a membership test, as in `person.city IN cities[*].name`. The array is usually the same
 * for many rows, in which case it and its hash index are reused.
 */
export function compileInvariantList(node: Expression, compiler: Compiler): Code {
  const isMade = hasArguments(node) || node.type === 'Expansion';
  if (!isMade || !isMovable(node)) return compiler.compile(node);
  const registers = new Set<number>();
  if (compiler.itemRegister !== undefined) registers.add(compiler.itemRegister);
  const code = compiler.withScope(recording(compiler.scope, registers)).compile(node);
  if (code.constant !== undefined) return code;
  return dynamicCode((row, context) => listFor(row, context, code, [...registers]));
}

function listFor(
  row: Row,
  context: EvaluationContext,
  code: Code,
  registers: readonly number[],
): Value {
  const last = context.invariantLists.get(code);
  const isSame = last !== undefined && registers.every((at, i) => row[at] === last.inputs[i]);
  const known = isSame ? last.value : undefined;
  if (known !== undefined && context.replayLog === undefined) return known;
  const value = code.run(row, context);
  // When a paused expression is evaluated again, it must repeat the same steps, so the array has been
  // recomputed. Return the cached copy anyway, because its hash index is already built.
  if (known !== undefined) return known;
  if (isSame && isArray(value)) {
    context.invariantLists.set(code, { inputs: last.inputs, value }, valueBytes(value));
  } else if (!isSame) {
    const inputs = registers.map((at) => row[at]!);
    context.invariantLists.set(code, { inputs, value: undefined }, 0);
  }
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
