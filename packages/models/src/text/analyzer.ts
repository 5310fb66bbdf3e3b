import type { Value } from '@themisdb/base';

/**
 * The strings under which a word can be found in a search. The main one is `term`, the output of the
 * analyzer, such as "run" for "Running".
 */
export interface Spelling {
  readonly term: string;
  /** The normalized word before stemming, which prefix and fuzzy searches compare. Defaults to the term. */
  readonly form?: string | undefined;
  /**
   * A second term for the same word: the stem that the word would have if it were written without
   * accents. It lets a search without accents find the word. Absent if it equals `term`.
   */
  readonly alias?: string | undefined;
}

/** A searchable unit of a text. */
export interface Token extends Spelling {
  /** The zero-based word position. Several tokens can share a position. */
  readonly position: number;
  /** The offset in the text, in UTF-16 units. */
  readonly start: number;
  readonly end: number;
}

/**
 * Converts a text to tokens. Indexed texts and search terms use the same analyzer, so that "Houses"
 * finds "house". The same text always produces the same tokens.
 */
export interface Analyzer {
  /** The name or definition it was made from. */
  readonly definition: Value;
  readonly tokens: Tokenizer;
}

/**
 * The tokens of a text, in position order. They are produced lazily, so that a consumer can pause in the
 * middle of a long text. The stream may also contain numbers. A number reports work that produced no
 * token, such as dropping a stop word, in the units of `Meter`.
 */
export type TokenStream = Iterable<Token | number>;

/** The work of producing an element of a `TokenStream`. */
export function unitsOfToken(token: Token | number): number {
  return typeof token === 'number' ? token : 50 + token.term.length;
}

/** One stage of text analysis. An analyzer consists of a single tokenizer or a pipeline of them. */
export interface Tokenizer {
  /**
   * Set `keepsStopwords` for a prefix search: "the" is a stop word, but it is also a prefix of "theory".
   */
  (text: string, keepsStopwords?: boolean): TokenStream;
  /**
   * Converts a single word, and returns undefined if the word is dropped. Present only if the tokenizer
   * does nothing but apply this function to each word of the text, which lets an index cache the
   * results.
   */
  readonly spellingOf?: (written: string) => Spelling | undefined;
  /** If present, a value that is not a string is analyzed as this text. */
  readonly textOf?: (value: Value) => string;
  /** A term that every indexed value has before its tokens. A search text does not have it. */
  readonly markerOf?: (value: Value) => string;
  /** Whether the lowest two bits of each position are a weight of a tsvector. */
  readonly hasWeights?: boolean;
}

/** Yields the whole text as one token. */
export function* wholeText(text: string, term: string = text): Generator<Token, void> {
  yield { term, position: 0, start: 0, end: text.length };
}
