import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import type { ThemisClient } from '@themisdb/client';

/** One kind of load. Round `n` writes something that `stored` reports as `n`, and then reads. */
export interface Workload {
  readonly name: string;
  readonly pauseMs: number;
  prepare?(client: ThemisClient): Promise<unknown>;
  write(client: ThemisClient, n: number): Promise<unknown>;
  /** Runs after the write was acknowledged. A wrong result fails an assertion. */
  read(client: ThemisClient, n: number): Promise<void>;
  /** Returns everything that is stored, in a fixed order. Absent if the rounds leave nothing behind. */
  stored?(client: ThemisClient): Promise<readonly { readonly n: number }[]>;
}

const accounts = 20;
const tables = 2000;
/** The jobs of one round of the queue. */
export const queueRound = { jobs: 20, jobBytes: 8000 } as const;
const firstPointMs = Date.now();

const textOf = (n: number, length: number): string =>
  createHash('shake256', { outputLength: length / 2 })
    .update(String(n))
    .digest('hex');
const vectorOf = (n: number): number[] =>
  [...Buffer.from(textOf(n, 32), 'hex')].map((x) => x - 128);
const rowsOf =
  (collection: string): NonNullable<Workload['stored']> =>
  (client) =>
    client.query<{ n: number }>(`FOR d IN ${collection} SORT d.n RETURN UNSET(d, "_rev")`).all();

/** The mixed load, which uses every data model. */
export const workloads: readonly Workload[] = [
  {
    name: 'encrypted documents',
    pauseMs: 500,
    async prepare(client) {
      const encryption = { fields: { email: ['equality' as const], notes: [] } };
      const people = await client.createCollection({ name: 'people', encryption });
      await people.createIndex({ fields: ['email'], unique: true });
    },
    write: (client, n) =>
      client.put(`people/p${n}`, { n, email: `p${n}@example.org`, notes: textOf(n, 2000) }),
    async read(client, n) {
      const query = 'FOR p IN people FILTER p.email == @email RETURN p.n';
      assert.deepEqual(await client.query(query, { email: `p${n}@example.org` }).all(), [n]);
    },
    stored: rowsOf('people'),
  },
  {
    name: 'relational transactions',
    pauseMs: 1000,
    async prepare(client) {
      for (const [name, column] of Object.entries({ accounts: 'balance', receipts: 'n' })) {
        const columns = [{ name: column, type: 'int' as const, notNull: true }];
        await client.createCollection({ name, model: 'relational', columns });
      }
      for (let n = 0; n < accounts; n++) await client.put(`accounts/a${n}`, { balance: 0 });
    },
    write: (client, n) =>
      client.transaction(async (tx) => {
        for (const [account, amount] of [
          [n, -1],
          [3 * n + 1, 1],
        ] as const) {
          const name = `accounts/a${account % accounts}`;
          const { balance } = (await tx.get<{ balance: number }>(name))!;
          await tx.put(name, { balance: balance + amount });
        }
        await tx.put(`receipts/r${n}`, { n });
      }),
    async read(client) {
      assert.equal(await client.query('RETURN SUM(FOR a IN accounts RETURN a.balance)').first(), 0);
    },
    stored: rowsOf('receipts'),
  },
  {
    name: 'graph',
    pauseMs: 1000,
    async prepare(client) {
      await client.createCollection({ name: 'payers' });
      await client.createCollection({ name: 'pays', type: 'edge' });
    },
    async write(client, n) {
      await client.put(`payers/p${n}`, {});
      await client.put(`pays/e${n}`, {
        n,
        _from: `payers/p${n}`,
        _to: `accounts/a${n % accounts}`,
      });
    },
    async read(client, n) {
      const query = 'FOR v, e IN 1..2 OUTBOUND @start pays RETURN e.n';
      assert.deepEqual(await client.query(query, { start: `payers/p${n}` }).all(), [n]);
    },
    stored: rowsOf('pays'),
  },
  {
    name: 'full-text and geospatial search',
    pauseMs: 1000,
    async prepare(client) {
      const places = await client.createCollection({ name: 'places' });
      await places.createIndex({ type: 'text', fields: ['title'] });
      await places.createIndex({ type: 'geo', fields: ['lat', 'lon'] });
    },
    write: (client, n) =>
      client.put(`places/p${n}`, { n, title: `place w${n}x`, lat: n / 1000, lon: 8 }),
    async read(client, n) {
      assert.equal((await client.search({ collection: 'places', query: `w${n}x` })).length, 1);
      const query = 'FOR p IN places SORT DISTANCE(p.lat, p.lon, @lat, 8) LIMIT 1 RETURN p.n';
      assert.equal(await client.query(query, { lat: n / 1000 }).first(), n);
    },
    stored: rowsOf('places'),
  },
  {
    name: 'vectors',
    pauseMs: 1000,
    prepare: (client) =>
      client.createCollection({ name: 'items', model: 'vector', vector: { dimension: 16 } }),
    write: (client, n) => client.put(`items/i${n}`, { n, embedding: vectorOf(n) }),
    async read(client, n) {
      assert.equal((await client.vectorSearch(vectorOf(n), 1)).length, 1);
    },
    stored: rowsOf('items'),
  },
  {
    name: 'time series',
    pauseMs: 1000,
    prepare: (client) => client.createCollection({ name: 'ticks', model: 'timeseries' }),
    write: (client, n) =>
      client.tsPut({
        collection: 'ticks',
        series: [{ tags: { host: `h${n % 8}` }, times: [firstPointMs + n], values: [n] }],
      }),
    async read(client, n) {
      const request = { collection: 'ticks', functions: ['max'], by: [] };
      assert.deepEqual((await client.tsAggregate(request))[0]?.columns['max'], [n]);
    },
    async stored(client) {
      const series = await client.tsQuery({ collection: 'ticks', limit: 100_000 });
      const values = series.flatMap((one) => one.values as readonly number[]);
      return values.sort((a, b) => a - b).map((n) => ({ n }));
    },
  },
  {
    name: 'queue',
    pauseMs: 500,
    prepare: (client) =>
      client.sql(
        'CREATE TABLE jobs (id bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY, round int, body text)',
      ),
    write(client, n) {
      const { jobs, jobBytes } = queueRound;
      const bodies = Array.from({ length: jobs }, (_, job) => textOf(jobs * n + job, jobBytes));
      return client.sql('INSERT INTO jobs (round, body) SELECT $1, unnest($2::text[])', [
        n,
        bodies,
      ]);
    },
    async read(client, n) {
      const { rows } = await client.sql<{ round: number }>(
        'DELETE FROM jobs WHERE id IN (SELECT id FROM jobs ORDER BY id FOR UPDATE SKIP LOCKED) RETURNING round',
      );
      assert.equal(rows.filter(({ round }) => round === n).length, queueRound.jobs);
    },
  },
  {
    name: 'many tables',
    pauseMs: 500,
    async prepare(client) {
      for (let table = 0; table < tables; table++)
        await client.sql(`CREATE TABLE t${table} (n int PRIMARY KEY)`);
    },
    write: (client, n) => client.sql(`INSERT INTO t${n % tables} VALUES ($1)`, [n]),
    async read(client, n) {
      const { rows } = await client.sql(`SELECT max(n) AS n FROM t${n % tables}`);
      assert.deepEqual(rows, [{ n }]);
    },
    async stored(client) {
      const all = [];
      for (let table = 0; table < tables; table++)
        all.push(...(await client.sql<{ n: number }>(`TABLE t${table} ORDER BY n`)).rows);
      return all;
    },
  },
  {
    name: 'schema changes',
    pauseMs: 20_000,
    async write(client, n) {
      const scratch = await client.createCollection({ name: `scratch${n}` });
      await scratch.put('a', { n });
      await scratch.drop();
    },
    async read(client, n) {
      assert.ok((await client.collections()).every(({ name }) => name !== `scratch${n}`));
    },
  },
];
