import { commonType, sqlError, types, unsupported, type pg } from '@themisdb/sql';
import type { Expression } from '../plan/expression.ts';
import type { PlanNode } from '../plan/node.ts';
import { isUncorrelated } from '../plan/variables.ts';
import { bindList } from './bind-expression.ts';
import { coerce, resolved, unified } from './coerce.ts';
import type { BindContext, BoundSelect, Scope } from './context.ts';
import { Collector } from './grouping.ts';
import { ownKey } from './operators.ts';
import { Scope as NameScope } from './scope.ts';
import { namesOf, nodeAs, nodesAs, walk } from './tree.ts';
import { aqlCall, arrayOf, binary, element, literal, span, typed, variable } from './typed.ts';
import { fromArray, mustHaveOneLength, outputsOf, rowOf, ValuesList } from './value-lists.ts';

export function bindValues(
  lists: readonly pg.Node[],
  scope: Scope,
  context: BindContext,
): BoundSelect {
  const list = new ValuesList(lists, { context, scope, clause: 'VALUES' });
  const given = list.rows.map((row, n) =>
    row.flatMap((node, i) => bindList([node], list.siteOf(n, i))),
  );
  mustHaveOneLength(given);
  const columns = given[0]!.map((_, i) =>
    unified(
      given.map((row) => row[i]!),
      'VALUES',
      context,
    ),
  );
  return list.select(
    given.map((_, n) => columns.map(({ values, typmod }) => ({ ...values[n]!, typmod }))),
  );
}

function operationName({ op }: pg.SelectStmt): string {
  return op!.replace('SETOP_', '');
}

function mustMatch(left: BoundSelect, right: BoundSelect, name: string): void {
  if (left.outputs.length !== right.outputs.length)
    throw sqlError('42601', `each ${name} query must have the same number of columns`);
}

/** Returns the operands of a chain of equal unions, which need only one node. */
function operandsOf(select: pg.SelectStmt): pg.SelectStmt[] {
  const operands = [select.rarg!];
  const continues = (left: pg.SelectStmt): boolean =>
    select.op === 'SETOP_UNION' &&
    left.op === select.op &&
    left.all === select.all &&
    (left.sortClause ?? left.limitCount ?? left.limitOffset ?? left.withClause) === undefined;
  let left = select.larg!;
  for (; continues(left); left = left.larg!) operands.push(left.rarg!);
  return [left, ...operands.reverse()];
}

export function bindSetOperation(
  select: pg.SelectStmt,
  scope: Scope,
  context: BindContext,
): BoundSelect {
  const name = operationName(select);
  const operands = operandsOf(select).map((each) => context.binders.select(each, scope, context));
  for (const each of operands) mustMatch(operands[0]!, each, name);
  const columns = operands[0]!.outputs.map((_, i) => {
    const values = operands.map(({ outputs }) => outputs[i]!.value);
    // The type is chosen for one pair after another, so two literals at the start make it text.
    const first = commonType([values[0]!.type, values[1]!.type], name, values[1]!.location);
    return unified(values.with(0, coerce(values[0]!, first, context)), name, context);
  });
  const row = context.variable();
  const bodies = operands.map(({ nodes }, n) => [
    ...nodes,
    context.return(
      rowOf(
        columns.map(({ values }) => values[n]!),
        ...(name === 'UNION' ? [] : [literal(n)]),
      ),
    ),
  ]);
  const nodes: PlanNode[] = [{ type: 'derived', id: context.id(), variable: row, bodies }];
  const like = operands[0]!.outputs.map((each, i) => ({
    ...each,
    value: { ...columns[i]!.values[0]!, typmod: columns[i]!.typmod },
  }));
  const all = outputsOf(row, like);
  if (name === 'UNION' && select.all === true) return { nodes, outputs: all, isRowByRow: true };
  const collector = new Collector(context);
  const outputs = all.map((each) => ({ ...each, value: collector.groupBy(each.value) }));
  if (all.length === 0) collector.groupBy(typed(literal(0), types.int4));
  nodes.push(collector.node());
  if (name !== 'UNION') {
    const right = collector.aggregate('SUM', element(variable(row), all.length));
    const left = binary('-', collector.aggregate('COUNT', literal(1)), right);
    nodes.push(...keptCopies(name, select.all === true, left, right, context));
  }
  return { nodes, outputs, isRowByRow: false };
}

/** The nodes that emit a row as often as INTERSECT or EXCEPT keeps it, given its count on each side. */
function keptCopies(
  name: string,
  isAll: boolean,
  left: Expression,
  right: Expression,
  context: BindContext,
): PlanNode[] {
  if (name === 'EXCEPT' && !isAll) return [context.filter(binary('==', right, literal(0)))];
  const copies =
    name === 'EXCEPT' ? binary('-', left, right) : aqlCall('MIN', arrayOf([left, right]));
  const nodes = [context.filter(binary('>', copies, literal(0)))];
  const list: Expression = { type: 'Range', span, from: literal(1), to: copies };
  return isAll
    ? [...nodes, { type: 'enumerate', id: context.id(), variable: context.variable(), list }]
    : nodes;
}

/** Declares the queries of a WITH clause in `scope`. */
export function bindWith(
  clause: pg.WithClause | undefined,
  scope: Scope,
  context: BindContext,
): void {
  const all = nodesAs(clause?.ctes, 'CommonTableExpr');
  for (const [i, cte] of all.entries()) {
    const { ctename, ctequery, location } = cte;
    const name = ctename!;
    const query = nodeAs(ctequery, 'SelectStmt');
    if (scope.ctes.has(name))
      throw sqlError('42712', `WITH query name "${name}" specified more than once`, { location });
    if (query === undefined)
      throw unsupported(
        'a data-modifying statement in WITH',
        'Run the statements one after another in a transaction.',
        location,
      );
    if (cte.search_clause ?? cte.cycle_clause)
      throw unsupported('SEARCH or CYCLE in WITH', 'Carry the path in an array column.', location);
    if (
      clause!.recursive === true &&
      all
        .slice(i + 1)
        .some((later) => later.ctename !== name && mentions(query, later.ctename!) > 0)
    )
      throw unsupported(
        'a reference to a later WITH query',
        'Define each query before those that use it.',
        location,
      );
    const visible: Scope = new NameScope(scope.parent);
    for (const [earlier, each] of scope.ctes) visible.ctes.set(earlier, each);
    const isRecursive = clause!.recursive === true && mentions(query, name) > 0;
    const bindOnce = (): BoundSelect =>
      isRecursive
        ? bindRecursive(cte, query, visible, context)
        : renamed(context.binders.select(query, visible, context), cte, context);
    const volatileCalls = context.volatileCalls;
    let unused: BoundSelect | undefined = bindOnce();
    const isVolatile = context.volatileCalls > volatileCalls;
    const once = isVolatile ? materialized(unused, context) : undefined;
    const use = (): BoundSelect => {
      if (isVolatile && (once ?? unused) === undefined)
        throw unsupported(
          'a second reference to a correlated WITH query with volatile functions',
          'Compute the query in a LATERAL subquery.',
          location,
        );
      const select = once?.() ?? unused ?? bindOnce();
      unused = undefined;
      return select;
    };
    scope.ctes.set(name, { use });
  }
}

function mentions(tree: unknown, name: string): number {
  let count = 0;
  walk(
    tree,
    (node) =>
      void (count += Number(
        'RangeVar' in node &&
          node.RangeVar.schemaname === undefined &&
          node.RangeVar.relname === name,
      )),
  );
  return count;
}

function renamed(
  select: BoundSelect,
  { ctename, aliascolnames, location }: pg.CommonTableExpr,
  context: BindContext,
): BoundSelect {
  const names = namesOf(aliascolnames);
  const { length } = select.outputs;
  if (names.length > length)
    throw sqlError(
      '42P10',
      `WITH query "${ctename}" has ${length} columns available but ${names.length} columns specified`,
      { location },
    );
  return {
    ...select,
    outputs: select.outputs.map(({ name, value }, i) => ({
      name: names[i] ?? name,
      value: resolved(value, context),
    })),
  };
}

/**
 * A query with volatile functions runs once. All references have the same node id, and so share its result. Returns
 * undefined if the query depends on an outer row.
 */
function materialized(
  { nodes, outputs }: BoundSelect,
  context: BindContext,
): (() => BoundSelect) | undefined {
  const body = [...nodes, context.return(rowOf(outputs.map(({ value }) => value)))];
  const node: PlanNode = {
    type: 'subquery',
    id: context.id(),
    variable: context.variable(),
    body,
    when: undefined,
    once: true,
    modifies: false,
  };
  if (!isUncorrelated(node)) return undefined;
  return () => fromArray([node], variable(node.variable), outputs, context);
}

function bindRecursive(
  cte: pg.CommonTableExpr,
  query: pg.SelectStmt,
  outer: Scope,
  context: BindContext,
): BoundSelect {
  const { ctename: name, location } = cte;
  const invalid = (why: string): Error => sqlError('42P19', why, { location });
  if (query.op !== 'SETOP_UNION')
    throw invalid(
      `recursive query "${name}" does not have the form non-recursive-term UNION [ALL] recursive-term`,
    );
  if (mentions(query.larg, name!) > 0)
    throw invalid(
      `recursive reference to query "${name}" must not appear within its non-recursive term`,
    );
  if (mentions(query.rarg, name!) > 1)
    throw invalid(`recursive reference to query "${name}" must not appear more than once`);
  if (query.sortClause ?? query.limitCount ?? query.limitOffset ?? query.lockingClause)
    throw sqlError(
      '0A000',
      'ORDER BY, LIMIT, OFFSET and FOR UPDATE in a recursive query are not implemented',
      {
        location,
      },
    );
  const scope: Scope = new NameScope(outer);
  bindWith(query.withClause, scope, context);
  const initial = renamed(context.binders.select(query.larg!, scope, context), cte, context);
  const [row, working] = [context.variable(name), context.variable()];
  const inner: Scope = new NameScope(scope);
  inner.ctes.set(name!, { use: () => fromArray([], variable(working), initial.outputs, context) });
  const step = context.binders.select(query.rarg!, inner, context);
  mustMatch(initial, step, 'UNION');
  const stepValues = initial.outputs.map(({ value: { type } }, i) => {
    const { value } = step.outputs[i]!;
    const common = commonType([type, value.type], 'UNION', value.location);
    if (common === type) return coerce(value, type, context);
    throw sqlError(
      '42804',
      `recursive query "${name}" column ${i + 1} has type ${type.displayName} in non-recursive term but type ${common.displayName} overall`,
      { hint: 'Cast the output of the non-recursive term to the correct type.' },
    );
  });
  const outputs = outputsOf(row, initial.outputs);
  const key =
    query.all === true
      ? undefined
      : rowOf(outputs.map(({ value }) => ownKey(value, 'equality', context)));
  const bodies = [
    [...initial.nodes, context.return(rowOf(initial.outputs.map(({ value }) => value)))],
    [...step.nodes, context.return(rowOf(stepValues))],
  ];
  return {
    nodes: [
      { type: 'derived', id: context.id(), variable: row, bodies, recursion: { working, key } },
    ],
    outputs,
    isRowByRow: true,
  };
}
