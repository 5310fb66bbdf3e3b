import { hasOnlyWholeTables, type Catalog } from '@themisdb/catalog';
import {
  type TokenRange,
  catalogShardId,
  rangesOfHome,
  wholeHome,
  type ShardMap,
} from '@themisdb/sharding';
import type { CatalogView, OwnedRanges, TableScope } from '@themisdb/storage';
import { ringTokenOfKey } from '@themisdb/storage/catalog';
import { coversRanges } from '@themisdb/storage/format';

interface Deps {
  readonly snapshots: { readonly map: ShardMap };
  catalog(): Catalog;
}

const owners = new WeakMap<OwnedRanges, boolean>();

/** The answer is cached, because every statement asks, and arithmetic on bigints is slow. */
export function ownsWholeHome(owned: OwnedRanges): boolean {
  let isOwner = owners.get(owned);
  if (isOwner === undefined)
    owners.set(owned, (isOwner = coversRanges(owned, rangesOfHome(wholeHome))));
  return isOwner;
}

/** Whether one shard has all data, or shard 1 all that a statement is expected to need. */
export function isOnFirstShard(deps: Deps, scope: TableScope | undefined): boolean {
  const { map } = deps.snapshots;
  if (map.shards.length === 1) return true;
  if (scope === undefined || !ownsWholeHome(map.rangesOf(catalogShardId))) return false;
  return scope.isWhole || hasOnlyWholeTables(deps.catalog(), scope.namespace);
}

/** Returns the ring tokens of the keys that a shard cannot place itself, because it may never have heard of their table's home. */
export function ringRangesOfFirstUse(
  catalog: CatalogView,
  keys: readonly Uint8Array[],
): TokenRange[] {
  return keys.flatMap((key) => {
    const { home, schemaVersion } = catalog.collectionOf(key) ?? {};
    if (home === undefined || schemaVersion !== 1) return [];
    const start = ringTokenOfKey(catalog, key)!;
    return { start, end: start + 1n };
  });
}
