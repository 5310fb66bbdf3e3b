import type { Value } from '@themisdb/base';
import { expect, test } from 'vitest';
import { analyzerOf } from './analyzers.ts';
import { searchTokens } from './search-words.ts';

function terms(text: string, analyzer: Value): string[] {
  return [...analyzerOf(analyzer).tokens(text)].flatMap((token) =>
    typeof token === 'number' ? [] : token.term,
  );
}

// Most are the examples of ArangoDB's manual, "Transforming data with Analyzers".
test.each<[analyzer: Value, text: string, expected: string[]]>([
  ['identity', 'UPPER lower dïäcríticš', ['UPPER lower dïäcríticš']],
  [
    { type: 'delimiter', properties: { delimiter: ',' } },
    'foo,bar,"bar,baz"',
    ['foo', 'bar', 'bar,baz'],
  ],
  [
    { type: 'delimiter', properties: { delimiter: '-> ' } },
    'some-> hand-picked-> words',
    ['some', 'hand-picked', 'words'],
  ],
  [
    { type: 'multi_delimiter', properties: { delimiters: [',', ';', '||'] } },
    'differently,delimited;words||one|token',
    ['differently', 'delimited', 'words', 'one|token'],
  ],
  [{ type: 'stem', properties: { locale: 'en' } }, 'databases', ['databas']],
  [
    { type: 'norm', properties: { locale: 'en', case: 'upper' } },
    'UPPER lower dïäcríticš',
    ['UPPER LOWER DÏÄCRÍTICŠ'],
  ],
  [
    { type: 'norm', properties: { locale: 'en', accent: false } },
    'UPPER lower dïäcríticš',
    ['UPPER lower diacritics'],
  ],
  [{ type: 'ngram', properties: { min: 3, max: 3 } }, 'foobar', ['foo', 'oob', 'oba', 'bar']],
  [
    { type: 'ngram', properties: { min: 4, max: 5, preserveOriginal: true } },
    'foobar',
    ['foob', 'fooba', 'foobar', 'ooba', 'oobar', 'obar'],
  ],
  [
    {
      type: 'ngram',
      properties: { min: 4, max: 5, preserveOriginal: true, startMarker: '^', endMarker: '$' },
    },
    'foobar',
    ['^foob', '^fooba', '^foobar', 'foobar$', 'ooba', 'oobar$', 'obar$'],
  ],
  [{ type: 'ngram', properties: { min: 2, max: 2 } }, 'a🌍b', ['a🌍', '🌍b']],
  ['text_en', 'Crazy fast NoSQL-database!', ['crazi', 'fast', 'nosql', 'databas']],
  ['text_en', 'IPS (in-plane switching)', ['ip', 'in', 'plane', 'switch']],
  ['text_de', 'Lörem ipsüm, DOLOR SIT Ämet.', ['lor', 'ipsum', 'dolor', 'sit', 'amet']],
  [
    {
      type: 'text',
      properties: {
        locale: 'en',
        accent: false,
        stemming: false,
        stopwords: ['the'],
        edgeNgram: { min: 3, max: 8, preserveOriginal: true },
      },
    },
    'The quick dogWithAVeryLongName',
    [
      'qui',
      'quic',
      'quick',
      'dog',
      'dogw',
      'dogwi',
      'dogwit',
      'dogwith',
      'dogwitha',
      'dogwithaverylongname',
    ],
  ],
  [
    {
      type: 'pipeline',
      properties: {
        pipeline: [
          { type: 'norm', properties: { locale: 'en', case: 'upper' } },
          {
            type: 'ngram',
            properties: { min: 2, max: 2, preserveOriginal: false, streamType: 'utf8' },
          },
        ],
      },
    },
    'Quick',
    ['QU', 'UI', 'IC', 'CK'],
  ],
  [
    {
      type: 'pipeline',
      properties: {
        pipeline: [
          { type: 'delimiter', properties: { delimiter: ',' } },
          { type: 'stem', properties: { locale: 'en' } },
        ],
      },
    },
    'delimited,stemmable,words',
    ['delimit', 'stemmabl', 'word'],
  ],
  [{ type: 'stopwords', properties: { stopwords: ['616e64', '746865'], hex: true } }, 'the', []],
  [
    { type: 'segmentation', properties: { case: 'none' } },
    'An_EMAIL-address 蝴蝶。бутерброд',
    ['An_EMAIL', 'address', '蝴', '蝶', 'бутерброд'],
  ],
])('%j splits %j', (analyzer, text, expected) => {
  expect(terms(text, analyzer)).toEqual(expected);
});

test('German umlauts are folded to their letter, or written out', () => {
  const expanding = { type: 'text', properties: { locale: 'de', umlauts: 'expand' } };
  expect(terms('Häuser Haus Straße', 'text_de')).toEqual(['haus', 'haus', 'strass']);
  expect(terms('Müller', 'text_de')).not.toEqual(terms('Mueller', 'text_de'));
  expect(terms('Müller Groß', expanding)).toEqual(terms('Mueller Gross', expanding));
});

test('words keep their apostrophes and numbers their points', () => {
  expect(terms('don’t 3.14 1,000 e-mail x.', 'text_en')).toEqual([
    "don't",
    '3.14',
    '1,000',
    'e',
    'mail',
    'x',
  ]);
});

test.each<[analyzer: string, text: string, expected: string]>([
  ['text_fr', "L'avion d’Air jusqu'ici aujourd'hui", "avion air ici aujourd'hui"],
  ['text_it', "dell'uomo un'isola", 'uom isol'],
  ['text_es', 'limitación limitaciones año', 'limit limit año'],
  ['text_fr', 'fondé fondée cœur', 'fond fond coeur'],
  ['text_sv', 'får far idé', 'får far ide'],
  ['text_ru', 'йод ёж', 'йод еж'],
  ['text_zh', 'Pythonコース入門 ガス Python을 ไม่', 'python コース 入 門 ガス python 을 ไ ม่'],
  ['text_de', 'Donau\u00addampf\u200dschiff', 'donaudampfschiff'],
  // This letter was added in Unicode 16, so only some versions of Node.js know it.
  ['text_en', 'a\ua7cbb', 'a b'],
])('%s makes of %j the terms %j', (analyzer, text, expected) => {
  expect(terms(text, analyzer).join(' ')).toBe(expected);
});

test('a character that is newer than our Unicode version keeps its case', () => {
  const lower = { type: 'norm', properties: { locale: 'en', case: 'lower' } };
  expect(terms('É\ua7cbÉ', lower)).toEqual(['é\ua7cbé']);
});

test('a word ends after 255 characters', () => {
  expect(terms('a'.repeat(600), 'text_zh').map((term) => term.length)).toEqual([255, 255, 90]);
});

test('tokens have positions and offsets', () => {
  const stems = {
    type: 'pipeline',
    properties: {
      pipeline: [
        { type: 'delimiter', properties: { delimiter: ' ' } },
        { type: 'text', properties: { locale: 'en' } },
      ],
    },
  };
  for (const analyzer of ['text_en', stems]) {
    const text = 'Two running dogs';
    const tokens = searchTokens(text, analyzerOf(analyzer));
    expect(tokens.map(({ start, end }) => text.slice(start, end))).toEqual([
      'Two',
      'running',
      'dogs',
    ]);
    expect(tokens.map(({ position }) => position)).toEqual([0, 1, 2]);
  }
});

test.each<[Value, RegExp]>([
  ['text_xx', /no analyzer "text_xx".*text_de/],
  [5, /by its name/],
  [{ type: 'aql' }, /no analyzer type "aql"/],
  [{ type: 'constructor' }, /no analyzer type/],
  [{ type: 'text', properties: { locale: 'en', acent: false } }, /no property "acent"/],
  [{ type: 'text' }, /"locale" .* must be a string/],
  [{ type: 'ngram', properties: { min: 3, max: 2 } }, /"max" .* from 3 to 100/],
  [{ type: 'stem', properties: { locale: 'zh' } }, /no stemmer for the locale "zh"/],
  [{ type: 'pipeline', properties: { pipeline: [] } }, /not empty/],
])('%j is refused', (definition, message) => {
  expect(() => analyzerOf(definition)).toThrow(
    expect.objectContaining({
      code: 'INVALID_ANALYZER',
      message: expect.stringMatching(message) as string,
    }),
  );
});

test('an analyzer whose work would multiply is refused', () => {
  const ngram = { type: 'ngram', properties: { min: 1, max: 8 } };
  const pipelineOf =
    (...pipeline: Value[]) =>
    () =>
      analyzerOf({ type: 'pipeline', properties: { pipeline } });
  expect(pipelineOf(ngram, ngram)).toThrow('Only one stage');
  expect(pipelineOf(...Array.from({ length: 32 }, () => ({ type: 'identity' })))).toThrow(
    '32 analyzers',
  );
});

test('a long text is normalized in pieces, with the same result', () => {
  const norm = { type: 'norm', properties: { locale: 'en', case: 'lower' } };
  const text = 'E\u0301😀'.repeat(3000);
  const steps = [...analyzerOf(norm).tokens(text)];
  expect(steps.length).toBeGreaterThan(4);
  expect(steps.at(-1)).toMatchObject({ term: 'é😀'.repeat(3000) });
});
