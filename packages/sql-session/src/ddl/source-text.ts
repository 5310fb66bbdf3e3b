// The catalog stores expressions as SQL text, but the parser gives only the position at which a node begins.

import { isThemisError } from '@themisdb/base';
import { countWhile } from '@themisdb/query';
import { parseSqlExpression, sqlTree } from '@themisdb/planner';
import {
  quoteIdentifier,
  unsupported,
  type ParsedStatement,
  type pg,
  type SqlToken,
} from '@themisdb/sql';
import {
  edited,
  inExpression,
  shapeOf,
  tokensByOffset,
  type Edit,
  type Parse,
} from '../system-catalog/names/stored-text.ts';

/** An expression can end this many tokens after the start of its last node, as in `x IS NOT DISTINCT FROM y::char(2)[]`. */
const trailingTokensMax = 40;

/** Finds the text of the parts of one statement, in the form that the catalog stores. */
export class SourceText {
  readonly #statement: ParsedStatement;
  readonly #parse: Parse;
  readonly #stored: (statement: string) => string;
  readonly #offsets: readonly number[];
  readonly #tokens: readonly SqlToken[];

  /** @param stored Makes the names in a statement independent of the search path. */
  constructor(statement: ParsedStatement, parse: Parse, stored: (statement: string) => string) {
    const tokens = tokensByOffset(statement.text, statement.offset);
    this.#statement = statement;
    this.#parse = parse;
    this.#stored = stored;
    this.#offsets = [...tokens.keys()];
    this.#tokens = [...tokens.values()];
  }

  /** Returns the shortest text around the nodes of an expression that parses to the same tree. */
  of(expression: pg.Node): string {
    const locations: number[] = [];
    const shape = shapeOf(expression, locations);
    const [low, high] = locations.reduce(([a, b], each) => [Math.min(a, each), Math.max(b, each)], [
      Infinity,
      -1,
    ] as [number, number]);
    const first = this.#tokenAt(low);
    const last = this.#tokenAt(high);
    for (let end = last; end < Math.min(this.#tokens.length, last + trailingTokensMax); end++) {
      const text = this.#balanced(first, end);
      if (text !== undefined && this.#tryShape(text) === shape)
        return inExpression(text, this.#stored);
    }
    throw unsupported(
      'this form of expression in a definition',
      'Put the expression in parentheses, or simplify it.',
      low,
    );
  }

  /** The position of the last token that starts at or before a byte offset. */
  #tokenAt(offset: number): number {
    return countWhile(this.#offsets, (start) => start <= offset) - 1;
  }

  /** The query of CREATE VIEW. `complete` turns the text after AS into a statement. */
  viewQuery(complete: (text: string) => string): string {
    let depth = 0;
    const at = this.#tokens.findIndex(
      ({ text }) =>
        (depth += Number(text === '(') - Number(text === ')')) === 0 && /^as$/i.test(text),
    );
    const tail = this.#tokens
      .slice(-3)
      .map(({ text }) => text)
      .join(' ');
    const trailing = /(?:^| )(with (?:no )?data)$/i.exec(tail)?.[1]!.split(' ').length ?? 0;
    return this.#stored(complete(this.#between(at + 1, this.#tokens.length - 1 - trailing)));
  }

  /** Includes the opening parentheses that the tokens close. Returns undefined if they leave one open. */
  #balanced(first: number, last: number): string | undefined {
    let [depth, lowest] = [0, 0];
    for (const { text } of this.#tokens.slice(first, last + 1))
      lowest = Math.min(lowest, (depth += Number(text === '(') - Number(text === ')')));
    return depth === lowest && first + lowest >= 0
      ? this.#between(first + lowest, last)
      : undefined;
  }

  #between(first: number, last: number): string {
    const { start, text } = this.#tokens[last]!;
    return this.#statement.text.slice(this.#tokens[first]!.start, start + text.length);
  }

  #tryShape(text: string): string | undefined {
    try {
      return shapeOf(parseSqlExpression(text, { schema: { parse: this.#parse } }));
    } catch (error) {
      if (isThemisError(error)) return undefined;
      throw error;
    }
  }
}

/** Rewrites the references to a column in a statement. They lose the name of their table, which can also change. */
export function withRenamedColumn(
  statement: string,
  from: string | undefined,
  to: string | undefined,
  parse: Parse,
): string {
  const edits: Edit[] = [];
  sqlTree.walk(parse(statement), (node) => {
    if (!('ColumnRef' in node)) return;
    const parts = sqlTree.namesOf(node.ColumnRef.fields);
    if (parts.length === 1 && parts[0] !== from) return;
    const text = quoteIdentifier(parts.at(-1) === from ? to! : parts.at(-1)!);
    edits.push({ location: node.ColumnRef.location!, tokens: 2 * parts.length - 1, text });
  });
  return edited(statement, edits);
}
