import { expect } from 'vitest';
import { ListClients } from '../servers/list-clients.ts';
import { Operator } from '../servers/operator.ts';
import { ServerCluster } from '../servers/server-cluster.ts';

const items = 400;

/**
 * Splits a cluster of one shard several times under load. During each split a random server loses power or is
 * killed, at a random time within the few hundred milliseconds that a split takes.
 */
export function splitWithCrashes(seed: number, nodes: number, splits: number): Promise<void> {
  const cluster = new ServerCluster({ seed, nodes, shards: 1, syncMs: 3, engineMs: 3 });
  return cluster.run(async () => {
    await cluster.start();
    const prng = cluster.prng.fork();
    const [operator, lists] = [new Operator(cluster, 1), new ListClients(cluster)];
    const client = cluster.client();
    await lists.prepare(client);
    await (await client.createCollection({ name: 'items' })).createIndex({ fields: ['n'] });
    await client.query(`FOR n IN 1..${items} INSERT { n } INTO items`).all();
    let isRunning = true;
    const work = ['a', 'b'].map((name) => lists.run(name, 150, () => isRunning));
    for (let n = 0; n < splits; n++) {
      await operator.split();
      await cluster.sleep(150 * prng.float());
      const victim = prng.pick(cluster.servers);
      victim.stop(prng.pick(['kill', 'power failure'] as const));
      await cluster.sleep(prng.pick([100, 3000]));
      victim.start();
    }
    await operator.untilBalanced();
    isRunning = false;
    await Promise.all(work);
    await operator.checkPlacement();
    await lists.check(client);
    const sum = 'RETURN SUM(FOR item IN items FILTER item.n > 0 RETURN item.n)';
    expect(await client.query(sum).all()).toEqual([(items * (items + 1)) / 2]);
    const map = await client.request<{ ranges: unknown[] }>('GET', '/v1/shard-map');
    expect(map.ranges).toHaveLength(splits + 1);
  });
}
