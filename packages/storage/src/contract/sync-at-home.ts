import { isThemisError } from '@themisdb/base';
import type { Store } from './store.ts';
import type { TokenRange } from '@themisdb/sharding';

/**
 * Asks a shard in this node's region whether the definitions that the node has of a namespace are current. Every shard
 * with tokens takes part in changing or dropping a definition, but only the catalog shard knows of new ones.
 * Calls `syncCatalog` if they are not, if no range is placed in this region, or without a namespace.
 */
export function syncAtHome(
  store: Store,
  namespace: string | undefined,
  syncCatalog: Store['syncCatalog'] = () => store.syncCatalog(),
): Promise<void> | undefined {
  const range = namespace === undefined ? undefined : store.placement?.homeRange(namespace);
  if (range === undefined) return syncCatalog();
  return areDefinitionsCurrent(store, namespace!, range).then((isCurrent) =>
    isCurrent ? undefined : syncCatalog(),
  );
}

/** Whether the shard of a range has the same definitions of a namespace as this node. */
export async function areDefinitionsCurrent(
  store: Store,
  namespace: string,
  range: TokenRange,
): Promise<boolean> {
  const transaction = store.begin({ readOnly: true });
  try {
    transaction.useDefinitions(transaction.catalog.collections(namespace), false);
    await transaction.pin([range]);
    await transaction.validate();
    return true;
  } catch (error) {
    if (!isThemisError(error)) throw error;
    return false;
  } finally {
    transaction.rollback();
  }
}
