import {
  encryptionOf,
  isTemporary,
  sourcesOf,
  sqlNameOf,
  sqlSchemaOf,
  type CollectionInfo,
  type ColumnSpec,
  type SqlDefinition,
  type SqlView,
  brokenBy,
} from '@themisdb/catalog';
import { excludeErasures } from '@themisdb/database';
import { domainOf, sqlColumnType } from '@themisdb/models';
import { bindStatement, sqlTree, type BoundStatement, storeSql } from '@themisdb/planner';
import {
  formatType,
  qualifiedName,
  quoteIdentifier,
  sqlError,
  unsupported,
  type pg,
} from '@themisdb/sql';
import { attributeOfColumn, columnOfAttribute } from '@themisdb/protocol';
import { referencesIn } from '../../system-catalog/names/stored-text.ts';
import type { Ddl } from '../ddl-context.ts';
import { addLike } from './like-clause.ts';
import { checkedOptions, mustBeDefaultStorage, tuningOf } from './options.ts';
import { partitioningOf } from './partition-bounds.ts';
import { addColumnsOf, attachPartition, mustBePartitioned } from './partitions.ts';
import { declareShardKey } from './shard-keys.ts';
import { createSequencesOf } from './table-change.ts';
import { columnOfType, TableDraft } from './table-draft.ts';
import { declareModel, entityTypeOf, withOptions } from './models.ts';
import { tableMethods } from '../../system-catalog/models.ts';
import { encryptionOption } from './json-options.ts';
import { takeAuthorship } from '../access/owners.ts';
import { withoutRepeatedKeys } from './draft-indexes.ts';
import { cannotAlter } from '../dependencies.ts';
import { encryptedResults, withFields } from './derived-encryption.ts';

const { namesOf, nodeAs } = sqlTree;

const commitActions: Readonly<Partial<Record<pg.OnCommitAction, SqlDefinition['onCommit']>>> = {
  ONCOMMIT_DROP: 'drop',
  ONCOMMIT_DELETE_ROWS: 'delete rows',
};

async function createFrom(
  draft: TableDraft,
  { rel, options, onCommit: action = 'ONCOMMIT_NOOP', tableSpaceName, accessMethod }: pg.IntoClause,
): Promise<CollectionInfo> {
  mustBeDefaultStorage(tableSpaceName, accessMethod);
  if (action !== 'ONCOMMIT_NOOP' && !isTemporary(draft.schema))
    throw sqlError('42P16', 'ON COMMIT can only be used on temporary tables');
  // The other storage parameters of PostgreSQL have no effect.
  const given = checkedOptions(options, 'table');
  if (given.has('shard_key')) draft.shardKey = attributeOfColumn(given.get('shard_key')!);
  const [inherited, chosen] = [draft.encryption, encryptionOption(given)];
  draft.encryption = chosen ? withFields(chosen, inherited?.fields ?? {}) : inherited;
  const { shardKey, encryption } = draft;
  if (shardKey !== undefined) declareShardKey(draft, shardKey);
  const type = entityTypeOf(draft);
  await createSequencesOf(draft);
  const { sql, ...rest } = await draft.finish();
  const own = { ...sql, onCommit: commitActions[action], tuning: tuningOf(options, rel) };
  return await draft.ddl.create(
    draft,
    withOptions(
      { model: 'relational', type, shardKey, encryption, ...rest, sql: own },
      given,
      draft.ddl,
    ),
  );
}

export async function createTable(create: pg.CreateStmt, ddl: Ddl): Promise<void> {
  const {
    relation,
    tableElts = [],
    inhRelations,
    partspec,
    partbound,
    ofTypename,
    if_not_exists,
    tablespacename = 'pg_default',
    oncommit,
  } = create;
  const name = ddl.place(relation!);
  if (partbound === undefined && (inhRelations ?? ofTypename))
    throw unsupported('table inheritance', 'Use PARTITION BY, or copy the columns with LIKE.');
  if (!ddl.isNew(name, if_not_exists)) return;
  // A partitioned table has no access method, so a dump leaves that of the previous table in effect.
  const preset = partspec ? undefined : ddl.scope.setting('default_table_access_method');
  const method = create.accessMethod ?? preset ?? 'heap';
  if (method !== 'heap' && tableMethods.includes(method)) {
    mustBeDefaultStorage(tablespacename);
    if (partspec ?? partbound)
      throw unsupported(
        `partitioning a table USING ${method}`,
        'Its rows are distributed over the shards automatically.',
      );
    if (oncommit !== 'ONCOMMIT_NOOP')
      throw unsupported(`ON COMMIT for a table USING ${method}`, 'Leave the clause out.');
    const spec = {
      ...declareModel(method, tableElts, ddl),
      sql: { tuning: tuningOf(create.options, relation) },
    };
    return void (await ddl.create(
      name,
      withOptions(spec, checkedOptions(create.options, 'table'), ddl),
    ));
  }
  const draft = new TableDraft(ddl, name);
  const parent =
    partbound && mustBePartitioned(ddl.target(nodeAs(inhRelations![0], 'RangeVar')!, ['table'])!);
  if (parent !== undefined) addColumnsOf(parent, draft);
  const constraints = await ddl.map(tableElts, (element): [pg.Constraint, string | undefined][] => {
    if ('Constraint' in element) return [[element.Constraint, undefined]];
    if ('ColumnDef' in element)
      return (
        parent ? overrideColumn(element.ColumnDef, draft) : draft.addColumn(element.ColumnDef)
      ).map((each) => [each, element.ColumnDef.colname]);
    addLike(draft, nodeAs(element, 'TableLikeClause')!);
    return [];
  });
  for (const [constraint, column] of withoutRepeatedKeys(constraints.flat())) {
    await ddl.pause();
    draft.addConstraint(constraint, column);
  }
  if (partspec !== undefined) draft.properties = { partitioning: partitioningOf(partspec, draft) };
  const table = await createFrom(draft, {
    ...create,
    rel: relation!,
    onCommit: oncommit!,
    tableSpaceName: tablespacename,
  });
  if (parent !== undefined) await attachPartition(parent, table, partbound!, ddl);
}

/** Applies the options that a partition gives a column of its parent. */
function overrideColumn(
  { colname, constraints }: pg.ColumnDef,
  draft: TableDraft,
): pg.Constraint[] {
  if (
    sqlTree.nodesAs(constraints, 'Constraint').some(({ contype }) => contype === 'CONSTR_DEFAULT')
  )
    draft.setDefault(colname!, undefined);
  return draft.addColumnOptions(draft.column(colname!).name, constraints);
}

/** The columns that hold the results of a query. */
function columnsOf(
  { columns, parameterTypes }: BoundStatement,
  names: readonly string[],
  verb: string,
): ColumnSpec[] {
  if (parameterTypes.length > 0)
    throw unsupported(`a parameter in ${verb}`, 'Write the value as a literal.');
  if (names.length > columns!.length)
    throw sqlError('42601', `${verb} specifies more column names than columns`);
  const specs = columns!.map((column, i) => columnOfType(names[i] ?? column.name, column));
  const twice = specs.find(({ name }, i) => specs.findIndex((each) => each.name === name) !== i);
  if (twice !== undefined)
    throw sqlError('42701', `column "${columnOfAttribute(twice.name)}" specified more than once`);
  return specs;
}

function inheritEncryption(draft: TableDraft, bound: BoundStatement): void {
  const fields = encryptedResults(bound, draft.columns, draft.ddl, bound.routines.length > 0);
  draft.encryption = withFields(undefined, fields);
}

/** A view that the query reads may have been replaced by one that shows encrypted columns. */
function mustEncryptResults(table: CollectionInfo, ddl: Ddl): void {
  const { tree } = ddl.parseStored(ddl.names.print(table.sql!.view!.text));
  const bound = bindStatement(tree, ddl.schema, []);
  const fields = encryptedResults(bound, table.columns!, ddl, false);
  const plain = table.columns!.find(
    ({ name }) => Object.hasOwn(fields, name) && encryptionOf(table, name) === undefined,
  );
  if (plain !== undefined)
    throw sqlError(
      '55000',
      `column "${plain.name}" of "${sqlNameOf(table)}" would hold encrypted data in plaintext`,
      {
        hint: 'Drop the materialized view and create it again, which encrypts the column.',
      },
    );
}

/** Placement policies find the rows of their tenants by the shard key. */
function mustStayConfined({ ddl, name, shardKey }: TableDraft, { plan }: BoundStatement): void {
  const source = plan.reads.find((each) => each.shardKey !== undefined);
  const { placement } = ddl.session.database.store;
  if (shardKey !== undefined || source === undefined) return;
  if (placement !== undefined && placement.confinedTenants.size > 0)
    throw sqlError(
      '55000',
      `"${name}" has no shard key, so the placement policies of tenants would not cover its rows`,
      {
        hint: `Create it WITH (shard_key = ${source.shardKey}). For a summary that may be stored anywhere, use CREATE TABLE and INSERT.`,
      },
    );
}

/** CREATE TABLE AS and SELECT INTO. Returns the command tag. */
export async function createTableAs(
  { query, into, if_not_exists }: pg.CreateTableAsStmt,
  ddl: Ddl,
): Promise<string> {
  const { rel, colNames, skipData } = into!;
  const { variables, declared } = ddl.statement;
  if (!('SelectStmt' in query!))
    throw unsupported('CREATE TABLE AS EXECUTE', 'Write the query in the statement.');
  const name = ddl.place(rel!);
  if (!ddl.isNew(name, if_not_exists)) return 'CREATE TABLE AS';
  const draft = new TableDraft(ddl, name);
  const bound = variables
    ? { ...bindStatement(query, { ...ddl.schema, variables }, declared!), parameterTypes: [] }
    : bindStatement(query, ddl.schema, []);
  draft.columns = columnsOf(bound, namesOf(colNames), 'CREATE TABLE AS');
  inheritEncryption(draft, bound);
  // The new table must not take the place of one that the query reads.
  const selectStmt = JSON.parse(JSON.stringify(query)) as pg.Node;
  for (const each of referencesIn(selectStmt)) {
    const schema = ddl.names.schemaOf(each.kind, each);
    if (schema !== undefined) each.qualify?.(schema);
  }
  await createFrom(draft, into!);
  if (skipData !== true) mustStayConfined(draft, bound);
  if (skipData === true) return 'CREATE TABLE AS';
  const { count } = await ddl.run({
    ...ddl.statement,
    tree: insertionOf(selectStmt, { schemaname: name.schema, relname: name.name }),
  });
  return `SELECT ${count}`;
}

/** A WITH clause that writes has to stay at the top level, so it moves from the query to the INSERT. */
function insertionOf(selectStmt: pg.Node, relation: pg.RangeVar): pg.Node {
  const { withClause, ...select } = nodeAs(selectStmt, 'SelectStmt')!;
  const queries = sqlTree.nodesAs(withClause?.ctes, 'CommonTableExpr');
  if (withClause === undefined || queries.every(({ ctequery }) => 'SelectStmt' in ctequery!))
    return { InsertStmt: { relation, selectStmt } };
  return { InsertStmt: { relation, withClause, selectStmt: { SelectStmt: select } } };
}

export async function createView(
  { view, aliases, query, replace, withCheckOption, options }: pg.ViewStmt,
  ddl: Ddl,
): Promise<void> {
  const bound = bindStatement(query!, ddl.schema, []);
  const readsTemporary = bound.named.some((each) => isTemporary(each.name));
  if (readsTemporary && view!.relpersistence !== 't')
    ddl.notice(`view "${view!.relname}" will be a temporary view`);
  const name = ddl.place(readsTemporary ? { ...view, relpersistence: 't' } : view!);
  if (withCheckOption !== 'NO_CHECK_OPTION' || checkedOptions(options, 'view').has('check_option'))
    throw unsupported('WITH CHECK OPTION', 'Views are read-only; leave the clause out.');
  const old =
    replace === true && ddl.relations.named(name) !== undefined
      ? ddl.target({ schemaname: name.schema, relname: name.name }, ['view'])
      : undefined;
  if (old === undefined) ddl.isNew(name);
  // The parser rewrites CREATE RECURSIVE VIEW to a WITH query, which has no location.
  const isRecursive = nodeAs(query, 'SelectStmt')!.withClause?.location === -1;
  const [self, list] = [
    quoteIdentifier(name.name),
    namesOf(aliases).map(quoteIdentifier).join(', '),
  ];
  const given = ddl.source.viewQuery();
  const text = isRecursive
    ? `WITH RECURSIVE ${self} (${list}) AS (${given}) SELECT ${list} FROM ${self}`
    : given;
  const columns = columnsOf(bound, namesOf(aliases), 'CREATE VIEW');
  const sql: SqlDefinition = {
    kind: 'view',
    view: viewOf(text, bound, ddl),
    tuning: tuningOf(options),
  };
  if (old === undefined)
    return void (await ddl.create(name, {
      model: 'relational',
      columns,
      sql,
    }));
  mustExtend(old, columns);
  const [broken] = brokenBy(
    old,
    { columns, nameAfter: (column) => column },
    ddl.session.schema.catalog(),
  );
  if (broken !== undefined) throw cannotAlter(`the columns of "${name.name}"`, broken, ddl);
  await ddl.redefine(old, { columns, sql });
  await takeAuthorship(old, ddl);
}

function viewOf(text: string, bound: BoundStatement, ddl: Ddl): SqlView {
  if (bound.plan.modifies)
    throw sqlError('0A000', 'views must not contain data-modifying statements in WITH');
  return {
    text: storeSql(text, {
      schema: ddl.schema,
      bind: (tree, schema) => bindStatement(tree, schema, []),
    }),
    outputs: bound.columns!.map((column) => column.name),
  };
}

/** A materialized view is a table with a stored query. Returns the command tag. */
export async function createMaterializedView(
  { query, into, if_not_exists }: pg.CreateTableAsStmt,
  ddl: Ddl,
): Promise<string> {
  const verb = 'CREATE MATERIALIZED VIEW';
  const name = ddl.place(into!.rel!);
  if (!ddl.isNew(name, if_not_exists)) return verb;
  const bound = bindStatement(query!, ddl.schema, []);
  if (bound.named.some((each) => isTemporary(each.name)))
    throw sqlError('0A000', 'materialized views must not use temporary tables or views');
  const draft = new TableDraft(ddl, name);
  draft.columns = columnsOf(bound, namesOf(into!.colNames), verb);
  inheritEncryption(draft, bound);
  const view = viewOf(ddl.source.viewQuery(), bound, ddl);
  const table = await createFrom(draft, into!);
  mustStayConfined(draft, bound);
  const count = await populate(table, view, into!.skipData, ddl);
  return count === undefined ? verb : `SELECT ${count}`;
}

/** The transaction fills a private copy, so readers see the old rows until it commits, with or without CONCURRENTLY. */
export async function refreshMaterializedView(
  { relation, concurrent, skipData }: pg.RefreshMatViewStmt,
  ddl: Ddl,
): Promise<void> {
  const { name, sql } = ddl.target(relation!, ['materialized view'])!;
  if (concurrent === true) {
    if (sql!.view!.isUnpopulated === true)
      throw sqlError(
        '0A000',
        'CONCURRENTLY cannot be used when the materialized view is not populated',
      );
    if (skipData === true)
      throw sqlError('42601', 'CONCURRENTLY and WITH NO DATA options cannot be used together');
    if (
      !sql!.indexes?.some(
        ({ isUnique, predicate, keys }) =>
          isUnique && !predicate && keys.every(({ column }) => column),
      )
    )
      throw sqlError(
        '55000',
        `cannot refresh materialized view "${relation!.relname}" concurrently`,
        {
          hint: 'Create a unique index with no WHERE clause on one or more columns of the materialized view.',
        },
      );
  }
  if (skipData !== true) mustEncryptResults(ddl.collections.get(name), ddl);
  await ddl.collections.truncate(name);
  await populate(ddl.collections.get(name), sql!.view!, skipData, ddl);
}

/** Fills an empty table, and turns it into a materialized view. Returns the number of rows. */
async function populate(
  empty: CollectionInfo,
  view: SqlView,
  skipData: boolean | undefined,
  ddl: Ddl,
): Promise<number | undefined> {
  if (skipData !== true) await excludeErasures(ddl.session);
  const { tuning, view: old } = empty.sql!;
  const isRefreshing = old !== undefined && old.isUnpopulated !== true;
  // While it is a table, it is an unlogged one, which no publication of all tables or of its schema has.
  const table = await ddl.redefine(empty, {
    sql: {
      kind: undefined,
      view: undefined,
      isRefreshing,
      tuning: { ...tuning, isUnlogged: true },
    },
  });
  const columns = table.columns!.map(({ name }) => quoteIdentifier(name)).join(', ');
  const target = qualifiedName(sqlNameOf(table), sqlSchemaOf(table));
  const insert = `INSERT INTO ${target} SELECT ${columns} FROM (${ddl.names.print(view.text)}) query ${columns && `(${columns})`}`;
  const { roles } = ddl.scope;
  const filled =
    skipData === true
      ? undefined
      : await roles.restrictedTo(table, () => ddl.run(ddl.parseStored(insert)));
  const sources = filled && sourcesOf(view.text, ddl.session.schema.catalog(), table.namespace);
  await ddl.redefine(ddl.collections.get(table.name), {
    sql: {
      kind: 'materialized view',
      view: { ...view, isUnpopulated: filled === undefined, sources },
      isRefreshing: undefined,
      tuning,
    },
  });
  return filled?.count;
}

/** CREATE OR REPLACE VIEW may only add columns. @throws 42P16 */
function mustExtend(view: CollectionInfo, columns: readonly ColumnSpec[]): void {
  const shown = (column: ColumnSpec): string => {
    const domain = domainOf(column);
    if (domain !== undefined)
      return `${domain.schema}.${domain.name}${domain.isArray === true ? '[]' : ''}`;
    const { type, typmod } = sqlColumnType(column);
    return formatType(type, typmod);
  };
  for (const [i, before] of view.columns!.entries()) {
    const after = columns[i];
    const problem =
      after === undefined
        ? `cannot drop columns from view "${sqlNameOf(view)}"`
        : after.name !== before.name
          ? `cannot change name of view column "${before.name}" to "${after.name}"`
          : shown(after) !== shown(before)
            ? `cannot change data type of view column "${before.name}" from ${shown(before)} to ${shown(after)}`
            : undefined;
    if (problem !== undefined) throw sqlError('42P16', problem);
  }
}
