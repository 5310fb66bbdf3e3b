import { isUtf8 } from 'node:buffer';
import { extname } from 'node:path';
import { attributeFor, themisError, type CollectionBody } from '@themisdb/protocol';
import type { Chunk, Place } from './chunk.ts';
import { declaredTypes } from './csv-cells.ts';
import { csvChunks, type CsvOptions } from './csv-chunks.ts';
import { readCsvHeader, type CsvHeader } from './csv-header.ts';
import { ExactNumbers } from './exact-numbers.ts';
import { ExtendedJson } from './extended-json.ts';
import { jsonChunks } from './json-chunks.ts';
import { jsonlChunks } from './jsonl-chunks.ts';
import { ColumnType } from './cell-types.ts';
import { CellWarnings } from './cell-warnings.ts';
import { openText, type TextSource } from './text-source.ts';

export const fileFormats = ['jsonl', 'json', 'csv', 'parquet', 'arrow'] as const;
export type FileFormat = (typeof fileFormats)[number];

export function isColumnar(format: FileFormat): boolean {
  return format === 'parquet' || format === 'arrow';
}

/** The options that determine how a file is converted to records. */
export interface ReadOptions {
  readonly format: FileFormat;
  readonly encoding?: string | undefined;
  readonly delimiter?: string | undefined;
  /** Whether cells can be quoted. Default: unless the name ends in `.tsv`. */
  readonly quotes?: boolean | undefined;
  /** CSV cell texts that mean null. */
  readonly nulls: readonly string[];
  readonly strings: boolean;
  /** Whether a row of CSV may omit cells at its end. */
  readonly padsRows?: boolean | undefined;
  readonly keepsExtendedJson?: boolean | undefined;
  /** Names of CSV columns, by the type that the user gave them. */
  readonly columnTypes?: Readonly<Record<'number' | 'text', readonly string[]>>;
  /** Column or attribute that becomes the `_key`. */
  readonly key?: string | undefined;
  readonly chunkBytes: number;
}

/** A file ready to be read into a collection. */
export interface RecordFile {
  readonly source: Pick<TextSource, 'fractionAt'>;
  readonly first: Place;
  /** Notes for the user about decisions that could be surprising, such as generated column names. */
  readonly notes: readonly string[];
  /** The attribute from which the server derives the key. */
  readonly keyFrom: string | undefined;
  read(start: Place): AsyncIterable<Chunk>;
  /** Returns warnings about values read so far that the user may have wanted to import differently. */
  warnings(): readonly string[];
}

const formats: Readonly<Record<string, FileFormat>> = {
  '.jsonl': 'jsonl',
  '.ndjson': 'jsonl',
  '.json': 'json',
  '.geojson': 'json',
  '.csv': 'csv',
  '.tsv': 'csv',
  '.parquet': 'parquet',
  '.arrow': 'arrow',
  '.feather': 'arrow',
  '.arrows': 'arrow',
};

/** Infers the format from the file extension, ignoring a trailing `.gz`. */
export function formatOfName(file: string): FileFormat | undefined {
  return formats[extname(file.replace(/\.gz$/i, '')).toLowerCase()];
}

export async function openRecords(
  file: string,
  choices: ReadOptions,
  collection: CollectionBody,
): Promise<RecordFile> {
  if (isColumnar(choices.format)) {
    const { columnarChunks } = await import('./columnar-chunks.ts');
    const first = { bytes: 0, line: 1 };
    const warnings = new Set<string>();
    return {
      ...columnarChunks(file, choices, collection, (message) => void warnings.add(message)),
      first,
      notes: [],
      warnings: () => [...warnings],
      keyFrom: choices.key,
    };
  }
  const source = await openText(file, choices.encoding);
  return choices.format === 'csv'
    ? openCsv(source, choices, collection)
    : warningOfZeros(
        await withSqlNotation(await openJson(source, choices, collection), collection),
        collection,
      );
}

async function withSqlNotation(file: RecordFile, collection: CollectionBody): Promise<RecordFile> {
  if (collection.sql === undefined) return file;
  const { recordReaderOf, takesSqlNotation } = await import('./column-cells.ts');
  const warnings = new Set<string>();
  const columns = (collection.columns ?? []).filter(takesSqlNotation);
  const convert = recordReaderOf(columns, (message) => void warnings.add(message));
  return {
    ...file,
    warnings: () => [...file.warnings(), ...warnings],
    async *read(start) {
      for await (const chunk of file.read(start)) {
        // The server names the lines that are not UTF-8.
        if (!isUtf8(chunk.ndjson)) yield chunk;
        else {
          const lines = new TextDecoder().decode(chunk.ndjson).split('\n');
          yield { ...chunk, ndjson: Buffer.from(lines.map(convert).join('\n')) };
        }
      }
    },
  };
}

/** The server reads JSON with its own numbers, whereas a jsonb column would keep the zero of `19.90` from SQL. */
function warningOfZeros(file: RecordFile, { columns = [] }: CollectionBody): RecordFile {
  if (!columns.some(({ sql }) => sql?.type === 'jsonb')) return file;
  const warning =
    'numbers such as 19.90 lose their trailing zeros in jsonb columns; to keep them, import CSV or use COPY';
  let hasZeros = false;
  return {
    ...file,
    warnings: () => [...file.warnings(), ...(hasZeros ? [warning] : [])],
    async *read(start) {
      for await (const chunk of file.read(start)) {
        hasZeros ||= /\d\.\d*0\s*[,\]}]/.test(new TextDecoder().decode(chunk.ndjson));
        yield chunk;
      }
    },
  };
}

async function openJson(
  source: TextSource,
  choices: ReadOptions,
  collection: CollectionBody,
): Promise<RecordFile> {
  const layout = await layoutOf(source, choices.format);
  const { chunkBytes, key } = choices;
  const extended = new ExtendedJson();
  const numbers = new ExactNumbers(collection.columns);
  const read: RecordFile['read'] = (start) =>
    numbers.convert(
      layout === 'lines'
        ? jsonlChunks(source, { start, chunkBytes })
        : jsonChunks(source, { start, chunkBytes, isArray: layout === 'array' }),
    );
  return {
    source,
    first: { bytes: 0, line: 1 },
    notes: layout === 'array' ? [] : await geoJsonNotes(source),
    warnings: () => [...extended.warnings(), ...numbers.warnings()],
    keyFrom: key,
    read: choices.keepsExtendedJson === true ? read : (start) => extended.convert(read(start)),
  };
}

async function geoJsonNotes(source: TextSource): Promise<string[]> {
  for await (const piece of source.read(0)) {
    const start = piece.subarray(0, 1 << 20).toString();
    if (!/"type"\s*:\s*"FeatureCollection"|"features"\s*:\s*\[\s*\{\s*"geometry"/.test(start))
      break;
    return [
      `a GeoJSON FeatureCollection becomes a single document; for one document per feature, import the output of: jq -c '.features[]' ${source.path}`,
    ];
  }
  return [];
}

/** Detects the layout from the content, because `.jsonl` may hold an array and `.json` may hold JSONL. */
async function layoutOf(
  source: TextSource,
  format: FileFormat,
): Promise<'lines' | 'array' | 'values'> {
  for await (const piece of source.read(0)) {
    const text = piece
      .subarray(0, 1 << 20)
      .toString()
      .trimStart();
    if (text === '') continue;
    if (text.startsWith('[')) return 'array';
    return format === 'jsonl' || isJson(text.split(/[\r\n]/, 1)[0]!) ? 'lines' : 'values';
  }
  return 'lines';
}

function isJson(line: string): boolean {
  try {
    JSON.parse(line);
    return true;
  } catch {
    return false;
  }
}

async function openCsv(
  source: TextSource,
  choices: ReadOptions,
  collection: CollectionBody,
): Promise<RecordFile> {
  const { strings, key, chunkBytes, padsRows } = choices;
  const header = await headerOf(source, choices);
  const first = header?.end ?? { bytes: 0, line: 1 };
  if (header === undefined) {
    const nothing = { notes: [], warnings: () => [], keyFrom: undefined };
    return { source, first, ...nothing, read: async function* () {} };
  }
  const { delimiter, hasQuotes, quotedIsText, notes } = header;
  const columns = header.columns.map((name, _, all) => attributeFor(name, collection.columns, all));
  checkKey(source.path, columns, key);
  const given = givenTypes(source.path, header.columns, choices);
  // The columns of a table have their types already.
  const types = new Map([...declaredTypes(collection), ...(collection.sql ? [] : given)]);
  const nulls = nullsOf(choices);
  const cells = new CellWarnings(columns);
  const warnings = new Set<string>();
  const readers = await readersOf(collection, (message) => void warnings.add(message));
  const numbers = new ExactNumbers(collection.columns);
  const layout = { columns, delimiter, hasQuotes, quotedIsText, readers };
  const options = { ...layout, keyColumn: key, types, nulls, strings, padsRows, warnings: cells };
  return {
    source,
    first,
    notes,
    warnings: () => [
      ...(collection.sql ? [] : cells.warnings()),
      ...warnings,
      ...numbers.warnings(),
    ],
    keyFrom: undefined,
    read: (start) => numbers.convert(csvChunks(source, { ...options, start, chunkBytes })),
  };
}

export interface FileColumn {
  readonly name: string;
  /** A type of SQL. */
  readonly type: string;
  /** See `ColumnType`. */
  readonly spoiler?: string | undefined;
}

/** Reads a whole CSV file, and returns the type of each column. */
export async function csvColumns(file: string, choices: ReadOptions): Promise<FileColumn[]> {
  const source = await openText(file, choices.encoding);
  const header = await headerOf(source, choices);
  if (header === undefined) return [];
  const { columns } = header;
  const given = givenTypes(file, columns, choices);
  const found = new Map(columns.map((name) => [name, new ColumnType()]));
  const observe = (type: ColumnType) => (text: string, _: string, isText: boolean) => {
    type.add(text, isText);
    return 'null';
  };
  const chunks = csvChunks(source, {
    ...header,
    start: header.end,
    chunkBytes: choices.chunkBytes,
    keyColumn: undefined,
    types: new Map(columns.map((name) => [name, 'text'])),
    readers: new Map([...found].map(([name, type]) => [name, observe(type)])),
    nulls: nullsOf(choices),
    strings: false,
    padsRows: choices.padsRows,
    warnings: new CellWarnings(columns),
  });
  for await (const _ of chunks);
  return [...found].map(([name, { type, spoiler }]) => {
    if (given.get(name) === 'number') return { name, type: 'numeric' };
    return given.has(name) || choices.strings ? { name, type: 'text' } : { name, type, spoiler };
  });
}

/** MySQL, SQLite and PostgreSQL write TSV without quoting, so a quote there is part of the text. */
async function headerOf(
  source: TextSource,
  { delimiter, quotes }: ReadOptions,
): Promise<(CsvHeader & { readonly hasQuotes: boolean }) | undefined> {
  const isTabs = isTsv(source.path);
  const hasQuotes = quotes ?? !isTabs;
  const header = await readCsvHeader(source, delimiter ?? (isTabs ? '\t' : undefined), hasQuotes);
  return header && { ...header, hasQuotes };
}

export const isTsv = (path: string): boolean => /\.tsv(\.gz)?$/i.test(path);

const nullsOf = ({ strings, nulls }: ReadOptions): Set<string> =>
  new Set([...(strings ? [] : ['']), ...nulls]);

/** The types that `--number` and `--text` have given. */
function givenTypes(
  path: string,
  columns: readonly string[],
  { columnTypes }: ReadOptions,
): Map<string, 'number' | 'text'> {
  const types = new Map<string, 'number' | 'text'>();
  for (const type of ['number', 'text'] as const) {
    for (const name of columnTypes?.[type] ?? []) {
      if (!columns.includes(name))
        throw themisError('INVALID_FIELD', {
          message: `--${type} ${name}: ${path} has no such column; it has ${columns.join(', ')}`,
        });
      types.set(name, type);
    }
  }
  return types;
}

async function readersOf(
  { columns }: CollectionBody,
  warn: (message: string) => void,
): Promise<CsvOptions['readers']> {
  if (columns === undefined) return new Map();
  // Only the import into a table needs the types of SQL, which take time to load.
  const { cellReaderOf } = await import('./column-cells.ts');
  return new Map(columns.map((column) => [column.name, cellReaderOf(column, warn)]));
}

function checkKey(path: string, columns: readonly string[], key: string | undefined): void {
  if (key === undefined) return;
  if (!columns.includes(key)) {
    throw themisError('INVALID_FIELD', {
      message: `--key ${key} is not a column of ${path}; its columns are ${columns.join(', ')}`,
    });
  }
  if (key !== '_key' && columns.includes('_key')) {
    throw themisError('INVALID_FIELD', {
      message: `${path} has a column _key already, which --key ${key} would overwrite`,
    });
  }
}
