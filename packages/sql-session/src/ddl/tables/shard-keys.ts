// The table parameter `shard_key`. An existing table gets one by a rewrite, after which its rows have other keys.
import {
  type CollectionInfo,
  collectionNameOf,
  type ColumnSpec,
  type IndexSpec,
  parentOf,
  partitionTree,
  type SqlDefinition,
} from '@themisdb/catalog';
import { sqlColumnType } from '@themisdb/models';
import { sqlTree } from '@themisdb/planner';
import { attributeOfColumn, columnOfAttribute } from '@themisdb/protocol';
import {
  type pg,
  qualifiedName,
  quoteIdentifier,
  quoteLiteral,
  sqlError,
  unsupported,
} from '@themisdb/sql';
import { belongsToCollection, formerUrnIndex, type Transaction } from '@themisdb/storage';
import type { Ddl } from '../ddl-context.ts';
import { checkedOptions, withoutOption } from './options.ts';
import type { TableDraft } from './table-draft.ts';

export function hasTypeOfShardKey(column: ColumnSpec): boolean {
  return /^(text|varchar|int[248]|uuid)$/.test(sqlColumnType(column).type.name);
}

export function declareShardKey(draft: TableDraft, shardKey: string): void {
  draft.change(shardKey, { notNull: true });
  if (!hasTypeOfShardKey(draft.column(shardKey)))
    throw unsupported(
      `the type of the shard key "${shardKey}"`,
      'Choose a column of type text, varchar, uuid or an integer type.',
    );
  draft.shardKey = shardKey;
}

/** Applies the shard key of SET (…), and returns the command without it. */
export function takeShardKey(draft: TableDraft, command: pg.AlterTableCmd): pg.AlterTableCmd {
  const column = checkedOptions(sqlTree.itemsOf(command.def), 'table').get('shard_key');
  if (column === undefined) return command;
  if (parentOf(draft.old!, draft.ddl.session.schema.catalog()) !== undefined)
    throw sqlError('42P16', `partition "${draft.name}" has the shard key of its parent`, {
      hint: 'Set it on the partitioned table.',
    });
  addShardKey(draft, attributeOfColumn(column));
  return withoutOption(command, 'shard_key');
}

export function addShardKey(draft: TableDraft, shardKey: string): void {
  if ((draft.shardKey ?? shardKey) !== shardKey)
    throw unsupported(
      `changing the shard key of "${draft.name}"`,
      'Create a new table, and copy the rows with INSERT … SELECT.',
    );
  declareShardKey(draft, shardKey);
}

/** Returns the statement that gives a table a shard key. A primary key that lacks it is extended, and its old columns stay unique. */
export function statementForShardKey(
  table: string,
  primaryKey: SqlDefinition['primaryKey'],
  shardKey: string,
): string {
  const parameter = `SET (shard_key = ${quoteLiteral(columnOfAttribute(shardKey))})`;
  if (primaryKey === undefined || primaryKey.columns.includes(shardKey))
    return `ALTER TABLE ${table} ${parameter}`;
  const { name, columns } = primaryKey;
  const list = (names: readonly string[]): string =>
    names.map((each) => quoteIdentifier(columnOfAttribute(each))).join(', ');
  return `ALTER TABLE ${table} DROP CONSTRAINT ${quoteIdentifier(name)}, ADD PRIMARY KEY (${list([shardKey, ...columns])}), ADD UNIQUE (${list(columns)}), ${parameter}`;
}

export function hintForShardKey(draft: TableDraft, shardKey: string): string | undefined {
  if (draft.old!.shardKey !== undefined) return undefined;
  return `${statementForShardKey(qualifiedName(draft.name, draft.schema), draft.primaryKey, shardKey)};`;
}

/**
 * Checks that nothing loses track of the rows of a table that gets a shard key, and returns the index for their former URNs.
 * @param changed The columns that the statement gives other values.
 */
export async function prepareForShardKey(
  draft: TableDraft,
  after: SqlDefinition,
  changed: ReadonlySet<string>,
): Promise<IndexSpec[]> {
  const { ddl } = draft;
  const old = draft.old!;
  if (after.partitioning !== undefined) return [];
  const before = old.sql?.primaryKey?.columns;
  const isKept = (name: string): boolean => draft.hasColumn(name) && !changed.has(name);
  if (before === undefined ? after.primaryKey !== undefined : !before.every(isKept))
    throw unsupported(
      'a new shard key together with a change that loses the keys of the rows',
      'Change the primary key or its columns in a statement of its own first.',
    );
  await mustHaveNoEdges([old], ddl);
  const name = collectionNameOf(ddl.freeName(draft, ['former_urns'], 'idx'));
  return [formerUrnIndex(old, name)];
}

/** Looks again for edges, which can have been added while the table was copied, or by a transaction that is still open. */
export async function finishShardKey({ ddl, old }: TableDraft): Promise<void> {
  const { schema, locks } = ddl.session.schemaTransaction!;
  await schema!.afterSwitch(async () => {
    for (const edges of edgeTablesOf(ddl)) await locks!.lockTable(edges, 'share');
    await mustHaveNoEdges(partitionTree(ddl.current(old!)!, ddl.session.schema.catalog()), ddl);
  });
}

function edgeTablesOf(ddl: Ddl): CollectionInfo[] {
  return ddl.everyCollection.filter(({ type }) => type === 'edge');
}

/** @throws 2BP01, because an edge names its ends by their keys. */
async function mustHaveNoEdges(tables: readonly CollectionInfo[], ddl: Ddl): Promise<void> {
  const all = edgeTablesOf(ddl);
  if (all.length === 0) return;
  const { database, schemaTransaction } = ddl.session;
  const own = schemaTransaction!;
  // The transaction's own reads could conflict with the writers of the edges.
  const snapshot = await database.store.beginSnapshot({ readOnly: true });
  try {
    for (const edges of all) {
      const isOwn = own.writes > 0 || own.schema!.hasChanged(edges.id);
      for (const table of tables)
        if (await hasEdgeAt(isOwn ? own : snapshot, edges, table))
          throw sqlError(
            '2BP01',
            `cannot give ${ddl.shown(table)} a shard key, because edges in ${ddl.shown(edges)} name its rows by their present keys`,
            { hint: 'Create a new table, copy the rows, and point the edges to their new _id.' },
          );
    }
  } finally {
    snapshot.rollback();
  }
}

async function hasEdgeAt(
  transaction: Transaction,
  edges: CollectionInfo,
  { name }: CollectionInfo,
): Promise<boolean> {
  // In ids, a key follows the name and a slash.
  const prefix = `${name}/`;
  const range = { equal: [], lower: { value: prefix, inclusive: true } };
  for (const index of edges.indexes.filter((each) => belongsToCollection(edges, each)))
    for await (const [first] of transaction.reader(edges).scanIndex(index, range, { limit: 1 }))
      if (first !== undefined && (first.values[0] as string).startsWith(prefix)) return true;
  return false;
}
