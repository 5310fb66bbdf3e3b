import { loadSqlParser } from '@themisdb/sql';
import type { Prng } from '@themisdb/base';
import { longTest, seedsByEffort } from '@themisdb/testing/effort';
import { expect, test } from 'vitest';
import { Operator } from './servers/operator.ts';
import { ServerCluster } from './servers/server-cluster.ts';

await loadSqlParser();

const rows = 120;

/** The tables whose names end with 1 have indexes and foreign keys, and those with 0 have neither. */
function inBoth(text: string): string {
  return `${text.replaceAll('#', '0')}; ${text.replaceAll('#', '1')}`;
}

const setup = [
  inBoth(`CREATE TABLE posts# (id int PRIMARY KEY, tenant int, words tsvector, e vector(2), place geography);
    INSERT INTO posts# SELECT g, g % 3, to_tsvector('simple', repeat('w' || g % 4 || ' ', 1 + g % 5) || 'x' || g % 7),
      ARRAY[g, 50]::vector, ST_MakePoint(g / 100.0, 0) FROM generate_series(0, ${rows - 1}) g;
    CREATE TABLE links# (a int, b int);
    INSERT INTO links# SELECT g / 2, g * g % 113 FROM generate_series(0, ${2 * rows - 1}) g`),
  'CREATE INDEX ON posts1 USING gin (words)',
  'CREATE INDEX ON posts1 USING hnsw (e vector_l2_ops)',
  'CREATE INDEX ON posts1 USING gist (place)',
  'ALTER TABLE links1 ADD FOREIGN KEY (a) REFERENCES posts1, ADD FOREIGN KEY (b) REFERENCES posts1',
  'CREATE ROLE reader',
  inBoth(`GRANT SELECT ON posts#, links# TO reader; ALTER TABLE posts# ENABLE ROW LEVEL SECURITY;
    CREATE POLICY own ON posts# USING (tenant = current_setting('app.tenant')::int)`),
];

function randomWrite(prng: Prng): string {
  const id = prng.below(rows);
  return prng.pick([
    `UPDATE posts# SET tenant = ${prng.below(3)}, words = words || 'w1:1' WHERE id % 40 = ${id % 40}`,
    `UPDATE links# SET b = ${prng.below(rows)} WHERE a = ${id}`,
  ]);
}

function randomQuery(prng: Prng): string {
  const id = prng.below(rows);
  const words = `w${prng.below(4)} ${prng.pick(['', 'or', '-'])} x${prng.below(7)}`;
  const matches = `FROM posts#, websearch_to_tsquery('simple', '${words}') q WHERE words @@ q`;
  const score = `${prng.pick(['bm25', 'bm25', 'ts_rank'])}(words, q)`;
  return prng.pick([
    `SELECT id, ${score} ${matches} ORDER BY ${score} DESC, id LIMIT 5`,
    `SELECT id, ${score} ${matches} AND id > ${id} ORDER BY id LIMIT 5`,
    `SELECT count(*) ${matches}`,
    `SELECT id FROM posts# ORDER BY e <-> '[${id}.3,50]' LIMIT 5`,
    `SELECT id FROM posts# ORDER BY place <-> ST_MakePoint(${id}.3 / 100, 0) LIMIT 5`,
    `WITH RECURSIVE r (id, depth) AS (SELECT ${id}, 0 UNION SELECT b, depth + 1 FROM r JOIN links# ON a = id WHERE depth < 3)
      SELECT * FROM r ORDER BY 1, 2`,
  ]);
}

test.each(seedsByEffort(1, 1, 10))(
  'searches give the rows of tables without indexes while shards split (seed %i)',
  longTest,
  (seed) => {
    const cluster = new ServerCluster({ seed, nodes: 3, shards: 1 });
    return cluster.run(async () => {
      await cluster.start();
      const prng = cluster.prng.fork();
      const client = cluster.client();
      for (const text of setup) await client.sql(text);
      const check = async (): Promise<void> => {
        const query = randomQuery(prng);
        const role = prng.pick([
          '',
          `SET LOCAL app.tenant = '${prng.below(3)}'; SET LOCAL ROLE reader;`,
        ]);
        // One statement has one snapshot.
        const [plain, indexed] = ['0', '1'].map(
          (suffix) =>
            `(SELECT json_agg(found)::text FROM (${query.replaceAll('#', suffix)}) found)`,
        );
        const [, result] = await Promise.all([
          client.sql(inBoth(randomWrite(prng))),
          client.sql(`${role} SELECT ${plain} AS plain, ${indexed} AS indexed`),
        ]);
        expect(result.rows[0]!['indexed'], role + query).toEqual(result.rows[0]!['plain']);
      };
      const operator = new Operator(cluster, 1);
      for (let shards = 1; shards <= 3; shards++) {
        if (shards > 1) await operator.split();
        for (let i = 0; i < 20; i++) await check();
        await operator.untilBalanced();
      }
      const map = await client.request<{ ranges: unknown[] }>('GET', '/v1/shard-map');
      expect(map.ranges).toHaveLength(3);
    });
  },
);
