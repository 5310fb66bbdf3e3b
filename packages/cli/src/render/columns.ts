import { displayWidth } from './table.ts';

/** Renders rows as aligned columns. The first row is the header. */
export function alignColumns(rows: readonly string[][]): string {
  const widths = rows[0]!.map((_, column) =>
    Math.max(...rows.map((row) => displayWidth(row[column]!))),
  );
  const lines = rows.map((row) =>
    row.map((cell, i) => cell + ' '.repeat(widths[i]! - displayWidth(cell))).join('  '),
  );
  return lines.map((line) => `  ${line.trimEnd()}\n`).join('');
}
