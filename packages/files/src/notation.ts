// Decides how the dates and numbers of a file are written, once for each column.
//
// Each cell has a reading for each notation in which it is valid. A column's notation must be valid for all its cells. If several
// are, and they give different values, the user's answer decides, or else a convention that is safe. Otherwise the user is asked.
import type { ColumnBody } from '@themisdb/protocol';
import { isoDate, localDate } from './date-notation.ts';
import { numberReadings, readNumber } from './number-notation.ts';
import {
  ask,
  dateOrders,
  quote,
  refuse,
  type Answers,
  type DateOrder,
  type DecimalMark,
} from './options.ts';

/** What the target needs. A `new` column gets its type from its cells, and in a `document` each cell has its own type. */
export type ColumnKind = 'date' | 'integer' | 'number' | 'new' | 'document';

export function declaredKind({ type, sql }: ColumnBody): ColumnKind | undefined {
  const name = sql?.type ?? type;
  if (/^(date|timestamp(tz)?)$/.test(name)) return 'date';
  if (/^int\d?$/.test(name)) return 'integer';
  return /^(float\d?|numeric|decimal)$/.test(name) ? 'number' : undefined;
}

/** Whether an import could rewrite this text as a date or a number. */
export function hasLocalNotation(text: string): boolean {
  if (!/\d/.test(text)) return false;
  const { point, comma } = numberReadings(text);
  return (point ?? comma ?? text) !== text || localDate(text) !== undefined;
}

/** Whether SQL would take the month first in this cell, whose form has kept it out of the decision for its column. */
export function hasUndecidedDate({ type, sql }: ColumnBody, cell: string): boolean {
  return (
    /date|timestamp|^_?ts.*range/.test(sql?.type ?? type) &&
    /(?<![\d:./-])\d\d?([./ -])\d\d?\1\d\d(?!\d?:)/.test(cell)
  );
}

/** Digits in groups, which may be a code as well as a number: `555 123 456` or `10.100.200.123`. */
export const groupedDigits: RegExp = /^\+?\d+(( \d+)+|(\.\d{2,3})+\.\d{3})$/;

const octet = '(25[0-5]|2[0-4]\\d|1\\d\\d)';
const telephoneOrAddress = new RegExp(`^(\\+.*|\\d+(\\.${octet}){3})$`);
const telephoneOrAmount = /^\+?(?=( ?\d){7})\d+( \d+)+$/;

/** Rewrites a cell in the notation of SQL, or returns undefined if it is not a value of the column's kind. */
export type Conversion = (cell: string) => string | undefined;

interface Sighting {
  readonly cell: string;
  readonly line: number;
}

interface Doubt<Notation extends string> extends Sighting {
  readonly readings: Partial<Record<Notation, string>>;
}

const describe = ({ cell, line }: Sighting): string => `${quote(cell)} in line ${line}`;

/** The notations that are valid for all cells so far. */
class Candidates<Notation extends string> {
  left: readonly Notation[];
  #narrowedBy: Sighting | undefined;
  conflict: readonly [Sighting, Sighting] | undefined;
  /** For each pair of notations, the first cell that they read differently. */
  readonly #doubts: (Doubt<Notation> | undefined)[] = [];
  readonly #pairs: readonly (readonly [Notation, Notation])[];

  constructor(all: readonly Notation[]) {
    this.left = all;
    this.#pairs = all.flatMap((one, i) => all.slice(0, i).map((other) => [one, other] as const));
  }

  add(readings: Partial<Record<Notation, string>>, cell: string, line: number): void {
    if (!this.left.every((each) => each in readings)) {
      const left = this.left.filter((each) => each in readings);
      if (left.length === 0) this.conflict ??= [this.#narrowedBy!, { cell, line }];
      else [this.left, this.#narrowedBy] = [left, { cell, line }];
    }
    if (this.left.length > 1)
      for (const [i, [one, other]] of this.#pairs.entries())
        if (readings[one] !== readings[other]) this.#doubts[i] ??= { cell, line, readings };
  }

  /** A cell whose value depends on the choice among the notations that are left. */
  get doubt(): Doubt<Notation> | undefined {
    return this.#doubts.find(
      (doubt, i) =>
        doubt !== undefined && this.#pairs[i]!.every((each) => this.left.includes(each)),
    );
  }

  /** The notation that the cells prove. */
  get proven(): Notation | undefined {
    return this.left.length === 1 && this.conflict === undefined ? this.left[0] : undefined;
  }
}

const plainInteger = /^-?\d+$/;
const plainFraction = /^-?\d+(\.\d+)?$/;

/** What the cells of one column show about its notation. */
export class ColumnSurvey {
  readonly name: string;
  readonly kind: ColumnKind;
  readonly marks: Candidates<DecimalMark> = new Candidates(['point', 'comma']);
  /** By the separator of the dates. */
  readonly orders: Map<string, Candidates<DateOrder>> = new Map();
  cells = 0;
  numbers = 0;
  dates = 0;
  hasShortYears = false;
  /** Whether a number has more than digits and a decimal point. */
  hasLocalNumbers = false;
  /** Whether all such numbers could be codes. */
  looksLikeCodes = true;
  /** Whether they are more likely codes even where spreadsheets group digits in this way. */
  areCodes = true;
  /** Whether they are all as long as telephone numbers, and grouped by plain spaces, which spreadsheets do not write. */
  mayBeTelephones = true;
  /** Whether a cell such as `1.234` is a plain fraction, but a thousand times as much with a decimal comma. */
  hasAmbiguousPoint = false;
  /** The first cell such as `1,2`, which may be a list of two integers. */
  pair: Sighting | undefined;
  /** Whether a cell such as `1,05` or `1.234,5` has a comma that can only be a decimal mark. */
  hasDecimalComma = false;

  constructor(name: string, kind: ColumnKind) {
    this.name = name;
    this.kind = kind;
  }

  get isDeclared(): boolean {
    return this.kind !== 'new' && this.kind !== 'document';
  }

  /** @param isText The file marks the cell as text, which only a declared type overrides. */
  add(written: string, line: number, isText: boolean): void {
    this.cells++;
    if (isText && !this.isDeclared) return;
    if (this.#addPlain(written)) return;
    const cell = written.trim();
    if (this.kind !== 'date' && this.#addNumber(cell, line, written)) return;
    if (this.kind !== 'date' && this.kind !== 'new') return;
    const date = localDate(cell);
    if (date !== undefined || isoDate.test(cell)) this.dates++;
    if (date === undefined) return;
    this.hasShortYears ||= date.hasShortYear;
    if (!this.orders.has(date.separator))
      this.orders.set(date.separator, new Candidates(dateOrders));
    this.orders.get(date.separator)!.add(date.readings, cell, line);
  }

  /** Counts the common cells that show nothing new, and returns whether this is one. */
  #addPlain(cell: string): boolean {
    if (isoDate.test(cell)) this.dates++;
    else if ((this.marks.proven === 'point' ? plainFraction : plainInteger).test(cell))
      this.numbers++;
    else return !/^\s*([-+−(.,]*\d|[a-z]{3,9}\.? \d\d?,? \d{4})/i.test(cell);
    return true;
  }

  #addNumber(cell: string, line: number, written: string): boolean {
    const readings = numberReadings(cell);
    if ((readings.point ?? readings.comma) === undefined) return false;
    this.numbers++;
    this.marks.add(readings, cell, line);
    this.hasAmbiguousPoint ||= readings.point === cell && (readings.comma ?? cell) !== cell;
    if (readings.point === written) return true;
    this.hasLocalNumbers = true;
    if (readings.point === undefined && cell.includes(','))
      if (/^\d+,(0|[1-9]\d*)$/.test(cell)) this.pair ??= { cell, line };
      else this.hasDecimalComma = true;
    this.looksLikeCodes &&= groupedDigits.test(cell);
    this.areCodes &&= this.looksLikeCodes && telephoneOrAddress.test(cell);
    this.mayBeTelephones &&= telephoneOrAmount.test(cell);
    return true;
  }
}

export interface Decisions {
  /** Only for the columns that need one. */
  readonly conversions: ReadonlyMap<ColumnSurvey, Conversion>;
  readonly notes: readonly string[];
}

/**
 * What separates the values of a file. Commas, in CSV or JSON, are written where the decimal mark is a point, and semicolons where it is
 * a comma. Any `other` delimiter, or none in a file of one column, is the same in all countries, and so is a workbook.
 */
export type Layout = 'commas' | 'semicolons' | 'workbook' | 'other';

/** @throws INVALID_FIELD if a column is ambiguous or mixes notations. */
export function decideNotations(
  columns: readonly ColumnSurvey[],
  answers: Answers,
  layout: Layout,
): Decisions {
  const dates = columns.filter((column) => holdsDates(column, answers));
  const hasDottedDates = dates.some(({ orders }) => orders.has('.'));
  const suggestsPoint = layout === 'commas' && !hasDottedDates;
  const numeric = columns.filter((column) => holdsNumbers(column, answers, layout, suggestsPoint));
  const hasDecimalCommas =
    layout === 'semicolons' || hasDottedDates || numeric.some((each) => each.hasDecimalComma);
  const numbers = numeric.filter((column) => hasDecimalCommas || !holdsLists(column, answers));
  const provenMarks = new Set(numbers.map(({ marks }) => marks.proven));
  const conversions = new Map<ColumnSurvey, Conversion>();
  const notes: string[] = [];
  for (const column of dates) {
    const orders = new Map(
      [...column.orders.keys()].map((each) => [each, orderOf(column, each, dates, answers)]),
    );
    conversions.set(column, (cell) => {
      const date = localDate(cell.trim());
      return date === undefined ? undefined : date.readings[orders.get(date.separator)!];
    });
    const names = [...new Set(orders.values())].map((each) => orderNames[each]).join(' or ');
    const years = column.hasShortYears ? ', with years from 1970 to 2069' : '';
    notes.push(`column ${column.name}: dates are read as ${names}${years}`);
  }
  for (const column of numbers) {
    const mark = markOf(column, provenMarks, suggestsPoint, answers);
    const isPlain = mark === 'point' && !column.hasLocalNumbers;
    if (!isPlain) conversions.set(column, (cell) => readNumber(cell.trim(), mark));
    if (!isPlain || (answers.decimal === 'comma' && column.marks.proven === 'point'))
      notes.push(`column ${column.name}: numbers are read with a decimal ${mark}`);
  }
  for (const column of columns)
    if (column.hasShortYears && column.dates === column.cells && !dates.includes(column))
      notes.push(
        `column ${column.name} stays text; if it has dates with years of two digits, --date-order reads them`,
      );
  for (const column of columns) {
    const isGrouped = column.hasLocalNumbers && !column.areCodes && column.numbers === column.cells;
    if (isGrouped && !numeric.includes(column))
      notes.push(
        `column ${column.name} keeps its groups of digits as text; if they are amounts, --number ${column.name} reads them`,
      );
  }
  return { conversions, notes };
}

function holdsDates(column: ColumnSurvey, { dateOrder }: Answers): boolean {
  if (column.orders.size === 0) return false;
  // 1.2.10 may be a version.
  const isCertain = !column.hasShortYears || dateOrder !== undefined;
  return column.kind === 'date' || (column.dates === column.cells && isCertain);
}

function holdsNumbers(
  column: ColumnSurvey,
  { decimal }: Answers,
  layout: Layout,
  suggestsPoint: boolean,
): boolean {
  const { kind, numbers, cells, hasLocalNumbers, looksLikeCodes, areCodes } = column;
  if (kind === 'number' || kind === 'integer') return true;
  if (hasLocalNumbers && areCodes) return false;
  // In a document, 1.234 would become a fraction even if the rest of its column is text.
  if (kind === 'document' && column.hasAmbiguousPoint && (!suggestsPoint || decimal === 'comma'))
    return true;
  const mayGroupDigits = layout === 'semicolons' || layout === 'workbook';
  const mayBeCodes = column.mayBeTelephones || (looksLikeCodes && !mayGroupDigits);
  if (hasLocalNumbers && mayBeCodes && decimal === undefined) return false;
  return kind === 'new' ? numbers === cells : 2 * numbers >= cells;
}

/** For a file in which nothing else shows a decimal comma. */
function holdsLists(column: ColumnSurvey, { decimal }: Answers): boolean {
  const { name, pair, isDeclared, marks } = column;
  if (pair === undefined || isDeclared || marks.conflict !== undefined) return false;
  if (decimal !== undefined) return decimal === 'point';
  throw ask(
    'decimal',
    `in column ${name}, ${describe(pair)} can be ${readNumber(pair.cell, 'comma')} or a list`,
    'add --decimal comma for the first, or --decimal point to keep the text',
  );
}

const orderNames = { dmy: 'day, month, year', mdy: 'month, day, year', ymd: 'year, month, day' };

function orderOf(
  column: ColumnSurvey,
  separator: string,
  all: readonly ColumnSurvey[],
  { dateOrder }: Answers,
): DateOrder {
  const { left, doubt, conflict } = column.orders.get(separator)!;
  if (conflict !== undefined) throw mixed(column, 'orders of day and month', conflict);
  if (doubt === undefined) return left[0]!;
  const proven = new Set(all.flatMap(({ orders }) => orders.get(separator)?.proven ?? []));
  // Where dates are written with points, the day comes first.
  const usual = separator === '.' ? 'dmy' : undefined;
  const order = dateOrder ?? (proven.size === 1 ? [...proven][0] : usual);
  if (order !== undefined && left.includes(order)) return order;
  throw ask(
    'dateOrder',
    `in column ${column.name}, ${describe(doubt)} can be ${left.map((each) => doubt.readings[each]).join(' or ')}`,
    `add ${left.map((each) => `--date-order ${each}`).join(' or ')}`,
  );
}

function markOf(
  column: ColumnSurvey,
  proven: ReadonlySet<DecimalMark | undefined>,
  suggestsPoint: boolean,
  { decimal }: Answers,
): DecimalMark {
  const { left, doubt, conflict } = column.marks;
  if (conflict !== undefined) throw mixed(column, 'decimal marks', conflict);
  if (doubt === undefined) return left[0]!;
  if (decimal !== undefined) return decimal;
  // Only the reading as a fraction is ever assumed, where the file speaks for that mark and nothing for the other.
  const [mark, other] = doubt.cell.includes('.')
    ? (['point', 'comma'] as const)
    : (['comma', 'point'] as const);
  const isUsual = proven.has(mark) || (mark === 'point' && suggestsPoint);
  if (isUsual && !proven.has(other) && column.kind !== 'integer') return mark;
  throw ask(
    'decimal',
    `in column ${column.name}, ${describe(doubt)} can be ${doubt.readings.point} or ${doubt.readings.comma}`,
    'add --decimal point for the first, or --decimal comma for the second',
  );
}

function mixed(
  { name, isDeclared }: ColumnSurvey,
  what: string,
  [one, other]: readonly [Sighting, Sighting],
): Error {
  const asText = isDeclared ? '' : `, or add --text ${name}`;
  return refuse(
    `column ${name} mixes two ${what}: ${describe(one)} and ${describe(other)}; write its cells in one way${asText}`,
  );
}
