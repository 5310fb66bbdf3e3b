// A partition is an ordinary table with a check for its bounds. It and its parent name each other; a restore of single
// tables can leave a name that is not returned, and such a name means nothing.

import type { Catalog, CollectionInfo } from './catalog.ts';
import type { PartitionBound } from './sql-definition.ts';
import type { StoredSql } from './stored-sql.ts';

export interface Partition {
  readonly table: CollectionInfo;
  readonly bound: PartitionBound;
}

export function partitionsOf(parent: CollectionInfo, catalog: Catalog): Partition[] {
  return (parent.sql?.partitioning?.partitions ?? []).flatMap(({ name, bound }) => {
    const table = (catalog.reader?.whole ?? catalog).find(parent.namespace, name);
    return table?.sql?.partitionOf === parent.name ? { table, bound } : [];
  });
}

export function parentOf(
  { namespace, name, sql }: CollectionInfo,
  catalog: Catalog,
): CollectionInfo | undefined {
  const parent =
    sql?.partitionOf === undefined ? undefined : catalog.find(namespace, sql.partitionOf);
  return parent?.sql?.partitioning?.partitions.some((each) => each.name === name)
    ? parent
    : undefined;
}

/** A table, and its partitions at all levels. */
export function partitionTree(table: CollectionInfo, catalog: Catalog): CollectionInfo[] {
  return [
    table,
    ...partitionsOf(table, catalog).flatMap((each) => partitionTree(each.table, catalog)),
  ];
}

/** The condition that the rows of a partition satisfy, including that of its ancestors. */
export function boundCheckOf({ sql }: CollectionInfo): StoredSql | undefined {
  return sql?.checks?.find(({ isBound }) => isBound)?.text;
}

/** The partitions that hold rows. A table without partitions is its own leaf. */
export function partitionLeaves(table: CollectionInfo, catalog: Catalog): CollectionInfo[] {
  return partitionTree(table, catalog).filter(({ sql }) => sql?.partitioning === undefined);
}

/** Names a partition so that the privileges and the policies of `parent` apply instead of its own. */
export function throughParent(
  partition: CollectionInfo,
  parent: CollectionInfo,
  catalog: Catalog,
  privileges: string = 'r',
): CollectionInfo {
  if (catalog.reader === undefined || partition === parent) return partition;
  return {
    ...partition,
    use: {
      privileges,
      ...parent.use,
      collection: partition,
      parent: parent.use?.collection ?? parent,
    },
  };
}
