// Compares the full-text ranking quality with that of tantivy and PostgreSQL, on the Cranfield collection:
//   node bench/dist/ranking.js FOLDER
// FOLDER is a clone of https://github.com/oussbenk/cranfield-trec-dataset.
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { startPostgres } from './postgres.ts';
import { startTantivy } from './tantivy.ts';
import { startThemis } from './themis.ts';

const [, , source] = process.argv;
if (source === undefined) throw new Error('usage: node bench/dist/ranking.js FOLDER');
const read = (name: string): string => readFileSync(join(source, name), 'utf8');
const elements = (xml: string, tag: string): string[] =>
  Array.from(xml.matchAll(new RegExp(`<${tag}>(.*?)</${tag}>`, 'gs')), (match) => match[1]!.trim());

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

/** Prints the means of nDCG, precision and reciprocal rank over the top ten of all queries. */
async function measure(
  name: string,
  search: (words: string) => Promise<readonly string[]>,
): Promise<void> {
  const gain = (hits: readonly boolean[]): number =>
    hits.reduce((sum, isHit, i) => sum + Number(isHit) / Math.log2(i + 2), 0);
  let [ndcg, precision, reciprocal] = [0, 0, 0];
  for (const [i, words] of queries.entries()) {
    const hits = (await search(words)).map((key) => relevant[i]!.has(key));
    ndcg += gain(hits) / gain(new Array<boolean>(Math.min(10, relevant[i]!.size)).fill(true));
    precision += hits.filter(Boolean).length / 10;
    reciprocal += hits.includes(true) ? 1 / (hits.indexOf(true) + 1) : 0;
  }
  const means = [ndcg, precision, reciprocal].map((sum) => (sum / queries.length).toFixed(3));
  console.log(`| ${name} | ${means.join(' | ')} |`);
}

async function measureThemis(folder: string): Promise<void> {
  const themis = await startThemis(folder);
  try {
    const papers = await themis.client.createCollection({ name: 'papers' });
    await papers.createIndex({ type: 'text', fields: ['title', 'text'] });
    await themis.client.query('FOR d IN @documents INSERT d INTO papers', { documents }).all();
    for (const fields of [['text'], ['title', 'text']]) {
      await measure(`ThemisDB, ${fields.join(' and ')}`, async (query) => {
        const hits = await themis.client.search({ query, fields, match: 'any', highlight: false });
        return hits.map(({ entity }) => entity['_key'] as string);
      });
    }
  } finally {
    await themis.stop();
  }
}

async function measureTantivy(path: string): Promise<void> {
  writeFileSync(path, documents.map(({ _key, text }) => JSON.stringify({ _key, text })).join('\n'));
  const tantivy = await startTantivy(path);
  if (tantivy === undefined) return;
  await measure('tantivy, text', (words) => tantivy.search(words)).finally(() => tantivy.stop());
}

async function measurePostgres(folder: string): Promise<void> {
  const postgres = await startPostgres(folder);
  if (postgres === undefined) return;
  try {
    await postgres.pool.query(
      `CREATE TABLE papers AS SELECT d->>'_key' AS key, to_tsvector('english', d->>'text') AS words FROM json_array_elements($1) d`,
      [JSON.stringify(documents)],
    );
    for (const normalization of [0, 1]) {
      await measure(
        `PostgreSQL ${postgres.version}, text, ts_rank(…, ${normalization})`,
        async (words) => {
          const { rows } = await postgres.pool.query<{ key: string }>(
            `SELECT key FROM papers, to_tsquery('english', $1) q WHERE words @@ q ORDER BY ts_rank(words, q, $2::int) DESC, key LIMIT 10`,
            [words.replaceAll(' ', ' | '), normalization],
          );
          return rows.map(({ key }) => key);
        },
      );
    }
  } finally {
    await postgres.stop();
  }
}

const folder = mkdtempSync(join(tmpdir(), 'themis-ranking-'));
try {
  console.log('| System | nDCG@10 | P@10 | MRR@10 |\n|---|---|---|---|');
  await measureThemis(join(folder, 'themis'));
  await measureTantivy(join(folder, 'texts.jsonl'));
  await measurePostgres(join(folder, 'postgres'));
} finally {
  rmSync(folder, { recursive: true, force: true });
}
