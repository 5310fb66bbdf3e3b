import {
  compareValues,
  equalValues,
  isArray,
  isNumber,
  isObject,
  type Value,
} from '@themisdb/base';
import { jsonUnitsLeft, themisError } from '@themisdb/protocol';
import type { Analyzer } from './analyzer.ts';
import { isWanted, type Pattern, type PatternLeaf, type PhrasePart } from './leaf.ts';
import { patternOfLexemes, patternOfQuery } from './postgres-tokenizers.ts';
import { checkLength, isFuzziness, searchTokens, searchWords } from './search-words.ts';
import { exactly, like, sameWord, startingWith, withinEdits, type TermTest } from './term-test.ts';

const leavesMax = 1_000;
const phraseUnitsMax = 128 * 1024;

interface KnownPattern {
  readonly kind: string;
  readonly given: Value;
  readonly min: Value | undefined;
  readonly fuzzy: Value | undefined;
  readonly analyzer: Analyzer;
  readonly pattern: Pattern;
}

/** Recently compiled patterns, because a scan requests the same ones for every document. */
const recent: KnownPattern[] = [];
const recentMax = 8;

/**
 * Compiles the search pattern for one attribute.
 *
 * @param value Plain data, so that it can be sent to other shards: an object with one of the keys of
 * `readers` and an optional MIN, such as `{TERMS: ["a", "b"], MIN: 2}`. FULLTEXT also takes FUZZY.
 * @throws AQL_INVALID_ARGUMENT_TYPE or LIMIT_EXCEEDED.
 */
export function patternOf(value: Value, analyzer: Analyzer): Pattern {
  const [kind] = isObject(value) ? Object.keys(value) : [];
  if (kind === undefined || !isObject(value) || !Object.hasOwn(readers, kind))
    throw invalidPattern('a search pattern is missing');
  const given = value[kind]!;
  const { MIN: min, FUZZY: fuzzy } = value;
  const known = recent.find(
    (each) =>
      each.given === given &&
      each.min === min &&
      each.fuzzy === fuzzy &&
      each.kind === kind &&
      each.analyzer === analyzer,
  );
  if (known !== undefined) return known.pattern;
  const pattern = readers[kind]!(given, { analyzer, min, fuzzy });
  if (pattern.leaves.length > leavesMax) throw tooMany(pattern.leaves.length);
  recent.unshift({ kind, given, min, fuzzy, analyzer, pattern });
  if (recent.length > recentMax) recent.pop();
  return pattern;
}

function tooMany(count: number): Error {
  return themisError('LIMIT_EXCEEDED', {
    message: `A search looks for ${count} words; ${leavesMax} are allowed.`,
    details: { limit: leavesMax },
  });
}

type Reader = (given: Value, how: Pick<KnownPattern, 'analyzer' | 'min' | 'fuzzy'>) => Pattern;

/**
 * The parser for each kind of pattern. The names match ArangoDB's search functions and the object tokens
 * of PHRASE().
 */
const readers: Readonly<Record<string, Reader>> = {
  TERMS(given, { min }) {
    const terms = [...new Set(listOf(given))];
    const needed = countOf(min, terms.length);
    // If there are too many alternatives to search for separately, combine them into one leaf that
    // matches any of them.
    const leaves = terms.length > leavesMax && needed === 1 ? anyOf(terms) : terms.map(leafOfTerm);
    return { leaves, needed };
  },
  STARTS_WITH(given, { min }) {
    const prefixes = isArray(given) ? given : [given];
    const leaves = prefixes.map((prefix) => termsLeaf(startingWith(textOf(prefix))));
    return { leaves, needed: countOf(min, leaves.length) };
  },
  WILDCARD: (given) => one(termsLeaf(like(textOf(given)))),
  LEVENSHTEIN_MATCH: (given) => one(termsLeaf(editsOf(listOf(given)))),
  IN_RANGE: (given) => one(leafOfRange(listOf(given))),
  BELOW(given) {
    const [high, includeHigh] = listOf(given);
    return one(leafOfBounds({ high, includeLow: false, includeHigh: includeHigh === true }));
  },
  ABOVE(given) {
    const [low, includeLow] = listOf(given);
    return one(leafOfBounds({ low, includeLow: includeLow === true, includeHigh: false }));
  },
  PHRASE(given, { analyzer }) {
    if (jsonUnitsLeft(given, phraseUnitsMax) < 0)
      throw themisError('LIMIT_EXCEEDED', {
        message: `The parts of a phrase may have ${phraseUnitsMax} characters together.`,
        details: { limit: phraseUnitsMax },
      });
    const parts = phraseParts(listOf(given), analyzer);
    return parts.length === 0 ? nothing : one({ type: 'phrase', parts });
  },
  NGRAM_MATCH(given, { analyzer }) {
    const [target, threshold] = listOf(given);
    const terms = termsOf(textOf(target), analyzer);
    const share = shareOf(threshold);
    return terms.length === 0 ? nothing : one({ type: 'sequence', terms, share });
  },
  MINHASH_MATCH(given, { analyzer }) {
    const [target, threshold] = listOf(given);
    const leaves = [...new Set(termsOf(textOf(target), analyzer))].map(leafOfTerm);
    return { leaves, needed: Math.max(1, Math.ceil(shareOf(threshold) * leaves.length)) };
  },
  // Only the binder of SQL produces these two patterns.
  TSQUERY: (given, { analyzer }) => patternOfQuery(textOf(given ?? ''), analyzer.tokens),
  LEXEMES: (given) => patternOfLexemes(textOf(given ?? '')),
  FULLTEXT: (given, { analyzer, min, fuzzy = false }) => {
    if (!isFuzziness(fuzzy)) throw invalidPattern('fuzzy must be true, false, 0, 1 or 2');
    const leaves = searchWords(textOf(given), analyzer, fuzzy);
    for (const leaf of leaves)
      if (leaf.type === 'phrase' && leaf.parts.length > leavesMax) throw tooMany(leaf.parts.length);
    const wanted = leaves.filter(isWanted).length;
    return { leaves, needed: Math.max(1, countOf(min, wanted)) };
  },
};

/** Matches no text. */
const nothing: Pattern = { leaves: [], needed: 1 };

function one(leaf: PatternLeaf): Pattern {
  return { leaves: [leaf], needed: 1 };
}

function termsLeaf(test: TermTest): PatternLeaf {
  return { type: 'terms', test };
}

function leafOfTerm(term: Value): PatternLeaf {
  if (typeof term === 'string') return termsLeaf(exactly([term]));
  return { type: 'scalar', accepts: (value) => equalValues(value, term) };
}

function anyOf(terms: readonly Value[]): readonly PatternLeaf[] {
  const scalars = new Set<Value>(terms.filter((term) => typeof term !== 'string'));
  const words = termsLeaf(exactly(terms.filter((term) => typeof term === 'string')));
  if (scalars.size === 0) return [words];
  return [words, { type: 'scalar', accepts: (value) => scalars.has(value) }];
}

export function termsOf(text: string, analyzer: Analyzer): string[] {
  return searchTokens(text, analyzer).map(({ term }) => term);
}

function editsOf(given: readonly Value[]): TermTest {
  const [target, distance, swaps = true, maxTerms = 0, prefix = ''] = given;
  checkLength(textOf(target));
  if (typeof swaps !== 'boolean')
    throw invalidPattern('the transpositions argument must be true or false');
  // These are ArangoDB's limits. ArangoDB considers only the `maxTerms` most frequent terms; we
  // consider all.
  const max = swaps ? 3 : 4;
  if (typeof distance !== 'number' || !(distance >= 0 && distance <= max))
    throw invalidPattern(`the number of edits must lie between 0 and ${max}`);
  if (!isNumber(maxTerms)) throw invalidPattern('the number of terms must be a number');
  return withinEdits({
    target: textOf(target),
    max: Math.trunc(distance),
    transpositions: swaps,
    prefix: textOf(prefix),
  });
}

function leafOfRange([low, high, includeLow, includeHigh]: readonly Value[]): PatternLeaf {
  if (low === undefined || high === undefined || !isSameType(low, high))
    throw invalidPattern('the bounds of a range must have the same type');
  return leafOfBounds({
    low,
    high,
    includeLow: includeLow === true,
    includeHigh: includeHigh === true,
  });
}

interface Bounds {
  readonly low?: Value | undefined;
  readonly high?: Value | undefined;
  readonly includeLow: boolean;
  readonly includeHigh: boolean;
}

/** Builds the leaf for a range search, which matches only values of the same type as its bounds. */
function leafOfBounds({ low, high, includeLow, includeHigh }: Bounds): PatternLeaf {
  const accepts = (value: Value): boolean => {
    const fromLow = low === undefined ? 1 : compareValues(value, low);
    const toHigh = high === undefined ? 1 : compareValues(high, value);
    return (includeLow ? fromLow >= 0 : fromLow > 0) && (includeHigh ? toHigh >= 0 : toHigh > 0);
  };
  const bound = low ?? high ?? null;
  if (typeof bound === 'string') return termsLeaf({ terms: undefined, prefix: '', accepts });
  return { type: 'scalar', accepts: (value) => isSameType(value, bound) && accepts(value) };
}

function isSameType(a: Value, b: Value): boolean {
  return isNumber(a) ? isNumber(b) : typeof a === typeof b && (a === null) === (b === null);
}

/**
 * Parses the arguments of PHRASE(). These are texts, arrays and object tokens, separated by numbers of
 * words to skip.
 */
function phraseParts(given: readonly Value[], analyzer: Analyzer): PhrasePart[] {
  const parts: PhrasePart[] = [];
  let next = 0;
  const add = (part: Value, isInner: boolean): void => {
    if (typeof part === 'number') next += Math.trunc(part);
    else if (typeof part === 'string') {
      let last = -1;
      for (const token of searchTokens(part, analyzer)) {
        parts.push({ test: sameWord(token), offset: next + token.position });
        last = token.position;
      }
      next += last + 1;
    } else if (isArray(part) && !isInner) part.forEach((element) => add(element, true));
    else if (isArray(part)) {
      const terms = part.flatMap((text) => termsOf(textOf(text), analyzer));
      parts.push({ test: exactly(terms), offset: next++ });
    } else parts.push({ test: objectToken(part), offset: next++ });
    if (parts.length > leavesMax) throw tooMany(parts.length);
  };
  for (const part of given) add(part, false);
  return parts;
}

function objectToken(value: Value): TermTest {
  const [kind] = isObject(value) ? Object.keys(value) : [];
  const known = ['TERM', 'TERMS', 'STARTS_WITH', 'WILDCARD', 'LEVENSHTEIN_MATCH', 'IN_RANGE'];
  if (kind === undefined || !isObject(value) || !known.includes(kind))
    throw invalidPattern(
      `a part of a phrase is a text, a number of words to skip, or an object with one of ${known.join(', ')}`,
    );
  const given = value[kind]!;
  const args = isArray(given) ? given : [given];
  if (kind === 'TERM' || kind === 'TERMS') return exactly(args.map(textOf));
  if (kind === 'STARTS_WITH') return startingWith(textOf(args[0]));
  if (kind === 'WILDCARD') return like(textOf(args[0]));
  if (kind === 'LEVENSHTEIN_MATCH') return editsOf(args);
  const leaf = leafOfRange(args);
  if (leaf.type === 'terms') return leaf.test;
  throw invalidPattern('the bounds of a range in a phrase must be strings');
}

function listOf(value: Value | undefined): readonly Value[] {
  if (isArray(value)) return value;
  throw invalidPattern('the search terms must be an array');
}

function textOf(value: Value | undefined): string {
  if (typeof value === 'string') return value;
  throw invalidPattern('the search term must be a string');
}

function shareOf(value: Value | undefined): number {
  if (typeof value === 'number' && value > 0 && value <= 1) return value;
  throw invalidPattern('the threshold must be greater than 0 and at most 1');
}

/** Parses the minimum number of leaves that must match. Default 1. */
function countOf(value: Value | undefined, all: number): number {
  if (value === undefined || value === null || value === 'any') return 1;
  if (value === 'all') return all;
  if (isNumber(value) && value >= 0) return Math.ceil(Number(value));
  throw invalidPattern('the minimum match count must be "all", "any" or a non-negative number');
}

function invalidPattern(what: string): Error {
  const message = `${what[0]!.toUpperCase()}${what.slice(1)}.`;
  return themisError('AQL_INVALID_ARGUMENT_TYPE', { message });
}
