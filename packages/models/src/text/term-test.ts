import type { Meter, Steps } from '@themisdb/base';
import { matchLike } from '@themisdb/sql';
import type { Spelling } from './analyzer.ts';
import { codePointsOf, distantPrefixLength, isWithinEdits } from './edit-distance.ts';
import { likeParts } from './wildcard.ts';

/** A predicate on index terms. */
export interface TermTest {
  /**
   * The accepted terms, if they can be listed. A word also matches if the list contains its `alias`, the
   * stem that it has without accents.
   */
  readonly terms: readonly string[] | undefined;
  /** A prefix shared by all accepted terms. */
  readonly prefix: string;
  /** Returns `Steps` instead of a boolean if the test may take long. */
  accepts(term: string, meter: Meter): boolean | Steps<boolean>;
  /** Takes a rejected term, and may return a prefix of it with which no accepted term starts. */
  readonly rejectedPrefixOf?: (term: string) => string | undefined;
  /** Also accepts the words whose written form passes this test. */
  readonly forms?: TermTest | undefined;
}

/**
 * Whether a test accepts a word. It tries the word's stem, its stem without accents, and the unstemmed
 * word.
 */
export function* acceptsWord(
  test: TermTest,
  { term, form = term, alias }: Spelling,
  meter: Meter,
): Steps<boolean> {
  const isAlias = alias !== undefined && test.terms !== undefined;
  if (isAlias && test.accepts(alias, meter) === true) return true;
  const byTerm = test.accepts(term, meter);
  if (byTerm === true || (byTerm !== false && (yield* byTerm))) return true;
  const byForm = test.forms?.accepts(form, meter) ?? false;
  return typeof byForm === 'boolean' ? byForm : yield* byForm;
}

/** Accepts a word in any inflection, with or without accents. */
export function sameWord({ term, alias }: Spelling): TermTest {
  return exactly(alias === undefined ? [term] : [term, alias]);
}

export function exactly(terms: readonly string[]): TermTest {
  if (terms.length === 1) return { terms, prefix: '', accepts: (term) => term === terms[0] };
  const known = new Set(terms);
  return { terms: [...known], prefix: '', accepts: (term) => known.has(term) };
}

export function startingWith(prefix: string): TermTest {
  return { terms: undefined, prefix, accepts: (term) => term.startsWith(prefix) };
}

export function like(pattern: string): TermTest {
  const parts = likeParts(pattern);
  const prefix = typeof parts[0] === 'string' ? parts[0] : '';
  return {
    terms: undefined,
    prefix,
    accepts: (term, meter) => term.startsWith(prefix) && matchLike(term, parts, meter),
  };
}

export interface EditRange {
  readonly target: string;
  readonly max: number;
  readonly transpositions: boolean;
  /** A prefix that must match exactly. `target` is the rest of the word. */
  readonly prefix: string;
  /** Whether it is enough for a prefix of the term to be within the edit distance. */
  readonly isOpenEnded?: boolean;
}

export function withinEdits({ target, prefix, ...edits }: EditRange): TermTest {
  const wanted = codePointsOf(target);
  const wantedUnits = unitMask(target);
  return {
    terms: undefined,
    prefix,
    rejectedPrefixOf(term) {
      const length = distantPrefixLength(wanted, term.slice(prefix.length), edits.max);
      return length === undefined ? undefined : term.slice(0, prefix.length + length);
    },
    accepts(term, meter) {
      // A character takes one or two UTF-16 code units.
      const unitsMax = prefix.length + 2 * (wanted.length + edits.max);
      if (term.length > unitsMax && edits.isOpenEnded !== true) return false;
      if (!term.startsWith(prefix)) return false;
      const rest = term.slice(prefix.length, unitsMax);
      // Each character of the target that is missing from the term costs at least one edit. This check
      // rejects most terms cheaply.
      let lacking = wantedUnits & ~unitMask(rest);
      for (let i = 0; i < edits.max; i++) lacking &= lacking - 1;
      return lacking === 0 && isWithinEdits(wanted, codePointsOf(rest), edits, meter);
    },
  };
}

/** A 32-bit Bloom filter of the characters of a text. It ignores high surrogates, so each character sets one bit. */
function unitMask(text: string): number {
  let mask = 0;
  for (let i = 0; i < text.length; i++) {
    const unit = text.charCodeAt(i);
    if (unit >> 10 !== 0x36) mask |= 1 << unit;
  }
  return mask;
}
