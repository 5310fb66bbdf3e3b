// The dependencies that SQL creates between collections, for the callers that change collections without SQL.

import {
  shownNameOf,
  sqlKindOf,
  type Catalog,
  type CollectionInfo,
  bySchema,
  dependentsOf,
  brokenBy,
  ownersOfSequence,
  type NewColumns,
} from '@themisdb/catalog';
import { themisError } from '@themisdb/protocol';

function dependentOn(collection: CollectionInfo, whole: Catalog): CollectionInfo | undefined {
  const { id, namespace, sql } = collection;
  return [
    ...(sql?.kind === 'schema' && sql.schema !== undefined
      ? whole.lookup(namespace, bySchema, sql.schema)
      : []),
    ...ownersOfSequence(whole, collection),
    ...dependentsOf(collection, whole).map(({ entry }) => entry),
  ].find((each) => each.id !== id);
}

/** An error names a dependent collection only if the caller sees it. */
export function shownDependent(other: CollectionInfo, visible: Catalog): string {
  return visible.byId(other.id) === undefined
    ? `a ${sqlKindOf(other)}`
    : `the ${sqlKindOf(other)} ${shownNameOf(other)}`;
}

/** @throws COLLECTION_IN_USE if a view, a policy or a function needs the columns as they are. */
export function mustKeepDependents(
  table: CollectionInfo,
  change: NewColumns,
  { whole, visible }: { readonly whole: Catalog; readonly visible: Catalog },
): void {
  const [broken] = brokenBy(table, change, whole);
  if (broken === undefined) return;
  const { entry, part, column } = broken;
  const user = `${part.kind === 'policy' ? 'a policy of ' : ''}${shownDependent(entry, visible)}`;
  throw themisError('COLLECTION_IN_USE', {
    message: `${shownNameOf(table)} cannot be changed in this way, because ${user} depends on ${column === undefined ? 'its columns' : `the column ${column}`}; drop that first`,
    details: { namespace: table.namespace, collection: table.name },
  });
}

/**
 * Checks that no other definition uses a collection, and that it is not a schema with objects.
 * @throws COLLECTION_IN_USE
 */
export function mustHaveNoDependents(
  collection: CollectionInfo,
  { whole, visible }: { readonly whole: Catalog; readonly visible: Catalog },
): void {
  const { namespace, name } = collection;
  const other = dependentOn(collection, whole);
  if (other === undefined) return;
  throw themisError('COLLECTION_IN_USE', {
    message: `${shownNameOf(collection)} cannot be dropped or renamed, because ${shownDependent(other, visible)} depends on it; drop that first, or use DROP or ALTER in SQL`,
    details: { namespace, collection: name },
  });
}
