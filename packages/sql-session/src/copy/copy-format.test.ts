import { Prng, utf8Decode, utf8Encode } from '@themisdb/base';
import { sqlstateOf, types, utcContext } from '@themisdb/sql';
import { expect, test } from 'vitest';
import { binaryHeader, BinaryReader, binaryRow, binaryTrailer } from './copy-binary.ts';
import { copyFormatOf, lineWriter, piecesOfLine } from './copy-format.ts';
import { TextReader, type RecordReader, type Records } from './record-reader.ts';

const pieces = ['', 'a', 'é', '😀', '\\', '\\N', '\\.', '\n', '\r', '\t', ',', ';', '"', "'"];

function* read(
  reader: RecordReader,
  width: number,
  chunk: Uint8Array | undefined,
  decode: (field: Uint8Array, column: number) => string = (field) => utf8Decode(field),
): Generator<(string | null)[]> {
  reader.push(chunk);
  for (let records: Records | undefined; (records = reader.take(3)) !== undefined;)
    for (const row of records.lines.keys())
      yield Array.from({ length: width }, (_, column) => {
        const [start, end] = records!.bounds.slice(2 * (row * width + column));
        return start! < 0 ? null : decode(records!.bytes.slice(start, end), column);
      });
}

test.each([
  {},
  { delimiter: ';', null: 'nothing' },
  { format: 'csv' },
  { format: 'csv', quote: "'", escape: '\\' },
])('written rows are read back, wherever the chunks end: %j', (options) => {
  const prng = new Prng(1);
  const format = copyFormatOf(new Map(Object.entries(options)));
  const text = (): string =>
    Array.from({ length: prng.between(0, 4) }, () => prng.pick([...pieces, 'plain text'])).join('');
  for (const width of [1, 2, 3]) {
    const rows = Array.from({ length: 500 }, () =>
      Array.from({ length: width }, () => (prng.float() < 0.1 ? null : text())),
    );
    const lines = rows.map(lineWriter(format)).join('');
    const bytes = utf8Encode(lines);
    const reader = new TextReader(
      format,
      Array.from({ length: width }, () => ({ name: 'c' })),
    );
    const found = [];
    for (let start = 0; start < bytes.length;)
      found.push(...read(reader, width, bytes.subarray(start, (start += prng.between(1, 9)))));
    expect([...found, ...read(reader, width, undefined)]).toEqual(rows);
    expect(reader.line).toBe(lines.split('\n').length);
  }
});

test('a quoted field without an end is refused', () => {
  const reader = new TextReader(copyFormatOf(new Map([['format', 'csv']])), [
    { name: 'a' },
    { name: 'b' },
  ]);
  expect([...read(reader, 2, utf8Encode('a,"b\n'))]).toEqual([]);
  expect(() => [...read(reader, 2, undefined)]).toThrow('unterminated CSV quoted field');
});

test.each(['text', 'csv'])('a long line of %s is written in short pieces', (name) => {
  const format = copyFormatOf(new Map([['format', name]]));
  const fields = ['\t"😀\\'.repeat(30_000), null, '', 'plain'];
  const pieces = [...piecesOfLine(format, fields)];
  expect(pieces.join('') === lineWriter(format)(fields)).toBe(true);
  expect(Math.max(...pieces.map(({ length }) => length))).toBeLessThan(fields[0]!.length);
});

test('binary rows are read in chunks of any size, and damaged input is refused', () => {
  const columns = [{ type: types.int4 }, { type: types.text }];
  const bytes = Uint8Array.of(
    ...binaryRow([types.int4.send(7), types.text.send('')], binaryHeader),
    ...binaryRow([null, types.text.send('é')]),
    ...binaryTrailer,
  );
  const decode = (field: Uint8Array, i: number): string =>
    columns[i]!.type.output(columns[i]!.type.receive(field), utcContext);
  const outcome = (input: Uint8Array, size: number = 1): unknown => {
    const reader = new BinaryReader(2);
    const found = [];
    try {
      for (let at = 0; at < input.length; at += size)
        found.push(...read(reader, 2, input.subarray(at, at + size), decode));
      return [...found, ...read(reader, 2, undefined, decode)];
    } catch (error) {
      return sqlstateOf(error);
    }
  };
  for (const size of [1, 2, 7, 100])
    expect(outcome(bytes, size)).toEqual([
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
    expect(outcome(damaged)).toBe('22P04');
  expect(outcome(bytes.with(rowAt + 2, 0x7f))).toBe('54000');
  expect(outcome(binaryRow([types.int8.send(7), types.text.send('')], binaryHeader))).toBe('22P03');
});

test.each(['text', 'csv'])('U+0000 from a document is not written as %s', (format) => {
  const lineOf = lineWriter(copyFormatOf(new Map([['format', format]])));
  expect(() => lineOf(['before\0after'])).toThrow('0x00');
});
