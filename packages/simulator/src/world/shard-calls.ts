import type { ShardCalls, ShardService } from '@themisdb/cluster';
import { themisError } from '@themisdb/protocol';
import type { Shard } from '@themisdb/storage';
import type { NodeEnv } from './node-env.ts';
import type { Endpoint, Wires } from './wires.ts';

/** What a node asks the shards that others lead, over the simulated network. */
export function shardCallsOver(wires: Wires, end: Endpoint, { timers }: NodeEnv): ShardCalls {
  const context = contextOf(end.id);
  return {
    callShard: (node, shard, body, { deadlineMs } = {}) => {
      const asked = wires.call(end, node, (service) =>
        service.spanning!.server.call(shard, body.slice(), context),
      );
      if (deadlineMs === undefined) return asked;
      const late = timers.sleep(deadlineMs).then(() => {
        throw themisError('REQUEST_TIMEOUT', { message: `node ${node} did not answer in time` });
      });
      return Promise.race([asked, late]);
    },
    streamShard: (node, shard, body) =>
      wires.stream(end, node, (service, signal) =>
        service.spanning!.server.stream(shard, body.slice(), { ...context, signal }),
      ),
  };
}

/** The shard with some of its methods replaced. */
export function overriding(shard: Shard, methods: Partial<Shard>): Shard {
  return new Proxy(shard, {
    get(_, name: keyof Shard) {
      const member = methods[name] ?? shard[name];
      return typeof member === 'function' ? member.bind(shard) : member;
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
