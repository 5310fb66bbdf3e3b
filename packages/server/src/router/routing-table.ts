import { allNodes, type NodeAddress } from '@themisdb/cluster';
import { tokenText } from '@themisdb/sharding';
import { hearWhoOwnsWhat, ownStatus } from '../http/observing/topology.ts';
import type { Services } from '../http/routing/services.ts';

/** All that a router knows of its cluster. An outdated table costs a hop, as every node answers every request. */
export interface RoutingTable {
  readonly nodes: readonly NodeAddress[];
  /** The nodes that take requests. */
  readonly ready: readonly number[];
  /** In ascending order of their first tokens, which are 16 hexadecimal digits. */
  readonly ranges: readonly { readonly first: string; readonly leader?: number | undefined }[];
  /** Serial numbers of certificates. */
  readonly revoked: readonly string[];
}

/** The table as this node knows it. */
export async function routingTableOf(services: Services): Promise<RoutingTable> {
  const { cluster, data, access } = services;
  const [all] = await Promise.all([
    allNodes(cluster.nodes, ownStatus(services)),
    hearWhoOwnsWhat(services),
  ]);
  const { members } = data.replica.status();
  return {
    nodes: members.flatMap(({ nodeId }) => cluster.nodes.addressOf(nodeId) ?? []),
    ready: all.filter(({ readiness }) => readiness === 'ok').map(({ id }) => id),
    ranges: data.shardMap.ranges.map(({ start, shard }) => {
      return { first: tokenText(start), leader: cluster.shards.get(shard)?.leader };
    }),
    revoked: access.book.revocations().map(({ serial }) => serial),
  };
}
