import type { Value } from '@themisdb/base';

/** The strings by which a token is found. */
export interface Spelling {
  readonly term: string;
  /** The normalized word before stemming, which prefix and fuzzy searches compare. Defaults to the term. */
  readonly form?: string | undefined;
  /** The term of the same word written without accents, if that is another one. */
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
 * Tokens in position order. They are produced lazily, so that the consumer of a long text can yield. A number
 * between them reports work that produced no token, such as dropping a stop word, in the units of `Meter`.
 */
export type TokenStream = Iterable<Token | number>;

/** The work of producing an element of a `TokenStream`. */
export function unitsOfToken(token: Token | number): number {
  return typeof token === 'number' ? token : 50 + token.term.length;
}

/** One transformation: each analyzer is one, or a pipeline of them. */
export interface Tokenizer {
  /** `keepsStopwords` is for prefixes: "the" is a stop word, but also the beginning of "theory". */
  (text: string, keepsStopwords?: boolean): TokenStream;
  /** Set if the tokens are the words of `wordsOf`, each mapped by this function. Undefined drops a word. */
  readonly spellingOf?: (written: string) => Spelling | undefined;
}

/** Yields the whole text as one token. */
export function* wholeText(text: string, term: string = text): Generator<Token, void> {
  yield { term, position: 0, start: 0, end: text.length };
}
