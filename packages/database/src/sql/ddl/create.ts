import { collectionNameOf, sqlColumnType, sqlNameOf } from '@themisdb/models';
import {
  bindStatement,
  mustRelation,
  sqlTree,
  tableColumns,
  type BoundStatement,
} from '@themisdb/query';
import { formatType, sqlError, unsupported, type pg } from '@themisdb/sql';
import type { CollectionInfo, ColumnSpec } from '@themisdb/storage';
import { optionsOf, type Ddl } from './ddl-context.ts';
import { dropOrphans } from './drop.ts';
import { columnOfType, TableDraft } from './table-draft.ts';

const { namesOf, nodeAs } = sqlTree;

/** Creates the sequences that a draft needs, and drops them again unless `commit` makes a column own them. */
export async function withSequences(
  draft: TableDraft,
  commit: () => Promise<unknown>,
): Promise<void> {
  const { ddl } = draft;
  const created: CollectionInfo[] = [];
  try {
    for (const [name, sequence] of draft.sequences)
      created.push(await ddl.create(name, { sql: { sequence } }));
    await commit();
  } catch (error) {
    await dropOrphans(created, ddl).catch(() => undefined);
    throw error;
  }
}

function createFrom(draft: TableDraft, options: readonly pg.Node[] | undefined): Promise<void> {
  const { ddl, name } = draft;
  // The other storage parameters of PostgreSQL have no effect.
  const shardKey = (draft.shardKey = optionsOf(options).get('shard_key'));
  if (shardKey !== undefined) {
    draft.change(shardKey, { notNull: true });
    if (!/^(text|varchar|int[248]|uuid)$/.test(draft.column(shardKey).sql!.type))
      throw unsupported(
        `the type of the shard key "${shardKey}"`,
        'Choose a column of type text, varchar, uuid or an integer type.',
      );
  }
  return withSequences(draft, () =>
    ddl.create(name, { model: 'relational', shardKey, ...draft.finish() }),
  );
}

export async function createTable(create: pg.CreateStmt, ddl: Ddl): Promise<void> {
  const {
    relation,
    tableElts = [],
    inhRelations,
    partspec,
    ofTypename,
    if_not_exists,
    options,
  } = create;
  ddl.mustManage(collectionNameOf(relation!.relname!));
  if (inhRelations ?? partspec ?? ofTypename)
    throw unsupported(
      'table inheritance or partitioning',
      'Rows are distributed over the shards automatically. Use WITH (shard_key = …) to keep related rows together.',
    );
  if (!ddl.isNew(relation!, if_not_exists)) return;
  const draft = new TableDraft(ddl, relation!.relname!);
  const constraints = tableElts.flatMap((element): [pg.Constraint, string | undefined][] => {
    if ('Constraint' in element) return [[element.Constraint, undefined]];
    if ('ColumnDef' in element)
      return draft.addColumn(element.ColumnDef).map((each) => [each, element.ColumnDef.colname]);
    const like = nodeAs(element, 'TableLikeClause')!;
    if (like.options)
      throw unsupported('LIKE … INCLUDING', 'List the defaults, constraints and indexes.');
    for (const column of tableColumns(mustRelation(like.relation!, ddl.schema)).filter(
      ({ isHidden }) => isHidden !== true,
    ))
      draft.columns.push({
        ...columnOfType(column.name, column),
        notNull: column.isNotNull || undefined,
      });
    return [];
  });
  for (const [constraint, column] of constraints) draft.addConstraint(constraint, column);
  await createFrom(draft, options);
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
    throw sqlError('42701', `column "${twice.name}" specified more than once`);
  return specs;
}

/** CREATE TABLE AS and SELECT INTO. Returns the command tag. */
export async function createTableAs(
  { query, into, objtype, if_not_exists }: pg.CreateTableAsStmt,
  ddl: Ddl,
): Promise<string> {
  const { rel, colNames, options, skipData } = into!;
  if (objtype === 'OBJECT_MATVIEW')
    throw unsupported('a materialized view', 'Use CREATE TABLE … AS, or a plain view.');
  if (!('SelectStmt' in query!))
    throw unsupported('CREATE TABLE AS EXECUTE', 'Write the query in the statement.');
  ddl.mustManage(collectionNameOf(rel!.relname!));
  if (!ddl.isNew(rel!, if_not_exists)) return 'CREATE TABLE AS';
  const draft = new TableDraft(ddl, rel!.relname!);
  draft.columns = columnsOf(
    bindStatement(query, ddl.schema, []),
    namesOf(colNames),
    'CREATE TABLE AS',
  );
  await createFrom(draft, options);
  if (skipData === true) return 'CREATE TABLE AS';
  try {
    const { count } = await ddl.run({
      ...ddl.statement,
      tree: { InsertStmt: { relation: rel!, selectStmt: query } },
    });
    return `SELECT ${count}`;
  } catch (error) {
    await ddl.collections.drop(collectionNameOf(draft.name)).catch(() => undefined);
    throw error;
  }
}

export async function createView(
  { view, aliases, query, replace, withCheckOption }: pg.ViewStmt,
  ddl: Ddl,
): Promise<void> {
  const name = view!.relname!;
  ddl.mustManage(collectionNameOf(name));
  if (withCheckOption !== 'NO_CHECK_OPTION')
    throw unsupported('WITH CHECK OPTION', 'Views are read-only; leave the clause out.');
  const old =
    replace === true && ddl.relations.named(name) !== undefined
      ? ddl.target(view!, ['view'])
      : undefined;
  if (old === undefined) ddl.isNew(view!);
  const text = ddl.source.afterAs;
  // CREATE RECURSIVE VIEW, for example, has a query that differs from its text.
  if (
    nodeAs(ddl.parse(text).tree, 'SelectStmt')?.withClause?.recursive !==
    nodeAs(query, 'SelectStmt')!.withClause?.recursive
  )
    throw unsupported('CREATE RECURSIVE VIEW', 'Write WITH RECURSIVE in the query of the view.');
  const bound = bindStatement(query!, ddl.schema, []);
  const columns = columnsOf(bound, namesOf(aliases), 'CREATE VIEW');
  const definition = {
    text,
    outputs: bound.columns!.map((column) => column.name),
    sources: bound.named.map((each) => each.name),
  };
  if (old === undefined)
    return void (await ddl.create(name, {
      model: 'relational',
      columns,
      sql: { view: definition },
    }));
  mustExtend(old, columns);
  await ddl.collections.alter(old.name, {
    columns,
    sql: { definition: { ...old.sql, view: definition } },
  });
}

/** CREATE OR REPLACE VIEW may only add columns. @throws 42P16 */
function mustExtend(view: CollectionInfo, columns: readonly ColumnSpec[]): void {
  const shown = (column: ColumnSpec): string =>
    formatType(sqlColumnType(column).type, sqlColumnType(column).typmod);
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
