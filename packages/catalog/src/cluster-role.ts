import { systemNamespace, themisError } from '@themisdb/protocol';
import type { Catalog, CollectionInfo } from './catalog.ts';

/** A cluster has one of these roles, in which it is read-only, while it has a system collection of that name. */
export const readOnlyRoles = ['standby', 'demoted'] as const;

export function clusterRoleOf(
  catalog: Pick<Catalog, 'find'>,
): 'primary' | (typeof readOnlyRoles)[number] {
  if (catalog.find(systemNamespace, 'standby') !== undefined) return 'standby';
  return catalog.find(systemNamespace, 'demoted') === undefined ? 'primary' : 'demoted';
}

/** A standby has a system collection of this name while it follows only some shards of its primary. */
export const partialMarker = 'partial';

/** The system collection in which a cluster lists its erasures. A standby follows it. */
export const erasuresCollection = 'erasures';

/** Returns the warning that the readers of such a standby get. */
export function partialStandbyWarning(catalog: Pick<Catalog, 'find'>): string | undefined {
  return (
    catalog.find(systemNamespace, partialMarker) &&
    'shards of the primary are unavailable, so this standby has the later changes of only the other shards, and may show a part of a transaction'
  );
}

/** Logins, temporary tables and the copies that a standby fills can be written in any role. @throws READ_ONLY */
export function mustBePrimary(catalog: Pick<Catalog, 'find'>, written?: CollectionInfo): void {
  const role = clusterRoleOf(catalog);
  if (
    role === 'primary' ||
    written?.namespace === systemNamespace ||
    written?.sql?.schema?.startsWith('pg_temp_') === true
  )
    return;
  if (role === 'standby' && written?.state === 'hidden') return;
  throw themisError('READ_ONLY', {
    message: `this cluster is read-only, because it ${role === 'standby' ? 'is a standby' : 'has handed over to its standby'}; write to the primary`,
  });
}
