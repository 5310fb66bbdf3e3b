/** The LIKE matcher of SQL, AQL and full-text search. */
import { indexOfText, nativeSearchMax, searchText, type Meter, type Steps } from '@themisdb/base';
import { sqlError } from './errors.ts';

export type LikePart = string | typeof oneCharacter | typeof anyCharacters;
const oneCharacter: unique symbol = Symbol('_');
export const anyCharacters: unique symbol = Symbol('%');

/**
 * Parses a pattern. `_` matches one character and `%` any number. A backslash escapes any character in SQL. In AQL,
 * it escapes only `_`, `%` and itself, and is otherwise literal.
 *
 * @throws 22025
 */
export function parseLike(pattern: string, dialect: 'sql' | 'aql'): readonly LikePart[] {
  const parts: LikePart[] = [];
  for (const [token] of pattern.matchAll(/\\[^]?|%+|_|[^\\%_]+/g)) {
    if (token === '\\' && dialect === 'sql')
      throw sqlError('22025', 'LIKE pattern must not end with escape character');
    if (token === '_' || token[0] === '%') {
      parts.push(token === '_' ? oneCharacter : anyCharacters);
      continue;
    }
    const isEscape = token[0] === '\\' && (dialect === 'sql' || /^.[\\%_]/.test(token));
    const before = typeof parts.at(-1) === 'string' ? (parts.pop() as string) : '';
    parts.push(before + (isEscape ? token.slice(1) : token));
  }
  return parts;
}

/**
 * Matches a text, and yields whenever `work` returns true. On a mismatch, the most recent `%` consumes more characters.
 * Earlier ones never need backtracking, so the time is at most proportional to the product of the two lengths.
 */
export function* matchLike(
  text: string,
  parts: readonly LikePart[],
  meter: Pick<Meter, 'work'>,
): Steps<boolean> {
  let at = 0;
  let part = 0;
  let resumePart = -1;
  let resumeAt = 0;
  for (;;) {
    const wanted = parts[part];
    let units = typeof wanted === 'string' ? 1 + (wanted.length >> 3) : 1;
    if (part === resumePart && typeof wanted === 'string') {
      if (part === parts.length - 1)
        return text.length - wanted.length >= at && text.endsWith(wanted);
      resumeAt =
        wanted.length <= nativeSearchMax
          ? indexOfText(text, wanted, at)
          : yield* searchText(text, wanted, at, meter);
      units += ((resumeAt < 0 ? text.length : resumeAt) - at) >> 6;
      at = resumeAt;
    }
    if (meter.work(units)) yield;
    if (at < 0) return false;
    if (wanted === anyCharacters) {
      if (part === parts.length - 1) return true;
      resumePart = ++part;
      resumeAt = at;
      continue;
    }
    const next = wanted === undefined ? (at === text.length ? at : -1) : advance(text, at, wanted);
    if (next >= 0) {
      if (wanted === undefined) return true;
      at = next;
      part++;
    } else {
      if (resumePart < 0 || resumeAt >= text.length) return false;
      resumeAt += characterLength(text, resumeAt);
      at = resumeAt;
      part = resumePart;
    }
  }
}

function advance(text: string, at: number, wanted: LikePart): number {
  if (typeof wanted === 'string') return text.startsWith(wanted, at) ? at + wanted.length : -1;
  return at < text.length ? at + characterLength(text, at) : -1;
}

/** Returns the length in UTF-16 units of the character at `at`. */
export function characterLength(text: string, at: number): number {
  const unit = text.charCodeAt(at);
  return unit >= 0xd800 && unit <= 0xdbff && at + 1 < text.length ? 2 : 1;
}
