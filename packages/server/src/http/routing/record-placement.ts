// Keeps idempotency records off shards that are down, so that a write depends only on the shards of its data.
//
// A key determines the shard of its record, and a retry must find that record, so the server never stores
// it elsewhere on its own. It names another ring token instead, and the client changes its key. That is safe
// only if no request with the old key can have had an effect:
//
// 1. The client sends X-Themis-First-Attempt only while no server has started any of its attempts.
// 2. The server refuses before it starts the request.
// 3. A node that has forwarded the request with an unknown outcome reports that outcome instead of a refusal.

import type { Cluster } from '@themisdb/cluster';
import { themisError } from '@themisdb/protocol';
import { tokenOfShardKey, tokenText, type ShardMap } from '@themisdb/sharding';
import type { RequestContext } from './request-context.ts';

/**
 * Refuses a first attempt whose record would be stored at `token` on a shard without a leader.
 *
 * @throws IDEMPOTENCY_SHARD_DOWN, unless no other shard has a leader either.
 */
export async function mustReachRecord(ctx: RequestContext, token: bigint): Promise<void> {
  const { cluster, data } = ctx.services;
  const shard = data.shardMap.shardOf(token);
  const leadership = cluster.shards.get(shard);
  if (leadership === undefined || cluster.reachesLeader(leadership)) return;
  const other = availableToken(cluster, data.shardMap, token);
  if (other === undefined) return;
  // A client that is still sending its body may see only a broken connection.
  if (ctx.takesStream) for await (const _ of ctx.rawStream());
  throw themisError('IDEMPOTENCY_SHARD_DOWN', {
    message: `shard ${shard}, which would store the record of this Idempotency-Key, has no leader; send the request again with @${other} appended to the key`,
    details: { shard, ring_token: other },
  });
}

/**
 * Appends a ring token of an available shard to a transaction id. The key of a commit ends with the id unless
 * the client knows a shard that the transaction writes.
 */
export function withAvailableToken(id: string, cluster: Cluster, map: ShardMap): string {
  const token =
    map.shards.length > 1 ? availableToken(cluster, map, tokenOfShardKey(id)) : undefined;
  return token === undefined ? id : `${id}@${token}`;
}

/** Returns a ring token of a shard with a leader, preferably this node. `seed` spreads the choice over the shards. */
function availableToken(cluster: Cluster, { ranges }: ShardMap, seed: bigint): string | undefined {
  const offset = Number((seed >> 32n) % BigInt(ranges.length));
  let found: bigint | undefined;
  for (let i = 0; i < ranges.length; i++) {
    const { shard, start } = ranges[(offset + i) % ranges.length]!;
    const leadership = cluster.shards.get(shard);
    if (leadership === undefined || !cluster.reachesLeader(leadership)) continue;
    if (leadership.isLeading) return tokenText(start);
    // A member knows its leader, whereas other nodes have only a hint.
    if (found === undefined || leadership.isMember) found = start;
  }
  return found === undefined ? undefined : tokenText(found);
}
