import { join } from 'node:path';
import type { Workload } from '../../harness/workload.ts';
import {
  compare,
  comparison,
  copy,
  datasetPath,
  drawn,
  loadCosts,
  type Case,
} from './comparison.ts';

export const seriesQueries: Workload = comparison(
  {
    name: 'series-queries',
    title: 'the delays of flights by airport as a time series, beside DuckDB and PostgreSQL',
  },
  async function* (context, systems) {
    const path = join(context.folder, 'delays.csv');
    const duckDb = systems.library('DuckDB');
    await duckDb.query(`CREATE TABLE delays AS SELECT date::timestamp AS time, max(delay)::double AS value, origin
      FROM '${datasetPath('flights-3m.parquet')}' GROUP BY ALL ORDER BY 1, 3 LIMIT ${context.rows}`);
    await duckDb.query(`COPY (FROM delays ORDER BY origin, time) TO '${path}' (HEADER false)`);
    const ownSetup = [
      'CREATE TABLE delays () USING timeseries',
      copy('delays (time, value, origin)', path),
    ];
    const own = await systems.themis(ownSetup);
    const since = drawn((prng) => [
      new Date(Date.UTC(2001, 0, 1, 0, prng.between(0, 10_000))).toISOString(),
    ]);
    const busiest = await duckDb.query(
      'SELECT origin FROM delays GROUP BY 1 ORDER BY count(*) DESC, 1 LIMIT 50',
    );
    const cases = [
      {
        what: 'weekly averages by tag',
        sql: `SELECT origin, avg(value) FROM delays WHERE time >= $1 GROUP BY origin, time_bucket(interval '7 days', time)`,
        runs: since,
      },
      {
        what: 'daily maxima of one series',
        sql: `SELECT max(value) FROM delays WHERE origin = $1 AND time >= $2 GROUP BY time_bucket(interval '1 day', time)`,
        runs: since.map(([time], i) => [busiest[i % busiest.length]![0], time]),
      },
      {
        what: 'last point of each series',
        sql: 'SELECT DISTINCT ON (origin) origin, value FROM delays WHERE time >= $1 ORDER BY origin, time DESC',
        runs: since,
      },
    ];
    yield* compare(context, own, () => duckDb, cases);
    const setup = [
      'CREATE TABLE delays (time timestamptz, value float8, origin text)',
      'CREATE INDEX ON delays (origin, time)',
      copy('delays', path),
    ];
    const postgres = await systems.postgres('PostgreSQL', setup);
    const [[points]] = (await duckDb.query('SELECT count(*) FROM delays')) as [[number]];
    yield* loadCosts('COPY of a point', '\\copy', points, [own, postgres]);
    const besideTable = (suffix: string): Case[] =>
      cases.map((each) => ({
        ...each,
        what: `${each.what}, ${suffix}`,
        peerQuery: each.sql.replace(/time_bucket\((.*?)\)/, "date_bin($1, '2000-01-03 00:00Z')"),
      }));
    yield* compare(context, own, () => postgres, besideTable('beside a table'));
    // A time series cannot have policies.
    const sharded = await systems.themis(ownSetup, 4);
    yield* compare(context, sharded, () => postgres, besideTable('4 shards').slice(0, 1));
  },
);
