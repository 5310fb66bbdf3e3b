import { arrayTypeOf, sqlError, types, type pg } from '@themisdb/sql';
import type { Expression } from '../plan/expression.ts';
import type { PlanNode } from '../plan/node.ts';
import { variablesOfPipeline } from '../plan/variables.ts';
import { mustBe, resolved } from './coerce.ts';
import { bind, mustNodes, shared, type BoundSelect, type Site } from './context.ts';
import { applyOperator, compareRows, isIn, mapElements, membershipKeys } from './operators.ts';
import { namesOf, nodeAs } from './tree.ts';
import {
  aqlCall,
  arrayOf,
  binary,
  element,
  form,
  heldBy,
  literal,
  not,
  truthOf,
  twoValued,
  typed,
  typedForm,
  variable,
  type Typed,
} from './typed.ts';

export function bindSubselect({ subselect }: pg.SubLink, { context, scope }: Site): BoundSelect {
  const select = context.binders.select(nodeAs(subselect, 'SelectStmt')!, scope, context);
  const outputs = select.outputs.map(({ name, value }) => ({
    name,
    value: resolved(value, context),
  }));
  return { ...select, outputs };
}

function isCorrelated(nodes: readonly PlanNode[]): boolean {
  return [...variablesOfPipeline(nodes)].some((name) => !name.startsWith('@'));
}

/** Runs a subquery before the expression, and returns the array of its results. */
export function emitSubquery(
  nodes: readonly PlanNode[],
  result: Expression,
  site: Site,
  rowsMax?: number,
): Typed {
  const { context, guard } = site;
  const body = [
    ...nodes,
    ...(rowsMax === undefined ? [] : [context.limit(literal(rowsMax))]),
    context.return(result),
  ];
  const once = !isCorrelated(body);
  const name = context.variable();
  const node: PlanNode = {
    type: 'subquery',
    id: context.id(),
    variable: name,
    body,
    when: guard,
    once,
    modifies: false,
  };
  // Before the loops, its result can serve as the bound of an index.
  if (once && guard === undefined && site.clause === 'WHERE') site.nodes!.unshift(node);
  else site.nodes!.push(node);
  return typed(variable(name), types.record, [], { isNullable: false });
}

function exists({ nodes }: BoundSelect, site: Site): Typed {
  const rows = emitSubquery(nodes, literal(true), site, 1);
  return twoValued(
    (wanted) => binary(wanted ? '>' : '==', aqlCall('LENGTH', rows.expression), literal(0)),
    [rows],
  );
}

export function bindSubLink(link: pg.SubLink, site: Site): Typed {
  const { subLinkType, location } = link;
  mustNodes(site, 'subquery', location);
  const select = bindSubselect(link, site);
  if (subLinkType === 'EXISTS_SUBLINK') return exists(select, site);
  if (subLinkType === 'ANY_SUBLINK' || subLinkType === 'ALL_SUBLINK')
    return bindQuantified(link, select, site);
  if (select.outputs.length !== 1)
    throw sqlError('42601', 'subquery must return only one column', { location });
  const { type, typmod, expression } = select.outputs[0]!.value;
  if (subLinkType === 'ARRAY_SUBLINK')
    return { ...emitSubquery(select.nodes, expression, site), type: arrayTypeOf(type), typmod };
  return typedForm('single', type, [emitSubquery(select.nodes, expression, site, 2)], { typmod });
}

/** Returns the columns of a subquery that may return at most one row. They are null if it returns none. */
export function bindRowSubquery(link: pg.SubLink, site: Site): Typed[] {
  mustNodes(site, 'subquery', link.location);
  const { nodes, outputs } = bindSubselect(link, site);
  const rows = emitSubquery(nodes, arrayOf(outputs.map(({ value }) => value.expression)), site, 2);
  const row = form('single', [rows.expression]);
  return outputs.map(({ value }, i) => ({ ...heldBy(element(row, i), value), isNullable: true }));
}

function bindQuantified(link: pg.SubLink, { nodes, outputs }: BoundSelect, site: Site): Typed {
  const { testexpr, operName, subLinkType, location } = link;
  const { context } = site;
  const name = namesOf(operName).at(-1) ?? '=';
  const isAll = subLinkType === 'ALL_SUBLINK';
  const left = (nodeAs(testexpr, 'RowExpr')?.args ?? [testexpr!]).map((node) =>
    shared(bind(node, site), site),
  );
  if (left.length !== outputs.length)
    throw sqlError(
      '42601',
      `subquery has too ${left.length < outputs.length ? 'many' : 'few'} columns`,
      { location },
    );
  if (left.length === 1 && name === (isAll ? '<>' : '=')) {
    const [key, item] = membershipKeys(left[0]!, outputs[0]!.value, context, location);
    const found = isIn(key, emitSubquery(nodes, item.expression, site));
    return isAll ? not(found) : found;
  }
  const rows = emitSubquery(nodes, arrayOf(outputs.map(({ value }) => value.expression)), site);
  const tests = mapElements(rows, (row) => {
    const right = outputs.map(({ value }, i) => heldBy(element(row, i), value));
    const test =
      left.length === 1
        ? applyOperator(name, left[0], right[0]!, context, location)
        : compareRows(name, left, right, { ...site, nodes: undefined }, location);
    return mustBe(types.bool, test, 'a row comparison', context);
  });
  return typedForm(isAll ? 'all' : 'any', types.bool, [tests]);
}

/**
 * Binds the condition of WHERE, ON or HAVING to filters. EXISTS and NOT EXISTS with an equality to the outer row
 * become semi-joins and anti-joins, which look up many rows at once.
 */
export function bindCondition(condition: pg.Node | undefined, site: Site): void {
  if (condition === undefined) return;
  const { context } = site;
  const nodes = site.nodes!;
  const { boolop, args = [] } = nodeAs(condition, 'BoolExpr') ?? {};
  if (boolop === 'AND_EXPR') return args.forEach((each) => bindCondition(each, site));
  const isNegated = boolop === 'NOT_EXPR';
  const link = nodeAs(isNegated ? args[0] : condition, 'SubLink');
  if (link?.subLinkType !== 'EXISTS_SUBLINK') {
    const test = truthOf(mustBe(types.bool, bind(condition, site), site.clause, context));
    return void nodes.push(context.filter(test));
  }
  const select = bindSubselect(link, site);
  if (!select.isRowByRow || !isCorrelated(select.nodes) || !select.nodes.some(hasEquality)) {
    const test = truthOf(exists(select, site), !isNegated);
    return void nodes.push(context.filter(test));
  }
  const body = [...select.nodes, context.return(literal(true))];
  nodes.push({
    type: 'join',
    id: context.id(),
    kind: isNegated ? 'anti' : 'semi',
    variable: context.variable(),
    body,
  });
}

function hasEquality(node: PlanNode): boolean {
  if (node.type !== 'filter') return false;
  let first = node.condition;
  while (first.type === 'Binary' && first.operator === '&&') first = first.left;
  return (
    first.type === 'Binary' &&
    first.operator === '==' &&
    [first.left, first.right].every((value) =>
      isCorrelated([{ type: 'return', id: 0, value, distinct: false }]),
    )
  );
}
