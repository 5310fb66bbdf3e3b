import { characterLength } from '@themisdb/sql';
import type { Token } from './analyzer.ts';

export interface NgramOptions {
  readonly min: number;
  readonly max: number;
  /** Also emits the whole text as a token, unless it already is one. */
  readonly preserveOriginal: boolean;
  /** Prepended to n-grams at the start of the text. */
  readonly startMarker: string;
  /** Appended to n-grams at the end of the text. */
  readonly endMarker: string;
}

/** Yields all n-grams of `min` to `max` characters, each at the position where it starts. */
export function* ngramsOf(text: string, options: NgramOptions): Generator<Token, void> {
  const { min, max, startMarker, endMarker } = options;
  const ends = characterEnds(text, max);
  for (let position = 0, start = 0; start < text.length; position++) {
    for (let length = min; length <= ends.length; length++) {
      const end = ends[length - 1]!;
      if (start === 0 && end === text.length) yield* wholeWithMarkers(text, options);
      else {
        const before = start === 0 ? startMarker : '';
        const after = end === text.length ? endMarker : '';
        yield { term: before + text.slice(start, end) + after, position, start, end };
      }
    }
    const hasWhole = ends.length >= min && ends.at(-1) === text.length;
    if (start === 0 && options.preserveOriginal && !hasWhole) {
      yield* wholeWithMarkers(text, options);
    }
    start = ends.shift()!;
    const last = ends.at(-1) ?? start;
    if (last < text.length) ends.push(last + characterLength(text, last));
  }
}

/** An n-gram that spans the whole text is emitted once with each marker. */
function* wholeWithMarkers(
  text: string,
  { startMarker, endMarker }: NgramOptions,
): Generator<Token, void> {
  const whole = { position: 0, start: 0, end: text.length };
  if (startMarker !== '' || endMarker === '') yield { ...whole, term: startMarker + text };
  if (endMarker !== '') yield { ...whole, term: text + endMarker };
}

/** Yields the edge n-grams (prefixes) of a word. */
export function* edgeNgramsOf(
  word: string,
  { min, max, preserveOriginal }: Pick<NgramOptions, 'min' | 'max' | 'preserveOriginal'>,
): Generator<string, void> {
  const ends = characterEnds(word, max);
  for (let length = min; length <= ends.length; length++) yield word.slice(0, ends[length - 1]);
  const isThere = ends.at(-1) === word.length && ends.length >= min;
  if (preserveOriginal && !isThere) yield word;
}

/** Returns the end offsets of up to `count` leading characters. */
function characterEnds(text: string, count: number): number[] {
  const ends: number[] = [];
  for (let at = 0; at < text.length && ends.length < count;) {
    at += characterLength(text, at);
    ends.push(at);
  }
  return ends;
}
