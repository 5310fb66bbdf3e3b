import { cellJson, hasLocalNotation } from '@themisdb/files';
import { stringifyLosslessly } from '@themisdb/protocol';

/**
 * Formats a value as an RFC 4180 cell that `themisdb import` reads back unchanged. Null is an empty
 * cell; text that would be read as a number, a boolean or null is quoted. Arrays and objects are written
 * as JSON.
 */
export function csvCell(value: unknown): string {
  if (value === null || value === undefined) return '';
  if (typeof value !== 'string') return quoted(stringifyLosslessly(value));
  const isPlain =
    value !== '' && cellJson(value, 'any').startsWith('"') && !hasLocalNotation(value);
  return isPlain ? quoted(value) : `"${value.replaceAll('"', '""')}"`;
}

/** Formats one CSV record, including its line ending. */
export function csvLine(cells: readonly string[]): string {
  // Many programs skip a blank line.
  return (cells.length === 1 && cells[0] === '' ? '""' : cells.join(',')) + '\r\n';
}

function quoted(text: string): string {
  return /[",;|\t\r\n]|^\s|\s$/.test(text) ? `"${text.replaceAll('"', '""')}"` : text;
}
