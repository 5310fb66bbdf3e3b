import type { Value } from '@themisdb/base';

/** A piece of a text that can be searched for. */
export interface Token {
  readonly term: string;
  /** Counts the words of the text from 0 on. Several tokens can stand at one position. */
  readonly position: number;
  /** Where it stands in the text, in UTF-16 units. */
  readonly start: number;
  readonly end: number;
}

/**
 * Turns a text into tokens. What stands in an index and what is searched for go through the same
 * analyzer, so that "Houses" finds "house". Pure: the same text always gives the same tokens.
 */
export interface Analyzer {
  /** The name or definition it was made from. */
  readonly definition: Value;
  /** Tokens by rising position. Made while they are read, so that readers of a long text can pause. */
  readonly tokens: Tokenizer;
}

/** One transformation: each analyzer is one, or a pipeline of them. */
export interface Tokenizer {
  (text: string): Iterable<Token>;
  /** Given where the tokens are the words of `wordsOf`, each converted by this; those converted to "" are left out. */
  readonly termOf?: (written: string) => string;
}

/** The text as a whole. */
export function* wholeText(text: string, term: string = text): Generator<Token, void> {
  yield { term, position: 0, start: 0, end: text.length };
}
