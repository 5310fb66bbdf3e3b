import { shownName, type CollectionBody, type GraphBody } from '@themisdb/protocol';
import { writeFilters, type Filter } from '../../components/filters/filters.ts';
import { columnPairs, isTable, tableName } from '../../lib/tables.ts';
import { pathTo } from '../../routing/address.ts';
import { clientOf } from '../../server/client.ts';

/** Returns the address of the row that a column references. A key that contains a null references nothing. */
export function referencePath(
  { namespace, foreignKeys = [] }: CollectionBody,
  column: string,
  valueOf: (column: string) => unknown,
): string | undefined {
  // A column such as a tenant's id can be part of several keys. The shortest describes it best.
  const [key] = foreignKeys
    .filter((each) => columnPairs(each).some((pair) => pair.column === column))
    .sort((a, b) => columnPairs(a).length - columnPairs(b).length);
  if (key === undefined) return undefined;
  const filters = columnPairs(key).map((pair): Filter => ({
    field: pair.references,
    operator: '==',
    value: valueOf(pair.column) ?? null,
  }));
  if (filters.some(({ value }) => value === null)) return undefined;
  return pathTo(['browse', namespace, key.references.collection], {
    filter: writeFilters(filters),
  });
}

/** Whether a collection is the given one, one of its partitions, or a table of which it is a partition. */
function sharingRows(
  collection: CollectionBody,
  collections: readonly CollectionBody[],
): (name: string) => boolean {
  const withPartitions = (name: string): string[] => [
    name,
    ...(collections
      .find((each) => each.name === name)
      ?.partitioning?.partitions.flatMap(withPartitions) ?? []),
  ];
  const own = withPartitions(collection.name);
  return (name) => withPartitions(name).some((each) => own.includes(each));
}

/** Names the triggers that a deletion or its Undo would fire. */
export async function triggersOf(
  table: CollectionBody,
  collections: readonly CollectionBody[],
): Promise<readonly string[]> {
  if (!isTable(table)) return [];
  const sharesRows = sharingRows(table, collections);
  // In `tgtype`, 4 stands for INSERT and 8 for DELETE.
  const { rows } = await clientOf(table.namespace).sql<{ name: string }>(
    `SELECT DISTINCT tgname AS name FROM pg_trigger
     WHERE tgrelid = ANY ($1::text[]::regclass[]) AND tgtype & 12 <> 0 AND tgenabled <> 'D' AND NOT tgisinternal`,
    [collections.filter(({ name }) => sharesRows(name)).map(tableName)],
  );
  return rows.map(({ name }) => name);
}

/** Names the tables that a deletion from this one can change, by the action of a foreign key or of a graph. */
export function dependentsOf(
  collection: CollectionBody,
  collections: readonly CollectionBody[],
  graphs: readonly GraphBody[],
): readonly string[] {
  const sharesRows = sharingRows(collection, collections);
  const edges = graphs
    .flatMap(({ edgeDefinitions }) => edgeDefinitions)
    .filter(({ from, to, onDelete }) => onDelete === 'cascade' && [...from, ...to].some(sharesRows))
    .map((definition) => definition.collection);
  return collections
    .filter(
      ({ name, foreignKeys = [] }) =>
        edges.includes(name) ||
        foreignKeys.some(
          ({ references, onDelete = 'restrict' }) =>
            onDelete !== 'restrict' && sharesRows(references.collection),
        ),
    )
    .map(shownName);
}
