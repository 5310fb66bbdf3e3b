import { parse } from 'csv-parse/sync';
import { expect, test } from 'vitest';
import { Prng } from '@themisdb/base';
import { seedsByEffort } from '@themisdb/testing/effort';
import { csvRows } from './csv-rows.ts';
import { guardFormula, isGuarded } from './formula-guard.ts';
import { jsonValues } from './json-array.ts';
import { replaceScalars } from './json-tokens.ts';
import { memoryFile } from './testing/memory-file.ts';
import { textOf } from './text.ts';

const seeds = seedsByEffort(10, 100, 1000);
const ends = ['\n', '\r\n', '\r'];

function textFrom(random: Prng, parts: readonly string[]): string {
  return Array.from({ length: random.below(5) }, () => random.pick(parts)).join('');
}

async function allOf<T>(batches: AsyncIterable<readonly T[]>): Promise<T[]> {
  const all: T[] = [];
  for await (const batch of batches) all.push(...batch);
  return all;
}

test.each(seeds)('CSV is split as csv-parse splits it, seed %i', async (seed) => {
  const random = new Prng(seed);
  const cell = (): string =>
    random.chance(0.5)
      ? textFrom(random, ['a', ' ', 'é', '🙂'])
      : `"${textFrom(random, ['a', ',', '""', ' ', ...ends])}"`;
  const text = Array.from({ length: 30 }, () => `${cell()},${cell()}${random.pick(ends)}`).join('');
  const pieces = textOf(memoryFile('a', text, 1 + random.below(40)));
  const dialect = { delimiter: ',', hasQuotes: true, isPadded: false };
  const rows = await allOf(csvRows(pieces, dialect, 1));
  expect(
    rows.map(({ cells, quoted }) => cells.map((each, i) => [each, quoted[i] === true])),
  ).toEqual(
    parse(text, {
      record_delimiter: ['\r\n', '\n', '\r'],
      cast: (each, { quoting }) => [each, quoting],
    }),
  );
});

test.each(seeds)('JSON is cut at its values, with their spelling, seed %i', async (seed) => {
  const random = new Prng(seed);
  const parts = [
    'a',
    'é',
    '🙂',
    '\\"',
    '\\\\',
    '\\n',
    '\\u0024',
    '\\ud83d\\ude42',
    '\\ud83d',
    '}',
    ',',
  ];
  const scalar = (): string =>
    random.chance(0.7) ? `"${textFrom(random, parts)}"` : random.pick(['1.10', '-2e+30', 'null']);
  const values = Array.from({ length: 30 }, () =>
    random.chance(0.2) ? scalar() : `{"é": ${scalar()} , "b":[${scalar()}]}`,
  );
  const text = `[${values.join(`,${random.pick(ends)}`)}]`;
  const pieces = textOf(memoryFile('a', text, 1 + random.below(40)));
  expect(await allOf(jsonValues(pieces, true))).toEqual(
    values.map((json, i) => ({ json, line: i + 1 })),
  );
  for (const value of [scalar(), '"open', scalar(), 'tru', scalar()]) {
    const record = `{"a":${value},"b":2}`;
    const isValid = !['"open', 'tru'].includes(value);
    expect(replaceScalars(record, ({ attribute, json }) => (attribute === 'b' ? '3' : json))).toBe(
      isValid ? `{"a":${value},"b":3}` : record,
    );
  }
});

test.each([
  ['[{"a":1},\n{"a":\nNaN},\n{"a":3}]', 3, '"NaN" is not valid'],
  ['[{"a":1},\n/* {"a":2}]', 2, 'is not valid'],
  ['[{"a":1},\n{"a":"x},\n{"a":3}]', 2, 'is not valid'],
  ['[{"a":1}]\n{"a":2}', 2, 'outside the values'],
  ['[{"a":1},\n{"a":2\n', 2, 'not closed'],
])('%j is read up to line %i', async (text, line, problem) => {
  for (const pieceBytes of [1, 7, 100])
    expect(await allOf(jsonValues(textOf(memoryFile('a', text, pieceBytes)), true))).toEqual([
      { line: 1, json: '{"a":1}' },
      { line, error: { code: 'BAD_JSON', message: expect.stringContaining(problem) as string } },
    ]);
});

test.each(seeds)('the guard against formulas can be undone, seed %i', (seed) => {
  const random = new Prng(seed);
  for (let i = 0; i < 100; i++) {
    const text = textFrom(random, ["'", '=', '-', '@', '+', '\t', '1', 'a']);
    const cell = guardFormula(text);
    expect(cell).not.toMatch(/^[=+@\t]|^-(?!1+$)/);
    expect(isGuarded(cell) ? cell.slice(1) : cell).toBe(text);
  }
});
