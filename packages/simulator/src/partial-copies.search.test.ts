import { afterEach, expect, test, vi } from 'vitest';
import { Copies, restoredRows } from './testing/copies.ts';
import { RegionCluster } from './testing/region-cluster.ts';

afterEach(() => void vi.unstubAllGlobals());

const schema = `CREATE TABLE b (tenant int, id int UNIQUE, PRIMARY KEY (tenant, id)) WITH (shard_key = tenant);
  CREATE TABLE a (id int PRIMARY KEY, b int REFERENCES b (id))`;
const contents = 'SELECT id FROM a UNION ALL SELECT id FROM b';

/** Tenant 7 lives in Europe, which is down. Its row 72 has reached no copy. */
function withoutEurope<Result>(
  body: (copies: Copies, cluster: RegionCluster) => Promise<Result>,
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
      `${schema}; INSERT INTO b VALUES (7, 71), (8, 81); INSERT INTO a VALUES (1, 81)`,
    );
    await copies.follow();
    await copies.backUp();
    await copies.untilEqual(copies.standby, contents);
    copies.standby.stop('kill');
    await copies.sql(home, 'INSERT INTO b VALUES (7, 72)');
    await cluster.sleep(1000);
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

test('backups and a standby continue without a region, say what they lack, and are complete after its return', async () => {
  const chains = await withoutEurope(async (copies, cluster) => {
    const { standby, backups: partial } = copies;
    expect(await copies.sql(standby, contents)).toBe('1, 2, 3, 71, 81, 82, 83');
    const { problem, up_to } = await copies.statusOf(standby);
    expect(problem).toContain('only the other shards');
    expect(copies.sources[0]!.env.clock.nowMs() - Date.parse(up_to!)).toBeGreaterThan(8000);
    for (const server of cluster.in('eu')) server.start();
    await copies.untilReady();
    await cluster.sleep(5000);
    await copies.untilEqual(standby, contents);
    expect(await copies.statusOf(standby)).not.toHaveProperty('problem');
    await copies.backUp();
    await copies.client(standby).request('POST', '/api/admin/promote', { json: {} });
    await expect(copies.sql(standby, 'DELETE FROM b')).rejects.toThrow('foreign key');
    return { partial, complete: copies.backups };
  });
  const { partial, complete } = chains;
  expect(partial).toHaveLength(2);
  await expect(restoredRows(partial, contents)).rejects.toThrow('rows of default/b may be missing');
  expect(await restoredRows(partial, contents, { partial: true })).toBe('1, 2, 3, 81, 82, 83');
  const table = { namespace: 'default', collection: 'a' };
  expect(await restoredRows(partial, 'SELECT id FROM a', table)).toBe('1, 2, 3');
  expect(await restoredRows(complete, contents)).toBe('1, 2, 3, 71, 72, 81, 82, 83');
});

test('a standby that lacks the changes of a region takes over only by force, and says so', () =>
  withoutEurope(async (copies) => {
    const promote = (json: object): Promise<unknown> =>
      copies.client(copies.standby).request('POST', '/api/admin/promote', { json });
    await expect(promote({})).rejects.toThrow('has not caught up');
    expect(await promote({ force: true })).toMatchObject({ is_partial: true });
  }));

test('a namespace that survives a region is backed up without all other data', async () => {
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
    await copies.sql(home, schema);
    for (const server of cluster.in('eu')) server.stop('power failure');
    await cluster.sleep(8000);
    for (const _ of ['full', 'incremental']) {
      await sql.query('INSERT INTO t DEFAULT VALUES');
      expect(await copies.backUp([home])).toBe(true);
    }
    return copies.backups;
  });
  expect(await restoredRows(backups, 'TABLE t', { namespace, as: 'default' })).toBe('1, 2');
});
