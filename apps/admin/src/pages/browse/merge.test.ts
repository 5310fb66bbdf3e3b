import { expect, test } from 'vitest';
import { differences, excerpt, merged } from './merge.ts';

const versions = {
  base: { a: 1, both: 1, gone: 1, inner: { x: 1, y: 1 } },
  mine: { a: 2, both: 2, gone: 1, inner: { x: 2, y: 1 }, added: null },
  theirs: { a: 1, both: 3, inner: { x: 1, y: 3 } },
};

test('a merge keeps the changes of both sides, also nested ones and removals', () => {
  expect(merged(versions)).toEqual({ a: 2, both: 2, inner: { x: 2, y: 3 }, added: null });
});

test('differences name the innermost attributes', () => {
  expect(differences(versions).map(({ path }) => path.join('.'))).toEqual([
    'a',
    'both',
    'inner.x',
    'inner.y',
    'gone',
    'added',
  ]);
});

test('an excerpt shows a difference at the end of a long text', () => {
  const start = 'x'.repeat(500);
  expect(excerpt(`${start}😀.`, `${start}😁.`)).toEqual([`…${'x'.repeat(24)}`, '😀', '.']);
});
