import { emptinessTest } from '../../plan/emptiness-test.ts';
import type { Pipeline, SubqueryNode } from '../../plan/node.ts';
import { variablesOfNode } from '../../plan/variables.ts';
import { hasNoEffects, isRowByRow } from '../joins/join-graph.ts';
import type { Rule } from '../rule.ts';
import { keyOf } from '../../plan/join-keys.ts';

/** `FILTER LENGTH(subquery) > 0` is AQL's EXISTS. It becomes a semi-join, and `== 0` an anti-join. */
export const replaceCountWithJoin: Rule = {
  name: 'replace-count-with-join',
  apply(pipeline) {
    let out = pipeline;
    for (const filter of pipeline) {
      const test = filter.type === 'filter' ? emptinessTest(filter.condition) : undefined;
      if (test === undefined) continue;
      const subquery = out
        .filter((node) => node.type === 'subquery')
        .find(({ variable }) => variable === test.array);
      const body = subquery && matchesOf(subquery);
      if (body === undefined) continue;
      const { id, variable } = subquery!;
      const [from, to] = [out.indexOf(subquery!), out.indexOf(filter)];
      if (
        out.some((node) => node !== filter && variablesOfNode(node).has(variable)) ||
        !out.slice(from, to).every(isRowByRow)
      )
        continue;
      const kind = test.isEmpty ? 'anti' : 'semi';
      out = out.with(to, { type: 'join', id, kind, variable, body }).toSpliced(from, 1);
    }
    return out;
  },
};

/** Removes a final LIMIT that has no bearing on whether there is a row. */
export function withoutLimit(nodes: Pipeline): Pipeline {
  const limit = nodes.at(-1);
  const keepsRow =
    limit?.type === 'limit' &&
    limit.offset === undefined &&
    limit.count.type === 'Number' &&
    limit.count.value >= 1;
  return keepsRow ? nodes.slice(0, -1) : nodes;
}

/** The body without a final LIMIT, if it is a filtered scan, which a join ends at its first match. */
function matchesOf(node: SubqueryNode): Pipeline | undefined {
  const last = node.body.at(-1);
  const [scan, ...filters] = withoutLimit(node.body.slice(0, -1));
  const isPlain =
    scan?.type === 'scan' &&
    filters.every(({ type }) => type === 'filter') &&
    last?.type === 'return' &&
    !last.distinct;
  const isKeyed =
    isPlain &&
    filters.some(
      (each) => each.type === 'filter' && keyOf(each.condition, scan.variable) !== undefined,
    );
  return isKeyed && node.when === undefined && hasNoEffects(node)
    ? [scan, ...filters, last]
    : undefined;
}
