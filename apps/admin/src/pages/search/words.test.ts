import { expect, test } from 'vitest';
import { piecesOf, whileTyping } from './words.ts';

test.each([
  ['star wa', 'star wa*'],
  ['star ', 'star '],
  ['star -wa', 'star -wa'],
  ['"star wa', '"star wa'],
  ['sta*', 'sta*'],
])('%j is searched as %j', (typed, words) => {
  expect(whileTyping(typed)).toBe(words);
});

test('a highlight becomes plain text', () => {
  expect(piecesOf('&lt;em&gt; <em>a</em> &amp;lt;')).toEqual(['<em> ', 'a', ' &lt;']);
});
