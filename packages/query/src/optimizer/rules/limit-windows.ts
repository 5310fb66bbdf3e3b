import type { Pipeline, PlanNode } from '../../plan/node.ts';
import { isStreaming } from '../../plan/relational.ts';
import { filtersAfter } from '../../plan/rewrite.ts';
import { rowVariablesOf } from '../../plan/variables.ts';
import { isMovable } from '../../expression/movable.ts';
import type { Rule } from '../rule.ts';

/** Row numbers and ranks only grow, so a window without partitions can end once `rank <= n` has failed. */
export const limitWindows: Rule = {
  name: 'limit-windows',
  apply(pipeline) {
    const out = pipeline.map((node, i) => limited(node, pipeline, i));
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
