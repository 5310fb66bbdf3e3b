import { describe, expect, test } from 'vitest';
import { objectFrom } from '@themisdb/base';
import { Coordinator } from '@themisdb/coordinator';
import { openLocalShards } from '@themisdb/coordinator/testing';
import { makeMemoryEngine } from '@themisdb/kv';
import { collectionRules, indexKinds } from '@themisdb/models';
import { themisError } from '@themisdb/protocol';
import {
  equalArcs,
  ShardMap,
  tokenOfShardKey,
  tokensEnd,
  tokensPerValue,
  tokenOf,
} from '@themisdb/sharding';
import { type Shard } from '@themisdb/storage';
import { makeSimEnv } from '@themisdb/testing';
import { longTest } from '@themisdb/testing/effort';
import { openWal } from '@themisdb/wal';
import { makeQueryEngine } from '../engine.ts';
import { TestDatabase } from '../testing/test-database.ts';

const shardKey = 'tenant';
const home = tokenOfShardKey('acme');

async function fill(database: TestDatabase): Promise<void> {
  const { store } = database;
  const create = (spec: Parameters<typeof store.createCollection>[1]) =>
    store.createCollection('default', { shardKey, ...spec });
  const customers = await create({ name: 'customers' });
  await store.createIndex(customers, { type: 'persistent', fields: ['tenant', 'n'], unique: true });
  await store.createIndex(customers, { type: 'geo', fields: ['at'] });
  await store.createIndex(customers, { type: 'text', fields: ['bio'] });
  await store.createIndex(customers, {
    type: 'vector',
    fields: ['at'],
    params: objectFrom({ dimension: 2, metric: 'l2' }),
  });
  const orders = await create({
    name: 'orders',
    model: 'relational',
    columns: [
      { name: 'tenant', type: 'string' },
      { name: 'customer', type: 'int' },
      { name: 'total', type: 'int' },
    ],
    foreignKeys: [
      {
        column: 'customer',
        references: { collection: 'customers', column: 'n' },
        includesShardKey: true,
        onDelete: 'cascade',
      },
    ],
  });
  await store.createIndex(orders, { type: 'persistent', fields: ['total'] });
  await create({ name: 'knows', type: 'edge', disjoint: true });
  await create({ name: 'load', model: 'timeseries' });
  await database.query(`
    FOR tenant IN ["acme", "a:b", "c", "d", "e", "f"] FOR n IN 1..8
      LET prefix = CONCAT(SUBSTITUTE(tenant, ":", "%3A"), ":")
      INSERT { _key: CONCAT(prefix, n), tenant, n, at: [n, n], bio: n % 2 ? "odd" : "even" } INTO customers
      INSERT { tenant, customer: n, total: n * 10 } INTO orders
      INSERT { tenant, _from: CONCAT("customers/", prefix, n), _to: CONCAT("customers/", prefix, n % 8 + 1) } INTO knows
      INSERT { tenant, host: n % 2, time: n, value: n } INTO load`);
}

/**
 * Runs `body` with two views of the same data. In `narrow`, every shard that does not own a part of the
 * tenant "acme" fails all calls.
 */
async function withTenants(
  map: ShardMap,
  body: (database: TestDatabase, narrow: TestDatabase) => Promise<void>,
): Promise<void> {
  const env = makeSimEnv(1);
  await env.run(async () => {
    const wal = await openWal(env, { directory: 'wal' });
    const options = { env, engine: makeMemoryEngine(), wal, indexKinds, rules: collectionRules };
    const local = await openLocalShards(options, map.shards.length, map);
    const over = (store: Coordinator) =>
      new TestDatabase(env, store, makeQueryEngine({ store, env }));
    const database = over(local.store);
    await fill(database);
    const owners = [map.shardOf(home), map.shardOf(home + tokensPerValue - 1n)];
    const shards = new Map(
      [...local.stores].map(([id, store]) => [
        id,
        owners.includes(id) ? store.participant : untouchable(id),
      ]),
    );
    const narrow = new Coordinator({ env, map, shards, stores: local.stores });
    await body(database, over(narrow));
    await narrow.close();
    await local.close();
    await wal.close();
  });
}

/** A shard on which every call fails, with an error that no layer tolerates. */
function untouchable(id: number): Shard {
  const fail = (): Promise<never> =>
    Promise.reject(themisError('INTERNAL', { message: `shard ${id} was touched` }));
  const known: Record<string | symbol, unknown> = { id, outage: undefined, isLocal: false };
  return new Proxy(known, {
    get: (_, name) => (name in known ? known[name] : fail),
  }) as unknown as Shard;
}

const numbers = [1, 2, 3, 4, 5, 6, 7, 8];
const reads: readonly (readonly [string, string, unknown[]])[] = [
  [
    'a scan',
    'FOR c IN customers FILTER c.tenant == @t AND c.at[0] > 6 SORT c.n RETURN c.n',
    [7, 8],
  ],
  [
    'an aggregate',
    'FOR o IN orders FILTER @t == o.tenant COLLECT AGGREGATE s = SUM(o.total) RETURN s',
    [360],
  ],
  [
    'IN',
    'FOR o IN orders FILTER o.tenant IN [@t, null, 1.5, @t] COLLECT WITH COUNT INTO n RETURN n',
    [8],
  ],
  ['a value that no entity can have', 'FOR o IN orders FILTER o.tenant == [@t] RETURN 1', []],
  [
    'an index without the shard key',
    'FOR o IN orders FILTER o.tenant == @t SORT o.total DESC LIMIT 2 RETURN o.total',
    [80, 70],
  ],
  [
    'a unique lookup',
    'FOR c IN customers FILTER c.tenant == @t AND c.n == 3 RETURN c._key',
    ['acme:3'],
  ],
  [
    'a join',
    'FOR o IN orders FILTER o.tenant == @t FOR c IN customers FILTER c.tenant == o.tenant AND c.at[0] == o.customer SORT c.n RETURN c.n',
    numbers,
  ],
  [
    'a join with the value on its inner side',
    'FOR o IN orders FOR c IN customers FILTER c.tenant == o.tenant AND c.n == o.customer AND c.tenant == @t SORT c.n RETURN c.n',
    numbers,
  ],
  [
    'a join from a key',
    'FOR c IN customers FILTER c._key IN [CONCAT(@t, ":2"), CONCAT(@t, ":3")] FOR o IN orders FILTER o.tenant == c.tenant AND o.total / 10 == c.n SORT o.total RETURN o.total',
    [20, 30],
  ],
  [
    'a subquery',
    'FOR c IN customers FILTER c.tenant == @t SORT c.n RETURN SUM(FOR o IN orders FILTER o.tenant == c.tenant AND o.total / 10 == c.n RETURN o.customer)',
    numbers,
  ],
  [
    'a traversal',
    'FOR v IN 1..2 ANY CONCAT("customers/", @t, ":1") knows SORT v.n RETURN v.n',
    [2, 3, 7, 8],
  ],
  [
    'a shortest path',
    'FOR v IN OUTBOUND SHORTEST_PATH CONCAT("customers/", @t, ":7") TO CONCAT("customers/", @t, ":1") knows RETURN v.n',
    [7, 8, 1],
  ],
  [
    'the edges of a vertex',
    'FOR e IN knows FILTER e._to == CONCAT("customers/", @t, ":1") RETURN e._from',
    ['customers/acme:8'],
  ],
  [
    'a geo search',
    'FOR c IN customers FILTER c.tenant == @t SORT GEO_DISTANCE(c.at, [0, 0]) LIMIT 2 RETURN c.n',
    [1, 2],
  ],
  [
    'a text search',
    'FOR c IN customers FILTER c.tenant == @t AND PHRASE(c.bio, "odd") SORT c.n RETURN c.n',
    [1, 3, 5, 7],
  ],
  [
    'a vector search',
    'FOR c IN customers FILTER c.tenant IN [@t] SORT APPROX_NEAR_L2(c.at, [9, 9]) LIMIT 2 RETURN c.n',
    [8, 7],
  ],
  [
    'time series',
    'FOR p IN load FILTER p.tenant == @t AND p.time > 6 SORT p.time RETURN p.value',
    [7, 8],
  ],
];

const middle = home + tokensPerValue / 2n;
const dividing = new ShardMap(
  [0n, home / 2n, middle, home + tokensPerValue].map((start, n, starts) => ({
    start,
    end: starts[n + 1] ?? tokensEnd,
    shard: n + 1,
    epoch: 1,
  })),
);

describe('a tenant costs one shard', () => {
  test('for every kind of read', longTest, () =>
    withTenants(equalArcs(4), async (_, narrow) => {
      for (const [name, text, rows] of reads)
        expect(await narrow.query(text, { t: 'acme' }), name).toEqual(rows);
      await expect(narrow.query('FOR o IN orders RETURN 1')).rejects.toThrow('was touched');
    }),
  );

  test('when its rows are streamed', () =>
    withTenants(equalArcs(4), async (_, narrow) => {
      const [, text] = reads.find(([name]) => name === 'a join')!;
      expect(await narrow.query(text, { t: 'acme' }, { batchSize: 2 })).toEqual(numbers);
    }));

  test('for writes with unique and foreign keys', () =>
    withTenants(equalArcs(4), async (database, narrow) => {
      await narrow.query(
        'INSERT { tenant: "acme", n: 9 } INTO customers INSERT { tenant: "acme", customer: 9, total: 5 } INTO orders',
      );
      await expect(
        narrow.query('INSERT { tenant: "acme", n: 9 } INTO customers'),
      ).rejects.toMatchObject({ code: 'UNIQUE_VIOLATION' });
      await narrow.query(
        'FOR c IN customers FILTER c.tenant == "acme" AND c.n < 9 REMOVE c IN customers',
      );
      expect(await database.query('RETURN LENGTH(orders)')).toEqual([41]);
    }));
});

test('results and constraints do not change if a boundary divides a value', longTest, () =>
  withTenants(dividing, async (database) => {
    const { shardMap } = database.store as Coordinator;
    const urns = await database.query('FOR c IN customers FILTER c.tenant == "acme" RETURN c._urn');
    const owners = urns.map((urn) =>
      shardMap.shardOf(tokenOf({ shardKey }, String(urn).slice(-36))),
    );
    expect(new Set(owners)).toEqual(new Set([2, 3]));
    for (const [name, text, rows] of reads)
      expect(await database.query(text, { t: 'acme' }), name).toEqual(rows);
    for (const n of numbers)
      await expect(
        database.query('INSERT { tenant: "acme", n: @n } INTO customers', { n }),
      ).rejects.toMatchObject({ code: 'UNIQUE_VIOLATION' });
    await database.query('FOR c IN customers FILTER c.tenant == "acme" REMOVE c IN customers');
    expect(await database.query('RETURN LENGTH(orders)')).toEqual([40]);
  }),
);

test('a filter routes no scan whose other rows could change the result', () =>
  withTenants(equalArcs(4), async (database) => {
    for (const text of [
      'FOR o IN orders SORT o.tenant DESC LIMIT 8 FILTER o.tenant == "c" RETURN 1',
      'FOR o IN orders LIMIT 8 FILTER o.tenant == "c" RETURN o._key',
      'FOR o IN orders FILTER o.tenant == "c" OR o.total == 10 RETURN 1',
      'FOR o IN orders FILTER o.tenant != "c" RETURN 1',
      'FOR o IN orders RETURN LENGTH(FOR n IN 1..2 FILTER o.tenant == "c" RETURN n)',
    ])
      expect(database.plan(text), text).not.toContain('routed');
    const joined =
      'FOR o IN orders FOR c IN customers FILTER c.tenant == o.tenant AND c.at[0] == o.customer COLLECT WITH COUNT INTO n RETURN n';
    expect(await database.query(joined)).toEqual([48]);
  }));

test('one cached plan serves every tenant, and EXPLAIN shows the routing', () =>
  withTenants(equalArcs(4), async (database) => {
    const text =
      'FOR o IN orders FILTER o.tenant == @t FOR c IN customers FILTER c.tenant == o.tenant AND c.n == o.customer LIMIT 1 RETURN c.tenant';
    for (const t of ['acme', 'a:b', 'f']) expect(await database.query(text, { t })).toEqual([t]);
    const explain = (query: string) =>
      database.engine.explain({
        text: query,
        params: objectFrom({ t: 'c' }),
        namespace: 'default',
      });
    expect(explain(text).planText.match(/routed by tenant == @t/g)).toHaveLength(2);
    expect(explain(text).strategy).toBe('single shard');
    expect(explain('FOR o IN orders FILTER o.tenant IN [@t, "d"] RETURN o').strategy).toBe(
      'routed',
    );
    expect(explain('RETURN DOCUMENT("orders", @t)').strategy).toBe('routed');
  }));
