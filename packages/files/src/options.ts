import { isThemisError } from '@themisdb/base';
import { themisError, type ErrorCode } from '@themisdb/protocol';

/** A file that can be read more than once. */
export interface InputFile {
  readonly name: string;
  /** Reads the content from its start, without any compression. */
  bytes(): AsyncIterable<Uint8Array>;
}

export type TextFormat = 'jsonl' | 'json' | 'csv' | 'xlsx';

const formats: Readonly<Record<string, TextFormat>> = {
  jsonl: 'jsonl',
  ndjson: 'jsonl',
  json: 'json',
  geojson: 'json',
  csv: 'csv',
  tsv: 'csv',
  tab: 'csv',
  txt: 'csv',
  xlsx: 'xlsx',
  xlsm: 'xlsx',
  // The reader of workbooks explains what to do with these.
  xls: 'xlsx',
  ods: 'xlsx',
};

/** The extension in lower case, ignoring a trailing `.gz`. */
export function extensionOf(name: string): string {
  return /\.([a-z\d]+)$/.exec(name.toLowerCase().replace(/\.gz$/, ''))?.[1] ?? '';
}

export function textFormatOf(name: string): TextFormat | undefined {
  const extension = extensionOf(name);
  return Object.hasOwn(formats, extension) ? formats[extension] : undefined;
}

export const dateOrders = ['dmy', 'mdy', 'ymd'] as const;
export type DateOrder = (typeof dateOrders)[number];
export type DecimalMark = 'point' | 'comma';

/** What a file may leave open. The command line has a flag for each, and the console a field. */
export interface Answers {
  /** A label of the WHATWG Encoding Standard, for a file without a byte order mark. Default: UTF-8. */
  readonly encoding?: string | undefined;
  readonly delimiter?: string | undefined;
  /** Whether cells can be quoted. Default: unless the name ends in `.tsv`. */
  readonly quotes?: boolean | undefined;
  /** The number of lines above the header. */
  readonly skip?: number | undefined;
  /** Whether the last row has sums, and is skipped. */
  readonly totals?: boolean | undefined;
  /** Whether the first row has the names of the columns. */
  readonly header?: boolean | undefined;
  readonly dateOrder?: DateOrder | undefined;
  readonly decimal?: DecimalMark | undefined;
  /** What to do with the apostrophes that an export puts before formulas. */
  readonly formulaGuard?: 'undo' | 'keep' | undefined;
  /** Whether a row of empty cells is a row of nulls. By default it is skipped. */
  readonly keepEmptyRows?: boolean | undefined;
  /** Whether a row may omit cells at its end. */
  readonly padRows?: boolean | undefined;
}

export interface FileOptions extends Answers {
  readonly format: TextFormat;
  /** The texts of cells that mean null. */
  readonly nulls?: readonly string[] | undefined;
  /** Whether every undeclared column is text. */
  readonly strings?: boolean | undefined;
  /** The headings of columns, by the type that the user gave them. */
  readonly columnTypes?: Readonly<Record<'number' | 'text', readonly string[]>> | undefined;
  /** The column that becomes the `_key`. */
  readonly key?: string | undefined;
  readonly keepExtendedJson?: boolean | undefined;
}

/** Why a file cannot be read until the user sets an option. */
export interface Question {
  readonly option: keyof Answers;
  readonly reason: string;
}

/** @param advice Names the flag of the command line. The console shows the reason beside its field for the option. */
export function ask(
  option: keyof Answers,
  reason: string,
  advice: string,
  code: ErrorCode = 'INVALID_FIELD',
): Error {
  return themisError(code, { message: `${reason}; ${advice}`, details: { option, reason } });
}

export function questionIn(error: unknown): Question | undefined {
  if (!isThemisError(error) || typeof error.details?.['reason'] !== 'string') return undefined;
  return 'option' in error.details ? (error.details as unknown as Question) : undefined;
}

export function refuse(message: string): Error {
  return themisError('INVALID_FIELD', { message });
}

/** Quotes the start of a cell for a message. */
export function quote(cell: string): string {
  return JSON.stringify(cell.length > 60 ? `${cell.slice(0, 60)}…` : cell);
}
