import { likeParts, matchLikeParts, oneCharacter, type LikePart } from '@themisdb/models';
import type { EvaluationContext } from './contract.ts';
import { findText } from './find-text.ts';
import { settle } from './steps.ts';

/** A compiled LIKE pattern. */
export type TextTest = (text: string, context: EvaluationContext) => boolean;

const shortTextMax = 1_000;

export function compileLike(pattern: string, ignoreCase: boolean): TextTest {
  const parts = likeParts(ignoreCase ? foldCase(pattern) : pattern);
  const test = parts.includes(oneCharacter)
    ? generalTest(parts)
    : (simpleTest(parts) ?? generalTest(parts));
  if (!ignoreCase) return test;
  return (text, context) => {
    context.work(text.length >> 1);
    return test(foldCase(text), context);
  };
}

/**
 * Lower-case letters that have the same upper-case form as a more common letter, such as the Greek final
 * sigma.
 */
const variants = [...'µſ\u0345ςϐϑϕϖϰϱϵᲀᲁᲂᲃᲄᲅᲆᲇᲈẛ\u1fbe'];
const anyVariant = new RegExp(variants.join('|'));

/** Simple case folding: each character becomes one character, whatever its neighbours are. */
function foldCase(text: string): string {
  const lower = text.replaceAll('İ', 'i').toLowerCase();
  if (!anyVariant.test(lower)) return lower;
  return variants.reduce(
    (out, each) => out.replaceAll(each, each.toUpperCase().toLowerCase()),
    lower,
  );
}

/**
 * Returns a fast test for a pattern whose only wildcards are `%` at its ends, and undefined for other
 * patterns.
 */
function simpleTest(parts: readonly LikePart[]): TextTest | undefined {
  const [a, b] = parts;
  if (parts.length === 0) return (text) => text === '';
  if (parts.length === 1) return typeof a === 'string' ? (text) => text === a : () => true;
  if (parts.length === 2) {
    if (typeof a === 'string') return (text) => text.startsWith(a);
    if (typeof b === 'string') return (text) => text.endsWith(b);
  }
  if (parts.length === 3 && typeof b === 'string' && typeof a !== 'string') {
    return (text, context) =>
      text.length < shortTextMax
        ? text.includes(b)
        : settle(findText(text, b, 0, context), context) >= 0;
  }
  return undefined;
}

function generalTest(parts: readonly LikePart[]): TextTest {
  return (text, context) => settle(matchLikeParts(text, parts, context), context);
}
