import type { IndexInfo } from '@themisdb/storage';
import type { Expression } from '../../plan/expression.ts';
import { constantValue, valueToExpression } from '../../expression/index.ts';
import { mapOperands } from '../../expression/map-node.ts';
import type { RuleContext } from '../rule.ts';
import { isSmall } from '../../runtime/large-value.ts';

/** Estimates the rows of a search, using the actual terms if they are known at planning time. */
export function estimateSearch(
  index: IndexInfo,
  query: Expression,
  context: RuleContext,
): number | undefined {
  const known = withParameters(query, context);
  const value = known && constantValue(known, { bind: () => undefined });
  return value === undefined ? undefined : context.statistics.estimateSearch(index, value);
}

function withParameters(node: Expression, context: RuleContext): Expression {
  const change = (part: Expression): Expression => {
    const isParameter = part.type === 'Reference' && part.name.startsWith('@');
    const value = isParameter ? context.param(part.name.slice(1)) : undefined;
    return value === undefined || !isSmall(value)
      ? mapOperands(part, change)
      : valueToExpression(value, part.span);
  };
  return change(node);
}
