import { themisError } from '@themisdb/protocol';
import {
  type Catalog,
  type CollectionInfo,
  isTemporary,
  oidRanges,
  byOwnedOid,
  partsOf,
} from '@themisdb/catalog';
import type { IdSource } from '../contract/id-source.ts';

export interface OidSource {
  readonly ids: IdSource;
  catalog(): Catalog;
}

/** Allocates consecutive oids for a collection or its parts, and resolves with the first. @throws LIMIT_EXCEEDED */
export async function takeOids(
  source: OidSource,
  { namespace, name }: Pick<CollectionInfo, 'namespace' | 'name'>,
  count: number,
): Promise<number> {
  const range = isTemporary(name) ? 'temporary' : 'permanent';
  const { first, end } = oidRanges[range];
  const isFree = (oid: number): boolean =>
    oid < end && !source.catalog().has(namespace, byOwnedOid, oid);
  for (;;) {
    const used = (await source.ids.take(range, count)) - 1;
    if (first + used + count <= end) return first + used;
    if (range === 'permanent')
      throw themisError('LIMIT_EXCEEDED', {
        message: 'this cluster has used up its object identifiers; load a dump into a new cluster',
      });
    const oid = first + (used % (end - first));
    if (Array.from({ length: count }, (_, n) => oid + n).every(isFree)) return oid;
  }
}

/**
 * Gives an oid to each new part of a definition, and forgets those of the parts that were dropped since `before`. Other
 * oids stay reserved, because a restore creates some indexes and foreign keys later.
 */
export async function withPartOids(
  source: OidSource,
  info: CollectionInfo,
  before?: CollectionInfo,
): Promise<CollectionInfo> {
  const parts = new Set(partsOf(info));
  const oids = new Map(Object.entries(info.partOids ?? {}));
  const added = [...parts].filter((part) => !oids.has(part));
  const dropped = before === undefined ? [] : partsOf(before).filter((part) => !parts.has(part));
  if (added.length + dropped.length === 0) return info;
  const first = added.length === 0 ? 0 : await takeOids(source, info, added.length);
  for (const [n, part] of added.entries()) oids.set(part, first + n);
  for (const part of dropped) oids.delete(part);
  return { ...info, partOids: Object.fromEntries(oids) };
}
