import type { PlanNode } from '../../plan/node.ts';
import type { Rule } from '../rule.ts';

/** Calls a STABLE or IMMUTABLE function once for identical arguments. */
export const reuseFunctionResults: Rule = {
  name: 'reuse-function-results',
  apply(pipeline) {
    const out = pipeline.map((node): PlanNode =>
      node.type === 'let' && node.stableCall !== undefined
        ? { ...node, reusesResults: true }
        : node,
    );
    return out.every((node, i) => node === pipeline[i]) ? pipeline : out;
  },
};
