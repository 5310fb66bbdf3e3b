import { isThemisError } from '@themisdb/base';
import { findRelation, mustRelation } from '@themisdb/planner';
import type { pg } from '@themisdb/sql';
import { catalogShardId, rangesOfUndivided, shardName } from '@themisdb/sharding';
import { areDefinitionsCurrent, syncAtHome } from '@themisdb/storage';
import type { CollectionInfo } from '@themisdb/catalog';
import type { SessionCatalog } from '../session-catalog.ts';

/**
 * Brings the definitions that this node knows up to date, within its region if possible. It may miss new objects, so a
 * caller that does not find a name must still ask the catalog shard.
 */
export function syncDefinitions(
  catalog: SessionCatalog,
  syncCatalog?: () => Promise<void> | undefined,
): Promise<void> | undefined {
  const {
    database: { store },
    namespace,
  } = catalog.session;
  // A new object could hide one in a later schema of the search path.
  const suffices = store.placement !== undefined && catalog.path.fallbacks.length === 0;
  return syncAtHome(store, suffices ? namespace : undefined, syncCatalog);
}

/** Returns the current definition of a relation. */
export async function currentRelation(
  catalog: SessionCatalog,
  name: pg.RangeVar,
): Promise<CollectionInfo> {
  const { session } = catalog;
  const {
    database: { store },
    namespace,
  } = session;
  const find = (): CollectionInfo =>
    mustRelation(name, { catalog: session.catalog, namespace, ...catalog.path });
  const known = findRelation(name, { catalog: session.catalog, namespace, ...catalog.path });
  if (known !== undefined && (await isCurrentAtOwnShard(catalog, known))) return known;
  await syncDefinitions(catalog);
  try {
    return find();
  } catch (error) {
    if (!isThemisError(error)) throw error;
    await store.syncCatalog();
    return find();
  }
}

/** A table that lies on another shard must be usable while shard 1 is down. */
async function isCurrentAtOwnShard(
  { session, path }: SessionCatalog,
  table: CollectionInfo,
): Promise<boolean> {
  const { store } = session.database;
  const placement = store.placementOf(table);
  return (
    placement.type === 'whole' &&
    placement.shard !== shardName(catalogShardId) &&
    path.fallbacks.length === 0 &&
    (await areDefinitionsCurrent(store, session.namespace, rangesOfUndivided(table)![0]!))
  );
}
