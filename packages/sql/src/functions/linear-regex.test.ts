import { Prng, runToCompletion } from '@themisdb/base';
import { tryCompilePattern } from '@themisdb/protocol/pattern';
import { byEffort } from '@themisdb/testing/effort';
import { expect, test } from 'vitest';
import { budgetOf, utcContext } from '../budget.ts';
import { linearRegex } from './linear-regex.ts';

test('the interruptible search finds the longest match that RE2 finds', () => {
  const prng = new Prng(1);
  const some = (parts: readonly string[]): string =>
    Array.from({ length: 5 }, () => prng.pick(parts)).join('');
  for (let i = 0; i < byEffort(150, 1_000); i++) {
    const pattern = [
      some([
        '',
        '',
        'a',
        'B',
        '.',
        '(a|ab)',
        '(b*)',
        '(a)?',
        '(?s:.+?)',
        '[^a]+',
        '|',
        '^',
        '(?m:$)',
        '\\b',
        '😀',
      ]),
      i % 3 === 0,
      true,
    ] as const;
    const text = some(['a', 'b', 'ab', ' ', '\n', '😀']);
    const matcher = tryCompilePattern(...pattern)!.matcher(text);
    const expected = matcher.find()
      ? Array.from({ length: 1 + matcher.groupCount() }, (_, group) => [
          matcher.start(group),
          matcher.end(group),
        ]).flat()
      : undefined;
    expect(
      runToCompletion(linearRegex(...pattern)!.find(text, 0, budgetOf(utcContext))),
      `${pattern.join()} in ${text}`,
    ).toEqual(expected);
  }
});
