import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { afterAll, expect, test } from 'vitest';
import type { CollectionBody } from '@themisdb/protocol';
import { chunksOf, type Chunk } from './chunks.ts';
import { formatOfName, openRecords, type ReadOptions } from './records.ts';

const folder = mkdtempSync(join(tmpdir(), 'themis-records-'));
afterAll(() => rmSync(folder, { recursive: true }));

interface Read {
  readonly rows: unknown[];
  readonly lines: number[];
  readonly refused: [number, string][];
  readonly notes: readonly string[];
  readonly warnings: readonly string[];
  readonly chunks: readonly Chunk[];
}

/** Reads a whole file. With `cuts`, reopens it after every chunk to simulate interruptions. */
async function read(
  name: string,
  content: string | Uint8Array,
  choices: Partial<ReadOptions> & { cuts?: boolean; model?: string; chunkBytes?: number } = {},
): Promise<Read> {
  const path = join(folder, name);
  writeFileSync(path, content);
  const { cuts = false, model, chunkBytes = 1 << 20, ...given } = choices;
  const all = { format: formatOfName(name)!, ...given };
  const file = await openRecords(path, all, { name: 'c', model } as CollectionBody);
  const chunks: Chunk[] = [];
  for (let start = 0, before = -1; start > before;) {
    before = cuts ? start : Infinity;
    for await (const chunk of chunksOf(file.read(), { start, chunkBytes })) {
      chunks.push(chunk);
      start += chunk.lines.length + chunk.refused.length;
      if (cuts) break;
    }
  }
  const rows = chunks.flatMap(({ ndjson }) =>
    Buffer.from(ndjson)
      .toString()
      .split('\n')
      .filter((line) => line.trim() !== '')
      .map((line): unknown => JSON.parse(line)),
  );
  const lines = chunks.flatMap((chunk) => chunk.lines);
  const refused = chunks.flatMap((chunk) =>
    chunk.refused.map(({ line, error }): [number, string] => [line, error.code]),
  );
  return { rows, lines, refused, notes: file.notes, warnings: file.warnings(), chunks };
}

test.each([false, true])(
  'CSV: reports malformed rows and reads the others; resumed: %s',
  async (cuts) => {
    const text = `item,size
cable,2 m
screen,27" wide
"two
lines",1
few
many,1,2
"a "slip",1
empty last,1,
"open,1
mouse,small
`;
    const { rows, lines, refused } = await read('odd.csv', text, { cuts, chunkBytes: 20 });
    expect(rows).toEqual([
      { item: 'cable', size: '2 m' },
      { item: 'screen', size: '27" wide' },
      { item: 'two\nlines', size: 1 },
      { item: 'empty last', size: 1 },
      { item: 'mouse', size: 'small' },
    ]);
    expect(lines).toEqual([2, 3, 4, 9, 11]);
    expect(refused.map(([line]) => line)).toEqual([6, 7, 8, 10]);
  },
);

test.each(['lines', 'array', 'values'])('JSON laid out as %s, cut anywhere', async (layout) => {
  const values = Array.from({ length: 60 }, (_, i) => ({
    i,
    text: `},]"\\${'é'.repeat(i % 9)}`,
    in: [{ a: [i] }, 'x'],
  }));
  const text = {
    lines: values.map((value) => JSON.stringify(value)).join('\n'),
    array: JSON.stringify(values, null, 2),
    values: values.map((value) => JSON.stringify(value, null, 1)).join('\n'),
  }[layout]!;
  for (const cuts of [false, true]) {
    const { rows, lines, refused } = await read('v.json', text, { cuts, chunkBytes: 100 });
    expect(rows).toEqual(values);
    expect(refused).toEqual([]);
    const first = text.split('\n')[lines.at(-1)! - 1];
    expect(first?.trim()).toMatch(/^\{/);
  }
});

test('JSON arrays: numbers keep their digits, and damage is not ignored', async () => {
  const { chunks } = await read('n.json', '[{"n":12345678901234567890.10},\n7,"a b"]');
  expect(Buffer.from(chunks[0]!.ndjson).toString()).toBe(
    '{"n":12345678901234567890.10}\n7\n"a b"\n',
  );
  for (const damaged of ['[{"a":1},\n{}', '[{"a":1}\n]{}', '[{"a":1},\n{"a":more}]'])
    expect((await read('cut.json', damaged)).refused).toEqual([[2, 'BAD_JSON']]);
});

const rows = [{ name: 'Müller', ort: 'Köln' }];
const text = 'name;ort\nMüller;Köln\n';

test.each<[string, Uint8Array, string?]>([
  ['UTF-8', Buffer.from(text)],
  ['UTF-8 with a mark', Buffer.from(`\ufeff${text}`)],
  ['UTF-16 with a mark', Buffer.from(`\ufeff${text}`, 'utf16le')],
  ['UTF-16 without one, as told', Buffer.from(text, 'utf16le'), 'utf-16le'],
  ['big-endian UTF-16', Buffer.from(`\ufeff${text}`, 'utf16le').swap16()],
  ['Latin-1, as told', Buffer.from(text, 'latin1'), 'latin1'],
  ['gzip', gzipSync(text)],
  ['old line ends', Buffer.from(text.replaceAll('\n', '\r'))],
])('%s', async (_, bytes, encoding) => {
  for (const cuts of [false, true])
    expect((await read('e.csv', bytes, { encoding, cuts, chunkBytes: 8 })).rows).toEqual(rows);
});

test.each<[string, string, number[]]>([
  ['m.csv', 'id,s\r1,"a\rb"\r2,"c\nd"\n3,e\r\n4,f\r', [2, 4, 6, 7]],
  ['m.csv', 'id,s\n1,"a\rb"\r\n2,"c\nd"\r3,e\r\r\n4,f', [2, 4, 6, 8]],
  [
    'm.jsonl',
    '{"id":1,"s":"a\\rb"}\r{"id":2,"s":"c\\nd"}\r\n{"id":3,"s":"e"}\n{"id":4,"s":"f"}\r',
    [1, 2, 3, 4],
  ],
  [
    'm.json',
    '[{"id":1,"s":"a\\rb"},\r{"id":2,"s":"c\\nd"},\r\n{"id":3,\r"s":"e"},\n{"id":4,"s":"f"}]',
    [1, 2, 3, 5],
  ],
])('%s can mix all line ends: %j', async (name, content, lines) => {
  const expected = ['a\rb', 'c\nd', 'e', 'f'].map((s, i) => ({ id: i + 1, s }));
  for (const bytes of [content, Buffer.from(`\ufeff${content}`, 'utf16le')])
    for (const chunkBytes of [1, 2, 3, 7, 1000])
      expect(await read(name, bytes, { chunkBytes, cuts: true })).toMatchObject({
        rows: expected,
        lines,
        refused: [],
      });
});

test('a blank line is a null in a file of one column, and is skipped in others', async () => {
  expect((await read('b.csv', 'a\n1\n\n2\n')).rows).toEqual([{ a: 1 }, { a: null }, { a: 2 }]);
  expect((await read('b.csv', 'a,b\n\n1,2\n\n')).rows).toEqual([{ a: 1, b: 2 }]);
});

test('a damaged gzip file is refused whole', async () => {
  await expect(read('cut.csv', gzipSync(text).subarray(0, -9))).rejects.toThrow(/damaged/);
});

test('columns without a name, or with the same one, are kept', async () => {
  const { rows: read1, notes } = await read('h.csv', ',a,a\n1,2,3\n');
  expect(read1).toEqual([{ column1: 1, a: 2, a_2: 3 }]);
  expect(notes).toHaveLength(2);
});

test('reports a system column that is not imported', async () => {
  const { notes } = await read('h.csv', '_key,_rev\na,1-967a00dff5e02add41819138abb3284d\n');
  expect(notes).toEqual([expect.stringContaining('_rev is not loaded')]);
});

test('quotes make text, unless every cell has them', async () => {
  expect((await read('q.csv', 'zip,n\n"10001",5\n')).rows).toEqual([{ zip: '10001', n: 5 }]);
  expect((await read('q.csv', '"zip","n"\n"10001","5"\n')).rows).toEqual([{ zip: 10001, n: 5 }]);
});

test('--key takes the text of the column, and _id with it', async () => {
  const { rows: read1 } = await read('k.csv', '_id,a\n007,1\n', { key: '_id' });
  expect(read1).toEqual([{ _key: '007', a: 1 }]);
  await expect(read('k.csv', '_key,a\n1,1\n', { key: 'a' })).rejects.toThrow(/_key already/);
  await expect(read('k.csv', 'a,b\n1,1\n', { key: 'c' })).rejects.toThrow(/columns are a, b/);
});

test('warns about a numeric column in which some cells stayed text', async () => {
  const text = 'zip,price,code\n10001,3.5,007\n00501,3.10,008\n00502,4,009\n';
  const { rows, warnings } = await read('shop.csv', text);
  expect(rows[1]).toEqual({ zip: '00501', price: '3.10', code: '008' });
  expect(warnings).toEqual([
    expect.stringContaining('column zip holds numbers, and the text "00501" or the like in 2 rows'),
    expect.stringContaining('column price holds numbers, and the text "3.10" or the like in 1 row'),
  ]);
  expect((await read('shop.csv', text, { strings: true })).warnings).toEqual([]);
});

test('warns about a null placeholder in a numeric column', async () => {
  const text = 'delay,code\n1,NA\nNA,US\n3,DE\n';
  expect((await read('na.csv', text)).warnings).toEqual([
    'column delay holds numbers, and the text "NA" in 1 row; --null NA loads it as null',
  ]);
  const { rows: read1, warnings } = await read('na.csv', text, { nulls: ['NA'] });
  expect([read1[1], warnings]).toEqual([{ delay: null, code: 'US' }, []]);
});

test("MongoDB's Extended JSON becomes plain values, and the conversions are reported", async () => {
  const content = [
    '{"at": {"$date": "2009-04-01T00:00:00.000-0700"}, "ü": [{"$date": {"$numberLong": "-1"}}, {"$numberInt": "7"}]}',
    '{"n": {"$numberDouble": "NaN"}}',
    '{"n": {"$numberInt": "many"}}',
    '{"price": {"$numberDecimal": "19.90"}, "min": {"$minKey": 1}}',
  ].join('\n');
  const { rows, refused, warnings } = await read('mongo.jsonl', content);
  expect(rows).toEqual([
    { at: '2009-04-01T07:00:00.000Z', ü: ['1969-12-31T23:59:59.999Z', 7] },
    { n: 'NaN' },
    { price: 19.9, min: { $minKey: 1 } },
  ]);
  expect(refused.map(([line]) => line)).toEqual([3]);
  expect(warnings.join('\n')).toMatch(/2 values of type \$date loaded as text[^]*\$minKey kept/);
  expect((await read('mongo.jsonl', content, { keepExtendedJson: true })).rows[1]).toEqual({
    n: { $numberDouble: 'NaN' },
  });
});

test('the values of a time series are numbers in any notation', async () => {
  const { rows } = await read('points.csv', 'time,value,zip\n1e3,1.50,01\n2026-01-01,"2",01\n', {
    model: 'timeseries',
  });
  expect(rows).toEqual([
    { time: 1000, value: 1.5, zip: '01' },
    { time: '2026-01-01', value: 2, zip: '01' },
  ]);
});

test('a FeatureCollection gets a hint', async () => {
  const { notes } = await read('places.json', '{\n"type": "FeatureCollection", "features": []}');
  expect(notes).toEqual([expect.stringContaining('one document per feature')]);
});

test.each([
  ['csv', 'n,j\n1,[1.50]\n2,2.0\n', 'column j: the zeros'],
  ['jsonl', '{"j": {"a": 1.50}}\n{"j": 2.0}\n', 'trailing zeros'],
] as const)(
  'warns once that a jsonb column drops the zeros of %s',
  async (format, text, warning) => {
    const path = join(folder, `zeros.${format}`);
    writeFileSync(path, text);
    const columns = [{ name: 'j', type: 'json', sql: { type: 'jsonb' } }];
    const choices: ReadOptions = { format };
    const file = await openRecords(path, choices, {
      name: 'c',
      columns,
      sql: {},
    } as unknown as CollectionBody);
    for await (const _ of file.read());
    expect(file.warnings()).toEqual([expect.stringContaining(warning)]);
  },
);
