/** LIKE, SIMILAR TO and POSIX regular expressions (manual, section 9.7). Each search has a bounded cost. */
import { latin1Decode, toHex, type Value } from '@themisdb/base';
import { LRUCache } from 'lru-cache';
import { budgetOf, elementUnits, spend, utcContext } from '../budget.ts';
import type { SqlContext } from '../contract.ts';
import { sqlError } from '../errors.ts';
import { slow, type Library } from '../routines/definition.ts';
import { invalidParameter } from '../types/define.ts';
import { bytesOf, characterCount, sliceCharacters } from '../types/strings.ts';
import {
  backtrackingRegex,
  needsBacktracking,
  type Matcher,
  type Regex,
} from './backtracking-regex.ts';
import { linearRegex } from './linear-regex.ts';
import { findText, joined, lower } from './strings.ts';

const patternLengthMax = 50_000;
/** The work of compiling a pattern, and that for each of its characters. */
const compileUnits = { fixed: 20_000, perCharacter: 200 };

type Test = (text: string, context: SqlContext) => boolean;

const regexes = new LRUCache<string, Regex>({ max: 128 });
const likes = new LRUCache<string, Test>({
  max: 256,
  maxSize: 1 << 20,
  sizeCalculation: (_, key) => key.length + 1,
});

const escapes: Readonly<Record<string, string>> = {
  y: '\\b',
  m: '\\b',
  M: '\\b',
  Y: '\\B',
  Z: '\\z',
  b: '\\x08',
  B: '\\\\',
  e: '\\x1b',
};

/** Compiles a regular expression of PostgreSQL's syntax, for RE2 if that supports it. */
function regexOf(pattern: string, flags: string, context: SqlContext): Regex {
  if (pattern.length + flags.length > patternLengthMax) throw tooComplex();
  const key = `${flags.length} ${flags}${pattern}`;
  let regex = regexes.get(key);
  if (regex !== undefined) return regex;
  spend(context, compileUnits.fixed + compileUnits.perCharacter * pattern.length);
  regexes.set(key, (regex = compileRegex(pattern, flags)));
  return regex;
}

function tooComplex(): Error {
  return sqlError('2201B', 'invalid regular expression: it is malformed or too complex');
}

function compileRegex(pattern: string, flags: string): Regex {
  const invalid = /[^cgimnpqstwx]/.exec(flags);
  if (invalid !== null)
    throw invalidParameter(`invalid regular expression option: "${invalid[0]}"`);
  const plain = pattern.replace(/\\[^1-9]/g, '');
  const spaceless = flags.includes('x')
    ? pattern.replace(/(\\[^]|\[[^\]]*\]?)|\s+|#.*/g, '$1')
    : pattern;
  const ignoresCase = flags.lastIndexOf('i') > flags.lastIndexOf('c');
  const isMultiline = /[nmw]/.test(flags);
  if (!flags.includes('q') && needsBacktracking(spaceless))
    return backtrackingRegex(spaceless, {
      ignoresCase,
      isMultiline,
      compileAtom(atom) {
        const regex = compileRegex(atom, flags.replaceAll('x', ''));
        return { test: (character) => regex.test(character, budgetOf(utcContext)) };
      },
    });
  const source = flags.includes('q')
    ? pattern.replace(/[^\w\x80-\uffff]/g, '\\$&')
    : spaceless.replace(
        /\\(?:u([0-9a-fA-F]{4})|([^]))/g,
        (whole, code?: string, letter?: string) =>
          code === undefined ? (escapes[letter!] ?? whole) : `\\x{${code}}`,
      );
  const modes = `${/[nmp]/.test(flags) ? '' : '(?s)'}${isMultiline ? '(?m)' : ''}`;
  // POSIX prefers the longest match, unless the first quantifier is not greedy.
  const isLongest = !/[*+?}]\?/.test(plain);
  const regex = linearRegex(modes + source, ignoresCase, isLongest);
  if (regex === undefined) throw tooComplex();
  return regex;
}

const wildcard = Symbol('_');
type Segment = readonly (string | typeof wildcard)[];

/** The end of a match of a segment that starts at `at`, or −1. */
function matchSegment(text: string, at: number, segment: Segment): number {
  for (const part of segment) {
    if (part === wildcard ? at >= text.length : !text.startsWith(part, at)) return -1;
    at += part === wildcard ? (text.codePointAt(at)! > 0xffff ? 2 : 1) : part.length;
  }
  return at;
}

/** Splits a pattern at each `%`. The earliest match of each segment is always the best one. */
function compileLike(pattern: string): Test {
  const segments: (string | typeof wildcard)[][] = [[]];
  for (const [token] of pattern.matchAll(/\\[^]?|[%_]|[^\\%_]+/g)) {
    if (token === '\\') throw sqlError('22025', 'LIKE pattern must not end with escape character');
    if (token === '%') segments.push([]);
    else segments.at(-1)!.push(token === '_' ? wildcard : token.replace('\\', ''));
  }
  const last = segments.length - 1;
  const attemptUnits = segments.map((segment) =>
    segment.reduce((sum, part) => sum + 1 + (part === wildcard ? 0 : part.length >> 3), 0),
  );
  return (text, context) => {
    let at = matchSegment(text, 0, segments[0]!);
    for (let i = 1; i <= last && at >= 0; i++) {
      const segment = segments[i]!;
      const [first] = segment;
      if (i === last && first === undefined) return true;
      if (i === last && segment.length === 1 && first !== wildcard)
        return text.length - first!.length >= at && text.endsWith(first!);
      let end = -1;
      for (; at <= text.length && end < 0; at += (text.codePointAt(at) ?? 0) > 0xffff ? 2 : 1) {
        if (typeof first === 'string' && (at = findText(text, first, at, context)) < 0)
          return false;
        spend(context, attemptUnits[i]!);
        end = matchSegment(text, at, segment);
        if (i === last && end !== text.length) end = -1;
      }
      at = end;
    }
    return at === text.length;
  };
}

function like(text: string, pattern: string, context: SqlContext): boolean {
  let test = likes.get(pattern);
  if (test === undefined) {
    spend(context, elementUnits * pattern.length);
    likes.set(pattern, (test = compileLike(pattern)));
  }
  return test(text, context);
}

function checkEscape(escape: string): void {
  if (characterCount(escape) > 1)
    throw sqlError('22025', 'invalid escape string', {
      hint: 'Escape string must be empty or one character.',
    });
}

/** Rewrites a LIKE pattern so that its escape character is the backslash. */
function likeEscape(pattern: string, escape: string): string {
  checkEscape(escape);
  let result = '';
  let isEscaped = false;
  for (const character of pattern) {
    const escapesNext: boolean = !isEscaped && character === escape;
    result += escapesNext ? '\\' : character === '\\' && !isEscaped ? '\\\\' : character;
    isEscaped = escapesNext;
  }
  return result;
}

/** Translates the pattern of SIMILAR TO to a regular expression. */
function similarToRegex(pattern: string, escape = '\\'): string {
  checkEscape(escape);
  if (pattern.length > patternLengthMax) throw tooComplex();
  const separators = ['){1,1}?(', '){1,1}(?:'];
  const replaced = new Map([
    ['%', '.*'],
    ['_', '.'],
    ['(', '(?:'],
    ...[...'\\.^$'].map((special) => [special, `\\${special}`] as const),
  ]);
  let result = '';
  let isEscaped = false;
  let isInClass = false;
  for (const character of pattern) {
    if (isEscaped && character === '"' && !isInClass) {
      if (separators.length === 0)
        throw sqlError(
          '2200C',
          'SQL regular expression may not contain more than two escape-double-quote separators',
        );
      // The part before the first separator must match as little as possible.
      if (separators.length === 2)
        result = result.replace(
          /(\\[^]|\[[^\]]*\]?)|[*+]\??/g,
          (whole, kept?: string) => kept ?? `${whole[0]}?`,
        );
      result += separators.shift()!;
    } else if (isEscaped) result += `\\${character}`;
    else if (character !== escape) {
      result += isInClass
        ? character.replace('\\', '\\\\')
        : (replaced.get(character) ?? character);
      isInClass = isInClass ? character !== ']' : character === '[';
    }
    isEscaped = !isEscaped && character === escape;
  }
  return `^(?:${result})$`;
}

/** Visits the matches from a position, which counts characters from 1. The matcher is reused. */
function* matches(
  context: SqlContext,
  text: string,
  pattern: string,
  flags: string,
  start = 1,
): Iterable<Matcher> {
  if (start < 1) throw invalidParameter(`invalid value for parameter "start": ${start}`);
  if (start > characterCount(text) + 1) return;
  const matcher = regexOf(pattern, flags, context).matcher(text, budgetOf(context));
  for (
    let isFound = matcher.find(sliceCharacters(text, 0, start - 1).length);
    isFound;
    isFound = matcher.find()
  ) {
    // Starting a search takes about two microseconds.
    spend(context, 8 * elementUnits);
    yield matcher;
  }
}

function nthMatch(
  context: SqlContext,
  text: string,
  pattern: string,
  flags: string,
  start = 1,
  count = 1,
): Matcher | undefined {
  if (count < 1) throw invalidParameter(`invalid value for parameter "n": ${count}`);
  for (const matcher of matches(context, text, pattern, withoutGlobal(flags), start))
    if (--count === 0) return matcher;
  return undefined;
}

function withoutGlobal(flags: string): string {
  if (flags.includes('g'))
    throw invalidParameter('this function does not support the "global" option');
  return flags;
}

function checkGroup(group: number): void {
  if (group < 0) throw invalidParameter(`invalid value for parameter "subexpr": ${group}`);
}

function groupsOf(matcher: Matcher): Value[] {
  const length = matcher.groupCount();
  return length === 0 ? [matcher.group(0)] : Array.from({ length }, (_, i) => matcher.group(i + 1));
}

/** @param only The number of the match to replace, or 0 for all. */
function replace(
  text: string,
  found: Iterable<Matcher>,
  replacement: string,
  only: number,
  context: SqlContext,
): string {
  const parts: string[] = [];
  let [end, count] = [0, 0];
  for (const matcher of found) {
    if (++count < only) continue;
    spend(context, replacement.length >> 2);
    const expanded = replacement.replace(/\\([1-9&\\])/g, (_, mark: string) => {
      const group = mark === '&' ? 0 : Number(mark);
      const part =
        mark === '\\' ? mark : group > matcher.groupCount() ? '' : (matcher.group(group) ?? '');
      spend(context, elementUnits + (part.length >> 2));
      return part;
    });
    parts.push(text.slice(end, matcher.start()), expanded);
    end = matcher.end();
    if (only > 0) break;
  }
  return joined([...parts, text.slice(end)], '', context);
}

function split(
  [text, pattern, flags = '']: readonly [string, string, string?],
  context: SqlContext,
): string[] {
  const parts: string[] = [];
  let end = 0;
  for (const matcher of matches(context, text, pattern, withoutGlobal(flags))) {
    if (matcher.start() >= text.length || matcher.end() <= end) continue;
    parts.push(text.slice(end, matcher.start()));
    end = matcher.end();
  }
  return [...parts, text.slice(end)];
}

function substring(text: string, pattern: string, context: SqlContext): Value {
  const matcher = nthMatch(context, text, pattern, '');
  return matcher === undefined ? null : groupsOf(matcher)[0]!;
}

export function definePatterns(library: Library): void {
  const tests: Readonly<
    Record<string, (text: string, pattern: string, context: SqlContext) => boolean>
  > = {
    '~~': like,
    '~~*': (text, pattern, context) => like(lower(text, context), lower(pattern, context), context),
    '~': (text, pattern, context) => regexOf(pattern, '', context).test(text, budgetOf(context)),
    '~*': (text, pattern, context) => regexOf(pattern, 'i', context).test(text, budgetOf(context)),
  };
  for (const [symbol, test] of Object.entries(tests)) {
    for (const type of ['text', 'bpchar', 'name']) {
      library.define<[string, string]>(`${symbol}(${type}, text) → bool`, (args, context) =>
        test(args[0], args[1], context),
      );
      library.define<[string, string]>(
        `!${symbol}(${type}, text) → bool`,
        (args, context) => !test(args[0], args[1], context),
      );
    }
  }
  const textOf = (hex: string): string => latin1Decode(bytesOf(hex));
  for (const symbol of ['~~', '!~~'])
    library.define<[string, string]>(
      `${symbol}(bytea, bytea) → bool`,
      ([hex, pattern], context) =>
        like(textOf(hex), textOf(pattern), context) === (symbol === '~~'),
    );
  library.define<[string, string]>(
    'like_escape(text, text) → text',
    (args) => likeEscape(...args),
    slow,
  );
  library.define<[string, string]>(
    'like_escape(bytea, bytea) → bytea',
    ([pattern, escape]) =>
      toHex(
        Uint8Array.from(likeEscape(textOf(pattern), textOf(escape)), (byte) => byte.charCodeAt(0)),
      ),
    slow,
  );
  library.define<[string, string?]>(
    'similar_to_escape(text, text?) → text',
    (args) => similarToRegex(...args),
    slow,
  );
  library.define<[string, string]>('substring(text, text) → text', (args, context) =>
    substring(...args, context),
  );
  library.define<[string, string, string]>(
    'substring(text, text, text) → text',
    ([text, pattern, escape], context) => substring(text, similarToRegex(pattern, escape), context),
  );
  type Search = readonly [string, string, string?];
  library.define<Search>(
    'regexp_like(text, text, text?) → bool',
    ([text, pattern, flags = ''], context) => nthMatch(context, text, pattern, flags) !== undefined,
  );
  library.define<Search>(
    'regexp_match(text, text, text?) → text[]',
    ([text, pattern, flags = ''], context) => {
      const matcher = nthMatch(context, text, pattern, flags);
      return matcher === undefined ? null : groupsOf(matcher);
    },
  );
  library.define<Search>(
    'regexp_matches(text, text, text?) → setof text[]',
    function* ([text, pattern, flags = ''], context) {
      for (const matcher of matches(context, text, pattern, flags)) {
        yield groupsOf(matcher);
        if (!flags.includes('g')) return;
      }
    },
  );
  library.define('regexp_split_to_array(text, text, text?) → text[]', split);
  library.define('regexp_split_to_table(text, text, text?) → setof text', split);
  library.define<[string, string, string, string?]>(
    'regexp_replace(text, text, text, text?) → text',
    ([text, pattern, replacement, flags = ''], context) =>
      replace(
        text,
        matches(context, text, pattern, flags),
        replacement,
        flags.includes('g') ? 0 : 1,
        context,
      ),
  );
  library.define<[string, string, string, number, number?, string?]>(
    'regexp_replace(text, text, text, int4, int4?, text?) → text',
    ([text, pattern, replacement, start, only = 1, flags = ''], context) => {
      if (only < 0) throw invalidParameter(`invalid value for parameter "n": ${only}`);
      return replace(
        text,
        matches(context, text, pattern, flags, start),
        replacement,
        only,
        context,
      );
    },
  );
  library.define<[string, string, number?, string?]>(
    'regexp_count(text, text, int4?, text?) → int4',
    ([text, pattern, start, flags = ''], context) =>
      [...matches(context, text, pattern, withoutGlobal(flags), start)].length,
  );
  library.define<[string, string, number?, number?, string?, number?]>(
    'regexp_substr(text, text, int4?, int4?, text?, int4?) → text',
    ([text, pattern, start, count, flags = '', group = 0], context) => {
      checkGroup(group);
      const matcher = nthMatch(context, text, pattern, flags, start, count);
      return matcher === undefined || group > matcher.groupCount() ? null : matcher.group(group);
    },
  );
  library.define<[string, string, number?, number?, number?, string?, number?]>(
    'regexp_instr(text, text, int4?, int4?, int4?, text?, int4?) → int4',
    ([text, pattern, start, count, isEnd = 0, flags = '', group = 0], context) => {
      checkGroup(group);
      if (isEnd !== 0 && isEnd !== 1)
        throw invalidParameter(`invalid value for parameter "endoption": ${isEnd}`);
      const matcher = nthMatch(context, text, pattern, flags, start, count);
      if (matcher === undefined || group > matcher.groupCount() || matcher.start(group) < 0)
        return 0;
      return (
        1 + characterCount(text.slice(0, isEnd === 1 ? matcher.end(group) : matcher.start(group)))
      );
    },
  );
}
