import type { Manager, WaitOptions } from '@themisdb/cluster';
import { themisError } from '@themisdb/protocol';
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

/** The timeout and abort signal with which a request waits for a cluster change. */
export function waitOf(ctx: RequestContext): WaitOptions {
  return { timeoutMs: Math.min(waitMsMax, ctx.remainingMs()), signal: ctx.signal };
}
