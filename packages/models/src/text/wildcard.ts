import { themisError } from '@themisdb/protocol';
import type { Meter, Steps } from '../contract/meter.ts';

/** A part of a LIKE pattern. */
export type LikePart = string | typeof oneCharacter | typeof anyCharacters;
export const oneCharacter: unique symbol = Symbol('_');
const anyCharacters: unique symbol = Symbol('%');

/** The maximum length of a pattern, which is limited because patterns are parsed without yielding. */
const patternUnitsMax = 65_536;

/**
 * Parses a LIKE pattern. `_` matches one character and `%` any number of characters. A backslash escapes a
 * following `_`, `%` or backslash; any other backslash is literal.
 *
 * @throws LIMIT_EXCEEDED if the pattern is too long.
 */
export function likeParts(pattern: string): readonly LikePart[] {
  if (pattern.length > patternUnitsMax)
    throw themisError('LIMIT_EXCEEDED', {
      message: `A LIKE pattern has ${pattern.length} characters; ${patternUnitsMax} are allowed. Use CONTAINS() or STARTS_WITH() for longer ones.`,
      details: { limit: patternUnitsMax },
    });
  const parts: LikePart[] = [];
  let literal = '';
  const flush = (): void => {
    if (literal !== '') parts.push(literal);
    literal = '';
  };
  for (let i = 0; i < pattern.length; i++) {
    const c = pattern[i]!;
    if (c === '\\' && '_%\\'.includes(pattern[i + 1] ?? ' ')) {
      literal += pattern[++i]!;
    } else if (c === '_' || c === '%') {
      flush();
      if (c === '_') parts.push(oneCharacter);
      else if (parts.at(-1) !== anyCharacters) parts.push(anyCharacters);
    } else {
      literal += c;
    }
  }
  flush();
  return parts;
}

/**
 * Matches a text against a LIKE pattern. On a mismatch, the most recent `%` consumes one more character.
 * Earlier `%` wildcards never need backtracking, so the time is at most proportional to the product of
 * the two lengths.
 */
export function* matchLikeParts(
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
    if (meter.work(typeof wanted === 'string' ? 1 + (wanted.length >> 3) : 1)) yield;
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
