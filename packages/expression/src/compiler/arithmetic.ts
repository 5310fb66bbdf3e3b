import type { Numeric, Value } from '@themisdb/base';
import type { Unary } from '../tree/expression.ts';
import { foldedCode, type Code, type Compiler } from './code.ts';
import type { Evaluate, EvaluationContext } from '../runtime/contract.ts';
import { countedNumeric, truthy } from '../runtime/convert.ts';
import { add, divide, multiply, remainder, subtract } from '../runtime/exact.ts';

export type ArithmeticOperator = '+' | '-' | '*' | '/' | '%';

/** Compiles an arithmetic operator. Operands are cast to numbers, and a non-finite result becomes null. */
export function compileArithmetic(operator: ArithmeticOperator, left: Code, right: Code): Code {
  const divides = operator === '/' || operator === '%';
  const run = divides
    ? division(operator, left.run, right.run)
    : calculation(operator, left.run, right.run);
  return foldedCode([left, right], run);
}

function calculation(operator: '+' | '-' | '*', left: Evaluate, right: Evaluate): Evaluate {
  // One closure per operator keeps each call site monomorphic. Nearly all results are safe integers or fractions, for
  // which the native operation is sufficient.
  switch (operator) {
    case '+':
      return (row, context) => {
        const a = left(row, context);
        const b = right(row, context);
        if (typeof a === 'number' && typeof b === 'number') {
          const sum = a + b;
          if (sum < unsafe && sum > -unsafe) return sum;
        }
        return checked(add(countedNumeric(a, context), countedNumeric(b, context)), '+', context);
      };
    case '-':
      return (row, context) => {
        const a = left(row, context);
        const b = right(row, context);
        if (typeof a === 'number' && typeof b === 'number') {
          const difference = a - b;
          if (difference < unsafe && difference > -unsafe) return difference;
        }
        return checked(
          subtract(countedNumeric(a, context), countedNumeric(b, context)),
          '-',
          context,
        );
      };
    case '*':
      return (row, context) => {
        const a = left(row, context);
        const b = right(row, context);
        if (typeof a === 'number' && typeof b === 'number') {
          const product = a * b;
          if (product < unsafe && product > -unsafe) return product + 0;
        }
        return checked(
          multiply(countedNumeric(a, context), countedNumeric(b, context)),
          '*',
          context,
        );
      };
  }
}

const unsafe = 2 ** 53;

function division(operator: '/' | '%', left: Evaluate, right: Evaluate): Evaluate {
  const operation = operator === '/' ? divide : remainder;
  return (row, context) => {
    const dividend = countedNumeric(left(row, context), context);
    const divisor = countedNumeric(right(row, context), context);
    if (divisor === 0) {
      context.warn('AQL_DIVISION_BY_ZERO', `Division by zero in operator ${operator}.`);
      return null;
    }
    return checked(operation(dividend, divisor), operator, context);
  };
}

function checked(result: Numeric, operator: string, context: EvaluationContext): Value {
  return typeof result === 'bigint' || Number.isFinite(result)
    ? result
    : outOfRange(operator, context);
}

function outOfRange(operator: string, context: EvaluationContext): Value {
  context.warn('AQL_NUMBER_OUT_OF_RANGE', `The result of operator ${operator} is out of range.`);
  return null;
}

/** Compiles the unary operators `!`, `-` and `+`. The last two cast their operand to a number. */
export function compileUnary(node: Unary, compiler: Compiler): Code {
  const operand = compiler.compile(node.operand);
  const run = operand.run;
  switch (node.operator) {
    case '!':
      return foldedCode([operand], (row, context) => !truthy(run(row, context)));
    case '-':
      return foldedCode([operand], (row, context) =>
        subtract(0, countedNumeric(run(row, context), context)),
      );
    case '+':
      return foldedCode([operand], (row, context) => countedNumeric(run(row, context), context));
  }
}
