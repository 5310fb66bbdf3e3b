import type { ShardCalls, ShardService } from '@themisdb/cluster';
import { themisError } from '@themisdb/protocol';

import type { NodeEnv } from './node-env.ts';
import type { Endpoint, Network } from './network.ts';

/** Implements calls to remote shard leaders over the simulated network. */
export function shardCallsOver(network: Network, end: Endpoint, { timers }: NodeEnv): ShardCalls {
  const context = contextOf(end.id);
  return {
    callShard: (node, shard, body, { deadlineMs } = {}) => {
      const asked = network.call(end, node, (service) =>
        service.access.server.call(shard, body.slice(), context),
      );
      if (deadlineMs === undefined) return asked;
      const late = timers.sleep(deadlineMs).then(() => {
        throw themisError('REQUEST_TIMEOUT', { message: `node ${node} did not respond in time` });
      });
      return Promise.race([asked, late]);
    },
    streamShard: (node, shard, body) =>
      network.stream(end, node, (service, signal) =>
        service.access.server.stream(shard, body.slice(), { ...context, signal }),
      ),
  };
}

/** Returns a wrapper around `target` that intercepts the given methods. */
export function overriding<Target extends object>(
  target: Target,
  methods: Partial<Target>,
): Target {
  return new Proxy(target, {
    get(_, name) {
      const member = methods[name as keyof Target] ?? target[name as keyof Target];
      return typeof member === 'function' ? member.bind(target) : member;
    },
  });
}

type CallContext = Parameters<ShardService['call']>[2];

function contextOf(nodeId: number): CallContext {
  return {
    peer: { nodeId } as CallContext['peer'],
    signal: new AbortController().signal,
    remainingMs: () => undefined,
  };
}
