import { plural } from '@themisdb/base';

const words: ReadonlySet<string> = new Set([
  'NA',
  'N/A',
  'n/a',
  'NaN',
  'nan',
  'NULL',
  'null',
  'None',
  '\\N',
  '-',
  '?',
  '.',
]);
const longest = 4;

const numeric = /^[+-]?(\d+\.?\d*|\.\d+)(e[+-]?\d+)?$/i;

/**
 * Detects columns that are mostly numeric, but in which some cells were imported as text. Such a cell is
 * either a placeholder for a missing value, such as `NA`, or a number whose formatting would have been lost,
 * such as `007` or `3.10`.
 */
export class CellWarnings {
  readonly #columns: readonly string[];
  readonly #numbers: Float64Array;
  readonly #counts = new Map<string, { column: number; word: string; count: number }>();

  /** For each column, the count of numbers that were kept as text, and the first such number. */
  readonly #kept = new Map<number, { readonly first: string; count: number }>();

  constructor(columns: readonly string[]) {
    this.#columns = columns;
    this.#numbers = new Float64Array(columns.length);
  }

  /** Records a cell. `json` is the value it was converted to. */
  note(column: number, cell: string, json: string): void {
    if (json === cell) this.#numbers[column]!++;
    else if (json.charCodeAt(0) !== 0x22) return;
    else if (cell.charCodeAt(0) <= 0x39 && numeric.test(cell)) {
      const kept = this.#kept.get(column);
      if (kept === undefined) this.#kept.set(column, { first: cell, count: 1 });
      else kept.count++;
    } else if (cell.length <= longest && words.has(cell)) {
      const id = `${column} ${cell}`;
      const seen = this.#counts.get(id);
      if (seen === undefined) this.#counts.set(id, { column, word: cell, count: 1 });
      else seen.count++;
    }
  }

  warnings(): string[] {
    const kept = [...this.#kept]
      .filter(([column]) => this.#numbers[column]! > 0)
      .map(
        ([column, { first, count }]) =>
          `column ${this.#columns[column]} holds numbers, and the text "${first}" or the like in ${plural(count, 'row')}; --number ${this.#columns[column]} loads all of them as numbers, --text ${this.#columns[column]} as text`,
      );
    const missing = [...this.#counts.values()]
      .filter(({ column, count }) => this.#numbers[column]! > count)
      .map(
        ({ column, word, count }) =>
          `column ${this.#columns[column]} holds numbers, and the text "${word}" in ${plural(count, 'row')}; --null ${word} loads it as null`,
      );
    return [...kept, ...missing];
  }
}
