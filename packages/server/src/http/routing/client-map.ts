import { crc32c, utf8Encode } from '@themisdb/base';
import type { ShardMapResponse } from '@themisdb/protocol';
import { shardName, tokenText, type ShardMap } from '@themisdb/sharding';
import type { Services } from '../../requests/services.ts';

interface CachedMap {
  readonly map: ShardMap;
  readonly version: string;
  readonly response: ShardMapResponse;
}

/** Every response carries the map's version, so the map is cached until a range or a leader changes. */
const cachedMaps = new WeakMap<Services['cluster'], CachedMap>();

/**
 * The shard map for clients. Its version is a checksum of the content, so nodes with the same map report
 * the same version.
 */
export function clientMap({ cluster, data: { shardMap: map } }: Services): ShardMapResponse {
  const leaderOf = (shard: number): string | undefined => {
    const leader = cluster.shards.get(shard)?.leader;
    return leader === undefined ? undefined : cluster.nodes.urlOf(leader);
  };
  const last = cachedMaps.get(cluster);
  const version = `${cluster.shardsVersion} ${cluster.nodes.addressesVersion}`;
  if (last?.map === map && last.version === version) return last.response;
  const ranges = map.ranges.map(({ start, shard }) => ({
    first: tokenText(start),
    shard_id: shardName(shard),
    leader_url: leaderOf(shard),
  }));
  const response = { version: crc32c(utf8Encode(JSON.stringify(ranges))).toString(16), ranges };
  cachedMaps.set(cluster, { map, version, response });
  return response;
}
