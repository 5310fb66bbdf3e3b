import type { Expression } from '../../plan/expression.ts';
import type { Pipeline, SubqueryNode } from '../../plan/node.ts';
import { variablesOfNode } from '../../plan/variables.ts';
import { hasNoEffects, isRowByRow } from '../joins/join-graph.ts';
import type { Rule } from '../rule.ts';
import { keyOf } from '../../plan/join-keys.ts';

const kinds: Readonly<Record<string, 'semi' | 'anti'>> = {
  '> 0': 'semi',
  '!= 0': 'semi',
  '>= 1': 'semi',
  '== 0': 'anti',
};

/** `FILTER LENGTH(subquery) > 0` is AQL's EXISTS. It becomes a semi-join, and `== 0` an anti-join. */
export const replaceCountWithJoin: Rule = {
  name: 'replace-count-with-join',
  apply(pipeline) {
    let out = pipeline;
    for (const filter of pipeline) {
      if (filter.type !== 'filter' || filter.condition.type !== 'Binary') continue;
      const { operator, left, right } = filter.condition;
      const kind = right.type === 'Number' ? kinds[`${operator} ${right.value}`] : undefined;
      const subquery = kind && countedBy(left, out);
      const body = subquery && matchesOf(subquery);
      if (body === undefined) continue;
      const { id, variable } = subquery!;
      const [from, to] = [out.indexOf(subquery!), out.indexOf(filter)];
      if (
        out.some((node) => node !== filter && variablesOfNode(node).has(variable)) ||
        !out.slice(from, to).every(isRowByRow)
      )
        continue;
      out = out.with(to, { type: 'join', id, kind: kind!, variable, body }).toSpliced(from, 1);
    }
    return out;
  },
};

function countedBy(call: Expression, pipeline: Pipeline): SubqueryNode | undefined {
  const [list] =
    call.type === 'FunctionCall' && /^(LENGTH|COUNT)$/.test(call.name) ? call.arguments : [];
  return pipeline
    .filter((node) => node.type === 'subquery')
    .find(({ variable }) => list?.type === 'Reference' && list.name === variable);
}

/** The body without a final LIMIT, if it is a filtered scan, which a join ends at its first match. */
function matchesOf(node: SubqueryNode): Pipeline | undefined {
  const [limit, last] = [node.body.at(-2), node.body.at(-1)];
  const isLimited =
    limit?.type === 'limit' &&
    limit.offset === undefined &&
    limit.count.type === 'Number' &&
    limit.count.value >= 1;
  const [scan, ...filters] = node.body.slice(0, isLimited ? -2 : -1);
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
