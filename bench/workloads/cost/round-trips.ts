import pg from 'pg';
import { sqlUrlOf } from '../../harness/programs.ts';
import { startThemisCluster } from '../../harness/themis-cluster.ts';
import { ours, type Workload } from '../../harness/workload.ts';

const roundTripMs = 200;
const update = (id: number): string => `UPDATE t SET n = n + 1 WHERE id = ${id}`;
const cases: Readonly<Record<string, (newId: number) => readonly string[]>> = {
  'SELECT 1': () => ['SELECT 1'],
  'select by key': () => ['SELECT n FROM t WHERE id = 1'],
  'count(*)': () => ['SELECT count(*) FROM t WHERE n >= 0'],
  insert: (newId) => [`INSERT INTO t VALUES (${newId}, 0)`],
  'update by key': () => [update(1)],
  'three updates': () => ['BEGIN', update(1), update(2), update(3), 'COMMIT'],
};

/** The nodes talk through proxies with a long delay, so the elapsed time divided by that delay is the count. */
export const roundTrips: Workload = {
  name: 'round-trips',
  title: 'the sequential round trips between nodes for which an SQL client waits',
  defaults: { rounds: 3 },
  async *run(context) {
    for (const shards of context.shards) {
      const cluster = await startThemisCluster(context, 3, { shards, hasProxies: true });
      const clients = cluster.nodes.map((node) => new pg.Client(sqlUrlOf(node)));
      try {
        for (const client of clients) await client.connect();
        await clients[0]!.query('CREATE TABLE t (id int PRIMARY KEY, n int)');
        await clients[0]!.query('INSERT INTO t VALUES (1, 0), (2, 0), (3, 0)');
        cluster.network!.delayAll(roundTripMs / 2);
        let newId = 100;
        for (const [name, statements] of Object.entries(cases)) {
          const counts = [];
          for (const client of clients)
            counts.push(await fewest(client, context.rounds, () => statements(newId++)));
          yield ours(`${name} on 3x${shards}, best node`, Math.min(...counts), '');
          yield ours(`${name} on 3x${shards}, worst node`, Math.max(...counts), '');
        }
      } finally {
        await Promise.all(clients.map((client) => client.end()));
        cluster.network!.heal();
        await cluster.stop();
      }
    }
  },
};

async function fewest(
  client: pg.Client,
  rounds: number,
  statements: () => readonly string[],
): Promise<number> {
  let fastestMs = Infinity;
  for (let round = 0; round < rounds; round++) {
    const startMs = performance.now();
    for (const statement of statements()) await client.query(statement);
    fastestMs = Math.min(fastestMs, performance.now() - startMs);
  }
  return Math.round(fastestMs / roundTripMs);
}
