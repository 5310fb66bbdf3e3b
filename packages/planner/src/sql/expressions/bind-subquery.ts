import { isMovable } from '@themisdb/expression';
import { arrayTypeOf, sqlError, types, type pg } from '@themisdb/sql';
import type { Expression } from '../../plan/expression.ts';
import type { PlanNode } from '../../plan/node.ts';
import { expressionsOf, variablesOfPipeline } from '../../plan/variables.ts';
import { mustBe, resolved, stackedArrays } from './coerce.ts';
import { domainOfArray, mustBeStackable } from './domains.ts';
import { bind, mustNodes, shared, type BoundSelect, type Site } from '../context.ts';
import { applyOperator, compareRows, isIn, mapElements, membershipKeys } from './operators.ts';
import { namesOf, nodeAs } from '../tree.ts';
import {
  aqlCall,
  arrayOf,
  binary,
  constant,
  dependence,
  element,
  form,
  heldBy,
  isNull,
  joined,
  literal,
  not,
  truthOf,
  twoValued,
  typed,
  typedForm,
  variable,
  type Typed,
} from './typed.ts';
import { fromBody, materialized, rowOf } from '../queries/value-lists.ts';
import { attributeAs } from './attributes.ts';
import { startOfCalls } from '../../plan/write-events.ts';

function bindSubselect(
  { subselect, subLinkType }: pg.SubLink,
  { context, scope }: Site,
): BoundSelect {
  const written = nodeAs(subselect, 'SelectStmt')!;
  const { limitCount, limitOption: _, ...unlimited } = written;
  // Some ORMs write a LIMIT into EXISTS, where it has no effect.
  const isNeedless =
    subLinkType === 'EXISTS_SUBLINK' && (nodeAs(limitCount, 'A_Const')?.ival?.ival ?? 0) > 0;
  const select = context.binders.select(isNeedless ? unlimited : written, scope, context);
  const outputs = select.outputs.map(({ name, value }) => ({
    name,
    value: resolved(value, context),
  }));
  return { ...select, outputs };
}

function isCorrelated(nodes: readonly PlanNode[]): boolean {
  return [...variablesOfPipeline(nodes)].some((name) => !name.startsWith('@'));
}

interface SubqueryOptions {
  readonly rowsMax?: number;
  readonly distinct?: boolean;
  /** See `SubqueryNode`. */
  readonly isJoinable?: boolean;
}

/** Runs a subquery before the expression, and returns the array of its results. */
function emitSubquery(
  nodes: readonly PlanNode[],
  result: Expression,
  site: Site,
  { rowsMax, distinct = false, isJoinable }: SubqueryOptions = {},
): Typed {
  const { context, guard } = site;
  const body = [
    ...nodes,
    ...(rowsMax === undefined ? [] : [context.limit(literal(rowsMax))]),
    context.return(result, distinct),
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
    isJoinable,
  };
  // Before the loops, its result can serve as the bound of an index.
  if (once && guard === undefined && site.clause === 'WHERE') site.nodes!.unshift(node);
  else site.nodes!.push(node);
  return typed(variable(name), types.record, [], { isNullable: false });
}

function exists({ nodes }: BoundSelect, site: Site): Typed {
  // As in PostgreSQL, the calls in the select list of a simple query do not run.
  const end = nodes.some(({ type }) => type === 'collect' || type === 'analytic')
    ? nodes.length
    : startOfCalls(nodes);
  const rows = emitSubquery(nodes.slice(0, end), literal(true), site, { rowsMax: 1 });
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
  const { value } = select.outputs[0]!;
  const { type, typmod, expression, collation, declared } =
    subLinkType === 'ARRAY_SUBLINK' ? attributeAs(types.text, value, site.context) : value;
  if (subLinkType === 'ARRAY_SUBLINK' && type.element?.array === type) {
    mustBeStackable(value);
    return stackedArrays({ ...emitSubquery(select.nodes, expression, site), type }, site.context);
  }
  if (subLinkType === 'ARRAY_SUBLINK')
    return {
      ...emitSubquery(select.nodes, expression, site),
      type: arrayTypeOf(type),
      typmod,
      declared: domainOfArray(declared),
    };
  return typedForm('single', type, [emitSubquery(select.nodes, expression, site, { rowsMax: 2 })], {
    typmod,
    collation,
    declared,
  });
}

/** Returns the columns of a subquery that may return at most one row. They are null if it returns none. */
export function bindRowSubquery(link: pg.SubLink, site: Site): Typed[] {
  mustNodes(site, 'subquery', link.location);
  const { nodes, outputs } = bindSubselect(link, site);
  const rows = emitSubquery(nodes, arrayOf(outputs.map(({ value }) => value.expression)), site, {
    rowsMax: 2,
  });
  const row = form('single', [rows.expression]);
  return outputs.map(({ value }, i) => ({ ...heldBy(element(row, i), value), isNullable: true }));
}

/** @param isFilter Whether the rows for which the result is not true are dropped. */
function bindQuantified(
  link: pg.SubLink,
  select: BoundSelect,
  site: Site,
  isFilter = false,
): Typed {
  const { nodes, outputs } = select;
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
  const compare = (operator: string, right: readonly Typed[]): Typed => {
    const test =
      left.length === 1
        ? applyOperator(operator, left[0], right[0]!, context, location)
        : compareRows(operator, left, right, { ...site, nodes: undefined }, location);
    return mustBe(types.bool, test, 'a row comparison', context);
  };
  const quantify = (tests: Typed): Typed => typedForm(isAll ? 'all' : 'any', types.bool, [tests]);
  const isMembership = name === (isAll ? '<>' : '=');
  const value = rowOf(valuesOf(select));
  // A correlated subquery's array would be searched only once, and an array of rows from its start for each outer row.
  const needsNoArray =
    isCorrelated([...nodes, { type: 'return', id: 0, value, distinct: false }]) ||
    (isMembership && left.length > 1);
  if (isFilter && isMembership && needsNoArray) {
    const isMerged =
      select.isRowByRow && valuesOf(select).every((each) => each.dependence < dependence.volatile);
    const rows = isMerged ? select : fromBody([...nodes, context.return(value)], outputs, context);
    emitJoin('semi', [...rows.nodes, context.filter(truthOf(compare('=', valuesOf(rows))))], site);
    return constant(true, types.bool);
  }
  if (context.joinsSubqueries || needsNoArray) {
    const use = materialized(select, context);
    if (use !== undefined && isMembership) {
      const found = joinMembership(left, use, (right) => compare('=', right), site);
      return isAll ? not(found) : found;
    }
    const rows = use?.() ?? select;
    const test = compare(name, valuesOf(rows));
    return quantify(emitSubquery(rows.nodes, test.expression, site, { distinct: true }));
  }
  if (left.length === 1 && isMembership) {
    const [key, item] = membershipKeys(left[0]!, outputs[0]!.value, context, location);
    // The array of versions is read twice, because it also gives the keys of the rows.
    const isJoinable = key.rowKey === undefined;
    const found = isIn(key, emitSubquery(nodes, item.expression, site, { isJoinable }));
    return isAll ? not(found) : found;
  }
  const rows = emitSubquery(nodes, value, site, { isJoinable: true });
  const rightOf = (row: Expression): Typed[] =>
    outputs.map(({ value }, i) => heldBy(element(row, i), value));
  return quantify(mapElements(rows, (row) => compare(name, rightOf(row))));
}

function valuesOf({ outputs }: BoundSelect): Typed[] {
  return outputs.map(({ value }) => value);
}

/**
 * Binds `left IN (subquery)` to an outer hash join with the distinct rows of the subquery. Without a match, the result is
 * null if a comparison with some row is null, which requires a null on one of the sides.
 *
 * @param use Returns a new reference to the subquery.
 * @param equals Compares `left` with a row.
 */
function joinMembership(
  left: readonly Typed[],
  use: () => BoundSelect,
  equals: (right: readonly Typed[]) => Typed,
  site: Site,
): Typed {
  const { context, guard } = site;
  const all = (...parts: readonly Expression[]): Expression =>
    joined('&&', guard === undefined ? parts : [guard, ...parts]);
  const hasNull = (values: readonly Typed[]): Expression =>
    joined(
      '||',
      values.map(({ expression }) => isNull(expression)),
    );
  const isFalse = (test: Expression): Expression => binary('==', test, literal(false));
  const rows = use();
  const pairs = valuesOf(rows).map((value, i) => membershipKeys(left[i]!, value, context));
  const [item, match] = [context.variable(), context.variable()];
  const items = [...rows.nodes, context.return(rowOf(pairs.map(([, each]) => each)), true)];
  const keys = pairs.map(([key], i) => ({
    inner: element(variable(item), i),
    outer: key.expression,
  }));
  const body: PlanNode[] = [
    context.filter(all(isFalse(hasNull(left)))),
    { type: 'derived', id: context.id(), variable: item, bodies: [items], keys },
    context.return(literal(true)),
  ];
  site.nodes!.push({ type: 'join', id: context.id(), kind: 'left', variable: match, body });
  const found = isNull(variable(match), false);

  const isUnknown = (candidates: BoundSelect, when: Expression): Expression => {
    // A single value is compared with a null in all candidates.
    const tests =
      left.length === 1 ? [] : [context.filter(isNull(equals(valuesOf(candidates)).expression))];
    const select = { ...candidates, nodes: [...candidates.nodes, ...tests] };
    return exists(select, { ...site, guard: when }).expression;
  };
  const source = use();
  const nodes = [...source.nodes, context.filter(hasNull(valuesOf(source)))];
  const withNulls = materialized({ ...source, nodes }, context)!();
  const unknown = joined('||', [
    isUnknown(use(), all(hasNull(left))),
    isUnknown(withNulls, all(isFalse(found), isFalse(hasNull(left)))),
  ]);
  const value = form('case', [found, literal(true), unknown, literal(null), literal(false)]);
  return typed(value, types.bool, left, { truth: (wanted) => (wanted ? found : isFalse(value)) });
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
  if (link?.subLinkType === 'ANY_SUBLINK' && !isNegated) {
    const test = truthOf(bindQuantified(link, bindSubselect(link, site), site, true));
    return void nodes.push(context.filter(test));
  }
  if (link?.subLinkType !== 'EXISTS_SUBLINK') {
    const test = truthOf(mustBe(types.bool, bind(condition, site), site.clause, context));
    return void nodes.push(context.filter(test));
  }
  const select = bindSubselect(link, site);
  // A function in FROM that returns one value makes at most one row, so its filters can be those of the outer query.
  const isOneRow = select.nodes.every(
    (node) =>
      (node.type === 'let' || node.type === 'filter') && expressionsOf(node).every(isMovable),
  );
  if (isOneRow && !isNegated && site.clause === 'WHERE' && isCorrelated(select.nodes))
    return void nodes.push(...select.nodes);
  if (!select.isRowByRow || !isCorrelated(select.nodes) || !select.nodes.some(hasEquality)) {
    const test = truthOf(exists(select, site), !isNegated);
    return void nodes.push(context.filter(test));
  }
  emitJoin(isNegated ? 'anti' : 'semi', select.nodes, site);
}

function emitJoin(
  kind: 'semi' | 'anti',
  matches: readonly PlanNode[],
  { context, nodes }: Site,
): void {
  const body = [...matches, context.return(literal(true))];
  nodes!.push({ type: 'join', id: context.id(), kind, variable: context.variable(), body });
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
