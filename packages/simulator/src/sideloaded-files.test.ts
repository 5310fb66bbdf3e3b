// Each kind of bulk write, under each fault of the two copies of its run files: the log's and the engine's.
import type { IncidentsBody } from '@themisdb/protocol';
import { byEffort, longTest } from '@themisdb/testing/effort';
import { expect, test } from 'vitest';
import type { SqlConnection } from './sql/connection.ts';
import { countersIn, withSqlCluster, type SqlCluster } from './testing/sql-cluster.ts';
import type { SimServer } from './world/sim-server.ts';

const rows = 100;
const create = 'CREATE TABLE big (id int PRIMARY KEY, v text)';
const copy = 'COPY big FROM STDIN';
const lines = Array.from({ length: rows }, (_, id) => `${id}\t${'x'.repeat(300)}${id}\n`).join('');
const checks = [
  'SELECT count(*), sum(id), sum(length(v)) FROM big',
  "SELECT id FROM big WHERE v = repeat('x', 300) || 7",
];
/** An update of all rows is staged. */
const replicaOptions = { limits: { transactionWritesMax: 1.5 * rows } };

/** The engine has flushed the statements `before` when the others begin. */
const writes: Record<string, { readonly before?: string; readonly statements: readonly string[] }> =
  {
    'a load': { statements: [copy] },
    'a load with a unique index': { before: 'CREATE UNIQUE INDEX ON big (v)', statements: [copy] },
    'a load and a deletion': { statements: [copy, 'DELETE FROM big WHERE id % 9 = 0'] },
    'an index build': { before: copy, statements: ['CREATE UNIQUE INDEX ON big (v)'] },
    'a staged update': { before: copy, statements: ['UPDATE big SET id = id + 1000'] },
  };

type Disk = SimServer['env']['disk'];
interface Files {
  readonly disk: Disk;
  readonly entries: readonly string[];
  readonly runs: readonly string[];
}

const pathsOf = (disk: Disk, ending: string): string[] =>
  disk.files().flatMap(({ path }) => (path.endsWith(ending) ? path : []));

/** Changes each file without changing another name of it, as if `log/` and `state/` were on different file systems. */
async function change(
  disk: Disk,
  paths: readonly string[],
  changed: (bytes: Uint8Array) => Uint8Array | undefined,
): Promise<void> {
  for (const path of paths) {
    const bytes = changed(disk.peek(path));
    await disk.remove(path);
    if (bytes !== undefined) disk.plant(path, bytes);
  }
}

const missing = (): undefined => undefined;
const flippedAt = (at: number) => (bytes: Uint8Array) => bytes.with(at, bytes.at(at)! ^ 1);

/** After these faults, the node still has each block. */
const survivable: Record<string, (files: Files) => Promise<void>> = {
  "the log's files are missing": ({ disk, entries }) => change(disk, entries, missing),
  "the engine's files are missing": ({ disk, runs }) => change(disk, runs, missing),
  "the log's files are truncated": ({ disk, entries }) =>
    change(disk, entries, (bytes) => bytes.subarray(0, 100)),
  "the log's files are mixed up": ({ disk, entries }) => {
    const other = disk.peek(entries[0]!);
    return change(disk, entries, () => other);
  },
  "the log's files have a bad sector": ({ disk, entries }) => {
    for (const path of entries) disk.fail({ operation: 'read', path });
    return Promise.resolve();
  },
  'both copies are damaged in different parts': async ({ disk, entries, runs }) => {
    await change(disk, entries, flippedAt(10));
    await change(disk, runs, flippedAt(-6));
  },
};

const fatal: typeof survivable = {
  'both copies are missing': ({ disk, entries, runs }) =>
    change(disk, [...entries, ...runs], missing),
  'both copies have the same bad bit': ({ disk, entries, runs }) =>
    change(disk, [...entries, ...runs], flippedAt(10)),
};

/** Returns the log's files that are not among `earlier`, and the engine's copies of them. */
function filesOf({ env: { disk } }: SimServer, earlier: readonly string[] = []): Files {
  const entries = pathsOf(disk, '.entry').filter((path) => !earlier.includes(path));
  const runs = pathsOf(disk, '.run').filter((run) =>
    entries.some((entry) => Buffer.compare(disk.peek(entry), disk.peek(run)) === 0),
  );
  return { disk, entries, runs };
}

async function resultsOf(sql: SqlConnection): Promise<unknown[]> {
  const results: unknown[] = [];
  for (const check of checks) results.push((await sql.query(check)).rows);
  return results;
}

async function start({ cluster }: SqlCluster, ...servers: SimServer[]): Promise<void> {
  for (const server of servers) server.start();
  for (const server of servers) while (!(await cluster.isReady(server))) await cluster.sleep(100);
}

async function damageAfterScrub({ cluster }: SqlCluster): Promise<unknown[]> {
  await cluster.client().request('POST', '/api/admin/scrub');
  await cluster.sleep(3000);
  const { nodes } = await cluster.client().request<IncidentsBody>('GET', '/api/admin/incidents');
  return nodes.flatMap(({ damage }) => damage);
}

/** Creates the table, and flushes the engine. The next power failure loses all that the engine gets afterwards. */
async function prepare(given: SqlCluster, before?: string): Promise<SqlConnection> {
  const { cluster, leader, connect } = given;
  const sql = await connect(leader);
  await sql.query(create);
  if (before !== undefined) await sql.query(before, lines);
  await flush(given);
  for (const { engine } of cluster.servers) engine.losesUnflushed = true;
  return sql;
}

async function flush({ cluster }: SqlCluster): Promise<void> {
  // The apply buffer is drained meanwhile.
  await cluster.sleep(300);
  for (const { engine } of cluster.servers) await engine.flush();
}

const sizes = [
  { nodes: 1, shards: 1 },
  { nodes: 1, shards: 3 },
  { nodes: 3, shards: 1 },
];
const cases = sizes.flatMap((size) =>
  Object.keys(writes).flatMap((write) =>
    Object.keys({ ...survivable, ...fatal }).flatMap((fault) =>
      [false, true].map((isFlushed) => ({ ...size, write, fault, isFlushed })),
    ),
  ),
);
/** The smallest size takes the first load on a single server, under the faults of one copy. */
const chosen = cases.filter((_, n) => n < 4 || n % byEffort(Infinity, 7, 1) === 0);

for (const { nodes, shards, write, fault, isFlushed } of chosen)
  test(`after ${write}, ${fault}: ${JSON.stringify({ nodes, shards, isFlushed })}`, longTest, () =>
    withSqlCluster({ nodes, shards, replicaOptions }, async (given) => {
      const { cluster, leader, connect } = given;
      const { before, statements } = writes[write]!;
      const sql = await prepare(given, before);
      const earlier = pathsOf(leader.env.disk, '.entry');
      for (const statement of statements) await sql.query(statement, lines);
      const wanted = await resultsOf(sql);
      if (isFlushed) await flush(given);
      for (const server of cluster.servers) server.stop('power failure');
      const files = filesOf(leader, earlier);
      expect(files.runs).not.toEqual([]);
      await (survivable[fault] ?? fatal[fault]!)(files);
      await start(given, ...cluster.servers);
      const again = await connect(leader);
      if (nodes === 1 && fault in fatal) {
        const found = await resultsOf(again).catch(String);
        if (typeof found === 'string') expect(found).toMatch(/XX001 .*table "big"/);
        else expect(found).toEqual(wanted);
        expect(await countersIn(again)).toEqual([0, 0, 0]);
        await again.query('DROP TABLE big');
      } else {
        expect(await damageAfterScrub(given)).toEqual([]);
        await again.query("SET themis.consistency = 'eventual'");
        expect(await resultsOf(again)).toEqual(wanted);
      }
    }),
  );

test("the engine's copies outlast crashes during the start, and are then removed", longTest, () =>
  withSqlCluster({ nodes: 1, shards: 2 }, async (given) => {
    const { cluster, leader, connect } = given;
    const sql = await prepare(given);
    await sql.query(copy, lines);
    const wanted = await resultsOf(sql);
    leader.stop('power failure');
    const { disk, entries, runs } = filesOf(leader);
    await change(disk, entries, missing);
    for (let ms = 1, isOpen = false; !isOpen; ms *= byEffort(2, 1.2, 1.05)) {
      leader.start();
      await cluster.sleep(ms);
      isOpen = leader.isListening;
      if (isOpen) expect(pathsOf(disk, '.run').filter((path) => runs.includes(path))).toEqual([]);
      leader.engine.losesUnflushed = true;
      leader.stop('power failure');
    }
    await start(given, leader);
    expect(await resultsOf(await connect(leader))).toEqual(wanted);
    expect(pathsOf(disk, '.mending')).toEqual([]);
  }),
);

test("a read that meets damage gets its rows from the log's copy", () =>
  withSqlCluster({ nodes: 1 }, async (given) => {
    const { leader, connect } = given;
    const wanted = await resultsOf(await prepare(given, copy));
    leader.stop('kill');
    const { disk, runs } = filesOf(leader);
    await change(disk, runs, flippedAt(10));
    await start(given, leader);
    expect(await resultsOf(await connect(leader))).toEqual(wanted);
  }));

test("the log restores the engine's missing files before it deletes its own", () =>
  withSqlCluster({ nodes: 1, replicaOptions: { checkpointMs: 2000 } }, async (given) => {
    const { cluster, leader, connect } = given;
    const wanted = await resultsOf(await prepare(given, copy));
    const { disk, runs } = filesOf(leader);
    expect(runs).not.toEqual([]);
    await change(disk, runs, missing);
    await cluster.sleep(3000);
    expect(pathsOf(disk, '.entry')).toEqual([]);
    expect(await damageAfterScrub(given)).toEqual([]);
    expect(await resultsOf(await connect(leader))).toEqual(wanted);
  }));

test('the lost files of an interrupted load leave no damage behind', () =>
  withSqlCluster({ nodes: 1 }, async (given) => {
    const { leader } = given;
    const sql = await prepare(given);
    await sql.query('BEGIN');
    await sql.query(copy, lines);
    leader.stop('power failure');
    await fatal['both copies are missing']!(filesOf(leader));
    await start(given, leader);
    expect(await damageAfterScrub(given)).toEqual([]);
  }));

test('the lost files of a staged update go with their table', longTest, () =>
  withSqlCluster({ nodes: 1, replicaOptions }, async (given) => {
    const { leader, connect } = given;
    const sql = await prepare(given, copy);
    await sql.query('UPDATE big SET id = id + 1000');
    leader.stop('power failure');
    await fatal['both copies are missing']!(filesOf(leader));
    await start(given, leader);
    await (await connect(leader)).query('DROP TABLE big');
    expect(await damageAfterScrub(given)).toEqual([]);
  }),
);

test('the size of the log includes its run files, also after a restart', () =>
  withSqlCluster({ nodes: 1 }, async (given) => {
    const { leader } = given;
    await prepare(given, copy);
    for (const isRestarted of [false, true]) {
      if (isRestarted) leader.stop('kill');
      await start(given, leader);
      const response = await leader.serve({ method: 'GET', path: '/metrics', headers: {} });
      const [, bytes] = /^themis_log_bytes (\d+)/m.exec(await response.text())!;
      expect(Number(bytes)).toBeGreaterThan(lines.length);
    }
  }));
