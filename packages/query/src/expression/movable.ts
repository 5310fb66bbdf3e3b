import type { Expression } from '@themisdb/aql';
import { findFunction } from '../functions/index.ts';
import { mapOperands } from './map-node.ts';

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
 * Whether an expression may be moved, repeated or removed. DATE_NOW() qualifies, because it is constant within a query.
 */
export function isMovable(expression: Expression): boolean {
  let movable = true;
  const visit = (part: Expression): Expression => {
    if (part.type === 'FunctionCall') {
      const isSteady = part.name === 'DATE_NOW' || findFunction(part.name)?.deterministic !== false;
      movable &&= !effects.has(part.name) && isSteady;
    }
    return mapOperands(part, visit);
  };
  visit(expression);
  return movable;
}
