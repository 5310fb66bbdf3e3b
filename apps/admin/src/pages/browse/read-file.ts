import { parseJson } from '@themisdb/client';
import {
  hasUndecidedDate,
  openJson,
  openSheet,
  sheetRecords,
  textFormatOf,
  type FileOptions,
  type InputFile,
  type RecordFile,
  type Sheet,
} from '@themisdb/files';
import { columnOfAttribute, type CollectionBody } from '@themisdb/protocol';
import { isTable } from '../../lib/tables.ts';
import type { Cell } from './rows.ts';

/** A user's file, converted for the import endpoint. */
export interface FileContent {
  /** Newline-delimited JSON, in which each record is in the line in which it starts in the file. */
  readonly lines: string;
  /** Replaces `lines` for a CSV file or a workbook that goes into a table. */
  readonly records?: readonly Readonly<Record<string, Cell>>[];
  readonly rows: number;
  readonly first: readonly unknown[];
  readonly notes: readonly string[];
}

export type ImportAnswers = Omit<FileOptions, 'format'>;

const firstMax = 3;
const pieceBytes = 1 << 20;

/**
 * Reads a file as `themisdb import` does, but refuses it if a row is malformed.
 *
 * @throws Error that describes what is wrong with the file. `questionIn` tells whether an answer would help.
 */
export async function readFile(
  file: File,
  answers: ImportAnswers,
  collection: CollectionBody,
): Promise<FileContent> {
  const input: InputFile = {
    name: file.name,
    async *bytes() {
      for (let at = 0; at < file.size; at += pieceBytes)
        yield new Uint8Array(await file.slice(at, at + pieceBytes).arrayBuffer());
    },
  };
  const options = { ...answers, format: textFormatOf(file.name) ?? 'json' };
  if (options.format === 'json' || options.format === 'jsonl')
    return asLines(await openJson(input, options, collection.columns));
  const sheet = await openSheet(input, options, collection);
  return isTable(collection)
    ? asCells(sheet, collection)
    : asLines(sheetRecords(sheet, options, collection));
}

/** The dialog has fields instead of the flags that a message advises. */
const withoutFlags = (message: string): string => message.replace(/; [^;]*--[a-z][^;]*$/, '');

async function asLines(file: RecordFile): Promise<FileContent> {
  const lines: string[] = [];
  const first: unknown[] = [];
  let rows = 0;
  for await (const records of file.read())
    for (const { line, json, error } of records) {
      if (error !== undefined) throw new Error(`line ${line}: ${withoutFlags(error.message)}`);
      while (lines.length < line - 1) lines.push('');
      lines.push(json);
      if (rows++ < firstMax) first.push(parseJson(json));
    }
  return {
    lines: lines.join('\n'),
    rows,
    first,
    notes: [...file.notes, ...file.warnings()].map(withoutFlags),
  };
}

/** Leaves the cells as text, which the types of the columns will interpret. */
async function asCells(sheet: Sheet, { columns }: CollectionBody): Promise<FileContent> {
  const names = sheet.columns.map(({ name, attribute }) =>
    attribute === name ? name : columnOfAttribute(attribute),
  );
  const declared = sheet.columns.map(({ attribute }) =>
    columns?.find(({ name }) => name === attribute),
  );
  const records: Record<string, Cell>[] = [];
  for await (const rows of sheet.rows())
    for (const { line, cells, problem } of rows) {
      if (problem !== undefined) throw new Error(`line ${line}: ${withoutFlags(problem)}`);
      const date = cells.find(
        (cell, i) => declared[i] && hasUndecidedDate(declared[i], cell ?? ''),
      );
      if (date !== undefined)
        throw new Error(`line ${line}: write the date in "${date}" in the form 2026-01-31`);
      records.push(Object.fromEntries(names.map((name, i) => [name, cells[i]!])));
    }
  const first = records.slice(0, firstMax);
  return { lines: '', records, rows: records.length, first, notes: sheet.notes.map(withoutFlags) };
}
