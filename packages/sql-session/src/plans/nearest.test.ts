import { expect, test } from 'vitest';
import { longTest } from '@themisdb/testing/effort';
import { withCountingSql } from '../testing/rows-read.ts';

test.each([1, 3])(
  'an index does not misplace null and zero vectors, on %i shards',
  longTest,
  (shards) =>
    withCountingSql(shards, async ({ sql, measure }) => {
      await sql.rows(
        'CREATE TABLE m (id int PRIMARY KEY, tag int, e vector(2), at geography)',
        'CREATE INDEX ON m (tag)',
        'INSERT INTO m SELECT g, g, ARRAY[g / 2, 100]::vector, ST_MakePoint(g / 10.0, 0) FROM generate_series(3, 600) g',
        "INSERT INTO m VALUES (1, 1, '[0,0]'), (2, 2, NULL)",
      );
      const searches: [string, ...string[]][] = [
        ['ORDER BY e <=> $1, id DESC LIMIT 3', '[0,1]'],
        ["ORDER BY '[0,1]' <-> e, id LIMIT 3"],
        ["ORDER BY e <#> '[1,0]' NULLS LAST LIMIT 1"],
        ['ORDER BY e <=> (SELECT e FROM m WHERE id = 3) LIMIT 1'],
        ["WHERE id = 2 ORDER BY e <=> '[1,1]' LIMIT 1"],
        ["WHERE tag < 4 ORDER BY e <=> '[1,1]' LIMIT 5"],
        ["ORDER BY at <-> 'POINT(0 0)', id LIMIT 2"],
      ];
      const others: typeof searches = [
        ['ORDER BY e <=> (SELECT e FROM m WHERE id = 2), id LIMIT 3'],
        ['ORDER BY e <=> $1, id LIMIT 3', '[0,0]'],
        ["ORDER BY e <=> '[1,1]' NULLS FIRST LIMIT 1"],
        ["ORDER BY e <=> '[1,1]' USING > LIMIT 2"],
        ["ORDER BY at <-> 'POINT(0 0)' NULLS FIRST, id LIMIT 3"],
        ["WHERE id + 0 BETWEEN 2 AND 4 ORDER BY at <-> 'POINT(0 0)' LIMIT 3"],
      ];
      const run = async () => {
        const found = [];
        for (const [text, ...params] of [...searches, ...others])
          found.push({ text, ...(await measure(`SELECT id FROM m ${text}`, params)) });
        return found;
      };
      const expected = await run();
      await sql.rows(
        'CREATE INDEX ON m USING gist (at)',
        ...['cosine', 'l2', 'ip'].map(
          (name) => `CREATE INDEX ON m USING hnsw (e vector_${name}_ops)`,
        ),
      );
      for (const [i, { text, result, rowsRead }] of (await run()).entries()) {
        expect.soft(result, text).toMatch(/^SELECT [1-9]/);
        expect.soft(result, text).toBe(expected[i]!.result);
        if (i < searches.length) expect.soft(rowsRead, text).toBeLessThan(200);
      }
      expect(
        await sql.rows(
          "INSERT INTO m VALUES (0, 0, '[0,0]')",
          'SELECT avg(e), sum(e) FROM m WHERE id < 5',
        ),
      ).toEqual(['[0.75,50]|[3,200]']);
    }),
);

test("distances on a sphere use PostGIS's radius", () =>
  withCountingSql(1, async ({ sql }) => {
    expect(
      await sql.rows(`SELECT round(a <-> b), round(ST_Distance(a, b, false)), ST_DWithin(a, b, 10007550, false)
        FROM (SELECT 'POINT(0 0)'::geography a, 'POINT(90 0)'::geography b) s`),
    ).toEqual(['10007557|10007557|f']);
  }));

test('an invalid shape in a filter is an error, with and without an index', () =>
  withCountingSql(1, async ({ sql }) => {
    await sql.rows(
      'CREATE TABLE places (at geography)',
      "INSERT INTO places VALUES (NULL), ('POINT(0.9 0.5)')",
    );
    for (let pass = 0; pass < 2; pass++) {
      for (const filter of ['ST_Covers($1::geography, at)', 'ST_DWithin(at, $1::geography, 5)']) {
        const text = `SELECT FROM places WHERE ${filter}`;
        expect((await sql.outcome(text, ['POLYGON((0 0, 1 1, 1 0, 0 1, 0 0))'])).sqlstate).toBe(
          '22023',
        );
        expect((await sql.outcome(text, ['POLYGON((0 0, 1 1, 1 0, 0 0))'])).tag).toBe('SELECT 1');
        expect((await sql.outcome(text, [null])).tag).toBe('SELECT 0');
      }
      await sql.rows('CREATE INDEX ON places USING gist (at)');
    }
  }));

test(
  'edges are straight in a geometry and arcs in a geography, with and without an index',
  longTest,
  () =>
    withCountingSql(1, async ({ sql }) => {
      const box = 'ST_MakeEnvelope(0, 40, 80, 41, 4326)';
      await sql.rows(
        'CREATE TABLE shapes (name text, g geometry)',
        `INSERT INTO shapes VALUES ('box', ${box}), ('inside', 'POINT(40 40.5)'), ('border', 'POINT(40 40)'),
        ('north', 'POINT(40 48)'), ('long', 'LINESTRING(-170 0, 170 0)'), ('none', NULL)`,
      );
      for (let pass = 0; pass < 2; pass++) {
        for (const [filter, names] of Object.entries({
          [`ST_Intersects(g, ${box})`]: 'border box inside',
          [`ST_Within(g, ${box})`]: 'box inside',
          [`ST_Intersects(g, ${box}::geography)`]: 'box north',
          "ST_Covers(g, 'POINT(40 40.5)')": 'box inside',
          "ST_Intersects(g, 'POINT(0 0)')": 'long',
          "ST_Intersects(g::geography, 'POINT(0 0)')": '',
          'ST_Within(g, ST_MakeEnvelope(-180, -90, 180, 40.7))': 'border inside long',
        })) {
          const found = await sql.rows(`SELECT name FROM shapes WHERE ${filter} ORDER BY 1`);
          expect.soft(found.join(' '), filter).toBe(names);
          const plan = await sql.rows(`EXPLAIN SELECT FROM shapes WHERE ${filter}`);
          expect.soft(plan.join().includes('shapes_g_idx'), filter).toBe(pass === 1);
        }
        await sql.rows('CREATE INDEX ON shapes USING gist (g)');
      }
    }),
);

test('coordinates are written with the digits of PostGIS', () =>
  withCountingSql(1, async ({ sql }) => {
    expect(
      await sql.rows(
        'SELECT ST_AsText(p), ST_AsGeoJSON(p) FROM (SELECT ST_Point(1 / 3::float8, 1e-7) p) s',
      ),
    ).toEqual([
      'POINT(0.333333333333333 0.0000001)|{"type":"Point","coordinates":[0.333333333,0.0000001]}',
    ]);
  }));
