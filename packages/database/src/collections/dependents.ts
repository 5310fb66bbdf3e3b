// The dependencies that SQL creates between collections, for the callers that change collections without SQL.

import {
  sqlKindOf,
  sqlNameOf,
  sqlSchemaOf,
  type Catalog,
  type CollectionInfo,
  type SqlName,
  sequenceNamesOf,
} from '@themisdb/catalog';
import { themisError } from '@themisdb/protocol';

function dependsOn(other: CollectionInfo, { id, name, sql }: CollectionInfo): boolean {
  if (other.id === id) return false;
  if (sql?.isSchema === true) return other.sql?.schema === sql.schema;
  if (sql?.enum !== undefined)
    return other.columns?.some((column) => column.sql?.enum?.oid === sql.enum!.oid) === true;
  const isIt = (used: SqlName | undefined): boolean =>
    used?.name === (sql?.routine?.name ?? sqlNameOf({ name, sql })) &&
    used.schema === sqlSchemaOf({ name, sql });
  if (sql?.routine !== undefined)
    return other.sql?.triggers?.some((trigger) => isIt(trigger.function)) === true;
  const { result, parameters = [] } = other.sql?.routine ?? {};
  if (
    [result, ...parameters.map(({ type }) => type)].some(isIt) ||
    other.columns?.some((column) => isIt(column.sql?.domain) || isIt(column.sql?.composite))
  )
    return true;
  if (sql?.sequence !== undefined && sequenceNamesOf(other).includes(name)) return true;
  return other.sql?.view?.sources.includes(name) === true;
}

/**
 * Checks that no view reads a collection, that it is not the sequence or the type of a column, and that it is not a schema
 * with objects.
 *
 * @param visible The caller's catalog. The error names a dependent collection only if this catalog has it.
 * @throws COLLECTION_IN_USE
 */
export function mustHaveNoDependents(
  collection: CollectionInfo,
  { whole, visible }: { readonly whole: Catalog; readonly visible: Catalog },
): void {
  const { namespace, name } = collection;
  const other = whole.collections(namespace).find((each) => dependsOn(each, collection));
  if (other === undefined) return;
  const kind = sqlKindOf(other);
  const shown = visible.byId(other.id) === undefined ? `a ${kind}` : `the ${kind} ${other.name}`;
  throw themisError('COLLECTION_IN_USE', {
    message: `${name} cannot be dropped or renamed, because ${shown} depends on it; drop that first, or use DROP or ALTER in SQL`,
    details: { namespace, collection: name },
  });
}
