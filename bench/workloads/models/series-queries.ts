import { join } from 'node:path';
import type { Workload } from '../../harness/workload.ts';
import { compare, comparison, copy, datasetPath } from './comparison.ts';

export const seriesQueries: Workload = comparison(
  {
    name: 'series-queries',
    title: 'the delays of flights by airport as a time series, beside DuckDB',
  },
  async function* (context, systems) {
    const path = join(context.folder, 'delays.csv');
    const duckDb = systems.library('DuckDB');
    await duckDb.query(`CREATE TABLE delays AS SELECT date::timestamp AS time, max(delay)::double AS value, origin
      FROM '${datasetPath('flights-3m.parquet')}' GROUP BY ALL ORDER BY 1, 3 LIMIT ${context.rows}`);
    await duckDb.query(`COPY (FROM delays ORDER BY origin, time) TO '${path}' (HEADER false)`);
    const own = await systems.themis([
      'CREATE TABLE delays () USING timeseries',
      copy('delays (time, value, origin)', path),
    ]);
    const since = [['2001-01-01'], ['2001-01-08']];
    yield* compare(context, own, duckDb, [
      {
        what: 'weekly averages by tag',
        sql: `SELECT origin, avg(value) FROM delays WHERE time >= $1 GROUP BY origin, time_bucket(interval '7 days', time)`,
        runs: since,
      },
      {
        what: 'daily maxima of one series',
        sql: `SELECT max(value) FROM delays WHERE origin = $1 GROUP BY time_bucket(interval '1 day', time)`,
        runs: [['ORD'], ['SEA'], ['BOS'], ['AUS']],
      },
      {
        what: 'last point of each series',
        sql: 'SELECT DISTINCT ON (origin) origin, value FROM delays WHERE time >= $1 ORDER BY origin, time DESC',
        runs: since,
      },
    ]);
  },
);
