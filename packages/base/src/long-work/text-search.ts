// Searches for a text within another, in linear time.
import { assert } from '../assert.ts';
import { runToCompletion, unmetered, type Meter, type Steps } from './steps.ts';

/** V8 searches in linear time only for a pattern of at most this length. */
export const nativeSearchMax = 250;
/** The most comparisons that a native backward search may need. */
const backwardComparisonsMax = 2 ** 20;
const searchStepLength = 4_096;

/** Like `indexOf`, in linear time. */
export function indexOfText(
  text: string,
  wanted: string,
  from: number = 0,
  meter: Pick<Meter, 'work'> = unmetered,
): number {
  if (wanted.length <= nativeSearchMax) return text.indexOf(wanted, from);
  return runToCompletion(searchText(text, wanted, from, meter));
}

/** Like `indexOfText`, and yields when the meter asks for a pause. */
export function* searchText(
  text: string,
  wanted: string,
  from: number,
  meter: Pick<Meter, 'work'>,
): Steps<number> {
  const start = text.indexOf(wanted.slice(0, nativeSearchMax), from);
  if (meter.work(Math.max(0, (start < 0 ? text.length : start) - from) >> 6)) yield;
  if (start < 0 || wanted.length <= nativeSearchMax) return start;
  const end = yield* endOfMatch(text.slice(start), wanted, false, meter);
  return end < 0 ? -1 : start + end - wanted.length;
}

/** Like `lastIndexOf`, in linear time. It yields when the meter asks for a pause. */
export function* searchTextBackwards(
  text: string,
  wanted: string,
  meter: Pick<Meter, 'work'>,
): Steps<number> {
  if (wanted.length <= 1 || text.length * wanted.length <= backwardComparisonsMax)
    return text.lastIndexOf(wanted);
  const end = yield* endOfMatch(text, wanted, true, meter);
  return end < 0 ? -1 : text.length - end;
}

/** Knuth-Morris-Pratt search. Returns the number of units that it has read up to the end of the first match, or -1. */
function* endOfMatch(
  text: string,
  wanted: string,
  isBackwards: boolean,
  meter: Pick<Meter, 'work'>,
): Steps<number> {
  if (wanted.length > text.length) return -1;
  const unitAt = (of: string, i: number): number =>
    of.charCodeAt(isBackwards ? of.length - 1 - i : i);
  // If a mismatch follows i + 1 matched units, `borders[i]` of them can be kept as the start of the next match. For "abab",
  // the table is [0, 0, 1, 2].
  const borders = new Int32Array(wanted.length);
  const extend = (matched: number, unit: number): number => {
    let length = matched;
    while (length > 0 && unit !== unitAt(wanted, length)) length = borders[length - 1]!;
    return unit === unitAt(wanted, length) ? length + 1 : 0;
  };
  for (let i = 1; i < wanted.length; i++) {
    borders[i] = extend(borders[i - 1]!, unitAt(wanted, i));
    if (i % searchStepLength === 1 && meter.work(stepUnits(wanted.length - i))) yield;
  }
  for (let i = 0, matched = 0; i < text.length; i++) {
    matched = extend(matched, unitAt(text, i));
    if (matched === wanted.length) return i + 1;
    if ((i + 1) % searchStepLength === 0 && meter.work(stepUnits(i + 1))) yield;
  }
  return -1;
}

function stepUnits(length: number): number {
  return Math.min(length, searchStepLength) >> 2;
}

/** Like `replaceAll`, for a short pattern that the server has chosen. */
export function replaceText(text: string, wanted: string, replacement: string): string {
  assert(wanted.length <= nativeSearchMax, 'a replaced text is short');
  return text.replaceAll(wanted, () => replacement);
}
