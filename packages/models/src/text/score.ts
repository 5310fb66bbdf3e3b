/**
 * The collection statistics that scoring needs. They are exact, so every replica computes the same
 * scores.
 */
export interface WordCounts {
  /** Documents that have words in the attribute. */
  readonly documents: number;
  /** The total number of words in those documents. */
  readonly words: number;
  /** The document frequency: the number of documents that contain the word or phrase being scored. */
  readonly matches: number;
}

export interface Bm25Options {
  /** Term frequency saturation. With 0, one occurrence scores the same as many. */
  readonly k: number;
  /** The strength of length normalization, from 0 to 1. */
  readonly b: number;
}

/**
 * Computes a score from a term frequency and a text length. It rises with the frequency and falls with
 * the length.
 */
export interface Scorer {
  scoreOf(occurrences: number, length: number): number;
}

/** Creates the scorer for one word or phrase of a search, from its statistics. */
export type Scoring = (counts: WordCounts) => Scorer;

/**
 * BM25 (Robertson and Zaragoza, "The probabilistic relevance framework", 2009). It uses Lucene's variant
 * of the inverse document frequency, which is never negative.
 */
export function bm25({ k, b }: Bm25Options = { k: 1.2, b: 0.75 }): Scoring {
  return ({ documents, words, matches }) => {
    const idf = Math.log(1 + (documents - matches + 0.5) / (matches + 0.5));
    const lengthMean = words / documents;
    return {
      scoreOf(occurrences, length) {
        const least = k * (1 - b + (b * length) / lengthMean);
        return (idf * occurrences * (k + 1)) / (occurrences + least);
      },
    };
  };
}

/**
 * TF-IDF with the square root of the frequency, as in ArangoDB. `normalize` divides by the square root
 * of the length.
 */
export function tfidf(normalize: boolean): Scoring {
  return ({ documents, matches }) => {
    const idf = 1 + Math.log((documents + 1) / (matches + 1));
    return {
      scoreOf(occurrences, length) {
        const score = Math.sqrt(occurrences) * idf;
        return normalize ? score / Math.sqrt(length) : score;
      },
    };
  };
}
