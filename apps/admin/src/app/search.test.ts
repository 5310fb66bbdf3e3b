import { expect, test } from 'vitest';
import { search, type PaletteEntry } from './search.ts';

const make = (group: PaletteEntry['group'], title: string, also?: string): PaletteEntry => ({
  group,
  title,
  also,
  icon: 'search',
  run: () => undefined,
});
const all = [
  make('go', 'Query'),
  make('go', 'movies', 'demo'),
  make('do', 'Switch to dark', 'theme'),
];
const titles = (text: string): string[] => search(all, text).map(({ title }) => title);

test('an empty search lists everything, actions first', () => {
  expect(titles('')).toEqual(['Switch to dark', 'Query', 'movies']);
});

test('every word must match, in any order, including hidden keywords', () => {
  expect(titles('demo mov')).toEqual(['movies']);
  expect(titles('THEME')).toEqual(['Switch to dark']);
  expect(titles('demo query')).toEqual([]);
});

test('prefix matches are kept when the results are truncated', () => {
  const many = [
    ...Array.from({ length: 20 }, (_, i) => make('go', `a movie ${i}`)),
    make('go', 'movies'),
  ];
  expect(search(many, 'movie', 3).map(({ title }) => title)).toContain('movies');
});
