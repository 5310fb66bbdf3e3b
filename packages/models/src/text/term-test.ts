import type { Meter, Steps } from '../contract/meter.ts';
import { codePointsOf, isWithinEdits } from './edit-distance.ts';
import { likeParts, matchLikeParts } from './wildcard.ts';

/** A predicate on index terms. */
export interface TermTest {
  /** The accepted terms, if they can be listed. */
  readonly terms: readonly string[] | undefined;
  /** A prefix shared by all accepted terms. */
  readonly prefix: string;
  /** Returns `Steps` instead of a boolean if the test may take long. */
  accepts(term: string, meter: Meter): boolean | Steps<boolean>;
}

export function exactly(terms: readonly string[]): TermTest {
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
    accepts: (term, meter) => term.startsWith(prefix) && matchLikeParts(term, parts, meter),
  };
}

export interface EditRange {
  readonly target: string;
  readonly max: number;
  readonly transpositions: boolean;
  /** A prefix that must match exactly. `target` is the rest of the word. */
  readonly prefix: string;
}

export function withinEdits({ target, prefix, ...edits }: EditRange): TermTest {
  const wanted = codePointsOf(target);
  return {
    terms: undefined,
    prefix,
    accepts(term, meter) {
      // A character takes one or two UTF-16 code units.
      const unitsMax = prefix.length + 2 * (wanted.length + edits.max);
      if (term.length > unitsMax || !term.startsWith(prefix)) return false;
      return isWithinEdits(codePointsOf(term.slice(prefix.length)), wanted, edits, meter);
    },
  };
}
