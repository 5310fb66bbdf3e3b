import { isNotNull, reference } from '../../plan/build.ts';
import type { Expression } from '../../plan/expression.ts';
import type { LetNode, Pipeline, PlanNode } from '../../plan/node.ts';
import { mapExpressions, substitute } from '../../plan/rewrite.ts';
import { sameExpression } from '../../plan/show.ts';
import { eachNode } from '../../plan/strategy.ts';
import { expressionsOf, rowVariablesOf, variablesOf } from '../../plan/variables.ts';
import { mapNested, type Rule, type RuleContext } from '../rule.ts';

/**
 * Moves a call that draws values from the start of the statement to the condition that tests the rows. As in PostgreSQL,
 * it is still made once for an index, and for a condition without columns.
 */
export const drawForEachRow: Rule = {
  name: 'draw-for-each-row',
  apply(pipeline, context) {
    let out = pipeline;
    // A call moves before those that compute its arguments.
    for (const call of pipeline.filter(drawsValues).reverse()) {
      const lifted = withoutBuildFilters(out, call, context);
      const users = eachNode(lifted).filter((node) => uses(node, call));
      const others = users.filter((node) => !dependsOnRows(node));
      if (others.length < users.length && others.every(isNullTest))
        out = withCalls(lifted, call, others, context);
    }
    return out;
  },
};

function drawsValues(node: PlanNode): node is LetNode {
  return node.type === 'let' && node.drawsValues === true;
}

function uses(node: PlanNode, { variable }: LetNode): boolean {
  return expressionsOf(node).some((each) => variablesOf(each).has(variable));
}

/** Such a LET is a call that takes the value as an argument. */
function dependsOnRows(node: PlanNode): boolean {
  if (node.type === 'filter') return rowVariablesOf(node.condition).length > 0;
  return node.type === 'let' && node.through !== undefined && !node.variable.startsWith('@');
}

/** A comparison of SQL comes with such a test, which has been split off and has moved up. */
function isNullTest(node: PlanNode): boolean {
  if (node.type !== 'filter' || node.condition.type !== 'Binary') return false;
  return sameExpression(node.condition, isNotNull(node.condition.left));
}

/** Turns the conditions of hash tables that use the call into filters. */
function withoutBuildFilters(pipeline: Pipeline, call: LetNode, context: RuleContext): Pipeline {
  const draws = (condition: Expression): boolean => variablesOf(condition).has(call.variable);
  return mapNested(pipeline, (inner) => withoutBuildFilters(inner, call, context)).flatMap(
    (node): PlanNode[] => {
      if (node.type !== 'scan' || node.access.type !== 'hash') return [node];
      const { buildFilters } = node.access;
      return [
        {
          ...node,
          access: { ...node.access, buildFilters: buildFilters.filter((each) => !draws(each)) },
        },
        ...buildFilters
          .filter(draws)
          .map((condition): PlanNode => ({ type: 'filter', id: context.id(), condition })),
      ];
    },
  );
}

function withCalls(
  pipeline: Pipeline,
  call: LetNode,
  nullTests: readonly PlanNode[],
  context: RuleContext,
): Pipeline {
  const out: PlanNode[] = [];
  /** Holds the result for the present row. */
  let variable: string | undefined;
  const withResult = (node: PlanNode): PlanNode =>
    mapExpressions(node, (each) =>
      substitute(each, call.variable, reference(variable!, each.span)),
    );
  for (const node of mapNested(pipeline, (inner) => withCalls(inner, call, nullTests, context))) {
    if (node === call || nullTests.includes(node)) continue;
    if (node.type !== 'filter' && node.type !== 'let') variable = undefined;
    const isUser = uses(node, call);
    if (isUser && variable === undefined) {
      const id = context.id();
      variable = `${call.variable.slice(1)}~${id}`;
      out.push({ ...call, id, variable, drawsValues: false, isCrossable: true });
      for (const test of nullTests) out.push({ ...withResult(test), id: context.id() });
    }
    out.push(isUser ? withResult(node) : node);
  }
  return out;
}
