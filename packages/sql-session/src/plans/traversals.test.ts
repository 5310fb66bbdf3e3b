import { expect, test } from 'vitest';
import { Prng } from '@themisdb/base';
import { byEffort } from '@themisdb/testing/effort';
import { withCountingSql } from '../testing/rows-read.ts';

const graph = (vertices: number): string[] =>
  `CREATE TABLE v (id int PRIMARY KEY); INSERT INTO v SELECT generate_series(0, ${vertices - 1});
  CREATE TABLE e (a int REFERENCES v, b int REFERENCES v, w int); CREATE INDEX ON e (a); CREATE INDEX ON e (b)`.split(
    ';',
  );

test('visiting each vertex once finds the vertices and least depths of all paths', () =>
  withCountingSql(2, async ({ sql }) => {
    await sql.rows(...graph(8));
    const prng = new Prng(1);
    const vertex = (): number => Math.floor(8 * prng.float());
    for (let round = 0; round < byEffort(3, 20, 200); round++) {
      await sql.rows(
        'DELETE FROM e',
        `INSERT INTO e VALUES ${Array.from({ length: 9 }, () => `(${vertex()}, ${vertex()})`).join()}`,
      );
      for (const direction of ['outbound', 'any'])
        for (const depths of ['0, 2', '1, 2', '1, 3', '1, 4', '2, 3']) {
          const text = (having: string): string =>
            `SELECT id, vertex->>'id', min(depth) FROM v, traverse('e', 'v/' || id, ${depths}, '${direction}') GROUP BY 1, 2 ${having} ORDER BY 1, 2`;
          expect(await sql.rows(text('')), text('')).toEqual(
            await sql.rows(text('HAVING count(*) > 0')),
          );
        }
    }
  }));

test('a traversal reads each edge once, unless its paths matter', () =>
  withCountingSql(1, async ({ sql, measure }) => {
    await sql.rows(...graph(6), 'INSERT INTO e SELECT a.id, b.id FROM v a, v b');
    const from = "FROM traverse('e', 'v/0', 1, 3)";
    for (const text of [
      `SELECT DISTINCT vertex ${from}`,
      `SELECT count(DISTINCT vertex->>'id') ${from}`,
      `SELECT vertex->>'id', min(depth) ${from} GROUP BY 1`,
      `SELECT id FROM v WHERE id IN (SELECT (vertex->>'id')::int ${from})`,
      `SELECT * FROM aql('FOR x IN 1..3 OUTBOUND "v/0" e COLLECT id = x.id RETURN id')`,
    ]) {
      const { result, rowsRead } = await measure(text);
      expect.soft(result, text).toMatch(/^SELECT [16]/);
      expect.soft(rowsRead, text).toBeLessThan(50);
    }
    for (const [aggregate, expected] of Object.entries({
      'max(depth)': '3',
      'count(DISTINCT edge)': '36',
    }))
      expect(await sql.rows(`SELECT ${aggregate} ${from}`)).toEqual([expected]);
  }));

test('a weighted path is searched from both ends', () =>
  withCountingSql(1, async ({ sql, measure }) => {
    await sql.rows(...graph(512), 'INSERT INTO e SELECT id / 2, id, 1 FROM v');
    const { result, rowsRead } = await measure(
      "SELECT depth FROM shortest_path('e', 'v/1', 'v/511', 'outbound', 'w')",
    );
    expect(result).toMatch(/^SELECT 9/);
    expect(rowsRead).toBeLessThan(50);
  }));
