// Damage that no replica can repair must not stop the rest of the database, and must not stay for good.
import type { DamageBody, IncidentsBody } from '@themisdb/protocol';
import { longTest } from '@themisdb/testing/effort';
import { expect, test } from 'vitest';
import type { SqlConnection } from './sql/connection.ts';
import { countersIn, increment, withSqlCluster, type SqlCluster } from './testing/sql-cluster.ts';
import type { SimServer } from './world/sim-server.ts';

const rows = 60;
const [before, after] = ['x', 'y'].map((letter) => letter.repeat(100)) as [string, string];
const lines = Array.from({ length: rows }, (_, id) => `${id}\t${before}\n`).join('');
const keptMs = 10_000;
/** An update of all rows is staged. */
const limits = { transactionWritesMax: rows / 2 };
/** A replica that has missed a few writes needs a snapshot. */
const machine = { memoryPlan: { logCacheBytes: 1024 } };
const expiring = {
  replicaOptions: { limits, checkpointMs: 2000 },
  settings: { 'store.historyMs': keptMs, 'store.changesMs': keptMs },
};

async function load({ cluster, leader, connect }: SqlCluster): Promise<SqlConnection> {
  const sql = await connect(leader);
  await sql.query('CREATE TABLE big (id int PRIMARY KEY, v text)');
  await sql.query('COPY big FROM STDIN', lines);
  await cluster.sleep(500);
  return sql;
}

const runsOf = ({ env: { disk } }: SimServer): string[] =>
  disk.files().flatMap(({ path }) => (path.endsWith('.run') ? path : []));

/** Damages the first block of some run files, and with it the log's link to them. */
function damage(server: SimServer, isChosen: (bytes: Buffer, path: string) => boolean): void {
  const { disk } = server.env;
  const paths = runsOf(server).filter((path) => isChosen(Buffer.from(disk.peek(path)), path));
  expect(paths).not.toEqual([]);
  for (const path of paths) disk.flipBit(path, 10, 0);
}

/** Updates all rows, and damages the old versions or the list of the changes. */
async function updateAndLose(given: SqlCluster, part: 'history' | 'changes'): Promise<void> {
  const { cluster, leader, connect } = given;
  const earlier = runsOf(leader);
  await (await connect(leader)).query(`UPDATE big SET v = '${after}'`);
  await cluster.sleep(500);
  damage(
    leader,
    (bytes, path) =>
      !earlier.includes(path) &&
      !bytes.includes(after) &&
      bytes.includes(before) === (part === 'history'),
  );
}

async function damageAfterScrub({ cluster }: SqlCluster): Promise<DamageBody[]> {
  await cluster.client().request('POST', '/api/admin/scrub');
  await cluster.sleep(3000);
  const { nodes } = await cluster.client().request<IncidentsBody>('GET', '/api/admin/incidents');
  return nodes.flatMap((node) => node.damage);
}

async function isReadyWithin(given: SqlCluster, server: SimServer, ms: number): Promise<boolean> {
  const { cluster } = given;
  for (const endMs = cluster.nowMs + ms; cluster.nowMs < endMs; await cluster.sleep(200))
    if (await cluster.isReady(server)) return true;
  return false;
}

async function countAsOf({ cluster }: SqlCluster, table: string, asOf: string): Promise<unknown> {
  const json = { query: `FOR row IN ${table} RETURN 1`, options: { asOf } };
  const { results } = await cluster
    .client()
    .request<{ results: unknown[] }>('POST', '/query/aql', { json });
  return results.length;
}

/** Writes a row, and returns the version of that write. */
async function versionOfWrite({ cluster }: SqlCluster, sql: SqlConnection): Promise<string> {
  const client = cluster.client();
  const { next } = await client.readChanges({ after: 'now', waitMs: 0 });
  await sql.query(increment(1));
  const { changes } = await client.readChanges({ after: next });
  return changes[0]!.document!['_rev'] as string;
}

test(
  'the lost changes of an update expire, and leave no old version that could return',
  longTest,
  () =>
    withSqlCluster({ nodes: 1, ...expiring }, async (given) => {
      const sql = await load(given);
      await updateAndLose(given, 'changes');
      expect(await damageAfterScrub(given)).toMatchObject([{ data: 'the change log' }]);
      await given.cluster.sleep(keptMs);
      await sql.query('DELETE FROM big WHERE id < 10');
      await given.cluster.sleep(1.5 * keptMs);
      expect(await damageAfterScrub(given)).toEqual([]);
      expect(await countAsOf(given, 'big', await versionOfWrite(given, sql))).toBe(rows - 10);
    }),
);

test('a time that needs the versions which went with lost changes is refused', () =>
  withSqlCluster({ nodes: 1, ...expiring }, async (given) => {
    const sql = await load(given);
    await updateAndLose(given, 'changes');
    await given.cluster.sleep(0.8 * keptMs);
    const version = await versionOfWrite(given, sql);
    await sql.query('DELETE FROM big WHERE id < 10');
    await given.cluster.sleep(0.5 * keptMs);
    await expect(countAsOf(given, 'big', version)).rejects.toMatchObject({
      code: 'SNAPSHOT_TOO_OLD',
    });
  }));

test('lost old versions expire, but not early, and later ones stay', longTest, () =>
  withSqlCluster({ nodes: 1, ...expiring }, async (given) => {
    const sql = await load(given);
    await updateAndLose(given, 'history');
    for (const _ of [1, 2])
      expect(await damageAfterScrub(given)).toMatchObject([{ data: 'the history of table "big"' }]);
    await given.cluster.sleep(0.1 * keptMs);
    const second = await versionOfWrite(given, sql);
    await sql.query('DELETE FROM big');
    await given.cluster.sleep(0.3 * keptMs);
    expect(await damageAfterScrub(given)).toEqual([]);
    expect(await countAsOf(given, 'big', second)).toBe(rows);
  }),
);

test('the history keeps to its size limit although a part of it is lost', longTest, () =>
  withSqlCluster(
    { nodes: 1, ...expiring, settings: { 'store.historyBytesMax': 1000 } },
    async (given) => {
      const sql = await load(given);
      await updateAndLose(given, 'history');
      expect(await damageAfterScrub(given)).not.toEqual([]);
      await sql.query('DELETE FROM big');
      await given.cluster.sleep(1.5 * keptMs);
      expect(await damageAfterScrub(given)).toEqual([]);
    },
  ),
);

test('the lost changes of a load expire although nothing more is written', () =>
  withSqlCluster({ nodes: 1, ...expiring }, async (given) => {
    await load(given);
    damage(given.leader, (bytes) => !bytes.includes(before) && bytes.length < 20 * rows);
    expect(await damageAfterScrub(given)).toMatchObject([{ data: 'the change log' }]);
    await given.cluster.sleep(keptMs);
    expect(await damageAfterScrub(given)).toEqual([]);
  }));

// Only the installation of a snapshot puts ordinary changes into a run file.
test('lost ordinary changes expire, and the feed skips none in silence', longTest, () => {
  const settings = { 'store.historyMs': 40_000, 'store.changesMs': 50_000 };
  return withSqlCluster({ ...expiring, machine, settings }, async (given) => {
    const { cluster, leader, followers, connect } = given;
    const { next } = await cluster.client().readChanges({ after: 'now', waitMs: 0 });
    for (const server of [...followers, leader]) {
      await server.shutDown(100);
      const sql = await connect(server === leader ? followers[0]! : leader);
      for (let n = 0; n < 30; n++) await sql.query(increment(2));
      server.start();
      expect(await isReadyWithin(given, server, 10_000)).toBe(true);
    }
    for (const server of cluster.servers) damage(server, ({ length }) => length > 1000);
    expect(await damageAfterScrub(given)).toContainEqual(
      expect.objectContaining({ data: 'the change log', is_lost: true }),
    );
    await cluster.sleep(45_000);
    const sql = await connect(leader);
    await sql.query('DELETE FROM t WHERE id = 2');
    await cluster.sleep(55_000);
    expect(await damageAfterScrub(given)).toEqual([]);
    await expect(cluster.client().readChanges({ after: next })).rejects.toMatchObject({
      code: 'CHANGES_TRIMMED',
    });
    expect(await countAsOf(given, 't', await versionOfWrite(given, sql))).toBe(2);
  });
});

for (const remedy of ['DROP TABLE big', 'TRUNCATE big'])
  test(`a replica whose snapshot meets lost data keeps its copy until ${remedy}`, longTest, () =>
    withSqlCluster({ machine }, async (given) => {
      const { cluster, leader, followers } = given;
      const [stale, current] = followers as [SimServer, SimServer];
      const client = cluster.client();
      const { next } = await client.readChanges({ after: 'now', waitMs: 0 });
      const sql = await load(given);
      await stale.shutDown(100);
      const kept = runsOf(stale);
      for (let n = 0; n < 30; n++) await sql.query(increment(2));
      for (const server of [leader, current]) damage(server, () => true);
      stale.start();
      expect(await isReadyWithin(given, stale, 3000)).toBe(false);
      const found = await damageAfterScrub(given);
      expect(found).toContainEqual(expect.objectContaining({ data: 'table "big"' }));
      expect(found.filter(({ is_lost }) => !is_lost)).toEqual([]);
      await expect(sql.query('SELECT max(v) FROM big')).rejects.toThrow(/^XX001/);
      expect(runsOf(stale)).toEqual(kept);

      await sql.query(remedy);
      expect(await isReadyWithin(given, stale, 10_000)).toBe(true);
      expect(await damageAfterScrub(given)).toEqual([]);
      expect(await countersIn(await given.connect(stale))).toEqual([0, 30, 0]);
      // Only a reader of the lost changes is told of them, and it can go on.
      const others = await client.readChanges({ after: next, collection: 't' });
      expect(others.changes).toHaveLength(30);
      const { code, details } = await client.readChanges({ after: next }).catch((error) => error);
      expect(code).toBe('CHANGES_TRIMMED');
      const rest = await client.readChanges({ after: details.oldest });
      expect(rest.changes.length).toBeGreaterThan(30);
    }),
  );

test('a rebuild that meets lost data ends once the table is dropped', longTest, () =>
  withSqlCluster({}, async (given) => {
    const { leader, followers } = given;
    const [rebuilt, current] = followers as [SimServer, SimServer];
    const sql = await load(given);
    const { engine } = rebuilt;
    await engine.write([
      { type: 'deleteRange', gte: Uint8Array.of(), lt: Uint8Array.of(255, 255) },
    ]);
    await engine.flush();
    rebuilt.stop('kill');
    rebuilt.env.disk.plant('state.damaged', Uint8Array.of());
    for (const server of [leader, current]) damage(server, () => true);
    rebuilt.start();
    expect(await isReadyWithin(given, rebuilt, 3000)).toBe(false);
    await sql.query('DROP TABLE big');
    expect(await isReadyWithin(given, rebuilt, 20_000)).toBe(true);
  }),
);
