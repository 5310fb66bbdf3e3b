import type { EvaluationContext } from './contract.ts';
import type { Steps } from './steps.ts';

// The native string search is fast for short strings, but its worst case is the product of both lengths.
const nativeSearchMax = 250;
const nativeTextMax = 10_000;

/** The first index of `search` in `text` at or after `from`, in UTF-16 units, or -1. */
export function* findText(
  text: string,
  search: string,
  from: number,
  context: EvaluationContext,
): Steps<number> {
  if (search.length > nativeSearchMax && text.length > nativeTextMax) {
    const found = yield* findLong(text.slice(from), search, false, context);
    return found < 0 ? -1 : from + found;
  }
  const found = text.indexOf(search, from);
  if (context.work((found < 0 ? text.length : found) >> 6)) yield;
  return found;
}

/** The last index of `search` in `text`, or -1. */
export function* findTextLast(
  text: string,
  search: string,
  context: EvaluationContext,
): Steps<number> {
  if (search.length > 1 && text.length > nativeTextMax) {
    const found = yield* findLong(text, search, true, context);
    return found < 0 ? -1 : text.length - found - search.length;
  }
  return text.lastIndexOf(search);
}

/** Knuth-Morris-Pratt search. `backwards` scans both strings from their ends. */
function* findLong(
  text: string,
  search: string,
  backwards: boolean,
  context: EvaluationContext,
): Steps<number> {
  const unitAt = (of: string, i: number): number =>
    of.charCodeAt(backwards ? of.length - 1 - i : i);
  context.charge(search.length * 4);
  // The KMP failure function. If a mismatch follows i + 1 matched units, `borders[i]` of them can be
  // kept as the start of the next match. For "abab", the table is [0, 0, 1, 2].
  const borders = new Int32Array(search.length);
  for (let i = 1, length = 0; i < search.length; i++) {
    while (length > 0 && unitAt(search, i) !== unitAt(search, length))
      length = borders[length - 1]!;
    if (unitAt(search, i) === unitAt(search, length)) length++;
    borders[i] = length;
    if ((i & 0xfff) === 0 && context.work(0x400)) yield;
  }
  for (let i = 0, matched = 0; i < text.length; i++) {
    const unit = unitAt(text, i);
    while (matched > 0 && unit !== unitAt(search, matched)) matched = borders[matched - 1]!;
    if (unit === unitAt(search, matched)) matched++;
    if (matched === search.length) return i - matched + 1;
    if ((i & 0xfff) === 0 && context.work(0x400)) yield;
  }
  return -1;
}
