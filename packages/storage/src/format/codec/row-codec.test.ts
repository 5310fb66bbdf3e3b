import { expect, test } from 'vitest';
import { ByteWriter, makeObject, Prng, type Value } from '@themisdb/base';
import type { ColumnSpec } from '@themisdb/catalog';
import { byEffort } from '@themisdb/testing/effort';
import { firstLayout, nextLayout } from '../../catalog/row-layout.ts';
import { randomValue } from '../../testing/random-value.ts';
import { BodyArena } from '../../commit/document.ts';
import { defaultLimits } from '../limits.ts';
import { beginDocument, encodeField } from './encode.ts';
import { PathReader, valueOfPath } from './path-reader.ts';
import { decodeBody } from './row-codec.ts';

const columns: ColumnSpec[] = [
  { name: 'id', type: 'int' },
  { name: 'day', type: 'date' },
  { name: 'at', type: 'timestamp' },
  { name: 'price', type: 'decimal', precision: 15, scale: 2 },
  { name: 'any', type: 'json' },
];
const layout = firstLayout({
  name: 't',
  columns,
  sql: { primaryKey: { name: 'k', columns: ['id'] } },
});
const table = { layout, columns };
const arena = new BodyArena(defaultLimits);

test('every document survives the round trip, and paths read the same values', () => {
  const prng = new Prng(1);
  const names = [...columns.map(({ name }) => name), 'other'];
  const paths = ['_key', ...names].flatMap((name) => [
    { steps: [name] },
    { steps: [name, 'a'] },
    { steps: [name], expandAfter: 1 },
  ]);
  const reader = new PathReader(paths);
  for (let n = 0; n < byEffort(80, 400); n++) {
    const instant = new Date(prng.float() * 2.5e14)
      .toISOString()
      .replace('Z', `${prng.between(100, 999)}Z`);
    const usual = [
      n,
      instant.slice(0, 10),
      instant,
      Math.round((prng.float() - 0.5) * 10 ** prng.below(17)) / 100,
    ];
    const document = makeObject();
    const key = (document['_key'] = prng.pick([`${n}`, 'another']));
    for (const [i, name] of names.entries())
      if (prng.chance(0.9))
        document[name] = (prng.chance(0.8) ? usual[i] : undefined) ?? randomValue(prng, 4);
    const body = arena.encode(table, document, key);
    expect(decodeBody(table, body, 0)).toEqual(document);
    const values: Value[] = [];
    reader.read(body, 0, values, 0, layout);
    expect(values).toEqual(paths.map((path) => valueOfPath(document, path)));
  }
});

test('a row stores neither names nor its key, and a later layout reads it', () => {
  const row = {
    id: 7,
    day: '2024-02-29',
    at: '2024-02-29T12:00:00.000000Z',
    price: 19.99,
    any: null,
  };
  const body = arena.encode(table, row, '7');
  expect(body.length).toBe(8 + 1 + 4 + 9 + 4 + 1);
  const changed: ColumnSpec[] = [
    { name: 'cost', type: 'decimal' },
    { name: 'day', type: 'json' },
  ];
  const next = nextLayout(layout, changed, {
    keptColumns: new Map([['price', 'cost']]),
    missingValues: new Map([['day', { a: 1 }]]),
  });
  expect(decodeBody({ layout: next, columns: changed }, body, 0)).toEqual({
    _key: '7',
    cost: 19.99,
    day: { a: 1 },
  });
  const values: Value[] = [];
  new PathReader([['day', 'a'], ['price'], ['_key']].map((steps) => ({ steps }))).read(
    body,
    0,
    values,
    0,
    next,
  );
  expect(values).toEqual([1, null, '7']);
});

test('the size limit applies to each row, and not to the buffer that many rows share', () => {
  const shared = new BodyArena({ ...defaultLimits, documentBytesMax: 100 });
  for (let id = 0; id < 100; id++) {
    const row = { _key: `${id}`, id, any: [{ a: id }] };
    expect(decodeBody(table, shared.encode(table, row, row._key), 0)).toEqual(row);
  }
  expect(() => shared.encode(table, { any: Array(200).fill([1]) }, 'k')).toThrow(
    'larger than 100 bytes',
  );
});

test('a vector takes four bytes for each component, unless that would change it', () => {
  const own: ColumnSpec[] = [{ name: 'v', type: 'array', sql: { type: 'vector' } }];
  const format = { columns: own, layout: firstLayout({ name: 't', columns: own }) };
  const encode = (v: Value): Uint8Array => arena.encode(format, { v }, 'k');
  const vector = [0.1, -0.012345679, -0, 7, 1e-30, 3e38];
  expect(encode(vector).length - encode([]).length).toBe(4 * vector.length);
  for (const v of [vector, [0.5, 1 / 3], [1e300], [0.5, null]])
    expect(decodeBody(format, encode(v), 0)['v']).toEqual(v);
});

test('a document that repeats a long text is refused before all of it is encoded', () => {
  const limits = { ...defaultLimits, documentBytesMax: 1000 };
  const texts = Array.from({ length: 100 }, (_, n) => 'x'.repeat(500 + n));
  for (const value of [texts, Object.fromEntries(texts.map((text) => [text, 1]))]) {
    const out = new ByteWriter();
    beginDocument(out, 1, limits);
    expect(() => encodeField(out, value, limits)).toThrow('is larger than 1000 bytes');
    expect(out.length).toBeLessThan(2100);
  }
});
