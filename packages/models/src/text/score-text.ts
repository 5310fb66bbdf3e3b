import type { Value, Meter, Steps } from '@themisdb/base';
import { analyseValue } from './analysed-value.ts';
import { analyzerOf } from './analyzers.ts';
import type { PatternLeaf } from './leaf.ts';
import { isMatchAcross, occurrencesOf, type AttributeOccurrences } from './occurrences.ts';
import { patternOf } from './pattern.ts';
import type { Scorer, Scoring } from './score.ts';

/** One attribute of a document, with the pattern to search for in it. */
export interface SearchedText {
  readonly text: Value;
  /** See `patternOf`. */
  readonly pattern: Value;
  readonly analyzer: Value;
  readonly boost: number;
  /** See `countsOf`. */
  readonly counts: readonly number[];
}

/**
 * Scores the attributes of a document, and reports whether they match the search when taken together
 * (see `isMatchAcross`). A text index computes exactly the same score, because it adds the partial
 * scores in the same order.
 */
export function* scoreTexts(
  texts: readonly SearchedText[],
  scoring: Scoring,
  meter: Meter,
): Steps<{ readonly score: number; readonly isMatch: boolean }> {
  const attributes: AttributeOccurrences[] = [];
  let total = 0;
  for (const { text, pattern, analyzer, boost, counts } of texts) {
    const found = analyzerOf(analyzer);
    const wanted = patternOf(pattern, found);
    const analysed = yield* analyseValue(text, found, meter);
    const occurrences = yield* occurrencesOf(wanted, analysed, meter);
    let score = 0;
    for (const [i, scorer] of scorersOf(wanted.leaves, counts, scoring).entries()) {
      if (scorer !== undefined && occurrences[i]! > 0)
        score += scorer.scoreOf(occurrences[i]!, analysed.length);
    }
    total += score * boost;
    attributes.push({ pattern: wanted, occurrences });
  }
  return { score: total, isMatch: isMatchAcross(attributes) };
}

/**
 * Returns a scorer for each leaf (word or phrase) of a pattern. The entry is undefined for a leaf that
 * does not contribute to the score.
 *
 * `counts` holds the statistics of the attribute: first the number of documents that have any words,
 * then their total number of words, and then, for each leaf, the number of documents that contain it.
 */
export function scorersOf(
  leaves: readonly PatternLeaf[],
  [documents = 0, words = 0, ...matches]: readonly number[],
  scoring: Scoring,
): readonly (Scorer | undefined)[] {
  return leaves.map((leaf, i) =>
    leaf.isExcluded === true || leaf.type === 'scalar'
      ? undefined
      : scoring({ documents, words, matches: matches[i] ?? 0 }),
  );
}

/** Returns one document's contribution to the collection's statistics; see `scorersOf`. */
export function* countsOf(
  text: Value,
  pattern: Value,
  analyzer: Value,
  meter: Meter,
): Steps<readonly number[]> {
  const found = analyzerOf(analyzer);
  const wanted = patternOf(pattern, found);
  const analysed = yield* analyseValue(text, found, meter);
  if (analysed.length === 0) return [0, 0, ...wanted.leaves.map(() => 0)];
  const occurrences = yield* occurrencesOf(wanted, analysed, meter);
  return [1, analysed.length, ...occurrences.map((count) => (count > 0 ? 1 : 0))];
}
