import { expect, test } from 'vitest';
import { piecesOf, tsqueryOf, whileTyping } from './words.ts';

test.each([
  ['star wa', 'star wa*'],
  ['star ', 'star '],
  ['star -wa', 'star -wa'],
  ['"star wa', '"star wa'],
  ['sta*', 'sta*'],
])('%j is searched as %j', (typed, words) => {
  expect(whileTyping(typed)).toBe(words);
});

test.each([
  ['star wa*', false, `'star' & 'wa':*`],
  ['"star wars" trek -next', true, `('star wars' | 'trek') & !'next'`],
  [`it's a\\ & - "" "op`, false, `'it''s' & 'a\\\\' & 'op'`],
])('%j becomes a tsquery', (words, isAny, tsquery) => {
  expect(tsqueryOf(words, isAny)).toBe(tsquery);
});

test('a highlight becomes plain text', () => {
  expect(piecesOf('&lt;em&gt; <em>a</em> &amp;lt;')).toEqual(['<em> ', 'a', ' &lt;']);
});

test('a prefix can be past the stem of its word', () => {
  expect(tsqueryOf('a nation*', false, true)).toBe(`'a' & ('nation':* | 'natio' | 'nati')`);
});
