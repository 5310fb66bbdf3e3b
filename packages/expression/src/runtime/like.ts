import { replaceText, searchText } from '@themisdb/base';
import { likeParts } from '@themisdb/models';
import { anyCharacters, matchLike } from '@themisdb/sql';
import type { EvaluationContext } from './contract.ts';
import { settle } from './steps.ts';

/** A compiled LIKE pattern. */
export type TextTest = (text: string, context: EvaluationContext) => boolean;

export function compileLike(pattern: string, ignoreCase: boolean): TextTest {
  const parts = likeParts(ignoreCase ? foldCase(pattern) : pattern);
  const [first, middle, last] = parts;
  // `%text%` is CONTAINS(), which takes linear time for a text of any length.
  const test: TextTest =
    parts.length === 3 && first === anyCharacters && last === first && typeof middle === 'string'
      ? (text, context) => settle(searchText(text, middle, 0, context), context) >= 0
      : (text, context) => settle(matchLike(text, parts, context), context);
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
    (out, each) => replaceText(out, each, each.toUpperCase().toLowerCase()),
    lower,
  );
}
