import { parse } from 'csv-parse/sync';
import { Prng } from '@themisdb/base';
import { expect, test } from 'vitest';
import { CsvText } from './csv-text.ts';

function readAll(text: string, delimiter = ','): unknown[] {
  const csv = new CsvText(text, { delimiter, line: 1 });
  const out: unknown[] = [];
  while (!csv.isAtEnd) {
    const found = csv.read();
    if (found === 'record') out.push([csv.line, ...csv.cells]);
    else if (found !== 'blank') {
      out.push([csv.line, found]);
      csv.skipLine();
    }
  }
  return out;
}

const lineEnds = ['\r\n', '\n', '\r'];
const pieces = ['a', '1', ' ', 'é', '27" w', '', ',', '""', '\n', '\r\n', '\r', '🙂', ';'];

/** Returns a random cell, quoted when necessary and sometimes when not. */
function randomCell(random: Prng): string {
  let text = '';
  for (let n = random.below(4); n > 0; n--) text += pieces[random.below(pieces.length)]!;
  const mustQuote = /[,\n\r]/.test(text) || text.startsWith('"');
  return mustQuote || random.below(4) === 0 ? `"${text.replaceAll('"', '""')}"` : text;
}

test.each([1, 2, 3, 4])('parses like a reference CSV library, seed %i', (seed) => {
  const random = new Prng(seed);
  for (let round = 0; round < 300; round++) {
    const end = (): string => lineEnds[random.below(lineEnds.length)]!;
    const rows = Array.from({ length: 1 + random.below(5) }, () =>
      Array.from({ length: 1 + random.below(4) }, () => randomCell(random)).join(','),
    );
    const text =
      rows.reduce((all, row) => all + end() + row) + (random.below(2) === 0 ? end() : '');
    const expected = parse(text, {
      relax_quotes: true,
      relax_column_count: true,
      skip_empty_lines: true,
      record_delimiter: lineEnds,
    });
    const cells = readAll(text).map((record) => (record as unknown[]).slice(1));
    expect(cells, JSON.stringify(text)).toEqual(expected);
  }
});

test('records have line numbers, and malformed ones are skipped individually', () => {
  const text = 'a,"two\nlines"\n\nb,27" wide\n"x"y,1\nc,"open\nd,1\n';
  expect(readAll(text)).toEqual([
    [1, 'a', 'two\nlines'],
    [4, 'b', '27" wide'],
    [5, 'odd'],
    [6, 'open'],
    [7, 'd', '1'],
  ]);
});
