import { objectFrom, type Value, runToCompletion, unmetered } from '@themisdb/base';
import { expect, test } from 'vitest';
import { analyzerOf } from './analyzers.ts';
import { marked, matchRangesOf } from './highlight.ts';
import { patternOf } from './pattern.ts';

function highlight(text: string, words: string, definition: Value, length?: number): string {
  const analyzer = analyzerOf(definition);
  const pattern = patternOf(objectFrom({ FULLTEXT: words }), analyzer);
  const places = runToCompletion(matchRangesOf(text, pattern, { analyzer }, unmetered));
  const marks = { before: '[', after: ']', length, isHtml: true };
  return runToCompletion(marked(text, places, marks, unmetered));
}

const withStopwords = { type: 'text', properties: { locale: 'en', stopwords: ['the'] } };
const pipeline = {
  type: 'pipeline',
  properties: {
    pipeline: [
      { type: 'segmentation', properties: { case: 'none' } },
      { type: 'stopwords', properties: { stopwords: ['the'] } },
      { type: 'stem', properties: { locale: 'en' } },
      { type: 'norm', properties: { locale: 'en', case: 'upper' } },
    ],
  },
};

test.each([withStopwords, pipeline])(
  'a prefix is compared with the written word: %j',
  (analyzer) => {
    const text = 'the theory of running runs';
    expect(highlight(text, 'the* runni*', analyzer)).toBe('the [theory] of [running] runs');
    expect(highlight(text, 'running*', analyzer)).toBe('the theory of [running] [runs]');
  },
);

test('a word is found whether the text or the search lacks the accents', () => {
  for (const words of ['limitación', 'limitacion'])
    expect(highlight('limitación limitacion', words, 'text_es')).toBe('[limitación] [limitacion]');
});

test('an excerpt splits no character', () => {
  const text = `${'🌍'.repeat(40)}word${'🌍e\u0301'.repeat(40)}`;
  for (let length = 1; length < 30; length++) {
    for (const words of ['word', 'none'])
      expect(highlight(text, words, 'text_en', length)).not.toMatch(/\p{Cs}|e…|…\u0301/u);
  }
});
