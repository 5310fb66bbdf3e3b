import type { Pipeline } from '../../plan/node.ts';
import { isUncorrelated } from '../../plan/variables.ts';
import type { Rule } from '../rule.ts';
import { keyOf } from './hash-join.ts';
import { filtersAfter } from './use-indexes.ts';

/** Computes an uncorrelated derived table only once if several rows are joined with it, and hashes it by the join keys. */
export const hashDerived: Rule = {
  name: 'hash-derived-tables',
  apply(pipeline, context) {
    let out: Pipeline = pipeline;
    for (let i = 0; i < out.length; i++) {
      const node = out[i]!;
      if (node.type !== 'derived' || node.keys !== undefined || !isUncorrelated(node)) continue;
      const isFirst = out.slice(0, i).every(({ type }) => oneRowAtMost.includes(type));
      if (isFirst && context.repeats <= 1) continue;
      const filters = filtersAfter(out, i);
      const keys = filters.map(({ condition }) => keyOf(condition, node.variable));
      out = [
        ...out.slice(0, i),
        { ...node, keys: keys.filter((key) => key !== undefined) },
        ...filters.filter((_, n) => keys[n] === undefined),
        ...out.slice(i + 1 + filters.length),
      ];
    }
    return out;
  },
};

const oneRowAtMost: readonly string[] = ['let', 'filter', 'subquery', 'count', 'lookup'];
