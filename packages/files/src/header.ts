import { attributeFor, type ColumnBody } from '@themisdb/protocol';
import { isoDate, localDate } from './date-notation.ts';
import { readNumber } from './number-notation.ts';
import { ask, quote, type Answers } from './options.ts';
import { isEmpty, type Row } from './row.ts';

/** Whether a cell looks like a number or a date, as a heading seldom does. */
export function isValue(written: string): boolean {
  const cell = written.trim();
  return (
    isoDate.test(cell) ||
    (readNumber(cell, 'point') ?? readNumber(cell, 'comma') ?? localDate(cell)) !== undefined
  );
}

export const filledOf = ({ cells }: Row): string[] => cells.filter((cell) => cell.trim() !== '');

export interface Header {
  /** The first line that may have data. */
  readonly dataLine: number;
  /** As they are written. A column without a name has an empty heading. */
  readonly headings: readonly string[];
  readonly notes: readonly string[];
}

/**
 * Takes the header from the first rows of a file, and asks if they have a title, or only data.
 *
 * @param isText Whether a cell of a row is marked as text.
 */
export function headerOf(
  sample: readonly Row[],
  answers: Answers,
  declared: readonly ColumnBody[] | undefined,
  isText: (row: Row, column: number) => boolean,
): Header | undefined {
  const [first, ...rest] = sample.filter((row) => !isEmpty(row));
  if (first === undefined) return undefined;
  if (first.problem !== undefined)
    throw ask(
      'quotes',
      `the quotes in line ${first.line}, the first row, do not match`,
      'if they are part of the text, add --no-quotes; if the line is a title, add --skip',
    );
  const headings = first.cells.map((cell) => cell.trim());
  const isKnown = attributesOf(headings, declared).every((name) =>
    declared?.some((column) => column.name === name),
  );
  const below = answers.skip === undefined && !isKnown ? headerBelow(first, rest) : undefined;
  if (below !== undefined)
    throw ask(
      'skip',
      `line ${first.line}, ${quote(filledOf(first)[0] ?? '')}, looks like a title above a table that begins in line ${below.line}`,
      `add --skip ${below.line - 1}, or --skip ${first.line - 1} if it is the header (with --delimiter, if the cells are split wrongly)`,
    );
  if (answers.header === false)
    return {
      dataLine: first.line,
      headings: headings.map((_, i) => declared?.[i]?.name ?? ''),
      notes: [],
    };
  if (answers.skip === undefined && !isKnown) mustBeOneRow(rest, isText);
  const values = headings.filter((cell, i) => !isText(first, i) && isValue(cell));
  const header = { dataLine: first.line + 1, headings, notes: [] };
  if (answers.header === true || isKnown || values.length === 0) return header;
  const reason = `line ${first.line} looks like data and not like a header, because of ${quote(values[0]!)}`;
  const areYears = values.length > 1 && values.every((cell) => /^(19|20)\d\d$/.test(cell));
  if (areYears) return { ...header, notes: [`${reason}; if it is data, add --no-header`] };
  throw ask('header', reason, 'add --no-header, or --header if it has the names of the columns');
}

/** Returns a later row that is more likely the header than the first. */
function headerBelow(first: Row, rest: readonly Row[]): Row | undefined {
  const filled = filledOf(first).length;
  // An index that pandas or R has written has no heading.
  const width = filled + (first.cells[0] === '' ? 1 : 0);
  const widest = Math.max(0, ...rest.map((row) => filledOf(row).length));
  return rest.slice(0, 10).find((row, i) => {
    const [cells, later] = [filledOf(row), rest.slice(i + 1)];
    const alike = later.filter((each) => each.cells.length === row.cells.length);
    if (cells.length < 2 || 2 * alike.length < later.length) return false;
    const isTitle = filled === 1 && width < cells.length && 2 * cells.length > widest;
    if (isTitle || later.length === 0) return isTitle;
    const isAfterGap =
      row.line > (rest[i - 1] ?? first).line + 1 && !hasLineEnd(rest[i - 1] ?? first);
    const headsValues = row.cells.some((_, at) =>
      later.every(({ cells }) => isValue(cells[at] ?? '')),
    );
    return (
      !cells.some(isValue) &&
      cells.length >= widest - 1 &&
      (cells.length > width || (isAfterGap && headsValues))
    );
  });
}

/** Asks about a second row that has only text, where the later rows have numbers or dates. */
function mustBeOneRow(
  [second, ...later]: readonly Row[],
  isText: (row: Row, column: number) => boolean,
): void {
  if (second === undefined || later.length < 2 || second.cells.some(isValue)) return;
  const above = second.cells.filter((_, at) =>
    later.every((row) => !isText(row, at) && isValue(row.cells[at] ?? '')),
  );
  // A row of data would have one placeholder in all these columns.
  if (new Set(above).size < 2) return;
  throw ask(
    'skip',
    `line ${second.line} looks like a header or like units, because it has ${quote(above.find((cell) => cell !== '')!)} above numbers or dates`,
    `add --skip ${second.line - 1} if it is the header, or --skip 0 if it is data, or else remove it`,
  );
}

/** Files that were joined, and printed pages, have their header more than once. */
export function mustNotRepeat({ headings }: Header, { cells, line }: Row): void {
  // A byte order mark before the first cell makes its quotes part of the text.
  const isRepeated = (heading: string, i: number): boolean =>
    cells[i]?.trim() === heading ||
    (cells[i]?.[0] === '\ufeff' && cells[i].slice(2, -1) === heading);
  if (headings.length > 1 && headings.every(isRepeated))
    throw ask(
      'header',
      `line ${line} repeats the header`,
      'remove it, or add --header if it is data',
    );
}

const hasLineEnd = ({ cells }: Row): boolean => cells.some((cell) => /[\r\n]/.test(cell));

/** Names the columns that have no heading or a repeated one, so that none is lost. */
export function distinctNames(headings: readonly string[]): string[] {
  const taken = new Set(headings);
  const seen = new Map<string, number>();
  return headings.map((heading, i) => {
    const count = (seen.get(heading) ?? 0) + 1;
    seen.set(heading, count);
    if (heading !== '' && count === 1) return heading;
    const stem = heading === '' ? 'column' : `${heading}_`;
    let number = heading === '' ? i + 1 : count;
    while (taken.has(`${stem}${number}`)) number++;
    taken.add(`${stem}${number}`);
    return `${stem}${number}`;
  });
}

/** The attribute for each name. A name may differ in case from a declared column, if no other name or column matches. */
export function attributesOf(
  names: readonly string[],
  declared: readonly ColumnBody[] | undefined,
): string[] {
  const attributes = names.map((name) => attributeFor(name, declared, names));
  const alike = (all: readonly string[], name: string): string[] =>
    all.filter((each) => each.toLowerCase() === name.toLowerCase());
  const columns = (declared ?? []).map(({ name }) => name);
  return attributes.map((name) => {
    const matches = alike(columns, name);
    return matches.length === 1 && alike(attributes, name).length === 1 ? matches[0]! : name;
  });
}
