import { join } from 'node:path';
import { definitions, searches, writeTexts } from '../../harness/definitions.ts';
import { startTantivy, type Tantivy } from '../../peers/tantivy.ts';
import type { SharedContext, Result, SharedWorkload } from '../../harness/workload.ts';
import { measure, runPair } from '../../harness/queries.ts';
import { readFile, untilIndexLoaded } from '../../harness/prepare.ts';

export const textSearch: SharedWorkload = {
  name: 'text-search',
  title: 'searches for two or three words in definitions of WordNet, one at a time, client time',
  async *runShared(context) {
    const all = definitions();
    const words = searches(all, 5_000);
    const wordsOf = (n: number): { words: string } => ({ words: words[n % words.length]! });
    const built = await prepare(context, all);
    const counted = await runPair(context, {
      what: 'count the matches',
      aql: counting.aql,
      sql: counting.sql,
      values: wordsOf,
    });
    const note = await compared(context, wordsOf);
    yield* [...built, { ...counted[0]!, note }, ...counted.slice(1)];
    const tantivy = await startTantivy(join(context.folder, 'texts.jsonl'));
    try {
      for (const match of ['all', 'any'] as const)
        yield* await best(context, wordsOf, match, tantivy);
    } finally {
      tantivy?.stop();
    }
  },
};

const counting = {
  aql: 'FOR t IN texts FILTER FULLTEXT(t.text, @words) COLLECT WITH COUNT INTO n RETURN n',
  sql: `SELECT count(*)::int AS n FROM texts WHERE words @@ plainto_tsquery('english', $1)`,
};

const comparedSearches = 200;

/**
 * Compares match counts. Both use the same stems, but PostgreSQL tokenizes a few words differently, such
 * as "couldn't".
 */
async function compared(
  { themis, postgres }: SharedContext,
  wordsOf: (n: number) => { words: string },
): Promise<string> {
  if (postgres === undefined) return '';
  let same = 0;
  for (let n = 0; n < comparedSearches; n++) {
    const [ours] = await themis.client.query(counting.aql, wordsOf(n)).all();
    const { rows } = await postgres.pool.query<{ n: number }>(counting.sql, [wordsOf(n).words]);
    if (ours === rows[0]!.n) same++;
  }
  if (same < comparedSearches * 0.9) throw new Error(`only ${same} searches give the same number`);
  return `${same} of ${comparedSearches} numbers are the same`;
}

async function prepare(context: SharedContext, all: readonly string[]): Promise<Result[]> {
  const { themis, postgres, folder, rows } = context;
  const path = join(folder, 'texts.jsonl');
  await writeTexts(path, rows, all);
  const texts = await themis.client.createCollection({ name: 'texts' });
  await texts.import(readFile(path));
  const result = (system: string, begin: number, what: string): Result => {
    const perSecond = rows / ((performance.now() - begin) / 1000);
    return { system, what, value: perSecond, unit: 'rows/s' };
  };
  let begin = performance.now();
  await texts.createIndex({ type: 'text', fields: ['text'] });
  await untilIndexLoaded(context, 'texts');
  const results = [result('ThemisDB', begin, 'build the index')];
  if (postgres === undefined) return results;
  const { pool } = postgres;
  await pool.query('CREATE TABLE loaded (doc jsonb)');
  postgres.copyFile('loaded', path);
  await pool.query(
    `CREATE TABLE texts AS SELECT doc->>'_key' AS id, doc->>'text' AS text FROM loaded`,
  );
  begin = performance.now();
  await pool.query(
    `ALTER TABLE texts ADD words tsvector GENERATED ALWAYS AS (to_tsvector('english', text)) STORED`,
  );
  await pool.query('CREATE INDEX ON texts USING gin (words)');
  results.push({ ...result('PostgreSQL', begin, 'build the index'), note: 'tsvector and GIN' });
  await pool.query('VACUUM ANALYZE texts');
  return results;
}

/**
 * Compares the top ten by BM25. tantivy rounds text lengths and breaks ties differently, so a few hits
 * differ.
 */
async function best(
  context: SharedContext,
  wordsOf: (n: number) => { words: string },
  match: 'all' | 'any',
  tantivy: Tantivy | undefined,
): Promise<Result[]> {
  const warmUp = 1000;
  const what = { what: `ten best, ${match} words`, warmUp };
  const aql = `FOR t IN texts LET score = FULLTEXT(t.text, @words, { match: "${match}" }) FILTER score > 0 SORT score DESC LIMIT 10 RETURN t._key`;
  const responses: (readonly string[])[] = [];
  const ours = await measure(context, what, 'ThemisDB', async (n) => {
    const keys = await context.themis.client.query<string>(aql, wordsOf(n)).all();
    if (n < warmUp) responses.push(keys);
  });
  if (tantivy === undefined) return [ours];
  let [same, all] = [0, 0];
  const peer = await measure(context, { ...what, pid: tantivy.pid }, 'tantivy', async (n) => {
    const keys = await tantivy.search(
      wordsOf(n).words.replaceAll(' ', match === 'all' ? ' AND ' : ' OR '),
    );
    if (n >= warmUp) return;
    same += keys.filter((key) => responses[n]!.includes(key)).length;
    all += Math.max(keys.length, responses[n]!.length);
  });
  const note = `${same} of ${all} hits are the same`;
  if (same < all * 0.85) throw new Error(`only ${note}`);
  return [{ ...ours, note }, peer];
}
