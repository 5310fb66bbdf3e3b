import { isArray, type Value } from '@themisdb/base';
import type { Meter, Steps } from '../contract/meter.ts';
import type { Analyzer, Spelling } from './analyzer.ts';

/** The tokenized form of a document attribute. */
export interface AnalysedValue {
  /** The number of tokens. */
  readonly length: number;
  /** The distinct spellings by their term, and also by their alias. */
  readonly words: ReadonlyMap<string, readonly PlacedWord[]>;
  /** Numbers, booleans and null, which are not analyzed. */
  readonly scalars: readonly Value[];
}

export interface PlacedWord {
  readonly spelling: Spelling;
  /** Ascending. */
  readonly positions: number[];
}

/** The position gap between the strings of an array, which keeps a phrase from spanning two of them. */
const positionGap = 100;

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
  let length = 0;
  for (const { spelling, position } of eachWord(value, analyzer)) {
    const { term, form = term, alias } = spelling;
    const others = words.get(term);
    const known = others?.find(
      ({ spelling: other }) => other.term === term && (other.form ?? term) === form,
    );
    if (known === undefined) {
      const word = { spelling, positions: [position] };
      file(term, word);
      if (alias !== undefined && alias !== term) file(alias, word);
    } else known.positions.push(position);
    length++;
    if ((length & 0xff) === 0) meter.charge(256 * 32);
    if (meter.work(20 + (others?.length ?? 0))) yield;
  }
  const scalars = [...partsOf(value)].filter((part) => typeof part !== 'string');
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

/** Yields the words of a string, or of all strings of an array, in position order. */
export function* eachWord(value: Value, analyzer: Analyzer): Generator<Word, void> {
  let next = 0;
  for (const part of partsOf(value)) {
    if (typeof part !== 'string') continue;
    const first = next;
    for (const token of analyzer.tokens(part)) {
      yield { spelling: token, position: first + token.position };
      next = first + token.position + positionGap;
    }
  }
}

/** Flattens nested arrays into their strings and scalars. */
function* partsOf(value: Value): Generator<Value, void> {
  if (isArray(value)) for (const element of value) yield* partsOf(element);
  else if (typeof value !== 'object' || value === null) yield value;
}
