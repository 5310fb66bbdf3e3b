import { isMovable } from '@themisdb/expression';
import type { Expression } from './expression.ts';
import { variablesOf } from './variables.ts';

/** Matches `inner == outer`, where one side uses only the scanned variable and the other uses outer variables. */
export function keyOf(
  filter: Expression,
  variable: string,
): { inner: Expression; outer: Expression } | undefined {
  if (filter.type !== 'Binary' || filter.operator !== '==' || !isMovable(filter)) return undefined;
  const { left, right } = filter;
  if (isInner(left, variable) && isOuter(right, variable)) return { inner: left, outer: right };
  if (isInner(right, variable) && isOuter(left, variable)) return { inner: right, outer: left };
  return undefined;
}

function isInner(node: Expression, variable: string): boolean {
  const used = variablesOf(node);
  return used.has(variable) && isLocal(node, variable);
}

function isOuter(node: Expression, variable: string): boolean {
  const used = variablesOf(node);
  return !used.has(variable) && [...used].some((name) => !name.startsWith('@'));
}

/** Whether an expression is independent of outer rows. */
export function isLocal(node: Expression, variable: string): boolean {
  return [...variablesOf(node)].every((name) => name === variable || name.startsWith('@'));
}
