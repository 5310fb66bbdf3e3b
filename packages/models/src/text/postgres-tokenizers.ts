// The analyzers by which a text index serves SQL's `@@`. Their terms are the lexemes of a tsvector.
import { assert, type Value } from '@themisdb/base';
import {
  clausesOfQuery,
  documentText,
  eachLexeme,
  lexemeOfToken,
  occurrenceAt,
  positionalRankOf,
  positionalTestOf,
  positionMax,
  positionOf,
  repeatsMax,
  textTokens,
  utcContext,
  weightOf,
  type RankCall,
  type RankShares,
} from '@themisdb/sql';
import type { Token, Tokenizer, TokenStream } from './analyzer.ts';
import type { Pattern, PatternLeaf } from './leaf.ts';
import { exactly, startingWith, type TermTest } from './term-test.ts';

/** Every value has one of these terms, so that a search without a required lexeme finds all rows. No lexeme can equal them. */
const rowMarker = '\0';
const nullVectorMarker = '\0null';

function* lexemesOfText(text: string, config: string): Generator<Token | number, void> {
  let position = 0;
  for (const token of textTokens(text)) {
    const [term, { start }] = [lexemeOfToken(config, token, utcContext), token];
    yield 100 + token.text.length;
    if (term !== undefined) position++;
    if (term) yield { term, position, start, end: start + token.text.length };
  }
}

/** A lexeme without positions gets the position 0. */
function* lexemesOfVector(vector: string): Generator<Token | number, void> {
  const tokens: Token[] = [];
  for (const [term, occurrences] of eachLexeme(vector)) {
    for (const each of occurrences.length === 0 ? [0] : occurrences)
      tokens.push({ term, position: 4 * positionOf(each) + weightOf(each), start: 0, end: 0 });
    yield 20 * (1 + occurrences.length);
  }
  yield* tokens.sort((a, b) => a.position - b.position);
}

/** @param config A text search configuration, or `tsvector` for values that are vectors already. */
export function postgresTokenizer(config: string): Tokenizer {
  const tokens = (text: string): TokenStream =>
    config === 'tsvector' ? lexemesOfVector(text) : lexemesOfText(text, config);
  return Object.assign(tokens, {
    markerOf: (value: Value) =>
      value === null && config === 'tsvector' ? nullVectorMarker : rowMarker,
    hasWeights: config === 'tsvector',
    textOf: (value: Value) => (value === null ? '' : documentText(value)),
  });
}

function testOf({ lexeme, isPrefix }: { lexeme: string; isPrefix: boolean }): TermTest {
  return isPrefix ? startingWith(lexeme) : exactly([lexeme]);
}

/** Like `patternOfLexemes`, but excludes the values that fail the query's phrases, weights or negations. */
export function patternOfQuery(query: string, { hasWeights }: Tokenizer): Pattern {
  const pattern = patternOfLexemes(query, [rowMarker]);
  const test = clausesOfQuery(query).isExact ? undefined : positionalTestOf(query);
  if (test === undefined) return pattern;
  const { leaves, needed } = pattern;
  // `to_tsvector` would truncate such positions, so the recheck decides.
  const isTruncated = (list: readonly number[]): boolean =>
    list.length > repeatsMax || list.some((at) => at > positionMax);
  const failures: PatternLeaf = {
    type: 'positions',
    isExcluded: true,
    among: needed === leaves.length ? leaves : [{ type: 'either', alternatives: leaves }],
    tests: test.terms.map(testOf),
    accepts: (lists) =>
      hasWeights === true
        ? !test.holds(lists.map((list) => list.map((at) => occurrenceAt(at >> 2, at & 3))))
        : !lists.some(isTruncated) && !test.holds(lists),
  };
  return { leaves: [...leaves, failures], needed };
}

/** A rank that depends only on the positions of some terms, and on the length of the text. */
export interface TermRank {
  readonly tests: readonly TermTest[];
  /** Overwrites `positions`. The length includes the marker. */
  of(positions: Map<string, number[]>, length: number): number;
  /** Takes positions instead of occurrences. Its terms are those of `tests`. */
  readonly shares: RankShares | undefined;
}

/** The occurrences that `to_tsvector` keeps of ascending positions. */
function plainOccurrencesOf(positions: readonly number[]): number[] {
  const found: number[] = [];
  for (let i = 0; i < Math.min(positions.length, repeatsMax); i++) {
    const occurrence = occurrenceAt(positions[i]!);
    if (occurrence !== found.at(-1)) found.push(occurrence);
  }
  return found;
}

/** `ts_rank` or `ts_rank_cd`. The planner has made sure that the positions suffice. */
export function termRankOf(call: RankCall, { hasWeights }: Tokenizer): TermRank {
  const rank = positionalRankOf(call, hasWeights === true);
  assert(rank !== undefined, 'the rank can be computed from positions');
  const occurrencesOf = (positions: readonly number[]): number[] =>
    hasWeights === true
      ? (positions[0] === 0 ? [] : positions).map((at) => occurrenceAt(at >> 2, at & 3))
      : plainOccurrencesOf(positions);
  const { shares } = rank;
  return {
    tests: rank.terms.map(testOf),
    shares: shares && {
      ...shares,
      shareOf: (positions) => shares.shareOf(occurrencesOf(positions)),
    },
    of(positions, length) {
      for (const [term, own] of positions) positions.set(term, occurrencesOf(own));
      return rank.of(positions, length - 1);
    },
  };
}

/** Matches the values that have the lexemes which a tsquery requires. */
export function patternOfLexemes(
  query: string,
  markers: readonly string[] = [rowMarker, nullVectorMarker],
): Pattern {
  const { clauses } = clausesOfQuery(query);
  if (clauses.length === 0)
    return { leaves: [{ type: 'terms', test: exactly(markers) }], needed: 1 };
  const leaves = clauses.flatMap((terms, item): PatternLeaf[] => {
    const alternatives = terms.map(
      (term) => ({ type: 'terms', test: testOf(term), item }) as const,
    );
    // The alternatives of a single clause are scored separately.
    return clauses.length === 1 || terms.length === 1
      ? alternatives
      : [{ type: 'either', alternatives, item }];
  });
  return { leaves, needed: clauses.length };
}
