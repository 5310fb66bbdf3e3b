// Statements that visit some hundred or thousand rows, so that the work for each row decides their cost.
import { cpuMs } from '../../harness/cpu-time.ts';
import { inTurn } from '../../harness/percentiles.ts';
import { psql, sqlUrlOf } from '../../harness/programs.ts';
import { startThemis } from '../../harness/themis.ts';
import { ours, type Workload } from '../../harness/workload.ts';
import { mustStartPostgres } from '../../peers/postgres.ts';
import { sqlSide } from './compare-queries.ts';

const dimensions = 384;

const schema = [
  'CREATE EXTENSION IF NOT EXISTS vector',
  'CREATE TABLE notes (id int PRIMARY KEY, author int, body text, created int)',
  `INSERT INTO notes SELECT i, i % 2000, concat_ws(' ', 'a' || i % 11, 'b' || i % 13, md5(i::text)), i
    FROM generate_series(1, 20000) i`,
  'CREATE INDEX ON notes (created)',
  "CREATE INDEX ON notes USING gin (to_tsvector('simple', body))",
  'CREATE TABLE replies (id int PRIMARY KEY, note int, author int)',
  'INSERT INTO replies SELECT i, i, i * 7 % 2000 FROM generate_series(1, 20000) i',
  'CREATE INDEX ON replies (note)',
  `CREATE TABLE chunks (id int PRIMARY KEY, owner int, embedding vector(${dimensions}))`,
  `INSERT INTO chunks SELECT i, i % 20,
    (SELECT array_agg(sin(i * j)::real ORDER BY j) FROM generate_series(1, ${dimensions}) j)::vector
    FROM generate_series(1, 2000) i`,
  'CREATE INDEX ON chunks (owner)',
  'CREATE TABLE readings (device int, at timestamptz, value int, PRIMARY KEY (device, at))',
  `INSERT INTO readings SELECT d, timestamptz '2026-01-01Z' + m * interval '1 minute', m % 97
    FROM generate_series(1, 5) d, generate_series(0, 4319) m`,
  'VACUUM ANALYZE',
];

const target = Array.from({ length: dimensions }, (_, i) => Math.cos(i * i).toFixed(6));
const words = "to_tsvector('simple', body)";
const loop = (change: string): string =>
  `DO $$ DECLARE a text[] := '{}'; BEGIN FOR i IN 1..20000 LOOP ${change}; END LOOP; END $$`;

/** Each with the number of its executions in a round. */
const statements: Readonly<Record<string, readonly [count: number, text: string]>> = {
  'EXISTS under a limit': [
    20,
    `SELECT id FROM notes n WHERE author = 7 OR EXISTS (SELECT FROM replies WHERE note = n.id AND author = 7)
      ORDER BY id LIMIT 20`,
  ],
  'two words and a comparison, by rank': [
    100,
    `SELECT id FROM notes WHERE ${words} @@ to_tsquery('simple', 'a3 & b5') AND created > 5000
      ORDER BY ts_rank(${words}, to_tsquery('simple', 'a3 & b5')) DESC, id LIMIT 10`,
  ],
  'nearest of 100 vectors': [
    200,
    `SELECT id FROM chunks WHERE owner = 7 ORDER BY embedding <=> '[${target.join()}]' LIMIT 10`,
  ],
  'a day of readings, by hour': [
    60,
    `SELECT extract(epoch FROM date_trunc('hour', at)), sum(value), max(value) FROM readings
      WHERE device = 3 AND at >= '2026-01-02Z' AND at < '2026-01-03Z' GROUP BY date_trunc('hour', at) ORDER BY 1`,
  ],
  'offset of 5,000': [100, 'SELECT * FROM notes ORDER BY created LIMIT 20 OFFSET 5000'],
  '2,000 rows by their key': [40, 'SELECT * FROM notes WHERE id BETWEEN 1001 AND 3000 ORDER BY id'],
  '20,000 assignments to elements': [1, loop('a[i] := i')],
  '20,000 prepended elements': [1, loop('a := ARRAY[i::text] || a')],
};

export const selections: Workload = {
  name: 'selections',
  title: 'CPU time of statements that visit hundreds or thousands of rows (needs pgvector)',
  defaults: { rounds: 3 },
  async *run(context) {
    const postgres = await mustStartPostgres(context, ['jit=off', 'timezone=UTC']);
    const themis = await startThemis(context);
    try {
      const texts = Object.values(statements).map(([, text]) => text);
      for (const url of [sqlUrlOf(themis), postgres.url]) await psql(url, ...schema);
      const sides = [
        await sqlSide(sqlUrlOf(themis), texts, themis.pid),
        await sqlSide(postgres.url, texts),
      ];
      for (const [n, [what, [full]]] of Object.entries(statements).entries()) {
        const count = Math.ceil(full * context.scale);
        const responses = new Set<string>();
        const [own, peer] = await inTurn(sides, context.rounds, async ({ pid, queries }) => {
          const before = cpuMs(pid);
          for (let i = 1; i < count; i++) await queries[n]!();
          responses.add(JSON.stringify(await queries[n]!()));
          return (cpuMs(pid) - before) / count;
        });
        if (responses.size > 1) throw new Error(`${what}: the results differ`);
        yield ours(what, own!, 'ms');
        yield { system: 'PostgreSQL', what, value: peer!, unit: 'ms' };
      }
    } finally {
      await themis.stop();
      await postgres.stop();
    }
  },
};
