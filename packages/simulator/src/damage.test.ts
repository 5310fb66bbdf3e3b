import type { IncidentsBody } from '@themisdb/protocol';
import { byEffort, longTest } from '@themisdb/testing/effort';
import { expect, test } from 'vitest';
import type { ServerCluster } from './servers/server-cluster.ts';
import type { SqlConnection } from './sql/connection.ts';
import { countersIn, withSqlCluster } from './testing/sql-cluster.ts';
import type { SimServer } from './world/sim-server.ts';

const rows = 120;
const textOf = (id: number): string => `row ${id} `.padEnd(300, 'x');
const total = 'SELECT sum(length(v)) FROM big';

async function load(sql: SqlConnection, first = 0): Promise<void> {
  await sql.query('CREATE TABLE IF NOT EXISTS big (id int PRIMARY KEY, v text)');
  const lines = Array.from({ length: rows }, (_, n) => `${first + n}\t${textOf(first + n)}\n`);
  await sql.query('COPY big FROM STDIN', lines.join(''));
}

/** Flips a bit in the block of a row, which has no other row. Returns the path of its file. */
function damageRow({ env: { disk } }: SimServer, id: number): string {
  const found = disk
    .files()
    .filter(({ path }) => path.endsWith('.run'))
    .map(({ path }) => ({ path, at: Buffer.from(disk.peek(path)).indexOf(textOf(id)) }))
    .filter(({ at }) => at >= 0);
  for (const { path, at } of found) disk.flipBit(path, at, 0);
  return found.at(-1)!.path;
}

async function scrub(cluster: ServerCluster): Promise<IncidentsBody['nodes']> {
  await cluster.client().request('POST', '/api/admin/scrub');
  await cluster.sleep(3000);
  return (await cluster.client().request<IncidentsBody>('GET', '/api/admin/incidents')).nodes;
}

async function backUp(server: SimServer, after?: string): Promise<string> {
  const path = `/api/admin/backup${after === undefined ? '' : `?after=${after}`}`;
  return await (await server.serve({ method: 'GET', path, headers: {} })).text();
}

test.each(['full', 'incremental'])(
  'a backup that meets damage has each row once: %s',
  longTest,
  (kind) =>
    withSqlCluster({}, async ({ cluster, leader, connect }) => {
      const { next } = await cluster.client().readChanges({ after: 'now', waitMs: 0 });
      await load(await connect(leader));
      await cluster.sleep(1000);
      damageRow(leader, 7);
      const text = await backUp(leader, kind === 'full' ? undefined : next);
      expect(text).toContain('"$end"');
      for (let id = 0; id < rows; id++) expect(text.split(textOf(id))).toHaveLength(2);
    }),
);

test('after a damaged table is dropped, the feed continues and backups begin a new chain', () =>
  withSqlCluster({ nodes: 1 }, async ({ cluster, leader, connect }) => {
    const client = cluster.client();
    const { next: after } = await client.readChanges({ after: 'now', waitMs: 0 });
    const sql = await connect(leader);
    await load(sql);
    await cluster.sleep(1000);
    damageRow(leader, 7);
    await expect(sql.query(total)).rejects.toThrow('table "big"');
    await sql.query('DROP TABLE big; UPDATE t SET n = 1 WHERE id = 1');
    const { changes } = await client.readChanges({ after, limit: 1000 });
    expect(changes).toHaveLength(rows + 2);
    expect(changes.filter(({ document }) => document)).toMatchObject([{ document: { n: 1 } }]);
    expect(await backUp(leader, after)).toMatch(/CHANGES_TRIMMED.*make a full backup/);
  }));

test.each([1, 3])('REINDEX on %i node(s) leaves no damage behind, or fails', longTest, (nodes) =>
  withSqlCluster({ nodes }, async ({ cluster, leader, connect }) => {
    const sql = await connect(leader);
    await sql.query('CREATE TABLE big (id int PRIMARY KEY, v text)');
    await sql.query('CREATE INDEX by_v ON big (upper(v))');
    await load(sql);
    await cluster.sleep(1000);
    const { disk } = leader.env;
    const { path, size } = disk
      .files()
      .filter((file) => file.path.endsWith('.run') && file.size > 200 * rows)
      .find((file) => !Buffer.from(disk.peek(file.path)).includes(textOf(7)))!;
    disk.flipBit(path, size >> 1, 0);
    await sql.query('REINDEX INDEX big_pkey');
    if (nodes === 1) {
      for (const target of ['INDEX by_v', 'TABLE big', 'SCHEMA public'])
        await expect(sql.query(`REINDEX ${target}`)).rejects.toThrow('cannot repair index "by_v"');
      await sql.query('DROP INDEX by_v');
      await sql.query('CREATE INDEX by_v ON big (upper(v))');
    }
    await sql.query('REINDEX TABLE big');
    const body = await cluster.client().request<IncidentsBody>('GET', '/api/admin/incidents');
    expect(body.nodes.some(({ repairs }) => repairs > 0)).toBe(nodes > 1);
    for (const { damage } of await scrub(cluster)) expect(damage).toEqual([]);
  }),
);

test('a query that meets damage on another node gets its result, and no node stops', longTest, () =>
  withSqlCluster({ shards: 3 }, async ({ cluster, leader, followers, connect }) => {
    await load(await connect(leader));
    await cluster.sleep(1000);
    for (let id = 0; id < rows; id += 5) damageRow(leader, id);
    for (const server of [...followers, leader])
      expect((await (await connect(server)).query(total)).rows).toEqual([[String(300 * rows)]]);
    for (const { id, damage, repairs } of await scrub(cluster))
      expect([damage, repairs > 0]).toEqual([[], id === leader.id]);
  }),
);

test('a paced scrub repairs a cold file without any request', longTest, () => {
  const settings = { 'store.scrubEveryMs': 20_000, 'store.scrubBytesPerSecond': 5000 };
  return withSqlCluster({ settings }, async ({ cluster, leader, followers, connect }) => {
    const cold = followers[0]!;
    const status = async () => {
      const { nodes } = await cluster
        .client()
        .request<IncidentsBody>('GET', '/api/admin/incidents');
      return nodes.find(({ id }) => id === cold.id);
    };
    await load(await connect(leader));
    await cluster.sleep(1000);
    damageRow(cold, 7);
    expect(await status()).toMatchObject({ is_scrubbing: false, repairs: 0 });
    while (!(await status())!.is_scrubbing) await cluster.sleep(1000);
    await cluster.sleep(3000);
    expect(await status()).toMatchObject({ is_scrubbing: true });
    await cluster.sleep(15_000);
    const { is_scrubbing, damage, repairs } = (await status())!;
    expect([is_scrubbing, damage, repairs > 0]).toEqual([false, [], true]);
  });
});

test.each(Array.from({ length: byEffort(1, 3, 30) }, (_, n) => n + 1))(
  'nothing is lost under load while each row has one readable copy, seed %i',
  longTest,
  (seed) =>
    withSqlCluster(
      { seed, latencyMs: [0.5, 5], engineMs: 5 },
      async ({ cluster, leader, connect }) => {
        const { servers, prng } = cluster;
        const sql = await connect(leader);
        await load(sql);
        // A merge writes a block for each row.
        for (const first of [1000, 2000, 3000]) await load(sql, first);
        await cluster.sleep(5000);
        for (let id = 0; id < rows; id += 3)
          for (const server of prng.shuffle([...servers]).slice(1)) damageRow(server, id);
        const scrubbing = scrub(cluster);
        for (let id = 0; id < 40; id++)
          await sql.query(
            id % 2 === 0
              ? `DELETE FROM big WHERE id = ${id}`
              : `UPDATE big SET v = v || 'y' WHERE id = ${id}`,
          );
        await scrubbing;
        for (const { damage, repairs } of await scrub(cluster))
          expect([damage, repairs > 0]).toEqual([[], true]);
        for (const server of servers) {
          const own = await connect(server);
          await own.query("SET themis.consistency = 'eventual'");
          expect((await own.query(total)).rows).toEqual([[String(300 * (4 * rows - 20) + 20)]]);
        }
      },
    ),
);

test('a range is repaired in parts if each peer has damage within it', longTest, () =>
  withSqlCluster({}, async ({ cluster, leader, followers, connect }) => {
    const sql = await connect(leader);
    const firsts = [0, 1000, 2000, 3000];
    // The log has no copy of the file that a merge writes.
    for (const first of firsts) await load(sql, first);
    await cluster.sleep(5000);
    const [victim, peer] = followers as [SimServer, SimServer];
    for (const first of firsts) for (let n = 0; n < rows; n++) damageRow(victim, first + n);
    damageRow(leader, 7);
    damageRow(peer, 8);
    await scrub(cluster);
    for (const { damage } of await scrub(cluster)) expect(damage).toEqual([]);
    const own = await connect(victim);
    await own.query("SET themis.consistency = 'eventual'");
    expect((await own.query(total)).rows).toEqual([[String(300 * firsts.length * rows)]]);
  }),
);

test.each([
  [1, 'a bad bit'],
  [1, 'a missing file'],
  [3, 'a bad bit'],
])(
  '%i node(s) without an intact copy start, and lose only the table with %s',
  longTest,
  (nodes, fault) =>
    withSqlCluster({ nodes }, async ({ cluster, connect }) => {
      const { servers } = cluster;
      await load(await connect(servers[0]!));
      await cluster.sleep(1000);
      for (const server of servers) {
        await server.shutDown(100);
        const path = damageRow(server, 7);
        if (fault === 'a missing file') await server.env.disk.remove(path);
        server.start();
        while (!(await cluster.isReady(server))) await cluster.sleep(100);
      }
      const sql = await connect(servers[0]!);
      await expect(sql.query(total)).rejects.toThrow(/^XX001 table "big" cannot be read/);
      for (const { damage } of await scrub(cluster))
        expect(damage).toMatchObject([
          { data: 'table "big"', namespace: 'default', is_lost: true },
        ]);
      expect(await countersIn(sql)).toEqual([0, 0, 0]);
      await sql.query('DROP TABLE big');
      await load(sql);
      expect((await sql.query(total)).rows).toEqual([[String(300 * rows)]]);
      for (const { damage } of await scrub(cluster)) expect(damage).toEqual([]);
    }),
);
