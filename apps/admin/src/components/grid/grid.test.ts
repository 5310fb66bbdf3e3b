import { describe, expect, test } from 'vitest';
import { cellOf, columnsOf } from '../../lib/columns.ts';
import { preview } from '../../lib/preview.ts';
import { compareValues } from '../../lib/value-type.ts';

describe('columns of a result', () => {
  test('come from all rows, with the type their values share', () => {
    const rows = [
      { a: 1, b: null },
      { a: 2.5, c: 'x' },
      { b: true, c: 3 },
    ];
    expect(columnsOf(rows).map(({ name, type }) => [name, type])).toEqual([
      ['a', 'float'],
      ['b', 'bool'],
      ['c', 'mixed'],
    ]);
  });

  test('non-object rows get an unnamed column', () => {
    const rows = [1, [2], { a: 3 }];
    expect(columnsOf(rows).map(({ name }) => name)).toEqual([undefined, 'a']);
    expect(rows.map((row) => cellOf(row, undefined))).toEqual([1, [2], undefined]);
  });

  test('handle attribute names that exist on Object.prototype', () => {
    expect(cellOf({ a: 1 }, 'constructor')).toBeUndefined();
    expect(cellOf(JSON.parse('{"__proto__": 1}'), '__proto__')).toBe(1);
  });
});

describe('the preview of a value', () => {
  test('is one line', () => {
    expect(preview('a\n  b')).toBe('a b');
    expect(preview({ a: [1, 'x', null], b: {} })).toBe('{a: [1, "x", null], b: {}}');
  });

  test('is short for any size of value', () => {
    const many = Array.from({ length: 1_000_000 }, (_, i) => i);
    for (const value of ['x'.repeat(1e7), many, { deep: many }, [many, many]]) {
      expect(preview(value, 50).length).toBeLessThan(120);
    }
  });
});

test('values are ordered as AQL orders them', () => {
  const ordered = [null, false, true, -1, 2.5, 10, '', 'B', 'a', [1], { a: 1 }];
  expect(ordered.toReversed().sort(compareValues)).toEqual(ordered);
});
