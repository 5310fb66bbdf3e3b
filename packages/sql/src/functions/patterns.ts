/** LIKE, SIMILAR TO and POSIX regular expressions (manual, section 9.7). Each search has a bounded cost. */
import { latin1Decode, toHex, type Value, runToCompletion, type Steps } from '@themisdb/base';
import { LRUCache } from 'lru-cache';
import { budgetOf, elementUnits, spend, spendingMeter } from '../budget.ts';
import type { SqlContext } from '../contract.ts';
import { sqlError } from '../errors.ts';
import { matchLike, parseLike, type LikePart } from '../like.ts';
import { slow, type Library } from '../routines/definition.ts';
import { invalidParameter } from '../types/define.ts';
import { bytesOf, characterCount, sliceCharacters, foldCase } from '../types/strings.ts';
import { patternLengthMax, regexOf } from './compile-regex.ts';
import type { Spans } from './posix-regex.ts';
import { invalidRegex } from './regex-tree.ts';
import { joined } from './strings.ts';

const likes = new LRUCache<string, readonly LikePart[]>({
  max: 256,
  maxSize: 1 << 20,
  sizeCalculation: (_, key) => key.length + 1,
});

function like(text: string, pattern: string, context: SqlContext): boolean {
  let parts = likes.get(pattern);
  if (parts === undefined) {
    spend(context, elementUnits * pattern.length);
    likes.set(pattern, (parts = parseLike(pattern, 'sql')));
  }
  return runToCompletion(matchLike(text, parts, spendingMeter(context, 4)));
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
  if (pattern.length > patternLengthMax) throw invalidRegex();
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

type Search = readonly [
  text: string,
  pattern: string,
  flags?: string | undefined,
  start?: number | undefined,
];

/** Visits the matches from a position, which counts characters from 1, until `visit` returns true. Returns that match. */
function* eachMatch(
  [text, pattern, flags = '', start = 1]: Search,
  context: SqlContext,
  visit: (match: Spans) => boolean | void,
): Steps<Spans | undefined> {
  if (start < 1) throw invalidParameter(`invalid value for parameter "start": ${start}`);
  if (start > 1 && start > characterCount(text) + 1) return undefined;
  const regex = regexOf(pattern, flags, context)(text);
  for (let at = sliceCharacters(text, 0, start - 1).length; ;) {
    const match = yield* regex.find(text, at, budgetOf(context));
    if (match === undefined || visit(match) === true) return match;
    // Starting a search takes about a microsecond.
    spend(context, 4 * elementUnits);
    at = match[1]!;
    if (match[0] === at) at += (text.codePointAt(at) ?? 0) > 0xffff ? 2 : 1;
    yield;
  }
}

function nthMatch(search: Search, context: SqlContext, count = 1): Steps<Spans | undefined> {
  if (count < 1) throw invalidParameter(`invalid value for parameter "n": ${count}`);
  return eachMatch(withoutGlobal(search), context, () => --count === 0);
}

function withoutGlobal(search: Search): Search {
  if (search[2]?.includes('g') === true)
    throw invalidParameter('this function does not support the "global" option');
  return search;
}

function checkGroup(group: number): void {
  if (group < 0) throw invalidParameter(`invalid value for parameter "subexpr": ${group}`);
}

function groupOf(text: string, match: Spans | undefined, group: number): string | null {
  return (match?.[2 * group] ?? -1) < 0
    ? null
    : text.slice(match![2 * group], match![2 * group + 1]);
}

function groupsOf(text: string, match: Spans): Value[] {
  return match.length === 2
    ? [groupOf(text, match, 0)]
    : Array.from({ length: match.length / 2 - 1 }, (_, i) => groupOf(text, match, i + 1));
}

/** @param only The number of the match to replace, or 0 for all. */
function* replace(search: Search, replacement: string, only: number, context: SqlContext): Steps {
  if (only < 0) throw invalidParameter(`invalid value for parameter "n": ${only}`);
  const [text] = search;
  const parts: string[] = [];
  let [end, count] = [0, 0];
  yield* eachMatch(search, context, (match) => {
    if (++count < only) return false;
    spend(context, replacement.length >> 2);
    const expanded = replacement.replace(/\\([1-9&\\])/g, (_, mark: string) => {
      const part =
        mark === '\\' ? mark : (groupOf(text, match, mark === '&' ? 0 : Number(mark)) ?? '');
      spend(context, elementUnits + (part.length >> 2));
      return part;
    });
    parts.push(text.slice(end, match[0]), expanded);
    end = match[1]!;
    return only > 0;
  });
  return joined([...parts, text.slice(end)], '', context);
}

function* split(search: Search, context: SqlContext): Steps {
  const [text] = search;
  const parts: string[] = [];
  let end = 0;
  yield* eachMatch(withoutGlobal(search), context, ([from, to]) => {
    if (from! >= text.length || to! <= end) return;
    parts.push(text.slice(end, from));
    end = to!;
  });
  return [...parts, text.slice(end)];
}

function* substring(search: Search, context: SqlContext): Steps {
  const match = yield* nthMatch(search, context);
  return match === undefined ? null : groupsOf(search[0], match)[0]!;
}

export function definePatterns(library: Library): void {
  const tests: Readonly<
    Record<string, (text: string, pattern: string, context: SqlContext) => boolean>
  > = {
    '~~': like,
    '~~*': (text, pattern, context) => like(foldCase(text), foldCase(pattern), context),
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
  defineRegexes(library);
}

function defineRegexes(library: Library): void {
  for (const symbol of ['~', '~*', '!~', '!~*'])
    for (const type of ['text', 'bpchar', 'name'])
      library.interruptible<Search>(
        `${symbol}(${type}, text) → bool`,
        function* ([text, pattern], context) {
          return (
            (yield* regexOf(
              pattern,
              symbol.endsWith('*') ? 'i' : '',
              context,
            )(text).test(text, budgetOf(context))) !== symbol.startsWith('!')
          );
        },
      );
  library.interruptible('substring(text, text) → text', substring);
  library.interruptible<Search>(
    'substring(text, text, text) → text',
    ([text, pattern, escape], context) =>
      substring([text, similarToRegex(pattern, escape)], context),
  );
  library.interruptible<Search>(
    'regexp_like(text, text, text?) → bool',
    function* (search, context) {
      return (yield* nthMatch(search, context)) !== undefined;
    },
  );
  library.interruptible<Search>(
    'regexp_match(text, text, text?) → text[]',
    function* (search, context) {
      const match = yield* nthMatch(search, context);
      return match === undefined ? null : groupsOf(search[0], match);
    },
  );
  library.interruptible<Search>(
    'regexp_matches(text, text, text?) → setof text[]',
    function* (search, context) {
      const rows: Value[] = [];
      yield* eachMatch(search, context, (match) => {
        spend(context, elementUnits * match.length);
        rows.push(groupsOf(search[0], match));
        return search[2]?.includes('g') !== true;
      });
      return rows;
    },
  );
  library.interruptible('regexp_split_to_array(text, text, text?) → text[]', split);
  library.interruptible('regexp_split_to_table(text, text, text?) → setof text', split);
  library.interruptible<[string, string, string, string?]>(
    'regexp_replace(text, text, text, text?) → text',
    ([text, pattern, replacement, flags = ''], context) =>
      replace([text, pattern, flags], replacement, flags.includes('g') ? 0 : 1, context),
  );
  library.interruptible<[string, string, string, number, number?, string?]>(
    'regexp_replace(text, text, text, int4, int4?, text?) → text',
    ([text, pattern, replacement, start, only = 1, flags], context) =>
      replace([text, pattern, flags, start], replacement, only, context),
  );
  library.interruptible<[string, string, number?, string?]>(
    'regexp_count(text, text, int4?, text?) → int4',
    function* ([text, pattern, start, flags], context) {
      let count = 0;
      yield* eachMatch(withoutGlobal([text, pattern, flags, start]), context, () => void count++);
      return count;
    },
  );
  library.interruptible<[string, string, number?, number?, string?, number?]>(
    'regexp_substr(text, text, int4?, int4?, text?, int4?) → text',
    function* ([text, pattern, start, count, flags, group = 0], context) {
      checkGroup(group);
      return groupOf(text, yield* nthMatch([text, pattern, flags, start], context, count), group);
    },
  );
  library.interruptible<[string, string, number?, number?, number?, string?, number?]>(
    'regexp_instr(text, text, int4?, int4?, int4?, text?, int4?) → int4',
    function* ([text, pattern, start, count, isEnd = 0, flags, group = 0], context) {
      checkGroup(group);
      if (isEnd !== 0 && isEnd !== 1)
        throw invalidParameter(`invalid value for parameter "endoption": ${isEnd}`);
      const at =
        (yield* nthMatch([text, pattern, flags, start], context, count))?.[2 * group + isEnd] ?? -1;
      return at < 0 ? 0 : 1 + characterCount(text.slice(0, at));
    },
  );
}
