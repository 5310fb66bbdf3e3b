import { routineOf } from '../../expression/typed-call.ts';
import type { Expression, FunctionCall } from '../../plan/expression.ts';
import type { JoinNode, Pipeline, ReturnNode } from '../../plan/node.ts';
import { conjuncts, inlined, mapPipeline } from '../../plan/rewrite.ts';
import { sameExpression } from '../../plan/show.ts';
import { variablesOf, variablesOfPipeline } from '../../plan/variables.ts';
import { conditionsOf, someExcludesNull } from '../condition.ts';
import { isUniqueOnFields } from '../cost.ts';
import { hasNoEffects, isRowByRow } from '../joins/join-graph.ts';
import { isNotNullColumn } from '../paths/implication.ts';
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
        requiredOf(rest).some((each) => rejectsNull(each, node.variable, context))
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

/** Whether a condition is false if `variable` is null. */
function rejectsNull(condition: Expression, variable: string, context: RuleContext): boolean {
  if (condition.type !== 'Binary') return isNullWith(condition, variable);
  const sides = [condition.left, condition.right];
  if (condition.operator === '&&')
    return sides.some((side) => rejectsNull(side, variable, context));
  if (condition.operator === '||')
    return sides.every((side) => rejectsNull(side, variable, context));
  const tests = conditionsOf(condition, variable).filter(({ subject }) =>
    isNullWith(subject, variable),
  );
  return someExcludesNull(tests, context.parameters);
}

/** Whether an expression is null if `variable` is. */
function isNullWith(expression: Expression, variable: string): boolean {
  if (expression.type === 'Reference') return expression.name === variable;
  if (expression.type === 'Index' || expression.type === 'Member')
    return isNullWith(expression.object, variable);
  // The id of a strict routine is a word and an array.
  const isStrict = /^\w+ \[/.test(routineOf(expression) ?? '');
  return (
    isStrict && (expression as FunctionCall).arguments.some((each) => isNullWith(each, variable))
  );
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
