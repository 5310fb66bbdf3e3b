import { analyses } from './graph-analyses.ts';
import { aggregateTable } from './aggregates.ts';
import { functionFamilies, functionTable } from './table.ts';

/** The page docs/reference/functions.md, as Markdown. */
export function functionReference(): string {
  const families = [...functionFamilies].map(
    ([family, functions]) =>
      `## ${family}\n\n${functions.map((entry) => line(entry.signature, entry.summary)).join('\n')}\n`,
  );
  const aggregates = [...aggregateTable.values()].map((entry) => line(entry.name, entry.summary));
  return [
    '# AQL functions\n',
    `This version has ${String(functionTable.size)} functions, which behave as in ArangoDB 3.12 unless noted.`,
    'Arguments marked `?` are optional, `*` stands for any number of them. Arguments of the wrong type',
    'raise a warning and give null.\n',
    ...families,
    '## Collections and their documents\n',
    lookUps.join('\n'),
    '',
    '## After FOR … IN\n',
    'Algorithms over a whole [named graph](http.md#post-graphs), one row for each vertex.\n',
    analysisLines.join('\n'),
    '',
    '## With FOR … IN collection SEARCH\n',
    'See [full-text search](aql.md#full-text-search). `d` is the variable of the `FOR`.\n',
    searchLines.join('\n'),
    '',
    '## In SORT … DESC LIMIT\n',
    'See [hybrid search](aql.md#hybrid-search).\n',
    fusionLine,
    '',
    '## In AGGREGATE and WINDOW\n',
    aggregates.join('\n'),
    '',
  ].join('\n');
}

/** The binder rewrites these calls, because a plain function cannot read from the store. */
const lookUps = [
  line(
    'DOCUMENT(id) → object',
    'The document with the given _id or URN, or null. An array of ids returns an array of documents.',
  ),
  line(
    'DOCUMENT(collection, key) → object',
    'The document with the given _key in a collection, or null.',
  ),
  line('COLLECTION_COUNT(collection) → number', 'The number of documents, as LENGTH(collection).'),
  line('COLLECTIONS() → array', 'The collections of the namespace, with _id and name.'),
  line('SCHEMA_GET(collection) → object', 'The JSON Schema of a collection, or null.'),
];

const analysisLines = Object.values(analyses).map(({ signature, rows }) =>
  line(signature, `${rows}.`),
);

const searchLines = [
  line(
    'FULLTEXT(d.text, words, options?) → number',
    'The BM25 score of an attribute, or of several together as in [d.title, d.text], for the given words, or 0 if they do not match. Does not need SEARCH. Options: match ("all" or "any" of the words), fuzzy (true, or the number of typing errors per word), boosts (a factor per attribute), analyzer.',
  ),
  line(
    'OFFSET_INFO(d, attributes) → array',
    'The positions of the SEARCH matches: the name of each attribute, and the start and length of its matches in bytes.',
  ),
  line(
    'BM25(d, k?, b?) → number',
    'The BM25 relevance score of a document for its SEARCH. Higher is better.',
  ),
  line('TFIDF(d, normalize?) → number', 'The TF-IDF relevance score of a document for its SEARCH.'),
  line('ANALYZER(condition, analyzer) → bool', 'Sets the analyzer for a search condition.'),
  line(
    'BOOST(condition, factor) → bool',
    'Multiplies the contribution of a condition to the score.',
  ),
  line(
    'EXISTS(d.name, type?) → bool',
    'Whether a document has an attribute, of type "null", "bool", "numeric" or "string".',
  ),
];

const fusionLine = line(
  'FUSE(ranking, more*, {method: "rrf", k: 60, weights, depth}?) → number',
  'Hybrid search: combines several rankings, such as FULLTEXT(), vector similarity, distances or attributes. The method is "rrf" (reciprocal rank fusion) or "weighted" (values scaled to 0…1).',
);

function line(signature: string, summary: string): string {
  return `- \`${signature}\`: ${summary.replaceAll('*', '\\*').replaceAll('_', '\\_')}`;
}
