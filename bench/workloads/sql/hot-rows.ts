import { ours, type Workload } from '../../harness/workload.ts';
import { metrics } from '../cost/meters.ts';
import { requestKinds, startLayout, warmUp } from '../cost/requests.ts';

const delayMs = 5;

/** Every transaction updates the only branch. If it kept that lock until its sync, each would need a sync of its own. */
export const hotRows: Workload = {
  name: 'hot-rows',
  title: `syncs for a TPC-B transaction, with 16 clients and ${delayMs} ms added to each sync`,
  defaults: { warmUp: 6, rounds: 6 },
  async *run(context) {
    const preload = new URL(`slow-sync.js?ms=${delayMs}`, import.meta.url);
    const tpcb = requestKinds({ ...context, only: [] }, ['tpcb'])[0]!;
    const server = await startLayout(context, '1x1', {
      nodeFlagsOf: () => ['--import', preload.href],
    });
    const measure = async (
      each: number,
      clients: number,
    ): Promise<{ syncs: number; ms: number }> => {
      const end = await metrics(server.nodes, context.folder);
      const [count, startMs] = [each * clients, performance.now()];
      await tpcb.send(server, count, clients);
      const ms = (performance.now() - startMs) / count;
      return { ms, syncs: (await end())['log syncs']! / count };
    };
    try {
      await warmUp(server, [tpcb], context.warmUp);
      const alone = await measure(100, 1);
      if (!(alone.syncs >= 1 && alone.ms >= delayMs))
        throw new Error(`a single client did not wait for slow syncs: ${JSON.stringify(alone)}`);
      const { syncs, ms } = await measure(
        Math.ceil((context.rounds * tpcb.count) / tpcb.clients),
        tpcb.clients,
      );
      yield ours('TPC-B', syncs, 'syncs');
      yield ours('rate', 1000 / ms, 'commits/s');
    } finally {
      await server.stop();
    }
  },
};
