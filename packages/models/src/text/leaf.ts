import type { Value } from '@themisdb/base';
import type { TermTest } from './term-test.ts';

/**
 * A search pattern. It is a list of leaves, each of which is a word, a phrase or a similar unit. A text
 * matches if it contains at least `needed` of the leaves. Each leaf is scored separately.
 */
export interface Pattern {
  readonly leaves: readonly PatternLeaf[];
  readonly needed: number;
}

/** A unit of a search, such as a term or phrase, that has a frequency in each text. */
export type PatternLeaf = LeafMatcher & {
  /** A text that contains this leaf does not match. The leaf does not contribute to the score. */
  readonly isExcluded?: true;
  /** The leaf only contributes to the score. */
  readonly isOptional?: true;
  /** The position in the search text of the word or phrase that produced this leaf. */
  readonly item?: number;
};

export type LeafMatcher =
  | { readonly type: 'terms'; readonly test: TermTest }
  | { readonly type: 'phrase'; readonly parts: readonly PhrasePart[] }
  | { readonly type: 'either'; readonly alternatives: readonly LeafMatcher[] }
  /** Matches if at least the fraction `share` of the terms occur in order. */
  | { readonly type: 'sequence'; readonly terms: readonly string[]; readonly share: number }
  /** Matches a text that has all of `among`, if `accepts` holds for the positions of the words of each test. */
  | {
      readonly type: 'positions';
      readonly among: readonly LeafMatcher[];
      readonly tests: readonly TermTest[];
      accepts(positions: readonly (readonly number[])[]): boolean;
    }
  /** A number, a boolean or null. */
  | { readonly type: 'scalar'; accepts(value: Value): boolean };

export interface PhrasePart {
  readonly test: TermTest;
  /** The distance from the first part, in words. */
  readonly offset: number;
}

/**
 * Whether a match of this leaf counts towards the minimum number of matches (`Pattern.needed`). Excluded
 * and optional leaves do not count.
 */
export function isWanted({ isExcluded, isOptional }: PatternLeaf): boolean {
  return isExcluded !== true && isOptional !== true;
}
