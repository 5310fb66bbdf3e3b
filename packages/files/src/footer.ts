// Tells the rows that people put below a table from its data.
import { filledOf, isValue } from './header.ts';
import { readNumber } from './number-notation.ts';
import type { Row } from './row.ts';

/** Whether a row has nothing but a text in its first cell, such as "Source: our shop". */
export function looksLikeFooter(row: Row): boolean {
  const [first = ''] = row.cells;
  return filledOf(row).length === 1 && /\S\s+\S/.test(first) && !isValue(first);
}

const words = '(grand |sub)?(totals?|sum|summe|gesamt\\w*|totale|totaal|somme)';
const wholeLabel = new RegExp(`^\\s*${words}\\s*(\\(.*\\))?:?\\s*$`, 'i');
const startOfLabel = new RegExp(`^\\s*${words}\\b`, 'i');

/** Whether a row has a label such as "Total", and otherwise only numbers. */
export function looksLikeTotals(row: Row): boolean {
  const [label = '', ...sums] = filledOf(row);
  return wholeLabel.test(label) && sums.length > 0 && sums.every((cell) => /\d/.test(cell));
}

/** Whether a row begins as "Total 2024" does. So does "Total Recall", so this proves nothing without `addsUp`. */
export function mayBeTotals({ cells }: Row): boolean {
  return startOfLabel.test(cells.find((cell) => cell !== '') ?? '');
}

/** Whether a cell of a row is the sum of two or more numbers, which are all that its column has from `firstLine` up to that row. */
export async function addsUp(
  { cells, line }: Row,
  firstLine: number,
  file: AsyncIterable<readonly Row[]> | Iterable<readonly Row[]>,
): Promise<boolean> {
  const sums = (['point', 'comma'] as const).flatMap((mark) =>
    cells.flatMap((cell, index) => {
      const total = Number(readNumber(cell.trim(), mark) ?? 0);
      return total === 0 ? [] : [{ mark, index, total, sum: 0, terms: 0 }];
    }),
  );
  if (sums.length === 0) return false;
  for await (const rows of file) {
    if ((rows[0]?.line ?? 0) >= line) break;
    for (const row of rows.filter((each) => each.line >= firstLine && each.line < line))
      for (const each of sums) {
        const term = Number(readNumber(row.cells[each.index]?.trim() ?? '', each.mark) ?? 0);
        each.sum += term;
        if (term !== 0) each.terms++;
      }
  }
  return sums.some(({ total, sum, terms }) => terms > 1 && Math.abs(sum / total - 1) < 1e-9);
}
