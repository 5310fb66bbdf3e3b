import type { Manager, WaitOptions } from '@themisdb/cluster';
import { themisError } from '@themisdb/protocol';
import type { RequestContext } from './request-context.ts';

const waitMsMax = 120_000;

/** Returns the cluster manager. @throws MOVE_REFUSED if the database is not sharded. */
export function managerOf({ services: { cluster } }: RequestContext): Manager {
  if (cluster.manager !== undefined) return cluster.manager;
  throw themisError('MOVE_REFUSED', {
    message:
      'this server is not part of a cluster: start it with --cluster-node 1 --cluster-listen HOST:PORT, or with cluster.shards 2 or more; after that, nodes and shards can be added without a restart',
  });
}

/** The timeout and abort signal with which a request waits for a cluster change. */
export function waitOf(ctx: RequestContext): WaitOptions {
  return { timeoutMs: Math.min(waitMsMax, ctx.remainingMs()), signal: ctx.signal };
}
