import { foldedCode, type Code } from './code.ts';
import type { Evaluate, EvaluationContext } from '../runtime/contract.ts';
import { countedText, toText } from '../runtime/convert.ts';
import { compileLike, type TextTest } from '../runtime/like.ts';
import { countSearch, tryRegex } from '../runtime/regex.ts';

/** Compiles LIKE and NOT LIKE. Both operands are cast to strings, and the match is case-sensitive. */
export function compileLikeOperator(negated: boolean, left: Code, right: Code): Code {
  const text = left.run;
  const pattern = right.run;
  const testFor = patternTests(right, (source) => compileLike(source, false));
  const run: Evaluate = (row, context) => {
    const value = countedText(text(row, context), context);
    return (
      testFor(countedText(pattern(row, context), context), context)(value, context) !== negated
    );
  };
  return foldedCode([left, right], run);
}

/** Caches the test for the most recent pattern, which is usually the only one. */
function patternTests(
  pattern: Code,
  make: (source: string) => TextTest,
): (source: string, context: EvaluationContext) => TextTest {
  let source = pattern.constant === undefined ? '' : toText(pattern.constant);
  let test = make(source);
  return (next, context) => {
    if (next !== source) {
      context.work(2 * next.length);
      test = make(next);
      source = next;
    }
    return test;
  };
}

/** Compiles `=~` and `!~`, which equal REGEX_TEST() and its negation. A malformed pattern gives null. */
export function compileRegexOperator(negated: boolean, left: Code, right: Code): Code {
  const run: Evaluate = (row, context) => {
    const text = countedText(left.run(row, context), context);
    const found = regexTest(text, countedText(right.run(row, context), context), context);
    return found === undefined ? (negated ? true : null) : found !== negated;
  };
  return foldedCode([left, right], run);
}

function regexTest(text: string, pattern: string, context: EvaluationContext): boolean | undefined {
  const regex = tryRegex(pattern, false, context);
  if (regex !== undefined) countSearch(regex, text, context);
  return regex?.test(text);
}
