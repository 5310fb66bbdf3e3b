import { mapOperands } from '../../expression/map-node.ts';
import { isMovable } from '../../expression/movable.ts';
import type { Expression } from '../../plan/expression.ts';
import type { DerivedNode, FilterNode, Pipeline, PlanNode, ReturnNode } from '../../plan/node.ts';
import { substitute } from '../../plan/rewrite.ts';
import { variablesOf } from '../../plan/variables.ts';
import type { Rule, RuleContext } from '../rule.ts';
import { moveFiltersUp } from './move-filters-up.ts';
import { filtersAfter } from './use-indexes.ts';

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
      const pushed =
        names === undefined ? [] : filtersAfter(out, i).filter((filter) => isOn(filter, names));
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
  if (node.type !== 'derived' || node.recursion !== undefined) return undefined;
  const returnsPlainly = (body: Pipeline): boolean => {
    const last = body.at(-1);
    return last?.type === 'return' && isMovable(last.value);
  };
  return node.bodies.every(returnsPlainly) ? [node.variable] : undefined;
}

function isOn({ condition }: FilterNode, names: readonly string[]): boolean {
  const used = [...variablesOf(condition)].filter((name) => !name.startsWith('@'));
  return used.length > 0 && used.every((name) => names.includes(name)) && isMovable(condition);
}

function withFilters(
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
    return pushIntoDerived.apply(
      moveFiltersUp.apply([...body.slice(0, -1), ...inner, last], context),
      context,
    );
  });
  return { ...node, bodies };
}

/** Replaces a variable by its value, and `variable[n]` by an element if that value is an array constructor. */
function inlined(expression: Expression, variable: string, value: Expression): Expression {
  const isVariable = (part: Expression): boolean =>
    part.type === 'Reference' && part.name === variable;
  const change = (part: Expression): Expression => {
    const isElement = part.type === 'Index' && isVariable(part.object) && value.type === 'Array';
    if (isElement && part.index.type === 'Number')
      return value.elements[Number(part.index.value)] ?? mapOperands(part, change);
    return isVariable(part) ? value : mapOperands(part, change);
  };
  return change(expression);
}
