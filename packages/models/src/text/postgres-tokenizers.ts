// The analyzers by which a text index serves SQL's `@@`. Their terms are the lexemes of a tsvector.
import type { Value } from '@themisdb/base';
import {
  clausesOfQuery,
  documentText,
  eachLexeme,
  lexemeOfToken,
  textTokens,
  utcContext,
} from '@themisdb/sql';
import type { Token, Tokenizer, TokenStream } from './analyzer.ts';
import type { Pattern, PatternLeaf } from './leaf.ts';
import { exactly, startingWith } from './term-test.ts';

/** Every value has this term, so that a search without a required lexeme finds all rows. No lexeme can equal it. */
const everyRow = '\0';

function* lexemesOfText(text: string, config: string): Generator<Token | number, void> {
  let position = 0;
  for (const token of textTokens(text)) {
    const [term, { start }] = [lexemeOfToken(config, token, utcContext), token];
    yield 100 + token.text.length;
    if (term !== undefined) position++;
    if (term) yield { term, position, start, end: start + token.text.length };
  }
}

/** Only the number of occurrences matters, because phrases and weights are rechecked. */
function* lexemesOfVector(vector: string): Generator<Token, void> {
  let position = 0;
  for (const [term, { length }] of eachLexeme(vector))
    for (let i = 0; i < Math.max(1, length); i++)
      yield { term, position: ++position, start: 0, end: 0 };
}

/** @param config A text search configuration, or `tsvector` for values that are vectors already. */
export function postgresTokenizer(config: string): Tokenizer {
  const tokens = (text: string): TokenStream =>
    config === 'tsvector' ? lexemesOfVector(text) : lexemesOfText(text, config);
  return Object.assign(tokens, {
    marker: everyRow,
    textOf: (value: Value) => (value === null ? '' : documentText(value)),
  });
}

/** Matches at least the values that satisfy a tsquery. */
export function patternOfQuery(query: string): Pattern {
  const { clauses } = clausesOfQuery(query);
  if (clauses.length === 0)
    return { leaves: [{ type: 'terms', test: exactly([everyRow]) }], needed: 1 };
  const leaves = clauses.flatMap((terms, item): PatternLeaf[] => {
    const alternatives = terms.map(
      ({ lexeme, isPrefix }) =>
        ({
          type: 'terms',
          test: isPrefix ? startingWith(lexeme) : exactly([lexeme]),
          item,
        }) as const,
    );
    // The alternatives of a single clause are scored separately.
    return clauses.length === 1 || terms.length === 1
      ? alternatives
      : [{ type: 'either', alternatives, item }];
  });
  return { leaves, needed: clauses.length };
}
