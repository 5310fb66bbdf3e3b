import { mapOperands, isMovable } from '@themisdb/expression';
import type { Expression } from '../../plan/expression.ts';
import type { PlanSortKey } from '../../plan/node.ts';
import { isStreaming } from '../../plan/relational.ts';
import { resolveVariable } from '../../plan/rewrite.ts';
import { sameExpression } from '../../plan/show.ts';
import { isRowByRow } from '../joins/join-graph.ts';
import type { Rule } from '../rule.ts';

/** Removes a SORT whose input has that order from an earlier one, such as the sort for a window function. */
export const removeRedundantSorts: Rule = {
  name: 'remove-redundant-sorts',
  apply(pipeline) {
    const resolved = (key: Expression): Expression =>
      key.type === 'Reference' ? resolveVariable(key, pipeline) : mapOperands(key, resolved);
    let order: readonly PlanSortKey[] = [];
    const isDelivered = ({ expression, descending }: PlanSortKey, i: number): boolean =>
      order[i]?.descending === descending &&
      isMovable(resolved(expression)) &&
      sameExpression(resolved(order[i].expression), resolved(expression));
    /** The row numbers and ranks that ascend in this order. */
    let numbers: readonly string[] = [];
    const isNumber = ({ expression, descending }: PlanSortKey): boolean => {
      const isNullTest =
        expression.type === 'Binary' &&
        expression.operator === '==' &&
        expression.right.type === 'Null';
      const key = isNullTest ? expression.left : expression;
      return !descending && key.type === 'Reference' && numbers.includes(key.name);
    };
    const out = pipeline.filter((node) => {
      if (node.type === 'sort' && node.keys.every(isNumber)) return false;
      if (node.type === 'sort' || node.type === 'collect') numbers = [];
      if (node.type === 'analytic' && node.partition.length === 0 && isStreaming(node))
        numbers = node.functions.map(({ variable }) => variable);
      if (node.type === 'sort' && node.keys.every(isDelivered)) return false;
      if (node.type === 'sort') order = node.keys;
      else if (!isRowByRow(node) && node.type !== 'analytic' && node.type !== 'limit') order = [];
      return true;
    });
    return out.length === pipeline.length ? pipeline : out;
  },
};
