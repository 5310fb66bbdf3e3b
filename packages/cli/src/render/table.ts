import { stringifyJson } from '@themisdb/protocol';
import { eastAsianWidth } from 'get-east-asian-width';
import { plural } from './words.ts';
import { escapeControls } from '@themisdb/base';

export interface TableOptions {
  /** The terminal's width in columns. */
  readonly width: number;
  readonly rowsMax?: number;
}

type Row = Readonly<Record<string, unknown>>;

/**
 * Renders rows as a table, truncating text (never numbers) to fit the width. If too little text would
 * remain, renders one attribute per line instead. Omits `_id`, `_rev` and `_urn` of documents. A row
 * that is not an object is shown in a column named `value`.
 *
 * @example
 * renderTable([{ title: 'Alien', year: 1979 }], { width: 80 });
 */
export function renderTable(rows: readonly unknown[], options: TableOptions): string {
  if (rows.length === 0) return '(no rows)';
  const shown = rows.slice(0, options.rowsMax ?? rows.length).map(asRow);
  const columns = columnsOf(shown);
  const text =
    (columns.length <= columnsMax ? asTable(shown, columns, options.width) : undefined) ??
    asRecords(shown, options.width);
  const hidden = rows.length - shown.length;
  return hidden > 0 ? `${text}\n… and ${plural(hidden, 'more row')}` : text;
}

const columnsMax = 40;

/** Returns undefined if the table cannot fit the width. */
function asTable(
  rows: readonly Row[],
  columns: readonly string[],
  width: number,
): string | undefined {
  const cells = rows.map((row) => columns.map((column) => renderCell(row[column])));
  const isNumeric = columns.map((column) => rows.every((row) => isNumberOrNull(row[column])));
  const wanted = columns.map((name, c) =>
    Math.max(displayWidth(clean(name)), ...cells.map((row) => displayWidth(row[c]!))),
  );
  const least = columns.map((name, c) => {
    const numbers = rows.map((row, r) => (isNumber(row[name]) ? displayWidth(cells[r]![c]!) : 0));
    return Math.min(wanted[c]!, Math.max(textWidthMin, displayWidth(clean(name)), ...numbers));
  });
  const widths = fit(wanted, least, width);
  if (widths === undefined) return undefined;
  const line = (texts: readonly string[]): string =>
    texts
      .map((text, c) => pad(text, widths[c]!, isNumeric[c]!))
      .join(' │ ')
      .trimEnd();
  const rule = widths.map((columnWidth) => '─'.repeat(columnWidth)).join('─┼─');
  return [line(columns.map(clean)), rule, ...cells.map(line)].join('\n');
}

/** Renders one attribute per line, with a horizontal rule before each row. */
function asRecords(rows: readonly Row[], width: number): string {
  return rows
    .map((row, i) => {
      const names = columnsOf([row]);
      const nameWidth = Math.max(0, ...names.map((name) => displayWidth(clean(name))));
      const title = `─ ${i + 1} `;
      const rule = title + '─'.repeat(Math.max(0, Math.min(width, 60) - title.length));
      const lines = names.map(
        (name) => `${pad(clean(name), nameWidth, false)}  ${renderCell(row[name])}`,
      );
      return [rule, ...lines].join('\n');
    })
    .join('\n');
}

function asRow(value: unknown): Row {
  return typeof value === 'object' && value !== null && !Array.isArray(value)
    ? (value as Row)
    : { value };
}

const derived: ReadonlySet<string> = new Set(['_id', '_rev', '_urn']);

/** Returns the column names in order of first appearance. */
function columnsOf(rows: readonly Row[]): string[] {
  const names = new Set<string>();
  for (const row of rows) {
    const isEntity = Object.hasOwn(row, '_key') && Object.hasOwn(row, '_urn');
    for (const name of Object.keys(row)) if (!isEntity || !derived.has(name)) names.add(name);
  }
  return [...names];
}

function isNumberOrNull(value: unknown): boolean {
  return isNumber(value) || value === null || value === undefined;
}

function isNumber(value: unknown): boolean {
  return typeof value === 'number' || typeof value === 'bigint';
}

function renderCell(value: unknown): string {
  if (value === undefined) return '';
  if (typeof value === 'string') return clean(value);
  return clean(stringifyJson(value));
}

/** A cell has one line, and its width includes the escapes. */
function clean(text: string): string {
  return escapeControls(text.replaceAll('\n', '↵').replaceAll('\t', ' '));
}

/** Returns a text's width in terminal columns: two for CJK and emoji, zero for combining marks. */
export function displayWidth(text: string): number {
  let width = 0;
  for (const character of text) {
    if (/\p{M}/u.test(character)) continue;
    width += eastAsianWidth(character.codePointAt(0)!);
  }
  return width;
}

/** The minimum width to which a text column is truncated. */
const textWidthMin = 12;

/** Narrows the widest columns, but not below their minimum widths, until the table fits. */
function fit(
  wanted: readonly number[],
  least: readonly number[],
  width: number,
): number[] | undefined {
  const widths = [...wanted];
  const total = (): number => widths.reduce((sum, w) => sum + w, 0) + 3 * (widths.length - 1);
  while (total() > width) {
    const narrowable = widths.map((w, c) => (w > least[c]! ? w : 0));
    const widest = Math.max(...narrowable);
    if (widest === 0) return undefined;
    widths[narrowable.indexOf(widest)]!--;
  }
  return widths;
}

function pad(text: string, width: number, right: boolean): string {
  const cut = displayWidth(text) > width ? cutTo(text, width - 1) + '…' : text;
  const space = ' '.repeat(Math.max(0, width - displayWidth(cut)));
  return right ? space + cut : cut + space;
}

function cutTo(text: string, width: number): string {
  let out = '';
  let used = 0;
  for (const character of text) {
    used += displayWidth(character);
    if (used > width) break;
    out += character;
  }
  return out;
}
