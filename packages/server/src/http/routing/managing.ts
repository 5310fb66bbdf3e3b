import type { Manager, WaitOptions } from '@themisdb/cluster';
import { themisError } from '@themisdb/protocol';
import type { Exchange } from './exchange.ts';

const waitMsMax = 120_000;

/** MOVE_REFUSED for data that is not sharded. */
export function managerOf({ services: { cluster } }: Exchange): Manager {
  if (cluster.manager !== undefined) return cluster.manager;
  const way = cluster.nodes.hasOthers
    ? 'start every node again with cluster.shards 2 or more'
    : 'start it again with --cluster-node 1 --cluster-listen HOST:PORT, or with cluster.shards 2 or more';
  throw themisError('MOVE_REFUSED', {
    message: `this database was started for a single shard: ${way}, and from then on it grows while it runs`,
  });
}

/** How long a request waits for a change of the cluster. */
export function waitOf(exchange: Exchange): WaitOptions {
  return { timeoutMs: Math.min(waitMsMax, exchange.remainingMs()), signal: exchange.signal };
}
