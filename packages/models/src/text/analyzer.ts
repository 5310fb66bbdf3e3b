import type { Value } from '@themisdb/base';

/** A searchable unit of a text. */
export interface Token {
  readonly term: string;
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
  /**
   * Yields tokens in position order. They are produced lazily, so that the consumer of a long text can
   * yield.
   */
  readonly tokens: Tokenizer;
}

/** One transformation: each analyzer is one, or a pipeline of them. */
export interface Tokenizer {
  (text: string): Iterable<Token>;
  /** Set if the tokens are the words of `wordsOf`, each mapped by this function. Words mapped to "" are dropped. */
  readonly termOf?: (written: string) => string;
}

/** Yields the whole text as one token. */
export function* wholeText(text: string, term: string = text): Generator<Token, void> {
  yield { term, position: 0, start: 0, end: text.length };
}
