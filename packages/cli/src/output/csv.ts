import { stringifyLosslessly } from '@themisdb/protocol';
import { cellJson } from '../input/csv-cells.ts';

const asImported = { type: 'any', nulls: new Set(['']), quotedIsText: true } as const;

/**
 * Formats a value as an RFC 4180 cell that `themisdb import` reads back unchanged. Null is an empty
 * cell; text that would be read as a number, a boolean or null is quoted. Arrays and objects are written
 * as JSON.
 */
export function csvCell(value: unknown): string {
  if (value === null || value === undefined) return '';
  if (typeof value !== 'string') return quoted(stringifyLosslessly(value));
  const isPlain = cellJson(value, false, asImported).startsWith('"');
  return isPlain ? quoted(value) : `"${value}"`;
}

/** Formats one CSV record, including its line ending. */
export function csvLine(cells: readonly string[]): string {
  // Many programs skip a blank line.
  return (cells.length === 1 && cells[0] === '' ? '""' : cells.join(',')) + '\r\n';
}

function quoted(text: string): string {
  return /[",;|\t\r\n]/.test(text) ? `"${text.replaceAll('"', '""')}"` : text;
}
