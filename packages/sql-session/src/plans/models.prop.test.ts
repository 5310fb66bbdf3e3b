// Random searches and traversals must give the rows of a plain evaluation, beside a writer and under policies.

import { expect, test } from 'vitest';
import { Prng } from '@themisdb/base';
import { withThresholds } from '@themisdb/testing';
import { byEffort, longTest } from '@themisdb/testing/effort';
import { withCountingSql, type CountingSql } from '../testing/rows-read.ts';
import { withSearchedTable } from '../testing/searched-table.ts';
import { TestSql } from '../testing/sql.ts';

const seeds = Array.from({ length: byEffort(1, 2, 20) }, (_, i) => ({
  seed: i + 1,
  shards: i % 2 === 0 ? 4 : 1,
}));
const rounds = byEffort(2, 30, 90);

interface Scenario {
  write(): string[];
  check(): Promise<void>;
  underPolicy(): Promise<unknown>;
}

/** Each check runs in a snapshot, which may have writes of its own, while another session commits. */
async function besideWriter(
  { sql, open, env }: CountingSql,
  prng: Prng,
  scenario: Scenario,
): Promise<void> {
  const writer = new TestSql(open);
  const policyFrom = (2 * rounds) / 3;
  for (let round = 0; round < rounds; round++) {
    if (round === policyFrom) await scenario.underPolicy();
    const level = prng.pick(['REPEATABLE READ', 'SERIALIZABLE']);
    await sql.rows(
      `BEGIN ISOLATION LEVEL ${level}`,
      ...(round < policyFrom && round % 2 === 1 ? scenario.write() : []),
    );
    const writing = writer.rows('BEGIN', ...scenario.write(), 'COMMIT');
    const executor = prng.pick([{}, {}, { programRowsMax: 0 }, { readsPerForcedMiss: 2 }]);
    await withThresholds(executor, () => scenario.check());
    await sql.rows('ROLLBACK');
    await writing;
    // Columns and adjacency lists load in the background.
    await env.timers.sleep(100);
  }
}

function randomSearch(prng: Prng): string {
  const word = (): string => prng.pick([`w${prng.below(50)}`, `x${prng.below(3)}`, 'z', 'the']);
  const words = prng.pick([
    word(),
    `${word()} ${word()}`,
    `${word()} or ${word()}`,
    `${word()} -${word()}`,
    `"${word()} ${word()}"`,
  ]);
  const comparison = (): string =>
    prng.pick([
      `tag ${prng.pick(['=', '<>', '<', '>='])} «${prng.below(8)}»`,
      `tag IN («${prng.below(8)}», 2)`,
      'tag IS NULL',
      `id + tag < «${prng.below(400)}»`,
      `id > «${prng.below(400)}»`,
      `title ${prng.pick(['<', '>', 'LIKE'])} «'t${prng.below(10)}%'»`,
      `meta @> «'{"a": ${prng.below(100)}}'»`,
      `(meta->>'a')::int < «${prng.below(100)}»`,
      `ST_DWithin(location, ST_MakePoint(«${prng.below(4)}», 0), 30000)`,
    ]);
  const filter = prng.pick([
    'true',
    comparison(),
    `NOT ${comparison()}`,
    `(${comparison()} ${prng.pick(['AND', 'OR'])} ${comparison()})`,
  ]);
  const matches = `FROM posts, websearch_to_tsquery('english', «'${words}'») q WHERE words @@ q ${prng.pick(['AND', 'AND', 'OR'])} ${filter}`;
  const limit = `LIMIT «${prng.between(1, 12)}» OFFSET ${prng.pick([0, 0, 3])}`;
  const score = `${prng.pick(['ts_rank', 'bm25'])}(words, q)`;
  const distance = `embedding <=> '[${prng.below(400)}.3,200]'`;
  return prng.pick([
    `SELECT count(*) ${matches}`,
    `SELECT tag, count(*), sum(id), min(meta->>'a') ${matches} GROUP BY 1`,
    `SELECT id, body ${matches} ORDER BY title DESC, id ${limit}`,
    `SELECT id, body ${matches} ORDER BY id DESC ${limit}`,
    `SELECT body, count(*) OVER () ${matches} ORDER BY ${prng.pick(['ts_rank', 'bm25'])}(words, q) * tag, id ${limit}`,
    `SELECT id ${matches} ORDER BY ${prng.pick(['ts_rank', 'ts_rank_cd'])}(words, q) DESC, id ${limit}`,
    `SELECT id, ${score} ${matches} ORDER BY ${score} DESC, id ${limit}`,
    `SELECT id FROM posts WHERE ${filter} ORDER BY ${distance}, id ${limit}`,
    `SELECT id FROM posts WHERE ${filter} AND ${distance} < «0.001» ORDER BY ${distance}, id ${limit}`,
    `SELECT id FROM posts WHERE ${filter} ORDER BY location <-> ST_MakePoint(«${prng.below(4)}.003», 0), id ${limit}`,
  ]);
}

test.each(seeds)(
  'searches give the rows of a table without indexes: %o',
  longTest,
  ({ seed, shards }) =>
    withSearchedTable(shards, (table) => {
      const prng = new Prng(seed);
      return besideWriter(table, prng, {
        underPolicy: table.underPolicy,
        write() {
          const id = prng.below(400);
          const text = prng.pick([
            `UPDATE posts SET tag = nullif(${prng.below(8)}, 7), meta = '{"a": ${id % 100}}' WHERE id % 50 = ${id % 50}`,
            `UPDATE posts SET body = 'x1 z ' || body, embedding = ARRAY[id, 150]::vector WHERE id % 50 = ${id % 50}`,
            `UPDATE posts SET id = id + 1000 WHERE id = ${id}`,
            `DELETE FROM posts WHERE id % 100 = ${id % 100}`,
          ]);
          return [text, text.replace('posts', 'plain')];
        },
        async check() {
          for (let i = 0; i < 3; i++) await table.search(randomSearch(prng));
        },
      });
    }),
);

const vertexCount = 8;

/** The Bellman-Ford algorithm. */
function distancesFrom(start: number, edges: readonly (readonly number[])[]): number[] {
  const distances = new Array<number>(vertexCount).fill(Infinity).with(start, 0);
  for (let round = 0; round < vertexCount; round++)
    for (const [a, b, w] of edges) distances[b!] = Math.min(distances[b!]!, distances[a!]! + w!);
  return distances;
}

test.each(seeds)(
  'traversals give the vertices and weights of all paths: %o',
  longTest,
  ({ seed, shards }) =>
    withCountingSql(shards, async (database) => {
      const { sql } = database;
      const prng = new Prng(seed);
      const vertex = (): number => prng.below(vertexCount);
      const insert = (): string =>
        `INSERT INTO e VALUES (${vertex()}, nullif(${prng.below(vertexCount + 1)}, ${vertexCount}), ${prng.below(4)})`;
      await sql.rows(
        'CREATE TABLE v (id int PRIMARY KEY)',
        'CREATE TABLE e (a int REFERENCES v, b int REFERENCES v, w int)',
        `INSERT INTO v SELECT generate_series(0, ${vertexCount - 1})`,
        ...Array.from({ length: 10 }, insert),
      );
      await besideWriter(database, prng, {
        underPolicy: () =>
          sql.rows(
            'CREATE ROLE reader',
            'GRANT SELECT ON v, e TO reader',
            'ALTER TABLE e ENABLE ROW LEVEL SECURITY',
            'CREATE POLICY p ON e USING (w <> 1)',
            'SET ROLE reader',
          ),
        write: () => [
          prng.pick([
            `UPDATE e SET w = ${prng.below(4)}`,
            `UPDATE e SET b = ${vertex()}`,
            'DELETE FROM e',
            'DELETE FROM e',
          ]) + ` WHERE a = ${vertex()}`,
          insert(),
        ],
        async check() {
          for (const direction of ['OUTBOUND', 'ANY']) {
            const depths = prng.pick(['0..2', '1..2', '1..3', '1..4', '2..3', '(s.id % 3)..3']);
            const options = prng.pick(['', '', 'uniqueVertices: "path"', 'uniqueEdges: "none"']);
            const filter = prng.pick([
              'true',
              'true',
              'p.edges[*].w ALL < 3',
              'p.vertices[*].id NONE == 2',
              'x.id > 1',
            ]);
            const nearest = (more: string, result: string): Promise<string[]> =>
              sql.rows(`SELECT * FROM aql('FOR s IN v FOR x, y, p IN ${depths} ${direction} s e OPTIONS { ${options} } FILTER ${filter}
              COLLECT a = s.id, b = x.id AGGREGATE d = MIN(LENGTH(p.edges)) ${more} RETURN [a, b, ${result}]') ORDER BY 1`);
            expect(await nearest('', 'd'), [depths, direction, options, filter].join()).toEqual(
              await nearest(', n = SUM(1)', 'n > 0 && d'),
            );
          }
          const edges = (await sql.rows('SELECT * FROM e WHERE b IS NOT NULL')).map((row) =>
            row.split('|').map(Number),
          );
          const start = vertex();
          // The weight keeps the second recursion from the adjacency lists.
          const [near, far] = prng.pick(['ab', 'ba']);
          const union = prng.pick(['UNION', 'UNION ALL']);
          const reached = (filter: string): Promise<string[]> =>
            sql.rows(`WITH RECURSIVE r (id, depth) AS (SELECT ${start}, 0 ${union} SELECT ${far}, depth + 1
              FROM r JOIN e ON ${near} = id WHERE depth < 3 AND ${filter}) SELECT * FROM r ORDER BY 1, 2`);
          expect(await reached('true')).toEqual(await reached('w >= 0'));
          expect(
            await sql.rows(`SELECT id, coalesce(sum((edge->>'w')::int), 0), count(*) = count(DISTINCT vertex)
            FROM v, shortest_path('e', 'v/${start}', 'v/' || id, 'outbound', 'w') GROUP BY 1 ORDER BY 1`),
          ).toEqual(
            distancesFrom(start, edges).flatMap((sum, id) =>
              sum < Infinity ? `${id}|${sum}|t` : [],
            ),
          );
        },
      });
    }),
);
