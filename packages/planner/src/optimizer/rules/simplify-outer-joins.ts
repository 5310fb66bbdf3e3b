import { reference } from '../../plan/build.ts';
import type { Expression } from '../../plan/expression.ts';
import type { JoinNode, Pipeline, ReturnNode } from '../../plan/node.ts';
import { conjuncts, inlined, mapPipeline } from '../../plan/rewrite.ts';
import { sameExpression } from '../../plan/show.ts';
import { variablesOf, variablesOfPipeline } from '../../plan/variables.ts';
import { conditionsOf, someExcludesNull } from '../condition.ts';
import { isUniqueOnFields } from '../cost.ts';
import { hasNoEffects, isRowByRow } from '../joins/join-graph.ts';
import { isNotNullColumn, rejectsNull } from '../paths/implication.ts';
import type { Rule, RuleContext } from '../rule.ts';

/**
 * Turns a left join into an inner join if a later filter rejects the rows without a match, so that it can start from
 * either side. Removes a left join whose columns are unused, if it finds at most one row.
 */
export const simplifyOuterJoins: Rule = {
  name: 'simplify-outer-joins',
  apply(pipeline, context) {
    let out = pipeline;
    for (let i = out.length - 1; i >= 0; i--) {
      const node = out[i]!;
      if (node.type !== 'join' || node.kind !== 'left' || !hasNoEffects(node)) continue;
      const rest = out.slice(i + 1);
      const { value } = node.body.at(-1) as ReturnNode;
      if (!variablesOfPipeline(rest).has(node.variable)) {
        if (findsAtMostOne(node, context)) out = out.toSpliced(i, 1);
      } else if (
        value.type === 'Array' &&
        requiredOf(rest).some((each) =>
          rejectsNull(each, reference(node.variable, each.span), context.parameters),
        )
      ) {
        const merged = mapPipeline(rest, (each) =>
          variablesOf(each).has(node.variable) ? inlined(each, node.variable, value) : each,
        );
        out = [...out.slice(0, i), ...node.body.slice(0, -1), ...merged];
        // The body may have left joins of its own.
        i += node.body.length - 1;
      }
    }
    return out;
  },
};

/** The conditions that a row must satisfy to have any effect on the result. */
function requiredOf(nodes: Pipeline): Expression[] {
  const end = nodes.findIndex((node) => !isRowByRow(node) || !hasNoEffects(node));
  return nodes.slice(0, end < 0 ? undefined : end).flatMap((node) => {
    if (node.type === 'join' && node.kind === 'semi') return requiredOf(node.body);
    return node.type === 'filter' ? [node.condition] : [];
  });
}

function findsAtMostOne({ body }: JoinNode, { parameters }: RuleContext): boolean {
  const [scan, ...others] = body.slice(0, -1).filter(({ type }) => type !== 'filter');
  if (scan?.type !== 'scan' || scan.access.type !== 'full' || others.length > 0) return false;
  const conditions = requiredOf(body)
    .flatMap(conjuncts)
    .flatMap((each) => conditionsOf(each, scan.variable));
  const bound = conditions.filter(
    ({ kind, subject }) =>
      kind === 'equal' &&
      (isNotNullColumn(subject, scan) ||
        someExcludesNull(
          conditions.filter((each) => sameExpression(each.subject, subject)),
          parameters,
        )),
  );
  return isUniqueOnFields(
    scan.collection,
    bound.map(({ steps }) => (steps.length === 1 ? steps[0] : undefined)),
  );
}
