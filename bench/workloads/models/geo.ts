import { Prng } from '@themisdb/base';
import { hasExtension } from '../../peers/postgres.ts';
import type { SharedContext, SharedWorkload } from '../../harness/workload.ts';
import { loadBoth } from '../../harness/prepare.ts';
import { runPair } from '../../harness/queries.ts';

const centreCount = 500;
const metres = 5_000;
/** PostGIS uses a slightly larger Earth radius than AQL. */
const postgisMetres = (metres * 6_371_008.7714) / 6_371_000;

export const geo: SharedWorkload = {
  name: 'geo',
  title: 'points in central Europe beside PostGIS, one query at a time',
  async *runShared(given) {
    const hasPeer = given.postgres !== undefined && (await hasExtension(given.postgres, 'postgis'));
    const context = hasPeer ? given : { ...given, postgres: undefined };
    const prng = new Prng(12);
    const place = (): { x: number; y: number } => ({
      x: 5 + 10 * prng.float(),
      y: 45 + 10 * prng.float(),
    });
    await prepare(
      context,
      Array.from({ length: context.rows }, (_, n) => ({ n, ...place() })),
    );
    const centres = Array.from({ length: centreCount }, place);
    const common = {
      values: (n: number) => centres[n % centreCount]!,
      warmUp: centreCount,
    };
    const nearest = await runPair(context, {
      ...common,
      what: 'the ten nearest',
      aql: 'FOR p IN places SORT DISTANCE(p.y, p.x, @y, @x) LIMIT 10 RETURN p.n',
      sql: 'SELECT n FROM places ORDER BY place <-> ST_Point($1, $2)::geography LIMIT 10',
    });
    const within = await runPair(context, {
      ...common,
      what: `all within ${metres} m`,
      aql: `FOR p IN places FILTER DISTANCE(p.y, p.x, @y, @x) <= ${metres} SORT p.n RETURN p.n`,
      sql: `SELECT n FROM places WHERE ST_DWithin(place, ST_Point($1, $2)::geography, ${postgisMetres}, false) ORDER BY n`,
    });
    yield* nearest;
    yield* within;
  },
};

async function prepare(context: SharedContext, documents: readonly object[]): Promise<void> {
  const places = await context.themis.client.createCollection({ name: 'places' });
  await places.createIndex({ type: 'geo', fields: ['y', 'x'] });
  const point = `ST_Point((doc->>'x')::float8, (doc->>'y')::float8)::geography`;
  await loadBoth(context, 'places', documents, `(doc->>'n')::int AS n, ${point} AS place`);
  await context.postgres?.pool.query('CREATE INDEX ON places USING gist (place)');
  await context.postgres?.pool.query('VACUUM ANALYZE places');
}
