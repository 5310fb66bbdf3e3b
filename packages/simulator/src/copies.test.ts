import { buffer } from 'node:stream/consumers';
import { MemoryBackups, restoreBackup, type Part } from '@themisdb/backup/testing';
import type { BackupStatus, RestoreRequest } from '@themisdb/protocol';
import { TestConnection } from '@themisdb/sql-session/testing';
import { makeSimEnv } from '@themisdb/testing';
import { longTest, seedsByEffort } from '@themisdb/testing/effort';
import { afterEach, expect, test, vi } from 'vitest';
import { damageRuns } from './servers/run-damage.ts';
import { ServerCluster, type ServerClusterOptions } from './servers/server-cluster.ts';
import { SqlFailure } from './sql/connection.ts';
import { Copies } from './testing/copies.ts';
import { RegionCluster } from './testing/region-cluster.ts';
import { urlOf, type SimServer } from './world/sim-server.ts';

afterEach(() => void vi.unstubAllGlobals());

const schema = `CREATE TABLE t (id int PRIMARY KEY, u int UNIQUE, n int, pad text); CREATE TABLE log (n int);
  CREATE TABLE pair (id int PRIMARY KEY, u int UNIQUE DEFERRABLE);
  CREATE TABLE twin (id int, n int, u int GENERATED ALWAYS AS (n + 1) STORED, PRIMARY KEY (id, u))`;
const contents = `SELECT 't', id, u, n FROM t UNION ALL SELECT 'log', 0, 0, n FROM log UNION ALL SELECT 'pair', id, u, 0 FROM pair
  UNION ALL SELECT 'twin', id, u, n FROM twin`;

/** Runs a test, and then checks that the backups restore the rows of the source. */
async function withCopies(
  options: ServerClusterOptions,
  body: (copies: Copies, cluster: ServerCluster) => Promise<void>,
): Promise<Copies> {
  const cluster = new ServerCluster({
    ...options,
    replicaOptions: { limits: { transactionWritesMax: 150 } },
  });
  const { copies, rows } = await cluster.run(async () => {
    await cluster.start();
    const started = new Copies(cluster);
    vi.stubGlobal('fetch', started.fetch);
    await started.start(schema);
    await body(started, cluster);
    expect(await started.backUp()).toBe(true);
    return { copies: started, rows: await started.sql(started.sources[0]!, contents) };
  });
  expect(await restoredRows(copies.backups, contents)).toBe(rows);
  return copies;
}

/** Restores a chain into a new database, and runs a query there. */
function restoredRows(backups: Part, query: string, request?: RestoreRequest): Promise<string> {
  const env = makeSimEnv(1);
  return env.run(async () => {
    const parts = backups.map((part) => [part]);
    const { open } = await restoreBackup(env, parts, { request });
    const rows = await new TestConnection(open).query(query);
    await open.close();
    return rows;
  });
}

/** The writes of step `n`. Each is valid whatever has become of the earlier ones. */
const writes: readonly ((n: number) => string)[] = [
  (n) =>
    `INSERT INTO t SELECT i, i, 0, repeat('x', 50) FROM generate_series(${100 * n}, ${100 * n + 69}) i`,
  (n) =>
    `INSERT INTO log VALUES (${n}), (${n}); UPDATE t SET n = n + 1 WHERE id % 5 = 0; UPDATE t SET n = 2 * n WHERE id % 10 = 0`,
  () =>
    'UPDATE t SET u = -u WHERE id % 100 BETWEEN 0 AND 5; UPDATE t SET u = -u # 1 WHERE u < 0; UPDATE pair SET u = 3 - u',
  (n) =>
    `INSERT INTO t VALUES (-${n}, ${n}, 0); DELETE FROM t WHERE id = -${n} OR id % 100 > ${70 - (n % 40)}`,
  (n) =>
    `INSERT INTO log VALUES (${n}); ALTER TABLE log ALTER n TYPE int USING n + 0; UPDATE log SET n = -n WHERE n = ${n}`,
  () => 'UPDATE t SET id = -id WHERE id % 100 = 7',
  (n) => `INSERT INTO log VALUES (0); TRUNCATE log; INSERT INTO log VALUES (${n})`,
  (n) =>
    `BEGIN; SAVEPOINT s; DELETE FROM log; ROLLBACK TO s; INSERT INTO log VALUES (${n}); COMMIT`,
  (n) =>
    `INSERT INTO twin VALUES (${n}, 1), (${n}, 2), (${n}, 3); UPDATE twin SET n = 5 WHERE n = 1; DELETE FROM twin WHERE n = 2`,
  () =>
    'UPDATE pair SET u = 3 - u; TRUNCATE pair; INSERT INTO pair VALUES (1, 1), (2, 2); CREATE MATERIALIZED VIEW m AS TABLE pair; DROP MATERIALIZED VIEW m',
];

test.each(seedsByEffort(0, 1, 30))(
  'all copies end equal to their source, under faults, damage, DDL and lag, seed %i',
  async (seed) => {
    const { fullBackups } = await withCopies(
      { seed, nodes: 3, shards: 2, latencyMs: [0.1, 3], engineMs: 1 },
      async (copies, cluster) => {
        const { sources, standby, subscriber } = copies;
        const prng = cluster.prng.fork();
        await copies.sql(sources[0]!, 'INSERT INTO pair VALUES (1, 1), (2, 2)');
        let step = 0;
        const repeat = async (act: () => Promise<unknown>, pauseMs: number): Promise<void> => {
          for (; step < 3 * writes.length; await cluster.sleep(pauseMs * prng.float())) await act();
        };
        const write = (): Promise<unknown> =>
          copies
            .sql(prng.pick(sources), writes[step % writes.length]!(++step))
            .catch((error: unknown) => {
              if (!(error instanceof SqlFailure && /^(08|40|5[357])/.test(error.sqlstate)))
                throw error;
            });
        const interrupt = async (): Promise<void> => {
          const server = prng.pick(cluster.servers);
          const others = sources.filter((each) => each !== server).map(({ host }) => host);
          const cut = prng.chance(0.3)
            ? cluster.network.partition([server.host], others)
            : undefined;
          if (cut === undefined) server.stop(prng.pick(['kill', 'power failure'] as const));
          await cluster.sleep(3000 * prng.float());
          cut?.heal();
          server.start();
        };
        await Promise.all([
          repeat(write, 1000),
          repeat(interrupt, 5000),
          repeat(() => damageRuns(cluster, prng.pick(sources), prng), 2000),
          repeat(() => copies.backUp(), 5000),
        ]);
        await copies.untilReady();
        await cluster.sleep(5000);
        for (const copy of [standby, subscriber])
          expect(await copies.untilEqual(copy, contents)).toContain('t|');
      },
    );
    expect(fullBackups).toBe(1);
  },
);

test('a subscriber stops if its publisher has been a standby', longTest, async () => {
  const cluster = new ServerCluster({ seed: 1, nodes: 1, shards: 1 });
  await cluster.run(async () => {
    await cluster.start();
    const copies = new Copies(cluster);
    const { sources, standby, subscriber } = copies;
    vi.stubGlobal('fetch', copies.fetch);
    await copies.start('CREATE TABLE t (id int)');
    await copies.untilEqual(standby, 'TABLE t');
    const promote = (server: SimServer): Promise<unknown> =>
      copies.client(server).request('POST', '/api/admin/promote', { json: {} });
    await promote(standby);
    await copies.sql(standby, 'INSERT INTO t VALUES (1)');
    subscriber.stop('kill');
    const json = { of: [urlOf(standby.id)], discard_data: true };
    await copies.client(sources[0]!).request('POST', '/api/admin/standby', { json });
    await cluster.sleep(2000);
    await promote(sources[0]!);
    subscriber.start();
    await cluster.sleep(15_000);
    expect((await copies.statusOf(subscriber)).problem).toContain('can no longer get changes');
  });
});

test(
  'all copies follow each kind of write and a rename, and notice that their source has gone back in time',
  longTest,
  async () => {
    let firstChain = { backups: [] as string[], rows: '' };
    const { fullBackups } = await withCopies(
      { seed: 1, nodes: 1, shards: 2 },
      async (copies, cluster) => {
        const { sources, standby, subscriber } = copies;
        const source = sources[0]!;
        const replicated = async (text: string, query = contents): Promise<void> => {
          await copies.sql(source, text);
          for (const copy of [standby, subscriber]) await copies.untilEqual(copy, query);
          await copies.backUp();
        };
        await replicated('INSERT INTO pair VALUES (1, 1), (2, 2)');
        for (const [n, write] of writes.entries()) await replicated(write(n + 1));
        for (const [from, to] of [
          ['log', 'journal'],
          ['journal', 'log'],
        ]) {
          await copies.sql(subscriber, `ALTER TABLE ${from} RENAME TO ${to}`);
          await replicated(
            `ALTER TABLE ${from} RENAME TO ${to}; INSERT INTO ${to} VALUES (1)`,
            `TABLE ${to}`,
          );
        }

        await replicated('ALTER TABLE t ALTER n TYPE int USING n + 0');
        firstChain = { backups: [...copies.backups], rows: await copies.sql(source, contents) };

        const client = copies.client(source);
        const kept = (await client.readChanges({ after: 'now', waitMs: 0 })).next;
        const goBack = await source.snapshotDisk();
        source.start();
        await copies.untilReady();
        await replicated('INSERT INTO pair VALUES (3, 3)');
        const lost = await client.readChanges({ after: kept, waitMs: 0 });
        await goBack();
        source.start();
        await copies.untilReady();
        await copies.sql(source, 'INSERT INTO pair VALUES (4, 4)');
        await cluster.sleep(30_000);

        expect((await client.readChanges({ after: kept, waitMs: 0 })).changes).toHaveLength(1);
        for (const after of [lost.next, lost.changes[0]!.token])
          await expect(client.readChanges({ after, waitMs: 0 })).rejects.toThrow('another history');
        expect((await copies.statusOf(standby)).problem).toContain('back in time');
        expect((await copies.statusOf(subscriber)).problem).toContain('can no longer get changes');
        expect(await copies.statusOf(source)).toMatchObject({ kind: 'slot', state: 'lost' });
        for (const copy of [standby, subscriber])
          expect(await copies.sql(copy, 'SELECT id FROM pair')).toBe('1, 2, 3');
        await copies.follow();
        await copies.untilEqual(standby, contents);
      },
    );
    expect(fullBackups).toBe(2);
    expect(await restoredRows(firstChain.backups, contents)).toBe(firstChain.rows);
  },
);

test(
  'all copies notice that a recovery without a majority has lost a transaction',
  longTest,
  async () => {
    const { fullBackups } = await withCopies(
      { seed: 1, nodes: 3, shards: 1 },
      async (copies, cluster) => {
        const { standby, subscriber } = copies;
        const [survivor, ...lost] = copies.sources as [SimServer, SimServer, SimServer];
        await cluster.sleep(3000);
        survivor.stop('kill');
        await cluster.sleep(3000);
        await copies.sql(lost[0], 'INSERT INTO log VALUES (1)');
        await copies.backUp(lost);
        for (const copy of [standby, subscriber])
          while ((await copies.sql(copy, 'TABLE log')) === '') await cluster.sleep(1000);
        for (const server of lost) server.stop('kill');
        survivor.start();
        await cluster.sleep(5000);
        await copies
          .client(survivor)
          .request('POST', '/api/admin/recover', { json: { lost: [2, 3] } });
        copies.sources = [survivor];
        await copies.sql(survivor, 'INSERT INTO log VALUES (2)');
        await cluster.sleep(60_000);
        expect((await copies.statusOf(standby)).problem).toContain('back in time');
        expect((await copies.statusOf(subscriber)).problem).toContain('can no longer get changes');
        for (const copy of [standby, subscriber])
          expect(await copies.sql(copy, 'TABLE log')).toBe('1');
      },
    );
    expect(fullBackups).toBe(2);
  },
);

const tenantSchema = `CREATE TABLE b (tenant int, id int UNIQUE, PRIMARY KEY (tenant, id)) WITH (shard_key = tenant);
  CREATE TABLE a (id int PRIMARY KEY, b int REFERENCES b (id))`;
const tenantRows = 'SELECT id FROM a UNION ALL SELECT id FROM b';
const validated = "SELECT convalidated FROM pg_constraint WHERE contype = 'f'";

/** Tenant 7 lives in Europe, which is down. Its row 72 has reached no copy, nor has the work of `before`. */
function withoutEurope<Result>(
  body: (copies: Copies, cluster: RegionCluster) => Promise<Result>,
  before?: (copies: Copies, cluster: RegionCluster) => Promise<void>,
): Promise<Result> {
  const cluster = new RegionCluster();
  return cluster.run(async () => {
    await cluster.start();
    await cluster.place({ default: true, home: 'us', survive: 'region' });
    await cluster.place({ shard_key: 7, home: 'eu' });
    const copies = new Copies(cluster);
    const home = copies.sources[0]!;
    vi.stubGlobal('fetch', copies.fetch);
    await copies.untilReady();
    await copies.sql(
      home,
      `${tenantSchema}; INSERT INTO b VALUES (7, 71), (8, 81); INSERT INTO a VALUES (1, 81)`,
    );
    await copies.follow();
    await copies.backUp();
    await copies.untilEqual(copies.standby, tenantRows);
    copies.standby.stop('kill');
    await copies.sql(home, 'INSERT INTO b VALUES (7, 72)');
    await cluster.sleep(1000);
    await before?.(copies, cluster);
    for (const server of cluster.in('eu')) server.stop('power failure');
    copies.standby.start();
    await cluster.sleep(8000);
    for (const n of [2, 3]) {
      await copies.sql(home, `INSERT INTO a VALUES (${n}); INSERT INTO b VALUES (8, 8${n})`);
      expect(await copies.backUp([home])).toBe(true);
    }
    await copies.untilEqual(copies.standby, 'TABLE a');
    return await body(copies, cluster);
  });
}

test(
  'backups and a standby continue without a region, say what they lack, and are complete after its return',
  longTest,
  async () => {
    const chains = await withoutEurope(async (copies, cluster) => {
      const { standby, backups: partial } = copies;
      expect(await copies.sql(standby, tenantRows)).toBe('1, 2, 3, 71, 81, 82, 83');
      const warnings = async (): Promise<string[]> => {
        const sql = await cluster.sqlAt(standby);
        await sql.query('TABLE b');
        const json = { query: 'FOR r IN b RETURN r' };
        const aql = JSON.stringify(
          await copies.client(standby).request('POST', '/query/aql', { json }),
        );
        return [...sql.notices, aql].filter((text) => text.includes('a part of a transaction'));
      };
      expect(await warnings()).toHaveLength(2);
      const own = await standby.serve({ method: 'GET', path: '/api/admin/backup', headers: {} });
      const ofStandby = await own.text();
      for (const text of [
        'CREATE TABLE c (tenant int PRIMARY KEY) WITH (shard_key = tenant)',
        'INSERT INTO c VALUES (8)',
      ])
        await copies.sql(copies.sources[0]!, text);
      await copies.untilEqual(standby, 'SELECT * FROM c WHERE tenant = 8');
      const { problem, up_to } = await copies.statusOf(standby);
      expect(problem).toContain('only the other shards');
      expect(copies.sources[0]!.env.clock.nowMs() - Date.parse(up_to!)).toBeGreaterThan(8000);
      for (const server of cluster.in('eu')) server.start();
      await copies.untilReady();
      await cluster.sleep(5000);
      await copies.untilEqual(standby, tenantRows);
      expect(await copies.statusOf(standby)).not.toHaveProperty('problem');
      expect(await warnings()).toEqual([]);
      await copies.backUp();
      await copies.client(standby).request('POST', '/api/admin/promote', { json: {} });
      await expect(copies.sql(standby, 'DELETE FROM b')).rejects.toThrow('foreign key');
      return { partial, ofStandby, complete: copies.backups };
    });
    const { partial, ofStandby, complete } = chains;
    await expect(restoredRows([ofStandby], tenantRows)).rejects.toThrow('only some shards');
    expect(partial).toHaveLength(2);
    await expect(restoredRows(partial, tenantRows)).rejects.toThrow(
      'rows of default/b may be missing',
    );
    expect(await restoredRows(partial, tenantRows, { partial: true })).toBe('1, 2, 3, 81, 82, 83');
    expect(await restoredRows(partial, validated, { partial: true })).toBe('f');
    const table = { namespace: 'default', collection: 'a' };
    expect(await restoredRows(partial, 'SELECT id FROM a', table)).toBe('1, 2, 3');
    expect(await restoredRows(complete, tenantRows)).toBe('1, 2, 3, 71, 72, 81, 82, 83');
  },
);

test(
  'a standby that lacks the changes of a region takes over only by force, and says so',
  longTest,
  () =>
    withoutEurope(async (copies) => {
      const promote = (json: object): Promise<unknown> =>
        copies.client(copies.standby).request('POST', '/api/admin/promote', { json });
      await expect(promote({})).rejects.toThrow('has not caught up');
      expect(await promote({ force: true })).toMatchObject({ is_partial: true });
      expect(await copies.sql(copies.standby, validated)).toBe('f');
    }),
);

test(
  'a namespace that survives a region is backed up without all other data',
  longTest,
  async () => {
    const cluster = new RegionCluster();
    const namespace = 'acme';
    const backups = await cluster.run(async () => {
      await cluster.start();
      const home = cluster.servers[0]!;
      await cluster.client({ namespace }).colocate();
      await cluster.place({ namespace, home: 'us', survive: 'region' });
      await cluster.place({ default: true, home: 'eu' });
      const copies = new Copies(cluster);
      const sql = await cluster.sqlAt(home, namespace);
      await sql.query('CREATE TABLE t (id serial)');
      await copies.sql(home, tenantSchema);
      for (const server of cluster.in('eu')) server.stop('power failure');
      await cluster.sleep(8000);
      for (const _ of ['full', 'incremental']) {
        await sql.query('INSERT INTO t DEFAULT VALUES');
        expect(await copies.backUp([home])).toBe(true);
      }
      return copies.backups;
    });
    expect(await restoredRows(backups, 'TABLE t', { namespace, as: 'default' })).toBe('1, 2');
  },
);

test(
  'copies continue without a region after moves into it, out of it and elsewhere',
  longTest,
  () => {
    let after: string;
    return withoutEurope(
      async (copies) => {
        expect(await copies.sql(copies.standby, 'SELECT id FROM b WHERE tenant = 8')).toBe(
          '80, 81, 82, 83',
        );
        const feed = copies.client(copies.sources[0]!);
        expect(
          (await feed.readChanges({ collection: 'a', after, waitMs: 0 })).changes,
        ).toHaveLength(2);
      },
      async (copies, cluster) => {
        after = (
          await cluster.clientAt(copies.sources[0]!).readChanges({ after: 'now', waitMs: 0 })
        ).next;
        await copies.sql(copies.sources[0]!, 'INSERT INTO b VALUES (8, 80), (9, 90)');
        await cluster.place({ shard_key: 9, home: 'eu' });
        await cluster.place({ shard_key: 8, home: 'ap' });
        await cluster.place({ shard_key: 7, remove: true });
      },
    );
  },
);

test('data that has left a region before its loss is copied again', longTest, async () => {
  const cluster = new RegionCluster();
  const namespace = 'acme';
  const backups = await cluster.run(async () => {
    await cluster.start();
    const home = cluster.servers[0]!;
    const client = cluster.clientAt(home, { namespace });
    await client.colocate();
    for (const subject of [{ shard_key: 7 }, { namespace }])
      await cluster.place({ ...subject, home: 'eu' });
    const copies = new Copies(cluster);
    vi.stubGlobal('fetch', copies.fetch);
    await copies.untilReady();
    const sql = await cluster.sqlAt(home, namespace);
    await sql.query('CREATE TABLE t (id int)');
    await copies.follow();
    await copies.backUp();
    await cluster.sleep(5000);
    copies.standby.stop('kill');
    const { next: after } = await client.readChanges({ after: 'now', waitMs: 0 });
    await sql.query('INSERT INTO t VALUES (1)');
    await cluster.place({ namespace, home: 'us', survive: 'region' });
    for (const server of cluster.in('eu')) server.stop('power failure');
    copies.standby.start();
    await cluster.sleep(15_000);
    await expect(client.readChanges({ after, waitMs: 0 })).rejects.toThrow('gave its data away');
    const { rows } = await (await cluster.sqlAt(copies.standby, namespace)).query('TABLE t');
    expect(rows).toEqual([['1']]);
    expect(await copies.backUp([home])).toBe(true);
    return copies.backups;
  });
  expect(await restoredRows(backups, 'TABLE t', { namespace, as: 'default' })).toBe('1');
});

test(
  'the transactions that a lost region was committing leave nothing in doubt elsewhere',
  longTest,
  () =>
    withoutEurope(
      () => Promise.resolve(),
      async (copies, cluster) => {
        const [europe] = cluster.in('eu') as [SimServer];
        await cluster.place({ shard_key: 9, home: 'ap' });
        await copies.sql(
          europe,
          'CREATE TABLE c (tenant int, id int, PRIMARY KEY (tenant, id)) WITH (shard_key = tenant)',
        );
        await copies.sql(europe, 'INSERT INTO c VALUES (7, 0), (9, 0)');
        // At the outage, these are in every stage of their commits.
        for (let n = 1; n <= 30; n++) {
          const text = `INSERT INTO c VALUES (7, ${n}), (${8 + (n % 2)}, ${n})`;
          copies.sql(europe, text).catch(() => undefined);
          await cluster.sleep(25);
        }
      },
    ),
);

test(
  'scheduled backups are partial without a region, and keep the last complete chain until its return',
  longTest,
  async () => {
    const { repository } = new MemoryBackups();
    const cluster = new RegionCluster(1, { openBackups: () => repository });
    const partial = await cluster.run(async () => {
      await cluster.start();
      await cluster.place({ shard_key: 7, home: 'eu' });
      const client = cluster.clientAt(cluster.servers[0]!);
      const sql = await cluster.sqlAt(cluster.servers[0]!);
      await sql.query(`${tenantSchema}; INSERT INTO b VALUES (7, 71), (8, 81)`);
      const json = { every_ms: 2000, full_every_ms: 10_000, keep_ms: 1000 };
      await client.request('PUT', '/api/admin/backups/schedule', { json });
      const stateAfter = async (delayMs: number): Promise<unknown> => {
        await cluster.sleep(delayMs);
        const { failure } = await client.request<BackupStatus>('GET', '/api/admin/backups/status');
        const kinds = new Set(
          (await repository.list()).map(({ is_partial }) => (is_partial ? 'partial' : 'complete')),
        );
        return [...kinds, failure?.message];
      };
      expect(await stateAfter(5000)).toEqual(['complete', undefined]);
      for (const server of cluster.in('eu')) server.stop('power failure');
      expect(await stateAfter(35_000)).toEqual([
        'complete',
        'partial',
        expect.stringContaining('is partial'),
      ]);
      await sql.query('INSERT INTO b VALUES (8, 82)');
      await cluster.sleep(5000);
      const { parts } = await repository.plan();
      const bytes = await Promise.all(parts.map((part) => buffer(part())));
      for (const server of cluster.in('eu')) server.start();
      expect(await stateAfter(30_000)).toEqual(['complete', undefined]);
      return bytes;
    });
    expect(await restoredRows(partial, tenantRows, { partial: true })).toBe('81, 82');
  },
);
