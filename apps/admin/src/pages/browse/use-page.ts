import { keepPreviousData, useQuery, type UseQueryResult } from '@tanstack/react-query';
import type { Entity } from '@themisdb/client';
import { sqlObjects, type CollectionBody, type SqlResponse } from '@themisdb/protocol';
import { selectionQuery, type Selection } from '../../components/filters/filters.ts';
import { sqlSelection } from '../../components/filters/sql-selection.ts';
import { isTable, keyColumn } from '../../lib/tables.ts';
import { clientOf, queryClient } from '../../server/client.ts';
import { collectionsChanged } from '../../server/collections.ts';
import { runAsText } from './rows.ts';

export const pageRows = 500;

type Choice = Pick<Selection, 'filters' | 'sort'>;

interface Page {
  /** One row more than `pageRows` means that there is a next page. */
  readonly rows: readonly unknown[];
  /** The key of each row, or null in a view. */
  readonly keys: readonly (string | null)[];
  readonly columns?: SqlResponse['columns'];
}

/** Fetches a page of rows with SQL, or of documents with AQL. */
export function usePage(
  collection: CollectionBody,
  { filters, sort }: Choice,
  page: number,
): UseQueryResult<Page> {
  const read = isTable(collection) ? readRows : readDocuments;
  return useQuery({
    queryKey: ['documents', collection.namespace, collection.name, filters, sort, page],
    placeholderData: keepPreviousData,
    queryFn: ({ signal }) => read(collection, { filters, sort }, page * pageRows, signal),
  });
}

/** Refetches the pages and the counts after a write, which can also have reached other tables. */
export async function dataChanged(namespace: string): Promise<void> {
  await Promise.all([
    queryClient.invalidateQueries({ queryKey: ['documents', namespace] }),
    collectionsChanged(namespace),
  ]);
}

async function readRows(
  table: CollectionBody,
  { filters, sort }: Choice,
  offset: number,
  signal: AbortSignal,
): Promise<Page> {
  const isView = table.sql?.kind === 'view';
  const selection = sqlSelection(table, filters, `${isView ? 'NULL' : keyColumn(table)}, *`, sort);
  const response = await runAsText(
    table,
    `${selection}\nLIMIT $1 OFFSET $2`,
    [String(pageRows + 1), String(offset)],
    signal,
  );
  const columns = response.columns.slice(1);
  return {
    columns,
    keys: response.rows.map((row) => row[0] ?? null),
    rows: sqlObjects({ ...response, columns, rows: response.rows.map((row) => row.slice(1)) }),
  };
}

async function readDocuments(
  { namespace, name, model }: CollectionBody,
  { filters, sort }: Choice,
  offset: number,
  signal: AbortSignal,
): Promise<Page> {
  const { text, params } = selectionQuery({
    collection: name,
    filters,
    sort,
    offset,
    count: pageRows + 1,
  });
  const rows = await clientOf(namespace).query<Entity>(text, params, { signal }).all();
  return {
    rows: model === 'timeseries' ? rows.map(withIsoTime) : rows,
    keys: rows.map(({ _key }) => _key),
  };
}

/** The time of a point is stored in milliseconds since 1970. */
function withIsoTime(point: Entity): object {
  const { time } = point;
  return typeof time === 'number' ? { ...point, time: new Date(time).toJSON() ?? time } : point;
}
