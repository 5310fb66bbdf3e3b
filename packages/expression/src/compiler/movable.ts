import type { Expression } from '@themisdb/aql';
import { findFunction } from '../functions/table.ts';
import { mapOperands } from './map-node.ts';
import { typedCallNames } from './typed-call.ts';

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
  let movable = true;
  const visit = (part: Expression): Expression => {
    if (part.type === 'FunctionCall') {
      const isSteady =
        /^(DATE_)?NOW$/.test(part.name) || findFunction(part.name)?.deterministic !== false;
      movable &&= !effects.has(part.name) && isSteady && part.name !== typedCallNames.volatile;
    }
    return mapOperands(part, visit);
  };
  visit(expression);
  return movable;
}

/** Whether an expression reads the catalog or the settings of an SQL session, which other nodes do not have. */
export function needsSession(expression: Expression): boolean {
  let needs = false;
  const visit = (part: Expression): Expression => {
    needs ||= part.type === 'FunctionCall' && part.name === typedCallNames.session;
    return mapOperands(part, visit);
  };
  visit(expression);
  return needs;
}
