// The parameter `audit` of a table. It is stored with PostgreSQL's storage parameters, so dumps and rewrites keep it.

import { CatalogIndex, type Catalog, type CollectionInfo, type CollectionSpec } from './catalog.ts';
import { entryWithOid } from './dependencies.ts';
import { oidOfCollection } from './oids.ts';
import { parentOf } from './partitions.ts';

/** The value has passed as a boolean of SQL, whose spellings of true begin like these. */
const isAuditOn = (option: string): boolean => /^audit=\s*(t|y|on|1)/i.test(option);

export function hasAuditOption({ sql }: Pick<CollectionSpec, 'sql'>): boolean {
  return sql?.tuning?.options?.some(isAuditOn) === true;
}

export const withAuditOption: CatalogIndex = CatalogIndex.where(hasAuditOption);

/**
 * Whether the reads of a table are audited. A partition follows its ancestors.
 *
 * @param table Can be an earlier definition, as for `asOf`.
 * @param catalog The current one.
 */
export function isAudited(table: CollectionInfo, catalog: Catalog): boolean {
  if (hasAuditOption(table)) return true;
  if (!catalog.has(table.namespace, withAuditOption)) return false;
  let current = entryWithOid(catalog, table.namespace, oidOfCollection(table));
  while (current !== undefined && !hasAuditOption(current)) current = parentOf(current, catalog);
  return current !== undefined;
}
