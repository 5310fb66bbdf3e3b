import { expect, test } from 'vitest';
import { objectFrom } from '@themisdb/base';
import { sampleByEffort } from '@themisdb/testing/effort';
import { both, bothWays, runTimeSliced, testContext, type Cases } from '../testing/evaluate.ts';
import { matchesAcross } from './text.ts';

const bigram = '{ type: "ngram", properties: { min: 2, max: 2 } }';
const minhash = `{ type: "minhash", properties: { analyzer: { type: "text", properties: { locale: "en" } }, numHashes: 50 } }`;

// Most are the examples of ArangoDB's manual, "ArangoSearch functions".
const cases: Cases = [
  ['TOKENS("Running DOGS", "text_en")', ['run', 'dog']],
  ['TOKENS(["two words", ["more"]], "text_en")', [['two', 'word'], [['more']]]],
  ['TOKENS_FLAT(["two words", ["more"]], "text_en")', ['two', 'word', 'more']],
  ['TOKENS("As It Is")', ['As It Is']],
  ['TOKENS([1, null, "a"])', [[1], [null], ['a']]],
  ['TOKENS({})', null, 'AQL_INVALID_ARGUMENT_TYPE'],
  ['PHRASE("Lorem ipsum dolor sit amet", "lorem ipsum", "text_en")', true],
  ['PHRASE("Lorem ipsum dolor sit amet", "ipsum lorem", "text_en")', false],
  ['PHRASE("Lorem ipsum dolor sit amet", "ipsum", 2, "amet", "text_en")', true],
  ['PHRASE("Lorem ipsum dolor sit amet", "ipsum", 1, "amet", "text_en")', false],
  ['PHRASE("Lorem ipsum dolor sit amet", "ipsum", -2, "lorem", "text_en")', true],
  ['PHRASE("The quick brown fox jumps", ["quick", 1, "fox", "jumps"], "text_en")', true],
  ['PHRASE("The quick brown fox jumps", "quick", 1, [], 1, "jumps", "text_en")', true],
  [
    `PHRASE("quick brown fox jumps over it", { STARTS_WITH: ["qui"] }, 0, { WILDCARD: ["b%o_n"] }, 0, { LEVENSHTEIN_MATCH: ["foks", 2] }, 0, { TERMS: ["jump", "run"] }, 0, { IN_RANGE: ["over", "through", true, false] }, "text_en")`,
    true,
  ],
  ['PHRASE("quick runs", ["quick", ["jumps", "runs"]], "text_en")', true],
  ['PHRASE(["one two", "three"], "two three", "text_en")', false],
  ['PHRASE(null, "a")', false],
  ['PHRASE("a", [])', false],
  [`NGRAM_MATCH("quick red fox", "quick fox", ${bigram})`, true],
  [`NGRAM_MATCH("quick red fox", "quick blue fox", 0.4, ${bigram})`, true],
  [`NGRAM_MATCH("quick red fox", "quick blue fox", 0.9, ${bigram})`, false],
  [
    'HIGHLIGHT("Solar panels on a solar roof", "panel sol*")',
    '<em>Solar</em> <em>panels</em> on a <em>solar</em> roof',
  ],
  [
    `HIGHLIGHT("Solar panels on a solar roof", "'solar roof' -on", { before: "[", after: "]" })`.replaceAll(
      "'",
      '\\"',
    ),
    'Solar panels on a [solar] [roof]',
  ],
  [
    'HIGHLIGHT("one two three four five six seven eight", "five", { length: 20 })',
    '…four <em>five</em> six seven…',
  ],
  ['HIGHLIGHT(["a fox", 5], "foxes")', ['a <em>fox</em>', 5]],
  ['HIGHLIGHT("a", "a", { lenght: 5 })', null, 'AQL_INVALID_ARGUMENT_TYPE'],
  ['LENGTH(MINHASH(["a", "b", "c"], 2))', 2],
  ['MINHASH(["c", "b", "a", "a"], 2) == MINHASH(["a", "b", "c"], 2)', true],
  ['MINHASH(["a"], 0)', null, 'AQL_INVALID_ARGUMENT_TYPE'],
  [`MINHASH_MATCH("the quick brown fox", "a quick brown fox", 0.5, ${minhash})`, true],
  [`MINHASH_MATCH("the quick brown fox", "something else", 0.5, ${minhash})`, false],
];

test.each(cases)('%s', (text, value, warning) => {
  expect(bothWays(text)).toEqual(both(value, warning));
});

test.each([
  ['TOKENS("a", "text_xx")', 'INVALID_ANALYZER'],
  ['PHRASE("a", {})', 'AQL_INVALID_ARGUMENT_TYPE'],
  ['PHRASE("a", { LEVENSHTEIN_MATCH: ["a", 9] })', 'AQL_INVALID_ARGUMENT_TYPE'],
  [`NGRAM_MATCH("a", "b", 2, ${bigram})`, 'AQL_INVALID_ARGUMENT_TYPE'],
])('%s fails', (text, code) => {
  expect(() => bothWays(text)).toThrow(expect.objectContaining({ code }));
});

// For hostile input, a search either fails or yields to the event loop.
const longText = 'abc '.repeat(250_000);

test.each([
  { PHRASE: [longText] },
  { PHRASE: Array.from({ length: 2_000 }, () => 'a') },
  { FULLTEXT: longText },
  { FULLTEXT: 'a-'.repeat(2_000) },
  { NGRAM_MATCH: [longText, 0.5] },
])('a search for too much is refused', (pattern) => {
  const steps = matchesAcross(['a', objectFrom(pattern), 'text_en'], testContext());
  expect(() => steps.next()).toThrow(expect.objectContaining({ code: 'LIMIT_EXCEEDED' }));
});

test.each(
  sampleByEffort(
    [
      { TERMS: ['abd'] },
      { WILDCARD: '%a%b%c%d%e%f%' },
      { LEVENSHTEIN_MATCH: ['xyz', 3, false] },
      { PHRASE: ['abc abc abd'] },
    ],
    1,
  ),
)('a text of 1 MB is searched in turns: %j', (pattern) => {
  const { value, turns } = runTimeSliced(
    (context) => matchesAcross([longText, objectFrom(pattern), 'text_en'], context),
    { sliceUnits: 100_000 },
  );
  expect(value).toBe(pattern.LEVENSHTEIN_MATCH !== undefined);
  expect(turns).toBeGreaterThan(20);
});

test('one of many values is found', () => {
  const many = Array.from({ length: 5_000 }, (_, i) => (i % 2 === 0 ? `w${i}` : i));
  const search = (value: string | number): unknown =>
    runTimeSliced(
      (context) => matchesAcross([value, objectFrom({ TERMS: many }), 'identity'], context),
      { sliceUnits: 100_000 },
    ).value;
  expect([search('w4998'), search(4999), search('w1'), search(2)]).toEqual([
    true,
    true,
    false,
    false,
  ]);
});
