import { strToU8, Unzip, UnzipInflate, zipSync } from 'fflate';
import readWorkbook from 'read-excel-file/universal';
import { parseBigInt, isThemisError } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';
import { withCodesAsText } from './code-formats.ts';
import { ask, quote, refuse, type Answers, type InputFile } from './options.ts';
import type { Grid, Row } from './row.ts';

const unpackedBytesMax = 256 * 1024 * 1024;
const cellsMax = 50_000_000;
/** Deflate expands its input a thousand times at most, so this bounds what is unpacked between two checks. */
const stepBytes = 16 * 1024;

/** Reads the first sheet of an `.xlsx` file into memory. */
export async function workbookGrid(file: InputFile, { skip }: Answers): Promise<Grid> {
  try {
    const parts = withCodesAsText(await unpack(file));
    const sheets = Object.values(parts).filter((xml) => xml.includes('sheetData>'));
    if (sheets.reduce((sum, xml) => sum + extentOf(xml), 0) > cellsMax)
      throw tooLarge(file, `spans more than ${cellsMax.toLocaleString('en')} cells`);
    const [first, ...others] = await read(parts);
    if (skip === undefined) mustNotBeCover(first!, others);
    await mustHaveResults(parts, first!);
    const notes: string[] = [];
    if (others.length > 0) notes.push(`only the first sheet, ${quote(first!.sheet)}, is loaded`);
    if (sheets.some((xml) => xml.includes(' t="e"')))
      notes.push('cells with an error, such as #N/A, are loaded as null');
    const [withDays] = await readChanged(parts, (xml) =>
      xml.includes('</styleSheet>') ? xml.replaceAll(durationFormats, '$1$2="0"') : xml,
    );
    const is1904 = Object.values(parts).some((xml) =>
      /<[\w:]*workbookPr [^>]*date1904=["'][1t]/.test(xml),
    );
    const rows = first!.data
      .map((values, i) => rowOf(values, i + 1, withDays?.data[i], is1904))
      .slice(skip);
    return { delimiter: undefined, ignoresQuotes: false, notes, rows: () => batchesOf(rows) };
  } catch (error) {
    if (isThemisError(error)) throw error;
    throw refuse(
      `${file.name} is not an .xlsx workbook, or is damaged or has a password; save it as .xlsx or as CSV`,
    );
  }
}

/** The XML of each part, by its path. */
type Parts = Readonly<Record<string, string>>;
type Sheets = Awaited<ReturnType<typeof readWorkbook<number | bigint>>>;

function read(parts: Parts): Promise<Sheets> {
  const entries = Object.entries(parts).map(([name, xml]) => [name, strToU8(xml)] as const);
  const archive = zipSync(Object.fromEntries(entries), { level: 0 });
  return readWorkbook(new Blob([archive]), { trim: false, parseNumber });
}

/** Programs write identifiers with more digits than a double keeps. */
function parseNumber(text: string): number | bigint {
  if (/^-?\d{16,}$/.test(text)) return parseBigInt(text);
  if (Number.isNaN(Number(text))) throw new RangeError(`${text} is not a number`);
  return Number(text);
}

/** The library hides formulas and formats, but a change to them shows in which cells they are. Returns no sheet if nothing changes. */
async function readChanged(parts: Parts, change: (xml: string) => string): Promise<Sheets> {
  const changed = Object.entries(parts).map(([name, xml]) => [name, change(xml)] as const);
  return changed.every(([name, xml]) => xml === parts[name])
    ? []
    : await read(Object.fromEntries(changed));
}

/** The built-in format `[h]:mm:ss`, and others with such brackets. */
const durationFormats = /(numFmtId)="46"|(formatCode)="[^"]*\[(?:h+|m+|s+)\][^"]*"/gi;
const formulasWithoutResult =
  /<c (r="\w+")(?![^<>]* t="str")[^<>]*><f\b[^<>]*(?:\/>|>[^<>]*<\/f>)(?:<v ?\/>|<v><\/v>)?<\/c>/g;

/** A program that writes a workbook leaves its formulas for a spreadsheet to calculate. */
async function mustHaveResults(parts: Parts, { data }: Sheets[number]): Promise<void> {
  const [marked] = await readChanged(parts, (xml) =>
    xml.replaceAll(formulasWithoutResult, '<c $1><v>1</v></c>'),
  );
  const at = (marked?.data ?? []).findIndex((values, i) =>
    values.some((value, column) => value === 1 && data[i]?.[column] !== 1),
  );
  if (at !== -1)
    throw refuse(
      `a formula in line ${at + 1} has no stored result; open the workbook in a spreadsheet, and save it`,
    );
}

function mustNotBeCover(first: Sheets[number], others: Sheets): void {
  const widthOf = ({ data }: Sheets[number]): number => data[0]?.length ?? 0;
  const table = others.find((each) => widthOf(each) > 1 && each.data.length > first.data.length);
  if (widthOf(first) <= 1 && table !== undefined)
    throw ask(
      'skip',
      `only the first sheet is loaded, but ${quote(first.sheet)} looks like a cover for ${quote(table.sheet)}`,
      'move that sheet to the front, or add --skip 0 to load the first',
    );
}

/** Strict workbooks store times as text, which the library would read in the time zone of this machine. */
const localTimes =
  / t=["']d["'][^<>]*>(?:<f\b[^<>]*(?:\/>|>[^<>]*<\/f>))?<(?:\w+:)?v>[\d-]+T[\d:.]+(?=<)/g;

/** The library would unpack without a limit, so it gets an archive that is no longer compressed. */
async function unpack(file: InputFile): Promise<Parts> {
  const parts = new Map<string, Uint8Array<ArrayBuffer>[]>();
  let total = 0;
  const check = (bytes: number): void => {
    if (bytes > unpackedBytesMax)
      throw tooLarge(file, `unpacks to more than ${unpackedBytesMax >> 20} MiB`);
  };
  const unzip = new Unzip((part) => {
    if (!/\.(xml|rels)$/.test(part.name)) return;
    check(total + (part.originalSize ?? 0));
    parts.set(part.name, []);
    part.ondata = (error, bytes) => {
      if (error) throw error;
      total += bytes.length;
      parts.get(part.name)!.push(bytes);
    };
    part.start();
  });
  unzip.register(UnzipInflate);
  for await (const piece of file.bytes())
    for (let at = 0; at < piece.length; at += stepBytes) {
      unzip.push(piece.subarray(at, at + stepBytes));
      check(total);
    }
  unzip.push(new Uint8Array(), true);
  const joined: [string, string][] = [];
  for (const [name, pieces] of parts)
    joined.push([name, (await new Blob(pieces).text()).replaceAll(localTimes, '$&Z')]);
  return Object.fromEntries(joined);
}

/** The library fills the rectangle up to the last row and column, so one distant cell could exhaust the memory. */
function extentOf(xml: string): number {
  let [rows, columns] = [0, 1];
  for (const [, letters, row, end] of xml.matchAll(
    /\sr=["']([A-Z]*)(\d+)["'][^<>]{0,200}?(\/?)>/g,
  )) {
    rows = Math.max(rows, Number(row));
    const column = [...letters!].reduce((sum, each) => 26 * sum + each.charCodeAt(0) - 64, 0);
    if (end === '') columns = Math.max(columns, column);
  }
  return rows * columns;
}

function tooLarge({ name }: InputFile, size: string): Error {
  return themisError('LIMIT_EXCEEDED', {
    message: `the workbook ${name} ${size}; save its sheet as CSV, which has no limit`,
  });
}

function* batchesOf(rows: readonly Row[]): Iterable<readonly Row[]> {
  for (let at = 0; at < rows.length; at += 1000) yield rows.slice(at, at + 1000);
}

/** @param days The same row, in which a duration is a number of days. */
function rowOf(
  values: readonly unknown[],
  line: number,
  days: readonly unknown[] | undefined,
  is1904: boolean,
): Row {
  const textOf = (value: unknown, i: number): string => {
    if (!(value instanceof Date)) return String(value ?? '');
    return typeof days?.[i] === 'number' ? durationText(days[i]) : timeText(value, is1904);
  };
  return {
    line,
    cells: values.map(textOf),
    quoted: values.map((value) => typeof value === 'string'),
  };
}

const [hourMs, dayMs] = [3_600_000, 86_400_000];

function durationText(days: number): string {
  const ms = Math.round(Math.abs(days) * dayMs);
  const hours = String(Math.floor(ms / hourMs)).padStart(2, '0');
  return `${days < 0 ? '-' : ''}${hours}${isoText(ms % hourMs).slice(13)}`;
}

/** A workbook counts days in a double, which the library rounds down to a millisecond. A time without a date is on day 0. */
function timeText(date: Date, is1904: boolean): string {
  const ms = date.getTime() + (date.getUTCMilliseconds() === 999 ? 1 : 0);
  const day = Math.floor((ms - (is1904 ? Date.UTC(1904, 0, 1) : Date.UTC(1899, 11, 30))) / dayMs);
  if (day === 0) return isoText(ms).slice(11);
  // Day 60 is 29 February 1900, which did not exist. The library is right only after it.
  return isoText(!is1904 && day > 0 && day < 60 ? ms + dayMs : ms).replace(/ 00:00:00$/, '');
}

function isoText(ms: number): string {
  return new Date(ms)
    .toISOString()
    .replace('T', ' ')
    .replace(/(\.000)?Z$/, '');
}
