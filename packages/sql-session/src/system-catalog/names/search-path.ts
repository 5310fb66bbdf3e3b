// The schemas of a namespace, and the order in which a session searches them.

import { type Catalog, bySchema } from '@themisdb/catalog';
import { sqlTree } from '@themisdb/planner';

export interface SearchPath {
  /** The schemas of the setting that exist. New objects are created in the first. */
  readonly listed: readonly string[];
  /** The schemas in which unqualified names are looked up, after `pg_catalog`. */
  readonly searchPath: readonly string[];
  /** Empty unless the setting names `pg_catalog`. */
  readonly beforeCatalog: readonly string[];
  /** Those of them whose objects another session can hide, by creating one in a schema that the setting names earlier. */
  readonly fallbacks: readonly string[];
  readonly temporarySchema: string | undefined;
  /** The schemas that exist, also those that the caller may not see. */
  readonly existing: Pick<ReadonlySet<string>, 'has'>;
}

const defaultSearchPath = '"$user", public';

/** A schema exists as long as it has a collection, which can be the one that stands for the schema itself. */
function schemasOf(catalog: Catalog, namespace: string): SearchPath['existing'] {
  return {
    has: (name) => sqlTree.schemaNames.includes(name) || catalog.has(namespace, bySchema, name),
  };
}

export function namesIn(setting: string): readonly string[] {
  if (setting === defaultSearchPath) return ['$user', 'public'];
  return Array.from(setting.matchAll(/"((?:[^"]|"")*)"|[^\s,]+/g), ([plain, quoted]) =>
    quoted === undefined
      ? plain.replace(/[A-Z]+/g, (word) => word.toLowerCase())
      : quoted.replaceAll('""', '"'),
  );
}

/** Evaluates the setting `search_path`. */
export function searchPathOf(
  setting: string,
  {
    userName,
    temporarySchema,
  }: { readonly userName: string; readonly temporarySchema: string | undefined },
  catalog: Catalog,
  namespace: string,
): SearchPath {
  const existing = schemasOf(catalog, namespace);
  const listed: string[] = [];
  let preferred: string | undefined;
  for (const name of namesIn(setting)) {
    const schema = name === '$user' ? userName : name === 'pg_temp' ? temporarySchema : name;
    if (schema === undefined || listed.includes(schema)) continue;
    if (existing.has(schema) || name === 'pg_temp') listed.push(schema);
    // Nearly every path begins with a "$user" for which no schema is ever created.
    if (!name.startsWith('pg_') && (name !== '$user' || existing.has(schema))) preferred ??= schema;
  }
  const first =
    temporarySchema === undefined || listed.includes(temporarySchema) ? [] : [temporarySchema];
  const searchPath = [...first, ...listed].filter(
    (schema) => existing.has(schema) && schema !== 'pg_catalog',
  );
  const fallbacks = searchPath.filter(
    (schema) => schema !== preferred && schema !== temporarySchema,
  );
  const beforeCatalog = listed.slice(0, Math.max(0, listed.indexOf('pg_catalog')));
  return { listed, searchPath, beforeCatalog, fallbacks, temporarySchema, existing };
}
