// The native calls whose cost grows faster than their input. No timeout can interrupt one, so each function here bounds the
// input or takes linear time instead. The linter and the package `tidy` forbid these calls elsewhere.
// Key derivation needs Node.js, and is bounded in the package `auth`.
/* eslint-disable no-restricted-properties */
import { runToCompletion, unmetered, type Meter, type Steps } from './long-work/steps.ts';
import { assert } from './assert.ts';
import { ThemisError } from './error.ts';

/** ICU orders a run of combining marks in quadratic time. Real text has at most 30 marks in a row (UAX #15). */
export const marksInRowMax = 128;

/** The two halfwidth sound marks are letters that decompose to marks. */
const longRuns = /[\p{M}\uff9e\uff9f]{8,128}/gu;
const overlongRun = /(?<![\p{M}\uff9e\uff9f])[\p{M}\uff9e\uff9f]{129}/u;

/** Whether `normalizeText` gives exactly the result that Unicode defines. */
export function isNormalizable(text: string): boolean {
  return !overlongRun.test(text);
}

/** Normalizes in linear time. A run of more than `marksInRowMax` marks is normalized piece by piece. */
export function normalizeText(text: string, form: 'NFC' | 'NFD' | 'NFKC' | 'NFKD'): string {
  if (text.length <= marksInRowMax) return text.normalize(form);
  let out = '';
  let from = 0;
  let lastEnd = -1;
  for (const { index, 0: marks } of text.matchAll(longRuns)) {
    if (index === lastEnd) {
      out += text.slice(from, index).normalize(form);
      from = index;
    }
    lastEnd = index + marks.length;
  }
  return out + text.slice(from).normalize(form);
}

/** The sum of the squared lengths of a text's runs. It takes ICU up to 15 ms. */
const collationCostMax = 250_000;

function mustBeCollatable(text: string): string {
  if (text.length <= marksInRowMax) return text;
  let cost = isNormalizable(text) ? 0 : Infinity;
  for (const [marks] of text.matchAll(longRuns)) {
    cost += marks.length ** 2;
    if (cost > collationCostMax)
      throw new ThemisError({
        code: 'LIMIT_EXCEEDED',
        kind: 'invalid',
        message:
          'a text has too many combining marks in a row for a collation; compare it with COLLATE "C"',
        details: { sqlstate: '54000' },
      });
  }
  return text;
}

/** @throws LIMIT_EXCEEDED */
export type Collator = (a: string, b: string) => number;

/** Returns undefined for a malformed or unknown locale. */
export function tryCollator(locale: string): Collator | undefined {
  try {
    if (Intl.Collator.supportedLocalesOf(locale).length === 0) return undefined;
  } catch {
    return undefined;
  }
  const { compare } = new Intl.Collator(locale);
  return (a, b) => compare(mustBeCollatable(a), mustBeCollatable(b));
}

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

/**
 * Enough for the product of the two largest values of `numeric`. Every `bigint` of a caller comes from the functions below, so
 * this also bounds the operands of multiplication and division. One operation then takes a few tens of milliseconds.
 */
export const bigIntDigitsMax = 400_000;

function mustFitBigInt(digits: number): void {
  if (digits <= bigIntDigitsMax) return;
  throw new ThemisError({
    code: 'LIMIT_EXCEEDED',
    kind: 'invalid',
    message: `a number can have at most ${bigIntDigitsMax} digits`,
    details: { sqlstate: '22003' },
  });
}

/** Parses decimal digits. Hexadecimal and binary digits take linear time, and need no bound. @throws LIMIT_EXCEEDED */
export function parseBigInt(text: string): bigint {
  if (text.length > bigIntDigitsMax) mustFitBigInt(text.trim().replace(/^[+-]?0*/, '').length);
  return BigInt(text);
}

/** @throws LIMIT_EXCEEDED */
export function bigIntPower(base: bigint, exponent: number | bigint): bigint {
  const size = Math.max(1, Math.abs(Number(base)));
  const digits = size < Infinity ? Math.log10(size) : base.toString(16).length * Math.log10(16);
  mustFitBigInt(digits * Number(exponent));
  return base ** BigInt(exponent);
}

/** A global pattern for one of these characters, or for a run of other characters. Neither can backtrack. */
export function characterPattern(kind: 'one of' | 'run without', characters: string): RegExp {
  const escaped = characters.replace(
    /[^]/g,
    (each) => `\\u${each.charCodeAt(0).toString(16).padStart(4, '0')}`,
  );
  return new RegExp(kind === 'one of' ? `[${escaped}]` : `[^${escaped}]+`, 'g');
}
