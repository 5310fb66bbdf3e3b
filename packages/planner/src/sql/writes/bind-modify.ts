import { packedRowsOf, sqlError, types, unsupported, type pg, type SqlType } from '@themisdb/sql';
import type { Expression } from '../../plan/expression.ts';
import type { PlanNode } from '../../plan/node.ts';
import { bindList } from '../expressions/bind-expression.ts';
import { relationOf } from '../queries/bind-from.ts';
import { bindClaimed } from '../queries/claimed-rows.ts';
import { proposal } from '../routines/bind-routine.ts';
import { bindCondition, bindRowSubquery } from '../expressions/bind-subquery.ts';
import type { TableColumn } from '../collection-table.ts';
import {
  bind,
  type BindContext,
  type BoundSelect,
  type BoundWrite,
  type Scope,
  type Site,
} from '../context.ts';
import { compare, isDistinct, applyOperator, ownKey } from '../expressions/operators.ts';
import { scanPartitions, isInPartition, scanTable } from '../partitions.ts';
import { Scope as NameScope, type Names, type Table } from '../scope.ts';
import { typeOfPart, withPart } from '../expressions/subscripts.ts';
import { nodeAs, nodesAs } from '../tree.ts';
import {
  arrayOf,
  constant,
  form,
  isNull,
  literal,
  truthOf,
  typed,
  variable,
  binary,
  element,
  type Typed,
} from '../expressions/typed.ts';
import { mustHaveOneLength, ValuesList } from '../queries/value-lists.ts';
import { namesSettingCall } from '../changed-settings.ts';
import { SetCalls } from '../queries/set-calls.ts';
import { attributeAs } from '../expressions/attributes.ts';
import { arbitersByTable, type TableArbiter } from './arbiters.ts';
import { bindConditionUnderPolicies } from './conflict-condition.ts';
import { assigned, Target, type Assignments } from './write-target.ts';
import { bindPointConflict } from './point-conflicts.ts';

function isGenerated({ spec }: TableColumn, override?: pg.OverridingKind): boolean {
  return (
    spec?.generated !== undefined ||
    (spec?.sql?.identity === 'always' &&
      (override ?? 'OVERRIDING_NOT_SET') === 'OVERRIDING_NOT_SET')
  );
}

/** Binds an INSERT, UPDATE or DELETE. */
export function bindWrite(tree: pg.Node, outer: Scope, context: BindContext): BoundWrite {
  if ('InsertStmt' in tree) return bindInsert(tree.InsertStmt, outer, context);
  if ('UpdateStmt' in tree) return bindUpdate(tree.UpdateStmt, outer, context);
  if ('DeleteStmt' in tree) return bindDelete(tree.DeleteStmt, outer, context);
  throw unsupported('MERGE in WITH or COPY', 'Run it as a statement of its own.');
}

function bindInsert(insert: pg.InsertStmt, outer: Scope, context: BindContext): BoundWrite {
  const target = new Target(insert, 'INSERT', outer, context);
  const { nodes, document } = bindNewRows(insert, target, target.scope);
  const clause = insert.onConflictClause;
  const node =
    clause === undefined
      ? target.write('insert', undefined, document)
      : target.collection.model === 'timeseries'
        ? bindPointConflict(clause, document, target)
        : bindOnConflict(clause, document, nodes, target);
  nodes.push(node);
  // `RETURNING xmax = 0` is the usual way to tell an inserted row from an updated one.
  const get = (): Typed =>
    typed(form('case', [isNull(variable(node.old)), literal(0), literal(1)]), types.oid);
  const columns = target.columns.some(({ name }) => name === 'xmax')
    ? []
    : [{ name: 'xmax', isHidden: true, get }];
  return target.returning(insert.returningClause, node.new, nodes, { tables: [], columns });
}

/** Binds the documents that an INSERT writes, with their defaults. */
export function bindNewRows(
  insert: pg.InsertStmt,
  target: Target,
  scope: Scope,
): { nodes: PlanNode[]; document: Expression } {
  const written = nodesAs(insert.cols, 'ResTarget');
  const named = written.map((each) => target.mustColumn(each));
  const twice = named.find(
    (column, i) =>
      named.indexOf(column) !== i &&
      !(written[i]!.indirection && written[named.indexOf(column)]!.indirection),
  );
  // A field or an element is first bound like a column of its own.
  const listed =
    insert.cols &&
    named.map((column, i) =>
      written[i]!.indirection
        ? {
            ...column,
            ...typeOfPart(column, written[i]!.indirection, target.site('INSERT', [])),
          }
        : column,
    );
  if (twice !== undefined)
    throw sqlError('42701', `column "${twice.name}" specified more than once`);
  const { nodes, values, calls } = bindInsertSource(insert, listed, target, scope);
  for (const [i, { indirection }] of written.entries()) {
    if (indirection === undefined) continue;
    const [column, part] = [named[i]!, values.get(listed![i]!)];
    if (part === undefined) throw sqlError('0A000', 'cannot set a part of a column to DEFAULT');
    values.delete(listed![i]!);
    values.set(
      column,
      assigned(
        column,
        withPart(
          values.get(column) ?? constant(null, column.type),
          indirection,
          () => part,
          target.site('INSERT', nodes),
        ),
        target.context,
      ),
    );
  }
  for (const column of target.columns) {
    if (insert.override === 'OVERRIDING_USER_VALUE' && column.spec?.sql?.identity !== undefined)
      values.delete(column);
    nodes.push(...(calls?.get(column) ?? []));
    const value = values.has(column)
      ? undefined
      : target.defaultOf(column, target.site('DEFAULT', nodes));
    if (value !== undefined) values.set(column, value);
  }
  return { nodes, document: target.documentOf(values) };
}

/** Binds the rows to insert, and converts their values to the types of the columns. */
function bindInsertSource(
  insert: pg.InsertStmt,
  listed: readonly TableColumn[] | undefined,
  target: Target,
  scope: Scope,
): {
  nodes: PlanNode[];
  values: Assignments;
  /** The nodes of each value of a single row. As in PostgreSQL, they run among the defaults, in the order of the columns. */
  calls?: ReadonlyMap<TableColumn, readonly PlanNode[]>;
} {
  const { context } = target;
  const select = nodeAs(insert.selectStmt, 'SelectStmt');
  if (select === undefined) return { nodes: [], values: new Map() };
  const columnsFor = (count: number): readonly TableColumn[] => {
    const columns =
      listed ??
      target.columns.filter(({ isHidden, isProperty }) => isHidden !== true && isProperty !== true);
    if (count > columns.length)
      throw sqlError('42601', 'INSERT has more expressions than target columns');
    if (count < (listed?.length ?? 0))
      throw sqlError('42601', 'INSERT has more target columns than expressions');
    if (listed === undefined) target.noteWritten(columns.slice(0, count));
    for (const { attribute } of columns.slice(0, count)) target.assigned.a.add(attribute);
    return columns.slice(0, count);
  };
  const given = (column: TableColumn, value: Typed): Typed => {
    if (!isGenerated(column, insert.override)) return target.assign(column, value);
    throw sqlError('428C9', `cannot insert a non-DEFAULT value into column "${column.name}"`, {
      hint:
        column.spec!.generated === undefined
          ? 'Use OVERRIDING SYSTEM VALUE to override.'
          : undefined,
    });
  };
  const { valuesLists, sortClause, limitCount, limitOffset, withClause } = select;
  if (
    valuesLists === undefined ||
    (sortClause ?? limitCount ?? limitOffset ?? withClause) !== undefined
  ) {
    const { nodes, outputs }: BoundSelect = context.binders.select(select, scope, context);
    return {
      nodes,
      values: new Map(
        columnsFor(outputs.length).map((column, i) => [column, given(column, outputs[i]!.value)]),
      ),
    };
  }
  // A single row is like a select list, in which functions can return sets.
  const sets =
    valuesLists.length === 1 && packedRowsOf(valuesLists) === undefined
      ? new SetCalls(context)
      : undefined;
  const list = new ValuesList(valuesLists, {
    context,
    scope: new NameScope(scope),
    clause: 'VALUES',
    setCall: sets?.add.bind(sets),
  });
  const rows = list.rows.map((row, n) =>
    row.flatMap((node, i) =>
      'SetToDefault' in node ? [undefined] : bindList([node], list.siteOf(n, i)),
    ),
  );
  mustHaveOneLength(rows);
  const written = [...columnsFor(rows[0]!.length).entries()].filter(([i]) =>
    rows.some((row) => row[i] !== undefined),
  );
  const cells = rows.map((row, n) =>
    written.map(([i, column]) =>
      row[i]
        ? given(column, row[i])
        : (target.defaultOf(column, list.siteOf(n, i)) ?? noDefault(column)),
    ),
  );
  const isPlainRow =
    sets?.finish().length === 0 &&
    rows[0]!.length === list.rows[0]!.length &&
    written.every(([, column]) => target.columns.includes(column));
  if (isPlainRow)
    return {
      nodes: [],
      values: new Map(written.map(([, column], i) => [column, cells[0]![i]!])),
      calls: new Map(written.map(([i, column]) => [column, list.siteOf(0, i).nodes!])),
    };
  const { nodes, outputs } = list.select(
    cells,
    written.map(([i]) => i),
  );
  nodes.push(...(sets?.finish() ?? []));
  return { nodes, values: new Map(written.map(([, column], i) => [column, outputs[i]!.value])) };
}

/** The value of DEFAULT for a column whose default, if it has one, cannot be computed here. */
function noDefault({ name, type, spec }: TableColumn): Typed {
  if (spec?.defaultExpression === undefined) return constant(null, type);
  throw unsupported(
    `DEFAULT for column "${name}", whose default is an AQL expression,`,
    'Leave the column out of the INSERT, or give its value.',
  );
}

/** Binds the search for the row with which a proposed row conflicts. Without privileges, no policy applies. */
function bindConflictSearch(
  { table, keys, operators, predicate, nullsNotDistinct, deferrable }: TableArbiter,
  { insert, excluded }: { insert: Expression; excluded: Table },
  privileges: '' | 'r',
  target: Target,
): { body: PlanNode[]; row: Expression } {
  const { context } = target;
  if (deferrable !== undefined)
    throw sqlError(
      '55000',
      'ON CONFLICT does not support deferrable unique constraints/exclusion constraints as arbiters',
    );
  const [existing, row] = target.scan(privileges, table);
  const body: PlanNode[] = [];
  if (target.partitions !== undefined) body.push(context.filter(isInPartition(insert, table)));
  const ofProposed = target.site('ON CONFLICT', body, relationOf([], excluded, undefined));
  const ofExisting = target.site('ON CONFLICT', body, existing);
  // A key can fail for a row outside the predicate, and the error can quote a row that a policy hides.
  bindCondition(predicate, ofProposed);
  const start = body.push(...existing.nodes);
  bindCondition(predicate, ofExisting);
  // Filters keep their order, but one that needs the result of a call can be overtaken.
  const mayBeOvertaken = body.slice(start).some(({ type }) => type !== 'filter');
  const keyOf = (key: pg.Node, site: Site): Typed =>
    bind(
      mayBeOvertaken && nodeAs(key, 'ColumnRef') === undefined
        ? { CaseExpr: { args: [{ CaseWhen: { expr: predicate!, result: key } }] } }
        : key,
      site,
    );
  const range = keys.find((_, i) => operators?.[i] === '&&');
  for (const key of keys.filter((each) => each !== range)) {
    const [a, b] = [keyOf(key, ofExisting), keyOf(key, ofProposed)];
    body.push(
      context.filter(
        nullsNotDistinct
          ? truthOf(isDistinct(a, b, context), false)
          : truthOf(compare('=', a, b, context)),
      ),
    );
  }
  if (range !== undefined)
    body.push(...findOverlap(keyOf(range, ofExisting), keyOf(range, ofProposed), context));
  return { body, row: variable(row) };
}

/** The existing ranges do not overlap each other, so only the last that starts before the end of the proposed one can overlap it. */
function findOverlap(existing: Typed, proposed: Typed, context: BindContext): PlanNode[] {
  const key = ownKey(existing, 'ordering', context).expression;
  // The key of a range is the pair of the positions of its bounds, and no position is as great as [2].
  const end = arrayOf([element(ownKey(proposed, 'ordering', context).expression, 1), literal([2])]);
  return [
    context.filter(binary('>', key, literal([]))),
    context.filter(binary('<', key, end)),
    {
      type: 'sort',
      id: context.id(),
      keys: [{ expression: key, descending: true }],
      top: undefined,
    },
    context.limit(literal(1)),
    context.filter(truthOf(applyOperator('&&', existing, proposed, context))),
  ];
}

function bindOnConflict(
  clause: pg.OnConflictClause,
  document: Expression,
  nodes: PlanNode[],
  target: Target,
): Extract<PlanNode, { type: 'upsert' }> {
  const { context, written: collection } = target;
  const proposed = context.variable('excluded');
  nodes.push(...proposal(proposed, document, target, context));
  const excluded = target.table(proposed, 'excluded');
  const insert = variable(proposed);
  const updates = clause.action === 'ONCONFLICT_UPDATE';
  const arbiters = arbitersByTable(clause, target);
  const searches = (privileges: '' | 'r', resultOf = (row: Expression) => row): PlanNode[][] =>
    arbiters.map((arbiter) => {
      const { body, row } = bindConflictSearch(arbiter, { insert, excluded }, privileges, target);
      return [...body, context.return(resultOf(row))];
    });
  // DO NOTHING also yields to a row that a policy hides.
  const bodies = searches(updates ? 'r' : '');
  const [found, old] = [context.variable(), context.variable('old')];
  const table = target.table(old);
  const modify: PlanNode[] = [];
  const site = target.site('UPDATE', modify, {
    tables: [table, excluded],
    columns: [...table.columns, ...excluded.columns],
  });
  if (!updates) modify.push(context.filter(literal(false)));
  const mayBeHidden = updates && target.isFiltered;
  let guard: Expression | undefined;
  if (mayBeHidden && clause.whereClause !== undefined) {
    const conflict = { keys: arbiters[0]?.keys ?? [], old, proposed };
    const condition = bindConditionUnderPolicies(clause.whereClause, conflict, target);
    modify.push(...condition.nodes);
    // Only the condition runs for a hidden row, and not the assignments.
    if (condition.isTestable) guard = isNull(variable(old), false);
  } else bindCondition(clause.whereClause, { ...site, clause: 'WHERE' });
  const values = bindAssignments(clause.targetList, target, { ...site, guard });
  if (guard !== undefined)
    for (const [column, value] of values)
      values.set(column, typed(form('case', [guard, value.expression, literal(null)]), value.type));
  modify.push(context.return(target.documentOf(values, old)));
  const isTestable = literal(guard !== undefined);
  if (mayBeHidden) bodies.push(...searches('', (row) => arrayOf([row, isTestable])));
  const search: PlanNode[] = [
    { type: 'derived', id: context.id(), variable: found, bodies },
    context.return(variable(found)),
  ];
  const rest = {
    modifyKind: operationOf(values),
    options: target.options,
    old,
    new: context.variable('new'),
  };
  return {
    type: 'upsert',
    id: context.id(),
    collection,
    search,
    arbiters: arbiters.map(({ name }) => name),
    insert,
    modify,
    ...rest,
  };
}

export function operationOf(values: Assignments): 'update' | 'replace' {
  return [...values.keys()].some(({ rest }) => rest !== undefined) ? 'replace' : 'update';
}

export function bindAssignments(
  list: readonly pg.Node[] | undefined,
  target: Target,
  site: Site,
): Assignments {
  const values: Assignments = new Map();
  const partial = new Set<TableColumn>();
  let row: (Typed | undefined)[] = [];
  const first = site.nodes!.length;
  const calls: { position: number; readonly nodes: PlanNode[] }[] = [];
  const changesSettings = namesSettingCall(list, site.context);
  const valueOf = (node: pg.Node): Typed | undefined =>
    'SetToDefault' in node ? undefined : bind(node, { ...site, changesSettings });
  for (const item of nodesAs(list, 'ResTarget')) {
    const { indirection, ...whole } = item;
    const column = target.mustColumn(whole);
    target.assigned.w.add(column.attribute);
    const { source, colno, ncolumns } = nodeAs(item.val, 'MultiAssignRef') ?? {};
    if (colno === 1) {
      if (!('SubLink' in source! || 'RowExpr' in source!))
        throw sqlError(
          '0A000',
          'source for a multiple-column UPDATE item must be a sub-SELECT or ROW() expression',
        );
      row =
        'SubLink' in source
          ? bindRowSubquery(source.SubLink, site)
          : source.RowExpr.args!.map(valueOf);
      if (row.length !== ncolumns)
        throw sqlError('42601', 'number of columns does not match number of values');
    }
    let value = colno === undefined ? valueOf(item.val!) : row[colno - 1];
    if (values.has(column) && (indirection === undefined || !partial.has(column)))
      throw sqlError('42601', `multiple assignments to same column "${column.name}"`);
    if (indirection !== undefined) {
      const part = value;
      if (part === undefined) throw sqlError('0A000', 'cannot set an array element to DEFAULT');
      const fit = (type: SqlType, typmod = -1): Typed =>
        assigned({ ...column, type, typmod }, part, site.context);
      value = withPart(
        attributeAs(
          types.jsonb,
          values.get(column) ?? bind(target.reference(column), site),
          site.context,
        ),
        indirection,
        fit,
        site,
      );
      partial.add(column);
    }
    if (value !== undefined && isGenerated(column))
      throw sqlError('428C9', `column "${column.name}" can only be updated to DEFAULT`);
    if (column.attribute === '_key')
      throw sqlError('42P10', '_key cannot be updated', {
        hint: 'Delete the row, and insert a new one.',
        location: item.location,
      });
    if (column.spec?.generated !== undefined) continue;
    values.set(
      column,
      value ? target.assign(column, value) : (target.defaultOf(column, site) ?? noDefault(column)),
    );
    // The columns of a multiple assignment share their nodes, so those come first.
    calls.push({
      position: colno === undefined ? target.columns.indexOf(column) : -1,
      nodes: site.nodes!.splice(first),
    });
  }
  // As in PostgreSQL, the values are computed in the order of the columns.
  site.nodes!.push(...calls.sort((a, b) => a.position - b.position).flatMap(({ nodes }) => nodes));
  return values;
}

/** Binds the rows that an UPDATE or DELETE affects. */
function bindAffected(
  target: Target,
  from: readonly pg.Node[] | undefined,
  where: pg.Node | undefined,
): { row: string; site: Site; others: Names } {
  const [own, row] = target.scan();
  const { written, range, context } = target;
  context.conditions.set(range, { where, variables: target.scope.variables });
  const nodes =
    target.partitions === undefined
      ? scanTable(row, written, context)
      : scanPartitions(row, written, range, context);
  const { sorting, ...all } = bindClaimed(from, target.scope, target.context, { ...own, nodes });
  const site = target.site('WHERE', [...all.nodes], all);
  bindCondition(where, site);
  site.nodes!.push(...sorting);
  return {
    row,
    site,
    others: { tables: all.tables.slice(1), columns: all.columns.slice(own.columns.length) },
  };
}

function bindUpdate(update: pg.UpdateStmt, outer: Scope, context: BindContext): BoundWrite {
  const target = new Target(update, 'UPDATE', outer, context);
  if (target.collection.model === 'timeseries')
    throw unsupported(
      'UPDATE of a time series',
      'INSERT a point with the same time and tags, which replaces the old one.',
    );
  const { row, site, others } = bindAffected(target, update.fromClause, update.whereClause);
  const values = bindAssignments(update.targetList, target, { ...site, clause: 'UPDATE' });
  const patch = target.documentOf(values, row);
  const node = target.write(operationOf(values), target.keyOf(row), patch);
  return target.returning(update.returningClause, node.new, [...site.nodes!, node], others);
}

function bindDelete(remove: pg.DeleteStmt, outer: Scope, context: BindContext): BoundWrite {
  const target = new Target(remove, 'DELETE', outer, context);
  const { row, site, others } = bindAffected(target, remove.usingClause, remove.whereClause);
  const key = target.collection.model === 'timeseries' ? variable(row) : target.keyOf(row);
  return target.returning(
    remove.returningClause,
    row,
    [...site.nodes!, target.write('remove', key, undefined)],
    others,
  );
}
