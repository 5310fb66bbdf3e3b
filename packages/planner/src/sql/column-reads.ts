// SELECT can be granted on some columns of a table. Every reference to a column goes through `Column.get`, which records
// it here. The plan carries the result in `CollectionUse`, and the transaction compares it with the reader's grants.

import type { CollectionInfo } from '@themisdb/catalog';
import { tableColumns } from './collection-table.ts';
import type { BindContext } from './context.ts';
import { partitionIdColumn } from './partitions.ts';
import type { Table } from './scope.ts';

/** These are computed from the primary key. */
const identifying: ReadonlySet<string> = new Set([
  '_key',
  '_id',
  '_urn',
  'ctid',
  partitionIdColumn,
]);

/** Returns a table, as made by `tableOver`, whose columns record their use. */
export function withRecordedReads(table: Table, context: BindContext): Table {
  const collection = table.collection!;
  const read = context.attributesRead(collection);
  if (read === undefined) return table;
  const columns = table.columns.map((column) => ({
    ...column,
    get() {
      for (const attribute of attributesBehind(column.name, collection)) read.add(attribute);
      return column.get();
    },
  }));
  return { ...table, columns };
}

/** No grant can name any other system column, so reading one needs SELECT on the table. */
function attributesBehind(column: string, collection: CollectionInfo): readonly string[] {
  const { attribute = column, spec } =
    tableColumns(collection).find(({ name }) => name === column) ?? {};
  if (spec !== undefined || !identifying.has(attribute)) return [attribute];
  return collection.sql?.primaryKey?.columns ?? [attribute];
}
