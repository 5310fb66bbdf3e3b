import { attribute, reference } from '../../plan/build.ts';
import type { PlanNode } from '../../plan/node.ts';
import { shortestPaths, Usage } from '../../plan/usage.ts';
import { variablesOfPipeline } from '../../plan/variables.ts';
import { hasNoEffects } from '../joins/join-graph.ts';
import type { Rule } from '../rule.ts';

const span = { start: 0, end: 0 };

/** Computes a correlated aggregate once for each distinct value of the outer attributes that it reads. */
export const memoizeSubqueries: Rule = {
  name: 'memoize-subqueries',
  apply(pipeline) {
    const out = pipeline.map((node): PlanNode => {
      if (
        node.type !== 'subquery' ||
        node.once ||
        !node.body.some(({ type }) => type === 'collect')
      )
        return node;
      const names = [...variablesOfPipeline(node.body)].filter((name) => !name.startsWith('@'));
      const usages = names.map((name) => Usage.of(name, node.body));
      if (!hasNoEffects(node)) return node;
      const determinedBy = usages.flatMap(({ whole, paths }, i) =>
        (whole ? [[]] : shortestPaths(paths)).map((steps) =>
          attribute(reference(names[i]!, span), steps),
        ),
      );
      return { ...node, determinedBy };
    });
    return out.every((node, i) => node === pipeline[i]) ? pipeline : out;
  },
};
