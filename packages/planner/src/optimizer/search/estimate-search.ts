import type { IndexInfo } from '@themisdb/catalog';
import { isSmall } from '@themisdb/expression';
import type { Expression } from '../../plan/expression.ts';
import type { RuleContext } from '../rule.ts';

/** Estimates the rows of a search, using the actual terms if they are known at planning time. */
export function estimateSearch(
  index: IndexInfo,
  query: Expression,
  context: RuleContext,
): number | undefined {
  const value = context.parameters.peek(query);
  return value === undefined || !isSmall(value)
    ? undefined
    : context.statistics.estimateSearch(index, value);
}
