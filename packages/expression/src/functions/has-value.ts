import {
  compareValues,
  equalValues,
  isArray,
  isNumber,
  isObject,
  type Value,
  type Steps,
} from '@themisdb/base';
import { themisError } from '@themisdb/protocol';
import type { EvaluationContext } from '../runtime/contract.ts';
import { mustBeComparableAtOnce } from '../runtime/large-value.ts';
import { valueBytes } from '../runtime/value-bytes.ts';
import type { AqlFunction } from './contract.ts';
import { defineSteps } from './define.ts';

type Test = (value: Value, operand: Value) => boolean;

/** Builds the test for `<`, `<=`, `>` or `>=`. It is false for values of different types. */
function ordered(accepts: (order: number) => boolean): Test {
  return (value, operand) =>
    (isNumber(value)
      ? isNumber(operand)
      : typeof value !== 'object' && typeof value === typeof operand) &&
    accepts(compareValues(value, operand));
}

const tests: ReadonlyMap<Value, Test> = new Map<Value, Test>([
  ['==', (value, operand) => equalValues(value, operand)],
  ['!=', (value, operand) => !isArray(value) && !equalValues(value, operand)],
  ['IN', (value, operand) => isArray(operand) && operand.some((each) => equalValues(value, each))],
  ['<', ordered((order) => order < 0)],
  ['<=', ordered((order) => order <= 0)],
  ['>', ordered((order) => order > 0)],
  ['>=', ordered((order) => order >= 0)],
]);

function* hasValue(
  [value, operator, operand, path = []]: readonly Value[],
  context: EvaluationContext,
): Steps<boolean> {
  const test = tests.get(operator!);
  if (test === undefined || !isArray(path) || path.some((step) => typeof step !== 'string')) {
    throw themisError('AQL_INVALID_ARGUMENT', {
      message: `HAS_VALUE() takes one of the operators ${[...tests.keys()].join(' ')} as a string, and an array of attribute names as its path.`,
    });
  }
  const cost = 2 + (valueBytes(mustBeComparableAtOnce(operand!, context)) >> 4);
  const pending: [Value, depth: number][] = [[value!, 0]];
  for (let next = pending.pop(); next !== undefined; next = pending.pop()) {
    const [each, depth] = next;
    const step = path[depth] as string | undefined;
    if (step === undefined && test(each, operand!)) return true;
    if (isArray(each)) for (const element of each) pending.push([element, depth]);
    else if (step !== undefined)
      pending.push([isObject(each) && Object.hasOwn(each, step) ? each[step]! : null, depth + 1]);
    if (context.work(cost)) yield;
  }
  return false;
}

export const hasValueFunction: AqlFunction = defineSteps(
  'HAS_VALUE(value, operator, operand, path?) → bool',
  'Compares values in the same way as the `filter` of the search routes. True if the value, or any of its elements, satisfies the operator: "==", "!=", "IN", "<", "<=", ">" or ">=". Range operators match only values of the same type as the operand. The optional path is an array of attribute names that selects a nested value, also inside arrays of objects.',
  hasValue,
);
