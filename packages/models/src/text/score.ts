/** What a score needs to know of all documents. Counts are exact, so that every replica scores alike. */
export interface WordCounts {
  /** Documents that have words in the attribute. */
  readonly documents: number;
  /** The words of all of them. */
  readonly words: number;
  /** Documents in which what is searched for occurs. */
  readonly matches: number;
}

export interface Bm25Options {
  /** How much each further occurrence adds; 0 makes no difference between one and many. */
  readonly k: number;
  /** How much longer texts lose, 0 to 1. */
  readonly b: number;
}

/** Scores something that occurs so often in a text of so many words: more for more, and less for longer texts. */
export interface Scorer {
  scoreOf(occurrences: number, length: number): number;
}

/** Makes the scorer of one thing that is searched for. */
export type Scoring = (counts: WordCounts) => Scorer;

/**
 * BM25 (Robertson and Zaragoza, "The probabilistic relevance framework", 2009), with the idf that is never
 * negative, as Lucene has it.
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

/** TF-IDF with the root of the occurrences, as in ArangoDB; `normalize` divides by the root of the length. */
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
