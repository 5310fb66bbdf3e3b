import Papa from 'papaparse';
import { csvRows } from './csv-rows.ts';
import { readNumber } from './number-notation.ts';
import { ask, extensionOf, quote, type Answers, type InputFile } from './options.ts';
import type { Grid } from './row.ts';
import { lineEnds, textOf } from './text.ts';

const sampleLength = 64 * 1024;
const delimiters = [',', ';', '\t', '|'];

export async function csvGrid(file: InputFile, answers: Answers): Promise<Grid> {
  const textAfter = (lines: number): AsyncIterable<string> =>
    withoutLines(textOf(file, answers.encoding), lines);
  // Excel takes the delimiter from a first line such as `sep=;`.
  const named = /^"?sep=(.)"?[,;\t]*\n/i.exec(await sampleOf(textAfter(0)))?.[1];
  const skipped = Math.max(answers.skip ?? 0, named === undefined ? 0 : 1);
  const sample = (await sampleOf(textAfter(skipped))).replace(/^\s*\n/, '');
  const header = sample.replaceAll(/"[^"]*"/g, '"').split('\n', 1)[0]!;
  // MySQL, SQLite and PostgreSQL write TSV without quoting, so a quote there is part of the text.
  const isTsv = extensionOf(file.name) === 'tsv' && (sample.includes('\t') || !/[,;]/.test(header));
  const delimiter =
    answers.delimiter ?? named ?? (isTsv ? '\t' : delimiterOf(sample, header, answers));
  const headings = header.split(delimiter);
  const isPadded =
    headings.length > 1 &&
    headings.slice(1).every((each, i) => each.startsWith(' ') || headings[i]!.endsWith(' '));
  const dialect = { delimiter, isPadded, hasQuotes: answers.quotes ?? !isTsv };
  return {
    delimiter,
    ignoresQuotes: isTsv && answers.quotes === undefined,
    notes: isPadded
      ? ['the header has spaces around its cells, so they are removed in all rows']
      : [],
    rows: () => csvRows(textAfter(skipped), dialect, skipped + 1),
  };
}

async function* withoutLines(text: AsyncIterable<string>, count: number): AsyncIterable<string> {
  let left = count;
  for await (const piece of text) {
    let start = 0;
    for (const end of left === 0 ? [] : piece.matchAll(lineEnds)) {
      start = end.index + end[0].length;
      if (--left === 0) break;
    }
    if (left === 0) yield piece.slice(start);
  }
}

async function sampleOf(text: AsyncIterable<string>): Promise<string> {
  let sample = '';
  for await (const piece of text) {
    sample += piece;
    if (sample.length >= sampleLength) break;
  }
  return sample.slice(0, sampleLength).replaceAll(lineEnds, '\n');
}

function delimiterOf(sample: string, header: string, { skip }: Answers): string {
  const inHeader = delimiters.filter((each) => header.includes(each));
  const best = guess(sample, inHeader);
  if (best === undefined) {
    // The first line may be a title, which the check of the header will report.
    const rest = sample.slice(sample.indexOf('\n') + 1).replaceAll(/"[^"]*"/g, '');
    // A spreadsheet writes one column of decimal commas without any semicolon.
    const withComma = rest
      .split('\n')
      .slice(0, -1)
      .filter((line) => line.includes(','));
    const areNumbers = withComma.every((line) => readNumber(line, 'comma') !== undefined);
    if (inHeader.length === 0 && withComma.length > 0 && areNumbers) return ';';
    const below = skip === undefined ? guess(rest, delimiters) : undefined;
    return below ?? guess(header, inHeader) ?? ',';
  }
  const fitting = inHeader.filter((each) => splitsEvenly(sample, each));
  if (fitting.length < 2) return best;
  throw ask(
    'delimiter',
    `the first rows can be split at ${fitting.map(quote).join(' or at ')}`,
    'choose one with --delimiter',
  );
}

const preview = { newline: '\n', preview: 10, skipEmptyLines: true } as const;

function guess(sample: string, delimitersToGuess: string[]): string | undefined {
  const { meta, errors } = Papa.parse(sample, { ...preview, delimitersToGuess });
  return errors.some(({ type }) => type === 'Delimiter') ? undefined : meta.delimiter;
}

function splitsEvenly(sample: string, delimiter: string): boolean {
  const { data, errors } = Papa.parse<string[]>(sample, { ...preview, delimiter });
  return errors.length === 0 && data.every(({ length }) => length === data[0]!.length);
}
