import { expect, test } from 'vitest';
import { readRows } from './read-file.ts';

const rowsOf = (name: string, text: string): unknown[] =>
  readRows(name, text)
    .lines.split('\n')
    .map((line): unknown => JSON.parse(line));

test('CSV cells stay text if conversion would lose their formatting', () => {
  const text = '\uFEFFid;name;zip;on\r\n1;"Köln; ""Mitte""";007;true\r\n2;;50667;false\r\n';
  expect(rowsOf('a.csv', text)).toEqual([
    { id: 1, name: 'Köln; "Mitte"', zip: '007', on: true },
    { id: 2, name: null, zip: 50667, on: false },
  ]);
});

test('JSON comes as a list or as lines', () => {
  expect(rowsOf('a.json', '[{"a": 1},\n {"a": 2}]')).toEqual([{ a: 1 }, { a: 2 }]);
  expect(rowsOf('a.jsonl', '{"a": 1}\n\n{"a": 2}\n')).toEqual([{ a: 1 }, { a: 2 }]);
});

test('a file that cannot be read says why', () => {
  expect(() => readRows('a.json', '[1, 2]')).toThrow('a list of objects');
  expect(() => readRows('a.jsonl', 'hello')).toThrow('JSON');
});
