import { crc32c, utf8Encode } from '@themisdb/base';
import type { ShardMapAnswer } from '@themisdb/protocol';
import { shardName, tokenText, type ShardMap } from '@themisdb/sharding';
import type { Services } from './services.ts';

interface Made {
  readonly map: ShardMap;
  readonly leaders: readonly (string | undefined)[];
  readonly answer: ShardMapAnswer;
}

/** Every answer carries the version, so the map is made again only when a range or a leader has changed. */
const lastMade = new WeakMap<Services['cluster'], Made>();

/** The shard map as clients get it. Its version is a checksum, so nodes that know the same name the same one. */
export function clientMap({ cluster, data: { shardMap: map } }: Services): ShardMapAnswer {
  const leaderOf = (shard: number): string | undefined => {
    const leader = cluster.shards.get(shard)?.leader;
    return leader === undefined ? undefined : cluster.nodes.urlOf(leader);
  };
  const last = lastMade.get(cluster);
  if (last?.map === map && map.shards.every((shard, n) => leaderOf(shard) === last.leaders[n])) {
    return last.answer;
  }
  const ranges = map.ranges.map(({ start, shard }) => ({
    first: tokenText(start),
    shard_id: shardName(shard),
    leader_url: leaderOf(shard),
  }));
  const answer = { version: crc32c(utf8Encode(JSON.stringify(ranges))).toString(16), ranges };
  lastMade.set(cluster, { map, leaders: map.shards.map(leaderOf), answer });
  return answer;
}
