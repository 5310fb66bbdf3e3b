import { expect, test } from 'vitest';
import { partsOf, pathTo } from './address.ts';

test.each([
  'javascript:alert(1)',
  '//evil.example',
  '\\\\evil.example',
  '../../auth',
  'a?b=c&d#e',
  '%2F',
])('%s stays data in a link', (text) => {
  const { origin, pathname, searchParams } = new URL(pathTo([text], { key: text }), 'https://own');
  expect([origin, partsOf(pathname), [...searchParams]]).toEqual([
    'https://own',
    [text],
    [['key', text]],
  ]);
});
