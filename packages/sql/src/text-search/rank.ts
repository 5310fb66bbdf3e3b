/** `ts_rank` and `ts_rank_cd`. Applications compare ranks with thresholds, so each step rounds as in PostgreSQL. */
import { compareStrings, equalValues, isArray } from '@themisdb/base';
import { Budget, spend, utcContext } from '../budget.ts';
import type { SqlContext } from '../contract.ts';
import { sqlError } from '../errors.ts';
import type { List } from '../types/containers.ts';
import { invalidParameter } from '../types/define.ts';
import { treeOfQuery, type QueryNode, type QueryTerm } from '../types/tsquery.ts';
import {
  lexemesOf,
  positionMax,
  positionOf,
  weightOf,
  type Lexemes,
  type Occurrence,
} from '../types/tsvector.ts';
import {
  acceptsLexeme,
  acceptsWeight,
  holds,
  lexemesFor,
  occurrencesOf,
  termsOf,
} from './match.ts';

const { fround } = Math;

interface Ranking {
  readonly query: QueryNode;
  readonly lexemes: Lexemes;
  readonly weigh: (occurrence: Occurrence) => number;
  readonly context: SqlContext;
}

/** The sum of the reciprocal squares. */
const seriesLimit = 1.64493406685;

/** What the occurrences of one lexeme add to a rank by frequency. It is a float4. */
function shareOf(found: readonly Occurrence[], weigh: Ranking['weigh']): number {
  let sum = 0;
  let best = -1;
  let shareOfBest = 0;
  for (let i = 1; i <= Math.max(1, found.length); i++) {
    const weight = weigh(found[i - 1] ?? 0);
    const share = fround(weight / (i * i));
    sum = fround(sum + share);
    if (weight <= best) continue;
    best = weight;
    shareOfBest = share;
  }
  return fround(fround(best + sum) - shareOfBest);
}

/** @param shares In the order of their lexemes. */
function rankOfShares(shares: readonly number[], termCount: number): number {
  let rank = 0;
  for (const share of shares) rank = fround(rank + share / seriesLimit);
  return fround(rank / termCount);
}

function usesProximity({ op }: QueryNode, termCount: number): boolean {
  return termCount > 1 && (op === '&' || op === '<->');
}

function byProximity(terms: readonly QueryTerm[], { lexemes, weigh, context }: Ranking): number {
  const unplaced = [positionMax];
  const earlier: Occurrence[][] = [];
  let rank: number | undefined;
  const addPairs = (own: Occurrence[], other: Occurrence[]): void => {
    spend(context, 4 * own.length * other.length);
    for (const a of own)
      for (const b of other) {
        const distance = Math.abs(positionOf(a) - positionOf(b));
        if (distance === 0 && own !== unplaced && other !== unplaced) continue;
        const nearness = fround(
          distance === 0 || distance > 100
            ? 1e-30
            : 1 / (1.005 + 0.05 * Math.exp(distance / 1.5 - 2)),
        );
        const gain = fround(Math.sqrt(fround(fround(weigh(a) * weigh(b)) * nearness)));
        rank = rank === undefined ? gain : fround(1 - (1 - rank) * (1 - gain));
      }
  };
  for (const term of terms) {
    const found = occurrencesOf(term, lexemes, context).map((each) =>
      each.length === 0 ? unplaced : each,
    );
    for (const own of found) for (const other of earlier) addPairs(own, other);
    if (found.length > 0) earlier.push(found.at(-1)!);
  }
  return rank ?? fround(1e-20);
}

interface Hit {
  readonly occurrence: Occurrence;
  readonly terms: QueryTerm[];
}

function hitsOf({ query, lexemes, context }: Ranking): Hit[] {
  const byLexeme = new Map<Occurrence[], Hit[]>();
  for (const term of termsOf(query))
    for (const found of occurrencesOf(term, lexemes, context)) {
      if (!byLexeme.has(found))
        byLexeme.set(
          found,
          found.map((occurrence) => ({ occurrence, terms: [] })),
        );
      for (const hit of byLexeme.get(found)!)
        if (acceptsWeight(term, hit.occurrence)) hit.terms.push(term);
    }
  return [...lexemes.values()]
    .flatMap((found) => byLexeme.get(found) ?? [])
    .filter(({ terms }) => terms.length > 0)
    .sort(({ occurrence: a }, { occurrence: b }) => positionOf(a) - positionOf(b) || a - b);
}

/** Cover density (Clarke, Cormack and Tudhope, 1999). A cover is a shortest passage that satisfies the query. */
function byCovers(ranking: Ranking, dividesBySpread: boolean): number {
  const { query, weigh, context } = ranking;
  const hits = hitsOf(ranking);
  const extend = (from: number, step: number, least: number): number | undefined => {
    const seen = new Map<QueryTerm, number[]>();
    for (let i = from; i >= least && i < hits.length; i += step) {
      const { terms, occurrence } = hits[i]!;
      spend(context, 32 * terms.length);
      for (const term of terms)
        if (seen.get(term)?.push(positionOf(occurrence)) === undefined)
          seen.set(term, [positionOf(occurrence)]);
      if (holds(query, (term) => seen.get(term) ?? [], context)) return i;
    }
    return undefined;
  };
  let [rank, covers, closeness, previous] = [0, 0, 0, Infinity];
  for (let next = 0, last = extend(0, 1, 0); last !== undefined; last = extend(++next, 1, 0)) {
    next = extend(last, -1, next)!;
    const cover = hits.slice(next, last + 1).map(({ occurrence }) => occurrence);
    const [start, end] = [positionOf(cover[0]!), positionOf(cover.at(-1)!)];
    const noise = end - start - (last - next);
    rank +=
      cover.length /
      cover.reduce((sum, each) => sum + 1 / weigh(each), 0) /
      (1 + (noise < 0 ? (last - next) >> 1 : noise));
    const middle = (start + end) / 2;
    if (middle > previous) closeness += 1 / (middle - previous);
    [previous, covers] = [middle, covers + 1];
  }
  return dividesBySpread && closeness > 0 ? rank / (covers / closeness) : rank;
}

export type RankArguments = readonly [
  weights: List | undefined,
  vector: string,
  query: string,
  normalization?: number,
];

function checkedWeights(given: List = [-1, -1, -1, -1]): number[] {
  if (given.length < 4 || isArray(given[0]))
    throw sqlError('2202E', 'array of weight must have one dimension and four elements');
  if (given.includes(null)) throw sqlError('22004', 'array of weight must not contain nulls');
  const weights = [0.1, 0.2, 0.4, 1].map((standard, i) =>
    fround(Number(given[i]) >= 0 ? Number(given[i]) : standard),
  );
  if (weights.some((weight) => weight > 1)) throw invalidParameter('weight out of range');
  return weights;
}

export function rankOf(
  usesCovers: boolean,
  [given, vector, text, flags = 0]: RankArguments,
  context: SqlContext,
): number {
  const [weights, query] = [checkedWeights(given), treeOfQuery(text)];
  if (query === undefined || vector === '') return 0;
  const lexemes = flags === 0 ? lexemesFor(query, vector) : lexemesOf(vector);
  return rankOfLexemes(usesCovers, query, lexemes, weights, flags, context);
}

/** A search ranks all its matches by the same query. */
const distinctTerms = new WeakMap<QueryNode, readonly QueryTerm[]>();

function distinctTermsOf(query: QueryNode): readonly QueryTerm[] {
  let terms = distinctTerms.get(query);
  if (terms === undefined) {
    terms = termsOf(query)
      .sort((a, b) => compareStrings(a.lexeme, b.lexeme))
      .filter(({ lexeme }, i, all) => lexeme !== all[i - 1]?.lexeme);
    distinctTerms.set(query, terms);
  }
  return terms;
}

function rankOfLexemes(
  usesCovers: boolean,
  query: QueryNode,
  lexemes: Lexemes,
  weights: readonly number[],
  flags: number,
  context: SqlContext,
  vectorLength?: number,
): number {
  const ranking = {
    query,
    lexemes,
    context,
    weigh: (each: Occurrence) => weights[weightOf(each)]!,
  };
  const terms = distinctTermsOf(query);
  let rank = usesCovers
    ? byCovers(ranking, (flags & 4) !== 0)
    : usesProximity(query, terms.length)
      ? byProximity(terms, ranking)
      : rankOfShares(
          terms
            .flatMap((term) => occurrencesOf(term, lexemes, context))
            .map((found) => shareOf(found, ranking.weigh)),
          terms.length,
        );
  if (flags === 0) return fround(rank);
  const length =
    vectorLength ?? [...lexemes.values()].reduce((sum, each) => sum + Math.max(1, each.length), 0);
  const rounded = usesCovers ? Number : fround;
  const divisors = [
    (usesCovers ? Math.log : Math.log2)(length + 1),
    length,
    1,
    lexemes.size,
    Math.log2(lexemes.size + 1),
  ];
  for (const [bit, divisor] of divisors.entries())
    if ((flags >> bit) & 1) rank = rounded(rank / divisor);
  return fround(flags & 32 ? rank / rounded(rank + 1) : rank);
}

/** A call of `ts_rank` or `ts_rank_cd`, without its vector. */
export type RankCall = readonly [
  usesCovers: boolean,
  weights: List | null,
  query: string,
  normalization: number,
];

/** Computes the rank of a vector that matches the query, from the postings of an index. */
export interface PositionalRank {
  /** In the order of their lexemes. No lexeme matches two of them. */
  readonly terms: readonly QueryTerm[];
  /** Takes the lexemes that match the terms, in any order, and the number of all occurrences in the vector. */
  of(lexemes: Lexemes, vectorLength: number): number;
  /** Set if each term is one lexeme, and adds to the rank regardless of the others. */
  readonly shares: RankShares | undefined;
}

/** A rank that is, but for rounding, proportional to the sum of the shares of its terms. */
export interface RankShares {
  /** Identifies `shareOf`. */
  readonly key: string;
  /** Returns a float4. */
  shareOf(occurrences: readonly Occurrence[]): number;
  /** Takes the share of each term, which is 0 if it is missing. */
  rankOf(shares: readonly number[]): number;
}

/** The rank of one row cannot pause. Covers and proximity compare all pairs of occurrences. */
const pairedTermsMax = 12;
const summedTermsMax = 64;

/** Returns undefined if the rank depends on more than the index knows, or if the call fails. */
export function positionalRankOf(call: RankCall, knowsLength: boolean): PositionalRank | undefined {
  if (latest?.knowsLength !== knowsLength || !equalValues(latest.call, call))
    latest = { call, knowsLength, rank: compileRank(call, knowsLength) };
  return latest.rank;
}

/** The plan cache asks for the rank of a statement, and then each segment of the index. */
let latest:
  | {
      readonly call: RankCall;
      readonly knowsLength: boolean;
      readonly rank: PositionalRank | undefined;
    }
  | undefined;

function compileRank(
  [usesCovers, given, text, flags]: RankCall,
  knowsLength: boolean,
): PositionalRank | undefined {
  const query = treeOfQuery(text);
  const terms = termsOf(query);
  const isValid = (weight: unknown): boolean => typeof weight === 'number' && weight <= 1;
  if (
    query === undefined ||
    terms.length >
      (usesCovers || usesProximity(query, terms.length) ? pairedTermsMax : summedTermsMax) ||
    (flags & ~((knowsLength ? 1 | 2 : 0) | 4 | 32)) !== 0 ||
    (given !== null && (given.length !== 4 || !given.every(isValid)))
  )
    return undefined;
  const weights = checkedWeights(given ?? undefined);
  const includes = (wide: QueryTerm, narrow: QueryTerm): boolean =>
    acceptsLexeme(wide, narrow.lexeme) && (wide.isPrefix || !narrow.isPrefix);
  const widest = terms
    .filter(
      (term, i) =>
        !terms.some((other, k) => includes(other, term) && (k < i || !includes(term, other))),
    )
    .sort((a, b) => compareStrings(a.lexeme, b.lexeme));
  const isByFrequency =
    !usesCovers &&
    flags === 0 &&
    widest.length === terms.length &&
    !usesProximity(query, terms.length);
  // Otherwise the lexemes are only looked up.
  const needsOrder = isByFrequency || usesCovers || terms.some(({ isPrefix }) => isPrefix);
  const weigh = (each: Occurrence): number => weights[weightOf(each)]!;
  // Near the least float4, a sum is no longer proportional.
  const hasShares =
    isByFrequency &&
    terms.every(({ isPrefix }) => !isPrefix) &&
    weights.every((weight) => weight === 0 || weight > 1e-30);
  const shares: RankShares = {
    key: weights.join(),
    shareOf: (occurrences) => shareOf(occurrences, weigh),
    rankOf: (each) => rankOfShares(each, terms.length),
  };
  return {
    terms: widest,
    shares: hasShares ? shares : undefined,
    of(found, vectorLength) {
      if (vectorLength === 0) return 0;
      const lexemes =
        needsOrder && found.size > 1
          ? new Map([...found].sort(([a], [b]) => compareStrings(a, b)))
          : found;
      return isByFrequency
        ? shares.rankOf(Array.from(lexemes.values(), (each) => shareOf(each, weigh)))
        : rankOfLexemes(
            usesCovers,
            query,
            lexemes,
            weights,
            flags,
            new Budget(utcContext),
            vectorLength,
          );
    },
  };
}
