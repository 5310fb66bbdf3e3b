// Strategy: an operation is repeated once for each of its steps and each replica that takes part. That replica's
// server is killed as soon as the step has been logged, and restarted later. Transactions, a change feed, cursors and
// schema changes run throughout, and are checked at the end, together with the checksums of all replicas.
import type { ThemisClient } from '@themisdb/client';
import { expect, test } from 'vitest';
import { sampleByEffort } from '@themisdb/testing/effort';
import type { OnLogLine } from './world/node-env.ts';
import { ignoreUnavailable, ListClients } from './servers/list-clients.ts';
import { Operator } from './servers/operator.ts';
import { ServerCluster } from './servers/server-cluster.ts';
import { urlOf, type SimServer } from './world/sim-server.ts';

type Fields = Parameters<OnLogLine>[2];
type Step = readonly [message: string, matches?: (fields: Fields) => boolean];

const items = 100;
const sum = (items * (items + 1)) / 2;

/** Runs `operate` on a new cluster under load, and then checks the results of the load. */
function underLoad(
  { seed, shards }: { readonly seed: number; readonly shards: number },
  operate: (cluster: ServerCluster, operator: Operator) => Promise<void>,
): Promise<void> {
  const cluster = new ServerCluster({ seed, nodes: 3, shards, syncMs: 3, engineMs: 3 });
  return cluster.run(async () => {
    await cluster.start();
    const operator = new Operator(cluster, shards);
    // Nodes are replaced, so each request needs the current addresses.
    const client = (): ThemisClient =>
      cluster.client({
        urls: (operator.contacts ?? operator.members).map(({ id }) => urlOf(id)),
        timeoutMs: 8000,
      });
    const lists = new ListClients(cluster, client);
    await lists.prepare(client());
    await client().createCollection({ name: 'items' });
    await client().query(`FOR n IN 1..${items} INSERT { n } INTO items`).all();
    let isRunning = true;
    const repeat = async (work: () => Promise<unknown>): Promise<number> => {
      let successes = 0;
      for (; isRunning; await cluster.sleep(300))
        await work().then(() => successes++, ignoreUnavailable);
      return successes;
    };
    const readSlowly = async (): Promise<void> => {
      let total = 0;
      const text = 'FOR item IN items FILTER item.n > 0 RETURN item.n';
      for await (const n of client().query<number>(text, {}, { batchSize: 20 })) {
        total += n;
        await cluster.sleep(5);
      }
      expect(total).toBe(sum);
    };
    const toggleIndex = async (): Promise<unknown> => {
      const collection = client().collection('items');
      const index = (await collection.indexes()).find(({ name }) => name === 'byN');
      // A repeated request may find that its first attempt has taken effect.
      return index === undefined
        ? collection.createIndex({ name: 'byN', fields: ['n'] })
        : collection.dropIndex('byN').catch(() => undefined);
    };
    const load = Promise.all([
      repeat(readSlowly),
      repeat(toggleIndex),
      lists.run('a', 150, () => isRunning),
      lists.follow(() => isRunning),
    ]);
    await Promise.race([operate(cluster, operator), load]);
    isRunning = false;
    const [cursors, schemaChanges] = await load;
    expect(Math.min(cursors, schemaChanges, lists.size)).toBeGreaterThan(5);
    await operator.checkPlacement();
    await lists.check(client());
    await readSlowly();
  });
}

/** Kills the victim when any server logs the step, and resolves once the victim has been restarted. */
async function killAt(
  cluster: ServerCluster,
  [message, matches]: Step,
  victim: () => SimServer,
): Promise<void> {
  await new Promise<void>((resolve, reject) => {
    void cluster.sleep(60_000).then(() => reject(new Error(`no server logged "${message}"`)));
    cluster.onLog = (_server, _level, logged, fields) => {
      if (logged === message && matches?.(fields) !== false) resolve();
    };
  });
  // A simulated process cannot die in the middle of a turn: its pending promises would set new timers.
  await cluster.sleep(0);
  const server = victim();
  server.stop(cluster.prng.pick(['kill', 'power failure'] as const));
  await cluster.sleep(cluster.prng.pick([100, 2500]));
  server.start();
  // A node that has been removed meanwhile never becomes ready.
  for (let n = 0; n < 30 && !(await cluster.isReady(server)); n++) await cluster.sleep(100);
}

const splitSteps: readonly Step[] = [
  ['moving a range of tokens'],
  ...['copied', 'prepared', 'sealed', 'decided', 'committed'].map((name): Step => [
    'a split has completed a step',
    ({ step }) => step === name,
  ]),
];

test.each(sampleByEffort([1, 2, 3], 1, 2))(
  'a split survives the death of node %i at each of its steps',
  (node) =>
    underLoad({ seed: node, shards: 1 }, async (cluster, operator) => {
      for (const step of splitSteps) {
        await Promise.all([
          killAt(cluster, step, () => cluster.servers[node - 1]!),
          operator.split(),
        ]);
        await operator.untilBalanced();
      }
      const map = await cluster.client().request<{ ranges: unknown[] }>('GET', '/v1/shard-map');
      expect(map.ranges).toHaveLength(splitSteps.length + 1);
    }),
);

const count = (list: unknown): number => (list as unknown[] | undefined)?.length ?? 0;
const isOfData = ({ shard }: Fields): boolean => shard === 2;
const moveSteps: readonly Step[] = [
  ['placing a replica', isOfData],
  ['membership changed', (fields) => isOfData(fields) && count(fields['learners']) > 0],
  ['fetching a snapshot', isOfData],
  ['a snapshot was installed', isOfData],
  ['membership changed', (fields) => isOfData(fields) && count(fields['votersOutgoing']) > 0],
  ['the group has removed this replica; deleting its data', isOfData],
];

test.each(
  sampleByEffort(
    ['the leader', 'the follower that stays', 'the replica that leaves', 'the new replica'],
    1,
  ),
)('a replica move survives the death of %s at each of its steps', (role) =>
  underLoad({ seed: role.length, shards: 2 }, async (cluster, operator) => {
    for (const step of moveSteps) {
      const { shards } = await cluster
        .client({ urls: [urlOf(operator.members[0]!.id)] })
        .request<{ shards: { leader: number }[] }>('GET', '/api/admin/cluster');
      const leader = operator.members.find(({ id }) => id === shards[1]!.leader)!;
      const [leaving, staying] = operator.members.filter((server) => server !== leader);
      const victims: Record<string, () => SimServer> = {
        'the leader': () => leader,
        'the follower that stays': () => staying!,
        'the replica that leaves': () => leaving!,
        'the new replica': () => cluster.servers.at(-1)!,
      };
      operator.contacts = [leader, staying!];
      await Promise.all([killAt(cluster, step, victims[role]!), operator.addNode(leaving)]);
      operator.retire(leaving!);
      await operator.untilBalanced();
    }
  }),
);
