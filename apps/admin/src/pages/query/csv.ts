import { stringifyJson } from '@themisdb/client';
import { isRecord } from '../../lib/columns.ts';

/**
 * The column names. If the rows are not objects, the name is undefined and the column holds the whole row.
 */
type CsvColumns = readonly (string | undefined)[];

/** Returns the union of the rows' attribute names. */
export function namesOf(rows: readonly unknown[]): CsvColumns {
  const names = new Set<string | undefined>();
  for (const row of rows) {
    if (isRecord(row)) for (const name of Object.keys(row)) names.add(name);
    else names.add(undefined);
  }
  return [...names];
}

/** Formats an RFC 4180 record. Empty text is quoted, so that it differs from null. */
export function csvLine(values: readonly unknown[]): string {
  return `${values.map(csvValue).join(',')}\r\n`;
}

function csvValue(value: unknown): string {
  if (value === null || value === undefined) return '';
  const text = typeof value === 'string' ? value : stringifyJson(value);
  return /^$|[",;\t\r\n]/.test(text) ? `"${text.replaceAll('"', '""')}"` : text;
}
