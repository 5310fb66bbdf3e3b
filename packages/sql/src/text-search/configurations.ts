/** The text search configurations, which convert tokens to lexemes, and texts to vectors and queries. */
import { LRUCache } from 'lru-cache';
import { stem as stemEnglish } from 'porter2';
import snowballStemmers from 'snowball-stemmers';
import { spend } from '../budget.ts';
import type { SqlContext } from '../contract.ts';
import { byteLength, Scanner } from '../types/scanner.ts';
import { foldCase } from '../types/strings.ts';
import {
  nodesOf,
  pairOf,
  parseQuery,
  queryText,
  termOf,
  type QueryNode,
  type QueryTerm,
} from '../types/tsquery.ts';
import {
  addOccurrences,
  lexemeBytesMax,
  occurrenceAt,
  vectorOf,
  type Lexemes,
} from '../types/tsvector.ts';
import { stopWordsOf } from './stop-words.ts';
import { textTokens, type TextToken } from './tokens.ts';

/** Longer words are not stemmed, because some stemmers take quadratic time. */
const stemmedLengthMax = 255;

/** The Snowball stemmer of a language. A stem takes about 8 µs, and a tenth of that in English. */
export function snowballStemmer(language: string): (word: string) => string {
  // The built-in analyzers are created at startup, which must not load the library.
  let stem = language === 'english' ? stemEnglish : undefined;
  return (word) =>
    word.length > stemmedLengthMax
      ? word
      : (stem ??= snowballStemmers.newStemmer(language).stem)(word);
}

/** Adds the rules for the diaeresis of Snowball 2, which PostgreSQL has and the library lacks. */
function postgresStemmer(language: string): (word: string) => string {
  const stem = snowballStemmer(language);
  if (language === 'russian') return (word) => stem(word.replaceAll('ё', 'е'));
  if (language !== 'french') return stem;
  return (word) => {
    if (word.length > stemmedLengthMax) return word;
    // Capitals count as consonants, and H stands for the diaeresis. An ï stays where an i would begin a verb's ending.
    const marked = word
      .replace(/(?<=[aeiouyâàëéêèïîôûù])[ui](?=[ëï])|y(?=[ëï])/g, (letter) => letter.toUpperCase())
      .replaceAll('ë', 'He')
      .replaceAll('ï', 'Hï')
      .replace(/ï(?!(e?s?|t|ments?|r.*|ss(?!ements?$).*)$)/g, 'i');
    return stem(marked).replaceAll('He', 'ë').replaceAll('Hi', 'ï').replaceAll('H', '');
  };
}

type Dictionary = (word: string, context: SqlContext) => string;
const dictionaries = new Map<string, Dictionary>([['simple', (word) => word]]);

function dictionaryOf(language: string): Dictionary {
  if (!dictionaries.has(language)) {
    const [stem, stopWords] = [postgresStemmer(language), stopWordsOf(language)];
    const stems = new LRUCache<string, string>({ max: 4_096 });
    dictionaries.set(language, (word, context) => {
      if (stopWords.has(word)) return '';
      let lexeme = stems.get(word);
      if (lexeme !== undefined) return lexeme;
      spend(context, language === 'english' ? 40 : 400);
      // A slice would keep its whole text in memory.
      const copy = word.split('').join('');
      lexeme = stem(copy) || copy;
      stems.set(copy, lexeme);
      return lexeme;
    });
  }
  return dictionaries.get(language)!;
}

/** The lexeme of a token. It is empty for a stop word, and undefined for a token that takes no position. */
export function lexemeOfToken(
  config: string,
  { type, text }: TextToken,
  context: SqlContext,
): string | undefined {
  if (
    type === 'blank' ||
    type === 'tag' ||
    type === 'protocol' ||
    type === 'entity' ||
    byteLength(text) > lexemeBytesMax
  )
    return undefined;
  const word = foldCase(text);
  if (!type.includes('word') || type.includes('num')) return word;
  return dictionaryOf(config === 'russian' && type.includes('ascii') ? 'english' : config)(
    word,
    context,
  );
}

/** The lexemes of a text, one for each position. */
function wordsOf(config: string, text: string, context: SqlContext): string[] {
  const words: string[] = [];
  for (const token of textTokens(text)) {
    // After any other character, the parser has to try many kinds of token.
    spend(context, token.type === 'asciiword' || token.text === ' ' ? 32 : 256);
    const lexeme = lexemeOfToken(config, token, context);
    if (lexeme !== undefined) words.push(lexeme);
  }
  return words;
}

/** The number of positions that `to_tsvector` keeps for a lexeme. */
export const repeatsMax = 255;

/** A gap of one position separates the texts, so that no phrase spans two of them. */
export function toVector(config: string, texts: readonly string[], context: SqlContext): string {
  const lexemes: Lexemes = new Map();
  let position = 0;
  for (const text of texts) {
    const words = wordsOf(config, text, context);
    for (const word of words) {
      position++;
      if (word !== '' && (lexemes.get(word)?.length ?? 0) < repeatsMax)
        addOccurrences(lexemes, word, [occurrenceAt(position)]);
    }
    if (words.some((word) => word !== '')) position++;
  }
  return vectorOf(lexemes);
}

/** What remains of a query, and the positions that its stop words took on each side. */
type Pruned = readonly [node: QueryNode | undefined, before: number, after: number];

function withoutStopWords(node: QueryNode): Pruned {
  if (node.op === 'term') return [node.lexeme === '' ? undefined : node, 0, 0];
  if (node.op === '!') {
    const [operand, ...gaps] = withoutStopWords(node.operand);
    return [operand && { op: '!', operand }, ...gaps];
  }
  const [[left, before, leftGap], [right, rightGap, after]] = [
    withoutStopWords(node.left),
    withoutStopWords(node.right),
  ];
  if (node.op !== '<->') {
    if (left && right) return [{ ...node, left, right }, 0, 0];
    return left
      ? [left, before, leftGap]
      : right
        ? [right, rightGap, after]
        : [undefined, Math.max(before, after), Math.max(before, after)];
  }
  const distance = leftGap + node.distance + rightGap;
  return [
    left && right ? pairOf('<->', left, right, distance) : (left ?? right),
    left ? before : distance,
    right ? after : distance,
  ];
}

type Convert = (term: QueryTerm, op?: '&' | '<->') => QueryNode;

/** The syntax of a search box, in which no text is an error. */
function parseWebSearch(text: string, convert: Convert): QueryNode | undefined {
  const scanner = new Scanner(text);
  const alternatives: QueryNode[][] = [[]];
  while (!scanner.isAtEnd) {
    const [, signs, phrase, word = ''] = scanner.read(
      /([-\s!&|()<]*)(?:"([^"]*)"?|([^][^\s!&|()<":]*))?/y,
    )!;
    let node = convert(termOf(phrase ?? word));
    for (const _ of signs!.match(/-/g)?.slice(0, 32) ?? []) node = { op: '!', operand: node };
    alternatives.at(-1)!.push(node);
    if (scanner.read(/[\s!&|()<]*or(?=[^-_\p{L}\p{N}]\s*\S)/iuy)) alternatives.push([]);
  }
  return text === ''
    ? undefined
    : alternatives
        .map((nodes) => nodes.reduce((a, b) => pairOf('&', a, b)))
        .reduce((a, b) => pairOf('|', a, b));
}

export const queryParsers: Readonly<
  Record<string, (text: string, convert: Convert) => QueryNode | undefined>
> = {
  to_tsquery: parseQuery,
  plainto_tsquery: (text, convert) => convert(termOf(text), '&'),
  phraseto_tsquery: (text, convert) => convert(termOf(text)),
  websearch_to_tsquery: parseWebSearch,
};

/** A statement converts its search for the plan cache, and again for each place that uses it. */
let latest:
  | {
      readonly parser: string;
      readonly config: string;
      readonly text: string;
      readonly query: string;
    }
  | undefined;
const rememberedLengthMax = 1000;

/** @param parser One of `queryParsers`. */
export function toQuery(parser: string, config: string, text: string, context: SqlContext): string {
  if (latest?.text === text && latest.parser === parser && latest.config === config)
    return latest.query;
  const query = convertQuery(parser, config, text, context);
  if (text.length <= rememberedLengthMax) latest = { parser, config, text, query };
  return query;
}

function convertQuery(parser: string, config: string, text: string, context: SqlContext): string {
  const query = queryParsers[parser]!(text, (term, op = '<->') => {
    let [node, gap]: [QueryNode | undefined, number] = [undefined, 0];
    for (const lexeme of wordsOf(config, term.lexeme, context)) {
      gap++;
      if (lexeme !== '')
        [node, gap] = [node ? pairOf(op, node, { ...term, lexeme }, gap) : { ...term, lexeme }, 0];
    }
    return node ?? termOf('');
  });
  return nodesOf(query).length === 0 ? '' : queryText(withoutStopWords(query!)[0]);
}
