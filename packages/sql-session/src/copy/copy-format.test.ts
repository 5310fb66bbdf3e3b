import { Prng, utf8Encode } from '@themisdb/base';
import { sqlstateOf, types, utcContext } from '@themisdb/sql';
import { expect, test } from 'vitest';
import { binaryHeader, BinaryReader, binaryRow, binaryTrailer } from './copy-binary.ts';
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

test('binary rows are read in chunks of any size, and damaged input is refused', () => {
  const columns = [{ type: types.int4 }, { type: types.text }];
  const bytes = Uint8Array.of(
    ...binaryRow([7, ''], columns, binaryHeader),
    ...binaryRow([null, 'é'], columns),
    ...binaryTrailer,
  );
  const read = (input: Uint8Array, size: number = 1): unknown => {
    const reader = new BinaryReader(columns, utcContext);
    const found = [];
    try {
      for (let at = 0; at < input.length; at += size)
        found.push(...reader.read(input.subarray(at, at + size)));
      return [...found, ...reader.read(undefined)];
    } catch (error) {
      return sqlstateOf(error);
    }
  };
  for (const size of [1, 2, 7, 100])
    expect(read(bytes, size)).toEqual([
      ['7', ''],
      [null, 'é'],
    ]);
  const rowAt = binaryHeader.length;
  for (const damaged of [
    bytes.with(0, 0),
    bytes.with(rowAt + 1, 3),
    bytes.with(rowAt + 2, 0x80),
    bytes.slice(0, -3),
    Uint8Array.of(...bytes, 0),
    new Uint8Array(),
  ])
    expect(read(damaged)).toBe('22P04');
  expect(read(bytes.with(rowAt + 2, 0x7f))).toBe('54000');
  expect(read(bytes.with(rowAt + 5, 5))).toBe('22P03');
});
