import { peakMiB } from '../../harness/process-memory.ts';
import { startThemisCluster } from '../../harness/themis-cluster.ts';
import { ours, type Context, type Workload } from '../../harness/workload.ts';

const addedShards = 200;

export const shardMemory: Workload = {
  name: 'shard-memory',
  title: 'the memory that each further empty shard takes on the manager and on a router',
  async *run(context) {
    const few = await peaksOf(context, 2);
    const many = await peaksOf(context, 2 + addedShards);
    for (const role of ['manager', 'router'] as const)
      yield ours(role, Math.max(0, many[role] - few[role]) / addedShards, 'MiB');
  },
};

async function peaksOf(
  context: Context,
  shards: number,
): Promise<Record<'manager' | 'router', number>> {
  const cluster = await startThemisCluster(context, 3, { shards });
  try {
    const router = await cluster.startRouter();
    return { manager: peakMiB((await cluster.leader()).pid!), router: peakMiB(router.pid!) };
  } finally {
    await cluster.stop();
  }
}
