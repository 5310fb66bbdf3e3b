import { ask, quote } from './options.ts';
import type { Row } from './row.ts';

/** Watches a TSV file, which is read without quoting, for the quotes of a spreadsheet. */
export class IgnoredQuotes {
  notes: readonly string[] = [];
  #opened: { readonly cell: string; readonly line: number } | undefined;

  add({ cells, line }: Row, hasProblem: boolean): void {
    let isEscaped = false;
    for (const cell of cells.filter((each) => each.startsWith('"'))) {
      const inner = /^"(.*)"$/.exec(cell)?.[1];
      // A spreadsheet quotes a cell that has a line end, a tab, a quote or a comma.
      isEscaped ||= inner !== undefined && (line === 1 || /""|[,;]/.test(inner));
      if (inner === undefined || isEscaped) this.#opened = { cell, line };
      this.notes = [
        'quotes are loaded as part of their cells; if they only enclose cells, use --quotes',
      ];
    }
    if (this.#opened === undefined || !(hasProblem || isEscaped)) return;
    throw ask(
      'quotes',
      `the cell ${quote(this.#opened.cell)} in line ${this.#opened.line} seems to be quoted as a spreadsheet does it`,
      'add --quotes, or --no-quotes if the quotes are part of the text',
    );
  }
}
