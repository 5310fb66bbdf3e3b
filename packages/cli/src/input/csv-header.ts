import { themisError } from '@themisdb/protocol';
import type { Place } from './chunk.ts';
import { CsvText } from './csv-text.ts';
import { lineBlocks } from './line-blocks.ts';
import { startOfLine } from './line-ends.ts';
import type { TextSource } from './text-source.ts';

export interface CsvHeader {
  readonly columns: readonly string[];
  readonly delimiter: string;
  /** Whether a quoted cell is text even if it looks like a number. False if every cell is quoted. */
  readonly quotedIsText: boolean;
  /** Notes for the user about generated column names and skipped columns. */
  readonly notes: readonly string[];
  readonly end: Place;
}

const sampleBytes = 64 * 1024;

/** Reads the header record and detects the file's dialect from its first lines. */
export async function readCsvHeader(
  source: TextSource,
  givenDelimiter: string | undefined,
  hasQuotes: boolean,
): Promise<CsvHeader | undefined> {
  const start = { bytes: 0, line: 1 };
  for await (const { bytes } of lineBlocks(source, { start, chunkBytes: sampleBytes })) {
    const text = bytes.toString();
    const delimiter = givenDelimiter ?? delimiterOf(text);
    const csv = new CsvText(text, { delimiter, hasQuotes, line: 1 });
    let found = csv.read();
    while (found === 'blank' && !csv.isAtEnd) found = csv.read();
    if (found === 'blank') return undefined;
    if (found !== 'record') {
      throw themisError('INVALID_FIELD', {
        message: `the quotes in line ${csv.line} of ${source.path}, the header, do not match`,
      });
    }
    const { names, notes } = namesOf(csv.cells);
    if (!hasQuotes && text.split(/[\r\n]/).some((row) => row.split(delimiter).some(looksQuoted)))
      notes.push(
        'quotes are loaded as part of their cells; if they only enclose cells, use --quotes',
      );
    const line = csv.nextLine;
    const end = { bytes: startOfLine(bytes, line), line };
    const isUnquoted = (): boolean => csv.cells.some((cell, i) => cell !== '' && !csv.isQuoted[i]);
    let quotedIsText = isUnquoted();
    while (!quotedIsText && !csv.isAtEnd && csv.read() !== 'open') quotedIsText = isUnquoted();
    return { columns: names, delimiter, quotedIsText, notes, end };
  }
  return undefined;
}

const looksQuoted = (cell: string): boolean => /^".*"$/.test(cell);

/** Picks the delimiter that occurs most often outside quotes in the first line. */
function delimiterOf(text: string): string {
  const line = (/^\s*(.*)/.exec(text)?.[1] ?? '').replaceAll(/"[^"]*"/g, '');
  const count = (delimiter: string): number => line.split(delimiter).length;
  return [',', ';', '\t', '|'].reduce((best, next) => (count(next) > count(best) ? next : best));
}

/** Generates names for unnamed and duplicate columns, so that no column is lost. */
function namesOf(cells: readonly string[]): { names: string[]; notes: string[] } {
  const given = cells.map((cell) => cell.trim());
  const taken = new Set(given);
  const seen = new Set<string>();
  const notes: string[] = [];
  const names = given.map((name, i) => {
    if (name !== '' && !seen.has(name)) {
      seen.add(name);
      return name;
    }
    const stem = name === '' ? 'column' : `${name}_`;
    let number = name === '' ? i + 1 : 2;
    while (taken.has(`${stem}${number}`)) number++;
    const made = `${stem}${number}`;
    taken.add(made);
    const why = name === '' ? 'has no name' : `is a second ${name}`;
    notes.push(`column ${i + 1} ${why}; its values go to ${made}`);
    return made;
  });
  if (seen.has('_rev'))
    notes.push('column _rev is not loaded: every document gets a revision of its own');
  return { names, notes };
}
