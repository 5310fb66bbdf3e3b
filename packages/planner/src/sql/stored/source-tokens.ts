// The parser gives only the offset at which a node begins. The tokens tell where it ends.
import { countWhile, utf8Encode } from '@themisdb/base';
import { sqlTokens, type SqlToken } from '@themisdb/sql';
import { locationsIn } from '../tree.ts';

/** Replaces the characters from `start` up to `end`. */
export interface Edit<Part = never> {
  readonly start: number;
  readonly end: number;
  readonly parts: readonly (string | Part)[];
}

const clauses =
  'from where group having window order limit offset fetch for union intersect except into on returning';
const expressionEnds = new Set([',', ...clauses.split(' ')]);
const fromItemEnds = new Set([
  ...expressionEnds,
  ...'using natural cross inner left right full join when'.split(' '),
]);
const gluing = /[\w$"'\x80-\uffff]/;

/** The tokens of a statement, which are addressed by their positions. */
export class SourceTokens {
  readonly text: string;
  readonly tokens: readonly SqlToken[];
  /** The parser's location of each token, in bytes. */
  readonly locations: readonly number[];

  /** @param offset The location of the first character. */
  constructor(text: string, offset: number = 0) {
    this.text = text;
    this.tokens = [...sqlTokens(text)];
    const isAscii = !/[^\0-\x7f]/.test(text);
    let previous = 0;
    this.locations = this.tokens.map(({ start }) => {
      offset += isAscii ? start - previous : utf8Encode(text.slice(previous, start)).length;
      previous = start;
      return offset;
    });
  }

  /** The last token that starts at or before a location. */
  at(location: number): number {
    return countWhile(this.locations, (start) => start <= location) - 1;
  }

  /** The first and the last token at which a node of a tree begins. */
  spanOf(tree: unknown): { readonly first: number; readonly last: number } {
    const sorted = locationsIn(tree).sort((a, b) => a - b);
    return { first: this.at(sorted[0]!), last: this.at(sorted.at(-1)!) };
  }

  /** The text of a token in lower case, which is empty outside the statement. */
  word(at: number): string {
    return this.tokens[at]?.text.toLowerCase() ?? '';
  }

  /** Like `word`, but empty where a keyword is only a name. */
  keyword(at: number): string {
    return /^(\.|as|within|rows)$/.test(this.word(at - 1)) && !this.#isName(at - 1)
      ? ''
      : this.word(at);
  }

  /** WITHIN and ROWS are not reserved. */
  #isName(at: number): boolean {
    if (this.word(at) === 'within')
      return this.word(at + 1) !== 'group' || this.word(at + 2) !== '(';
    return (
      this.word(at) === 'rows' && this.word(at - 1) !== 'join' && this.word(at - 1) !== 'lateral'
    );
  }

  /** The last token of a qualified name. */
  nameEnd(first: number): number {
    let last = first;
    while (this.word(last + 1) === '.') last += 2;
    return this.word(last + 1) === 'uescape' ? last + 2 : last;
  }

  /** The parenthesis that closes the given one. */
  closing(opening: number): number {
    return this.#lastBefore(new Set(), opening + 1, opening) + 1;
  }

  /** The last token of an expression in a list. `tree` is the expression, if it can have keywords of clauses. */
  expressionEnd(first: number, tree?: unknown): number {
    return this.#lastBefore(
      expressionEnds,
      first,
      tree === undefined ? first : this.spanOf(tree).last,
    );
  }

  fromItemEnd(first: number): number {
    return this.#lastBefore(fromItemEnds, first, first);
  }

  #lastBefore(ends: ReadonlySet<string>, first: number, least: number): number {
    let depth = 0;
    for (let at = first; at < this.tokens.length; at++) {
      const { text } = this.tokens[at]!;
      depth += Number(text === '(' || text === '[') - Number(text === ')' || text === ']');
      if (depth < 0 || (depth === 0 && at > least && ends.has(this.keyword(at)))) return at - 1;
    }
    return this.tokens.length - 1;
  }

  slice(first: number, last: number): string {
    return this.text.slice(this.tokens[first]!.start, this.#endOf(last));
  }

  #endOf(at: number): number {
    const { start, text } = this.tokens[at]!;
    return start + text.length;
  }

  replace<Part = never>(
    first: number,
    last: number,
    ...parts: readonly (string | Part)[]
  ): Edit<Part> {
    const { start } = this.tokens[first]!;
    const edit = this.append<Part>(first - 1, last, ...parts);
    return {
      ...edit,
      start,
      parts: gluing.test(this.text[start - 1] ?? '') ? [' ', ...edit.parts] : edit.parts,
    };
  }

  /** Replaces all that follows the token `after`, up to and including `last`. If the two are equal, it inserts. */
  append<Part = never>(
    after: number,
    last: number,
    ...parts: readonly (string | Part)[]
  ): Edit<Part> {
    const end = this.#endOf(last);
    const next = this.text[end] ?? '';
    const tail = parts.at(-1);
    const glues =
      gluing.test(next) ||
      (typeof tail === 'string' && tail.endsWith('*') && /[^\s,):]/.test(next));
    return {
      start: after < 0 ? 0 : this.#endOf(after),
      end,
      parts: glues ? [...parts, ' '] : parts,
    };
  }

  /** Returns the edited text from a character on. An edit that lies before it, or within another edit, is left out. */
  apply<Part>(edits: readonly Edit<Part>[], from: number = 0): (string | Part)[] {
    const result: (string | Part)[] = [];
    const add = (part: string | Part): void => {
      if (typeof part === 'string' && typeof result.at(-1) === 'string')
        result.push((result.pop() as string) + part);
      else if (part !== '') result.push(part);
    };
    const rank = ({ start, end }: Edit<Part>): number =>
      start === end ? -this.text.length - 1 : -end;
    for (const { start, end, parts } of edits.toSorted(
      (a, b) => a.start - b.start || rank(a) - rank(b),
    )) {
      if (start < from) continue;
      add(this.text.slice(from, start));
      parts.forEach(add);
      from = end;
    }
    add(this.text.slice(from, this.#endOf(this.tokens.length - 1)));
    return result;
  }
}
