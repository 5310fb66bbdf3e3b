import { printExpression } from '@themisdb/aql';
import type { Expression } from './expression.ts';

/** Prints an expression, without quoting the planner's internal names. */
export function show(node: Expression): string {
  return printExpression(node).replace(/`([@#][\w.]+|[^`]+~\d+)`/g, '$1');
}

export function sameExpression(a: Expression, b: Expression): boolean {
  return printExpression(a) === printExpression(b);
}
