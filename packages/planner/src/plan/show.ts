import { printExpression, type Expression as Syntax } from '@themisdb/aql';
import { mapOperands, isSqlNode, encodeExpression } from '@themisdb/expression';
import type { Expression } from './expression.ts';

/** Prints an expression, without quoting the planner's internal names. */
export function show(node: Expression): string {
  return aqlText(node).replace(/`([@#][\w.]+|[^`]+~\d+)`/g, '$1');
}

/** Prints an expression as AQL. The calls and forms of SQL appear as functions, which AQL does not have. */
export function aqlText(node: Expression): string {
  return printExpression(asSyntax(node));
}

function asSyntax(node: Expression): Syntax {
  if (!isSqlNode(node)) return mapOperands(node, asSyntax) as Syntax;
  if (node.type === 'Form' && (node.name === 'settled' || node.name === 'stored id'))
    return asSyntax(node.arguments[0]!);
  const name = node.type === 'Call' ? node.routine.signature.name : node.name;
  return { type: 'FunctionCall', span: node.span, name, arguments: node.arguments.map(asSyntax) };
}

const prints = new WeakMap<Expression, string>();

/** A text that is equal exactly for equal expressions. */
export function printOf(node: Expression): string {
  let print = prints.get(node);
  if (print === undefined) prints.set(node, (print = encodeExpression(node)));
  return print;
}

export function sameExpression(a: Expression, b: Expression): boolean {
  return a.type === b.type && printOf(a) === printOf(b);
}
