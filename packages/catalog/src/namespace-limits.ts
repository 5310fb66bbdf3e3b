import type { Catalog } from './catalog.ts';
import type { NamespaceLimits } from './sql-definition.ts';
import { databaseEntryName } from './sql-names.ts';

/** Returns undefined for a namespace without any limit. */
export function limitsOf(catalog: Catalog, namespace: string): NamespaceLimits | undefined {
  return catalog.find(namespace, databaseEntryName)?.sql?.database?.limits;
}
