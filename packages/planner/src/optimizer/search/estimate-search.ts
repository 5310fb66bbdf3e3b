import type { IndexInfo } from '@themisdb/catalog';
import { isSmall } from '@themisdb/expression';
import type { Expression } from '../../plan/expression.ts';
import type { ScanNode } from '../../plan/node.ts';
import { rowVariablesOf } from '../../plan/variables.ts';
import type { RuleContext } from '../rule.ts';

/** The assumed share of the rows that match, if the words come from an outer row or the statistics are concealed. */
const unknownShare = 0.01;

/** Estimates the rows of a search, using the actual terms if they are known at planning time. */
export function estimateSearch(
  { collection }: ScanNode,
  index: IndexInfo,
  query: Expression,
  context: RuleContext,
): number | undefined {
  if (rowVariablesOf(query).length > 0 || context.statistics.concealed?.has(collection.id) === true)
    return Math.ceil(unknownShare * context.statistics.approximateCount(collection));
  const value = context.parameters.peek(query);
  return value === undefined || !isSmall(value)
    ? undefined
    : context.statistics.estimateSearch(index, value);
}
