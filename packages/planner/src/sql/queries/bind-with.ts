import { commonType, sqlError, unsupported, type pg } from '@themisdb/sql';
import { coerce, resolved } from '../expressions/coerce.ts';
import { commonDomain } from '../expressions/domains.ts';
import {
  isVolatileQuery,
  type BindContext,
  type BoundSelect,
  type Cte,
  type Scope,
} from '../context.ts';
import { ownKey } from '../expressions/operators.ts';
import { Scope as NameScope } from '../scope.ts';
import { addedNames, passingOn, withAddedColumns } from './search-and-cycle.ts';
import { mustMatch } from './set-operations.ts';
import { namesOf, nodeAs, nodesAs, walk } from '../tree.ts';
import { fromBody, fromSpool, materialized, outputsOf, rowOf } from './value-lists.ts';
import { addWriteQuery } from '../writes/write-queries.ts';

/** Declares the queries of a statement's WITH clause in `scope`. */
export function bindWith(
  statement: pg.SelectStmt | pg.DeleteStmt,
  scope: Scope,
  context: BindContext,
): void {
  const clause = statement.withClause;
  const all = nodesAs(clause?.ctes, 'CommonTableExpr');
  let uses: ReadonlyMap<string, number> | undefined;
  for (const cte of clause?.recursive === true ? inOrderOfUse(all) : all) {
    const { ctename, ctequery, location } = cte;
    const name = ctename!;
    if (scope.ctes.has(name))
      throw sqlError('42712', `WITH query name "${name}" specified more than once`, { location });
    const visible: Scope = new NameScope(scope.parent);
    for (const [earlier, each] of scope.ctes) visible.ctes.set(earlier, each);
    const isRecursive = clause!.recursive === true && mentions(ctequery, name) > 0;
    if (!isRecursive && addedNames(cte).length > 0)
      throw sqlError('42601', 'WITH query is not recursive', { location });
    const isShared = (): boolean =>
      cte.ctematerialized !== 'CTEMaterializeNever' &&
      ((uses ??= relationsIn(statement)).get(name)! > 1 || isLimitedSideOfFullJoin(cte, statement));
    // The only table of the main query is read once, and as far as that query needs it.
    const isStreamed = (): boolean => {
      const { fromClause = [] } = statement as pg.SelectStmt;
      return (
        clause === context.topWithClause &&
        !('relation' in statement) &&
        fromClause.length === 1 &&
        nodeAs(fromClause[0], 'RangeVar')?.relname === name &&
        mentions(statement, name) === 1
      );
    };
    if ('SelectStmt' in ctequery!)
      scope.ctes.set(name, {
        ...declareQuery(cte, { isRecursive, isShared, isStreamed }, visible, context),
        query: ctequery,
      });
    else if (isRecursive)
      throw sqlError(
        '42P19',
        `recursive query "${name}" must not contain data-modifying statements`,
        { location },
      );
    else if (clause !== context.topWithClause)
      throw sqlError(
        '0A000',
        'WITH clause containing a data-modifying statement must be at the top level',
        { location },
      );
    else scope.ctes.set(name, declareWrite(cte, visible, context));
  }
}

/** A full join reads each side twice. A query with a LIMIT, such as a search, gains nothing from being merged into it. */
function isLimitedSideOfFullJoin(
  { ctename, ctequery }: pg.CommonTableExpr,
  statement: unknown,
): boolean {
  if (nodeAs(ctequery, 'SelectStmt')?.limitCount === undefined) return false;
  let isSide = false;
  walk(statement, (node) => {
    const { jointype, larg, rarg } = nodeAs(node, 'JoinExpr') ?? {};
    isSide ||= jointype === 'JOIN_FULL' && mentions([larg, rarg], ctename!) > 0;
  });
  return isSide;
}

/** With RECURSIVE, a query can refer to a later one. */
function inOrderOfUse(all: readonly pg.CommonTableExpr[]): pg.CommonTableExpr[] {
  const [left, ordered]: [pg.CommonTableExpr[], pg.CommonTableExpr[]] = [[...all], []];
  while (left.length > 0) {
    const next = left.findIndex(({ ctename, ctequery }) =>
      left.every((other) => other.ctename === ctename || mentions(ctequery, other.ctename!) === 0),
    );
    if (next < 0) throw sqlError('0A000', 'mutual recursion between WITH items is not implemented');
    ordered.push(...left.splice(next, 1));
  }
  return ordered;
}

function declareQuery(
  cte: pg.CommonTableExpr,
  {
    isRecursive,
    isShared,
    isStreamed,
  }: { readonly isRecursive: boolean; isShared(): boolean; isStreamed(): boolean },
  scope: Scope,
  context: BindContext,
): Cte {
  const query = nodeAs(cte.ctequery, 'SelectStmt')!;
  const bindOnce = (): BoundSelect =>
    scope.withOuterColumns(() =>
      isRecursive
        ? bindRecursive(cte, query, scope, context)
        : renamed(context.binders.select(query, scope, context), cte, context),
    );
  const checkedBefore = context.checkedReads.length;
  let unused: BoundSelect | undefined = bindOnce();
  // A query to which nothing refers needs no privileges.
  const checkedReads = context.checkedReads.splice(checkedBefore);
  const isVolatile = isVolatileQuery(unused);
  let once: (() => BoundSelect) | undefined;
  const use = (): BoundSelect => {
    if (once !== undefined) return once();
    if (isVolatile && unused === undefined)
      throw unsupported(
        'a second reference to a correlated WITH query with volatile functions',
        'Compute the query in a LATERAL subquery.',
        cte.location,
      );
    const select = unused ?? bindOnce();
    unused = undefined;
    context.checkedReads.push(...checkedReads.splice(0));
    // A query that groups or sorts is computed once for all references. Any other is better merged into each.
    const isComputedOnce = (isVolatile && !isStreamed()) || (!select.isRowByRow && isShared());
    const isForEachRow = isVolatile && select.outerColumns!.length > 0;
    once = isComputedOnce && !isForEachRow ? materialized(select, context) : undefined;
    return once?.() ?? select;
  };
  return { use };
}

function declareWrite(cte: pg.CommonTableExpr, scope: Scope, context: BindContext): Cte {
  const write = context.binders.write(cte.ctequery!, scope, context);
  const query = addWriteQuery(write, context);
  const { outputs } = renamed(
    { nodes: [], outputs: write.outputs ?? [], isRowByRow: true },
    cte,
    context,
  );
  return {
    use(location) {
      query.isRead = true;
      if (write.outputs !== undefined) return fromSpool([], query.node.variable, outputs, context);
      throw sqlError('0A000', `WITH query "${cte.ctename}" does not have a RETURNING clause`, {
        location,
      });
    },
  };
}

/** Counts the references to each name without a schema. */
function relationsIn(tree: unknown): ReadonlyMap<string, number> {
  const counts = new Map<string, number>();
  walk(tree, (node) => {
    const { schemaname, relname } = nodeAs(node, 'RangeVar') ?? {};
    if (schemaname === undefined && relname !== undefined)
      counts.set(relname, (counts.get(relname) ?? 0) + 1);
  });
  return counts;
}

function mentions(tree: unknown, name: string): number {
  return relationsIn(tree).get(name) ?? 0;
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
  bindWith(query, scope, context);
  const first = renamed(context.binders.select(query.larg!, scope, context), cte, context);
  const hasAdded = addedNames(cte).length > 0;
  // The added columns read the others, which must not be evaluated a second time.
  const withAdded = ({ nodes, outputs }: BoundSelect): BoundSelect => {
    const values = outputs.map(({ value }, i) => ({
      name: first.outputs[i]?.name ?? '',
      value: coerce(value, first.outputs[i]?.value.type ?? value.type, context),
    }));
    const held = fromBody(
      [...nodes, context.return(rowOf(values.map(({ value }) => value)))],
      values,
      context,
    );
    const site = { context, scope, nodes: held.nodes, clause: 'CYCLE' };
    const { length } = first.outputs;
    return {
      ...held,
      outputs: withAddedColumns(
        cte,
        held.outputs.slice(0, length),
        held.outputs.slice(length),
        site,
      ),
    };
  };
  const initial = hasAdded ? withAdded(first) : first;
  const [row, working] = [context.variable(name), context.variable()];
  const inner: Scope = new NameScope(scope);
  inner.ctes.set(name!, { use: () => fromSpool([], working, initial.outputs, context) });
  const term = context.binders.select(
    hasAdded ? passingOn(cte, query.rarg!) : query.rarg!,
    inner,
    context,
  );
  mustMatch(initial, term, 'UNION');
  const step = hasAdded ? withAdded(term) : term;
  const stepValues = initial.outputs.map(({ value: { type, declared } }, i) => {
    const { value } = step.outputs[i]!;
    const common = commonType([type, value.type], 'UNION', value.location);
    if (common === type && commonDomain([declared, value.declared]) === declared)
      return coerce(value, type, context);
    throw sqlError(
      '42804',
      `recursive query "${name}" column ${i + 1} has type ${declared?.name ?? type.displayName} in non-recursive term but type ${common.displayName} overall`,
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
