import { isNumber, type Value, type Steps } from '@themisdb/base';
import type { EvaluationContext } from '../runtime/contract.ts';
import { textTooLong, textUnitsMax, toInteger, toText, truthy } from '../runtime/convert.ts';
import { countSearch, tryRegex, type Regex } from '../runtime/regex.ts';
import { charactersOf } from './characters.ts';
import type { AqlFunction } from './contract.ts';
import { chargeGrowth, define, defineSteps, warned, wrongType } from './define.ts';

type Context = EvaluationContext;

/** Compiles a pattern and accounts for searching `text`. A malformed pattern raises a warning and returns undefined. */
function regexFor(
  text: string,
  pattern: Value,
  ignoreCase: Value | undefined,
  context: Context,
): Regex | undefined {
  const regex = tryRegex(toText(pattern), truthy(ignoreCase ?? null), context);
  if (regex !== undefined) countSearch(regex, text, context);
  return regex;
}

function regexTest([value, pattern, ignoreCase]: readonly Value[], context: Context): Value {
  const text = toText(value!);
  return regexFor(text, pattern!, ignoreCase, context)?.test(text) ?? null;
}

/** Returns the match and its groups. Unmatched groups are "", as in ArangoDB. */
function regexMatches(values: readonly Value[], context: Context): Value {
  const text = toText(values[0]!);
  const regex = regexFor(text, values[1]!, values[2], context);
  if (regex === undefined) return null;
  const matcher = regex.matcher(text);
  // Capturing takes about ten times as long as testing.
  context.work(text.length * regex.programSize());
  if (!matcher.find()) return null;
  const out: Value[] = [];
  for (let i = 0; i <= matcher.groupCount(); i++) out.push(matcher.group(i) ?? '');
  return out;
}

function* regexReplace(values: readonly Value[], context: Context): Steps {
  const text = toText(values[0]!);
  const regex = regexFor(text, values[1]!, values[3], context);
  if (regex === undefined) return null;
  const matcher = regex.matcher(text);
  const template = yield* tryTemplate(toText(values[2]!), matcher.groupCount(), context);
  if (template === undefined) {
    return warned(
      context,
      'REGEX_REPLACE',
      'AQL_INVALID_REGEX',
      'the replacement refers to a group that does not exist.',
    );
  }
  let out = '';
  let from = 0;
  while (matcher.find()) {
    if (context.work(matchUnits(regex, text.length - from) + template.length)) yield;
    let replacement = '';
    for (const part of template) {
      replacement += typeof part === 'string' ? part : (matcher.group(part) ?? '');
      if (replacement.length > textUnitsMax) throw textTooLong();
    }
    chargeGrowth(out.length, matcher.start() - from + replacement.length, context);
    out += text.slice(from, matcher.start()) + replacement;
    from = matcher.end();
  }
  return out + text.slice(from);
}

/**
 * Parses a replacement into literal strings and group numbers. `$1` refers to a group, using as many digits as still
 * name an existing group. A backslash escapes the next character.
 */
function* tryTemplate(
  text: string,
  groups: number,
  context: Context,
): Steps<readonly (string | number)[] | undefined> {
  context.charge(32 * text.length);
  const parts: (string | number)[] = [];
  let literal = '';
  for (let i = 0; i < text.length; i++) {
    if (context.work(5)) yield;
    if (text[i] !== '$') {
      if (text[i] === '\\') i++;
      literal += text[i] ?? '';
      continue;
    }
    const digits = longestGroup(text, i + 1, groups);
    if (digits === '') return undefined;
    parts.push(literal, Number(digits));
    literal = '';
    i += digits.length;
  }
  return [...parts, literal];
}

function longestGroup(text: string, at: number, groups: number): string {
  let end = at;
  while (end < at + 10 && /^\d$/.test(text[end] ?? '') && Number(text.slice(at, end + 1)) <= groups)
    end++;
  return text.slice(at, end);
}

/**
 * Estimates the work of finding one more match. In the worst case, a search scans the whole rest of the
 * text.
 */
function matchUnits(regex: Regex, restLength: number): number {
  return 20 + ((restLength * regex.programSize()) >> 8);
}

/** Implements REGEX_SPLIT(). Captured groups are included in the result, between the parts. */
function* regexSplit(values: readonly Value[], context: Context): Steps {
  const [value, pattern, ignoreCase, limitValue] = values;
  if (limitValue !== undefined && !isNumber(limitValue)) {
    return wrongType(context, 'REGEX_SPLIT', 'the limit must be a number.');
  }
  const limit = limitValue === undefined ? Infinity : toInteger(limitValue);
  if (limit < 0) return null;
  if (limit === 0) return [];
  const text = toText(value!);
  const regex = regexFor(text, pattern!, ignoreCase, context);
  if (regex === undefined) return null;
  if (toText(pattern!) === '') return yield* charactersOf(text, limit, context);
  return (yield* splitByRegex(regex, text, context)).slice(0, limit);
}

function* splitByRegex(regex: Regex, text: string, context: Context): Steps<string[]> {
  const out: string[] = [];
  const matcher = regex.matcher(text);
  let from = 0;
  context.work(text.length * regex.programSize());
  while (matcher.find()) {
    if (context.work(matchUnits(regex, text.length - from))) yield;
    context.charge(40 * (1 + matcher.groupCount()));
    // An empty match at the start must not produce an empty part.
    if (
      matcher.end() === 0 ||
      (matcher.end() === matcher.start() && matcher.end() === text.length)
    ) {
      continue;
    }
    out.push(text.slice(from, matcher.start()));
    for (let i = 1; i <= matcher.groupCount(); i++) out.push(matcher.group(i) ?? '');
    from = matcher.end();
  }
  out.push(text.slice(from));
  return out;
}

export const regexFunctions: readonly AqlFunction[] = [
  define(
    'REGEX_TEST(text, regex, caseInsensitive?) → bool',
    'Whether the regular expression (RE2 syntax) matches anywhere in the text.',
    regexTest,
  ),
  define(
    'REGEX_MATCHES(text, regex, caseInsensitive?) → array',
    'The first match and its groups, or null.',
    regexMatches,
  ),
  defineSteps(
    'REGEX_SPLIT(text, regex, caseInsensitive?, limit?) → array',
    'Splits a text at the matches, including captured groups in the result.',
    regexSplit,
  ),
  defineSteps(
    'REGEX_REPLACE(text, regex, replacement, caseInsensitive?) → string',
    'Replaces all matches; $1 in the replacement is the first group.',
    regexReplace,
  ),
];
