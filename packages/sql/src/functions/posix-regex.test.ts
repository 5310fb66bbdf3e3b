import { expect, test } from 'vitest';
import { runToCompletion } from '@themisdb/base';
import { longTest } from '@themisdb/testing/effort';
import { budgetOf, utcContext } from '../budget.ts';
import { regexOf } from './compile-regex.ts';

const compile = (pattern: string) => regexOf(pattern, '', utcContext)('');

test('a search that would take exponential time fails', longTest, () => {
  expect(() =>
    runToCompletion(compile('^(.)(?:\\1*)*$').test(`${'a'.repeat(40)}b`, budgetOf(utcContext))),
  ).toThrow('too much work');
});

test.each([`${'('.repeat(1_000)}a${')'.repeat(1_000)}\\1`, '((a{255}){255}){255}\\1'])(
  'a pattern that is too deep or too large is refused (%#)',
  (pattern) => expect(() => compile(pattern)).toThrow('too complex'),
);
