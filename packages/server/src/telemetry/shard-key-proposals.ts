// Proposes shard keys for the whole tables that are written. Columns belong together if a foreign key connects them, or if they
// have the same name. The family on which the most searches filter becomes the key of its tables, and so on for the rest.

import {
  encryptionOf,
  isTemporary,
  objectKindOf,
  parentOf,
  partitionTree,
  shownNameOf,
  type Catalog,
  type CollectionInfo,
  type ColumnSpec,
} from '@themisdb/catalog';
import { tableText } from '@themisdb/planner';
import { columnOfAttribute, type ShardKeyProposal } from '@themisdb/protocol';
import { hasTypeOfShardKey, statementForShardKey } from '@themisdb/sql-session';
import { columnPairsOf, type Store } from '@themisdb/storage';
import type { StatementTotals } from './statement-totals.ts';
import { usageOfTables, type TableUsage } from './table-usage.ts';

interface Table {
  readonly info: CollectionInfo;
  readonly usage: TableUsage;
}

interface Key {
  readonly table: Table;
  readonly column: string;
}

type Proposal = Omit<ShardKeyProposal, 'shard_id'> & { readonly first: CollectionInfo };

/** Tables with a smaller share of their shard's writes are not worth a change. */
const shareMin = 0.05;

/** Returns the proposals with the most writes first. */
export function proposeShardKeys(
  store: Pick<Store, 'catalog' | 'placementOf'>,
  statements: readonly StatementTotals[],
): ShardKeyProposal[] {
  const byNamespace = new Map<string, StatementTotals[]>();
  for (const each of statements) {
    if (!byNamespace.has(each.namespace)) byNamespace.set(each.namespace, []);
    byNamespace.get(each.namespace)!.push(each);
  }
  const catalog = store.catalog();
  const all = [...byNamespace]
    .flatMap(([namespace, own]) => proposalsFor(writtenTables(catalog, namespace, own)))
    .flatMap(({ first, ...proposal }) => {
      const { shard } = store.placementOf(first);
      return shard === undefined ? [] : { ...proposal, shard_id: shard };
    });
  const totals = new Map<string, number>();
  for (const { shard_id, writes } of all)
    totals.set(shard_id, (totals.get(shard_id) ?? 0) + writes);
  return all
    .filter(({ shard_id, writes }) => writes >= shareMin * totals.get(shard_id)!)
    .sort((a, b) => b.writes - a.writes);
}

function writtenTables(
  catalog: Catalog,
  namespace: string,
  statements: readonly StatementTotals[],
): Table[] {
  if (catalog.isColocated(namespace)) return [];
  const tables = catalog
    .collections(namespace)
    .filter((info) => info.home !== undefined && objectKindOf(info) === 'table')
    .filter((info) => !isTemporary(info.name) && parentOf(info, catalog) === undefined);
  // A partition has the shard key of its root.
  const roots = new Map(
    tables.flatMap((root) =>
      partitionTree(root, catalog).map((each) => [shownNameOf(each), root] as const),
    ),
  );
  return [...usageOfTables(statements, roots)]
    .map(([info, usage]) => ({ info, usage }))
    .filter(({ usage }) => usage.writes > 0)
    .sort((a, b) => b.usage.writes - a.usage.writes);
}

function proposalsFor(tables: readonly Table[]): Proposal[] {
  const proposals: Proposal[] = [];
  const open = new Set(tables);
  // The sort is stable, so of equal families that wins whose column comes first in its primary key.
  const families = familiesOf(tables).sort(
    (a, b) => sum(b, searchesBy) - sum(a, searchesBy) || b.length - a.length,
  );
  for (const family of families) {
    const keys = family.filter(
      ({ table }, n) => open.has(table) && family.findIndex((each) => each.table === table) === n,
    );
    if (!isUseful(keys)) continue;
    for (const { table } of keys) open.delete(table);
    proposals.push({
      ...describe(keys.map(({ table }) => table)),
      shard_key: columnOfAttribute(keys[0]!.column),
      searches_by_key: sum(keys, searchesBy),
      statements: keys.map(statementFor),
    });
  }
  return [...proposals, ...[...open].map(division)];
}

/** A whole primary key alone would only divide its table, and a shared name alone may be chance. */
function isUseful(keys: readonly Key[]): boolean {
  return keys.some((key) => {
    const primary = primaryKeyOf(key.table);
    return primary.includes(key.column)
      ? primary.length > 1 || keys.length > 1
      : searchesBy(key) > 0;
  });
}

function statementFor({ table: { info }, column }: Key): string {
  return statementForShardKey(tableText(info), info.sql?.primaryKey, column);
}

function division(table: Table): Proposal {
  return {
    ...describe([table]),
    searches_by_key: 0,
    statements: [`ALTER TABLE ${tableText(table.info)} SET (placement = divided)`],
  };
}

function describe(
  tables: readonly Table[],
): Pick<Proposal, 'first' | 'namespace' | 'tables' | 'writes' | 'searches'> {
  return {
    first: tables[0]!.info,
    namespace: tables[0]!.info.namespace,
    tables: tables.map(({ info }) => shownNameOf(info)),
    writes: sum(tables, ({ usage }) => usage.writes),
    searches: sum(tables, ({ usage }) => usage.searches),
  };
}

function familiesOf(tables: readonly Table[]): Key[][] {
  const parents = new Map<string, string>();
  // Every table may have an `id` of its own.
  const rootOf = (table: string, column: string): string => {
    let name = /^_?id$/i.test(column) ? `${table}/${column}` : column;
    while (parents.has(name)) name = parents.get(name)!;
    return name;
  };
  for (const { info } of tables)
    for (const key of info.foreignKeys ?? [])
      for (const { column, references } of columnPairsOf(key)) {
        const target = tables.find((each) => each.info.name === key.references.collection);
        const primary =
          references === '_key' ? target?.info.sql?.primaryKey?.columns[0] : undefined;
        const from = rootOf(info.name, column);
        const to = rootOf(key.references.collection, primary ?? references);
        if (from !== to) parents.set(from, to);
      }
  const families = new Map<string, Key[]>();
  for (const table of tables)
    for (const column of possibleKeys(table)) {
      const root = rootOf(table.info.name, column);
      if (!families.has(root)) families.set(root, []);
      families.get(root)!.push({ table, column });
    }
  return [...families.values()];
}

/**
 * The columns of the primary key, and then others that can become part of it: they never change, many rows share a value, and
 * most searches have it, if there are any.
 */
function possibleKeys(table: Table): readonly string[] {
  const { info, usage } = table;
  if (info.type === 'edge') return [];
  const allowed = (info.columns ?? [])
    .filter((column) => isAllowed(info, column))
    .map(({ name }) => name);
  const primary = primaryKeyOf(table);
  const others = allowed.filter(
    (column) =>
      !primary.includes(column) &&
      !usage.assigned.has(columnOfAttribute(column).toLowerCase()) &&
      !info.indexes.some(({ unique, fields }) => unique === true && fields.join() === column) &&
      (usage.searches === 0 || 2 * searchesBy({ table, column }) > usage.searches),
  );
  return [...primary.filter((name) => allowed.includes(name)), ...others];
}

function primaryKeyOf({ info }: Table): readonly string[] {
  return info.sql?.primaryKey?.columns ?? [];
}

/** Whether ALTER TABLE accepts the column as a shard key, and no row lacks it. */
function isAllowed(info: CollectionInfo, key: ColumnSpec): boolean {
  const { name, notNull } = key;
  return (
    notNull === true &&
    hasTypeOfShardKey(key) &&
    (/^[^_.[\]][^.[\]]*$/.test(name) || columnOfAttribute(name) !== name) &&
    encryptionOf(info, name) === undefined &&
    !info.foreignKeys?.some(({ column, onDelete }) => column === name && onDelete === 'set null')
  );
}

function searchesBy({ table, column }: Key): number {
  return table.usage.searchesBy.get(columnOfAttribute(column).toLowerCase()) ?? 0;
}

function sum<Item>(items: readonly Item[], count: (item: Item) => number): number {
  return items.reduce((total, item) => total + count(item), 0);
}
