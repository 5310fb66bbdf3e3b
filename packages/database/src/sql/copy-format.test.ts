import { Prng, utf8Encode } from '@themisdb/base';
import { expect, test } from 'vitest';
import { copyFormatOf, lineWriter, RecordReader } from './copy-format.ts';

const pieces = ['', 'a', 'é', '😀', '\\', '\\N', '\\.', '\n', '\r', '\t', ',', ';', '"', "'"];

test.each([
  {},
  { delimiter: ';', null: 'nothing' },
  { format: 'csv' },
  { format: 'csv', quote: "'", escape: '\\' },
])('written rows are read back, wherever the chunks end: %j', (options) => {
  const prng = new Prng(1);
  const format = copyFormatOf(new Map(Object.entries(options)));
  const text = (): string =>
    Array.from({ length: prng.between(0, 4) }, () => prng.pick(pieces)).join('');
  const rows = Array.from({ length: 500 }, () =>
    Array.from({ length: prng.between(1, 3) }, () => (prng.float() < 0.1 ? null : text())),
  );
  const bytes = utf8Encode(rows.map(lineWriter(format)).join(''));
  const reader = new RecordReader(format);
  const found = [];
  for (let start = 0; start < bytes.length;)
    found.push(...reader.read(bytes.subarray(start, (start += prng.between(1, 9)))));
  expect([...found, ...reader.read(undefined)]).toEqual(rows);
});

test('a quoted field without an end is refused', () => {
  const reader = new RecordReader(copyFormatOf(new Map([['format', 'csv']])));
  expect([...reader.read(utf8Encode('a,"b\n'))]).toEqual([]);
  expect(() => [...reader.read(undefined)]).toThrow('unterminated CSV quoted field');
});
