import { isMovable } from '@themisdb/expression';
import type { Expression } from '../../plan/expression.ts';
import type { PlanNode } from '../../plan/node.ts';
import { conjuncts, disjuncts } from '../../plan/rewrite.ts';
import { rowVariablesOf } from '../../plan/variables.ts';
import type { Rule } from '../rule.ts';
import { printOf } from '../../plan/show.ts';

const alternativesMax = 50;

/**
 * Derives simpler filters from an OR over several tables. `(j && a1 && b1) || (j && a2 && b2)` gives the join
 * condition `j`, and `a1 || a2` and `b1 || b2`, which each filter one table before the join.
 */
export const factorDisjunctions: Rule = {
  name: 'factor-disjunctions',
  apply(pipeline, context) {
    const out = pipeline.flatMap((node): PlanNode[] => {
      const conditions = node.type === 'filter' ? factored(node.condition) : undefined;
      return (
        conditions?.map((condition) => ({ type: 'filter', id: context.id(), condition })) ?? [node]
      );
    });
    return out.every((node, i) => node === pipeline[i]) ? pipeline : out;
  },
};

function disjunctionOf(alternatives: readonly (readonly Expression[])[]): Expression[] {
  const joined = (operator: '&&' | '||', parts: readonly Expression[]): Expression =>
    parts.reduce((left, right) => ({ type: 'Binary', span: left.span, operator, left, right }));
  // An alternative without conditions is always true.
  if (alternatives.some(({ length }) => length === 0)) return [];
  return [
    joined(
      '||',
      alternatives.map((parts) => joined('&&', parts)),
    ),
  ];
}

function factored(condition: Expression): Expression[] | undefined {
  const alternatives = disjuncts(condition).map(conjuncts);
  if (
    alternatives.length < 2 ||
    alternatives.length > alternativesMax ||
    alternatives.some(({ length }) => length > alternativesMax)
  )
    return undefined;
  const variables = rowVariablesOf(condition);
  if (variables.length < 2 || !isMovable(condition)) return undefined;
  const prints = alternatives.map((parts) => new Set(parts.map((part) => printOf(part))));
  const isCommon = (part: Expression): boolean => prints.every((each) => each.has(printOf(part)));
  const rests = alternatives.map((parts) => parts.filter((part) => !isCommon(part)));
  const common = alternatives[0]!.filter(isCommon);
  const rest = disjunctionOf(rests);
  const implied = variables
    .filter(() => rest.some((each) => rowVariablesOf(each).length > 1))
    .flatMap((name) =>
      disjunctionOf(
        rests.map((parts) => parts.filter((part) => rowVariablesOf(part).join() === name)),
      ),
    );
  return common.length + implied.length === 0 ? undefined : [...common, ...implied, ...rest];
}
