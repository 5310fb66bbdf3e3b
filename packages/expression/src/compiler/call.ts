import { isArray, type Value } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';
import type { FunctionCall } from '../tree/expression.ts';
import { findFunction } from '../functions/table.ts';
import { unimplementedFunctions, nearestFunction } from '../functions/names.ts';
import type { AqlFunction } from '../functions/contract.ts';
import { dynamicCode, foldedCode, type Code, type Compiler } from './code.ts';
import type { Evaluate, EvaluationContext } from '../runtime/contract.ts';
import { once } from '../runtime/steps.ts';

/** Compiles a function call. Unknown names and wrong argument counts are compile errors. */
export function compileCall(node: FunctionCall, compiler: Compiler): Code {
  const callee = mustFindFunction(node);
  const operands = node.arguments.map((argument) => compiler.compile(argument));
  const run = invocation(
    callee,
    operands.map((operand) => operand.run),
  );
  return callee.deterministic ? foldedCode(operands, run) : dynamicCode(run);
}

/**
 * Resolves the function of a call.
 *
 * @throws AQL_UNKNOWN_FUNCTION, NOT_IMPLEMENTED or AQL_FUNCTION_ARGUMENTS.
 */
export function mustFindFunction(node: FunctionCall): AqlFunction {
  const callee = findFunction(node.name);
  if (callee === undefined) throw noSuchFunction(node);
  const count = node.arguments.length;
  if (count < callee.argumentsMin || count > callee.argumentsMax) {
    throw themisError('AQL_FUNCTION_ARGUMENTS', {
      message: `${node.name}() takes ${argumentRange(callee)}, ${String(count)} given.`,
      details: {
        function: node.name,
        given: count,
        min: callee.argumentsMin,
        ...(callee.argumentsMax === Infinity ? {} : { max: callee.argumentsMax }),
        span: node.span,
      },
    });
  }
  return callee;
}

function argumentRange(callee: AqlFunction): string {
  const { argumentsMin: min, argumentsMax: max } = callee;
  if (max === Infinity) return `at least ${plural(min)}`;
  return min === max ? plural(min) : `${String(min)} to ${plural(max)}`;
}

function plural(count: number): string {
  return count === 1 ? '1 argument' : `${String(count)} arguments`;
}

function noSuchFunction(node: FunctionCall): Error {
  const details = { function: node.name, span: node.span };
  if (unimplementedFunctions.has(node.name)) {
    return themisError('NOT_IMPLEMENTED', {
      message: `The function ${node.name}() is not supported by this version.`,
      details,
    });
  }
  const nearest = nearestFunction(node.name);
  return themisError('AQL_UNKNOWN_FUNCTION', {
    message: `There is no function ${node.name}().${nearest === undefined ? '' : ` Did you mean ${nearest}()?`}`,
    details: nearest === undefined ? details : { ...details, suggestion: nearest },
  });
}

function invocation(callee: AqlFunction, operands: readonly Evaluate[]): Evaluate {
  const [first, second] = operands;
  const call = callee.deterministic
    ? (values: readonly Value[], context: EvaluationContext) => callee.call(values, context)
    : (values: readonly Value[], context: EvaluationContext) =>
        once(context, () => callee.call(values, context));
  if (first === undefined) return (_row, context) => call([], context);
  if (second === undefined) {
    return (row, context) => call([counted(first(row, context), context)], context);
  }
  if (operands.length === 2) {
    return (row, context) =>
      call(
        [counted(first(row, context), context), counted(second(row, context), context)],
        context,
      );
  }
  return (row, context) => {
    const values: Value[] = [];
    for (const operand of operands) values.push(counted(operand(row, context), context));
    return call(values, context);
  };
}

const uncountedLengthMax = 1_000;

/** Accounts for the work on an argument, assuming one pass over it at native speed. */
function counted(value: Value, context: EvaluationContext): Value {
  if (typeof value === 'string') {
    if (value.length > uncountedLengthMax) context.work(value.length >> 5);
  } else if (isArray(value) && value.length > uncountedLengthMax) context.work(value.length >> 3);
  return value;
}
