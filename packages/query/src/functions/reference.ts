import { analyses } from '../plan/graph/analyses.ts';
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
    'See [searching texts](aql.md#searching-texts). `d` is the variable of the `FOR`.\n',
    searchLines.join('\n'),
    '',
    '## In SORT … DESC LIMIT\n',
    'See [several rankings in one](aql.md#several-rankings-in-one).\n',
    fusionLine,
    '',
    '## In AGGREGATE and WINDOW\n',
    aggregates.join('\n'),
    '',
  ].join('\n');
}

/** The planner replaces these: a plain function cannot read from the store. */
const lookUps = [
  line('DOCUMENT(id) → object', 'The document with an _id or URN, or null; an array for an array.'),
  line('DOCUMENT(collection, key) → object', 'The same by _key.'),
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
    'How well an attribute fits some words: their BM25, 0 where they do not match. Needs no SEARCH. Options: match ("all" or "any" of the words), analyzer.',
  ),
  line(
    'OFFSET_INFO(d, attributes) → array',
    'Where its SEARCH has found something: the name of each text, and the start and length of its hits in bytes.',
  ),
  line('BM25(d, k?, b?) → number', 'How well a document fits its SEARCH; higher is better.'),
  line('TFIDF(d, normalize?) → number', 'The same by TF-IDF.'),
  line(
    'ANALYZER(condition, analyzer) → bool',
    'Which analyzer the words in a condition are compared with.',
  ),
  line('BOOST(condition, factor) → bool', 'How much a condition counts for the score.'),
  line(
    'EXISTS(d.name, type?) → bool',
    'Whether a document has an attribute, of type "null", "bool", "numeric" or "string".',
  ),
];

const fusionLine = line(
  'FUSE(ranking, more*, {method: "rrf", k: 60, weights, depth}?) → number',
  'One ranking out of several: FULLTEXT(), nearness of vectors, distances, attributes. The method is "rrf" (by ranks) or "weighted" (by values scaled to 0…1).',
);

function line(signature: string, summary: string): string {
  return `- \`${signature}\`: ${summary.replaceAll('*', '\\*').replaceAll('_', '\\_')}`;
}
