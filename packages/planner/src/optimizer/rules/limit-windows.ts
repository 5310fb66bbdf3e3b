import { isMovable } from '@themisdb/expression';
import type { Pipeline, PlanNode } from '../../plan/node.ts';
import { isStreaming, type AnalyticFunction } from '../../plan/relational.ts';
import { filtersAfter } from '../../plan/rewrite.ts';
import { rowVariablesOf } from '../../plan/variables.ts';
import type { Rule, RuleContext } from '../rule.ts';
import { limitAfter, rowsWanted } from './sort-limit.ts';

/** Row numbers and ranks only grow, so a window without partitions can end once `rank <= n` has failed. */
export const limitWindows: Rule = {
  name: 'limit-windows',
  apply(pipeline, context) {
    const out = pipeline.flatMap((node, i) => [
      ...firstPeers(node, pipeline, i, context),
      limited(node, pipeline, i),
    ]);
    return out.every((node, i) => node === pipeline[i]) ? pipeline : out;
  },
};

function limited(node: PlanNode, pipeline: Pipeline, at: number): PlanNode {
  if (node.type !== 'analytic' || node.partition.length > 0 || !isStreaming(node)) return node;
  for (const { condition } of filtersAfter(pipeline, at)) {
    if (condition.type !== 'Binary' || !['<', '<=', '=='].includes(condition.operator)) continue;
    const { left, right } = condition;
    const numbering = node.functions.find(
      ({ variable }) => left.type === 'Reference' && left.name === variable,
    );
    if (numbering === undefined || rowVariablesOf(right).length > 0 || !isMovable(right)) continue;
    return {
      ...node,
      inputs: [...node.inputs, right],
      limit: { name: numbering.name, input: node.inputs.length },
    };
  }
  return node;
}

/** If window functions only look back, a LIMIT after them needs only the first input rows and their peers. */
function firstPeers(
  node: PlanNode,
  pipeline: Pipeline,
  at: number,
  context: RuleContext,
): Pipeline {
  if (node.type !== 'analytic' || isStreaming(node) || node.order.length === 0) return [];
  const looksBack = ({ name, argument, frame }: AnalyticFunction): boolean => {
    const operands = node.inputs[argument]!;
    // A negative offset, which looks ahead, is not a plain number.
    if (name === 'lag')
      return operands.type === 'Array' && (operands.elements[1]?.type ?? 'Number') === 'Number';
    return (
      !['lead', 'ntile', 'percent_rank', 'cume_dist'].includes(name) && frame.end.kind === 'current'
    );
  };
  const limit = limitAfter(pipeline.slice(at + 1));
  if (limit === undefined || !node.functions.every(looksBack)) return [];
  const keys = [...node.partition, ...node.order].map((input) => node.inputs[input]!);
  const inputs = [...keys, rowsWanted(limit)];
  if (!inputs.every(isMovable)) return [];
  const order = keys.map((_, i) => i);
  return [
    {
      type: 'analytic',
      id: context.id(),
      inputs,
      partition: [],
      order,
      functions: [],
      limit: { name: 'rank', input: keys.length },
    },
  ];
}
