/**
 * The types of text search. A tsquery is a list of clauses, all of which must hold; a clause holds if one of its terms
 * does. Words stay as they were typed, and the analyzer of the searched text reduces them to their stems. A tsvector
 * is the searched text itself, so neither type can be stored or returned.
 */
import type { SqlType } from '../contract.ts';
import { sqlError, unsupported } from '../errors.ts';
import { defineType, quoted } from './define.ts';

export type SearchTerm = readonly [phrase: string, isPrefix: boolean, isNegated: boolean];
export type TextQuery = readonly (readonly SearchTerm[])[];

const termsMax = 1_000;

function checked(query: TextQuery): TextQuery {
  if (query.reduce((sum, clause) => sum + clause.length, 0) <= termsMax) return query;
  throw sqlError('54000', `a text search can have at most ${termsMax} terms`);
}

/** An empty query is a word that was left out, such as a stop word. */
export function anyOf(left: TextQuery, right: TextQuery): TextQuery {
  if (left.length === 0 || right.length === 0) return [...left, ...right];
  return checked(left.flatMap((a) => checked(right.map((b) => [...a, ...b]))));
}

export function allOf(left: TextQuery, right: TextQuery): TextQuery {
  return checked([...left, ...right]);
}

export function negation(query: TextQuery): TextQuery {
  return query
    .map((clause): TextQuery =>
      clause.map(([phrase, isPrefix, isNegated]) => [[phrase, isPrefix, !isNegated]]),
    )
    .reduce(anyOf, []);
}

export type StopWords = ReadonlySet<string>;

export function termQuery(phrase: string, stopWords: StopWords, isPrefix = false): TextQuery {
  const isEmpty =
    !/[\p{L}\p{N}]/u.test(phrase) || (!isPrefix && stopWords.has(phrase.toLowerCase()));
  return isEmpty ? [] : [[[phrase, isPrefix, false]]];
}

/** Parses the syntax of `to_tsquery`. */
export function parseTextQuery(text: string, stopWords: StopWords): TextQuery {
  const malformed = (): Error => sqlError('42601', `syntax error in tsquery: ${quoted(text)}`);
  const tokens = text.match(/<(?:-|\d+)>|'(?:[^']|'')*'|:[*a-dA-D]*|[^\s&|!()<':]+|\S/g) ?? [];
  if (tokens.length > 4 * termsMax) throw sqlError('54000', 'the text search is too long');
  let at = 0;
  const accept = (token: string): boolean => tokens[at] === token && ++at > 0;
  const phrase = (): TextQuery => {
    const words: string[] = [];
    let flags: string;
    do {
      const word = tokens[at++];
      if (word === undefined || /^[&|!()<:]|^'$/.test(word)) throw malformed();
      words.push(word.replace(/^'|'$/g, ''));
      flags = tokens[at]?.startsWith(':') === true ? tokens[at++]! : '';
    } while (flags === '' && (accept('<->') || accept('<1>')));
    if (/\w/.test(flags))
      throw unsupported('a weight in a tsquery', 'Search the columns separately.');
    return termQuery(words.join(' '), stopWords, flags.includes('*'));
  };
  const primary = (): TextQuery => {
    if (accept('!')) return negation(primary());
    if (!accept('(')) return phrase();
    const inner = disjunction();
    if (!accept(')')) throw malformed();
    return inner;
  };
  const conjunction = (): TextQuery => {
    let query = primary();
    while (accept('&')) query = allOf(query, primary());
    if (tokens[at]?.startsWith('<') === true)
      throw unsupported('this use of the operator <->', 'Use it only between plain words.');
    return query;
  };
  const disjunction = (): TextQuery => {
    let query = conjunction();
    while (accept('|')) query = anyOf(query, conjunction());
    return query;
  };
  const query = tokens.length === 0 ? [] : disjunction();
  if (at < tokens.length) throw malformed();
  return query;
}

function opaque(name: string): Record<'input' | 'output' | 'receive' | 'send', () => never> {
  const refuse = (): never => {
    throw unsupported(
      `a value of type ${name}`,
      'Use to_tsvector() and the tsquery functions directly with @@ or ts_rank().',
    );
  };
  return { input: refuse, output: refuse, receive: refuse, send: refuse };
}

export const tsvector: SqlType = defineType<string>({
  ...opaque('tsvector'),
  oid: 3614,
  name: 'tsvector',
  category: 'U',
  isComparable: false,
});

export const tsquery: SqlType = defineType<TextQuery>({
  ...opaque('tsquery'),
  oid: 3615,
  name: 'tsquery',
  category: 'U',
  isComparable: false,
  input: (text) => parseTextQuery(text, new Set()),
});
