import type { Env } from '@themisdb/base';
import { ClusterClock, type ClusterNodes } from '@themisdb/cluster';
import type { ServerConfig } from '../config/server-config.ts';

/** Opens this node's cluster clock. */
export async function openClock(
  { cluster, engine }: ServerConfig,
  env: Env,
  nodes: ClusterNodes,
): Promise<ClusterClock> {
  const servers = (): number[] =>
    nodes.hasOthers ? nodes.memberIds.filter((id) => id !== nodes.nodeId) : [];
  const clock = await ClusterClock.open({
    env,
    disk: engine === 'memory' ? undefined : env.disk,
    peers: { servers, read: (node, deadlineMs) => nodes.clockAt(node, { deadlineMs }) },
    maxOffsetMs: cluster.maxClockOffsetMs,
  });
  nodes.clock = clock;
  return clock;
}
