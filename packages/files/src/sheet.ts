// Reads a CSV file or a workbook as a table. The whole file is surveyed before the first row is returned, so that whatever
// makes it ambiguous or unreadable is found while nothing is stored.
import { plural } from '@themisdb/base';
import type { CollectionBody } from '@themisdb/protocol';
import { declaredTypes } from './cell-json.ts';
import { ColumnType, type FileColumn } from './cell-types.ts';
import { csvGrid } from './csv-grid.ts';
import { isoDate } from './date-notation.ts';
import { addsUp, looksLikeFooter, looksLikeTotals, mayBeTotals } from './footer.ts';
import { isGuarded } from './formula-guard.ts';
import {
  attributesOf,
  distinctNames,
  headerOf,
  isValue,
  mustNotRepeat,
  type Header,
} from './header.ts';
import { IgnoredQuotes } from './ignored-quotes.ts';
import {
  ColumnSurvey,
  decideNotations,
  declaredKind,
  groupedDigits,
  type ColumnKind,
  type Conversion,
  type Layout,
} from './notation.ts';
import { ask, quote, refuse, type FileOptions, type InputFile } from './options.ts';
import { isEmpty, type Grid, type Row } from './row.ts';

/** The collection that gets the rows, or a table that will be made for them. */
export type Target = Pick<CollectionBody, 'columns' | 'schema' | 'sql' | 'model'> | 'new table';

export interface SheetColumn {
  /** The name in the file. */
  readonly name: string;
  readonly attribute: string;
  /** The type that the user has given it. */
  readonly given: 'number' | 'text' | undefined;
}

/** A row whose dates and numbers are in the notation of SQL. */
export interface SheetRow {
  readonly line: number;
  /** One for each column, unless the row has a problem. */
  readonly cells: readonly (string | null)[];
  /** For each cell, whether it is text even if it looks like something else. */
  readonly isText: readonly boolean[];
  readonly problem?: string;
}

export interface Sheet {
  readonly columns: readonly SheetColumn[];
  readonly notes: readonly string[];
  rows(): AsyncIterable<readonly SheetRow[]>;
  /** The types of the columns, if the target is a new table. */
  types(): FileColumn[];
}

const sampleRows = 200;

/** @throws An error for `questionIn`, if an answer of the user would help. */
export async function openSheet(
  file: InputFile,
  options: FileOptions,
  target: Target,
): Promise<Sheet> {
  const grid =
    options.format === 'xlsx'
      ? await (await import('./workbook-grid.ts')).workbookGrid(file, options)
      : await csvGrid(file, options);
  const sample: Row[] = [];
  for await (const rows of grid.rows()) {
    for (const row of rows) if (sample.length < sampleRows && !isEmpty(row)) sample.push(row);
    if (sample.length === sampleRows) break;
  }
  // Quotes say nothing about types if every cell has them.
  const quotesMarkText =
    grid.delimiter === undefined ||
    sample.some(({ cells, quoted }) => cells.some((cell, i) => cell !== '' && quoted[i] !== true));
  const declared = target === 'new table' ? undefined : target.columns;
  const header = headerOf(
    sample,
    options,
    declared,
    ({ quoted }, i) => quotesMarkText && quoted[i] === true,
  );
  if (header === undefined) return { columns: [], notes: [], async *rows() {}, types: () => [] };
  const reader = new SheetReader(grid, header, { ...options, quotesMarkText }, target);
  await reader.survey();
  return reader;
}

interface Column extends SheetColumn {
  readonly index: number;
  readonly heading: string;
  readonly survey: ColumnSurvey | undefined;
  hasCells: boolean;
  hasGaps: boolean;
  /** For a new table. */
  type: ColumnType | undefined;
  convert?: Conversion | undefined;
}

class SheetReader implements Sheet {
  columns: readonly Column[];
  readonly notes: string[];
  readonly #grid: Grid;
  readonly #header: Header;
  readonly #options: FileOptions & { readonly quotesMarkText: boolean };
  #endLine = Infinity;
  readonly #nulls: ReadonlySet<string>;
  readonly #nullLengthMax: number;
  /** Whether a cell that needs its quotes for the delimiter, such as "1,234.50", can be a number. */
  readonly #discountsNeededQuotes: boolean;
  /** Whether a workbook's text can be a date or a local number, which a spreadsheet of another country has not recognized. */
  readonly #readsText: boolean;

  constructor(
    grid: Grid,
    header: Header,
    options: FileOptions & { readonly quotesMarkText: boolean },
    target: Target,
  ) {
    [this.#grid, this.#header, this.#options] = [grid, header, options];
    this.notes = [...grid.notes, ...header.notes];
    this.#nulls = new Set([...(options.strings === true ? [] : ['']), ...(options.nulls ?? [])]);
    this.#nullLengthMax = Math.max(0, ...[...this.#nulls].map(({ length }) => length));
    const headings = header.headings.map((each) => this.#unguarded(each, header.dataLine - 1));
    const names = distinctNames(headings);
    const given = givenTypes(names, options);
    const attributes = attributesOf(names, target === 'new table' ? undefined : target.columns);
    const kindOf = kindsFor(target, options);
    // In an export, which has `_key`, such a cell is known to be text.
    this.#discountsNeededQuotes =
      options.decimal !== undefined || (target === 'new table' && !names.includes('_key'));
    this.#readsText = grid.delimiter === undefined && target === 'new table';
    this.columns = names.map((name, index) => {
      const column = { name, attribute: attributes[index]!, given: given.get(name) };
      const kind = kindOf(column);
      const survey = kind && new ColumnSurvey(name, kind);
      return {
        ...column,
        index,
        heading: headings[index]!,
        survey,
        hasCells: false,
        hasGaps: false,
        type: kind === 'new' ? new ColumnType() : undefined,
      };
    });
  }

  async survey(): Promise<void> {
    const quotes = this.#grid.ignoresQuotes ? new IgnoredQuotes() : undefined;
    let emptyRows = 0;
    let [followsGap, isLastApart] = [false, false];
    // Each row is surveyed when the next one shows that it is not the last.
    let last: Row | undefined;
    let subtotals: Row | undefined;
    for await (const rows of this.#grid.rows())
      for (const row of rows) {
        if (quotes !== undefined && !isEmpty(row))
          quotes.add(row, this.#problemOf(row) !== undefined);
        if (row.line < this.#header.dataLine) continue;
        const isSkipped = this.#isSkipped(row);
        if (isSkipped) emptyRows += row.cells.length > 1 ? 1 : 0;
        else {
          if (last !== undefined) this.#surveyRow(last);
          if (last !== undefined && mayBeTotals(last)) subtotals ??= last;
          isLastApart = followsGap && last !== undefined;
          last = row;
        }
        followsGap = isSkipped;
      }
    if (subtotals !== undefined) await this.#mustBeData(subtotals);
    if (last !== undefined) await this.#surveyLast(last, isLastApart);
    const notes = await this.#decide();
    const hasHeader = this.#options.header !== false;
    if (hasHeader)
      this.columns = this.columns.filter((each) => each.heading !== '' || each.hasCells);
    this.notes.push(...notes, ...(quotes?.notes ?? []));
    if (hasHeader) this.notes.push(...this.columns.flatMap(notesOnName));
    if (emptyRows > 0)
      this.notes.push(
        `skipped ${plural(emptyRows, 'row')} of empty cells; --keep-empty-rows loads such rows as nulls`,
      );
  }

  async *rows(): AsyncIterable<SheetRow[]> {
    for await (const rows of this.#grid.rows())
      yield rows
        .filter(
          (row) =>
            row.line >= this.#header.dataLine && row.line < this.#endLine && !this.#isSkipped(row),
        )
        .map((row) => this.#read(row));
  }

  types(): FileColumn[] {
    return this.columns.map(({ name, given, type }) => ({
      name,
      type: type?.type ?? (given === 'number' ? 'numeric' : 'text'),
      spoiler: type?.spoiler,
    }));
  }

  /** Gives the columns their conversions, and returns the notes on them. */
  async #decide(): Promise<readonly string[]> {
    const { conversions, notes } = decideNotations(
      this.columns.flatMap(({ survey }) => survey ?? []),
      this.#options,
      layoutOf(this.#grid, this.#header),
    );
    for (const column of this.columns)
      column.convert = column.survey && conversions.get(column.survey);
    // The survey has seen the cells as they are written, so converted columns need another pass.
    const converted = this.columns.filter(({ convert, type }) => convert && type);
    for (const column of converted) column.type = new ColumnType();
    for await (const rows of converted.length > 0 ? this.rows() : [])
      for (const { cells, isText } of rows)
        for (const { index, type } of converted)
          if (typeof cells[index] === 'string') type!.add(cells[index], isText[index]!);
    // A column that is text all the same keeps its cells as they are written.
    const texts = converted.filter(({ type }) => type!.type === 'text');
    for (const column of texts) column.convert = undefined;
    return notes.filter((note) => !texts.some(({ name }) => note.startsWith(`column ${name}: `)));
  }

  async #mustBeData(row: Row): Promise<void> {
    if (this.#options.totals !== false && (await this.#addsUp(row)))
      throw ask(
        'totals',
        `line ${row.line} has the totals of the rows above it, but is not the last row`,
        'remove the totals and notes from the file, or add --no-totals to load them',
      );
  }

  /** Totals without a known label show in their sums, and in a cell that is empty or text where all other rows have a value. */
  async #isTotals(row: Row): Promise<boolean> {
    if (looksLikeTotals(row)) return true;
    const standsOut = this.columns.some(({ index, hasCells, hasGaps, survey }) => {
      const cell = row.cells[index] ?? '';
      if (!hasCells || cell === '') return hasCells && !hasGaps;
      const hasValues = survey !== undefined && survey.numbers + survey.dates === survey.cells;
      return hasValues && /^\s*\p{L}/u.test(cell) && !isValue(cell) && !this.#isTyped(row, index);
    });
    return (standsOut || mayBeTotals(row)) && (await this.#addsUp(row));
  }

  #addsUp(row: Row): Promise<boolean> {
    return addsUp(row, this.#header.dataLine, this.#grid.rows());
  }

  /** @param isApart Whether an empty row separates it from the others. */
  async #surveyLast(row: Row, isApart: boolean): Promise<void> {
    const { totals } = this.#options;
    const isFooter = isApart && this.columns.length > 1 && looksLikeFooter(row);
    if (totals === undefined && (isFooter || (await this.#isTotals(row))))
      throw ask(
        'totals',
        `the last row, in line ${row.line}, looks like ${isFooter ? 'a note below the table' : 'the totals of the others'}`,
        'add --totals to skip it, or --no-totals to load it',
      );
    if (totals === true) this.#endLine = row.line;
    else this.#surveyRow(row);
  }

  #surveyRow(row: Row): void {
    if (this.#problemOf(row) !== undefined) return;
    if (this.#options.header === undefined) mustNotRepeat(this.#header, row);
    for (const column of this.columns) {
      const { index, survey, type } = column;
      const written = row.cells[index];
      column.hasGaps ||= written === undefined || written === '';
      if (written === undefined) continue;
      column.hasCells ||= written !== '';
      const cell = this.#unguarded(written, row.line);
      if (survey === undefined || this.#isNull(row, index)) continue;
      type?.add(cell, cell !== written || this.#isQuotedText(row, index));
      if (written !== '' && !this.#isTyped(row, index))
        survey.add(cell, row.line, cell !== written || this.#isText(row, index));
    }
  }

  #read(row: Row): SheetRow {
    const { line } = row;
    const problem = this.#problemOf(row);
    if (problem !== undefined) return { line, cells: [], isText: [], problem };
    const isText: boolean[] = [];
    const cells = this.columns.map(({ index, convert, survey }) => {
      const written = row.cells[index];
      if (written === undefined || this.#isNull(row, index)) {
        isText.push(false);
        return null;
      }
      const cell = this.#unguarded(written, line);
      const isValue =
        survey?.isDeclared === true || (cell === written && !this.#isText(row, index));
      const plain = isValue && !this.#isTyped(row, index) ? convert?.(cell) : undefined;
      isText.push(plain === undefined && (cell !== written || this.#isQuotedText(row, index)));
      return plain ?? cell;
    });
    return { line, cells, isText };
  }

  /** With one column, a blank line is a null, as PostgreSQL's COPY writes it. */
  #isSkipped(row: Row): boolean {
    if (this.#header.headings.length === 1 || !isEmpty(row)) return false;
    return row.cells.length === 1 || this.#options.keepEmptyRows !== true;
  }

  #isNull(row: Row, index: number): boolean {
    const cell = row.cells[index]!;
    if (cell.length > this.#nullLengthMax || !this.#nulls.has(cell)) return false;
    // A workbook has no way to write a placeholder other than as text.
    if (row.quoted[index] !== true || this.#grid.delimiter === undefined) return true;
    return !this.#options.quotesMarkText && this.#options.strings !== true;
  }

  #isQuotedText(row: Row, index: number): boolean {
    if (row.quoted[index] !== true || !this.#options.quotesMarkText) return false;
    return !(this.#readsText && isoDate.test(row.cells[index]!));
  }

  #isText(row: Row, index: number): boolean {
    const { delimiter } = this.#grid;
    if (!this.#isQuotedText(row, index)) return false;
    if (delimiter === undefined) return !this.#readsText || groupedDigits.test(row.cells[index]!);
    return !(this.#discountsNeededQuotes && row.cells[index]!.includes(delimiter));
  }

  /** Whether a workbook stores the cell as a number or a date, which has no notation. */
  #isTyped(row: Row, index: number): boolean {
    return this.#grid.delimiter === undefined && row.quoted[index] !== true;
  }

  #unguarded(cell: string, line: number): string {
    const { formulaGuard, format } = this.#options;
    if (!isGuarded(cell) || formulaGuard === 'keep' || format === 'xlsx') return cell;
    if (formulaGuard === 'undo') return cell.slice(1);
    throw ask(
      'formulaGuard',
      `${quote(cell)} in line ${line} begins with an apostrophe, as an export adds it to text that looks like a formula`,
      'add --formula-guard undo to remove these apostrophes, or --formula-guard keep',
    );
  }

  #problemOf({ cells, problem }: Row): string | undefined {
    const wanted = this.#header.headings.length;
    const { length } = cells;
    if (problem !== undefined || length === wanted) return problem;
    const surplus = length > wanted ? cells.slice(wanted) : this.#header.headings.slice(length);
    if (surplus.every((each) => each === '')) return undefined;
    const mismatch = `the row has ${plural(length, 'cell')}, the header ${wanted}`;
    if (length > wanted) return mismatch;
    return this.#options.padRows === true
      ? undefined
      : `${mismatch}; --pad-rows fills it with nulls`;
  }
}

function layoutOf({ delimiter }: Grid, { headings }: Header): Layout {
  if (delimiter === undefined) return 'workbook';
  if (delimiter === ';') return 'semicolons';
  return delimiter === ',' && headings.length > 1 ? 'commas' : 'other';
}

function givenTypes(
  names: readonly string[],
  { columnTypes }: FileOptions,
): Map<string, 'number' | 'text'> {
  const types = new Map<string, 'number' | 'text'>();
  for (const type of ['number', 'text'] as const)
    for (const name of columnTypes?.[type] ?? []) {
      if (!names.includes(name))
        throw refuse(`--${type} ${name}: the file has no such column; it has ${names.join(', ')}`);
      types.set(name, type);
    }
  return types;
}

/** A column without a kind keeps its cells as they are written. */
function kindsFor(
  target: Target,
  { strings, key }: FileOptions,
): (column: SheetColumn) => ColumnKind | undefined {
  const isNew = target === 'new table';
  const types = declaredTypes(isNew ? {} : target);
  const columns = new Map((isNew ? [] : (target.columns ?? [])).map((each) => [each.name, each]));
  return ({ attribute, given }) => {
    const declared = columns.get(attribute);
    if (declared !== undefined) return declaredKind(declared);
    const type = given ?? types.get(attribute);
    if (type === 'number' || type === 'float') return 'number';
    if (type !== undefined || strings === true) return undefined;
    if (isNew) return 'new';
    return attribute === key ? undefined : 'document';
  };
}

function notesOnName({ heading, name, index }: Column): string[] {
  if (name === '_rev')
    return ['column _rev is not loaded: every document gets a revision of its own'];
  if (name === heading) return [];
  const why = heading === '' ? 'has no name' : `is a second ${heading}`;
  return [`column ${index + 1} ${why}; its values go to ${name}`];
}
