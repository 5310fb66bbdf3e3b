import { LRUCache } from 'lru-cache';
import {
  isArray,
  isNumber,
  isObject,
  searchText,
  searchTextBackwards,
  type Value,
  mapInSteps,
  type Steps,
} from '@themisdb/base';
import type { EvaluationContext } from '../runtime/contract.ts';
import { countedText, toInteger, toText, truthy } from '../runtime/convert.ts';
import { compileLike, type TextTest } from '../runtime/like.ts';
import { settle } from '../runtime/steps.ts';
import { characterCount, characterPosition, charactersOf, unitIndex } from './characters.ts';
import type { AqlFunction } from './contract.ts';
import { chargeGrowth, countedNames, define, defineSteps, finite, wrongType } from './define.ts';

function* contains(values: readonly Value[], context: EvaluationContext): Steps {
  const text = toText(values[0]!);
  const search = toText(values[1]!);
  const index = search === '' ? -1 : yield* searchText(text, search, 0, context);
  if (!truthy(values[2] ?? null)) return index >= 0;
  return index < 0 ? -1 : characterPosition(text, index);
}

/**
 * Implements FIND_FIRST() and FIND_LAST(). Positions count characters, and `end` is the last position
 * that a match may include.
 */
function* find(values: readonly Value[], last: boolean, context: EvaluationContext): Steps {
  const text = toText(values[0]!);
  const search = toText(values[1]!);
  const length = characterCount(text);
  const start = values.length > 2 ? toInteger(values[2]!) : 0;
  const endGiven = values.length > 3 && values[3] !== null;
  const end = endGiven ? toInteger(values[3]!) : length;
  if (start < 0 || end < 0 || (endGiven && end < start)) return -1;
  if (search === '') return finite(last ? end + (endGiven ? 1 : 0) : start);
  const window = text.slice(unitIndex(text, start), unitIndex(text, end + 1));
  const index = last
    ? yield* searchTextBackwards(window, search, context)
    : yield* searchText(window, search, 0, context);
  return index < 0 ? -1 : start + characterPosition(window, index);
}

const likeCacheMax = 256;
const cachedLengthMax = 1_000;
const likeCache = new LRUCache<string, TextTest>({ max: likeCacheMax });

function likeTest(pattern: string, ignoreCase: boolean): TextTest {
  const key = `${ignoreCase ? 'i' : 's'}${pattern}`;
  let test = likeCache.get(key);
  if (test === undefined) {
    test = compileLike(pattern, ignoreCase);
    if (key.length > cachedLengthMax) return test;
    likeCache.set(key, test);
  }
  return test;
}

function startsWith(values: readonly Value[], context: EvaluationContext): Value {
  const [text, prefixes, countValue] = values;
  if (typeof text !== 'string') return wrongType(context, 'STARTS_WITH');
  if (typeof prefixes === 'string' && countValue === undefined) return text.startsWith(prefixes);
  if (!isArray(prefixes)) return wrongType(context, 'STARTS_WITH');
  const needed = countValue === undefined ? 1 : toInteger(countValue);
  if (needed < 0) return wrongType(context, 'STARTS_WITH', 'the count must not be negative.');
  return settle(countPrefixes(text, prefixes, context), context) >= needed;
}

function* countPrefixes(
  text: string,
  prefixes: readonly Value[],
  context: EvaluationContext,
): Steps<number> {
  let count = 0;
  for (const prefix of prefixes) {
    if (typeof prefix !== 'string') continue;
    if (text.startsWith(prefix)) count++;
    if (context.work(1 + (prefix.length >> 3))) yield;
  }
  return count;
}

/**
 * Implements SPLIT(), which takes one or several literal separators. An empty separator splits the text
 * into characters.
 */
function* split(values: readonly Value[], context: EvaluationContext): Steps {
  const [value, separator, limitValue] = values;
  if (limitValue !== undefined && !isNumber(limitValue)) {
    return wrongType(context, 'SPLIT', 'the limit must be a number.');
  }
  const limit = limitValue === undefined ? Infinity : toInteger(limitValue);
  if (limit < 0) return null;
  if (limit === 0) return [];
  if (isObject(separator)) return wrongType(context, 'SPLIT');
  if (separator === undefined) return [value!];
  const text = toText(value!);
  const separators = yield* mapInSteps(
    isArray(separator) ? separator : [separator],
    (each) => countedText(each, context),
    1,
    context,
  );
  return yield* splitText(text, separators, limit, context);
}

function* splitText(
  text: string,
  separators: readonly string[],
  limit: number,
  context: EvaluationContext,
): Steps<string[]> {
  if (separators.includes('')) return yield* charactersOf(text, limit, context);
  const finder = new Finder(text, separators);
  const out: string[] = [];
  let from = 0;
  while (out.length < limit) {
    const found = yield* finder.next(from, context);
    if (found === undefined) {
      out.push(text.slice(from));
      break;
    }
    context.charge(found.index - from < 2 ? 16 : 40);
    out.push(text.slice(from, found.index));
    from = found.index + separators[found.which]!.length;
  }
  return out;
}

interface Found {
  readonly index: number;
  readonly which: number;
}

/**
 * Finds successive occurrences of any of several search strings in a text. Each call must start at or
 * after the position of the previous call, so the text is scanned only once per search string. If two
 * strings match at the same position, the one listed first wins. An empty string never matches.
 */
class Finder {
  readonly #text: string;
  readonly #searches: readonly string[];
  /** The next position of each string. Undefined until its first search. */
  readonly #positions: (number | undefined)[] = [];

  constructor(text: string, searches: readonly string[]) {
    this.#text = text;
    this.#searches = searches;
  }

  *next(from: number, context: EvaluationContext): Steps<Found | undefined> {
    let best: Found | undefined;
    for (let which = 0; which < this.#searches.length; which++) {
      let index = this.#positions[which];
      if (index === undefined || (index >= 0 && index < from)) {
        const search = this.#searches[which]!;
        index = search === '' ? -1 : yield* searchText(this.#text, search, from, context);
        this.#positions[which] = index;
      }
      if (context.work(1)) yield;
      if (index >= 0 && (best === undefined || index < best.index)) best = { index, which };
    }
    return best;
  }
}

/** The arguments of SUBSTITUTE(). The lists are not copied, because they can be very long. */
interface Substitution {
  readonly searches: readonly Value[];
  /** One for each search string, or one for all. */
  readonly replacements: readonly Value[] | string;
  readonly limit: number;
}

function* substitute(values: readonly Value[], context: EvaluationContext): Steps {
  const plan = yield* substitutionOf(values, context);
  if (plan === undefined || !(yield* hasOnlyTexts(plan, context)))
    return wrongType(context, 'SUBSTITUTE');
  const searches = plan.searches as readonly string[];
  const replacements = plan.replacements as readonly (string | null)[] | string;
  const text = toText(values[0]!);
  const finder = new Finder(text, searches);
  let out = '';
  let from = 0;
  for (let count = 0; count < plan.limit; count++) {
    const found = yield* finder.next(from, context);
    if (found === undefined) break;
    const replacement =
      typeof replacements === 'string' ? replacements : (replacements[found.which] ?? '');
    chargeGrowth(out.length, found.index - from + replacement.length, context);
    out += text.slice(from, found.index) + replacement;
    from = found.index + searches[found.which]!.length;
  }
  return out + text.slice(from);
}

function* substitutionOf(
  [, search, replace, limit]: readonly Value[],
  context: EvaluationContext,
): Steps<Substitution | undefined> {
  if (isObject(search)) {
    if (limit !== undefined) return undefined;
    const searches = countedNames(search, context);
    const replacements = yield* mapInSteps(searches, (name) => search[name]!, 5, context);
    return { searches, replacements, limit: limitOf(replace) };
  }
  if (replace !== undefined && typeof replace !== 'string' && !isArray(replace)) return undefined;
  const searches = isArray(search) ? search : [search!];
  return { searches, replacements: replace ?? '', limit: limitOf(limit) };
}

function limitOf(value: Value | undefined): number {
  const limit = value === undefined ? -1 : toInteger(value);
  return limit < 0 ? Infinity : limit;
}

/** A replacement may also be null, which stands for an empty string. */
function* hasOnlyTexts(
  { searches, replacements }: Substitution,
  context: EvaluationContext,
): Steps<boolean> {
  for (const search of searches) {
    if (typeof search !== 'string') return false;
    if (context.work(1)) yield;
  }
  for (const replacement of typeof replacements === 'string' ? [] : replacements) {
    if (typeof replacement !== 'string' && replacement !== null) return false;
    if (context.work(1)) yield;
  }
  return true;
}

export const stringSearchFunctions: readonly AqlFunction[] = [
  defineSteps(
    'CONTAINS(text, search, returnIndex?) → bool',
    'Whether the text contains the search string. With returnIndex, its position or -1.',
    contains,
  ),
  defineSteps(
    'FIND_FIRST(text, search, start?, end?) → number',
    'The position of the first occurrence, or -1.',
    (values, context) => find(values, false, context),
  ),
  defineSteps(
    'FIND_LAST(text, search, start?, end?) → number',
    'The position of the last occurrence, or -1.',
    (values, context) => find(values, true, context),
  ),
  define(
    'LIKE(text, pattern, caseInsensitive?) → bool',
    'Whether the text matches a pattern with the wildcards _ (one character) and % (any number of characters).',
    ([text, pattern, ignoreCase], context) =>
      likeTest(toText(pattern!), truthy(ignoreCase ?? null))(toText(text!), context),
  ),
  define(
    'STARTS_WITH(text, prefixes, minMatchCount?) → bool',
    'Whether the text starts with the prefix, or with a minimum number of the prefixes in an array.',
    startsWith,
  ),
  defineSteps(
    'SPLIT(text, separator?, limit?) → array',
    'Splits a text at a separator, or at any of several. "" splits it into characters.',
    split,
  ),
  defineSteps(
    'SUBSTITUTE(text, search, replace?, limit?) → string',
    'Replaces substrings. search may be an array, or an object that maps search strings to replacements.',
    substitute,
  ),
];
