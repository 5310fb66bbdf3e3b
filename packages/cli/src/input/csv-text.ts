import { carriageReturn, newline } from './line-ends.ts';

export interface CsvDialect {
  readonly delimiter: string;
  /** Whether a cell can be quoted. Default: true. */
  readonly hasQuotes?: boolean | undefined;
}

/**
 * Reads CSV records (RFC 4180) one at a time. As in most programs, a quote inside an unquoted cell is
 * literal text (`27" wide`). A record's cells are valid until the next record is read.
 */
export class CsvText {
  readonly cells: string[] = [];
  /** Whether the cell at the same index was quoted. */
  readonly isQuoted: boolean[] = [];
  readonly #text: string;
  readonly #delimiter: number;
  readonly #hasQuotes: boolean;
  #at = 0;
  #line: number;
  #next: { readonly at: number; readonly line: number };

  constructor(text: string, options: CsvDialect & { readonly line: number }) {
    this.#hasQuotes = options.hasQuotes ?? true;
    this.#text = text;
    this.#delimiter = options.delimiter.charCodeAt(0);
    this.#line = options.line;
    this.#next = { at: 0, line: options.line };
  }

  /** The line on which the current record starts. */
  get line(): number {
    return this.#line;
  }

  /** The line on which the next record starts. */
  get nextLine(): number {
    return this.#next.line;
  }

  get isAtEnd(): boolean {
    return this.#next.at >= this.#text.length;
  }

  /**
   * Reads the next record. Two results indicate a problem: `open` means that the text ends inside a quoted
   * cell, and `odd` means that a closing quote is followed by more text in the same cell. After either
   * result, call `skipLine` to skip the record's first line, or read again from `line` once more text is
   * available.
   */
  read(): 'record' | 'blank' | 'open' | 'odd' {
    const text = this.#text;
    this.#at = this.#next.at;
    this.#line = this.#next.line;
    this.cells.length = 0;
    this.isQuoted.length = 0;
    let { at, line } = this.#next;
    for (;;) {
      if (text.charCodeAt(at) === quote && this.#hasQuotes) {
        const end = this.#closingQuote(at + 1);
        if (end < 0) return 'open';
        const cell = text.slice(at + 1, end);
        line += cell.match(lineEnds)?.length ?? 0;
        this.#push(cell.includes('"') ? cell.replaceAll('""', '"') : cell, true);
        at = end + 1;
        if (text.charCodeAt(at) !== this.#delimiter && !this.#isLineEnd(at)) return 'odd';
      } else {
        const start = at;
        at = this.#endOfPlain(at);
        this.#push(text.slice(start, at), false);
      }
      if (this.#isLineEnd(at)) break;
      at++;
    }
    this.#next = { at: this.#afterLineEnd(at), line: line + 1 };
    const isBlank = this.cells.length === 1 && this.cells[0] === '' && !this.isQuoted[0];
    return isBlank ? 'blank' : 'record';
  }

  /** Continues after the first line of the current record. */
  skipLine(): void {
    let end = this.#at;
    while (!this.#isLineEnd(end)) end++;
    this.#next = { at: this.#afterLineEnd(end), line: this.#line + 1 };
  }

  #push(cell: string, isQuoted: boolean): void {
    this.cells.push(cell);
    this.isQuoted.push(isQuoted);
  }

  /** Returns the index of the closing quote, or -1. */
  #closingQuote(from: number): number {
    const text = this.#text;
    let at = text.indexOf('"', from);
    while (at !== -1 && text.charCodeAt(at + 1) === quote) at = text.indexOf('"', at + 2);
    return at;
  }

  #endOfPlain(from: number): number {
    const text = this.#text;
    const { length } = text;
    let at = from;
    for (; at < length; at++) {
      const code = text.charCodeAt(at);
      if (code === this.#delimiter || code === newline || code === carriageReturn) break;
    }
    return at;
  }

  #isLineEnd(at: number): boolean {
    const code = this.#text.charCodeAt(at);
    return at >= this.#text.length || code === newline || code === carriageReturn;
  }

  #afterLineEnd(at: number): number {
    return at + (this.#text.startsWith('\r\n', at) ? 2 : 1);
  }
}

const quote = 0x22;
const lineEnds = /\r\n?|\n/g;
