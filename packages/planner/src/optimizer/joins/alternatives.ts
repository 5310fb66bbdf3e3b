// Rewrites that are better for some data and worse for other data. The pipeline is planned in both forms.

import type { Value } from '@themisdb/base';
import {
  valueToExpression,
  isMovable,
  attributeWithText,
  isCallOf,
  mapOperands,
} from '@themisdb/expression';
import { asAccess } from '../../plan/attribute-access.ts';
import { binary, isNotNull, reference } from '../../plan/build.ts';
import { emptinessTest } from '../../plan/emptiness-test.ts';
import type { Binary, Expression } from '../../plan/expression.ts';
import type {
  CollectNode,
  FilterNode,
  Pipeline,
  PlanNode,
  PlanSortKey,
  ReturnNode,
} from '../../plan/node.ts';
import { disjuncts, inlined, mapPipeline, substitute } from '../../plan/rewrite.ts';
import {
  definitionsOf,
  isUncorrelated,
  rowVariablesOf,
  variablesOf,
  variablesOfNode,
  variablesOfPipeline,
} from '../../plan/variables.ts';
import { attributeWithInteger } from '../implied-conditions.ts';
import type { RuleContext } from '../rule.ts';
import { moveFiltersUp } from '../rules/move-filters-up.ts';
import { acceptsFilters } from '../rules/push-into-derived.ts';
import { withoutLimit } from '../rules/replace-count-with-join.ts';
import { limitAfter, rowsWanted } from '../rules/sort-limit.ts';
import { orderKeysOf } from './goal.ts';
import { hasNoEffects, isRowByRow } from './join-graph.ts';

/** Returns the pipeline with another form of the node at `at`, if there is one. */
type Alternative = (pipeline: Pipeline, at: number, context: RuleContext) => Pipeline | undefined;

/** By the names of their optimizer switches. */
export const alternatives: Readonly<Record<string, Alternative>> = {
  'join-subqueries': joinSubquery,
  'reverse-semi-joins': reverseSemiJoin,
  'replace-exists-with-in': listSubquery,
  'hash-subqueries': hashSubquery,
  'optimize-min-max': readExtremes,
  'push-limit-into-subqueries': pushTopRows,
  'sort-by-attribute': sortByAttribute,
};

function filterOf(condition: Expression, context: RuleContext): FilterNode {
  return { type: 'filter', id: context.id(), condition };
}

function returnOf(value: Expression, context: RuleContext, distinct = false): ReturnNode {
  return { type: 'return', id: context.id(), value, distinct };
}

function topRows(keys: readonly PlanSortKey[], count: Expression, context: RuleContext): Pipeline {
  return [
    { type: 'sort', id: context.id(), keys, top: undefined },
    { type: 'limit', id: context.id(), offset: undefined, count, fullCount: false },
  ];
}

/** Turns `x IN (subquery)` into a semi-join, which looks up each `x` instead of computing the whole subquery. */
function joinSubquery(pipeline: Pipeline, at: number, context: RuleContext): Pipeline | undefined {
  const node = pipeline[at]!;
  if (
    node.type !== 'subquery' ||
    node.when !== undefined ||
    node.isSpooled === true ||
    !hasNoEffects(node)
  )
    return undefined;
  const [user, ...others] = pipeline.filter((each) => variablesOfNode(each).has(node.variable));
  if (user?.type !== 'filter' || user.condition.type !== 'Binary' || others.length > 0)
    return undefined;
  const { operator, left, right } = user.condition;
  if (
    operator !== 'IN' ||
    right.type !== 'Reference' ||
    rowVariablesOf(left).includes(node.variable) ||
    !isMovable(left)
  )
    return undefined;
  const [inner, last] = [node.body.slice(0, -1), node.body.at(-1)];
  if (
    last?.type !== 'return' ||
    !(node.once || pipeline.slice(at, pipeline.indexOf(user)).every(isRowByRow))
  )
    return undefined;
  const item = `#${context.id()}`;
  const matches: Pipeline = inner.every(isRowByRow)
    ? [...inner, filterOf(binary('==', last.value, left), context)]
    : [
        { type: 'derived', id: context.id(), variable: item, bodies: [node.body] },
        filterOf(binary('==', reference(item, left.span), left), context),
      ];
  const body = moveFiltersUp.apply(
    [...matches, returnOf(valueToExpression(true, left.span), context)],
    context,
  );
  const join: PlanNode = {
    type: 'join',
    id: context.id(),
    kind: 'semi',
    variable: node.variable,
    body,
  };
  return pipeline.map((each) => (each === user ? join : each)).toSpliced(at, 1);
}

/** Turns a semi-join into an inner join with the distinct keys of its body, so that it can start from that side. */
function reverseSemiJoin(
  pipeline: Pipeline,
  at: number,
  context: RuleContext,
): Pipeline | undefined {
  const node = pipeline[at]!;
  if (node.type !== 'join' || node.kind !== 'semi' || !hasNoEffects(node)) return undefined;
  const join = joinWithKeys(node.body.slice(0, -1), node.variable, context);
  return join && pipeline.toSpliced(at, 1, ...join);
}

/**
 * Turns an EXISTS that cannot be a semi-join, as under OR, into a left join with the distinct keys of its body. That runs
 * once, instead of once for each row.
 */
function hashSubquery(pipeline: Pipeline, at: number, context: RuleContext): Pipeline | undefined {
  const node = pipeline[at]!;
  if (node.type !== 'subquery' || node.once || node.when !== undefined || !hasNoEffects(node))
    return undefined;
  const { id, variable } = node;
  const matches = withoutLimit(node.body.slice(0, -1));
  const match = `#${context.id()}`;
  const rest = pipeline
    .slice(at + 1)
    .flatMap((later) =>
      variablesOfNode(later).has(variable)
        ? mapPipeline([later], (each) => testingMatch(each, variable, match))
        : [later],
    );
  if (!matches.every(isRowByRow) || variablesOfPipeline(rest).has(variable)) return undefined;
  const keys = reference(`#${context.id()}`, { start: 0, end: 0 });
  const [derived, ...filters] = joinWithKeys(matches, keys.name, context) ?? [];
  if (derived?.type !== 'derived') return undefined;
  // With keys, it is always hashed. Run for each row, it would only be a slower form of the subquery.
  const body = [{ ...derived, keys: [] }, ...filters, returnOf(keys, context)];
  return [
    ...pipeline.slice(0, at),
    { type: 'join', id, kind: 'left', variable: match, body },
    ...rest,
  ];
}

/**
 * Turns `a || EXISTS (… WHERE key == row.x)` into `a || row.x IN (SELECT key …)`. The list is computed before the rows are
 * read, so that a union of indexes can find them.
 */
function listSubquery(pipeline: Pipeline, at: number, context: RuleContext): Pipeline | undefined {
  const node = pipeline[at]!;
  if (node.type !== 'subquery' || node.once || node.when !== undefined) return undefined;
  if (context.mayReplan !== true) return undefined;
  const [user, ...others] = pipeline.filter((each) => variablesOfNode(each).has(node.variable));
  if (user?.type !== 'filter' || others.length > 0) return undefined;
  const sides = disjuncts(user.condition);
  const [test, ...more] = sides.filter((side) => variablesOf(side).has(node.variable));
  const matches = withoutLimit(node.body.slice(0, -1));
  if (sides.length < 2 || more.length > 0 || emptinessTest(test!)?.isEmpty !== false)
    return undefined;
  const split = matches.every(isRowByRow) ? splitAtKeys(matches) : undefined;
  if (split?.keys.length !== 1) return undefined;
  const { inner, outer } = split.keys[0]!;
  const body = [...split.body, returnOf(inner, context, true)];
  const list: PlanNode = { ...node, body, once: true, isJoinable: true };
  const row = asAccess(outer)?.variable;
  const scan = pipeline.findIndex((each) => each.type === 'scan' && each.variable === row);
  const skipped = pipeline.slice(scan, at);
  const inputs = variablesOfNode(list);
  if (scan < 0 || !isUncorrelated(list) || !skipped.every(isRowByRow)) return undefined;
  if (skipped.flatMap(definitionsOf).some((name) => inputs.has(name))) return undefined;
  const found = split.outside.reduce<Expression>(
    (all, { condition }) => binary('&&', condition, all),
    binary('IN', outer, reference(node.variable, outer.span)),
  );
  const condition = sides
    .map((side) => (side === test ? found : side))
    .reduce((all, side) => binary('||', all, side));
  return pipeline
    .map((each) => (each === user ? { ...user, condition } : each))
    .toSpliced(at, 1)
    .toSpliced(scan, 0, list);
}

/** Replaces the tests of whether an array is empty by tests of whether `match` is null. */
function testingMatch(expression: Expression, array: string, match: string): Expression {
  if (!variablesOf(expression).has(array)) return expression;
  const test = emptinessTest(expression);
  if (test?.array !== array)
    return mapOperands(expression, (part) => testingMatch(part, array, match));
  const { span } = expression;
  return binary(test.isEmpty ? '==' : '!=', reference(match, span), valueToExpression(null, span));
}

/**
 * Returns a derived table with the distinct keys of the rows that `matches` can find, followed by the filters that join
 * it. Returns undefined if they depend on the outer row in other ways than by equalities.
 */
function joinWithKeys(
  matches: Pipeline,
  variable: string,
  context: RuleContext,
): Pipeline | undefined {
  const split = splitAtKeys(matches);
  if (split === undefined || split.keys.length === 0) return undefined;
  const elements = split.keys.map(({ inner }) => inner);
  const { span } = elements[0]!;
  const body = [...split.body, returnOf({ type: 'Array', span, elements }, context, true)];
  const derived: PlanNode = { type: 'derived', id: context.id(), variable, bodies: [body] };
  const joining = split.keys.map(({ outer }, i) => {
    const index = valueToExpression(i, span);
    const key: Expression = { type: 'Index', span, object: reference(variable, span), index };
    return filterOf(binary('==', outer, key), context);
  });
  return isUncorrelated(derived) ? [derived, ...split.outside, ...joining] : undefined;
}

/** The body of a correlated subquery, in three parts. */
interface SplitBody {
  /** The nodes that do not concern the outer row, and the filters that concern only that. */
  readonly body: Pipeline;
  readonly outside: readonly FilterNode[];
  /** The equalities between the two. */
  readonly keys: readonly { readonly inner: Expression; readonly outer: Expression }[];
}

/** Returns undefined if a filter concerns both sides and is no equality. */
function splitAtKeys(matches: Pipeline): SplitBody | undefined {
  const own = new Set(matches.flatMap(definitionsOf));
  const isInner = (part: Expression): boolean =>
    rowVariablesOf(part).every((name) => own.has(name));
  const isOuter = (part: Expression): boolean =>
    !rowVariablesOf(part).some((name) => own.has(name));
  const [body, outside, keys]: [PlanNode[], FilterNode[], SplitBody['keys'][number][]] = [
    [],
    [],
    [],
  ];
  for (const each of matches) {
    if (each.type !== 'filter' || isInner(each.condition)) body.push(each);
    else if (isOuter(each.condition)) outside.push(each);
    else {
      const { condition } = each;
      const sides =
        condition.type === 'Binary' && condition.operator === '=='
          ? [condition.left, condition.right]
          : [];
      const [inner, outer] = [sides.find(isInner), sides.find(isOuter)];
      // A constant counts as both.
      if (inner === undefined || outer === undefined || inner === outer) return undefined;
      keys.push({ inner, outer });
    }
  }
  return { body, outside, keys };
}

const extremesMax = 16;

/** The orders whose first rows decide all aggregates of a node, if they are minima and maxima without groups. */
function extremesOf({ groups, aggregates, into, count }: CollectNode): readonly PlanSortKey[] {
  const keys = aggregates.flatMap(({ function: name, argument, extreme }) =>
    name === 'MIN' || name === 'MAX'
      ? { expression: argument, descending: name === 'MAX' }
      : (extreme ?? []),
  );
  const hasOthers =
    groups.length > 0 || (into ?? count) !== undefined || keys.length < aggregates.length;
  return hasOthers || keys.length > extremesMax ? [] : keys;
}

/** Aggregates only the first row in the order of each minimum and maximum, which an index can find at once. */
function readExtremes(pipeline: Pipeline, at: number, context: RuleContext): Pipeline | undefined {
  const node = pipeline[at]!;
  const keys = node.type === 'collect' && hasNoEffects(node) ? extremesOf(node) : [];
  if (keys.length === 0) return undefined;
  const { span } = keys[0]!.expression;
  const firstBy = (key: PlanSortKey): Pipeline => [
    filterOf(isNotNull(key.expression), context),
    ...topRows([key], valueToExpression(1, span), context),
  ];
  if (keys.length === 1) {
    const limited = pipeline.toSpliced(at, 0, ...firstBy(keys[0]!));
    return (
      pushTopRows(limited, at + 1, context) ?? sortByAttribute(limited, at + 1, context) ?? limited
    );
  }
  return asUnion(pipeline, at, keys.map(firstBy), context);
}

/** Replaces the filtered scan that ends at `at` by a union of its copies, each followed by one of `tails`. */
function asUnion(
  pipeline: Pipeline,
  at: number,
  tails: readonly Pipeline[],
  context: RuleContext,
): Pipeline | undefined {
  const start = pipeline.slice(0, at).findLastIndex(({ type }) => type !== 'filter');
  const [scan, ...filters] = pipeline.slice(start, at);
  if (scan?.type !== 'scan' || !filters.every(hasNoEffects)) return undefined;
  const bodies = tails.map((tail): Pipeline => {
    const row = reference(`#${context.id()}`, { start: 0, end: 0 });
    const rest = mapPipeline([...filters, ...tail], (each) => substitute(each, scan.variable, row));
    return [{ ...scan, variable: row.name }, ...rest, returnOf(row, context)].map((each) => ({
      ...each,
      id: context.id(),
    }));
  });
  return pipeline.toSpliced(start, at - start, {
    type: 'derived',
    id: context.id(),
    variable: scan.variable,
    bodies,
  });
}

/** The first rows of a union are among the first rows of its operands, which their indexes can deliver. */
export function pushTopRows(
  pipeline: Pipeline,
  at: number,
  context: RuleContext,
): Pipeline | undefined {
  const sort = pipeline[at]!;
  if (sort.type !== 'sort') return undefined;
  const start = pipeline
    .slice(0, at)
    .findLastIndex(
      (node) => node.type !== 'filter' && !(node.type === 'join' && node.kind === 'left'),
    );
  const [source, limit] = [pipeline[start], limitAfter(pipeline.slice(at + 1))];
  if (source?.type !== 'derived' || limit === undefined || !acceptsFilters(source))
    return undefined;
  const filters = pipeline.slice(start, at).filter((node) => node.type === 'filter');
  const isOwn = (node: PlanNode): boolean =>
    [...variablesOfNode(node)].every((name) => name === source.variable || name.startsWith('@'));
  if (![sort, ...filters].every(isOwn) || ![source, sort, limit, ...filters].every(hasNoEffects))
    return undefined;
  if (source.bodies.some((body) => (body.at(-1) as ReturnNode).distinct)) return undefined;
  const bodies = source.bodies.map((body) => {
    const last = body.at(-1) as ReturnNode;
    const added = [
      ...filters.map(({ condition }) => filterOf(condition, context)),
      ...topRows(sort.keys, rowsWanted(limit), context),
    ];
    return [
      ...body.slice(0, -1),
      ...mapPipeline(added, (each) => inlined(each, source.variable, last.value)),
      last,
    ];
  });
  return pipeline.with(start, { ...source, bodies });
}

/**
 * An index on an attribute has the order of `doc->>'at'` only among strings. The first rows are therefore among the
 * first strings, the first nulls, and the values of other types, which are usually none. The same goes for integers.
 */
function sortByAttribute(
  pipeline: Pipeline,
  at: number,
  context: RuleContext,
): Pipeline | undefined {
  const sort = pipeline[at]!;
  const limit = sort.type === 'sort' ? limitAfter(pipeline.slice(at + 1)) : undefined;
  if (sort.type !== 'sort' || limit === undefined) return undefined;
  const end = pipeline.slice(0, at).findLastIndex(({ type }) => type !== 'let') + 1;
  const lets = pipeline.slice(end, at);
  const [first] = orderKeysOf(sort.keys, lets);
  const text = attributeWithText(first!.expression);
  // A typed column is null for a fraction, whereas a cast fails.
  const attribute =
    text ??
    (isCallOf(first!.expression, 'typed') ? undefined : attributeWithInteger(first!.expression));
  const rest = sort.keys.slice(first!.isNullLargest ? 2 : 1);
  const row = attribute && asAccess(attribute)?.variable;
  const isOwn = rest.every(({ expression }) => rowVariablesOf(expression).join() === row);
  if (row === undefined || !isOwn || ![...lets, sort, limit].every(hasNoEffects)) return undefined;
  const is = (operator: Binary['operator'], value: Value): PlanNode =>
    filterOf(binary(operator, attribute!, valueToExpression(value, attribute!.span)), context);
  const top = topRows(
    [{ expression: attribute!, descending: first!.descending }, ...rest],
    rowsWanted(limit),
    context,
  );
  const [below, from, next] =
    text === undefined ? [is('<=', true), is('>', true), ''] : [is('<', ''), is('>=', ''), []];
  const tails = [
    [is('==', null), ...top],
    [is('>', null), below],
    [from, is('<', next), ...top],
    [is('>=', next)],
  ];
  return asUnion(pipeline, end, tails, context);
}
