import { sqlError, types, type pg } from '@themisdb/sql';
import type { Expression } from '../../plan/expression.ts';
import type { PlanNode, PlanSortKey } from '../../plan/node.ts';
import { isAggregateCall, ownerOfAggregate } from '../expressions/bind-call.ts';
import { expandStar } from '../expressions/bind-expression.ts';
import { bindFrom } from './bind-from.ts';
import { Locking, refuseLocking } from './bind-locking.ts';
import { isUserAggregate } from '../routines/bind-routine.ts';
import { bindCondition } from '../expressions/bind-subquery.ts';
import { Analytic, windowBinder } from './bind-window.ts';
import { bindWith } from './bind-with.ts';
import { mustBe, resolved } from '../expressions/coerce.ts';
import {
  bind,
  isVolatileQuery,
  type BindContext,
  type BoundSelect,
  type Output,
  type Scope,
  type Site,
} from '../context.ts';
import {
  bindAggregate,
  Collector,
  columnFingerprint,
  fingerprint,
  Grouping,
  sortKeysOf,
} from './grouping.ts';
import { groupingSetsOf } from './grouping-sets.ts';
import { ownKey } from '../expressions/operators.ts';
import { noteCondition } from '../partitions.ts';
import { Scope as NameScope, valueOf, type Column, type FoundColumn } from '../scope.ts';
import { SetCalls } from './set-calls.ts';
import { bindSetOperation, bindValues } from './set-operations.ts';
import { columnNameOf, locationOf, namesOf, nodeAs, nodesAs, walk } from '../tree.ts';
import {
  arrayOf,
  binary,
  constant,
  dependence,
  form,
  literal,
  typed,
  variable,
  type Typed,
} from '../expressions/typed.ts';
import { fromBody, rowOf } from './value-lists.ts';
import { GapFilling, isGapFill } from './gap-filling.ts';
import { readsSettings } from '../../plan/settings.ts';
import { namesSettingCall } from '../changed-settings.ts';
import { hasEffect } from '../../plan/write-events.ts';

/** An item of the select list, or a further expression that ORDER BY or DISTINCT ON needs. */
interface Target {
  readonly name: string;
  /** See `fingerprint`. */
  readonly print: () => string;
  readonly node?: pg.Node;
  bind(site: Site): Typed;
}

const targetsMax = 1664;

/** Binds a query. `outer` is the scope of the enclosing query, or an empty one. */
export function bindSelect(select: pg.SelectStmt, outer: Scope, context: BindContext): BoundSelect {
  context.countQuery();
  if (select.intoClause !== undefined)
    throw sqlError('42601', 'SELECT ... INTO is not allowed here');
  const scope: Scope = new NameScope(outer);
  bindWith(select, scope, context);
  const before: PlanNode[] = [];
  const limited = {
    ...select,
    limits: bindLimits(select, { context, scope, nodes: before, clause: 'LIMIT' }),
  };
  const isPlain = select.valuesLists === undefined && select.larg === undefined;
  const result = (isPlain ? bindPlain : bindCompound)(limited, scope, context);
  if (before.length === 0) return result;
  // A limit is evaluated on the row with which its query starts, so its subqueries must run outside that query.
  const outputs = result.outputs.map(({ name, value }) => ({
    name,
    value: resolved(value, context),
  }));
  const body = [...result.nodes, context.return(rowOf(outputs.map(({ value }) => value)))];
  const derived = fromBody(body, outputs, context);
  return { ...derived, nodes: [...before, ...derived.nodes] };
}

/** A query whose LIMIT and OFFSET are bound. */
interface Select extends pg.SelectStmt {
  readonly limits: readonly [count: Expression, offset: Expression | undefined] | undefined;
}

function bindCompound(select: Select, scope: Scope, context: BindContext): BoundSelect {
  refuseLocking(select, select.valuesLists ? 'VALUES' : 'UNION/INTERSECT/EXCEPT');
  const inner = select.valuesLists
    ? bindValues(select.valuesLists, scope, context)
    : bindSetOperation(select, scope, context);
  const columns = inner.outputs.map(({ name, value }): Column => ({ name, get: () => value }));
  scope.names = { tables: [], columns };
  const targets = columns.map((column) => columnTarget({ column, table: undefined, scope }));
  return finish(
    select,
    targets,
    { context, scope, nodes: inner.nodes, clause: 'ORDER BY' },
    inner.isRowByRow,
  );
}

function bindPlain(select: Select, scope: Scope, context: BindContext): BoundSelect {
  noteCondition(select, scope, context);
  const locking = new Locking(select);
  const from = bindFrom(select.fromClause, scope, context, { locking });
  scope.names = from;
  const nodes = [...from.nodes];
  const input: Site = { context, scope, nodes, clause: 'WHERE' };
  bindCondition(select.whereClause, input);
  const targets = targetsOf(select.targetList, input);
  // This resolves the columns of the windows that no call uses.
  if (scope.resolutions !== undefined) fingerprint(select.windowClause, scope);
  const site: Site = {
    ...input,
    clause: 'SELECT',
    allowsAggregates: true,
    window: windowBinder(select),
  };
  if (!isAggregating(select, scope, context)) {
    if (hasWindowCall(select.targetList)) refuseLocking(select, 'window functions');
    const locks = locking.bind(input);
    const inputEnd = nodes.length;
    const result = finish(select, targets, site, true);
    // As in PostgreSQL, the rows that OFFSET skips are locked too.
    const offsetAt = nodes.findLastIndex(
      (node) => node.type === 'limit' && node.offset !== undefined,
    );
    nodes.splice(offsetAt < inputEnd ? nodes.length : offsetAt, 0, ...locks);
    const isRowByRow = result.isRowByRow && !isVolatileQuery(result);
    return { ...result, isRowByRow, lockedRows: locking.deferred };
  }
  refuseLocking(select, select.groupClause ? 'GROUP BY clause' : 'aggregate functions');
  const groupSite = { ...input, clause: 'GROUP BY' };
  const setCalls = new SetCalls(context);
  /** The keys of the items of the select list that GROUP BY names. Equal items are separate keys. */
  const named = new Map<Target, string>();
  const keys = new Map<string, Typed>();
  const prints = new Map<pg.Node, string>();
  const gaps = new GapFilling(select.whereClause, groupSite);
  const printOf = (item: pg.Node): string => {
    if (prints.has(item)) return prints.get(item)!;
    const found = findTarget(item, targets, scope, 'GROUP BY');
    const target = found ?? expressionTarget(item, '', scope);
    if (found !== undefined && !named.has(found))
      named.set(
        found,
        found.print() + ([...named.values()].includes(found.print()) ? named.size : ''),
      );
    const print = named.get(target) ?? target.print();
    if (!keys.has(print))
      keys.set(
        print,
        isGapFill(target.node)
          ? gaps.bucket(target.node.FuncCall, print)
          : target.bind({ ...groupSite, setCall: (call) => setCalls.add(call) }),
      );
    prints.set(item, print);
    return print;
  };
  const sets = groupingSetsOf(select.groupClause).map((set) => new Set(set.map(printOf)));
  nodes.push(...setCalls.finish());
  const distinctSets = (): Set<string>[] => [
    ...new Map(sets.map((set) => [[...set].sort().join(), set])).values(),
  ];
  const grouping = new Grouping(
    groupSite,
    keys,
    select.groupDistinct === true ? distinctSets() : sets,
  );
  scope.grouped = grouping;
  const after: PlanNode[] = [];
  bindCondition(select.havingClause, {
    ...site,
    nodes: after,
    clause: 'HAVING',
    window: undefined,
  });
  const filled = gaps.fill(grouping, [...keys.keys()], sets.length, after);
  const groups = (scope.grouped = filled ?? grouping);
  const listed = targets.map((target) =>
    named.has(target) ? { ...target, bind: () => groups.key(named.get(target)!) } : target,
  );
  const result = finish(select, listed, { ...site, nodes: after, gapFilling: filled?.call }, false);
  return { ...result, nodes: [...nodes, ...groups.nodes(), ...result.nodes] };
}

function isAggregating(
  { groupClause, havingClause, targetList, sortClause, windowClause }: pg.SelectStmt,
  scope: Scope,
  context: BindContext,
): boolean {
  let found = groupClause !== undefined || havingClause !== undefined;
  walk([targetList, sortClause, windowClause], (node) => {
    const test = nodeAs(node, 'SubLink')?.testexpr;
    found ||= test !== undefined && isAggregating({ targetList: [test] }, scope, context);
    found ||=
      'FuncCall' in node &&
      (isAggregateCall(node.FuncCall) ||
        (node.FuncCall.over === undefined && isUserAggregate(node.FuncCall, context.schema))) &&
      ownerOfAggregate(node.FuncCall, scope) === scope;
    return !found && !('SubLink' in node);
  });
  return found;
}

function columnTarget(found: FoundColumn, location?: number): Target {
  const { column } = found;
  return {
    name: column.name,
    print: () => columnFingerprint(column),
    bind: () => valueOf(found, location),
  };
}

function expressionTarget(node: pg.Node, name: string, scope: Scope): Target {
  let print: string | undefined;
  return {
    name,
    node,
    print: () => (print ??= fingerprint(node, scope)),
    bind: (site) => bind(node, site),
  };
}

function targetsOf(list: readonly pg.Node[] | undefined, site: Site): Target[] {
  const { scope } = site;
  const targets = nodesAs(list, 'ResTarget').flatMap(({ name, val }): Target[] => {
    const { fields = [], location } = nodeAs(val, 'ColumnRef') ?? {};
    if (nodeAs(fields.at(-1), 'A_Star') !== undefined)
      return scope.star(namesOf(fields), location).map((found) => columnTarget(found, location));
    const { arg, indirection = [] } = nodeAs(val, 'A_Indirection') ?? {};
    if (nodeAs(indirection.at(-1), 'A_Star') === undefined)
      return [expressionTarget(val!, name ?? columnNameOf(val!) ?? '?column?', scope)];
    // `(row).*` is bound once only to learn the names of the fields.
    const aggregateType = (call: pg.FuncCall): Typed => {
      const { type, declared } = bindAggregate(call, {
        ...site,
        nodes: [],
        clause: 'aggregate arguments',
      });
      return typed(variable(site.context.variable()), type, [], { declared });
    };
    const probe: Site = { ...site, nodes: [], setCall: (call) => call, aggregateType };
    return expandStar(val!, probe)!.map((field) => {
      const steps = indirection.with(-1, { String: { sval: field.name } });
      return expressionTarget(
        { A_Indirection: { arg: arg!, indirection: steps } },
        field.name,
        scope,
      );
    });
  });
  if (targets.length > targetsMax)
    throw sqlError('54011', `target lists can have at most ${targetsMax} entries`);
  return targets;
}

/** Binds the list of RETURNING. */
export function bindTargets(list: readonly pg.Node[] | undefined, site: Site): Output[] {
  const changesSettings = namesSettingCall(list, site.context);
  return targetsOf(list, site).map((target) => ({
    name: target.name,
    value: resolved(target.bind({ ...site, changesSettings }), site.context),
  }));
}

/** Finds the item of the select list that a position or a bare name stands for. In GROUP BY, an input column goes first. */
function findTarget(
  node: pg.Node,
  targets: readonly Target[],
  scope: Scope,
  clause: string,
): Target | undefined {
  const location = locationOf(node);
  if ('A_Const' in node) {
    const { ival } = node.A_Const;
    if (ival === undefined)
      throw sqlError('42601', `non-integer constant in ${clause}`, { location });
    const target = targets[(ival.ival ?? 0) - 1];
    if (target === undefined)
      throw sqlError('42P10', `${clause} position ${ival.ival ?? 0} is not in select list`, {
        location,
      });
    return target;
  }
  const parts = namesOf(nodeAs(node, 'ColumnRef')?.fields);
  if (
    parts.length !== 1 ||
    (clause === 'GROUP BY' && scope.names.columns.some(({ name }) => name === parts[0]))
  )
    return undefined;
  const named = targets.filter(({ name }) => name === parts[0]);
  if (named.some((each) => each !== named[0] && each.print() !== named[0]!.print()))
    throw sqlError('42702', `${clause} "${parts[0]}" is ambiguous`, { location });
  return named[0];
}

/** Binds the select list, DISTINCT, ORDER BY and LIMIT, which work on the rows that `given.nodes` produce. */
function finish(
  select: Select,
  listed: readonly Target[],
  given: Site,
  isRowByRow: boolean,
): BoundSelect {
  const { context, scope } = given;
  const nodes = given.nodes!;
  const targets = [...listed];
  const positionOf = (node: pg.Node, clause: string): number => {
    const own = expressionTarget(node, '', scope);
    const found =
      findTarget(node, listed, scope, clause) ??
      targets.find((each) => each.print() === own.print());
    return found === undefined ? targets.push(own) - 1 : targets.indexOf(found);
  };
  const order = nodesAs(select.sortClause, 'SortBy').map((item) => ({
    item,
    at: positionOf(item.node!, 'ORDER BY'),
  }));
  const isDistinct =
    select.distinctClause !== undefined && Object.keys(select.distinctClause[0]!).length === 0;
  const distinctOn = isDistinct
    ? []
    : (select.distinctClause ?? []).map((node) => positionOf(node, 'DISTINCT ON'));
  if (targets.length > listed.length && isDistinct)
    throw sqlError('42P10', 'for SELECT DISTINCT, ORDER BY expressions must appear in select list');
  const sets = new SetCalls(context);
  const isKey = (at: number): boolean =>
    isDistinct || distinctOn.includes(at) || order.some((each) => each.at === at);
  // The subqueries of the other items run only for the rows that LIMIT keeps.
  const late: PlanNode[] = [];
  // As in PostgreSQL, their calls with effects also follow the sort, and the expansion of sets.
  const calls: PlanNode[] = [];
  const hasWindow = hasWindowCall(select.targetList);
  const changesSettings = namesSettingCall(select.targetList, context);
  let hasSetKey = false;
  let values = targets.map((target, at) => {
    const own: PlanNode[] = [];
    let hasSet = false;
    const value = target.bind({
      ...given,
      changesSettings,
      nodes: hasWindow || isKey(at) ? nodes : own,
      setCall(call) {
        hasSet = true;
        hasSetKey ||= isKey(at);
        return sets.add(call);
      },
    });
    const isOrdered = own.some(hasEffect) || (changesSettings && readsSettings(own));
    (!hasSet && isOrdered ? calls : select.limitCount === undefined ? nodes : late).push(...own);
    return isKey(at) ? resolved(value, context) : value;
  });
  if (targets.length > listed.length && select.larg !== undefined)
    throw sqlError('0A000', 'invalid UNION/INTERSECT/EXCEPT ORDER BY clause', {
      detail: 'Only result column names can be used, not expressions or functions.',
    });
  // As in PostgreSQL, the sets that a sorted DISTINCT ON does not need are expanded for the rows that it keeps.
  const setNodes = sets.finish();
  if (setNodes.length > 0) refuseLocking(select, 'set-returning functions in the target list');
  const expansion = setNodes.length > 0 ? [...late.splice(0), ...setNodes] : [];
  if (hasSetKey || order.length === 0 || distinctOn.length === 0)
    nodes.push(...expansion.splice(0));
  // A key that repeats the order of a window stays as it is, so that its sort is found to be redundant.
  const sizeMax = hasWindow ? Infinity : 3;
  values = values.map((value, at) =>
    isKey(at) && (value.dependence === dependence.volatile || value.size > sizeMax)
      ? context.let(value, nodes)
      : value,
  );
  if (isDistinct) {
    const collector = new Collector(context);
    values = values.map((value) => collector.groupBy(value));
    nodes.push(collector.node());
  }
  const keys = orderKeys(order, distinctOn, values, context);
  if (keys.length > 0) nodes.push({ type: 'sort', id: context.id(), keys, top: undefined });
  if (distinctOn.length > 0) {
    const partition = distinctOn.map((at) => ownKey(values[at]!, 'equality', context).expression);
    const analytic = new Analytic(partition, [], context, true);
    nodes.push(
      ...analytic.nodes,
      context.filter(binary('==', analytic.add('row_number', arrayOf([]), context), literal(1))),
    );
  }
  nodes.push(...expansion);
  if (select.limitOffset !== undefined) nodes.push(...calls.splice(0));
  addLimit(select, keys, given);
  nodes.push(...late, ...calls);
  const outputs = listed.map(({ name }, i) => ({ name, value: values[i]! }));
  return {
    nodes,
    outputs,
    isRowByRow:
      isRowByRow &&
      nodes.every(({ type }) => !['sort', 'limit', 'collect', 'analytic'].includes(type)),
  };
}

function hasWindowCall(tree: unknown): boolean {
  let found = false;
  walk(tree, (node) => !(found ||= 'FuncCall' in node && node.FuncCall.over !== undefined));
  return found;
}

function orderKeys(
  order: readonly { item: pg.SortBy; at: number }[],
  distinctOn: readonly number[],
  values: readonly Typed[],
  context: BindContext,
): PlanSortKey[] {
  const firstOther = order.findIndex(({ at }) => !distinctOn.includes(at));
  const leading = firstOther < 0 ? order : order.slice(0, firstOther);
  const missing = distinctOn.filter((position) => !leading.some(({ at }) => at === position));
  if (missing.length > 0 && firstOther >= 0)
    throw sqlError(
      '42P10',
      'SELECT DISTINCT ON expressions must match initial ORDER BY expressions',
    );
  return [...order, ...missing.map((at) => ({ item: {}, at }))].flatMap(({ item, at }) =>
    sortKeysOf(values[at]!, item, context),
  );
}

function bindLimits(
  { limitCount, limitOffset, limitOption }: pg.SelectStmt,
  site: Site,
): Select['limits'] {
  if (limitOption === 'LIMIT_OPTION_WITH_TIES' && nodeAs(limitCount, 'A_Const')?.isnull === true)
    throw sqlError('2201W', 'row count cannot be null in FETCH FIRST ... WITH TIES clause');
  if ((limitCount ?? limitOffset) === undefined) return undefined;
  const bound = (node: pg.Node | undefined, clause: 'LIMIT' | 'OFFSET'): Expression => {
    const given = node === undefined ? constant(null, types.int8) : bind(node, { ...site, clause });
    return form(clause === 'LIMIT' ? 'limit' : 'offset', [
      mustBe(types.int8, given, clause, site.context).expression,
    ]);
  };
  return [bound(limitCount, 'LIMIT'), limitOffset && bound(limitOffset, 'OFFSET')];
}

function addLimit({ limits, limitOption }: Select, keys: readonly PlanSortKey[], site: Site): void {
  if (limits === undefined) return;
  const { context } = site;
  const nodes = site.nodes!;
  const [count, offset] = limits;
  if (limitOption !== 'LIMIT_OPTION_WITH_TIES')
    return void nodes.push(context.limit(count, offset));
  const analytic = new Analytic([], keys, context, true);
  const end = offset === undefined ? count : binary('+', count, offset);
  nodes.push(
    ...analytic.nodes,
    context.filter(binary('<=', analytic.add('rank', arrayOf([]), context), end)),
  );
  if (offset !== undefined) nodes.push(context.limit(form('limit', [literal(null)]), offset));
}
