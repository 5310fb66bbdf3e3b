import { isArray, type Value, type Meter, type Steps } from '@themisdb/base';
import type { Analyzer, Spelling } from './analyzer.ts';

/** The tokenized form of a document attribute. */
export interface AnalysedValue {
  /** The number of tokens. */
  readonly length: number;
  /**
   * The distinct words of the text, keyed by their stemmed form. If a word has a different stem when
   * written without accents, it is listed under that stem too.
   */
  readonly words: ReadonlyMap<string, readonly PlacedWord[]>;
  /** Numbers, booleans and null, which are not analyzed. */
  readonly scalars: readonly Value[];
}

export interface PlacedWord {
  readonly spelling: Spelling;
  /** The positions at which the word occurs, in ascending order. */
  readonly positions: number[];
}

/** The position gap between the strings of an array, which keeps a phrase from spanning two of them. */
const positionGap = 100;

/** The estimated size in bytes of one distinct word in an `AnalysedValue`. */
const wordBytes = 250;

const memoizedUnitsMax = 100_000;
let lastAnalysis:
  | { readonly value: string; readonly analyzer: Analyzer; readonly analysed: AnalysedValue }
  | undefined;

/** Analyzes a string, or all strings of an array. Objects are ignored. */
export function* analyseValue(
  value: Value,
  analyzer: Analyzer,
  meter: Meter,
): Steps<AnalysedValue> {
  // Cache the last result: several conditions and the score usually analyze the same attribute in a row.
  if (lastAnalysis?.value === value && lastAnalysis.analyzer === analyzer)
    return lastAnalysis.analysed;
  const words = new Map<string, PlacedWord[]>();
  const file = (key: string, word: PlacedWord): void => {
    if (words.get(key)?.push(word) === undefined) words.set(key, [word]);
  };
  let [length, charged] = [0, 0];
  const charge = (bytes: number): void => {
    charged += bytes;
    meter.charge(bytes);
  };
  const scalars: Value[] = [];
  const addScalar = (scalar: Value): void => {
    if ((scalars.push(scalar) & 0xff) === 0) charge(256 * 8);
  };
  for (const each of eachWord(value, analyzer, addScalar)) {
    if (typeof each === 'number') {
      if (meter.work(each)) yield;
      continue;
    }
    const { spelling, position } = each;
    const { term, form = term, alias } = spelling;
    const others = words.get(term);
    const known = others?.find(
      ({ spelling: other }) => other.term === term && (other.form ?? term) === form,
    );
    if (known === undefined) {
      const word = { spelling, positions: [position] };
      charge(wordBytes + 2 * term.length);
      file(term, word);
      if (alias !== undefined && alias !== term) file(alias, word);
    } else known.positions.push(position);
    length++;
    if ((length & 0xff) === 0) charge(256 * 32);
    if (meter.work(20 + (term.length >> 2) + (others?.length ?? 0))) yield;
  }
  // The result is needed only for the current row, so the texts of a batch must not add up.
  meter.charge(-charged);
  const analysed: AnalysedValue = { length, words, scalars };
  if (typeof value === 'string' && value.length <= memoizedUnitsMax) {
    lastAnalysis = { value, analyzer, analysed };
  }
  return analysed;
}

export interface Word {
  readonly spelling: Spelling;
  readonly position: number;
}

/**
 * Yields the words of a string, or of all strings of an array, in position order. It also yields
 * numbers, which report the work spent on text that produced no word, such as a stop word.
 */
export function* eachWord(
  value: Value,
  analyzer: Analyzer,
  onScalar?: (scalar: Value) => void,
): Generator<Word | number, void> {
  let next = 0;
  const marker = analyzer.tokens.markerOf?.(value);
  if (marker !== undefined) yield { spelling: { term: marker }, position: 0 };
  const open = [
    [typeof value === 'string' ? value : (analyzer.tokens.textOf?.(value) ?? value)].values(),
  ];
  while (open.length > 0) {
    const { done, value: part } = open.at(-1)!.next();
    if (done === true) open.pop();
    else if (isArray(part)) open.push(part.values());
    else if (typeof part === 'string') {
      const first = next;
      for (const token of analyzer.tokens(part)) {
        if (typeof token === 'number') yield token;
        else {
          yield { spelling: token, position: first + token.position };
          next = first + token.position + positionGap;
        }
      }
      yield 5 + (part.length >> 2);
    } else if (typeof part !== 'object' || part === null) onScalar?.(part);
    if (open.length > 1) yield 5;
  }
}
