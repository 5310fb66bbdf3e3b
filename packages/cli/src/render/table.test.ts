import { expect, test } from 'vitest';
import { displayWidth, renderTable } from './table.ts';

const wide = { width: 100 };

test('aligns numbers right and text left, in order of first appearance', () => {
  const rows = [
    { name: 'Ada', age: 36 },
    { name: 'Grace', age: 105, rank: null },
  ];
  expect(renderTable(rows, wide)).toBe(
    ['name  │ age │ rank', '──────┼─────┼─────', 'Ada   │  36 │', 'Grace │ 105 │ null'].join('\n'),
  );
});

test('non-object values get their own column', () => {
  expect(renderTable([1, 20], wide)).toBe(['value', '─────', '    1', '   20'].join('\n'));
  expect(renderTable([], wide)).toBe('(no rows)');
});

test('cuts texts that do not fit, never numbers, and says how much is left out', () => {
  const rows = [
    { a: 'x'.repeat(50), n: 1234567890.125 },
    { a: 'y', n: 2 },
  ];
  const text = renderTable(rows, { width: 30, rowsMax: 1 });
  expect(text.split('\n').slice(2)).toEqual(['xxxxxxxxxxxx… │ 1234567890.125', '… and 1 more row']);
});

test('one attribute a line where a table would show too little', () => {
  const text = renderTable([{ name: 'x'.repeat(50), year: 1979, from: 'y'.repeat(30) }], {
    width: 30,
  });
  expect(text).toBe(
    [
      `─ 1 ${'─'.repeat(26)}`,
      `name  ${'x'.repeat(50)}`,
      'year  1979',
      `from  ${'y'.repeat(30)}`,
    ].join('\n'),
  );
});

test("shows a document's key and content, but not its derived attributes", () => {
  const entity = { _key: 'a', _id: 'c/a', _rev: '1', _urn: 'urn:…', n: 1 };
  expect(renderTable([entity], wide)).toBe(['_key │ n', '─────┼──', 'a    │ 1'].join('\n'));
  expect(renderTable([{ _id: 'c/a' }], wide)).toContain('c/a');
});

test('replaces control characters in data', () => {
  expect(renderTable(['\u001b[31mred\u0007\nnext'], wide)).not.toMatch(/[\u001b\u0007]/);
});

test('wide characters take two columns', () => {
  expect(displayWidth('日本')).toBe(4);
  expect(displayWidth('e\u0301')).toBe(1);
});
