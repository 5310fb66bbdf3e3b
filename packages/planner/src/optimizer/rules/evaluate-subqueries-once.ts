import { isMovable } from '@themisdb/expression';
import type { Pipeline, PlanNode } from '../../plan/node.ts';
import type { Rule } from '../rule.ts';
import { expressionsOf, nestedOf, variablesOfPipeline } from '../../plan/variables.ts';

/** Evaluates an uncorrelated subquery only once, on first use. */
export const evaluateSubqueriesOnce: Rule = {
  name: 'evaluate-subqueries-once',
  apply(pipeline) {
    let changed = false;
    const out = pipeline.map((node): PlanNode => {
      if (node.type !== 'subquery' || node.once || node.modifies) return node;
      const used = [...variablesOfPipeline(node.body)];
      if (!used.every((name) => name.startsWith('@')) || !isRepeatable(node.body)) return node;
      changed = true;
      return { ...node, once: true };
    });
    return changed ? out : pipeline;
  },
};

/** Whether a pipeline is deterministic, so that its result can be reused. */
function isRepeatable(pipeline: Pipeline): boolean {
  return pipeline.every(
    (node) => expressionsOf(node).every(isMovable) && nestedOf(node).every(isRepeatable),
  );
}
