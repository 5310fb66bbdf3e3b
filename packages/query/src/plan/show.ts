import { printExpression, type Expression } from '@themisdb/aql';

/** The planner's names as they are, not in the quotes the language would want. */
export function show(node: Expression): string {
  return printExpression(node).replace(/`([@#][\w.]+|[^`]+~\d+)`/g, '$1');
}

export function sameExpression(a: Expression, b: Expression): boolean {
  return printExpression(a) === printExpression(b);
}
