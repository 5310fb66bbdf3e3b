import { createReadStream } from 'node:fs';
import { join } from 'node:path';
import { psql, sqlUrlOf } from '../../harness/programs.ts';
import { startThemis } from '../../harness/themis.ts';
import type { Workload } from '../../harness/workload.ts';
import { mustStartPostgres } from '../../peers/postgres.ts';
import { analyticSettings, compareQueries, sqlSide, type Side } from './compare-queries.ts';

/** An integer below `range`, most often a small one. */
const skewed = (range: number): string => `floor(random() ^ 3 * ${range})::int`;

const columns: readonly (readonly [string, string])[] = [
  ['id int PRIMARY KEY', 'i'],
  ['at timestamp', "timestamp '2025-07-01' + random() * interval '30 days'"],
  ['visitor bigint', `${skewed(100_000)} * 1000003::bigint`],
  ['site int', skewed(500)],
  ['region int', skewed(200)],
  ['width smallint', `320 + 16 * ${skewed(100)}`],
  ['is_mobile boolean', 'random() < 0.3'],
  [
    'url text',
    `'https://site' || ${skewed(50)} || '.example/articles/' || md5(${skewed(4000)}::text)`,
  ],
  [
    'phrase text',
    `CASE WHEN random() < 0.15 THEN 'how to ' || md5(${skewed(20_000)}::text) ELSE '' END`,
  ],
  ...Array.from({ length: 30 }, (_, n) => [`m${n} int`, skewed(1000)] as const),
];

const eventQueries = [
  'SELECT sum(m1), count(*), avg(width) FROM events WHERE m0 <> 0',
  'SELECT count(DISTINCT visitor) FROM events',
  'SELECT min(at), max(at) FROM events',
  'SELECT region, count(DISTINCT visitor) FROM events GROUP BY 1 ORDER BY 2 DESC, 1 LIMIT 10',
  "SELECT phrase, count(*) FROM events WHERE phrase <> '' GROUP BY 1 ORDER BY 2 DESC, 1 LIMIT 10",
  'SELECT visitor, extract(minute FROM at), count(*) FROM events GROUP BY 1, 2 ORDER BY 3 DESC, 1, 2 LIMIT 10',
  "SELECT * FROM events WHERE url LIKE '%abc%' ORDER BY at, id LIMIT 10",
  'SELECT site, avg(length(url)) FROM events GROUP BY 1 HAVING count(*) > 1000 ORDER BY 2 DESC, 1 LIMIT 25',
  'SELECT url, count(*) FROM events GROUP BY 1 ORDER BY 2 DESC, 1 LIMIT 10',
  "SELECT split_part(url, '/', 3), count(*) FROM events GROUP BY 1 ORDER BY 2 DESC, 1 LIMIT 10",
  "SELECT date_trunc('hour', at), count(*) FROM events WHERE site < 5 AND NOT is_mobile AND at >= '2025-07-20' GROUP BY 1 ORDER BY 1",

  'SELECT day, round(avg(n) OVER (ORDER BY day ROWS 6 PRECEDING)) FROM (SELECT at::date AS day, count(DISTINCT site) AS n FROM events GROUP BY 1) t ORDER BY 1',
  'SELECT region, is_mobile, sum(m11), max(at) FROM events GROUP BY GROUPING SETS (1, 2) ORDER BY 1, 2',
  'SELECT is_mobile, percentile_cont(ARRAY[0.5, 0.99]) WITHIN GROUP (ORDER BY m12) FROM events WHERE width > 1000 GROUP BY 1 ORDER BY 1',
  'SELECT landing, count(*) FROM (SELECT first_value(site) OVER (PARTITION BY visitor ORDER BY at, id) AS landing FROM events) t GROUP BY 1 ORDER BY 2 DESC, 1 LIMIT 10',
  'SELECT count(*) FROM (SELECT visitor FROM events WHERE is_mobile EXCEPT SELECT visitor FROM events WHERE NOT is_mobile) t',
  'SELECT count(a), count(*) FILTER (WHERE b > a) FROM (SELECT min(at) FILTER (WHERE site = 0) AS a, max(at) FILTER (WHERE site = 1) AS b FROM events GROUP BY visitor) t',
  'SELECT site, count(*) FROM events JOIN (SELECT site, avg(m13) AS mean FROM events GROUP BY 1) t USING (site) WHERE m13 > 3 * mean GROUP BY 1 ORDER BY 2 DESC, 1 LIMIT 10',
  'SELECT m14 / 100 * 100, round(100.0 * count(*) / sum(count(*)) OVER (), 2) FROM events WHERE extract(hour FROM at) BETWEEN 9 AND 17 GROUP BY 1 ORDER BY 1',
  "SELECT right(url, 1), count(DISTINCT region) FROM events WHERE phrase LIKE 'how%' GROUP BY 1 ORDER BY 1",
  'SELECT id, m15 * m16 - m17 FROM events WHERE region IN (1, 2, 3) OR width < 400 ORDER BY 2 DESC, 1 LIMIT 20',
];

/** These were written from the schema alone, and not used for tuning. Keep it that way, or replace them. */
const reportQueries = [
  "SELECT COUNT(*) AS views, COUNT(DISTINCT visitor) AS visitors, ROUND(AVG(m0), 2) AS avg_time FROM events WHERE site = 1 AND at >= '2025-07-24' AND at < '2025-07-31'",
  'SELECT CAST(at AS DATE) AS day, COUNT(*) AS views, COUNT(DISTINCT visitor) AS visitors FROM events GROUP BY 1 ORDER BY 1',
  'SELECT url, COUNT(DISTINCT visitor) AS visitors, COUNT(*) AS views FROM events WHERE site = 0 GROUP BY url ORDER BY visitors DESC, url LIMIT 20',
  "SELECT phrase, COUNT(*) AS searches FROM events WHERE phrase <> '' GROUP BY phrase ORDER BY searches DESC, phrase LIMIT 10",
  'SELECT region, COUNT(*) AS views, SUM(m1) AS clicks, ROUND(AVG(width), 1) AS avg_width, ROUND(100.0 * COUNT(*) FILTER (WHERE is_mobile) / COUNT(*), 1) AS mobile_pct FROM events GROUP BY region ORDER BY views DESC, region LIMIT 25',
  "SELECT CASE WHEN width < 576 THEN 'Mobile' WHEN width < 992 THEN 'Tablet' WHEN width < 1440 THEN 'Laptop' ELSE 'Desktop' END AS screen, COUNT(*) AS views, ROUND(100.0 * COUNT(*) / SUM(COUNT(*)) OVER (), 1) AS pct FROM events GROUP BY 1 ORDER BY 2 DESC, 1",
  "SELECT id, at, visitor, url, phrase FROM events WHERE url ILIKE '%abc%' ORDER BY at DESC, id DESC LIMIT 50",
  "SELECT (FLOOR(EXTRACT(EPOCH FROM at) / 900) * 900)::BIGINT AS time, COUNT(*) AS views, ROUND(AVG(m2), 2) AS avg_load, MAX(m2) AS max_load FROM events WHERE at BETWEEN '2025-07-15 00:00:00' AND '2025-07-15 23:59:59' GROUP BY 1 ORDER BY 1",
  "SELECT DATE_TRUNC('day', at) AS day, is_mobile, PERCENTILE_DISC(0.5) WITHIN GROUP (ORDER BY m3) AS p50, ROUND((PERCENTILE_CONT(0.95) WITHIN GROUP (ORDER BY m3))::NUMERIC, 2) AS p95 FROM events GROUP BY 1, 2 ORDER BY 1, 2",
  "SELECT SPLIT_PART(url, '/', 3) AS host, COUNT(*) AS views, SUM(m4) AS revenue FROM events GROUP BY 1 HAVING COUNT(*) > 500 ORDER BY revenue DESC, host LIMIT 25",
  'SELECT site, COUNT(*) AS visits, ROUND(100.0 * SUM(CASE WHEN n = 1 THEN 1 ELSE 0 END) / COUNT(*), 1) AS bounce_rate FROM (SELECT site, visitor, at::DATE, COUNT(*) AS n FROM events WHERE site IN (0, 1, 2, 3, 4) GROUP BY 1, 2, 3) v GROUP BY site ORDER BY site',
  'WITH d AS (SELECT at::DATE AS day, COUNT(*) AS views FROM events GROUP BY 1) SELECT day, views, views - LAG(views, 7) OVER (ORDER BY day) AS wow, ROUND(AVG(views) OVER (ORDER BY day ROWS 6 PRECEDING), 1) AS avg_7d FROM d ORDER BY day',
  "WITH f AS (SELECT visitor, DATE_TRUNC('week', MIN(at))::DATE AS cohort FROM events GROUP BY visitor) SELECT cohort, (e.at::DATE - cohort) / 7 AS week, COUNT(DISTINCT e.visitor) AS retained FROM events e JOIN f ON f.visitor = e.visitor GROUP BY 1, 2 ORDER BY 1, 2",
  "SELECT at::DATE AS day, COUNT(*) AS sessions FROM (SELECT at, LAG(at) OVER (PARTITION BY visitor ORDER BY at, id) AS prev FROM events WHERE site = 0) s WHERE prev IS NULL OR at - prev > INTERVAL '30 minutes' GROUP BY 1 ORDER BY 1",
  'SELECT site, region, views FROM (SELECT site, region, COUNT(*) AS views, ROW_NUMBER() OVER (PARTITION BY site ORDER BY COUNT(*) DESC, region) AS rn FROM events WHERE site < 20 GROUP BY site, region) r WHERE rn <= 3 ORDER BY site, rn',
  "SELECT h, COUNT(e.id) AS views, COALESCE(SUM(e.m5), 0) AS goals FROM GENERATE_SERIES(TIMESTAMP '2025-07-28', TIMESTAMP '2025-07-29 23:00', INTERVAL '1 hour') h LEFT JOIN events e ON DATE_TRUNC('hour', e.at) = h AND e.site = 7 GROUP BY h ORDER BY h",
];

const visit = `jsonb_build_object('_key', id::text, 'at', at, 'url', url, 'user', jsonb_build_object('id', visitor,
  'place', jsonb_build_object('region', 'r' || region)), 'timing', jsonb_build_object('load', m1, 'paint', m2),
  'tags', jsonb_build_array('t' || m3 % 20, 't' || m4 % 20))`;

/** What follows `FOR v IN visits` in AQL, and the same query over JSONB. */
const visitQueries = [
  [
    'COLLECT r = v.user.place.region AGGREGATE s = SUM(v.timing.load) RETURN [r, s]',
    "SELECT doc->'user'->'place'->>'region', sum((doc->'timing'->'load')::int) FROM visits GROUP BY 1 ORDER BY 1",
  ],
  [
    'FILTER v.timing.load > 2 * v.timing.paint COLLECT d = LEFT(v.at, 10) WITH COUNT INTO n RETURN [d, n]',
    "SELECT left(doc->>'at', 10), count(*) FROM visits WHERE (doc->'timing'->'load')::int > 2 * (doc->'timing'->'paint')::int GROUP BY 1 ORDER BY 1",
  ],
  [
    'COLLECT u = v.user.id WITH COUNT INTO n SORT n DESC, u LIMIT 10 RETURN [u, n]',
    "SELECT (doc->'user'->'id')::bigint, count(*) FROM visits GROUP BY 1 ORDER BY 2 DESC, 1 LIMIT 10",
  ],
  [
    'FOR t IN v.tags COLLECT tag = t WITH COUNT INTO n RETURN [tag, n]',
    "SELECT t, count(*) FROM visits, jsonb_array_elements_text(doc->'tags') t GROUP BY 1 ORDER BY 1",
  ],
  [
    'FILTER "t7" IN v.tags SORT v.at DESC LIMIT 10 RETURN [v.url]',
    "SELECT doc->>'url' FROM visits WHERE doc->'tags' ? 't7' ORDER BY doc->>'at' DESC LIMIT 10",
  ],
] as const;

/** Returns a function that updates another 100 rows with each call. */
function writer(rows: number, update: (ids: string[]) => Promise<unknown>): () => Promise<unknown> {
  let count = 0;
  return () => update(Array.from({ length: 100 }, () => String(1 + ((count++ * 7919) % rows))));
}

export const dashboards: Workload = {
  name: 'dashboards',
  title:
    'CPU time for analytic queries on a wide table and on nested documents, each after 100 updates',
  defaults: { rows: 300_000, rounds: 7 },
  async *run(context) {
    const { rows, rounds } = context;
    const file = join(context.folder, 'rows.txt');
    const postgres = await mustStartPostgres(context, analyticSettings);
    const themis = await startThemis(context);
    try {
      const create = `CREATE TABLE events (${columns.map(([column]) => column).join()})`;
      await psql(
        postgres.url,
        create,
        'SELECT setseed(0)',
        `INSERT INTO events SELECT ${columns.map(([, value]) => value).join()} FROM generate_series(1, ${rows}) i`,
        `CREATE TABLE visits AS SELECT id, ${visit} AS doc FROM events; CREATE INDEX ON visits (id)`,
        'VACUUM ANALYZE',
        `\\copy events TO ${file}`,
      );
      await psql(sqlUrlOf(themis), create, `\\copy events FROM ${file}`, 'ANALYZE');
      const overEvents = async (
        url: string,
        queries: string[],
        pid?: number,
      ): ReturnType<typeof sqlSide> => {
        const side = await sqlSide(url, queries, pid);
        return {
          ...side,
          write: writer(rows, (ids) =>
            side.client.query(`UPDATE events SET m1 = m1 + 1 WHERE id IN (${ids.join()})`),
          ),
        };
      };
      const peer = await overEvents(postgres.url, eventQueries);
      yield* compareQueries(
        [await overEvents(sqlUrlOf(themis), eventQueries, themis.pid), peer],
        rounds,
        ', SQL',
      );

      yield* compareQueries(
        [
          await overEvents(sqlUrlOf(themis), reportQueries, themis.pid),
          await overEvents(postgres.url, reportQueries),
        ],
        rounds,
        ', untuned',
      );

      const { client } = themis;
      await psql(postgres.url, `\\copy visits (doc) TO ${file}`);
      await client.createCollection({ name: 'visits' });
      await client.collection('visits').import(createReadStream(file));
      const inAql: Side = {
        pid: themis.pid,
        queries: visitQueries.map(
          ([rest]) =>
            async () =>
              JSON.stringify(await client.query(`FOR v IN visits ${rest}`).all()).replaceAll(
                '"',
                '',
              ),
        ),
        write: writer(rows, (keys) =>
          client
            .query('FOR k IN @keys UPDATE k WITH { timing: { load: 1 } } IN visits', { keys })
            .all(),
        ),
      };
      const inJsonb: Side = {
        pid: peer.pid,
        queries: visitQueries.map(
          ([, text]) =>
            async () =>
              JSON.stringify((await peer.client.query({ text, rowMode: 'array' })).rows).replaceAll(
                '"',
                '',
              ),
        ),
        write: writer(rows, (ids) =>
          peer.client.query(
            `UPDATE visits SET doc = jsonb_set(doc, '{timing,load}', '1') WHERE id IN (${ids.join()})`,
          ),
        ),
      };
      yield* compareQueries([inAql, inJsonb], rounds, ', AQL');
    } finally {
      await themis.stop();
      await postgres.stop();
    }
  },
};
