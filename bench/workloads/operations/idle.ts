import { setTimeout as sleep } from 'node:timers/promises';
import { startThemisCluster } from '../../harness/themis-cluster.ts';
import { ours, type Workload } from '../../harness/workload.ts';

export const idle: Workload = {
  name: 'idle',
  title: 'the share of a core that the busiest of three idle nodes uses',
  defaults: { shards: [1000], seconds: 30 },
  async *run(context) {
    for (const shards of context.shards) {
      const { nodes, stop } = await startThemisCluster(context, context.nodes, { shards });
      try {
        // The last changes of leader must be over.
        await sleep(3000 * context.seconds);
        const before = nodes.map((node) => node.cpuSeconds());
        await sleep(1000 * context.seconds);
        const used = Math.max(...nodes.map((node, n) => node.cpuSeconds() - before[n]!));
        yield ours(`${shards} shards`, (100 * used) / context.seconds, '% CPU');
      } finally {
        await stop();
      }
    }
  },
};
