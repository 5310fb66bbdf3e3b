import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Prng } from '@themisdb/base';
import { PostgresProcess } from '@themisdb/testing/postgres-process';
import pg from 'pg';
import { feature } from 'topojson-client';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { byEffort } from '@themisdb/testing/effort';
import { needs } from '@themisdb/testing/needs';
import { TestDatabase } from '../testing/test-database.ts';

// Compares the geo functions and the geo index with PostGIS, on the borders of Natural Earth.

const folder = mkdtempSync(join(tmpdir(), 'postgis-'));
const postgis = await PostgresProcess.withPostgis(join(folder, 'server'));
afterAll(async () => {
  await postgis?.end('SIGQUIT');
  rmSync(folder, { recursive: true });
});

/**
 * Runs an SQL query and returns its rows. The query can read `values` from the table `given (n, value)`.
 */
async function ask(sql: string, values: readonly unknown[]): Promise<unknown[][]> {
  const client = new pg.Client(postgis!.url);
  await client.connect();
  try {
    const text = `WITH given AS (SELECT * FROM json_array_elements($1) WITH ORDINALITY AS t (value, n)) ${sql}`;
    return (await client.query({ text, values: [JSON.stringify(values)], rowMode: 'array' })).rows;
  } finally {
    await client.end();
  }
}

interface Geometry {
  readonly type: string;
  readonly coordinates: unknown;
}

function countriesAt(scale: string): { readonly name: string; readonly shape: Geometry }[] {
  const file = createRequire(import.meta.url).resolve(`world-atlas/countries-${scale}.json`);
  const topology = JSON.parse(readFileSync(file, 'utf8')) as Parameters<typeof feature>[0];
  const { features } = feature(topology, topology.objects['countries']!) as unknown as {
    readonly features: readonly { properties: { name: string }; geometry: Geometry }[];
  };
  return features.map(({ properties, geometry }) => ({ name: properties.name, shape: geometry }));
}

const geoIndex = [{ type: 'geo', fields: ['shape'] }];
const strict = { failOnWarning: true };
/** The ratio of the earth's radius in PostGIS to ours. PostGIS's radius is 8.8 m larger. */
const scale = 6_371_008.771_4 / 6_371_000;

test('every country is understood, with the defects that rounding has left', () =>
  TestDatabase.with(async (database) => {
    // Skip the Vatican, whose polygon has collapsed through the rounding of its coordinates.
    const countries = countriesAt('10m').filter(({ name }) => name !== 'Vatican');
    await database.load('countries', countries, geoIndex);
    const places = [
      [13.4, 52.5],
      [0, -89],
      [-175, 66.5],
      [178, -17.8],
      [28.2, -29.5],
      [0, 90],
    ];
    const text = `FOR p IN @places
      RETURN (FOR c IN countries FILTER ST_CONTAINS(c.shape, p) RETURN c.name)`;
    expect(await database.query(text, { places }, strict)).toEqual([
      ['Germany'],
      ['Antarctica'],
      ['Russia'],
      ['Fiji'],
      ['Lesotho'],
      [],
    ]);
    const [land] = await database.query('RETURN SUM(FOR c IN countries RETURN ST_AREA(c.shape))');
    expect((land as number) / 1e12).toBeCloseTo(146.5, 0);
  }));

describe('beside PostGIS', needs('PostGIS', postgis !== undefined), () => {
  const countries = countriesAt('110m');
  const prng = new Prng(25);
  const anywhere = (): number[] => [
    360 * prng.float() - 180,
    (Math.asin(2 * prng.float() - 1) * 180) / Math.PI,
  ];
  const nearBorder = (): number[] => {
    const numbers = (prng.pick(countries).shape.coordinates as number[]).flat(3);
    const at = 2 * prng.below(numbers.length / 2);
    return numbers.slice(at, at + 2).map((each) => each * 0.9995 + (prng.float() - 0.5) / 20);
  };
  const beside = ([x, y]: number[]): number[] => [
    ((x! + 20 * prng.float() + 530) % 360) - 180,
    0.9 * y! + 10 * prng.float() - 5,
  ];
  const probes = Array.from({ length: byEffort(40, 40, 300) }, (_, i): Geometry => {
    const start = i % 2 === 0 ? anywhere() : nearBorder();
    if (i % 10 < 8) return { type: 'Point', coordinates: start };
    if (i % 20 < 10) return { type: 'LineString', coordinates: [start, beside(start)] };
    return { type: 'Polygon', coordinates: [[start, beside(start), beside(start), start]] };
  });

  beforeAll(async () => {
    await postgis!.execute('CREATE TABLE countries (name text, shape geography)');
    await ask(
      `INSERT INTO countries SELECT value->>'name', ST_GeomFromGeoJSON(value->>'shape') FROM given`,
      countries,
    );
  });

  test('random places have the same countries around them, at the same distances', async () => {
    const expected = (await ask(
      `SELECT (SELECT json_agg(json_build_array(name, metres) ORDER BY metres, name COLLATE "C") FROM (
         SELECT name, ST_Distance(probe, shape, false) AS metres
         FROM countries) AS measured)
       FROM given, LATERAL (SELECT ST_GeomFromGeoJSON(value)::geography AS probe OFFSET 0) AS p ORDER BY n`,
      probes,
    )) as [[string, number][]][];
    const text = `FOR p IN @probes RETURN {
      touching: (FOR c IN countries FILTER ST_INTERSECTS(c.shape, p) SORT c.name RETURN c.name),
      near: (FOR c IN countries FILTER ST_DWITHIN(c.shape, p, 500000) SORT c.name RETURN c.name),
      nearest: (FOR c IN countries LET d = ST_DISTANCE(c.shape, p) SORT d LIMIT 3 RETURN d) }`;
    await TestDatabase.with(async (database) => {
      await database.load('countries', countries, geoIndex);
      expect(database.plan(text, { probes: [] })).not.toContain('full scan');
      for (const [i, found] of (await database.query(text, { probes }, strict)).entries()) {
        const [all] = expected[i]!;
        const within = (limit: number): string[] =>
          all.flatMap(([name, metres]) => (metres / scale <= limit ? [name] : [])).sort();
        expect(found, JSON.stringify(probes[i])).toEqual({
          touching: within(0),
          near: within(500_000),
          nearest: all.slice(0, 3).map(([, metres]) => expect.closeTo(metres / scale, 1)),
        });
      }
    });
  });

  test('countries have the same areas', async () => {
    const expected = await ask(
      `SELECT name, ST_Area(shape) FROM given JOIN countries ON name = value->>'name' ORDER BY n`,
      countries,
    );
    await TestDatabase.with(async (database) => {
      const text = 'FOR c IN @countries RETURN ST_AREA(c.shape, "wgs84")';
      for (const [i, area] of (await database.query(text, { countries }, strict)).entries()) {
        const [name, reference] = expected[i] as [string, number];
        expect((area as number) / reference, name).toBeCloseTo(1, 6);
      }
    });
  });

  // Most PostGIS predicates exist only for planar geometry. The few hundred metres around [0, 0] are flat
  // enough to compare them, and a coarse grid makes shapes touch and overlap in every possible way.
  test('shapes on a grid are related in the same ways', async () => {
    const names = ['INTERSECTS', 'CONTAINS', 'WITHIN', 'COVERS', 'COVEREDBY', 'EQUALS'];
    const calls = names.map((name) => `ST_${name}(a, b)`).join(', ');
    const pairs = Array.from({ length: 6000 }, () => [gridShape(prng), gridShape(prng)]);
    const rows = await ask(
      `SELECT n::int, ${calls} FROM given, ST_GeomFromGeoJSON(value->0) AS a, ST_GeomFromGeoJSON(value->1) AS b
       WHERE ST_IsValid(a) AND ST_IsValid(b) AND ST_IsSimple(a) AND ST_IsSimple(b)`,
      pairs,
    );
    const valid = rows.map(([n]) => pairs[(n as number) - 1]!);
    const shrunk: unknown = JSON.parse(JSON.stringify(valid), (_, value: unknown) =>
      typeof value === 'number' ? value / 1000 : value,
    );
    await TestDatabase.with(async (database) => {
      const text = `FOR pair IN @shrunk LET a = pair[0] LET b = pair[1] RETURN [${calls}]`;
      for (const [i, found] of (await database.query(text, { shrunk }, strict)).entries())
        expect.soft(found, JSON.stringify(valid[i])).toEqual(rows[i]!.slice(1));
    });
    for (const i of names.keys())
      expect(rows.filter((row) => row[i + 1]).length).toBeGreaterThan(3);
  });
});

function gridShape(prng: Prng): Geometry {
  const point = (): number[] => [prng.below(4), prng.below(4)];
  const points = (count: number): number[][] => Array.from({ length: count }, point);
  const ring = (open: number[][]): number[][] => [...open, open[0]!];
  // GEOS gives wrong results if a hole touches its shell between two vertices, so the shell has a
  // vertex at each grid point.
  const frame = ring(
    '00 01 02 03 13 23 33 32 31 30 20 10'.split(' ').map((xy) => xy.split('').map(Number)),
  );
  const [type, coordinates] = prng.pick<[string, unknown]>([
    ['Point', point()],
    ['MultiPoint', points(2)],
    ['LineString', points(2)],
    ['LineString', points(3)],
    ['MultiLineString', [points(2), points(2)]],
    ['Polygon', [frame]],
    ['Polygon', [frame, ring(points(3))]],
    ['Polygon', [ring(points(3))]],
    ['Polygon', [ring(points(5))]],
    ['MultiPolygon', [[ring(points(3))], [ring(points(3))]]],
  ]);
  return { type, coordinates };
}
