import { expect, test } from 'vitest';
import type { Value } from '@themisdb/base';
import { encodeExpression } from '@themisdb/expression';
import { binary, reference } from '@themisdb/planner';
import type { SearchFilter } from '@themisdb/storage';
import { compileSearchFilter, guardedBy } from './search-filter.ts';

/** The filter `left operator right`, where the attribute is named `a` and the input `b`. */
function filterOf(operator: '/' | '>', left: string, right: string, input: Value): SearchFilter {
  const span = { start: 0, end: 0 };
  const text = encodeExpression(binary(operator, reference(left, span), reference(right, span)));
  return { paths: [['a']], condition: [[text, ['a', 'b'], [input], 0]], isSelective: false };
}

test('a guarded filter is not evaluated for the rows that fail its guard', () => {
  const quotient = filterOf('/', 'b', 'a', 0);
  // A division by zero lets all rows of a call pass.
  expect(compileSearchFilter(quotient.condition)([[0], [1]])).toEqual([true, true]);
  const { condition } = guardedBy(filterOf('>', 'a', 'b', 5), quotient);
  const hidden = [5, 0];
  expect(compileSearchFilter(condition)([hidden, [6, 1]])).toEqual([false, false]);
  expect(compileSearchFilter(condition)([hidden, [6, 0]])).toEqual([false, true]);
});
