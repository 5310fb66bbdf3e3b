import type { OpenDatabase } from '@themisdb/database';
import { parseLsn } from '@themisdb/pgwire';
import { systemNamespace, type FollowerBody } from '@themisdb/protocol';
import { clusterRoleOf } from '@themisdb/catalog';
import { msOfTimestamp } from '@themisdb/storage';
import { readRecords } from '../replication/records.ts';
import { holderOf, isLost, versionBefore } from '../replication/slots.ts';
import { allSubscriptions } from './publications.ts';

export interface Follower extends Pick<FollowerBody, 'kind' | 'name' | 'namespace' | 'state'> {
  /** It has the changes of its source up to this time. */
  readonly timeMs: number | undefined;
}

/** Lists the subscriptions and the slots of all databases. */
export async function listFollowers(database: OpenDatabase): Promise<Follower[]> {
  const catalog = database.store.catalog();
  if (catalog.find(systemNamespace, 'replication') === undefined) return [];
  const origins = await readRecords(database, 'origin');
  const found = allSubscriptions(catalog).map(({ id, name, namespace, isEnabled }): Follower => {
    const timeMs = origins.get(String(id))?.timeMs;
    return {
      kind: 'subscription',
      name,
      namespace,
      timeMs,
      state:
        !isEnabled || clusterRoleOf(catalog) !== 'primary'
          ? 'inactive'
          : timeMs === undefined
            ? 'copying'
            : 'following',
    };
  });
  for (const slot of (await readRecords(database, 'slot')).values())
    found.push({
      kind: 'slot',
      name: slot.name,
      namespace: slot.namespace,
      timeMs: msOfTimestamp(versionBefore(parseLsn(slot.confirmedLsn))),
      state: (await isLost(database, slot))
        ? 'lost'
        : holderOf(slot, database) === undefined
          ? 'inactive'
          : 'following',
    });
  return found;
}
