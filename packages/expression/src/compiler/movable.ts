import type { Expression } from '../tree/expression.ts';
import { findFunction } from '../functions/table.ts';
import { hasPart } from '../tree/map-node.ts';

/** Functions with side effects. The optimizer must not move, repeat or remove their calls. */
const effects: ReadonlySet<string> = new Set([
  'FAIL',
  'ASSERT',
  'WARN',
  'NOOPT',
  'NOEVAL',
  'PASSTHRU',
]);

/**
 * Whether an expression may be moved, repeated or removed. NOW() and DATE_NOW() qualify: they are constant within a query.
 */
export function isMovable(expression: Expression): boolean {
  return !hasPart(expression, isPinned);
}

function isPinned(node: Expression): boolean {
  if (node.type === 'Call') return node.volatility === 'volatile';
  if (node.type !== 'FunctionCall' || /^(DATE_)?NOW$/.test(node.name)) return false;
  return effects.has(node.name) || findFunction(node.name)?.deterministic === false;
}

/** Whether an expression reads the catalog or the settings of an SQL session, which other nodes do not have. */
export function needsSession(expression: Expression): boolean {
  return hasPart(expression, (part) => part.type === 'Call' && part.volatility === 'session');
}
