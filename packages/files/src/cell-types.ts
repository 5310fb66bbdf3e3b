import { tryParseInteger } from '@themisdb/base';
import { survivesAsDouble } from '@themisdb/protocol';
import { readNumber } from './number-notation.ts';

/** The types that a column of text can get. */
type Inferred =
  | 'boolean'
  | 'bigint'
  | 'numeric'
  | 'double precision'
  | 'date'
  | 'timestamp'
  | 'timestamptz'
  | 'uuid'
  | 'text';

/** In each list, a type can hold the values of those before it. */
const widening: readonly (readonly Inferred[])[] = [
  ['bigint', 'numeric', 'double precision'],
  ['date', 'timestamp'],
];

/** The digits that a double is sure to keep. */
const doubleDigits = 15;

/** Finds the one type that holds all cells of a column without changing any. */
export class ColumnType {
  #type: Inferred | undefined;
  /** Whether a double would change one of the numbers. */
  #hasLongNumber = false;
  #numbers = 0;
  #others = 0;
  #firstOther: string | undefined;
  #areOthersEqual = true;

  add(cell: string, isText: boolean): void {
    const type = isText ? 'text' : typeOf(cell);
    if (widening[0]!.includes(type)) {
      this.#numbers++;
      this.#hasLongNumber ||=
        (cell.length > doubleDigits || type === 'double precision') && !survivesAsDouble(cell);
    } else if (!isText && cell.includes(',') && readNumber(cell, 'comma') !== undefined) {
      // Its column has other cells too, or it would have been converted.
      this.#numbers++;
    } else {
      this.#others++;
      this.#firstOther ??= cell;
      this.#areOthersEqual &&= cell === this.#firstOther;
    }
    if (type === this.#type) return;
    const both = [type, this.#type ?? type];
    const wider = widening.find((list) => both.every((each) => list.includes(each)));
    this.#type =
      this.#type === undefined ? type : (wider?.findLast((each) => both.includes(each)) ?? 'text');
  }

  get type(): Inferred {
    return this.#type === 'double precision' && this.#hasLongNumber
      ? 'numeric'
      : (this.#type ?? 'text');
  }

  /** A cell that has made a column into text, although the column has mostly numbers, or only numbers and that cell. */
  get spoiler(): string | undefined {
    const isNumeric = this.#numbers > this.#others || (this.#numbers > 0 && this.#areOthersEqual);
    return isNumeric ? this.#firstOther : undefined;
  }
}

export interface FileColumn {
  readonly name: string;
  /** A type of SQL. */
  readonly type: string;
  /** See `ColumnType`. */
  readonly spoiler?: string | undefined;
}

// A leading zero or plus belongs to a code, such as that of a post office or a telephone.
const number = /^-?(?:0|[1-9]\d*)?(?:\.\d+)?(?:e[+-]?\d{1,3})?$/i;
const time =
  /^(\d{4}-\d\d-\d\d)([T ](?:[01]\d|2[0-3]):[0-5]\d(?::[0-5]\d(?:\.\d{1,6})?)?(Z| UTC|[+-](?:0\d|1[0-4])(?::?[0-5]\d)?)?)?$/;
const uuid = /^[\da-f]{8}(-[\da-f]{4}){3}-[\da-f]{12}$/;

function typeOf(cell: string): Inferred {
  if (/^(?:true|false|True|False|TRUE|FALSE|t|f)$/.test(cell)) return 'boolean';
  if (!/^-?\.?\d/.test(cell)) return uuid.test(cell) ? 'uuid' : 'text';
  if (cell.length <= 1000 && number.test(cell)) {
    const hasFraction = cell.includes('.');
    // Without a point or a sign, 12E3 is more likely a code.
    if (/e/i.test(cell))
      return (hasFraction || /e[+-]/i.test(cell)) && fitsDouble(cell) ? 'double precision' : 'text';
    return !hasFraction && fitsBigint(cell) ? 'bigint' : 'numeric';
  }
  const parts = time.exec(cell);
  if (parts !== null && isDay(parts[1]!))
    return parts[3] ? 'timestamptz' : parts[2] ? 'timestamp' : 'date';
  return uuid.test(cell) ? 'uuid' : 'text';
}

function fitsBigint(cell: string): boolean {
  const value = tryParseInteger(cell);
  return typeof value === 'bigint' ? value < 2n ** 63n : Number.isSafeInteger(value);
}

function fitsDouble(cell: string): boolean {
  const value = Number(cell);
  return Number.isFinite(value) && (value !== 0 || !/[1-9].*e/i.test(cell));
}

function isDay(text: string): boolean {
  // Every month has 28 days.
  if (/^[1-9]...-(?:0[1-9]|1[0-2])-(?:0[1-9]|1\d|2[0-8])/.test(text)) return true;
  const day = new Date(text);
  return (
    !text.startsWith('0000') && !Number.isNaN(day.getTime()) && day.toISOString().startsWith(text)
  );
}
