import { parse } from '@themisdb/aql';
import { expect, test } from 'vitest';
import {
  operators,
  readFilters,
  selectionQuery,
  selectionText,
  writeFilters,
  type Filter,
} from './filters.ts';

const odd: readonly Filter[] = [
  { field: 'a`b"c\\', operator: '==', value: 'x"y' },
  { field: 'مدينة', operator: 'contains', value: { n: null } },
  { field: 'filter', operator: 'like', value: '%ö%' },
];

test('filters round-trip through the URL', () => {
  expect(readFilters(writeFilters(odd)!)).toEqual(odd);
  expect(writeFilters([])).toBeUndefined();
});

test('invalid filters are dropped', () => {
  for (const text of [null, 'x', '{}', '[1, ["a"], ["a", "DROP", 1], [1, "==", 1]]']) {
    expect(readFilters(text)).toEqual([]);
  }
});

test('filters produce valid AQL for any names and values', () => {
  const filters = [
    ...odd,
    ...operators.map((operator): Filter => ({ field: 'a', operator, value: 1 })),
  ];
  const selection = { collection: 'users', filters, offset: 200, count: 100 };
  const { text, params } = selectionQuery(selection);
  expect(() => parse(text)).not.toThrow();
  expect(() => parse(selectionText(selection))).not.toThrow();
  expect(params).toMatchObject({ '@collection': 'users', offset: 200, value0: 'x"y' });
});
