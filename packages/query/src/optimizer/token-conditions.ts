import { encryptionOf, hasServerKeys } from '@themisdb/storage';
import type { Expression } from '../plan/expression.ts';
import { isMovable } from '../expression/movable.ts';
import { compare, conditionsOf, type Condition } from './condition.ts';
import { expressionConditions } from './indexed-expressions.ts';
import type { ScanNode } from '../plan/node.ts';

/**
 * Extracts the conditions of a filter that an index scan can use. A prefix search normally becomes a
 * range with two bounds. That does not work on an encrypted attribute, whose index is not in the order
 * of the values. In that case, the prefix or LIKE pattern itself is passed on as the lower bound.
 */
export function scanConditions(filter: Expression, scan: ScanNode): Condition[] {
  const { collection, variable } = scan;
  const conditions = [...conditionsOf(filter, variable), ...expressionConditions(filter, scan)];
  if (!hasServerKeys(collection)) return conditions;
  const isPrefixBound = ({ kind, steps }: Condition): boolean =>
    (kind === 'lower' || kind === 'upper') &&
    encryptionOf(collection, steps[0]!)?.includes('prefix') === true;
  const [text, pattern] = operandsOf(filter);
  const patterns = text && pattern ? compare('lower', true, text, pattern, filter, variable) : [];
  return [...conditions.filter((one) => !isPrefixBound(one)), ...patterns.filter(isPrefixBound)];
}

function operandsOf(filter: Expression): readonly Expression[] {
  if (!isMovable(filter)) return [];
  if (filter.type === 'Binary' && filter.operator === 'LIKE') return [filter.left, filter.right];
  const isCall = filter.type === 'FunctionCall' && filter.name === 'STARTS_WITH';
  return isCall && filter.arguments.length === 2 ? filter.arguments : [];
}
