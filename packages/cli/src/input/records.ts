import {
  extensionOf,
  mapRecords,
  openJson,
  openSheet,
  sheetRecords,
  textFormatOf,
  type FileOptions,
  type RecordFile,
  type Sheet,
} from '@themisdb/files';
import type { CollectionBody } from '@themisdb/protocol';
import { LocalFile } from './local-file.ts';

export const fileFormats = ['jsonl', 'json', 'csv', 'xlsx', 'parquet', 'arrow'] as const;
export type FileFormat = (typeof fileFormats)[number];

export function isColumnar(format: FileFormat): format is 'parquet' | 'arrow' {
  return format === 'parquet' || format === 'arrow';
}

/** Infers the format from the file extension, ignoring a trailing `.gz`. */
export function formatOfName(file: string): FileFormat | undefined {
  const extension = extensionOf(file);
  if (/^(arrows?|feather)$/.test(extension)) return 'arrow';
  return extension === 'parquet' ? extension : textFormatOf(file);
}

/** The options that determine how a file is converted to records. */
export interface ReadOptions extends Omit<FileOptions, 'format'> {
  readonly format: FileFormat;
}

export interface ImportedFile extends RecordFile {
  /** The attribute from which the server derives the key. */
  readonly keyFrom: string | undefined;
  readonly chunkRecordsMax?: number;
  /** Estimates the share of the file that is done after so many records. */
  fractionAt(records: number): number;
}

export interface OpenSheet {
  readonly file: LocalFile;
  readonly sheet: Sheet;
}

/** Returns undefined for a file that declares its columns. */
export async function openForNewTable(
  path: string,
  options: ReadOptions,
): Promise<OpenSheet | undefined> {
  const { format } = options;
  if (isColumnar(format)) return undefined;
  const file = new LocalFile(path);
  return { file, sheet: await openSheet(file, { ...options, format }, 'new table') };
}

export async function openRecords(
  path: string,
  options: ReadOptions,
  collection: CollectionBody,
  opened?: OpenSheet,
): Promise<ImportedFile> {
  const { format, key } = options;
  if (isColumnar(format)) {
    const { openColumnar } = await import('./columnar-records.ts');
    return { ...(await openColumnar(path, options, collection)), keyFrom: key };
  }
  const file = opened?.file ?? new LocalFile(path);
  const isSheet = format === 'csv' || format === 'xlsx';
  const given = { ...options, format };
  const records = isSheet
    ? await recordsOf(
        opened?.sheet ?? (await openSheet(file, given, collection)),
        given,
        collection,
      )
    : await openObjects(file, given, collection);
  // The reader is ahead of the server, so its position is scaled to the records that are done.
  let read = 0;
  return {
    ...records,
    keyFrom: isSheet ? undefined : key,
    fractionAt: (done) => (read === 0 ? 0 : (file.fraction() * done) / read),
    async *read() {
      for await (const batch of records.read()) {
        read += batch.length;
        yield batch;
      }
    },
  };
}

async function recordsOf(
  sheet: Sheet,
  options: FileOptions,
  collection: CollectionBody,
): Promise<RecordFile> {
  if (collection.columns === undefined) return sheetRecords(sheet, options, collection);
  // Only the import into a table needs the types of SQL, which take time to load.
  const { cellReaderOf } = await import('./column-cells.ts');
  const warnings = new Set<string>();
  const readers = new Map(
    collection.columns.map((each) => [each.name, cellReaderOf(each, (text) => warnings.add(text))]),
  );
  const records = sheetRecords(sheet, options, collection, readers);
  return { ...records, warnings: () => [...records.warnings(), ...warnings] };
}

async function openObjects(
  file: LocalFile,
  options: FileOptions,
  { columns = [], sql }: CollectionBody,
): Promise<RecordFile> {
  if (sql === undefined) return openJson(file, options, columns);
  const { mayHaveLocalNotation, SqlStrings } = await import('./column-cells.ts');
  const warnings = new Set<string>();
  const strings = new SqlStrings(columns, (message) => warnings.add(message));
  const hasJsonb = columns.some((column) => column.sql?.type === 'jsonb');
  let needsSurvey = false;
  const records = await openJson(file, options, columns, (text) => {
    needsSurvey ||= mayHaveLocalNotation(text);
    // The server reads JSON with its own numbers, whereas a jsonb column would keep the zero of `19.90` from SQL.
    if (hasJsonb && /\d\.\d*0\s*[,\]}]/.test(text))
      warnings.add(
        'numbers such as 19.90 lose their trailing zeros in jsonb columns; to keep them, import CSV or use COPY',
      );
  });
  for await (const batch of needsSurvey ? records.read() : [])
    for (const { json, line } of batch) if (json !== undefined) strings.survey(json, line);
  return {
    notes: [...records.notes, ...strings.decide(options)],
    warnings: () => [...records.warnings(), ...warnings],
    read: () => mapRecords(records.read(), (json) => strings.convert(json)),
  };
}
