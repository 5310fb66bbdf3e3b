// Keeps the whole tables within their bound, and on shard 1 where they may be.
import type { CollectionInfo } from '@themisdb/catalog';
import {
  catalogShardId,
  rangesOfHome,
  ringRangeOfPrefix,
  shardName,
  transitHome,
  wholeHome,
  type ShardMap,
} from '@themisdb/sharding';
import type { WholeTables } from '../nodes/topology.ts';
import type { Policy } from '../state/cluster-state.ts';
import type { Suggestion } from './advice.ts';
import { overlaps, rangeOfSubject } from './policy-moves.ts';
import { systemRangeEnd } from './range-moves.ts';

const sum = (sizes: readonly (readonly [unknown, number])[]): number =>
  sizes.reduce((total, [, bytes]) => total + bytes, 0);

function largestGroup<Key>(
  sizes: readonly (readonly [CollectionInfo, number])[],
  keyOf: (table: CollectionInfo) => Key,
): (readonly [CollectionInfo, number])[] {
  const groups = new Map<Key, (readonly [CollectionInfo, number])[]>();
  for (const each of sizes) {
    const key = keyOf(each[0]);
    if (!groups.has(key)) groups.set(key, []);
    groups.get(key)!.push(each);
  }
  return [...groups.values()].reduce((a, b) => (sum(b) > sum(a) ? b : a), []);
}

/**
 * If the tables of a home exceed the bound, the largest is divided. But if even the largest database has at most half of the
 * bound, it moves away whole, which costs its queries less.
 *
 * @param mayMove False for a dropped table, and for one whose namespace is co-located.
 */
export function reportOnWholeTables(
  byTable: ReadonlyMap<CollectionInfo, number>,
  bytesMax: number,
  mayMove: (table: CollectionInfo) => boolean,
): WholeTables {
  const movable = [...byTable].filter(
    ([table]) => table.home !== transitHome && table.sql?.kind !== 'sequence' && mayMove(table),
  );
  const crowd = largestGroup(movable, ({ home }) => home);
  const [total, bytes] = [sum([...byTable]), sum(crowd)];
  if (bytes <= bytesMax) return { bytes: total };
  const database = largestGroup(crowd, ({ namespace }) => namespace);
  const [{ namespace, name, home }] = largestGroup(database, ({ id }) => id)[0]!;
  const movesWhole = home === wholeHome && sum(database) <= bytesMax / 2;
  return { bytes: total, excess: { bytes, namespace, table: name, movesWhole } };
}

/**
 * @param isFirstAllowed Whether every node may store data of users.
 * @param policies The range of a namespace is also that of a shard key value with its name, which may have a policy.
 */
export function suggestionForWholeTables(
  map: ShardMap,
  reports: ReadonlyMap<number, WholeTables>,
  isFirstAllowed: boolean,
  policies: readonly Policy[] = [],
): Suggestion | undefined {
  for (const [from, { excess }] of reports) {
    if (excess === undefined) continue;
    const { bytes, namespace, movesWhole } = excess;
    const isTaken = policies.some(
      ({ subject }) =>
        subject.type === 'shard_key' &&
        overlaps(rangeOfSubject(subject), ringRangeOfPrefix(namespace)),
    );
    const table = movesWhole && !isTaken ? undefined : excess.table;
    const reason = `the whole tables on ${shardName(from)} take ${Math.round(bytes / 1e6)} MB, more than cluster.wholeBytesMax`;
    return {
      type: table === undefined ? 'gather' : 'divide',
      from,
      to: undefined,
      reason,
      namespace,
      table,
    };
  }
  // Earlier versions have left shard 1 nothing but the system range.
  const [own, second] = map.rangesOf(catalogShardId);
  const range = rangesOfHome(wholeHome)[0]!;
  if (!isFirstAllowed || second !== undefined || own?.end !== systemRangeEnd) return undefined;
  const from = map.shardOf(range.start);
  const reason = `whole tables lie on ${shardName(from)}, but every node can read those of ${shardName(catalogShardId)}`;
  return { type: 'move', from, to: catalogShardId, range, reason };
}
