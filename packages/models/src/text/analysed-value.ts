import { isArray, type Value } from '@themisdb/base';
import type { Meter, Steps } from '../meter.ts';
import type { Analyzer } from './analyzer.ts';

/** An attribute of a document as a search sees it. */
export interface AnalysedValue {
  /** How many tokens there are. */
  readonly length: number;
  /** The positions of each term, ascending. */
  readonly positions: ReadonlyMap<string, readonly number[]>;
  /** Numbers, booleans and null, which analyzers leave alone. */
  readonly scalars: readonly Value[];
}

/** Between two texts of an array: no phrase reaches from one into the next. */
const positionGap = 100;

const rememberedUnitsMax = 100_000;
let remembered:
  | { readonly value: string; readonly analyzer: Analyzer; readonly analysed: AnalysedValue }
  | undefined;

/** Analyses a text, or all texts of an array. Attributes of objects are not looked at. */
export function* analyseValue(
  value: Value,
  analyzer: Analyzer,
  meter: Meter,
): Steps<AnalysedValue> {
  // Several conditions, and then the score, ask for the same attribute of the same document.
  if (remembered?.value === value && remembered.analyzer === analyzer) return remembered.analysed;
  const positions = new Map<string, number[]>();
  let length = 0;
  for (const { term, position } of eachWord(value, analyzer)) {
    const known = positions.get(term);
    if (known === undefined) positions.set(term, [position]);
    else known.push(position);
    length++;
    if ((length & 0xff) === 0) meter.charge(256 * 32);
    if (meter.work(20)) yield;
  }
  const scalars = [...partsOf(value)].filter((part) => typeof part !== 'string');
  const analysed: AnalysedValue = { length, positions, scalars };
  if (typeof value === 'string' && value.length <= rememberedUnitsMax) {
    remembered = { value, analyzer, analysed };
  }
  return analysed;
}

export interface Word {
  readonly term: string;
  readonly position: number;
}

/** The words of a text, or of all texts of an array, by rising position. */
export function* eachWord(value: Value, analyzer: Analyzer): Generator<Word, void> {
  let next = 0;
  for (const part of partsOf(value)) {
    if (typeof part !== 'string') continue;
    const first = next;
    for (const { term, position } of analyzer.tokens(part)) {
      yield { term, position: first + position };
      next = first + position + positionGap;
    }
  }
}

/** The texts and plain values in a value, however deep its arrays are. */
function* partsOf(value: Value): Generator<Value, void> {
  if (isArray(value)) for (const element of value) yield* partsOf(element);
  else if (typeof value !== 'object' || value === null) yield value;
}
