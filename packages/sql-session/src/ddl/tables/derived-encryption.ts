// A table that is made from a query must not hold in plaintext what its sources encrypt.
import {
  encryptionOf,
  hasServerKeys,
  withServerKeys,
  type CollectionInfo,
  type ColumnSpec,
  type EncryptionSpec,
} from '@themisdb/catalog';
import { eachNode, tableColumns, type BoundStatement, type PlanNode } from '@themisdb/planner';
import type { Ddl } from '../ddl-context.ts';

type Fields = EncryptionSpec['fields'];

/**
 * Returns the fields to encrypt. A plain copy of a table's column is encrypted like that column. Any other could have been
 * computed from an encrypted one, if the query reads such a table.
 *
 * @param mayReadUnseen Whether the query calls code that could read any table.
 */
export function encryptedResults(
  { columns: results, plan }: BoundStatement,
  columns: readonly ColumnSpec[],
  ddl: Ddl,
  mayReadUnseen: boolean,
): Fields {
  const { catalog, namespace } = ddl.schema;
  // An id can name a row of any table.
  const followsIds = eachNode(plan.root).some(readsById);
  const isReachable =
    (mayReadUnseen || followsIds) &&
    (catalog.reader?.whole ?? catalog).has(namespace, withServerKeys);
  if (!isReachable && !plan.reads.some(hasServerKeys)) return {};
  const entries = results!.flatMap(({ tableOid, columnNumber }, i) => {
    const source = ddl.relations.relation(tableOid)?.collection;
    const searches = source === undefined ? [] : searchesIn(source, columnNumber);
    return searches === undefined || i >= columns.length
      ? []
      : [[columns[i]!.name, searches] as const];
  });
  return Object.fromEntries(entries);
}

function readsById({ type }: PlanNode): boolean {
  return type === 'lookup' || type === 'traversal' || type === 'path-search';
}

function searchesIn(source: CollectionInfo, columnNumber: number): Fields[string] | undefined {
  if (source.sql?.view !== undefined && source.sql.kind !== 'materialized view') return [];
  if (!hasServerKeys(source)) return undefined;
  const { name, attribute, spec } = tableColumns(source)[columnNumber - 1]!;
  // An undeclared column can hold whole documents.
  return spec === undefined && !name.startsWith('_') ? [] : encryptionOf(source, attribute);
}

/** Adds fields to those that a table encrypts. */
export function withFields(
  encryption: EncryptionSpec | undefined,
  fields: Fields,
): EncryptionSpec | undefined {
  if (Object.keys(fields).length === 0) return encryption;
  return { ...encryption, fields: { ...fields, ...encryption?.fields } };
}
