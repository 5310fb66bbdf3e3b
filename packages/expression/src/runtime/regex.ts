import { LRUCache } from 'lru-cache';
import { tryCompilePattern } from '@themisdb/models';
import { themisError } from '@themisdb/protocol';
import type { EvaluationContext } from './contract.ts';

/** A compiled regular expression: RE2 syntax, matching in time linear in the text. */
export type Regex = NonNullable<ReturnType<typeof tryCompilePattern>>;

const cachedMax = 64;
const sourceLengthMax = 10_000;
/** The work of compiling one instruction or character of a pattern. */
const compileUnits = 100;
/** `false` marks a pattern that does not compile. */
const cache = new LRUCache<string, Regex | false>({ max: cachedMax });

/**
 * Compiles a pattern through an LRU cache. Warns with AQL_INVALID_REGEX and returns undefined if the pattern is
 * malformed, too large, or needs features that a linear-time engine lacks (backreferences, lookaround).
 */
export function tryRegex(
  pattern: string,
  ignoreCase: boolean,
  context: EvaluationContext,
): Regex | undefined {
  const regex =
    pattern.length <= sourceLengthMax ? cached(pattern, ignoreCase, context) : undefined;
  if (regex === undefined) {
    context.warn('AQL_INVALID_REGEX', 'The regular expression is malformed or not supported.');
  }
  return regex;
}

/**
 * The limit on text length times program size. That product bounds the time of a search, which cannot be interrupted.
 */
const searchSizeMax = 10_000_000;

/** Accounts for a search before it runs. Throws LIMIT_EXCEEDED if it could take too long. */
export function countSearch(regex: Regex, text: string, context: EvaluationContext): void {
  const size = text.length * regex.programSize();
  if (size > searchSizeMax) {
    const charactersMax = Math.floor(searchSizeMax / regex.programSize());
    throw themisError('LIMIT_EXCEEDED', {
      message: `This regular expression can search texts of at most ${charactersMax} characters, and was given one of ${text.length}: split the text, or use a simpler expression.`,
      details: { charactersMax, characters: text.length },
    });
  }
  context.work(size >> 4);
}

function cached(
  pattern: string,
  ignoreCase: boolean,
  context: EvaluationContext,
): Regex | undefined {
  const key = `${ignoreCase ? 'i' : 's'}${pattern}`;
  let regex = cache.get(key);
  if (regex === undefined) {
    regex = tryCompilePattern(withHexEscapes(pattern), ignoreCase) ?? false;
    const size = regex === false ? sourceLengthMax : pattern.length + regex.programSize();
    context.work(compileUnits * size);
    cache.set(key, regex);
  }
  return regex === false ? undefined : regex;
}

/** Translates ICU's `\\uhhhh` escapes to RE2 syntax. */
function withHexEscapes(pattern: string): string {
  return pattern.replace(/\\(?:u([0-9a-fA-F]{4})|[^])/g, (found, code: string | undefined) =>
    code === undefined ? found : `\\x{${code}}`,
  );
}
