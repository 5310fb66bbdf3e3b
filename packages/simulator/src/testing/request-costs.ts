import { isThemisError } from '@themisdb/base';
import type { ThemisClient } from '@themisdb/client';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { ServerCluster } from '../servers/server-cluster.ts';
import { urlOf } from '../world/sim-server.ts';

/** What the whole cluster did for one request, according to its metrics and the virtual clock. */
interface Cost {
  /** The shards that served a call. */
  readonly shards: number;
  /**
   * The number of calls to shards other than the busiest one. The request runs on the node of the busiest
   * shard, so calls to that shard are local.
   */
  readonly calls: number;
  /** The RPCs between nodes, each of which may carry many calls. Forwarding is not counted. */
  readonly rpcs: number;
  readonly entries: number;
  readonly checks: number;
  /** The consecutive log writes that the client waited for. */
  readonly syncs: number;
  /** How many shards raised their read timestamp limit. A shard does so at most once in three seconds. */
  readonly raises: number;
}

interface Profiled {
  readonly results: unknown[];
  readonly profile: { readonly nodes: readonly { readonly type: string; readonly rows: number }[] };
}

type Counters = ReadonlyMap<string, number>;

/**
 * The duration of a sync. It far exceeds all other delays, so a request's duration reveals its number of
 * syncs.
 */
const syncMs = 20;
/**
 * The time to wait until a two-phase commit has deleted its decision record. That cleanup is not
 * counted.
 */
const cleanUpMs = 300;
const attemptsMax = 80;
const counted = /^(themis_shard_\w+_total|themis_raft_last_index)(?:\{shard="(\w+)"\})? (\d+)$/gm;

async function metricsOf({ servers }: ServerCluster): Promise<string[]> {
  const running = servers.filter(({ isRunning }) => isRunning);
  return Promise.all(
    running.map(async (server) =>
      (await server.serve({ method: 'GET', path: '/metrics', headers: {} })).text(),
    ),
  );
}

async function countersOf(cluster: ServerCluster): Promise<Counters> {
  const counters = new Map<string, number>();
  for (const text of await metricsOf(cluster))
    for (const [, name, shard = '1', value] of text.matchAll(counted)) {
      const key = `${name} ${shard}`;
      const before = counters.get(key) ?? 0;
      const isIndex = name === 'themis_raft_last_index';
      counters.set(key, isIndex ? Math.max(before, Number(value)) : before + Number(value));
    }
  return counters;
}

function costBetween(before: Counters, after: Counters, durationMs: number): Cost {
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
    raises: sum(growth('themis_shard_read_limit_raises_total')),
    syncs: Math.floor(durationMs / syncMs),
  };
}

export interface Layout {
  readonly nodes: number;
  readonly shards: number;
  /** Nodes that are stopped once the data is loaded, so that some shards have no leader. */
  readonly stopped?: readonly number[];
}

/** Tests the limits that `docs/explanation/scaling.md` states, through an SDK client with default settings. */
export function describeRequestCosts({ nodes, shards, stopped = [] }: Layout): void {
  const isWhole = stopped.length === 0;
  const title = `${shards} shards on ${nodes} nodes${isWhole ? '' : `, without nodes ${stopped.join(', ')}`}`;
  describe(title, () => {
    let cluster = new ServerCluster({ seed: 1, nodes, shards, syncMs });
    const tenants = 20;
    const samplesWanted = shards < 100 ? 4 : 1;
    let client: ThemisClient;
    let serial = 0;
    let latest: { readonly counters: Counters; readonly atMs: number } | undefined;

    const aql = (text: string, options = {}): Promise<unknown[]> =>
      client.query(text, {}, options).all();

    /** Waits until the logs stop growing, which means that the leaders are balanced. */
    async function untilIdle(): Promise<void> {
      for (let before = await countersOf(cluster); ;) {
        // The longest interval between two rounds of leadership transfers is 4.5 s.
        await cluster.sleep(5000);
        const after = await countersOf(cluster);
        if (costBetween(before, after, 0).entries === 0) return;
        before = after;
      }
    }

    /** One measurement usually begins where the last has ended, and reading the metrics costs more than a request. */
    async function counters(): Promise<Counters> {
      if (latest?.atMs !== cluster.nowMs)
        latest = { counters: await countersOf(cluster), atMs: cluster.nowMs };
      return latest.counters;
    }

    async function measure(request: () => Promise<unknown>): Promise<Cost | undefined> {
      const before = await counters();
      const startMs = cluster.nowMs;
      const error = await request().then(() => undefined, errorOfLostShard);
      const durationMs = cluster.nowMs - startMs;
      // Wait for the second phase of a commit, which is proposed up to 50 ms after the response.
      await cluster.sleep(50 + syncMs);
      const cost = costBetween(before, await counters(), durationMs);
      if (cost.shards > 1 && cost.entries > 0) await cluster.sleep(cleanUpMs);

      return error === undefined ? cost : undefined;
    }

    /**
     * Measures the cost of `request` with different keys. A sample is skipped if its keys happen to share a
     * shard, or lie on an unavailable shard. A sample is repeated if it raised a shard's read timestamp
     * limit, or may have queued behind the periodic save of shard 1's commit index, because those occasional
     * log writes would distort the cost.
     */
    function expectCost(
      limits: Partial<Cost>,
      request: (n: number) => Promise<unknown>,
    ): Promise<void> {
      const excessOf = (cost: Cost): unknown[] =>
        Object.entries(cost).filter(
          ([name, value]) => value > (limits[name as keyof Cost] ?? Infinity),
        );
      const isDisturbed = ({ raises, syncs }: Cost): boolean =>
        raises > 0 || syncs === (limits.syncs ?? Infinity) + 1;
      return cluster.run(async () => {
        let samples = 0;
        for (let attempt = 0; attempt < attemptsMax && samples < samplesWanted; attempt++) {
          const n = serial++;
          let cost = await measure(() => request(n));
          if (cost === undefined || cost.shards < (limits.shards ?? 0)) continue;
          // The shards can raise their limits one after another, each during a different sample.
          for (
            let repeats = 0;
            isDisturbed(cost) && repeats < 3 + shards && limits.shards !== 1;
            repeats++
          )
            cost = (await measure(() => request(n)))!;
          expect(excessOf(cost)).toEqual([]);
          samples++;
        }
        expect(samples).toBe(samplesWanted);
      });
    }

    function errorOfLostShard(error: unknown): string {
      if (isWhole || !isThemisError(error)) throw error;
      return error.message;
    }

    beforeAll(() =>
      cluster.run(async () => {
        await cluster.start();
        client = cluster.client();
        await client.createCollection({ name: 'notes' });
        const people = await client.createCollection({ name: 'people' });
        const orders = await client.createCollection({ name: 'orders', shardKey: 'tenant' });
        await client.createCollection({ name: 'lines', shardKey: 'tenant' });

        await client.createCollection({
          name: 'next',
          type: 'edge',
          shardKey: 'tenant',
          disjoint: true,
        });
        await people.createIndex({ fields: ['email'], unique: true });
        await people.createIndex({ fields: ['code'] });
        await orders.createIndex({ fields: ['tenant', 'number'], unique: true });
        await client.createCollection({
          name: 'payments',
          model: 'relational',
          shardKey: 'tenant',
          columns: [
            { name: 'tenant', type: 'string', notNull: true },
            { name: 'number', type: 'int' },
            { name: 'order', type: 'string' },
          ],
          foreignKeys: [
            {
              column: 'number',
              references: { collection: 'orders', column: 'number' },
              includesShardKey: true,
            },
            { column: 'order', references: { collection: 'orders' }, includesShardKey: true },
          ],
        });
        const parcels = await client.createCollection({ name: 'parcels' });
        await parcels.createIndex({ fields: ['code'], global: true });
        await aql('FOR n IN 0..159 INSERT { code: n % 80, n } INTO parcels');
        await aql('FOR n IN 0..19 INSERT { _key: CONCAT("p", n), email: n, code: n } INTO people');
        const each = `FOR t IN 0..${tenants - 1} FOR n IN 1..5 LET tenant = CONCAT("t", t)`;
        await aql(`${each} INSERT { _key: CONCAT(tenant, ":", n), tenant, number: n } INTO orders`);
        await aql(`${each} INSERT { tenant, order: n } INTO lines`);
        await aql(`${each} FILTER n < 5 INSERT { tenant, _from: CONCAT("orders/", tenant, ":", n),
          _to: CONCAT("orders/", tenant, ":", n + 1) } INTO next`);
        await untilIdle();
        // The client learns the shard map, and the shard key of each collection, from its first responses.
        await client.get('orders/t0:1');
        await client.get('people/p0');
        for (const id of stopped) cluster.servers[id - 1]!.stop('kill');
        if (isWhole) return;

        await cluster.sleep(10_000);
        client = cluster.client({
          urls: cluster.servers.filter(({ isRunning }) => isRunning).map(({ id }) => urlOf(id)),
          timeoutMs: 500,
        });
        for (let n = 0; n < tenants; n++)
          await client.get(`orders/t${n}:1`).catch(errorOfLostShard);
      }),
    );

    // Release the cluster, because a hundred servers take gigabytes and later test files share this
    // process.
    afterAll(() => {
      cluster = new ServerCluster({ seed: 1, nodes, shards });
      client = cluster.client({ urls: [urlOf(1)] });
    });

    // After a request for a lost shard has failed, the client avoids that node for a while, which costs one hop.
    const rpcs = isWhole ? 0 : 1;
    const oneRead = { shards: 1, calls: 0, rpcs, entries: 0, checks: 1, syncs: 0 };
    const oneWrite = { shards: 1, calls: 0, rpcs: 0, entries: 1, checks: 0, syncs: 1 };
    const person = (n: number): string => `people/p${n % 20}`;
    const tenantOf = (n: number): string => `t${n % tenants}`;
    const batchKeys = (n: number): string[] => [1, 2, 3].map((i) => `notes/${n}-${i}`);
    const join = (n: number): string => `FOR o IN orders
      FILTER o.tenant == "${tenantOf(n)}" AND o.number > 3
      FOR l IN lines FILTER l.tenant == o.tenant AND l.order == o.number RETURN l`;

    test('a get, or a query by key, reads one shard', async () => {
      await expectCost(oneRead, (n) => client.get(person(n)));
      // The client cannot route a query, so a node without a replica of the shard needs one RPC to read
      // the key.
      await expectCost({ ...oneRead, rpcs: nodes > 3 ? 1 : 0 }, (n) =>
        aql(`FOR p IN people FILTER p._key == "p${n % 20}" RETURN p`),
      );
    });

    test('a write of one entity is one log entry', async () => {
      await expectCost(oneWrite, (n) => client.put(`notes/k${n}`, {}));
      await expectCost(oneWrite, (n) => client.patch(person(n), { n }));
      await expectCost(oneWrite, (n) => aql(`UPDATE "p${n % 20}" WITH { n: ${n} } IN people`));
      await expectCost(oneWrite, () => client.collection('notes').insert({}));
      await expectCost(oneWrite, (n) => client.collection('notes').insert({ _key: `k${n}` }));
      await expectCost(oneWrite, (n) =>
        client.collection('orders').insert({ tenant: tenantOf(n), number: 100 + n }),
      );
      await cluster.run(async () => {
        for (let n = serial; n < serial + (isWhole ? samplesWanted : 0); n++)
          await client.put(`notes/gone${n}`, {});
      });
      if (isWhole) await expectCost(oneWrite, (n) => client.delete(`notes/gone${n}`));
    });

    if (isWhole)
      test('an insert with a unique value involves two shards', () =>
        expectCost({ shards: 2, calls: 3, entries: 3, checks: 0, syncs: 2 }, (n) =>
          client.put(`people/new${n}`, { email: `new${n}` }),
        ));

    test('a lookup by a unique value reads two shards', () =>
      expectCost({ shards: 2, calls: 3, entries: 0, checks: 2, syncs: 0 }, (n) =>
        aql(`FOR p IN people FILTER p.email == ${n % 20} RETURN p`),
      ));

    test('a lookup in a global index reads the shard of the value, and those of its two hits', () =>
      expectCost({ shards: 3, calls: 6, rpcs: 6, entries: 0, checks: 3, syncs: 0 }, async (n) => {
        const found = await aql(`FOR p IN parcels FILTER p.code == ${n % 80} SORT p.n RETURN p.n`);
        expect(found).toEqual([n % 80, 80 + (n % 80)]);
      }));

    test('a batch costs the shards of its entities', async () => {
      await expectCost({ shards: 3, calls: 6, entries: 5, checks: 0, syncs: 2 }, (n) =>
        client.batchPut(batchKeys(n).map((ref) => ({ ref, entity: { n } }))),
      );
      await expectCost({ shards: 3, calls: 6, entries: 0, checks: 3, syncs: 0 }, (n) =>
        client.batchGet(batchKeys(n)),
      );
    });

    test('an eventual read needs no leader', async () => {
      const local = { ...oneRead, checks: 0 };
      await expectCost(local, (n) => client.get(person(n), { consistency: 'eventual' }));
      await expectCost(local, (n) =>
        aql(join(n), { consistency: 'eventual', shardKey: tenantOf(n) }),
      );
    });

    if (isWhole)
      test('a read of all shards costs a few RPCs for each node', async () => {
        const limits = { rpcs: 4 * nodes, entries: 0, checks: shards, syncs: 0 };
        await expectCost(limits, () => aql('FOR p IN people FILTER p.code == 3 RETURN p'));
        await expectCost(limits, () => aql('FOR p IN people FILTER p.absent == 1 RETURN p'));
      });

    // The SDK sends an idempotency key, whose record is on a second shard.
    if (isWhole)
      test('shards that a write only reads log nothing', () =>
        expectCost({ rpcs: 5 * nodes + 4, entries: 4, checks: 2 * shards, syncs: 2 }, (n) =>
          aql(`FOR p IN people FILTER p.code == 3 UPDATE p WITH { n: ${n} } IN people`),
        ));

    if (isWhole)
      test('a new collection is one log entry', async () => {
        await cluster.run(untilIdle);
        await expectCost({ calls: 0, rpcs: 0, entries: 1, syncs: 1 }, (n) =>
          client.createCollection({ name: `c${n}` }),
        );
      });

    if (isWhole && shards < 100)
      test('a traversal costs one RPC for each node and depth', async () => {
        const twoHops = (n: number): string =>
          `FOR p IN 2..2 OUTBOUND "${person(n)}" knows RETURN p.code`;
        await cluster.run(async () => {
          await client.createCollection({ name: 'knows', type: 'edge' });
          await aql(`FOR n IN 0..19 FOR step IN 1..3
            INSERT { _from: CONCAT("people/p", n), _to: CONCAT("people/p", (n + step) % 20) } INTO knows`);
          // The first traversals load the adjacency lists.
          for (let n = 0; n < 3; n++) await aql(twoHops(n));
          await untilIdle();
        });
        // The snapshot takes two rounds, each depth one, and the vertices one. A node that has a replica of
        // every shard needs only the snapshot.
        const rounds = nodes > 3 ? 5 : 2;
        await expectCost({ rpcs: rounds * (nodes - 1), entries: 0, checks: shards }, async (n) =>
          expect(await aql(twoHops(n))).toHaveLength(9),
        );
      });

    if (isWhole && shards < 100)
      test('an import is one log entry on each shard, and one for its idempotency key', async () => {
        const rows = 100;
        // A follower on the node checks its leader, and then serves the reads of that shard.
        const cost = { calls: 2 * shards + 3, entries: shards + 1, checks: shards + 1, syncs: 2 };
        await expectCost(cost, (n) =>
          client.collection('notes').import(`{"n":${n}}\n`.repeat(rows)),
        );
      });

    if (isWhole && shards < 100)
      test('an index build sends no record to another node', () =>
        cluster.run(async () => {
          const [rows, textBytes] = [16, 50_000];
          const texts = await client.createCollection({ name: 'texts' });
          await texts.import(`{"n":1,"text":"${'x'.repeat(textBytes)}"}\n`.repeat(rows));
          await untilIdle();
          const before = cluster.network.bytesSent;
          await texts.createIndex({ fields: ['n'] });
          expect(cluster.network.bytesSent - before).toBeLessThan(3 * textBytes);
          expect(await aql('FOR t IN texts FILTER t.n == 1 RETURN 1')).toHaveLength(rows);
          await untilIdle();
        }));

    if (isWhole && shards < 100)
      test('each node sends one row for each group, and only the results of a join', () =>
        cluster.run(async () => {
          const [rows, groups, textBytes] = [200, 4, 2000];
          await client.createCollection({ name: 'visits' });
          await aql(`FOR n IN 0..${rows - 1} INSERT { n, group: n % ${groups}, code: n % 20,
            person: CONCAT("p", n % 20), text: REPEAT("x", ${textBytes}) } INTO visits`);
          await untilIdle();
          /** Returns the results, and the number of rows that the coordinating node received. */
          const profiled = async (text: string): Promise<[unknown[], number]> => {
            const before = cluster.network.bytesSent;
            const { results, profile } = await client.request<Profiled>('POST', '/query/aql', {
              json: { query: `PROFILE ${text}` },
            });
            expect(cluster.network.bytesSent - before).toBeLessThan((rows * textBytes) / 5);
            return [results, profile.nodes.find(({ type }) => type === 'gather')!.rows];
          };
          const [counts, partials] = await profiled(
            'FOR v IN visits COLLECT g = v.group WITH COUNT INTO n RETURN n',
          );
          expect(counts).toEqual(Array(groups).fill(rows / groups));
          expect(partials).toBeLessThanOrEqual(nodes * groups);
          const [top, candidates] = await profiled('FOR v IN visits SORT v.n LIMIT 3 RETURN v.n');
          expect(top).toEqual([0, 1, 2]);
          expect(candidates).toBeLessThanOrEqual(nodes * 3);
          for (const condition of ['p._key == v.person', 'p.code + 0 == v.code']) {
            const [joined, received] = await profiled(`FOR v IN visits FOR p IN people
              FILTER ${condition} AND p.email + v.n == 14 SORT v.n RETURN v.n`);
            expect([joined, received]).toEqual([[7], 1]);
          }
        }));

    test('a join or a traversal within one shard key value reads one shard', async () => {
      await expectCost(oneRead, (n) => aql(join(n)));
      await expectCost(oneRead, async (n) => {
        const found = await aql(
          `FOR o IN 1..3 ANY "orders/${tenantOf(n)}:1" next RETURN o.number`,
          {
            shardKey: tenantOf(n),
          },
        );
        expect(found).toEqual([2, 3, 4]);
      });
    });

    test('a transaction within one shard key value is one log entry, with its unique and foreign keys', () =>
      expectCost({ ...oneWrite, checks: 5 }, (n) => {
        const tenant = tenantOf(n);
        return client.transaction(
          async (transaction) => {
            await transaction.get(`orders/${tenant}:1`);
            await transaction.query(join(n)).all();
            await transaction.collection('orders').insert({ tenant, number: 100 + n });
            await transaction.put(`lines/${tenant}:new${n}`, { tenant, order: 100 + n });
            await transaction
              .collection('payments')
              .insert({ tenant, number: 2, order: `${tenant}:3` });
          },
          { shardKey: tenant },
        );
      }));

    if (isWhole && shards < 100)
      test('everything in a co-located namespace costs one shard', async () => {
        const acme = client.namespace('acme');
        const inAcme = (text: string, options = {}): Promise<unknown[]> =>
          acme.query(text, {}, options).all();
        await cluster.run(async () => {
          await acme.colocate();
          const people = await acme.createCollection({ name: 'people' });
          await acme.createCollection({ name: 'knows', type: 'edge' });
          await people.createIndex({ fields: ['email'], unique: true });
          await people.createIndex({ type: 'text', fields: ['bio'] });
          await inAcme(
            'FOR n IN 1..5 INSERT { _key: CONCAT("p", n), email: n, bio: "likes tea" } INTO people',
          );
          await inAcme(
            'FOR n IN 1..4 INSERT { _from: CONCAT("people/p", n), _to: CONCAT("people/p", n + 1) } INTO knows',
          );
          await untilIdle();
        });
        const walk = 'FOR p IN 1..3 ANY "people/p1" knows RETURN p.email';
        for (const [text, rows] of [
          [
            'FOR k IN knows FOR p IN people FILTER p._id == k._to SORT p.email RETURN p.email',
            [2, 3, 4, 5],
          ],
          ['FOR p IN people FILTER p.email == 2 RETURN p._key', ['p2']],
          ['FOR p IN people FILTER p.email > 3 COLLECT WITH COUNT INTO n RETURN n', [2]],
          ['RETURN LENGTH(people)', [5]],
          ['RETURN LENGTH(FOR p IN people FILTER FULLTEXT(p.bio, "tea") RETURN 1)', [5]],
          [walk, [2, 3, 4]],
        ] as const)
          await expectCost(oneRead, async () =>
            expect(await inAcme(text, { batchSize: 2 })).toEqual(rows),
          );
        await expectCost({ ...oneRead, checks: 0 }, () =>
          inAcme(walk, { consistency: 'eventual' }),
        );
        await expectCost(oneRead, () =>
          acme.transaction((each) => each.query(walk).all(), { read_only: true }),
        );
        await expectCost(oneWrite, (n) =>
          acme.collection('people').insert({ email: `a${n}` }, { idempotencyKey: `k${n}` }),
        );
        await expectCost(oneWrite, (n) =>
          inAcme(`FOR p IN people FILTER p.bio != null UPDATE p WITH { n: ${n} } IN people`),
        );
        await expectCost({ ...oneWrite, checks: 3 }, (n) =>
          acme.transaction(async (transaction) => {
            await transaction.query(`RETURN [LENGTH(people), (${walk})]`).all();
            await transaction.put(`people/new${n}`, { email: `new${n}` });
            await transaction
              .collection('knows')
              .insert({ _from: `people/new${n}`, _to: 'people/p5' });
          }),
        );
      });

    test('a query without collections, and ten idle seconds, involve no shard', async () => {
      const nothing = { shards: 0, rpcs: 0, entries: 0, checks: 0 };
      await expectCost({ ...nothing, syncs: 0 }, () => aql('RETURN 1'));
      await expectCost(nothing, () => cluster.sleep(10_000));
    });

    if (isWhole && nodes === 3)
      test('leadership is balanced soon after the start', () =>
        cluster.run(async () => {
          const { ranges } = await client.request<{ ranges: { leader_url: string }[] }>(
            'GET',
            '/v1/shard-map',
          );
          const led = new Map<string, number>();
          for (const { leader_url: url } of ranges) led.set(url, (led.get(url) ?? 0) + 1);
          expect(Math.max(...led.values())).toBe(Math.ceil(shards / nodes));
        }));

    if (!isWhole)
      test('writes that name no shard key are served, once each, if their data is available', () =>
        cluster.run(async () => {
          const tenant = await availableTenant();
          const insert = 'INSERT { tenant: @tenant, order: -1 } INTO lines';
          const line = `${JSON.stringify({ tenant, order: -1 })}\n`;
          const rounds = 30;
          for (let n = 0; n < rounds; n++) {
            await client.query(insert, { tenant });
            await client.collection('lines').import(line, { timeoutMs: 500 });
            await client.transaction((each) => each.query(insert, { tenant }).all());
          }
          // An import of several batches has a record for each.
          await client.collection('lines').import(line.repeat(8001), { timeoutMs: 5000 });
          const count = `FOR l IN lines FILTER l.tenant == "${tenant}" AND l.order == -1 COLLECT WITH COUNT INTO n RETURN n`;
          expect(await aql(count)).toEqual([3 * rounds + 8001]);
        }));

    async function availableTenant(): Promise<string> {
      for (let n = 0; ; n++) {
        const found = await client.get(`orders/spare${n}:1`).catch(errorOfLostShard);
        if (typeof found !== 'string') return `spare${n}`;
      }
    }

    test('every running node is ready', () =>
      cluster.run(async () => {
        for (const server of cluster.servers.filter(({ isRunning }) => isRunning))
          expect(await cluster.isReady(server), `node ${server.id}`).toBe(true);
      }));
  });
}
