import * as arrow from '@uwdata/flechette';
import { expect, test } from 'vitest';
import { isThemisError, Prng } from '@themisdb/base';
import { byEffort, longTest } from '@themisdb/testing/effort';
import { ArrowReader, jsonRows } from './index.ts';

function streamOf(columns: Record<string, [arrow.DataType, unknown[]]>): Uint8Array {
  const entries = Object.entries(columns).map(
    ([name, [type, values]]): [string, arrow.Column<unknown>] => [
      name,
      arrow.columnFromArray(values, type),
    ],
  );
  return arrow.tableToIPC(arrow.tableFromColumns(entries), { format: 'stream' })!;
}

function read(chunks: Uint8Array[], reader = new ArrowReader()): string[] {
  const batches = chunks.flatMap((chunk) => [...reader.push(chunk)]);
  reader.finish();
  return batches.flatMap((batch) => {
    const rowAt = jsonRows(batch, undefined, 1_000);
    return Array.from({ length: batch.length }, (_, i) => rowAt(i)).map((row) =>
      typeof row === 'string' ? row : row.message,
    );
  });
}

const sample = streamOf({
  n: [arrow.uint64(), [2n ** 64n - 1n, null]],
  price: [arrow.decimal(20, 2), [-1990n, 5n]],
  at: [arrow.timestamp(arrow.TimeUnit.NANOSECOND, 'UTC'), [-1n, null]],
  tags: [arrow.list(arrow.dictionary(arrow.utf8())), [['ü', null, 'ü'], []]],
  point: [arrow.struct({ x: arrow.float64() }), [{ x: -0 }, { x: 2 ** 60 }]],
  map: [arrow.map(arrow.int32(), arrow.bool()), [[[1, true]], null]],
});

test('a stream is read exactly, however it is split', () => {
  const rows = [
    '{"n":18446744073709551615,"price":"-19.90","at":"1969-12-31T23:59:59.999999999Z","tags":["ü",null,"ü"],"point":{"x":-0.0},"map":{"1":true}}',
    '{"n":null,"price":"0.05","at":null,"tags":[],"point":{"x":1.152921504606847e+18},"map":null}',
  ];
  expect(read([sample])).toEqual(rows);
  expect(read([...sample].map((byte) => Uint8Array.of(byte)))).toEqual(rows);
});

test('a truncated stream is refused, also between two messages', () => {
  for (let length = 0; length < sample.length; length += 4)
    expect(() => read([sample.subarray(0, length)])).toThrow(
      'ends before its end-of-stream marker',
    );
});

test('a damaged stream gives valid JSON or a typed error', longTest, () => {
  const prng = new Prng(1);
  for (let i = 0; i < byEffort(1_500, 30_000, 300_000); i++) {
    const bytes = sample.slice();
    for (let n = prng.between(1, 3); n > 0; n--)
      bytes[prng.below(bytes.length)] = prng.pick([0, 1, 127, 128, 255, prng.below(256)]);
    try {
      for (const row of read([bytes], new ArrowReader({ messageBytesMax: 10_000 })))
        if (!row.startsWith('column')) JSON.parse(row);
    } catch (error) {
      if (!isThemisError(error)) throw error;
    }
  }
});

test('a row that cannot be stored fails alone', () => {
  const words = Array.from({ length: 20 }, () => 'x'.repeat(100));
  const stream = streamOf({
    x: [arrow.float64(), [Number.NaN, 1, 2]],
    words: [arrow.list(arrow.dictionary(arrow.utf8())), [[], words, []]],
  });
  expect(read([stream])).toEqual([
    expect.stringContaining('column "x": a document cannot hold NaN'),
    'column "words": the row is longer than 1000 bytes',
    '{"x":2,"words":[]}',
  ]);
});

test('a decimal beyond its declared precision is refused instead of rounded', () => {
  const stream = streamOf({ price: [arrow.decimal(4, 2), [-9999n, 10n ** 19n + 1n]] });
  expect(read([stream])).toEqual([
    '{"price":-99.99}',
    expect.stringContaining('100000000000000000.01 has more than the 4 digits'),
  ]);
});

test('a large batch is refused before it is buffered', () => {
  const reader = new ArrowReader({ messageBytesMax: 50 });
  expect(() => read([sample.subarray(0, -40)], reader)).toThrow('write batches of fewer rows');
});
