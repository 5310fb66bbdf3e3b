import { readFileSync } from 'node:fs';
import type { Workload } from '../../harness/workload.ts';
import type { System } from '../../peers/library.ts';
import {
  compare,
  compareVariants,
  comparison,
  copy,
  datasetPath,
  drawn,
  tenantPolicy,
  variantOf,
  writeCsv,
  type Case,
} from './comparison.ts';

const centre = 'ST_MakePoint($1, $2)::geography';

export const geo: Workload = comparison(
  { name: 'geo', title: 'the postal codes and counties of the United States, beside PostGIS' },
  async function* (context, systems) {
    const lines = readFileSync(datasetPath('zipcodes.csv'), 'utf8').trim().split('\n').slice(1);
    const places = lines.map((line) => line.split(','));
    const setup = [
      'CREATE EXTENSION postgis',
      'CREATE TABLE places (id int PRIMARY KEY, tenant int, zip text, location geography)',
      'CREATE TABLE counties (id int PRIMARY KEY, area geography)',
      copy(
        'places',
        writeCsv(
          context,
          'places',
          places.map(([zip, y, x], id) => [id, id % 4, zip, `POINT(${x} ${y})`]),
        ),
      ),
      copy('counties', writeCsv(context, 'counties', [...counties().entries()])),
      'CREATE INDEX ON places USING gist (location)',
      tenantPolicy('places'),
    ];
    const runs = drawn((prng) => {
      const [, y, x] = prng.pick(places);
      return [x, y].map((degrees) => Number(degrees) + prng.between(-500, 500) / 10_000);
    });
    const nearest: Case = {
      what: 'ten nearest',
      sql: `SELECT zip FROM places ORDER BY location <-> ${centre}, zip LIMIT 10`,
      runs,
    };
    const main: Case[] = [
      nearest,
      {
        what: 'within 20 km',
        sql: `SELECT zip FROM places WHERE ST_DWithin(location, ${centre}, 20000)`,
        runs,
      },
      {
        what: 'join with 275 counties',
        sql: 'SELECT c.id, count(*) FROM counties c JOIN places ON ST_Covers(area, location) WHERE c.id % 10 = $1 GROUP BY c.id',
        runs: Array.from({ length: 10 }, (_, rest) => [rest]),
      },
    ];
    const own = await systems.themis(setup);
    const peer = await systems.postgres('PostGIS', setup);
    const filtered = nearest.sql.replace('ORDER', "WHERE zip LIKE '%7' ORDER");
    yield* compare(context, own, () => peer, [
      ...main,
      { ...nearest, what: 'ten nearest, with a filter', sql: filtered },
      { ...nearest, what: 'ten nearest, as an ORM sends them', isUnprepared: true },
    ]);
    const startSharded = (): Promise<System> => systems.themis(setup, 4);
    yield* compareVariants(context, { own, peer, startSharded }, main);

    await own.query('RESET ROLE');
    const write = `UPDATE places SET location = ST_MakePoint(-120 + $1::int / 500.0, 30 + $1::int % 170 / 10.0)
      WHERE id = $1::int * 7919 % ${places.length}`;
    yield* compare(context, own, () => peer, [{ ...variantOf(nearest, 'beside a writer'), write }]);
  },
);

type Position = readonly [x: number, y: number];

interface Topology {
  readonly transform: Record<'scale' | 'translate', Position>;
  /** Each position is relative to the previous one. */
  readonly arcs: Position[][];
  readonly objects: { counties: { geometries: { type: string; arcs: number[][] }[] } };
}

/** The outlines of the counties that are a simple polygon, as WKT. */
function counties(): string[] {
  const { transform, arcs, objects } = JSON.parse(
    readFileSync(datasetPath('us-10m.json'), 'utf8'),
  ) as Topology;
  const { scale, translate } = transform;
  const lines = arcs.map((arc) => {
    let x = 0;
    let y = 0;
    return arc.map(([dx, dy]) => {
      x += dx;
      y += dy;
      return `${x * scale[0] + translate[0]} ${y * scale[1] + translate[1]}`;
    });
  });
  return objects.counties.geometries
    .filter(({ type }) => type === 'Polygon')
    .map((county) =>
      county.arcs[0]!.flatMap((n) => (n < 0 ? lines[~n]!.toReversed() : lines[n]!).slice(1)),
    )
    .filter((ring) => ring.length > 3 && !crossesItself(ring) && new Set(ring).size === ring.length)
    .map((ring) => `POLYGON((${[...ring, ring[0]].join()}))`);
}

/** The outlines are simplified, which has left a few of them invalid. */
function crossesItself(ring: readonly string[]): boolean {
  const points = ring.map((point) => point.split(' ').map(Number) as [number, number]);
  const at = (i: number): Position => points[i % points.length]!;
  const side = (edge: number, [x, y]: Position): number => {
    const [[ax, ay], [bx, by]] = [at(edge), at(edge + 1)];
    return (bx - ax) * (y - ay) - (by - ay) * (x - ax);
  };
  const divides = (edge: number, other: number): boolean =>
    side(edge, at(other)) * side(edge, at(other + 1)) < 0;
  return points.some((_, i) => points.some((__, k) => divides(i, k) && divides(k, i)));
}
