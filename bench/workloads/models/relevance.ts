import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Context, Result, Workload } from '../../harness/workload.ts';
import { startPostgres } from '../../peers/postgres.ts';
import { isInstalled, startLibrary } from '../../peers/library.ts';
import { startThemis } from '../../harness/themis.ts';

interface Corpus {
  readonly documents: readonly Record<'_key' | 'title' | 'text', string>[];
  readonly queries: readonly string[];
  /** For each query, the keys of the relevant documents. */
  readonly relevant: readonly ReadonlySet<string>[];
}

export const relevance: Workload = {
  name: 'relevance',
  title: 'the ranking of text searches on the Cranfield collection, beside tantivy and PostgreSQL',
  async *run(context) {
    const corpus = readCorpus(join(context.inputs, 'cranfield'));
    yield* measureThemis(corpus, context);
    yield* measureTantivy(corpus, join(context.folder, 'texts.jsonl'));
    yield* measurePostgres(corpus, join(context.folder, 'postgres'));
  },
};

function readCorpus(source: string): Corpus {
  if (!existsSync(source))
    throw new Error(`clone https://github.com/oussbenk/cranfield-trec-dataset into ${source}`);
  const read = (name: string): string => readFileSync(join(source, name), 'utf8');
  const elements = (xml: string, tag: string): string[] =>
    Array.from(xml.matchAll(new RegExp(`<${tag}>(.*?)</${tag}>`, 'gs')), (match) =>
      match[1]!.trim(),
    );

  const documents = elements(read('cran.all.1400.xml'), 'doc').map((xml) => ({
    _key: elements(xml, 'docno')[0]!,
    title: elements(xml, 'title')[0]!,
    text: elements(xml, 'text')[0]!,
  }));
  // Punctuation is removed, because it means something else in each query syntax.
  const queries = elements(read('cran.qry.xml'), 'title').map((text) =>
    text.match(/\w+/g)!.join(' '),
  );
  const relevant = queries.map(() => new Set<string>());
  for (const line of read('cranqrel.trec.txt').trim().split('\n')) {
    const [query, , key, grade] = line.trim().split(/\s+/);
    if (Number(grade) > 0) relevant[Number(query) - 1]!.add(key!);
  }
  return { documents, queries, relevant };
}

/** Returns the means of nDCG, precision and reciprocal rank over the top ten of all queries. */
async function measure(
  { queries, relevant }: Corpus,
  system: string,
  search: (words: string) => Promise<readonly string[]>,
): Promise<Result[]> {
  const gain = (hits: readonly boolean[]): number =>
    hits.reduce((sum, isHit, i) => sum + Number(isHit) / Math.log2(i + 2), 0);
  let [ndcg, precision, reciprocal] = [0, 0, 0];
  for (const [i, words] of queries.entries()) {
    const hits = (await search(words)).map((key) => relevant[i]!.has(key));
    ndcg += gain(hits) / gain(new Array<boolean>(Math.min(10, relevant[i]!.size)).fill(true));
    precision += hits.filter(Boolean).length / 10;
    reciprocal += hits.includes(true) ? 1 / (hits.indexOf(true) + 1) : 0;
  }
  const sums = { 'nDCG@10': ndcg, 'P@10': precision, 'MRR@10': reciprocal };
  return Object.entries(sums).map(([what, sum]) => ({
    system,
    what,
    value: sum / queries.length,
    unit: 'score',
  }));
}

async function* measureThemis(corpus: Corpus, context: Context): AsyncIterable<Result> {
  const { documents } = corpus;
  const themis = await startThemis(context);
  try {
    const papers = await themis.client.createCollection({ name: 'papers' });
    await papers.createIndex({ type: 'text', fields: ['title', 'text'] });
    await themis.client.query('FOR d IN @documents INSERT d INTO papers', { documents }).all();
    for (const fields of [['text'], ['title', 'text']]) {
      yield* await measure(corpus, `ThemisDB, ${fields.join(' and ')}`, async (query) => {
        const hits = await themis.client.search({ query, fields, match: 'any', highlight: false });
        return hits.map(({ entity }) => entity['_key'] as string);
      });
    }
  } finally {
    await themis.stop();
  }
}

async function* measureTantivy(corpus: Corpus, path: string): AsyncIterable<Result> {
  const { documents } = corpus;
  writeFileSync(path, documents.map(({ _key, text }) => JSON.stringify({ _key, text })).join('\n'));
  if (!isInstalled('tantivy'))
    return console.error('  tantivy is not installed: measured without it.');
  const tantivy = startLibrary('tantivy', path);
  const search = async (words: string): Promise<string[]> =>
    (await tantivy.query('OR', [words])).map(String);
  yield* await measure(corpus, 'tantivy', search).finally(() => void tantivy.stop());
}

async function* measurePostgres(corpus: Corpus, folder: string): AsyncIterable<Result> {
  const { documents } = corpus;
  const postgres = await startPostgres(folder);
  if (postgres === undefined) return;
  try {
    await postgres.pool.query(
      `CREATE TABLE papers AS SELECT d->>'_key' AS key, to_tsvector('english', d->>'text') AS words FROM json_array_elements($1) d`,
      [JSON.stringify(documents)],
    );
    for (const normalization of [0, 1]) {
      yield* await measure(corpus, `PostgreSQL, ts_rank(…, ${normalization})`, async (words) => {
        const { rows } = await postgres.pool.query<{ key: string }>(
          `SELECT key FROM papers, to_tsquery('english', $1) q WHERE words @@ q ORDER BY ts_rank(words, q, $2::int) DESC, key LIMIT 10`,
          [words.replaceAll(' ', ' | '), normalization],
        );
        return rows.map(({ key }) => key);
      });
    }
  } finally {
    await postgres.stop();
  }
}
