import { sqlKindOf, sqlNameOf, type CollectionInfo, sqlSchemaOf } from '@themisdb/catalog';
import { sqlError, types, unsupported, utcContext, type pg } from '@themisdb/sql';
import { columnOfAttribute } from '@themisdb/protocol';
import type { Expression } from '../../plan/expression.ts';
import { type PlanNode } from '../../plan/node.ts';
import { invokeCall, resolveCall, sequenceStateFunction } from '../expressions/bind-call.ts';
import { coalesce } from '../expressions/bind-expression.ts';
import { bindFunctions, noteRowTypes } from './bind-functions.ts';
import { inheriting, type Locking } from './bind-locking.ts';
import { bindCondition } from '../expressions/bind-subquery.ts';
import { resolved, unified } from '../expressions/coerce.ts';
import { deniedUse, mustRelation, tableOver } from '../collection-table.ts';
import {
  bind,
  columnWeight,
  isVolatileQuery,
  type BindContext,
  type BoundSelect,
  type PolicySubject,
  type Relation,
  type Scope,
  type SystemColumn,
} from '../context.ts';
import { compare } from '../expressions/operators.ts';
import { branchesOf, inRangeOrder, withPartitionColumns, scanTable } from '../partitions.ts';
import {
  fieldsOf,
  Scope as NameScope,
  tableWithAttribute,
  type Column,
  type Names,
  type Table,
} from '../scope.ts';
import { sampled } from './table-sample.ts';
import { namesOf, nodeAs } from '../tree.ts';
import {
  arrayOf,
  constant,
  dependence,
  element,
  heldBy,
  literal,
  member,
  truthOf,
  typed,
  variable,
  type Typed,
} from '../expressions/typed.ts';
import { isLockCall } from '../../plan/by-key.ts';
import { startOfCalls } from '../../plan/write-events.ts';
import { storedStatement, printStored } from '../stored/print-stored.ts';
import { withRecordedReads } from '../column-reads.ts';
import { noteUse } from '../resolutions.ts';
import { definitionsOf, isUncorrelated, rowVariablesOf } from '../../plan/variables.ts';
import { isVolatileNode } from '../../plan/volatility.ts';
import { readSpool, spoolOf } from './value-lists.ts';
import { unsupportedSyntax } from '../unsupported-syntax.ts';

/** The place of an item in a FROM clause. */
interface FromSite {
  readonly context: BindContext;
  /** The scope of the query, which has no tables yet. */
  readonly scope: Scope;
  /** The earlier items, which a LATERAL item can see. */
  readonly earlier: Names;
  readonly locking?: Locking | undefined;
  /** Whether the item is on the nullable side of an outer join. */
  readonly isNullable: boolean;
}

const noRelation: Relation = { nodes: [], tables: [], columns: [] };

/** Binds the items of a FROM clause, which follow `first`. */
export function bindFrom(
  items: readonly pg.Node[] | undefined,
  scope: Scope,
  context: BindContext,
  { first = noRelation, locking }: { readonly first?: Relation; readonly locking?: Locking } = {},
): Relation {
  return (items ?? []).reduce(
    (earlier, item) =>
      crossJoin(earlier, bindItem(item, { context, scope, earlier, locking, isNullable: false })),
    first,
  );
}

function crossJoin(left: Relation, right: Relation): Relation {
  const twice = right.tables.find(({ name }) => left.tables.some((table) => table.name === name));
  if (twice !== undefined)
    throw sqlError('42712', `table name "${twice.name}" specified more than once`);
  return { ...bothNames(left, right), nodes: [...left.nodes, ...right.nodes] };
}

function bothNames(left: Names, right: Names): Names {
  return {
    tables: [...left.tables, ...right.tables],
    columns: [...left.columns, ...right.columns],
  };
}

function bindItem(item: pg.Node, site: FromSite): Relation {
  const relation = bindAnyItem(item, site);
  if (!('JoinExpr' in item)) site.context.countExpansion(columnWeight * relation.columns.length);
  return relation;
}

function bindAnyItem(item: pg.Node, site: FromSite): Relation {
  const { context, scope, earlier } = site;
  if ('RangeVar' in item) return bindNamed(item.RangeVar, site);
  if ('JoinExpr' in item) return bindJoin(item.JoinExpr, site);
  if ('RangeTableSample' in item)
    return sampled(bindItem(item.RangeTableSample.relation!, site), item.RangeTableSample, {
      context,
      scope,
    });
  if ('RangeFunction' in item) {
    const { nodes, table, rowTypes } = bindFunctions(
      item.RangeFunction,
      new NameScope(scope, earlier),
      context,
    );
    const relation = relationOf(nodes, table, item.RangeFunction.alias);
    context.schema.resolutions?.functionTables.set(item.RangeFunction, relation.tables[0]!);
    noteRowTypes(item.RangeFunction, rowTypes, relation.tables[0]!, context.schema);
    return relation;
  }
  if (!('RangeSubselect' in item)) throw unsupportedSyntax(item);
  const { lateral, subquery, alias } = item.RangeSubselect;
  const outer = lateral === true ? new NameScope(scope, earlier) : scope;
  const name = alias?.aliasname ?? `unnamed_subquery_${context.id()}`;
  const clause = site.locking?.clauseFor(name, site.isNullable);
  const query = inheriting(nodeAs(subquery, 'SelectStmt')!, clause);
  const select = outer.withOuterColumns(() => context.binders.select(query, outer, context));
  const relation = fromSelect(select, name, alias, site);
  if (alias !== undefined) return relation;
  return { ...relation, tables: [{ ...relation.tables[0]!, isUnnamed: true }] };
}

/** Makes one table the only one of a relation, under its alias. */
export function relationOf(
  nodes: readonly PlanNode[],
  table: Table,
  alias: pg.Alias | undefined,
): Relation {
  const names = namesOf(alias?.colnames);
  const name = alias?.aliasname ?? table.name;
  const available = table.columns.filter(({ isHidden }) => isHidden !== true).length;
  if (names.length > available)
    throw sqlError(
      '42P10',
      `table "${name}" has ${available} columns available but ${names.length} columns specified`,
    );
  const columns = table.columns.map((column, i) =>
    i < names.length ? { ...column, name: names[i]! } : column,
  );
  return { nodes, tables: [{ ...table, name, columns }], columns };
}

/** The values that nested pipelines hand to the outer one, as one array. It grows as the outer query uses columns. */
class Exports {
  readonly variable: string;
  readonly #lists: Expression[][];

  constructor(bodies: number, name: string) {
    this.variable = name;
    this.#lists = Array.from({ length: bodies }, () => []);
  }

  result(body: number): Expression {
    return arrayOf(this.#lists[body]!);
  }

  #add(values: readonly (Expression | undefined)[]): Expression {
    this.#lists.forEach((list, i) => list.push(values[i] ?? literal(null)));
    return element(variable(this.variable), this.#lists[0]!.length - 1);
  }

  /** Makes the only body depend on these variables, whichever columns the outer query uses. */
  dependOn(names: Iterable<string>): void {
    for (const name of names) this.#add([variable(name)]);
  }

  /** Returns the outer form of a column. `sources` has its value in each body, or undefined where it is null. */
  column(sources: readonly (Column | undefined)[], isNullable: boolean): Column {
    const first = sources.find((source) => source !== undefined)!;
    let value: Typed | undefined;
    const add = (): Typed => {
      const inner = sources.map((source) => source?.get());
      const held = heldBy(this.#add(inner.map((each) => each?.expression)), first.get());
      const { comparableRoutine } = first.get().stored ?? {};
      let key: Expression | undefined;
      const addKey = (): Expression => this.#add(inner.map((each) => each?.stored!.expression));
      // A condition on the stored form can move into the bodies, and use an index there.
      const stored =
        comparableRoutine === undefined
          ? undefined
          : {
              comparableRoutine,
              get expression() {
                return (key ??= addKey());
              },
            };
      return { ...held, stored, isNullable: isNullable || held.isNullable };
    };
    return { ...first, get: () => (value ??= add()) };
  }

  /** Returns the outer form of names that are null if a row has no match. They may have been bound once for each body. */
  nullable(sources: readonly (Names | undefined)[]): Names {
    const first = sources.find((source) => source !== undefined)!;
    const made = new Map<Column, Column>();
    const outer = (pick: (names: Names) => Column): Column => {
      if (!made.has(pick(first)))
        made.set(
          pick(first),
          this.column(
            sources.map((source) => source && pick(source)),
            true,
          ),
        );
      return made.get(pick(first))!;
    };
    const present = { name: '', get: () => constant(true, types.bool) };
    return {
      columns: first.columns.map((_, i) => outer(({ columns }) => columns[i]!)),
      tables: first.tables.map((table, t) => ({
        ...table,
        columns: table.columns.map((_, i) => outer(({ tables }) => tables[t]!.columns[i]!)),
        attribute:
          table.attribute && ((name) => outer(({ tables }) => tables[t]!.attribute!(name))),
        match: this.column(
          sources.map(
            (source) => source && { ...present, get: source.tables[t]!.match ?? present.get },
          ),
          true,
        ).get,
      })),
    };
  }
}

/**
 * Turns a query into a table. One that works row by row is merged into the outer query. As in PostgreSQL, outer filters can
 * precede its locks and the calls in its select list, unless it is a query of WITH.
 */
function fromSelect(
  select: BoundSelect,
  name: string,
  alias: pg.Alias | undefined,
  { context, locking }: FromSite,
  isCte = false,
): Relation {
  const { lockedRows = [] } = select;
  const values = select.outputs.map(({ value }) => resolved(value, context));
  if (select.isRowByRow && values.every((value) => value.dependence < dependence.volatile)) {
    const nodes = [...select.nodes];
    const small = values.map((value) => (value.size > 100 ? context.let(value, nodes) : value));
    locking?.addRows(lockedRows);
    return relationOf(
      nodes,
      {
        name,
        columns: select.outputs.map((each, i) => ({ name: each.name, get: () => small[i]! })),
      },
      alias,
    );
  }
  const exports = new Exports(1, context.variable(name));
  const columns = select.outputs.map((each, i) =>
    exports.column([{ name: each.name, get: () => values[i]! }], false),
  );
  const exported = (value: Typed): Typed =>
    exports.column([{ name: '', get: () => value }], false).get();
  locking?.addRows(
    lockedRows.map((row) => ({ ...row, table: exported(row.table), key: exported(row.key) })),
  );
  const calls =
    isCte || select.nodes.some(({ type }) => type === 'limit')
      ? Infinity
      : startOfCalls(select.nodes);
  const nodes = select.nodes.map((node, i) =>
    i >= calls || (calls < Infinity && isLockCall(node)) ? { ...node, isCrossable: true } : node,
  );
  const bodies = [[...nodes, context.return(exports.result(0))]];
  const isVolatile = isVolatileQuery(select);
  // Such a query runs again for each outer row that it names, even in a column that is not used.
  if (isVolatile) {
    const named = (select.outerColumns ?? []).map((column) => column.get());
    exports.dependOn(outerVariablesOf([...values, ...named], select.nodes));
  }
  return relationOf(
    [{ type: 'derived', id: context.id(), variable: exports.variable, bodies, isVolatile }],
    { name, columns },
    alias,
  );
}

function outerVariablesOf(values: readonly Typed[], nodes: readonly PlanNode[]): Set<string> {
  const own = new Set(nodes.flatMap(definitionsOf));
  return new Set(
    values.flatMap(({ expression }) => rowVariablesOf(expression)).filter((name) => !own.has(name)),
  );
}

function bindNamed(range: pg.RangeVar, site: FromSite): Relation {
  const { context, scope } = site;
  const { schemaname, relname, alias, location } = range;
  const name = relname!;
  if (range === context.subject?.range) return fromSubject(context.subject, context);
  const cte = schemaname === undefined ? scope.findCte(name) : undefined;
  if (cte !== undefined) return fromSelect(cte.use(location), name, alias, site, true);
  const transition =
    schemaname === undefined &&
    scope.variables &&
    context.schema.variables?.tables?.find((each) => each.name === name);
  if (transition) {
    const list = bind(
      { ParamRef: { number: transition.parameter } },
      { context, scope: new NameScope(), nodes: undefined, clause: 'FROM' },
    );
    const row = context.variable(name);
    const type = list.type.element!;
    const columns = fieldsOf(typed(variable(row), type)).map((value, i) => ({
      name: type.fields![i]!.name,
      get: () => value,
    }));
    // A derived table can be the inner side of a hash join.
    const inner = context.variable();
    const loop: PlanNode = {
      type: 'enumerate',
      id: context.id(),
      variable: inner,
      list: list.expression,
      isSpooled: true,
    };
    return relationOf(
      [
        {
          type: 'derived',
          id: context.id(),
          variable: row,
          bodies: [[loop, context.return(variable(inner))]],
        },
      ],
      { name, columns },
      alias,
    );
  }
  const clause = site.locking?.clauseFor(alias?.aliasname ?? name, site.isNullable);
  const system = context.schema.systemTable(schemaname ?? 'pg_catalog', name);
  if (system !== undefined)
    return fromSystemTable(`${schemaname ?? 'pg_catalog'}.${name}`, system, range, context);
  if (schemaname === 'information_schema' && /^(sql_|_pg_)/.test(name))
    throw unsupported(
      `the view information_schema.${name}`,
      'Query the tables of pg_catalog.',
      location,
    );
  const collection = mustRelation(range, context.schema);
  const relation = fromEntry(collection, range, clause, site);
  if (clause !== undefined && relation.tables[0]!.collection !== undefined)
    site.locking!.addTable(relation.tables[0]!, clause, context);
  const table = {
    ...relation.tables[0]!,
    schema: alias ? undefined : sqlSchemaOf(collection),
    view: sqlKindOf(collection) === 'view' ? collection : undefined,
  };
  context.schema.resolutions?.noteRange(location, collection, table, 'from');
  return { ...relation, tables: [table] };
}

function fromEntry(
  collection: CollectionInfo,
  range: pg.RangeVar,
  clause: pg.LockingClause | undefined,
  site: FromSite,
): Relation {
  const { context } = site;
  const { alias } = range;
  const name = range.relname!;
  if (context.viewDepth === 0) context.named.add(collection);
  context.definitions.add(collection);
  // Without values, the query is only described, or is that of a new view.
  if (collection.sql?.view?.isUnpopulated === true && context.values !== undefined)
    throw sqlError('55000', `materialized view "${name}" has not been populated`, {
      hint: 'Use the REFRESH MATERIALIZED VIEW command.',
    });
  if (collection.sql?.isRefreshing === true && context.values !== undefined)
    throw unsupported(
      `reading the materialized view "${name}" during its own REFRESH`,
      'Copy its rows to a table first, and read that.',
    );
  if (sqlKindOf(collection) === 'view')
    return fromSelect(bindView(collection, context, clause), name, alias, site);
  if (collection.sql?.kind === 'sequence' && clause !== undefined)
    throw sqlError('42809', `cannot lock rows in sequence "${name}"`);
  if (collection.sql?.kind === 'sequence')
    return fromSelect(bindSequence(collection, context), name, alias, site);
  context.reads.add(collection);
  // Rows can be locked only if the policies for UPDATE allow them.
  const used = context.using(collection, clause === undefined ? 'r' : 'rw');
  // The privileges for the body of a function are needed only if it is called.
  if (context.schema.catalog.reader !== undefined && context.inlining.length === 0)
    context.checkedReads.push(used);
  if (collection.sql?.partitioning !== undefined) return fromPartitions(used, range, context);
  const row = context.variable(alias?.aliasname ?? name);
  return relationOf(
    scanTable(row, used, context),
    withRecordedReads(tableOver(collection, variable(row), name, context.schema), context),
    alias,
  );
}

function fromPartitions(
  parent: CollectionInfo,
  range: pg.RangeVar,
  context: BindContext,
): Relation {
  const branches = branchesOf(parent, range, context);
  const ordered = inRangeOrder(branches, parent, context);
  const parts = (ordered?.branches ?? branches).map(({ partition, guard }) => {
    const row = context.variable(sqlNameOf(partition));
    const table = withPartitionColumns(
      tableOver(parent, variable(row), range.relname!, context.schema),
      variable(row),
      [partition],
      context,
    );
    return {
      guard,
      table: withRecordedReads(table, context),
      nodes: scanTable(row, partition, context),
    };
  });
  const { nodes, table } = parts[0]!;
  if (parts.length === 1) return relationOf(nodes, table, range.alias);
  const exports = new Exports(parts.length, context.variable(range.relname));
  const columns = table.columns.map((_, i) =>
    exports.column(
      parts.map((each) => each.table.columns[i]),
      false,
    ),
  );
  const bodies = parts.map((each, i) => [
    ...each.guard,
    ...each.nodes,
    context.return(exports.result(i)),
  ]);
  return relationOf(
    [
      {
        type: 'derived',
        id: context.id(),
        variable: exports.variable,
        bodies,
        ascendingIn: ordered?.attribute,
      },
    ],
    { ...table, columns },
    range.alias,
  );
}

function fromSubject(
  { range, table, isGiven, paths }: PolicySubject,
  context: BindContext,
): Relation {
  const row = context.variable(range.relname);
  context.subjectValues = paths?.map((path) =>
    path.reduce((object, name) => member(object, name), variable(row)),
  );
  context.reads.add(table);
  const nodes: PlanNode[] = isGiven
    ? [{ type: 'enumerate', id: context.id(), variable: row, list: variable('@1') }]
    : scanTable(row, context.using(table, ''), context);
  const subject = tableOver(table, variable(row), range.relname!, context.schema);
  context.schema.resolutions?.noteRange(range.location, table, subject, 'policy');
  return relationOf(nodes, subject, undefined);
}

/** A sequence is a relation with one row. */
function bindSequence(sequence: CollectionInfo, context: BindContext): BoundSelect {
  const { schema, binders } = context;
  if (schema.catalog.reader?.readsAllOf(sequence) === false)
    throw deniedUse(sequence, `sequence ${sqlNameOf(sequence)}`, 'SELECT', schema);
  const text = `SELECT state[1] AS last_value, 0::int8 AS log_cnt, state[2] = 1 AS is_called
    FROM (SELECT ${sequenceStateFunction}(${schema.oidOf(sequence)}) AS state OFFSET 0) AS sequence`;
  return binders.select(
    nodeAs(storedStatement(text, schema), 'SelectStmt')!,
    new NameScope(),
    context,
  );
}

const viewDepthMax = 50;

export function bindView(
  view: CollectionInfo,
  context: BindContext,
  clause?: pg.LockingClause,
): BoundSelect {
  if (++context.viewDepth > viewDepthMax)
    throw sqlError(
      '42P17',
      `infinite recursion detected in rules for relation "${sqlNameOf(view)}"`,
    );
  const { schema } = context;
  if (schema.catalog.reader !== undefined)
    context.schema = {
      ...schema,
      catalog: schema.catalog.reader.within(view, clause !== undefined),
    };
  const timeZone = context.viewTimeZone;
  if (timeZone !== undefined) {
    const { formats, nowMs, catalog } = schema.context;
    context.schema = {
      ...context.schema,
      context: { ...utcContext, timeZone, formats, nowMs, catalog },
    };
  }
  const text = printStored(view.sql!.view!.text, schema);
  context.countExpansion(text.length);
  const query = inheriting(nodeAs(storedStatement(text, schema), 'SelectStmt')!, clause);
  // No condition of the outer query moves past OFFSET.
  const isBarrier = view.sql!.tuning?.options?.some((each) =>
    /^security_barrier=(t|y|on|1)/i.test(each),
  );
  const select = context.binders.select(
    isBarrier === true ? { limitOffset: { A_Const: { ival: {} } }, ...query } : query,
    new NameScope(),
    context,
  );
  context.schema = schema;
  context.viewDepth--;
  const outputs = view.columns!.map(({ name }, i) => {
    const origin = { tableOid: context.schema.oidOf(view), columnNumber: i + 1 };
    return { name: columnOfAttribute(name), value: { ...select.outputs[i]!.value, origin } };
  });
  return { ...select, outputs };
}

function fromSystemTable(
  name: string,
  fields: readonly SystemColumn[],
  { relname, alias }: pg.RangeVar,
  context: BindContext,
): Relation {
  context.sessionCalls.add(name);
  const call = invokeCall(
    resolveCall('system_rows', [constant(name, types.text)], context),
    context,
  );
  const [inner, row] = [context.variable(), context.variable(alias?.aliasname ?? relname)];
  const calls = [call.expression];
  context.systemScans.set(row, { table: name, columns: fields, calls });
  const body: PlanNode[] = [
    { type: 'function-scan', id: context.id(), variable: inner, calls },
    context.return(element(variable(inner), 0)),
  ];
  const columns = fields.map(({ name, type, isHidden }, i) => ({
    name,
    ...(isHidden === true && { isHidden }),
    get: () => typed(element(variable(row), i), type),
  }));
  const tableOid = (): Typed =>
    constant(context.schema.context.catalog.oidOf('regclass', name)!, types.oid);
  const table = {
    name: relname!,
    columns: [...columns, { name: 'tableoid', isHidden: true, get: tableOid }],
    primaryKey: fields[0]!.name === 'oid' ? [0] : undefined,
  };
  return relationOf(
    [{ type: 'derived', id: context.id(), variable: row, bodies: [body] }],
    table,
    alias,
  );
}

/** Both sides of a join, and the nodes that test its condition. */
interface Sides {
  readonly left: Relation;
  readonly right: Relation;
  readonly test: readonly PlanNode[];
  /** The names of the columns of USING or NATURAL. */
  readonly using: readonly string[];
  /** For a full join: the same once more, with other nodes. */
  readonly copy?: Sides;
}

function bindSides(join: pg.JoinExpr, site: FromSite): Sides {
  const nullable = { ...site, isNullable: true };
  if (join.jointype === 'JOIN_FULL') return bindFullSides(join, nullable);
  const left = bindItem(join.larg!, join.jointype === 'JOIN_RIGHT' ? nullable : site);
  const earlier = join.jointype === 'JOIN_RIGHT' ? site.earlier : bothNames(site.earlier, left);
  const rightSite = join.jointype === 'JOIN_LEFT' ? nullable : site;
  return withCondition(join, left, bindItem(join.rarg!, { ...rightSite, earlier }), site);
}

/** A full join reads each side twice, and tests its condition twice. */
function bindFullSides(join: pg.JoinExpr, site: FromSite): Sides {
  const [left, leftAgain] = bindTwice(join.larg!, site);
  const [right, rightAgain] = bindTwice(join.rarg!, site);
  const sides = withCondition(join, left, right, site);
  if (sides.test.some(isVolatileNode))
    throw unsupported(
      'a volatile function in the condition of FULL JOIN',
      'Call the function in a subquery on one side of the join.',
    );
  return { ...sides, copy: withCondition(join, leftAgain, rightAgain, site) };
}

/** Returns two relations with the same rows. A volatile item runs once, and both read its rows from a spool. */
function bindTwice(item: pg.Node, site: FromSite): [Relation, Relation] {
  const { context } = site;
  const first = bindItem(item, site);
  if (!first.nodes.some(isVolatileNode)) return [first, bindItem(item, site)];
  const exports = new Exports(1, context.variable());
  const spool = spoolOf([...first.nodes, context.return(exports.result(0))], context);
  context.spooledSides.push(spool);
  const names = exports.nullable([first]);
  const read = (): Relation => ({
    ...names,
    nodes: [
      {
        type: 'derived',
        id: context.id(),
        variable: exports.variable,
        bodies: [readSpool([spool], spool.variable, context)],
      },
    ],
  });
  return [read(), read()];
}

/** Call this after binding, when it is known which columns of the sides are used. @throws 0A000 */
export function mustSpoolOnce({ spooledSides }: BindContext): void {
  if (spooledSides.every(isUncorrelated)) return;
  throw unsupported(
    'FULL JOIN of a volatile subquery or function that refers to an outer row',
    'Compute the volatile values outside the join, or move the query into a function.',
  );
}

function withCondition(
  join: pg.JoinExpr,
  left: Relation,
  right: Relation,
  { context, scope }: FromSite,
): Sides {
  const test: PlanNode[] = [];
  bindCondition(join.quals, {
    context,
    scope: new NameScope(scope, crossJoin(left, right)),
    nodes: test,
    clause: 'JOIN/ON',
  });
  const visible = ({ columns }: Names): string[] =>
    columns.filter(({ isHidden }) => isHidden !== true).map(({ name }) => name);
  const using =
    join.isNatural === true
      ? visible(left).filter((name) => visible(right).includes(name))
      : namesOf(join.usingClause);
  context.schema.resolutions?.joins.set(join, using);
  for (const [i, name] of using.entries()) {
    if (using.indexOf(name) !== i)
      throw sqlError('42701', `column name "${name}" appears more than once in USING clause`);
    const columns = [usedColumn(left, name, 'left'), usedColumn(right, name, 'right')];
    columns.forEach(noteUse);
    const [a, b] = columns.map((column) => column.get()) as [Typed, Typed];
    unified([a, b], 'JOIN/USING', context);
    test.push(context.filter(truthOf(compare('=', a, b, context))));
  }
  return { left, right, test, using };
}

function usedColumn({ columns, tables }: Names, name: string, side: string): Column {
  const found = columns.filter((column) => column.name === name);
  if (found.length === 1) return found[0]!;
  const open = found.length === 0 ? tableWithAttribute(tables, name) : undefined;
  if (open !== undefined) return open.attribute!(name);
  throw found.length === 0
    ? sqlError(
        '42703',
        `column "${name}" specified in USING clause does not exist in ${side} table`,
      )
    : sqlError('42702', `common column name "${name}" appears more than once in ${side} table`);
}

function bindJoin(join: pg.JoinExpr, site: FromSite): Relation {
  const { context } = site;
  const sides = bindSides(join, site);
  const { using } = sides;
  const { nodes, left, right } = joinedSides(join, sides, site);
  const merged = using.map((name): Column => {
    const [a, b] = [usedColumn(left, name, 'left'), usedColumn(right, name, 'right')];
    const { values, ...type } = unified([a.get(), b.get()], 'JOIN/USING', context);
    if (join.jointype === 'JOIN_FULL') return { name, get: () => coalesce(values, type) };
    const [column, value] = join.jointype === 'JOIN_RIGHT' ? [b, values[1]!] : [a, values[0]!];
    const own = column.get();
    return own.type === type.type && own.declared === value.declared
      ? column
      : { name, get: () => value };
  });
  const { tables, columns: all } = bothNames(left, right);
  const columns = [...merged, ...all.filter(({ name }) => !using.includes(name))];
  if (join.alias !== undefined)
    return relationOf(
      nodes,
      { name: '', columns: columns.filter(({ isHidden }) => isHidden !== true) },
      join.alias,
    );
  const aliased = join.join_using_alias && {
    name: join.join_using_alias.aliasname!,
    columns: merged,
  };
  return { nodes, tables: aliased ? [...tables, aliased] : tables, columns };
}

function joinedSides(
  join: pg.JoinExpr,
  { left, right, test, copy }: Sides,
  site: FromSite,
): { nodes: PlanNode[]; left: Names; right: Names } {
  const { context } = site;
  if (join.jointype === 'JOIN_INNER')
    return { nodes: [...left.nodes, ...right.nodes, ...test], left, right };
  const [kept, optional] = join.jointype === 'JOIN_RIGHT' ? [right, left] : [left, right];
  const exports = new Exports(1, context.variable(optional.tables[0]?.name));
  const body = [...optional.nodes, ...test, context.return(exports.result(0))];
  const nodes: PlanNode[] = [
    ...kept.nodes,
    { type: 'join', id: context.id(), kind: 'left', variable: exports.variable, body },
  ];
  const nullable = exports.nullable([optional]);
  if (join.jointype === 'JOIN_RIGHT') return { nodes, left: nullable, right };
  if (join.jointype === 'JOIN_LEFT') return { nodes, left, right: nullable };
  // A full join is the left join, followed by the rows on the right that have no match.
  const again = copy!;
  const unmatched = [...again.left.nodes, ...again.test, context.return(literal(true))];
  const all = new Exports(2, context.variable());
  const bodies: PlanNode[][] = [
    [...nodes, context.return(all.result(0))],
    [
      ...again.right.nodes,
      {
        type: 'join',
        id: context.id(),
        kind: 'anti',
        variable: context.variable(),
        body: unmatched,
      },
      context.return(all.result(1)),
    ],
  ];
  return {
    nodes: [{ type: 'derived', id: context.id(), variable: all.variable, bodies }],
    left: all.nullable([left, undefined]),
    right: all.nullable([nullable, again.right]),
  };
}
