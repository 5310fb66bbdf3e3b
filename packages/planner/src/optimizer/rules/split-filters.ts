import type { Expression } from '../../plan/expression.ts';
import type { PlanNode } from '../../plan/node.ts';
import { conjuncts } from '../../plan/rewrite.ts';
import type { Rule } from '../rule.ts';

/** Splits `FILTER a && b` into two filters that later rules can treat separately, and removes constant true filters. */
export const splitFilters: Rule = {
  name: 'split-filters',
  apply(pipeline, context) {
    let changed = false;
    const out = pipeline.flatMap((node): PlanNode[] => {
      if (node.type !== 'filter') return [node];
      const parts = conjuncts(node.condition).filter((part) => !isTrue(part));
      if (parts.length === 1 && parts[0] === node.condition) return [node];
      changed = true;
      return parts.map((condition) => ({ type: 'filter', id: context.id(), condition }));
    });
    return changed ? out : pipeline;
  },
};

function isTrue(condition: Expression): boolean {
  return condition.type === 'Boolean' && condition.value;
}
