import { encryptionOf, hasServerKeys } from '@themisdb/storage';
import type { Expression } from '../plan/expression.ts';
import { isMovable } from '../expression/movable.ts';
import { compare, conditionsOf, type Condition } from './condition.ts';
import { expressionConditions } from './indexed-expressions.ts';
import type { ScanNode } from '../plan/node.ts';

/**
 * Extracts a filter's conditions for a scan. An index of prefix tokens is unordered, so instead of range bounds it gets
 * the prefix or pattern itself as its lower bound.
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
