import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { searches, synsets } from '../../harness/definitions.ts';
import type { Workload } from '../../harness/workload.ts';
import type { System } from '../../peers/library.ts';
import {
  compare,
  compareVariants,
  comparison,
  copy,
  drawn,
  executionsMax,
  loadCosts,
  tenantPolicy,
  variantOf,
  writeCsv,
  type Case,
} from './comparison.ts';

const matches = "FROM entries, websearch_to_tsquery('english', $1) q WHERE words @@ q";
const ranked = `SELECT ts_rank(words, q) ${matches} ORDER BY 1 DESC LIMIT 10`;
const anyWord = (sql: string): string => sql.replace('$1', "replace($1, ' ', ' or ')");

export const textSearch: Workload = comparison(
  {
    name: 'text-search',
    title: 'searches in the definitions of WordNet, beside tantivy and PostgreSQL',
  },
  async function* (context, systems) {
    const all = synsets().slice(0, context.rows);
    const rows = all.map(({ topic, word, definition }, id) => [
      id,
      id % 4,
      topic,
      word,
      definition,
    ]);
    const setup = [
      'CREATE EXTENSION pg_trgm',
      `CREATE TABLE entries (id int PRIMARY KEY, tenant int, topic int, title text, body text,
        words tsvector GENERATED ALWAYS AS (to_tsvector('english', body)) STORED)`,
      copy('entries', writeCsv(context, 'entries', rows)),
      'CREATE INDEX ON entries USING gin (words)',
      'CREATE INDEX ON entries USING gin (title gin_trgm_ops)',
      tenantPolicy('entries'),
    ];
    const own = await systems.themis(setup);

    const texts = all.map(({ definition }) => definition);
    const path = join(context.folder, 'entries.jsonl');
    writeFileSync(
      path,
      texts.map((text, id) => JSON.stringify({ _key: String(id), text })).join('\n'),
    );
    const several = searches(texts, executionsMax).map((words) => [words]);
    const frequent = frequentWords(texts);
    const common = drawn((prng) => [prng.pick(frequent)]);
    const pairs = texts.flatMap((text) => text.match(/\b[a-z]{5,} [a-z]{5,}\b/) ?? []);

    // tantivy counts stop words in the length of a text, and breaks ties differently.
    const best = { runs: several, agreementMin: 0.6 };
    const sql = `SELECT id ${matches} ORDER BY bm25(words, q) DESC LIMIT 10`;
    yield* compare(context, own, () => systems.library('tantivy', path), [
      { ...best, what: 'ten best, all words', sql, peerQuery: 'AND' },
      { ...best, what: 'ten best, any word', sql: anyWord(sql), peerQuery: 'OR' },
    ]);

    const count = `SELECT count(*) ${matches}`;
    // PostgreSQL has no BM25, so it ranks other rows first.
    const byRank = { peerQuery: sql.replace('bm25', 'ts_rank'), runs: several, agreementMin: 0.2 };
    const postgres = await systems.postgres('PostgreSQL', setup);
    yield* loadCosts('COPY of a text', '\\copy', rows.length, [own, postgres]);
    yield* loadCosts('its index', 'CREATE INDEX', rows.length, [own, postgres]);
    const allWords: Case = { ...byRank, what: 'BM25, all words', sql };
    const severalWords: Case = { what: 'several words by ts_rank', sql: ranked, runs: several };
    const main: Case[] = [
      allWords,
      {
        ...byRank,
        what: 'BM25, any word',
        sql: anyWord(sql),
        peerQuery: anyWord(byRank.peerQuery),
      },
      severalWords,
      { what: 'ten best by ts_rank', sql: ranked, runs: common },
      {
        what: 'ten newest',
        sql: `SELECT id, body ${matches} ORDER BY id DESC LIMIT 10`,
        runs: common,
      },
    ];
    yield* compare(context, own, () => postgres, [
      ...main,
      {
        what: 'with headlines',
        sql: `SELECT id, ts_headline('english', body, q) ${matches} ORDER BY ts_rank(words, q) DESC, id LIMIT 10`,
        runs: common,
      },
      {
        what: 'ten best, and the total',
        sql: `SELECT id, body, count(*) OVER () ${matches} ORDER BY ts_rank(words, q) DESC, id LIMIT 10`,
        runs: common,
      },
      { what: 'facets', sql: `SELECT topic, count(*) ${matches} GROUP BY 1`, runs: common },
      {
        what: 'negation',
        sql: count,
        runs: drawn((prng) => [`${prng.pick(frequent)} -${prng.pick(frequent)}`]),
      },
      {
        what: 'phrase',
        sql: count,
        runs: drawn((prng) => [`"${prng.pick(pairs)}"`]),
      },
      { what: 'words or title', sql: `${count} OR title ILIKE '%' || $1 || '%'`, runs: common },
      {
        ...severalWords,
        what: 'several words, with a filter',
        sql: ranked.replace('ORDER', 'AND topic < 10 ORDER'),
      },
      { ...severalWords, what: 'several words, as an ORM sends them', isUnprepared: true },
    ]);
    const throughClient: System = {
      ...own,
      query: async (text, params = []) =>
        (await own.node.client.sql(text, [...params])).rows.map((row) => Object.values(row)),
    };
    yield* compare(context, throughClient, () => postgres, [
      { ...severalWords, what: 'several words, through db.sql over HTTP', isUnprepared: true },
    ]);

    // Under a policy, PostgreSQL cannot use the index, because @@ is not leakproof.
    const startSharded = (): Promise<System> => systems.themis(setup, 4);
    yield* compareVariants(context, { own, peer: postgres, startSharded }, main);

    await own.query('RESET ROLE');
    const write = `UPDATE entries SET body = body || ' ' WHERE id = $1::int * 7919 % ${rows.length}`;
    yield* compare(context, own, () => postgres, [
      { ...variantOf(allWords, 'beside a writer'), write },
    ]);
  },
);

/** The words of at least five letters that occur in 300 to 3,000 of 118,000 texts, or in that share of them. */
function frequentWords(texts: readonly string[]): string[] {
  const counts = new Map<string, number>();
  for (const text of texts)
    for (const word of new Set(text.match(/\b[a-z]{5,}\b/g)))
      counts.set(word, (counts.get(word) ?? 0) + 1);
  return [...counts]
    .filter(([, count]) => count >= texts.length / 400 && count <= texts.length / 40)
    .map(([word]) => word);
}
