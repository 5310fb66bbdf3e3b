import { expect, test, vi } from 'vitest';
import { byEffort, longTest } from '@themisdb/testing/effort';
import { withCountingSql, withLiterals } from '../testing/rows-read.ts';
import { withSearchedTable } from '../testing/searched-table.ts';

const nearest = "location <-> «'POINT(1.234 0.01)'»";
const arctic = 'POLYGON((0 80, 120 80, -120 80, 0 80))';

const square = 'POLYGON((1 -1, 2 -1, 2 1, 1 1, 1 -1))';
/** No point is on its rim. */
const circle = "ST_DWithin(location, 'POINT(1 0)', «49500»)";
/** Two points are on its rim, and only the spheroid keeps them out. */
const rimmed = "ST_DWithin(location, 'POINT(1 0)', «50060»)";
const aql = (text: string): string => `SELECT * FROM aql('FOR p IN posts ${text}')`;

const searches = [
  // The distance is that of the expression, to its last digit.
  `SELECT id, ${nearest} AS d, ST_Distance(location, 'POINT(1.234 0.01)') FROM posts ORDER BY d, id LIMIT 30`,
  `SELECT id, ${nearest} AS d FROM posts ORDER BY d, id LIMIT 30`,
  `SELECT id, location <-> 'POINT(1 0)' AS d FROM posts WHERE ${rimmed} ORDER BY d, id LIMIT 100`,
  'SELECT id FROM posts ORDER BY location <-> (SELECT location FROM posts WHERE id = «123»), id LIMIT 3',
  `SELECT id, location FROM posts WHERE ${circle} ORDER BY id`,
  `SELECT id, location IS NOT NULL, ${rimmed} FROM posts WHERE ${rimmed} ORDER BY id`,
  `SELECT id, (SELECT ST_X(location::geometry)) FROM posts WHERE ${circle} AND id > 10 AND id <> 123 ORDER BY id`,
  // The two centres differ only in a cast.
  `SELECT p.id FROM (SELECT 1.4::float8 + id - id AS x FROM posts WHERE id = 1) c, LATERAL (SELECT id FROM posts
   WHERE ST_DWithin(location, ST_MakePoint(x::int, 0)::geography, 2000) ORDER BY location <-> ST_MakePoint(x::real, 0)::geography LIMIT 3) p ORDER BY 1`,
  // Some points are on the border.
  ...['ST_Covers', 'ST_Contains', 'ST_Within', 'ST_Equals'].map(
    (test) => `SELECT id FROM posts WHERE ${test}(«'${square}'»::geography, location) ORDER BY id`,
  ),
  `SELECT a.id, b.id, b.title FROM posts a JOIN posts b ON ST_DWithin(a.location, b.location, 3000)
   WHERE ST_DWithin(a.location, «'POINT(3 0)'», 3000) ORDER BY 1, 2`,
  aql('FILTER GEO_DISTANCE(p.location, [1.2, 0]) < 9000 SORT p.id RETURN p.id'),
  aql('LET d = GEO_DISTANCE(p.location, [1.2, 0]) FILTER d <= 9000 SORT d LIMIT 500 RETURN d'),
  aql('FILTER GEO_IN_RANGE(p.location, [1.2, 0], 3000, 9000) SORT p.id RETURN p.id'),
  aql('LET d = GEO_DISTANCE([1.2, 0], p.location) SORT d, p.id LIMIT 9 RETURN [d, p.id]'),
  `SELECT id FROM posts ORDER BY ${nearest}, id LIMIT 10`,
  `SELECT id FROM posts WHERE tag = «2» ORDER BY ${nearest}, id LIMIT 4 OFFSET 2`,
  "SELECT id FROM posts ORDER BY location <-> «'LINESTRING(1 1, 2 -1)'», id LIMIT 7",
  "SELECT id FROM posts WHERE ST_DWithin(location, «'POINT(1 0)'», 10018.8) ORDER BY id",
  "SELECT id FROM posts WHERE ST_DWithin(location, «'POINT(1 0)'», 10018.7) ORDER BY id",
  `SELECT id FROM posts WHERE ST_Intersects(location, «'${arctic}'») ORDER BY id`,
  "SELECT id FROM posts WHERE ST_Covers(location, «'POINT(45 89)'») OR id = 8 ORDER BY id",
  `SELECT g, count(*) FROM generate_series(0, 4) g JOIN posts ON ST_DWithin(location, ST_MakePoint(g, 0), 5000)
   GROUP BY g ORDER BY g`,
];

test.each(byEffort([1], [1, 4]))(
  'a geo index does not change results, on %i shards',
  longTest,
  (shards) =>
    withSearchedTable(shards, async ({ sql, search, underPolicy }) => {
      const check = async (): Promise<void> => {
        for (const query of searches) expect.soft((await search(query)).rowsScanned, query).toBe(0);
      };
      const change = (...statements: readonly string[]): Promise<unknown> =>
        sql.rows(
          ...statements.flatMap((text) => ['posts', 'plain'].map((t) => text.replace('%', t))),
        );
      await change(
        `UPDATE % SET location = '${arctic}' WHERE id = 2`,
        "UPDATE % SET location = 'POINT(0 90)' WHERE id = 4",
        "UPDATE % SET location = 'LINESTRING(1.2 1, 1.3 -1)' WHERE id IN (6, 9)",
        'UPDATE % SET location = NULL WHERE id = 123',
      );
      await check();
      await sql.rows('BEGIN');
      await change(
        "UPDATE % SET location = 'POINT(1.234 0.01)' WHERE id IN (11, 100)",
        "UPDATE % SET location = 'POINT(179 85)' WHERE id = 124",
        'DELETE FROM % WHERE id = 122',
      );
      await check();
      await sql.rows('COMMIT');
      await underPolicy();
      await check();
      await sql.rows('RESET ROLE');
      await change('ALTER POLICY some_tags ON % USING (location IS NOT NULL AND tag > 1)');
      await sql.rows('SET ROLE reader');
      await check();
    }),
);

test('the ten nearest points fetch at most twelve records', longTest, () =>
  withSearchedTable(1, async ({ searchAgain }) => {
    for (const order of [
      nearest,
      `${nearest}, id`,
      "location <-> «'LINESTRING(1.234 1, 1.234 2)'»",
    ]) {
      const { recordsFetched } = await searchAgain(
        `SELECT id FROM posts ORDER BY ${order} LIMIT 10`,
      );
      expect.soft(recordsFetched, order).toBeLessThanOrEqual(12);
    }
  }),
);

test.each(byEffort([1], [1, 4]))(
  'the points that the index settles need no record and no second test, on %i shards',
  longTest,
  (shards) =>
    withSearchedTable(shards, async ({ searchAgain, measure, underPolicy }) => {
      const check = async (): Promise<void> => {
        for (const query of [
          `SELECT title, ${nearest} AS d FROM posts ORDER BY d, title LIMIT 40`,
          `SELECT title FROM posts WHERE ${circle} ORDER BY id`,
          `SELECT count(*) FROM posts WHERE ST_Covers(«'POLYGON((1.005 -1, 2.005 -1, 1.5 1, 1.005 -1))'», location)`,
          aql('FILTER GEO_DISTANCE(p.location, [1, 0]) < 50000 SORT p.id RETURN p.title'),
          aql('LET d = GEO_DISTANCE(p.location, [1, 0]) SORT d, p.id LIMIT 40 RETURN d'),
        ])
          expect.soft((await searchAgain(query)).recordsFetched, query).toBe(0);
        for (const query of [
          `SELECT * FROM posts WHERE ${circle}`,
          `SELECT *, ${nearest} AS d FROM posts ORDER BY d LIMIT 40`,
        ].map(withLiterals)) {
          // The planner measures the distances of a sample.
          await measure(query);
          // Each distance begins by turning a location into a vector.
          const sines = vi.spyOn(Math, 'sin');
          const { rowsRead } = await measure(query);
          const { length } = sines.mock.calls;
          sines.mockRestore();
          expect.soft(length, query).toBeLessThan(rowsRead / 2);
        }
      };
      await check();
      await underPolicy();
      await check();
    }),
);

test('hits that wait for their turn do not all keep their records', longTest, () =>
  withCountingSql(1, async ({ sql }) => {
    // The caps of all these lines are nearer than any of the lines.
    await sql.rows(
      'CREATE TABLE roads (id int PRIMARY KEY, note text, way geography)',
      'CREATE INDEX ON roads USING gist (way)',
      `INSERT INTO roads SELECT g, repeat('x', 500000), format('LINESTRING(-9 %s, 9 %1$s)', g / 10.0)::geography
       FROM generate_series(1, 40) g`,
    );
    expect(
      await sql.rows("SELECT id, length(note) FROM roads ORDER BY way <-> 'POINT(0 0)' LIMIT 40"),
    ).toEqual(Array.from({ length: 40 }, (_, i) => `${i + 1}|500000`));
  }),
);

test('a large constant polygon or document stays outside the plan', longTest, () =>
  withSearchedTable(1, async ({ sql, search }) => {
    const corners = Array.from({ length: 1441 }, (_, i) => `${(i % 1440) / 4 - 180} 80.125`);
    const query = `SELECT id FROM posts WHERE ST_Covers('POLYGON((${corners.join()}))'::geography, location) ORDER BY id`;
    const document = JSON.stringify({ corners: corners.map((corner) => ({ corner })) });
    expect((await search(query)).rowsScanned).toBe(0);
    for (const each of [query, `SELECT id FROM posts WHERE to_jsonb(title) <@ '${document}'`])
      expect(JSON.stringify(await sql.rows(`EXPLAIN VERBOSE ${each}`))).not.toContain('80.125');
  }),
);
