import { Coordinator } from '@themisdb/coordinator';
import { longTest } from '@themisdb/testing/effort';
import { expect, onTestFinished, test, vi } from 'vitest';
import { hashPasswordsAtOnce } from './testing/passwords.ts';
import { withSqlCluster } from './testing/sql-cluster.ts';
import { SimRequest } from './world/sim-request.ts';

const settings = {
  'query.runtimeMsMax': 2000,
  'query.rowsMax': 2000,
  'limits.transactionLifeMs': 2000,
  'limits.transactionIdleMs': 3000,
};

test(
  'a dump and an export outlast the limits while they make progress, and end when they are idle',
  longTest,
  () =>
    withSqlCluster({ shards: 2, settings }, async ({ cluster, leader, connect }) => {
      const sql = await connect(leader);
      await sql.query('INSERT INTO t SELECT i, 0 FROM generate_series(4, 3100) i');
      const exported = async (options: object): Promise<number> => {
        let rows = 0;
        for await (const page of cluster
          .client()
          .query('FOR d IN t RETURN d.id', {}, { batchSize: 500, ...options })
          .pages()) {
          rows += page.length;
          await cluster.sleep(1500);
        }
        return rows;
      };
      expect(await exported({})).toBe(3100);
      await expect(exported({ maxRuntimeMs: 1000 })).rejects.toMatchObject({
        code: 'QUERY_TIMEOUT',
      });
      await expect(sql.query('SELECT generate_series(1, 3100)')).rejects.toThrow('rows allowed');
      await sql.query(`CREATE TABLE whole (id int) PARTITION BY LIST (id); CREATE TABLE one PARTITION OF whole FOR VALUES IN (1);
      CREATE TABLE rest PARTITION OF whole DEFAULT; INSERT INTO whole SELECT generate_series(1, 2001)`);
      expect((await sql.query('COPY (TABLE whole) TO STDOUT')).tag).toBe('COPY 2001');

      await sql.query('BEGIN; SET TRANSACTION ISOLATION LEVEL REPEATABLE READ, READ ONLY');
      for (let table = 0; table < 3; table++) {
        expect((await sql.query('COPY t TO STDOUT')).tag).toBe('COPY 3100');
        await cluster.sleep(1500);
      }
      await cluster.sleep(2000);
      await expect(sql.query('COPY t TO STDOUT')).rejects.toThrow('25P03');
    }),
);

test(
  'a dump and an export that have outlasted the limits end when the disk is filling up',
  longTest,
  () =>
    withSqlCluster({ nodes: 1, settings }, async ({ cluster, leader, connect }) => {
      const sql = await connect(leader);
      await sql.query('INSERT INTO t SELECT i, 0 FROM generate_series(4, 3100) i');
      await sql.query('BEGIN ISOLATION LEVEL REPEATABLE READ, READ ONLY');
      const isThreatened = vi.spyOn(Coordinator.prototype, 'isDiskThreatened', 'get');
      onTestFinished(() => isThreatened.mockRestore());
      const cursor = cluster.client().query('FOR d IN t RETURN d.id', {}, { batchSize: 500 });
      const pages = cursor.pages()[Symbol.asyncIterator]();
      for (let page = 0; page < 3; page++) {
        await pages.next();
        await sql.query('COPY t TO STDOUT');
        await cluster.sleep(1500);
      }
      isThreatened.mockReturnValue(true);
      await sql.query('COPY t TO STDOUT');
      await cluster.sleep(10);
      await expect(sql.query('COPY t TO STDOUT')).rejects.toThrow('25P03');
      const rest = async (): Promise<void> => {
        while ((await pages.next()).done !== true);
      };
      await expect(rest()).rejects.toThrow('the disk is filling up');
    }),
);

test('a slow backup and the copy for a standby end when the disk is filling up', () =>
  withSqlCluster({ nodes: 1, settings }, async ({ cluster, leader }) => {
    const isThreatened = vi.spyOn(Coordinator.prototype, 'isDiskThreatened', 'get');
    const write = vi.spyOn(SimRequest.prototype, 'write');
    onTestFinished(() => void vi.restoreAllMocks());
    const { id } = await cluster
      .client()
      .request<{ id: string }>('POST', '/api/admin/primary/id', { json: {} });
    const headers = { 'content-type': 'application/json' };
    const body = JSON.stringify({ primary: id, known: [] });
    for (const request of [
      { method: 'GET', path: '/api/admin/backup', headers },
      { method: 'POST', path: '/api/admin/primary/part', headers, body },
    ]) {
      write.mockImplementation(() => cluster.sleep(1500) as never);
      isThreatened.mockReturnValue(false);
      expect((await leader.serve(request)).status).toBe(200);
      isThreatened.mockReturnValue(true);
      await expect(leader.serve(request)).rejects.toMatchObject({ code: 'CONNECTION_FAILED' });
      write.mockImplementation(() => undefined);
      expect((await leader.serve(request)).status).toBe(200);
    }
  }));

test('a slow export, a backup and the copy for a standby end when their user is removed', () =>
  withSqlCluster(
    { nodes: 1, settings: { 'limits.passwordCost': 10 } },
    async ({ cluster, leader }) => {
      hashPasswordsAtOnce();
      const grants = [{ role: 'admin', namespaces: ['*'] }];
      let client = cluster.client();
      const post = (path: string, json: object) =>
        client.request<Record<'id' | 'password' | 'key', string>>('POST', `/api/admin/${path}`, {
          json,
        });
      const { id } = await post('primary/id', {});
      const { password } = await post('users', { name: 'root', grants });
      client = cluster.client({ auth: { user: 'root', password } });
      const write = vi.spyOn(SimRequest.prototype, 'write');
      onTestFinished(() => write.mockRestore());
      for (const request of [
        { method: 'GET', path: '/collections/t/entities?limit=1' },
        { method: 'GET', path: '/api/admin/backup' },
        {
          method: 'POST',
          path: '/api/admin/primary/part',
          body: JSON.stringify({ primary: id, known: [] }),
        },
      ]) {
        await post('users', { name: 'ada', grants });
        const authorization = `Bearer ${(await post('api-keys', { user: 'ada' })).key}`;
        const headers = {
          authorization,
          accept: 'application/x-ndjson',
          'content-type': 'application/json',
        };
        write.mockClear().mockImplementationOnce(() => cluster.sleep(3000) as never);
        const reading = leader.serve({ ...request, headers }).catch(() => undefined);
        await cluster.sleep(100);
        expect(write).toHaveBeenCalledOnce();
        await client.request('DELETE', '/api/admin/users/ada');
        await reading;
        const sent = write.mock.calls.map(([piece]) => Buffer.from(piece)).join('');
        expect.soft(sent, request.path).not.toMatch(/\{"\$?end":/);
      }
    },
  ));

test(
  'a streamed read outlasts the request timeout on every node, unless the request has its own',
  longTest,
  () =>
    withSqlCluster(
      { settings: { ...settings, 'limits.requestTimeoutMs': 2000 } },
      async ({ cluster, leader, connect }) => {
        await (
          await connect(leader)
        ).query('INSERT INTO t SELECT i, 0 FROM generate_series(4, 8) i');
        // The client takes a second for each piece.
        const write = vi.spyOn(SimRequest.prototype, 'write');
        onTestFinished(() => write.mockRestore());
        let last = '';
        write.mockImplementation((piece) => {
          last = Buffer.from(piece).toString();
          return cluster.sleep(1000) as never;
        });
        const body = JSON.stringify({ query: 'FOR d IN t RETURN d', options: { batchSize: 1 } });
        const requests = [
          { method: 'POST', path: '/query/aql', body },
          { method: 'GET', path: '/collections/t/entities?limit=1' },
        ];
        const accepted = { accept: 'application/x-ndjson', 'content-type': 'application/json' };
        for (const request of requests) {
          for (const server of cluster.servers)
            for (const timeout of [{}, { 'x-request-timeout': '60000' }]) {
              await server.serve({ ...request, headers: { ...accepted, ...timeout } });
              expect(last).toContain('{"end":');
            }
          await leader.serve({ ...request, headers: { ...accepted, 'x-request-timeout': '3000' } });
          expect(last).toContain('REQUEST_TIMEOUT');
        }
      },
    ),
);
