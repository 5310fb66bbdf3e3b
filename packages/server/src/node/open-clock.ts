import type { Env } from '@themisdb/base';
import { ClusterClock, type ClusterNodes } from '@themisdb/cluster';
import { nodeOfProcess } from '../config/process-ids.ts';
import type { ServerConfig } from '../config/server-config.ts';

/**
 * Opens this node's cluster clock. The processes of one server share a wall clock, so together they
 * count as one time source.
 */
export async function openClock(
  { cluster, engine, processes }: ServerConfig,
  env: Env,
  nodes: ClusterNodes,
): Promise<ClusterClock> {
  const servers = (): number[][] => {
    const byServer = new Map<number, number[]>();
    for (const id of nodes.memberIds) {
      const server = nodeOfProcess(id, processes);
      byServer.set(server, [...(byServer.get(server) ?? []), id]);
    }
    byServer.delete(nodeOfProcess(nodes.nodeId, processes));
    return [...byServer.values()];
  };
  const clock = await ClusterClock.open({
    env,
    disk: engine === 'memory' ? undefined : env.disk,
    peers: { servers, read: (node, deadlineMs) => nodes.clockAt(node, { deadlineMs }) },
    maxOffsetMs: cluster.maxClockOffsetMs,
  });
  nodes.clock = clock;
  return clock;
}
