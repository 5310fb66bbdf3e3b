// Counts the sequential round trips between nodes for which a client waits. In simulated time, only the network takes any.
import { longTest } from '@themisdb/testing/effort';
import { expect, test } from 'vitest';
import type { SqlConnection } from './sql/connection.ts';
import { urlOf } from './world/sim-server.ts';
import { increment, withSqlCluster, type SqlCluster } from './testing/sql-cluster.ts';

const latencyMs = 10;
const schema = `CREATE TABLE posts (id serial PRIMARY KEY, author int REFERENCES t, title text);
  CREATE INDEX ON posts (author);
  CREATE TABLE orders (id uuid PRIMARY KEY, note text);
  INSERT INTO posts (author, title) SELECT 1 + n % 3, 'post ' || n FROM generate_series(1, 30) n;
  CREATE FUNCTION ten_updates() RETURNS void LANGUAGE plpgsql AS $$
    BEGIN FOR i IN 1..10 LOOP UPDATE t SET n = n + 1 WHERE id = 1 + i % 3; END LOOP; END$$`;
const page =
  'SELECT title, n FROM posts JOIN t ON t.id = author WHERE author = 2 ORDER BY 1 LIMIT 5';
const rename = "UPDATE posts SET title = 'new' WHERE author = 1";
const inBlock = (level: string, ...statements: readonly string[]): string[] => [
  `BEGIN ISOLATION LEVEL ${level}`,
  ...statements,
  'COMMIT',
];

/** The kinds of statements of TPC-C's new order, in their order. */
const newOrder = [
  'SELECT title, n FROM posts, t WHERE t.id = 1 AND posts.id = 2',
  'SELECT n FROM t WHERE id = 1 FOR UPDATE',
  increment(1),
  "INSERT INTO orders VALUES (gen_random_uuid(), 'order')",
  "INSERT INTO orders VALUES (gen_random_uuid(), 'new')",
  'SELECT n FROM t WHERE id IN (2, 3)',
  'SELECT title FROM posts WHERE id IN (4, 5, 6) FOR UPDATE',
  ...[4, 5, 6].map((id) => `UPDATE posts SET title = 'sold' WHERE id = ${id}`),
  "INSERT INTO orders VALUES (gen_random_uuid(), 'line'), (gen_random_uuid(), 'line')",
];

const requests = {
  'no table': ['SELECT 1'],
  lookup: ['SELECT n FROM t WHERE id = 1'],
  page: [page],
  AQL: ["SELECT * FROM aql('FOR p IN posts FILTER p.author == 2 RETURN p.title')"],
  update: [rename],
  'update of no row': ['UPDATE posts SET title = NULL WHERE author = 9'],
  'insert of ids': ["INSERT INTO posts (author, title) VALUES (2, 'a'), (2, 'b'), (2, 'c')"],
  'read committed': inBlock('READ COMMITTED', page, rename, increment(3), page),
  'repeatable read': inBlock('REPEATABLE READ', page, rename, increment(3), page),
  serializable: inBlock('SERIALIZABLE', page, rename, increment(3), page),
  function: ['SELECT ten_updates()'],
  'new order': inBlock('READ COMMITTED', ...newOrder),
};

async function countOf(
  { cluster }: SqlCluster,
  sql: SqlConnection,
  statements: readonly string[],
): Promise<number> {
  const counts: number[] = [];
  for (let round = 0; round < 3; round++) {
    await cluster.sleep(300);
    const startMs = cluster.nowMs;
    for (const statement of statements) await sql.query(statement);
    // The client is as far from its node as the nodes are from each other.
    counts.push(Math.round((cluster.nowMs - startMs) / (2 * latencyMs)) - statements.length);
  }
  return counts.at(-1)!;
}

async function countsOn(given: SqlCluster, sql: SqlConnection): Promise<Record<string, number>> {
  const counts: Record<string, number> = {};
  for (const [name, statements] of Object.entries(requests))
    counts[name] = await countOf(given, sql, statements);
  return counts;
}

const onFollower = {
  'no table': 0,
  lookup: 1,
  page: 1,
  AQL: 1,
  update: 2,
  'update of no row': 1,
  'insert of ids': 3,
  'read committed': 6,
  'repeatable read': 5,
  serializable: 5,
  function: 3,
  'new order': 9,
};

test.each([
  [3, 3, 1],
  [5, 5, 1],
  [5, 3, 1],
  [3, 3, 8],
])(
  'a statement on whole tables takes one round trip with %i nodes, %i voters and %i shards',
  longTest,
  (nodes, voters, shards) =>
    withSqlCluster(
      {
        nodes,
        ...(shards > 1 && { shards }),
        hasWholeTables: true,
        latencyMs: [latencyMs, latencyMs],
        settings: { 'cluster.replicas': voters },
      },
      async (given) => {
        const { leader, followers, connect } = given;
        await (await connect(leader)).query(schema);
        for (const follower of followers.length > 2 ? followers : followers.slice(0, 1))
          expect(await countsOn(given, await connect(follower))).toEqual(onFollower);
        expect(await countsOn(given, await connect(leader))).toEqual({
          ...onFollower,
          update: 1,
          'insert of ids': 2,
          'read committed': 4,
          'repeatable read': 2,
          serializable: 2,
          function: 2,
          'new order': 8,
        });
      },
    ),
);

test('a read through the API takes one round trip on every node', longTest, () =>
  withSqlCluster({ latencyMs: [latencyMs, latencyMs] }, async ({ cluster, leader, connect }) => {
    await (await connect(leader)).query(schema);
    const aql = 'FOR p IN posts FOR a IN t FILTER a.id == p.author AND a.id == 2 RETURN p.title';
    for (const { id } of cluster.servers) {
      const client = cluster.client({ urls: [urlOf(id)] });
      const counts = [];
      for (const [path, query] of [
        ['/query/sql', page],
        ['/query/aql', aql],
      ] as const) {
        await client.request('POST', path, { json: { query } });
        const startMs = cluster.nowMs;
        await client.request('POST', path, { json: { query } });
        counts.push(Math.round((cluster.nowMs - startMs) / (2 * latencyMs)) - 1);
      }
      expect(counts).toEqual([1, 1]);
    }
  }),
);

test('a page over eight shards takes at most five beside a writer', longTest, () =>
  withSqlCluster({ shards: 8, latencyMs: [latencyMs, latencyMs] }, async (given) => {
    const { leader, followers, connect } = given;
    const [writer, reader] = [await connect(leader), await connect(followers[0]!)];
    await writer.query(schema);
    let isRunning = true;
    const writing = (async () => {
      for (let n = 0; isRunning; n++)
        await writer.query(`UPDATE posts SET title = 'edit ${n}' WHERE id = ${1 + (n % 30)}`);
    })();
    const counts: number[] = [];
    for (let n = 0; n < 5; n++) counts.push(await countOf(given, reader, [page]));
    isRunning = false;
    await writing;
    expect(Math.max(...counts)).toBeLessThanOrEqual(5);

    await reader.query('BEGIN');
    const lock = 'SELECT FROM posts WHERE id > 0 FOR UPDATE';
    const readCount = await countOf(given, reader, [lock]);
    await reader.query('ROLLBACK; BEGIN');
    const startMs = given.cluster.nowMs;
    await reader.query(lock);
    expect(Math.round((given.cluster.nowMs - startMs) / (2 * latencyMs)) - 1).toBe(readCount + 1);
  }),
);
