import { printExpression } from '@themisdb/aql';
import { mapOperands, routineOf, typedCallNames } from '@themisdb/expression';
import type { Expression } from './expression.ts';

/** Prints an expression, without quoting the planner's internal names. */
export function show(node: Expression): string {
  return printExpression(withRoutineNames(node)).replace(/`([@#][\w.]+|[^`]+~\d+)`/g, '$1');
}

/** Shortens the id of a routine to its name. */
export function routineName(id: string): string {
  return /^\??call \["(.+?)\(/.exec(id)?.[1] ?? id.replace(/ \[.*/s, '');
}

/** Turns each typed call into a call of its routine. */
function withRoutineNames(node: Expression): Expression {
  const mapped = mapOperands(node, withRoutineNames);
  const id = routineOf(mapped);
  if (id === undefined || mapped.type !== 'FunctionCall') return mapped;
  const operands = mapped.arguments.slice(mapped.name === typedCallNames.immutable ? 1 : 2);
  return { ...mapped, name: routineName(id), arguments: operands };
}

const prints = new WeakMap<Expression, string>();

/** A text that is equal exactly for equal expressions. */
export function printOf(node: Expression): string {
  let print = prints.get(node);
  if (print === undefined) prints.set(node, (print = printExpression(node)));
  return print;
}

export function sameExpression(a: Expression, b: Expression): boolean {
  return a.type === b.type && printOf(a) === printOf(b);
}
