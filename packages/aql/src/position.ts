import type { TextPosition } from '@themisdb/base';

/**
 * Converts an offset to a line and column, both counted from 1. Columns are in UTF-16 units, and lines
 * end with LF.
 */
export function positionAt(text: string, offset: number): TextPosition {
  let line = 1;
  let lineStart = 0;
  for (;;) {
    const next = text.indexOf('\n', lineStart);
    if (next < 0 || next >= offset) break;
    line++;
    lineStart = next + 1;
  }
  return { line, column: offset - lineStart + 1, offset };
}
