import { Prng } from '@themisdb/base';
import { expect, test } from 'vitest';
import { byEffort, longTest, sampleByEffort } from '@themisdb/testing/effort';
import { withCountingSql } from '../testing/rows-read.ts';
import { TestConnection } from '../testing/sql-connection.ts';

const dimensions = 128;
const count = 1500;
const metrics = [
  { name: 'l2', operator: '<->', call: 'APPROX_NEAR_L2', sign: 1 },
  { name: 'cosine', operator: '<=>', call: 'APPROX_NEAR_COSINE', sign: -1 },
  { name: 'ip', operator: '<#>', call: 'APPROX_NEAR_INNER_PRODUCT', sign: -1 },
];
const cases = byEffort([1], [1, 3]).flatMap((shards) =>
  sampleByEffort(metrics, 1).map((metric) => ({ ...metric, shards })),
);

test.each(cases)(
  'a search by $name returns all rows of its limit in order, on $shards shards',
  longTest,
  ({ name, operator, call, sign, shards }) =>
    withCountingSql(
      shards,
      async ({ sql, open, env }) => {
        const prng = new Prng(shards);
        const random = (): string =>
          `[${Array.from({ length: dimensions }, () => prng.between(-99, 99)).join()}]`;
        const lines = Array.from({ length: count }, (_, id) => `${id}\t${random()}\n`);
        await sql.rows(
          `CREATE TABLE items (id int PRIMARY KEY, e vector(${dimensions}))`,
          `CREATE INDEX near ON items USING hnsw (e vector_${name}_ops)`,
        );
        await new TestConnection(open).must('COPY items FROM STDIN', lines);
        // The segments are written to disk and merged.
        await env.timers.sleep(60_000);
        const mustAscend = async (rows: number, ...statements: string[]): Promise<void> => {
          const distances = (await sql.rows(...statements)).map(Number);
          const late = distances.filter((each, i) => each < distances[i - 1]!);
          expect.soft([distances.length, late], statements[0]).toEqual([rows, []]);
        };
        const check = async (): Promise<void> => {
          const target = random();
          const distance = `e ${operator} '${target}'`;
          const ranked = `SELECT ${distance} d, rank() OVER (ORDER BY ${distance}) r FROM items`;
          const all = `SELECT ${distance} d FROM items ORDER BY 1`;
          // The index cannot test this filter, so the search has to read much further than it has planned.
          const isRare = 'id % 30 = vector_dims(e) % 30';
          const sparse = `SELECT ${distance} d FROM items WHERE ${isRare} ORDER BY 1`;
          // A low recall makes late hits frequent.
          const inAql = `FOR i IN items LET d = ${call}(i.e, ${target}, { recall: 0.01 }) SORT d ${sign < 0 ? 'DESC' : ''}`;
          for (const [rows, query] of [
            [count, `${all} LIMIT ${count}`],
            [700, `${all} LIMIT 700 OFFSET 300`],
            [700, `${all}, id LIMIT 700`],
            [count / 30, `${sparse} LIMIT 60`],
            [10, `${sparse} LIMIT 10`],
            [700, `SELECT d FROM (${all}) s LIMIT 700`],
            [700, `SELECT d FROM (${ranked} LIMIT 700) s`],
            [700, `SELECT d FROM (${ranked}) s WHERE r <= 700`],
          ] as const) {
            expect.soft((await sql.rows(`EXPLAIN ${query}`)).join(), query).toContain('near');
            await mustAscend(rows, query);
          }
          for (const rest of ['LIMIT 5, 100', 'FOR n IN SLICE([1], i.id % 3) LIMIT 100'])
            await mustAscend(100, `SELECT value FROM aql('${inAql} ${rest} RETURN ${sign} * d')`);
          await sql.rows(`DECLARE hits CURSOR FOR ${all} LIMIT 900`);
          await mustAscend(800, 'FETCH 800 FROM hits');
          await sql.rows('CLOSE hits');
        };
        // Late hits are rare. They appear when a search has to go on after its first batch.
        for (let i = 0; i < 20; i++) {
          const half = 'FROM items WHERE id % 2 = vector_dims(e) % 2';
          const distance = `e ${operator} '${random()}'`;
          await mustAscend(150, `SELECT ${distance} ${half} ORDER BY 1 LIMIT 150`);
          // Without the distance in its result, a search is sorted by the scores of the index.
          const ids = `SELECT id ${half} ORDER BY ${distance} LIMIT 150`;
          await mustAscend(
            150,
            `SELECT (SELECT ${distance} FROM items WHERE id = s.id) FROM (${ids}) s`,
          );
        }
        await sql.rows('BEGIN');
        await check();
        await sql.rows(`UPDATE items SET e = e + '${random()}' WHERE id % 25 = 3`);
        await check();
      },
      { segmentLimits: { memoryEntities: 256 } },
    ),
);
