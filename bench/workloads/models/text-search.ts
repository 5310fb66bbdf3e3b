import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { searches, synsets } from '../../harness/definitions.ts';
import type { Workload } from '../../harness/workload.ts';
import { compare, comparison, copy, writeCsv } from './comparison.ts';

const matches = "FROM entries, websearch_to_tsquery('english', $1) q WHERE words @@ q";
const runsOf = (list: string): string[][] => list.split(',').map((each) => [each]);
/** Each occurs in one to three thousand definitions. */
const common = runsOf('small,person,plant,water,large,flower,form,make,body,family');

export const textSearch: Workload = comparison(
  {
    name: 'text-search',
    title: 'searches in the definitions of WordNet, beside tantivy and PostgreSQL',
  },
  async function* (context, systems) {
    const all = synsets().slice(0, context.rows);
    const rows = all.map(({ topic, word, definition }, id) => [id, topic, word, definition]);
    const setup = [
      'CREATE EXTENSION pg_trgm',
      `CREATE TABLE entries (id int PRIMARY KEY, topic int, title text, body text,
        words tsvector GENERATED ALWAYS AS (to_tsvector('english', body)) STORED)`,
      copy('entries', writeCsv(context, 'entries', rows)),
      'CREATE INDEX ON entries USING gin (words)',
      'CREATE INDEX ON entries USING gin (title gin_trgm_ops)',
    ];
    const own = await systems.themis(setup);

    const texts = all.map(({ definition }) => definition);
    const path = join(context.folder, 'entries.jsonl');
    writeFileSync(
      path,
      texts.map((text, id) => JSON.stringify({ _key: String(id), text })).join('\n'),
    );
    // tantivy counts stop words in the length of a text, and breaks ties differently.
    const best = { runs: searches(texts, 200).map((words) => [words]), agreementMin: 0.6 };
    const sql = `SELECT id ${matches} ORDER BY bm25(words, q) DESC LIMIT 10`;
    yield* compare(context, own, systems.library('tantivy', path), [
      { ...best, what: 'ten best, all words', sql, peerQuery: 'AND' },
      {
        ...best,
        what: 'ten best, any word',
        sql: sql.replace('$1', "replace($1, ' ', ' or ')"),
        peerQuery: 'OR',
      },
    ]);

    const count = `SELECT count(*) ${matches}`;
    yield* compare(context, own, await systems.postgres('PostgreSQL', setup), [
      {
        what: 'ten best by ts_rank',
        sql: `SELECT ts_rank(words, q) ${matches} ORDER BY 1 DESC LIMIT 10`,
        runs: common,
      },
      {
        what: 'with headlines',
        sql: `SELECT id, ts_headline('english', body, q) ${matches} ORDER BY ts_rank(words, q) DESC, id LIMIT 10`,
        runs: common,
      },
      {
        what: 'ten newest',
        sql: `SELECT id, body ${matches} ORDER BY id DESC LIMIT 10`,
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
        runs: runsOf('small -tree,person -work,plant -flower,water -body'),
      },
      {
        what: 'phrase',
        sql: count,
        runs: runsOf('"north america","small tree","white flowers","body of water"'),
      },
      { what: 'words or title', sql: `${count} OR title ILIKE '%' || $1 || '%'`, runs: common },
    ]);
  },
);
