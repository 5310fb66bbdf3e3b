import { isMovable } from '@themisdb/expression';
import type { DerivedNode, FilterNode, Pipeline, PlanNode, ReturnNode } from '../../plan/node.ts';
import { filtersAfter, inlined, substitute } from '../../plan/rewrite.ts';
import { rowVariablesOf, variablesOfPipeline } from '../../plan/variables.ts';
import type { Rule, RuleContext } from '../rule.ts';
import { moveFiltersUp } from './move-filters-up.ts';
import { simplifyOuterJoins } from './simplify-outer-joins.ts';

/**
 * Moves the filters on a derived table into its bodies, such as the operands of a union, and the filters on the keys of
 * groups before the grouping. Indexes can then serve them.
 */
export const pushIntoDerived: Rule = {
  name: 'push-filters-into-subqueries',
  apply(pipeline, context) {
    let out: Pipeline = pipeline;
    for (let i = out.length - 1; i >= 0; i--) {
      const node = out[i]!;
      const names = namesOf(node);
      // The variables of an enclosing query are the same for all groups.
      const outer = node.type === 'collect' ? variablesOfPipeline(out) : undefined;
      const pushed =
        names === undefined
          ? []
          : filtersAfter(out, i).filter((filter) => isOn(filter, names, outer));
      if (pushed.length === 0) continue;
      const rest = out.slice(i + 1).filter((each) => !pushed.includes(each as FilterNode));
      if (node.type === 'derived')
        out = [...out.slice(0, i), withFilters(node, pushed, context), ...rest];
      else if (node.type === 'collect') {
        const moved = pushed.map((filter) => ({
          ...filter,
          condition: node.groups.reduce(
            (condition, { variable, value }) => substitute(condition, variable, value),
            filter.condition,
          ),
        }));
        out = [...moveFiltersUp.apply([...out.slice(0, i), ...moved], context), node, ...rest];
        i += moved.length;
      }
    }
    return out;
  },
};

/** The variables on which a filter may depend to be moved into or before a node. */
function namesOf(node: PlanNode): readonly string[] | undefined {
  if (node.type === 'collect')
    return node.fixedGroups === undefined && node.groups.every(({ value }) => isMovable(value))
      ? node.groups.map(({ variable }) => variable)
      : undefined;
  return node.type === 'derived' && acceptsFilters(node) ? [node.variable] : undefined;
}

export function acceptsFilters(node: DerivedNode): boolean {
  const returnsPlainly = (body: Pipeline): boolean => {
    const last = body.at(-1);
    return last?.type === 'return' && isMovable(last.value);
  };
  return (node.recursion ?? node.keys) === undefined && node.bodies.every(returnsPlainly);
}

function isOn(
  { condition }: FilterNode,
  names: readonly string[],
  outer?: ReadonlySet<string>,
): boolean {
  const used = rowVariablesOf(condition).filter((name) => outer?.has(name) !== true);
  return used.length > 0 && used.every((name) => names.includes(name)) && isMovable(condition);
}

export function withFilters(
  node: DerivedNode,
  filters: readonly FilterNode[],
  context: RuleContext,
): DerivedNode {
  const bodies = node.bodies.map((body) => {
    const last = body.at(-1) as ReturnNode;
    const inner = filters.map(({ condition }): PlanNode => ({
      type: 'filter',
      id: context.id(),
      condition: inlined(condition, node.variable, last.value),
    }));
    return [moveFiltersUp, pushIntoDerived, simplifyOuterJoins].reduce<Pipeline>(
      (nodes, rule) => rule.apply(nodes, context),
      [...body.slice(0, -1), ...inner, last],
    );
  });
  return { ...node, bodies };
}
