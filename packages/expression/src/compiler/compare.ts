import { isArray, type Numeric, type Value } from '@themisdb/base';
import type { ComparisonOperator } from '@themisdb/aql';
import { foldedCode, type Code } from './code.ts';
import type { Evaluate, EvaluationContext } from '../runtime/contract.ts';
import { compare, equal, isContainer } from '../runtime/large-value.ts';
import { includesValue, membershipTest } from '../runtime/list-search.ts';

export type OrderOperator = '==' | '!=' | '<' | '<=' | '>' | '>=';

/** Compiles a comparison. Values are ordered first by type and then by value, and are never cast. */
export function compileComparison(operator: OrderOperator, left: Code, right: Code): Code {
  const run =
    typeof right.constant === 'number'
      ? compareWithNumber(operator, left.run, right.constant)
      : isScalar(right.constant) && (operator === '==' || operator === '!=')
        ? equalsScalar(operator, left.run, right.constant)
        : typeof right.constant === 'string' && /^[\0-\ud7ff]{0,256}$/.test(right.constant)
          ? compareWithString(operator, left.run, right.constant)
          : compareGeneric(operator, left.run, right.run);
  return foldedCode([left, right], run);
}

function isScalar(value: Value | undefined): value is null | boolean | Numeric | string {
  return value === null || (value !== undefined && typeof value !== 'object');
}

function equalsScalar(operator: '==' | '!=', left: Evaluate, right: Value): Evaluate {
  return operator === '=='
    ? (row, context) => left(row, context) === right
    : (row, context) => left(row, context) !== right;
}

function compareWithNumber(operator: OrderOperator, left: Evaluate, right: number): Evaluate {
  // Null and booleans sort before all numbers, and other types after them.
  const after = (value: Value): boolean =>
    typeof value === 'string' || isContainer(value) || (typeof value === 'bigint' && value > right);
  switch (operator) {
    case '==':
    case '!=':
      return equalsScalar(operator, left, right);
    case '<':
      return (row, context) => {
        const value = left(row, context);
        return typeof value === 'number' ? value < right : !after(value);
      };
    case '<=':
      return (row, context) => {
        const value = left(row, context);
        return typeof value === 'number' ? value <= right : !after(value);
      };
    case '>':
      return (row, context) => {
        const value = left(row, context);
        return typeof value === 'number' ? value > right : after(value);
      };
    case '>=':
      return (row, context) => {
        const value = left(row, context);
        return typeof value === 'number' ? value >= right : after(value);
      };
  }
}

/** Against a string of code points below the surrogates, JavaScript's order is that of the code points. */
function compareWithString(operator: OrderOperator, left: Evaluate, right: string): Evaluate {
  const [wantsAfter, isEqualAfter] = [
    operator.startsWith('>'),
    operator === '>=' || operator === '<',
  ];
  return (row, context) => {
    const value = left(row, context);
    return (
      (typeof value !== 'string'
        ? isContainer(value)
        : isEqualAfter
          ? value >= right
          : value > right) === wantsAfter
    );
  };
}

function compareGeneric(operator: OrderOperator, left: Evaluate, right: Evaluate): Evaluate {
  switch (operator) {
    case '==':
      return (row, context) => equal(left(row, context), right(row, context), context);
    case '!=':
      return (row, context) => !equal(left(row, context), right(row, context), context);
    case '<':
      return (row, context) => compare(left(row, context), right(row, context), context) < 0;
    case '<=':
      return (row, context) => compare(left(row, context), right(row, context), context) <= 0;
    case '>':
      return (row, context) => compare(left(row, context), right(row, context), context) > 0;
    case '>=':
      return (row, context) => compare(left(row, context), right(row, context), context) >= 0;
  }
}

/** IN and NOT IN. As in ArangoDB, both are false if the right operand is not an array. */
export function compileMembership(negated: boolean, left: Code, right: Code): Code {
  const source = left.run;
  const list = right.run;
  if (isArray(right.constant)) {
    const has = membershipTest(right.constant);
    return foldedCode(
      [left, right],
      (row, context) => has(source(row, context), context) !== negated,
    );
  }
  return foldedCode([left, right], (row, context) => {
    const value = source(row, context);
    const values = list(row, context);
    return isArray(values) && includesValue(values, value, context) !== negated;
  });
}

/** Returns the function that compares two values for an array comparison such as `ALL ==`. */
export function comparisonTest(
  operator: ComparisonOperator,
): (left: Value, right: Value, context: EvaluationContext) => boolean {
  switch (operator) {
    case '==':
      return equal;
    case '!=':
      return (left, right, context) => !equal(left, right, context);
    case '<':
      return (left, right, context) => compare(left, right, context) < 0;
    case '<=':
      return (left, right, context) => compare(left, right, context) <= 0;
    case '>':
      return (left, right, context) => compare(left, right, context) > 0;
    case '>=':
      return (left, right, context) => compare(left, right, context) >= 0;
    case 'IN':
      return (left, right, context) => isArray(right) && includesValue(right, left, context);
    case 'NOT IN':
      return (left, right, context) => isArray(right) && !includesValue(right, left, context);
  }
}
