import { expect } from 'vitest';
import { withCountingSql, withLiterals, withParameters, type CountingSql } from './rows-read.ts';

/** A value in «quotes» is sent once as a literal, and once as a parameter. */
type Search = (query: string) => Promise<Counted>;
type Counted = Awaited<ReturnType<CountingSql['measure']>>;

export interface SearchedTable extends CountingSql {
  /**
   * Expects a query to return the same rows as it does without indexes. Returns the counts of its worst form.
   */
  readonly search: Search;
  /** Like `search`, for the second run of the query. */
  readonly searchAgain: Search;
  /** Continues as a role to which a policy shows four of every seven rows. */
  readonly underPolicy: () => Promise<void>;
}

const postCount = 400;
/** Even on four shards, most rows are in segments on disk. */
const segmentLimits = { memoryEntities: 64 };

const columns = `id int PRIMARY KEY, tag int, title text, body text, meta jsonb, embedding vector(2), location geography,
  words tsvector GENERATED ALWAYS AS (setweight(to_tsvector('english', title), 'A') || to_tsvector('english', body)) STORED`;

const indexes = [
  'gin (words)',
  "gin (to_tsvector('english', title || ' ' || body))",
  'gin (title gin_trgm_ops)',
  'gin (meta)',
  'hnsw (embedding vector_cosine_ops)',
  'gist (location)',
];

/** Creates the table `posts` with an index of each kind, and its copy `plain` without any. */
export function withSearchedTable(
  shards: number,
  body: (test: SearchedTable) => Promise<void>,
): Promise<void> {
  return withCountingSql(
    shards,
    async (test) => {
      const { sql, measure } = test;
      const tables = ['posts', 'plain'];
      await sql.rows(
        ...tables.flatMap((table) => [
          `CREATE TABLE ${table} (${columns})`,
          `INSERT INTO ${table} SELECT g, g % 7, 't' || left(md5(g::text), 6), 'w' || g % 50 || ' x' || g % 3 || repeat(' x0', g % 5) || ' z',
          jsonb_build_object('a', g % 100), ARRAY[g, 200]::vector, ST_MakePoint(g / 100.0, 0) FROM generate_series(1, ${postCount}) g`,
          `CREATE VIEW ${table}_view AS SELECT id, words, embedding FROM ${table}`,
        ]),
        ...indexes.map((index) => `CREATE INDEX ON posts USING ${index}`),
      );
      const search: Search = async (query) => {
        const expected = await measure(withLiterals(query).replaceAll('posts', 'plain'));
        expect.soft(expected.result, query).not.toMatch(/^ERROR/);
        const runs: Counted[] = [];
        for (const [text, params] of [[withLiterals(query), []] as const, withParameters(query)]) {
          const run = await measure(text, params);
          expect.soft(run.result, text).toBe(expected.result);
          runs.push(run);
        }
        const worstOf = (count: 'rowsRead' | 'rowsScanned' | 'recordsFetched'): number =>
          Math.max(...runs.map((run) => run[count]));
        return {
          ...expected,
          rowsRead: worstOf('rowsRead'),
          rowsScanned: worstOf('rowsScanned'),
          recordsFetched: worstOf('recordsFetched'),
        };
      };
      const searchAgain: Search = async (query) => {
        await search(query);
        return await search(query);
      };
      const underPolicy = async (): Promise<void> => {
        await sql.rows(
          'CREATE ROLE reader',
          ...tables.flatMap((table) => [
            `GRANT SELECT ON ${table}, ${table}_view TO reader`,
            `ALTER TABLE ${table} ENABLE ROW LEVEL SECURITY`,
            `CREATE POLICY some_tags ON ${table} USING (tag % 2 = 0)`,
          ]),
          'SET ROLE reader',
        );
      };
      await body({ ...test, search, searchAgain, underPolicy });
    },
    { segmentLimits },
  );
}
