// The catalog stores expressions as SQL text, but the parser gives only the position at which a node begins.

import { isThemisError } from '@themisdb/base';
import { sqlTree, SourceTokens } from '@themisdb/planner';
import { unsupported, type ParsedStatement, type pg } from '@themisdb/sql';
import { shapeOf, type Parse } from '../system-catalog/names/stored-text.ts';

/** An expression can end this many tokens after the start of its last node, as in `x IS NOT DISTINCT FROM y::char(2)[]`. */
const trailingTokensMax = 40;

/** Finds the text of the parts of one statement. */
export class SourceText {
  readonly #parse: Parse;
  readonly #source: SourceTokens;

  constructor({ text, offset }: ParsedStatement, parse: Parse) {
    this.#parse = parse;
    this.#source = new SourceTokens(text, offset);
  }

  /** Returns the shortest text around the nodes of an expression that parses to the same tree. */
  of(expression: pg.Node): string {
    const shape = shapeOf(expression);
    const { first, last } = this.#source.spanOf(expression);
    for (
      let end = last;
      end < Math.min(this.#source.tokens.length, last + trailingTokensMax);
      end++
    ) {
      const text = this.#balanced(first, end);
      if (text !== undefined && this.#tryShape(text) === shape) return text;
    }
    throw unsupported(
      'this form of expression in a definition',
      'Put the expression in parentheses, or simplify it.',
      this.#source.locations[first],
    );
  }

  /** The query of CREATE VIEW.  */
  viewQuery(): string {
    let depth = 0;
    const at = this.#source.tokens.findIndex(
      ({ text }) =>
        (depth += Number(text === '(') - Number(text === ')')) === 0 && /^as$/i.test(text),
    );
    const tail = this.#source.tokens
      .slice(-3)
      .map(({ text }) => text)
      .join(' ');
    const trailing = /(?:^| )(with (?:no )?data)$/i.exec(tail)?.[1]!.split(' ').length ?? 0;
    return this.#source.slice(at + 1, this.#source.tokens.length - 1 - trailing);
  }

  /** Includes the opening parentheses that the tokens close. Returns undefined if they leave one open. */
  #balanced(first: number, last: number): string | undefined {
    let [depth, lowest] = [0, 0];
    for (const { text } of this.#source.tokens.slice(first, last + 1))
      lowest = Math.min(lowest, (depth += Number(text === '(') - Number(text === ')')));
    return depth === lowest && first + lowest >= 0
      ? this.#source.slice(first + lowest, last)
      : undefined;
  }

  #tryShape(text: string): string | undefined {
    try {
      return shapeOf(sqlTree.parseExpression(text, this.#parse));
    } catch (error) {
      if (isThemisError(error)) return undefined;
      throw error;
    }
  }
}
