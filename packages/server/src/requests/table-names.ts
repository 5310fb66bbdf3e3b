// The API takes and shows the names that tables have in SQL. A grant holds their exact names, so that it never covers
// another table, which may be created later or in another of its namespaces.

import {
  exactName,
  exactNameOf,
  findNamed,
  shownNameOf,
  type Catalog,
  type CollectionInfo,
} from '@themisdb/catalog';
import { allNamespaces, type Grant } from '@themisdb/database';
import { isName, parseTableName } from '@themisdb/protocol';
import type { Services } from './services.ts';

/** Returns the name under which grants are asked about a table, which need not exist. */
export function checkedNameIn(services: Services, namespace: string, shown: string): string {
  const catalog = services.database.store.catalog();
  const [table] = tablesNamed(shown, catalog, [namespace]);
  return table?.name ?? grantedName(shown, catalog, [namespace]);
}

export function withStoredGrants<Body extends { readonly grants?: readonly Grant[] | undefined }>(
  services: Services,
  body: Body,
): Body {
  const grants = body.grants?.map((grant) => withNames(services, grant, grantedName));
  return grants === undefined ? body : { ...body, grants };
}

/** A name is translated only if sending it back grants the same table. */
export function shownGrants(services: Services, grants: readonly Grant[]): Grant[] {
  return grants.map((grant) =>
    withNames(services, grant, (stored, ...place) => {
      const [table] = tablesNamed(stored, ...place);
      const shown = table === undefined ? stored : shownNameOf(table);
      return grantedName(shown, ...place) === grantedName(stored, ...place) ? shown : stored;
    }),
  );
}

type Place = readonly [catalog: Catalog, namespaces: readonly string[]];

function withNames(
  { database }: Services,
  grant: Grant,
  rename: (name: string, ...place: Place) => string,
): Grant {
  if (grant.collections === undefined) return grant;
  const catalog = database.store.catalog();
  const namespaces = grant.namespaces.includes(allNamespaces)
    ? catalog.namespaces()
    : grant.namespaces;
  return {
    ...grant,
    collections: grant.collections.map((name) => rename(name, catalog, namespaces)),
  };
}

/** The name of a collection is kept unless it stands for one table. */
function grantedName(given: string, ...place: Place): string {
  if (!isName(given)) return exactName(parseTableName(given));
  const [only, ...others] = new Set(tablesNamed(given, ...place).map(exactNameOf));
  return only === undefined || others.length > 0 ? given : only;
}

function tablesNamed(shown: string, ...[catalog, namespaces]: Place): CollectionInfo[] {
  return namespaces.flatMap(
    (namespace) => findNamed(shown, (name) => catalog.find(namespace, name)) ?? [],
  );
}
