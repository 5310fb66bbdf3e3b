import type { Cluster, Manager, WaitOptions } from '@themisdb/cluster';
import { themisError } from '@themisdb/protocol';
import { here, manager, type Placement } from './placement.ts';
import type { RequestContext } from './request-context.ts';

const waitMsMax = 120_000;

/** Returns the cluster manager. @throws MOVE_REFUSED if the database is not sharded. */
export function managerOf({ services: { cluster } }: RequestContext): Manager {
  if (cluster.manager !== undefined) return cluster.manager;
  throw themisError('MOVE_REFUSED', {
    message:
      'this server has one shard and no other nodes: add a shard with themisdb add-shard, or prepare for more nodes with themisdb init-shard',
  });
}

/** Explains why no manager can be elected, if this node cannot reach a majority of the voters of shard 1. */
export function lostMajorityOf({ leadership, nodes, replica }: Cluster): string | undefined {
  if (leadership.leader !== undefined || !leadership.isMember) return undefined;
  const voters = replica
    .status()
    .members.filter(({ isVoter }) => isVoter)
    .map(({ nodeId }) => nodeId);
  const down = voters.filter((id) => id !== nodes.nodeId && nodes.peerOf(id)?.state !== 'up');
  if (2 * down.length < voters.length) return undefined;
  return `shard-001 has no majority, because these nodes are unreachable: ${down.join(', ')}; restart them, or run themisdb recover if they are permanently lost`;
}

/** Places a request for the manager's status. Without a majority, waiting is futile, so this node responds. */
export function managerIfElectable({ services: { cluster } }: RequestContext): Placement {
  return lostMajorityOf(cluster) === undefined ? manager : here;
}

/** The timeout and abort signal with which a request waits for a cluster change. */
export function waitOf(ctx: RequestContext): WaitOptions {
  return { timeoutMs: Math.min(waitMsMax, ctx.deadline.remainingMs()), signal: ctx.signal };
}
