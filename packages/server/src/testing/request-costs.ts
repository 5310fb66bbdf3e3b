import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { TestCluster, type TestNode } from './test-cluster.ts';
import type { TestRequest, TestResponse } from './test-server.ts';

/** What the whole cluster did for one request, according to its metrics. */
interface Cost {
  /** The shards that served a call. */
  readonly shards: number;
  /** The calls to all shards but the busiest one, which is on the node that runs the request. */
  readonly calls: number;
  /** The RPCs between nodes, each of which may carry many calls. Forwarding is not counted. */
  readonly rpcs: number;
  readonly entries: number;
  readonly checks: number;
}

type Counters = ReadonlyMap<string, number>;

/** Background work, such as raising a read timestamp limit, adds to some measurements but not to all. */
const attemptsMax = 100;
const counted = /^(themis_shard_\w+_total|themis_raft_last_index)(?:\{shard="(\w+)"\})? (\d+)$/gm;

async function countersOf({ nodes }: TestCluster): Promise<Counters> {
  const counters = new Map<string, number>();
  for (const { text } of await Promise.all(nodes.map((node) => node.send('GET', '/metrics'))))
    for (const [, name, shard, value] of text.matchAll(counted)) {
      const key = `${name} ${shard}`;
      const combine =
        name === 'themis_raft_last_index' ? Math.max : (a: number, b: number) => a + b;
      counters.set(key, combine(counters.get(key) ?? 0, Number(value)));
    }
  return counters;
}

function costBetween(before: Counters, after: Counters): Cost {
  const growth = (name: string): number[] =>
    [...after].flatMap(([key, value]) =>
      key.startsWith(`${name} `) ? value - (before.get(key) ?? 0) : [],
    );
  const sum = (values: readonly number[]): number => values.reduce((a, b) => a + b, 0);
  const calls = growth('themis_shard_calls_total');
  return {
    shards: calls.filter((count) => count > 0).length,
    calls: sum(calls) - Math.max(...calls),
    rpcs: sum(growth('themis_shard_rpcs_total')),
    entries: sum(growth('themis_raft_last_index')),
    checks: sum(growth('themis_shard_leadership_checks_total')),
  };
}

/** Tests the limits that `docs/explanation/scaling.md` states. None depends on the size of the cluster. */
export function describeRequestCosts(nodeCount: number, shardCount: number): void {
  describe(`${shardCount} shards on ${nodeCount} nodes`, () => {
    let cluster: TestCluster;
    let node: TestNode;
    let serial = 0;

    async function send(
      method: string,
      path: string,
      options?: TestRequest,
    ): Promise<TestResponse> {
      const response = await node.send(method, path, options);
      expect(response.status, response.text).toBeLessThan(300);
      return response;
    }

    const aql = (query: string, options?: TestRequest): Promise<TestResponse> =>
      send('POST', '/query/aql', { ...options, json: { query } });

    /** The number of shards must be exact, so a request whose keys happen to share a shard does not count. */
    async function expectCost(
      limits: Partial<Cost>,
      request: (n: number) => Promise<unknown>,
    ): Promise<void> {
      let excess: unknown[] = [];
      for (let attempt = 0; attempt < attemptsMax; attempt++) {
        const before = await countersOf(cluster);
        await request(serial++);
        // The second phase of a commit follows the response.
        await sleep(5);
        const cost = costBetween(before, await countersOf(cluster));
        excess = Object.entries(cost).filter(([name, value]) =>
          name === 'shards'
            ? value !== (limits.shards ?? value)
            : value > (limits[name as keyof Cost] ?? Infinity),
        );
        if (excess.length === 0) return;
        await sleep(attempt * 2);
      }
      expect(excess).toEqual([]);
    }

    beforeAll(async () => {
      cluster = await TestCluster.start(nodeCount, { 'cluster-shards': shardCount });
      node = cluster.nodes[1]!;
      for (const json of [
        { name: 'notes' },
        { name: 'people' },
        { name: 'orders', shardKey: 'tenant' },
        { name: 'lines', shardKey: 'tenant' },
      ])
        await send('POST', '/collections', { json });
      for (const [name, json] of [
        ['people', { fields: ['email'], unique: true }],
        ['people', { fields: ['code'] }],
        ['orders', { fields: ['tenant', 'number'], unique: true }],
      ] as const)
        await send('POST', `/collections/${name}/indexes`, {
          json: { type: 'persistent', ...json },
        });
      await aql('FOR n IN 1..20 INSERT { _key: CONCAT("p", n), email: n, code: n } INTO people');
      await aql(
        'FOR n IN 1..20 INSERT { _key: CONCAT("a:", n), tenant: "a", number: n } INTO orders',
      );
      await aql('FOR n IN 1..20 INSERT { tenant: "a", order: n } INTO lines');
    });

    afterAll(() => cluster.stop());

    const oneRead = { shards: 1, calls: 0, entries: 0, checks: 1 };
    const oneWrite = { shards: 1, calls: 0, rpcs: 0, entries: 1, checks: 0 };
    const eventual = { headers: { 'x-themis-consistency': 'eventual' } };
    const byKey = 'FOR p IN people FILTER p._key == "p1" RETURN p';

    const ofTenant = `FOR o IN orders FILTER o.tenant == "a" AND o.number > 3
      FOR l IN lines FILTER l.tenant == o.tenant AND l.order == o.number RETURN l`;
    const batchKeys = (n: number): string[] => [1, 2, 3].map((i) => `notes/${n}-${i}`);

    test('a get, or a query by key, reads one shard', async () => {
      await expectCost(oneRead, () => send('GET', '/entity/people/p1'));
      await expectCost(oneRead, () => aql(byKey));
    });

    test('a write of one entity is one log entry', async () => {
      await expectCost(oneWrite, (n) => send('PUT', `/entity/notes/k${n}`, { json: {} }));
      await expectCost(oneWrite, (n) => send('PATCH', '/entity/people/p1', { json: { n } }));
      await expectCost(oneWrite, (n) => send('POST', '/entity/notes', { json: { _key: `k${n}` } }));
      // A query is not forwarded. Its read and its commit go to the leader instead.
      await expectCost({ ...oneWrite, rpcs: 2 }, (n) =>
        aql(`UPDATE "p2" WITH { n: ${n} } IN people`),
      );
    });

    test('an insert with a unique value involves two shards', () =>
      expectCost({ shards: 2, calls: 3, entries: 3, checks: 0 }, (n) =>
        send('PUT', `/entity/people/new${n}`, { json: { email: `new${n}` } }),
      ));

    test('a lookup by a unique value reads two shards', () =>
      expectCost({ shards: 2, calls: 3, entries: 0, checks: 2 }, (n) =>
        aql(`FOR p IN people FILTER p.email == ${1 + (n % 20)} RETURN p`),
      ));

    test('a batch costs the shards of its entities', async () => {
      await expectCost({ shards: 3, calls: 6, entries: 5, checks: 0 }, (n) =>
        send('POST', '/batch/put', {
          json: { items: batchKeys(n).map((ref) => ({ ref, entity: { n } })) },
        }),
      );
      await expectCost({ shards: 3, calls: 6, entries: 0, checks: 3 }, (n) =>
        send('POST', '/batch/get', { json: { items: batchKeys(n) } }),
      );
    });

    test('an eventual read needs no leader', async () => {
      for (const request of [
        () => send('GET', '/entity/people/p1', eventual),
        () => aql(ofTenant, eventual),
      ])
        await expectCost({ ...oneRead, checks: 0, ...(nodeCount === 3 && { rpcs: 0 }) }, request);
    });

    test('a read of all shards costs a few RPCs for each node', async () => {
      for (const query of [
        'FOR p IN people FILTER p.code == 3 RETURN p',
        'FOR p IN people FILTER p.absent == 1 RETURN p',
      ])
        await expectCost({ rpcs: 4 * nodeCount, entries: 0, checks: shardCount }, () => aql(query));
    });

    test('shards that a write only reads log nothing', () =>
      expectCost({ rpcs: 5 * nodeCount + 4, entries: 2, checks: 2 * shardCount }, (n) =>
        aql(`FOR p IN people FILTER p.code == 3 UPDATE p WITH { n: ${n} } IN people`),
      ));

    test('a new collection is one log entry', () =>
      expectCost({ calls: 0, rpcs: 0, entries: 1 }, (n) =>
        send('POST', '/collections', { json: { name: `c${n}` } }),
      ));

    test('a join within one shard key value reads one shard', () =>
      expectCost(oneRead, () => aql(ofTenant)));

    test('a write within one shard key value is one log entry, with its unique values', () =>
      expectCost(oneWrite, (n) =>
        send('POST', '/batch/put', {
          json: {
            items: [
              { ref: `orders/a:new${n}`, entity: { tenant: 'a', number: 100 + n } },
              { ref: `lines/a:new${n}`, entity: { tenant: 'a', order: 100 + n } },
            ],
          },
        }),
      ));

    test('a query without collections involves no shard', () =>
      expectCost({ shards: 0, rpcs: 0, entries: 0, checks: 0 }, () => aql('RETURN 1')));
  });
}
