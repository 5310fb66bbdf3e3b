import { add } from '@themisdb/expression';
import type { Expression } from '../../plan/expression.ts';
import type { LimitNode, PlanNode } from '../../plan/node.ts';
import type { Rule } from '../rule.ts';

/** Turns a SORT followed by a LIMIT into a top-k sort. */
export const sortLimit: Rule = {
  name: 'sort-limit',
  apply(pipeline) {
    let changed = false;
    const out = pipeline.map((node, i): PlanNode => {
      if (node.type !== 'sort' || node.top !== undefined) return node;
      const limit = limitAfter(pipeline.slice(i + 1));
      if (limit === undefined) return node;
      changed = true;
      return { ...node, top: rowsWanted(limit) };
    });
    return changed ? out : pipeline;
  },
};

/** Finds a following LIMIT, if the nodes before it preserve the number of rows. */
export function limitAfter(rest: readonly PlanNode[]): LimitNode | undefined {
  for (const node of rest) {
    if (node.type === 'limit') return node.fullCount ? undefined : node;
    const passesAll = node.type === 'let' || node.type === 'lookup' || node.type === 'count';
    if (!passesAll && !(node.type === 'subquery' && !node.modifies)) return undefined;
  }
  return undefined;
}

/** Returns the expression `offset + count`, the number of input rows that a LIMIT needs. */
export function rowsWanted({ offset, count }: LimitNode): Expression {
  if (offset === undefined) return count;
  const { span } = count;
  if (offset.type === 'Number' && count.type === 'Number') {
    return { type: 'Number', span, value: add(offset.value, count.value) };
  }
  return { type: 'Binary', span, operator: '+', left: offset, right: count };
}
