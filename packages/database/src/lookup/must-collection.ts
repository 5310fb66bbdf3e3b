import { suggest } from '@themisdb/base';
import { defaultNamespace, themisError } from '@themisdb/protocol';
import {
  type Catalog,
  type CollectionInfo,
  findNamed,
  isListed,
  mustHoldEntities,
  mustHoldRows,
  shownNameOf,
} from '@themisdb/catalog';

/**
 * Looks up a collection by its name, or by that of its table in SQL.
 *
 * @throws COLLECTION_NOT_FOUND, which suggests a similar name, or NAMESPACE_NOT_FOUND.
 */
export function mustCollection(catalog: Catalog, namespace: string, name: string): CollectionInfo {
  return mustHoldEntities(mustCatalogEntry(catalog, namespace, name));
}

/** Like `mustCollection`, for the operations that name no key, and so also work on a partitioned table. */
export function mustTable(catalog: Catalog, namespace: string, name: string): CollectionInfo {
  return mustHoldRows(mustCatalogEntry(catalog, namespace, name));
}

/** Like `mustCollection`, but also finds the views, sequences, types and schemas of SQL. */
export function mustCatalogEntry(
  catalog: Catalog,
  namespace: string,
  name: string,
): CollectionInfo {
  const found = findNamed(name, (each) => catalog.find(namespace, each));
  if (found !== undefined) return found;
  const names = catalog.collections(namespace).filter(isListed).map(shownNameOf);
  if (names.length === 0 && namespace !== defaultNamespace) {
    const isKnown = catalog.namespaces().includes(namespace);
    if (!isKnown) throw namespaceNotFound(catalog, namespace);
  }
  const shown = JSON.stringify(name.slice(0, 300));
  const hint = suggest(name, names);
  throw themisError('COLLECTION_NOT_FOUND', {
    message: `there is no collection ${shown} in namespace ${namespace}${hint === undefined ? '' : `; did you mean ${hint}?`}`,
    details: {
      collection: name.slice(0, 300),
      ...(hint === undefined ? {} : { suggestion: hint }),
    },
  });
}

function namespaceNotFound(catalog: Catalog, namespace: string): Error {
  const hint = suggest(namespace, catalog.namespaces());
  return themisError('NAMESPACE_NOT_FOUND', {
    message: `there is no namespace ${namespace}${hint === undefined ? '.' : `; did you mean ${hint}?`} A namespace begins with its first collection`,
    details: { namespace, ...(hint === undefined ? {} : { suggestion: hint }) },
  });
}
