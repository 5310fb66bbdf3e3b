import Papa from 'papaparse';
import { ask } from './options.ts';
import type { Row } from './row.ts';
import { lineEnds } from './text.ts';

export interface Dialect {
  readonly delimiter: string;
  readonly hasQuotes: boolean;
  /** Whether the spaces around a cell are not part of it. */
  readonly isPadded: boolean;
}

/** A quote that is still open after this many characters is a mistake. */
const rowLengthMax = 16 * 1024 * 1024;
/** Each misplaced quote costs a search for its end. */
const quoteProblemsMax = 100;

const quoteProblems = {
  open: 'a quote opened in this line is never closed',
  odd: 'a quoted cell has text after its closing quote; write a quote inside a cell as ""',
};

/** Splits text into rows. A row with a misplaced quote is reported, and reading continues in the line after its first. */
export async function* csvRows(
  text: AsyncIterable<string>,
  dialect: Dialect,
  firstLine: number,
): AsyncIterable<Row[]> {
  const splitter = new RowSplitter(dialect, firstLine);
  for await (const piece of text) yield splitter.push(piece, false);
  yield splitter.push('', true);
}

const noQuotes: readonly boolean[] = [];

interface Step {
  readonly data: readonly [string[]];
  readonly errors: readonly Papa.ParseError[];
  readonly meta: { readonly cursor: number };
}

/** Papa Parse knows one kind of line end, and does not say which cells were quoted. Both are made up for here. */
class RowSplitter {
  readonly #dialect: Dialect;
  readonly #paddedQuotes: RegExp;
  /** The text after the last complete row, in which every line ends in LF. */
  #text = '';
  /** The original ends of the lines in `#text`, which quoted cells keep. */
  #ends: string[] = [];
  #line: number;
  #incompleteLength = 0;
  #problems = 0;

  constructor(dialect: Dialect, line: number) {
    this.#dialect = dialect;
    this.#line = line;
    const delimiter = `\\u${dialect.delimiter.charCodeAt(0).toString(16).padStart(4, '0')}`;
    this.#paddedQuotes = new RegExp(`(^|[\\n${delimiter}]) *((?:"[^"]*(?:"|$))+)`, 'g');
  }

  push(piece: string, isLast: boolean): Row[] {
    this.#ends = this.#ends.concat(piece.match(lineEnds) ?? []);
    this.#text += piece.includes('\r') ? piece.replaceAll(lineEnds, '\n') : piece;
    // A long row is parsed again only when its text has doubled.
    if (!isLast && this.#text.length < 2 * this.#incompleteLength) return [];
    if (isLast && this.#text !== '' && !this.#text.endsWith('\n')) this.#text += '\n';
    if (this.#dialect.isPadded && this.#dialect.hasQuotes)
      this.#text = this.#text.replaceAll(this.#paddedQuotes, '$1$2');
    const rows: Row[] = [];
    for (;;) {
      const isOdd = this.#parse(rows);
      const isOpen = (isLast || this.#text.length > rowLengthMax) && this.#text.includes('\n');
      if (!isOdd && !isOpen) break;
      rows.push(this.#skipLine(quoteProblems[isOdd ? 'odd' : 'open']));
    }
    this.#incompleteLength = this.#text.length;
    // V8 keeps a Papa.Parser until its next full collection, and would keep and copy all these rows with it.
    return rows.splice(0);
  }

  /** Takes complete rows out of the text, and returns whether it stopped at a misplaced quote. */
  #parse(rows: Row[]): boolean {
    const { delimiter, hasQuotes } = this.#dialect;
    const [text, firstLine] = [this.#text, this.#line];
    const mayBeQuoted = hasQuotes && text.includes('"');
    let [start, nextQuote, isOdd] = [0, -1, false];
    const nextQuoteFrom = (at: number): number => {
      const found = mayBeQuoted ? text.indexOf('"', at) : -1;
      return found === -1 ? Infinity : found;
    };
    const step = ({ data: [cells], errors, meta }: Step): void => {
      isOdd = errors.length > 0;
      if (isOdd) return parser.abort();
      const line = this.#line;
      if (nextQuote < start) nextQuote = nextQuoteFrom(start);
      const quoted = nextQuote < meta.cursor ? this.#quotedOf(cells, start) : noQuotes;
      for (let i = 0; i < cells.length; i++)
        if (quoted[i] === true)
          cells[i] = cells[i]!.replaceAll('\n', () => this.#ends[this.#line++ - firstLine]!);
        else if (this.#dialect.isPadded) cells[i] = cells[i]!.trim();
      rows.push({ line, cells, quoted });
      this.#line++;
      start = meta.cursor;
    };
    const config = { delimiter, newline: '\n', fastMode: !mayBeQuoted, step };
    const parser: Papa.Parser = new Papa.Parser(config as unknown as Papa.ParseConfig);
    parser.parse(text, 0, true);
    this.#text = text.slice(start);
    this.#ends = this.#ends.slice(this.#line - firstLine);
    return isOdd;
  }

  #quotedOf(cells: readonly string[], start: number): boolean[] {
    let at = start;
    return cells.map((cell, i) => {
      if (i > 0) at = this.#text.indexOf(this.#dialect.delimiter, at) + 1;
      const isQuoted = this.#text[at] === '"';
      at += isQuoted ? cell.replaceAll('"', '""').length + 2 : cell.length;
      return isQuoted;
    });
  }

  #skipLine(problem: string): Row {
    if (++this.#problems > quoteProblemsMax)
      throw ask(
        'quotes',
        `more than ${quoteProblemsMax} rows have misplaced quotes, such as line ${this.#line}`,
        'if quotes are part of the text, add --no-quotes',
      );
    this.#text = this.#text.slice(this.#text.indexOf('\n') + 1);
    this.#ends.shift();
    return { line: this.#line++, cells: [], quoted: [], problem };
  }
}
