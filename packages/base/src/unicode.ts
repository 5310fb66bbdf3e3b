// The only callers of ICU's normalization and collation, which the linter enforces. Both order a run of combining marks in
// quadratic time, and no timeout can interrupt a native call. Real text has at most 30 marks in a row (UAX #15).
/* eslint-disable no-restricted-properties */
import { ThemisError } from './error.ts';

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
