import { expect, test } from 'vitest';
import { longTest } from '@themisdb/testing/effort';
import { SimulatedCluster } from '../../testing/simulated-cluster.ts';

test(
  'with shards, other nodes report the true outcome of the commits of a lost node',
  longTest,
  async () => {
    const cluster = await SimulatedCluster.start(3, { 'cluster.shards': 2 });
    // The manager first spreads the leaders over the nodes.
    await cluster.sleep(30_000);
    const [owner, others] = [await cluster.leader(), await cluster.followers()];
    const done = async (...request: Parameters<typeof owner.send>): Promise<string> => {
      const response = await owner.send(...request);
      expect(response.status, response.text).toBeLessThan(300);
      return String(response.json.id);
    };
    const write = async (key: string, commits: boolean): Promise<Record<string, string>> => {
      await done('POST', '/collections?if_not_exists=true', { json: { name: 'c' } });
      const id = await done('POST', '/transaction/begin');
      const inside = { 'x-themis-transaction': id };
      await done('PUT', `/entity/c%2F${key}`, { json: {}, headers: inside });
      const headers = { ...inside, 'idempotency-key': id };
      if (commits) await done('POST', '/transaction/commit', { headers });
      return headers;
    };
    const [committed, open] = [await write('a', true), await write('b', false)];
    await cluster.stopNode(owner);
    for (const node of others) {
      const outcome = async (headers: Record<string, string>): Promise<unknown> => {
        const response = await node.send('POST', '/transaction/commit', { headers });
        expect(response.status).not.toBe(503);
        return response.code ?? response.json.state;
      };
      expect(await outcome(committed)).toBe('committed');
      expect(await outcome(open)).toBe('TRANSACTION_LOST');
      // The failed retry has stored a record under the idempotency key, so the original commit can no
      // longer succeed, even if it is still in flight.
      expect(await outcome({ ...open, 'if-match': 'x' })).toBe('IDEMPOTENCY_MISMATCH');
    }
  },
);
