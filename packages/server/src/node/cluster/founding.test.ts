import { expect, test } from 'vitest';
import { longTest } from '@themisdb/testing/effort';
import { SimulatedCluster } from '../../testing/simulated-cluster.ts';

test(
  'of six initial nodes five vote in shard 1, and the sixth serves as a learner',
  longTest,
  async () => {
    const cluster = await SimulatedCluster.start(6, {
      'cluster.shards': 2,
      'cluster.manageMs': 300,
    });
    const last = cluster.nodes[5]!;
    const { members } = (await last.send('GET', '/api/admin/cluster')).json.nodes[5];
    expect(members.map(({ is_voter }: { is_voter: boolean }) => is_voter)).toEqual([
      true,
      true,
      true,
      true,
      true,
      false,
    ]);
    expect((await last.send('POST', '/collections', { json: { name: 'c' } })).status).toBe(201);
    while ((await last.send('PUT', '/entity/c/k', { json: {} })).status >= 300)
      await cluster.sleep(50);
  },
);
