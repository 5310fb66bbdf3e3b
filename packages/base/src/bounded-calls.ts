// The native calls whose cost grows faster than their input. No timeout can interrupt one, so each function here bounds the
// input or takes linear time instead. The linter and the package `tidy` forbid these calls elsewhere.
// Key derivation needs Node.js, and is bounded in the package `auth`.
/* eslint-disable no-restricted-properties */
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
