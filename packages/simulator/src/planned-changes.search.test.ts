// Each kind of open work, on a node that stays, under each planned change of the other nodes.
import { withThresholds } from '@themisdb/testing';
import { byEffort } from '@themisdb/testing/effort';
import { expect, test } from 'vitest';
import type { SqlConnection } from './sql/connection.ts';
import { increment, withSqlCluster, type SqlCluster } from './testing/sql-cluster.ts';
import type { SimServer } from './world/sim-server.ts';

const tables = `
  CREATE TABLE items (id int PRIMARY KEY, code text UNIQUE, kind int, pad text);
  CREATE INDEX ON items (kind);
  INSERT INTO items SELECT i, 'c' || i, i % 50, 'x' FROM generate_series(1, 1000) i;
  CREATE TABLE notes (id int PRIMARY KEY, body text);
  CREATE INDEX ON notes USING gin (to_tsvector('simple', body));
  INSERT INTO notes SELECT i, 'word' || i FROM generate_series(1, 60) i;
  CREATE TABLE loaded (id serial PRIMARY KEY, n int UNIQUE);
  CREATE TABLE updated AS SELECT i FROM generate_series(1, 300) i;
  CREATE TABLE indexed AS TABLE updated; CREATE TABLE rewritten AS TABLE updated`;

/** What the readers must not see. The first statement is staged. */
const laterWrites = [
  'UPDATE items SET kind = kind + 1 WHERE id % 10 = 3',
  'DELETE FROM items WHERE id IN (5, 7, 8)',
  "UPDATE items SET code = 'c7' WHERE id = 9",
  "INSERT INTO items VALUES (5, 'again', 7, ''), (5000, 'c9', 7, '')",
];

const reads = [
  'SELECT id, code, kind FROM items ORDER BY code || id',
  'SELECT count(*) FROM items',
  'SELECT kind, sum(id) FROM items GROUP BY 1 ORDER BY 1',
  'SELECT id, code FROM items WHERE id IN (3, 5, 7, 9, 11, 5000) ORDER BY 1',
  ...['c7', 'c8', 'c9', 'again'].map((code) => `SELECT id FROM items WHERE code = '${code}'`),
  'SELECT id FROM items WHERE kind BETWEEN 4 AND 7 ORDER BY 1',
  'SELECT id FROM items ORDER BY id DESC LIMIT 3',
  'SELECT code, body FROM items JOIN notes USING (id) ORDER BY id',
  "SELECT id FROM notes WHERE to_tsvector('simple', body) @@ to_tsquery('simple', 'word7')",
];

const snapshot = 'BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY; SELECT FROM t';
const load = (first: number): string =>
  `INSERT INTO loaded (n) SELECT generate_series(${first}, ${first + 299})`;

/** The statements before the change and after it, and the last value that they return. */
const writers: readonly (readonly [before: string, after: string, value: string])[] = [
  [`BEGIN; ${increment(1)}`, 'COMMIT; SELECT n FROM t WHERE id = 1', '1'],
  [
    'BEGIN ISOLATION LEVEL REPEATABLE READ; TABLE t',
    `${increment(2)}; COMMIT; SELECT n FROM t WHERE id = 2`,
    '1',
  ],
  [
    'BEGIN ISOLATION LEVEL SERIALIZABLE; SELECT FROM t WHERE id = 3',
    `${increment(3)}; COMMIT; SELECT n FROM t WHERE id = 3`,
    '1',
  ],
  ['SELECT pg_advisory_lock_shared(7)', 'SELECT pg_advisory_unlock_shared(7)', 't'],
  ['CREATE TEMP TABLE own AS SELECT 4', 'TABLE own', '4'],
  [`BEGIN; ${load(1)}`, `${load(301)}; COMMIT; SELECT count(DISTINCT id) FROM loaded`, '600'],
  ['BEGIN; UPDATE updated SET i = 2', 'COMMIT; SELECT sum(i) FROM updated', '600'],
  ['BEGIN; CREATE UNIQUE INDEX ON indexed (i)', 'COMMIT; SELECT i FROM indexed WHERE i = 9', '9'],
  ['BEGIN; ALTER TABLE rewritten ALTER i TYPE text', 'COMMIT; SELECT max(i) FROM rewritten', '99'],
];

type Change = (given: SqlCluster, others: readonly SimServer[]) => Promise<void>;

const restartInTurn: Change = async ({ cluster }, others) => {
  for (const server of others) {
    await server.shutDown(500);
    server.start();
    while (!(await cluster.isReady(server))) await cluster.sleep(100);
  }
};

const moveReplicas: Change = async ({ cluster }, others) => {
  const { id } = others[0]!;
  await cluster.client().request('POST', '/api/admin/members', { json: { type: 'remove', id } });
};

const settings = { 'limits.transactionIdleMs': 600_000 };
const small = { stagedShare: 1e-3, stagedItems: 200, stagedRowsMin: 80, loadedRowsMin: 50 };

async function resultOf(sql: SqlConnection, text: string): Promise<string> {
  return await sql.query(text).then(({ rows }) => rows.join(' '), String);
}

const cases = [
  { name: 'a rolling restart', change: restartInTurn, nodes: 4, shards: 4 },
  { name: 'a rolling restart', change: restartInTurn, nodes: 3, shards: 1 },
  { name: 'a move of replicas', change: moveReplicas, nodes: 4, shards: 4 },
];

test.each(cases.slice(0, byEffort(1, 1, cases.length)))(
  '$name on $nodes nodes fails no open transaction',
  ({ change, nodes, shards }) =>
    withSqlCluster({ nodes, shards, settings }, async (given) => {
      const own = given.followers.at(-1)!;
      const open = async (text: string): Promise<SqlConnection> => {
        const sql = await given.connect(own);
        await sql.query(text);
        return sql;
      };
      const other = await open(tables);
      await withThresholds(small, async () => {
        const checks: { sql: SqlConnection; text: string; expected: string }[] = [];
        for (const text of reads)
          checks.push({ sql: await open(snapshot), text, expected: await resultOf(other, text) });
        const cursor = 'DECLARE c CURSOR FOR SELECT id, kind, length(pad) FROM items; MOVE 1 IN c';
        const text = 'FETCH ALL FROM c';
        const expected = await resultOf(other, `BEGIN; ${cursor}; ${text}; COMMIT`);
        for (const begin of [snapshot, 'BEGIN'])
          checks.push({ sql: await open(`${begin}; ${cursor}`), text, expected });
        for (const [before, after, value] of writers)
          checks.push({ sql: await open(before), text: after, expected: value });
        for (const write of laterWrites) await other.query(write);

        await change(
          given,
          given.cluster.servers.filter((server) => server !== own),
        );
        // A leader forgets old writes only when it applies new ones.
        for (const ms of [65_000, 2000, 2000]) {
          await given.cluster.sleep(ms);
          await other.query('UPDATE items SET kind = kind + 1 WHERE id BETWEEN 40 AND 60');
        }
        await other.query('DELETE FROM items WHERE id BETWEEN 11 AND 30');

        const failures: string[] = [];
        for (const check of checks) {
          const result = await resultOf(check.sql, check.text);
          if (result !== check.expected) failures.push(`${check.text}: ${result.slice(0, 200)}`);
        }
        expect(failures).toEqual([]);
      });
    }),
);
