// A value that is written after a revocation is never read under the old rights. auth/src/state/fence.ts describes the protocol.
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import { longTest, sampleByEffort } from '@themisdb/testing/effort';
import type { ServerCluster } from './servers/server-cluster.ts';
import { Copies } from './testing/copies.ts';
import { hashPasswordsAtOnce } from './testing/passwords.ts';
import { RegionCluster } from './testing/region-cluster.ts';
import { withSqlCluster } from './testing/sql-cluster.ts';
import { urlOf, type SimServer } from './world/sim-server.ts';

const password = 'correct horse';
const settings = { 'limits.passwordCost': 10 };
const headers = {
  authorization: `Basic ${btoa(`ann:${password}`)}`,
  'content-type': 'application/json',
};
const ids = [1, 2, 3];
const schema = `CREATE ROLE staff; CREATE USER ann PASSWORD '${password}' IN ROLE staff;
  ALTER TABLE t ADD v text; GRANT SELECT, HISTORY ON t TO staff; CREATE TABLE other (); GRANT SELECT ON other TO ann`;
const may = (result: boolean): string =>
  `CREATE OR REPLACE FUNCTION may() RETURNS bool STABLE LANGUAGE sql AS 'SELECT ${result}'`;
const write = (value: string): string => `UPDATE t SET v = '${value}'`;

const revocations: [statement: string, setUp: string][] = [
  ['REVOKE staff FROM ann', ''],
  ['REVOKE USAGE ON SCHEMA public FROM PUBLIC', ''],
  ['ALTER USER ann NOLOGIN', ''],
  ['DROP ROLE team', 'CREATE ROLE team IN ROLE staff ROLE ann; REVOKE staff FROM ann'],
  ['REVOKE SELECT ON t FROM staff', ''],
  [
    may(false),
    `${may(true)}; ALTER TABLE t ENABLE ROW LEVEL SECURITY; CREATE POLICY p ON t USING (may())`,
  ],
  ['ALTER TABLE t ENABLE ROW LEVEL SECURITY', ''],
  [
    'ALTER USER ann NOBYPASSRLS',
    'ALTER USER ann BYPASSRLS; ALTER TABLE t ENABLE ROW LEVEL SECURITY',
  ],
  ['ALTER USER ann NOSUPERUSER', 'ALTER USER ann SUPERUSER; REVOKE staff FROM ann'],
  // PUBLIC includes only the roles that have some privilege in the database.
  ['REVOKE ALL ON other FROM ann', 'REVOKE staff FROM ann; GRANT SELECT ON t TO PUBLIC'],
];

/** Reads the table `t` as `ann`, on one server and in many ways, and keeps all that arrives. */
class Reader {
  readonly #server: SimServer;
  readonly #headers: typeof headers;
  readonly #received = new Map<string, string>();

  constructor(server: SimServer, login = headers) {
    this.#server = server;
    this.#headers = login;
  }

  /** Opens the streams, which go on reading. */
  subscribe(): void {
    for (const query of ['TABLE t', ...ids.map((id) => `SELECT v FROM t WHERE id = ${id}`)])
      void this.send('/live', { subscribe: [{ id: 'a', query }] });
    void this.send('/changefeed/stream');
  }

  async read(): Promise<void> {
    const sql = (query: string): Promise<void> => this.send('/query/sql', { query });
    await Promise.all([
      sql('TABLE t'),
      ...['READ COMMITTED', 'REPEATABLE READ', 'SERIALIZABLE READ ONLY'].map((level) =>
        sql(`BEGIN ISOLATION LEVEL ${level}; TABLE t; COMMIT`),
      ),
      ...ids.flatMap((id) => [
        sql(`SELECT v FROM t WHERE id = ${id}`),
        this.send('/query/aql', { query: `RETURN DOCUMENT("t/${id}")` }),
        this.send(`/entity/t/${id}`),
      ]),
      this.send('/query/aql', { query: 'FOR r IN t RETURN r', options: { cache: true } }),
      this.send('/collections/t/entities'),
      this.send('/changefeed'),
    ]);
  }

  async send(path: string, json?: object): Promise<void> {
    const body = json && JSON.stringify(json);
    const request = `${path} ${body ?? ''}`;
    try {
      const method = json === undefined ? 'GET' : 'POST';
      const response = await this.#server.serve({ method, path, headers: this.#headers, body });
      for await (const chunk of response.chunks())
        this.#received.set(
          request,
          (this.#received.get(request) ?? '') + String(Buffer.from(chunk)),
        );
    } catch (error) {
      // A revocation can cut a stream off.
      expect(error).toMatchObject({ code: 'CONNECTION_FAILED' });
    }
  }

  requestsThatSaw(value: string): string[] {
    return [...this.#received].filter(([, text]) => text.includes(value)).map(([name]) => name);
  }
}

/** Returns a reader that has seen a value in every way. Only the change feed refuses a table with policies. */
async function startReader(
  cluster: ServerCluster,
  server: SimServer,
  login = headers,
): Promise<Reader> {
  const reader = new Reader(server, login);
  await cluster.sleep(2000);
  reader.subscribe();
  await reader.read();
  await cluster.sleep(500);
  const isQuery = (request: string): boolean => !request.startsWith('/changefeed');
  expect(reader.requestsThatSaw('VISIBLE').filter(isQuery)).toHaveLength(19);
  return reader;
}

async function serverThatLeadsNothing(cluster: ServerCluster): Promise<SimServer> {
  const { ranges } = await cluster
    .client()
    .request<{ ranges: { leader_url: string }[] }>('GET', '/v1/shard-map');
  return cluster.servers.find(({ id }) => ranges.every((each) => each.leader_url !== urlOf(id)))!;
}

/** The server misses `work`. It then reaches the leaders again, but its replicas stay behind for a while. */
async function lagBehind(
  cluster: ServerCluster,
  server: SimServer,
  reader: Pick<Reader, 'read'>,
  work: () => Promise<void>,
): Promise<void> {
  server.env.scheduler.pause();
  await work();
  server.engine.stall();
  server.env.scheduler.resume();
  const reading = reader.read();
  await cluster.sleep(500);
  server.engine.resume();
  await reading;
  await reader.read();
  await cluster.sleep(2000);
}

beforeEach(() => hashPasswordsAtOnce());
afterEach(() => void vi.unstubAllGlobals());

describe.each(sampleByEffort(revocations, 2, 2))(
  'after %s, no later value is read',
  longTest,
  (revocation, setUp) => {
    const prepare = `${schema}; ${setUp}; ${write('VISIBLE')}`;

    test('on a node that lags', () =>
      withSqlCluster({ shards: 2, settings }, async ({ cluster, leader, connect }) => {
        const root = await connect(leader);
        await root.query(prepare);
        const lagging = await serverThatLeadsNothing(cluster);
        const reader = await startReader(cluster, lagging);
        await lagBehind(cluster, lagging, reader, async () => {
          await root.query(revocation);
          await root.query(write('HIDDEN'));
        });
        expect(reader.requestsThatSaw('HIDDEN')).toEqual([]);
      }));

    test.each([1, 3])('if the same transaction writes it, on %i nodes', (nodes) =>
      withSqlCluster({ nodes, shards: 2, settings }, async ({ cluster, connect }) => {
        const root = await connect(cluster.servers[0]!);
        await root.query(prepare);
        const reader = await startReader(cluster, cluster.servers.at(-1)!);
        await root.query(`${revocation}; ${write('HIDDEN')}`);
        await reader.read();
        await cluster.sleep(2000);
        expect(reader.requestsThatSaw('HIDDEN')).toEqual([]);
      }),
    );

    test('by a query that began before', () =>
      withSqlCluster({ shards: 2, settings }, async ({ cluster, leader, followers, connect }) => {
        const root = await connect(leader);
        await root.query(prepare);
        const reader = await startReader(cluster, followers[0]!);
        const running = ids.flatMap((id) => [
          reader.send('/query/sql', {
            query: `SELECT v FROM t WHERE id = (SELECT ${id} FROM pg_sleep(2))`,
          }),
          reader.send('/query/aql', {
            query: `LET id = SLEEP(2) || ${id} FOR r IN t FILTER r.id == id RETURN r`,
          }),
        ]);
        await cluster.sleep(100);
        await root.query(revocation);
        await root.query(write('HIDDEN'));
        await Promise.all(running);
        expect(reader.requestsThatSaw('HIDDEN')).toEqual([]);
      }));

    test('on a standby', () =>
      withSqlCluster({ nodes: 1, settings }, async ({ cluster, connect }) => {
        const root = await connect(cluster.servers[0]!);
        await root.query(prepare);
        const copies = new Copies(cluster);
        vi.stubGlobal('fetch', copies.fetch);
        await copies.untilReady();
        await copies.follow();
        await copies.untilEqual(copies.standby, 'TABLE t');
        const reader = await startReader(cluster, copies.standby);
        await root.query(revocation);
        await root.query(write('HIDDEN'));
        await cluster.sleep(2000);
        await copies.untilEqual(copies.standby, 'TABLE t');
        await reader.read();
        expect(reader.requestsThatSaw('HIDDEN')).toEqual([]);
      }));
  },
);

const masked = `${may(true)};
  CREATE FUNCTION mask(v text) RETURNS text STABLE LANGUAGE plpgsql AS $$BEGIN RETURN CASE WHEN may() THEN v END; END$$;
  CREATE VIEW w AS SELECT mask(v) FROM t WHERE id = 2; GRANT SELECT ON w TO ann`;
const plainView = 'CREATE VIEW w AS SELECT v FROM t; GRANT SELECT ON w TO ann, staff';
const definer = `CREATE FUNCTION f() RETURNS text STABLE SECURITY DEFINER LANGUAGE sql AS 'SELECT max(v) FROM t'`;
const viewQueries = ['TABLE w', 'FOR r IN w RETURN r'];
const indirectRevocations: [statement: string, setUp: string, queries: string[]][] = [
  ['REVOKE ALL ON w FROM ann', plainView, viewQueries],
  ['ALTER VIEW w SET (security_invoker)', plainView, viewQueries],
  [may(false), masked, viewQueries],
  ['REVOKE EXECUTE ON FUNCTION f FROM PUBLIC', definer, ['SELECT f()', 'RETURN public::f()']],
];

test.each(sampleByEffort(indirectRevocations, 2, 4))(
  'after %s, a node that lags shows no later value through a view or a function',
  longTest,
  (revocation, setUp, queries) =>
    withSqlCluster({ shards: 2, settings }, async ({ cluster, leader, connect }) => {
      const root = await connect(leader);
      await root.query(`${schema}; REVOKE staff FROM ann; ${setUp}; ${write('VISIBLE')}`);
      const lagging = await serverThatLeadsNothing(cluster);
      const reader = new Reader(lagging);
      const read = async (): Promise<void> => {
        await Promise.all(
          queries.map((query, i) => reader.send(i === 0 ? '/query/sql' : '/query/aql', { query })),
        );
      };
      await cluster.sleep(2000);
      for (const query of queries) void reader.send('/live', { subscribe: [{ id: 'a', query }] });
      await read();
      await cluster.sleep(500);
      expect(reader.requestsThatSaw('VISIBLE')).toHaveLength(4);
      await lagBehind(cluster, lagging, { read }, async () => {
        await root.query(revocation);
        await root.query(write('HIDDEN'));
      });
      expect(reader.requestsThatSaw('HIDDEN')).toEqual([]);
    }),
);

test('after a logout, a node that lags shows no later value to that login', longTest, () =>
  withSqlCluster({ shards: 2, settings }, async ({ cluster, leader, connect }) => {
    const root = await connect(leader);
    await root.query(`${schema}; ${write('VISIBLE')}`);
    const client = cluster.client();
    const json = { user: 'ann', password, client: 'program' };
    const { token } = await client.request<{ token: string }>('POST', '/auth/login', { json });
    const login = { ...headers, authorization: `Bearer ${token}` };
    const lagging = await serverThatLeadsNothing(cluster);
    const reader = await startReader(cluster, lagging, login);
    await lagBehind(cluster, lagging, reader, async () => {
      const response = await leader.serve({
        method: 'POST',
        path: '/auth/logout',
        headers: login,
        body: undefined,
      });
      expect(response.status).toBe(204);
      await root.query(write('HIDDEN'));
    });
    expect(reader.requestsThatSaw('HIDDEN')).toEqual([]);
  }),
);

test(
  'the logout of a browser fails no transaction of another, even while a node is down',
  longTest,
  () =>
    withSqlCluster({ shards: 1, settings }, async ({ cluster, leader, followers, connect }) => {
      const root = await connect(leader);
      await root.query(schema);
      const json = { user: 'ann', password };
      const { token } = await cluster
        .client()
        .request<{ token: string }>('POST', '/auth/login', { json });
      const login = { ...headers, authorization: `Bearer ${token}` };
      followers[0]!.stop('kill');
      await root.query(`BEGIN ISOLATION LEVEL REPEATABLE READ; ${write('mine')}`);
      const response = await leader.serve({
        method: 'POST',
        path: '/auth/logout',
        headers: login,
        body: undefined,
      });
      // The logout reports that it has not reached all nodes.
      expect(response.status).toBe(409);
      await root.query('TABLE t; COMMIT');
    }),
);

test('a user who is locked out gets no notification of that transaction', longTest, () =>
  withSqlCluster({ shards: 2, settings }, async ({ cluster, leader, connect }) => {
    const root = await connect(leader);
    await root.query(`${schema}; ${write('VISIBLE')}; NOTIFY news`);
    const reader = await startReader(cluster, await serverThatLeadsNothing(cluster));
    void reader.send('/notifications?channels=news');
    await cluster.sleep(500);
    await root.query(`NOTIFY news, 'FIRST'`);
    await cluster.sleep(500);
    expect(reader.requestsThatSaw('FIRST')).toHaveLength(1);
    await root.query(`ALTER USER ann NOLOGIN; NOTIFY news, 'HIDDEN'`);
    await cluster.sleep(1000);
    expect(reader.requestsThatSaw('HIDDEN')).toEqual([]);
  }),
);

test(
  'a revocation is not acknowledged while a node and a shard are both unreachable',
  longTest,
  () => {
    const cluster = new RegionCluster();
    return cluster.run(async () => {
      await cluster.start();
      await cluster.place({ default: true, home: 'us' });
      await cluster.place({ shard_key: 7, home: 'ap' });
      const near = cluster.in('us')[0]!;
      const root = await cluster.sqlAt(near);
      await root.query('CREATE ROLE staff; CREATE USER ann IN ROLE staff');
      for (const server of cluster.in('ap')) server.env.scheduler.pause();
      await cluster.sleep(10_000);

      const revoke = 'REVOKE staff FROM ann';
      const client = cluster.clientAt(near);
      const send = () =>
        client.request('POST', '/query/sql', {
          json: { query: revoke },
          headers: { 'idempotency-key': 'k' },
        });
      await expect(send()).rejects.toMatchObject({ code: 'REVOCATION_INCOMPLETE' });
      // Neither kind of repetition may pass for a success.
      await expect(send()).rejects.toMatchObject({ code: 'UNKNOWN_OUTCOME' });
      await expect(root.query(revoke)).rejects.toMatchObject({ sqlstate: '40003' });
      const other = await cluster.sqlAt(cluster.in('eu')[0]!, 'postgres', 'ann');
      await expect(other.query('SET ROLE staff')).rejects.toMatchObject({ sqlstate: '42501' });
      await root.query('CREATE USER bob IN ROLE staff');

      for (const server of cluster.in('ap')) server.env.scheduler.resume();
      await cluster.sleep(10_000);
      await root.query(revoke);
    });
  },
);
