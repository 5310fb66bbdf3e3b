import { stringifyJson } from '@themisdb/client';
import { guardFormula } from '@themisdb/files';
import { uniqueColumnNames } from '@themisdb/protocol';
import { clientOf } from '../../server/client.ts';
import { csvLine, namesOf } from './csv.ts';
import type { Result } from './running.ts';

export type ExportFormat = 'csv' | 'jsonl';

const types: Readonly<Record<ExportFormat, string>> = {
  csv: 'text/csv',
  jsonl: 'application/x-ndjson',
};

/**
 * Downloads all rows of a result. If the displayed result was truncated, its query is run again in full, unless it writes.
 *
 * @returns In `guarded`, the number of cells that got an apostrophe because a spreadsheet would evaluate them.
 */
export async function exportRows(
  result: Result,
  format: ExportFormat,
  guardsFormulas = true,
): Promise<{ readonly file: Blob; readonly rows: number; readonly guarded: number }> {
  const pages: (readonly unknown[])[] = [];
  const query = result.repeatable;
  if (query === undefined) pages.push(result.rows);
  else
    for await (const page of clientOf(query.namespace).query(query.text, query.params).pages())
      pages.push(page);
  const rows = pages.flat();
  let guarded = 0;
  const guard = (value: unknown): unknown => {
    if (!guardsFormulas || typeof value !== 'string') return value;
    const safe = guardFormula(value);
    if (safe !== value) guarded++;
    return safe;
  };
  const lines =
    format === 'csv'
      ? csvRows(rows, result).map((row) => csvLine(row.map(guard)))
      : rows.map((row) => `${stringifyJson(row)}\n`);
  return { file: new Blob(chunksOf(lines), { type: types[format] }), rows: rows.length, guarded };
}

/** Joins lines in groups, because a Blob of many parts is slow, and one string has a maximum length. */
function chunksOf(lines: readonly string[]): string[] {
  const size = 5_000;
  return Array.from({ length: Math.ceil(lines.length / size) }, (_, at) =>
    lines.slice(at * size, (at + 1) * size).join(''),
  );
}

function csvRows(rows: readonly unknown[], { columns }: Result): unknown[][] {
  // An object lists names such as `2024` first, so SQL's columns give the order.
  const names = columns === undefined ? namesOf(rows) : uniqueColumnNames(columns);
  const valuesOf = (row: unknown): unknown[] =>
    names.map((name, at) => {
      const value = valueIn(row, name);
      // A JSON string keeps its quotes, or `"1"` would be imported as a number.
      const isJsonString = typeof value === 'string' && /^jsonb?$/.test(columns?.[at]?.type ?? '');
      return isJsonString ? stringifyJson(value) : value;
    });
  return [names.map((name) => name ?? 'value'), ...rows.map(valuesOf)];
}

function valueIn(row: unknown, name: string | undefined): unknown {
  if (name === undefined) return row;
  return typeof row === 'object' && row !== null
    ? (row as Record<string, unknown>)[name]
    : undefined;
}
