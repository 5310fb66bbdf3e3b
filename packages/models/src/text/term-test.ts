import type { Meter, Steps } from '../meter.ts';
import { codePointsOf, isWithinEdits } from './edit-distance.ts';
import { likeParts, matchLikeParts } from './wildcard.ts';

/** Which terms a search accepts. */
export interface TermTest {
  /** All of them, where they are known. */
  readonly terms: readonly string[] | undefined;
  /** What each of them begins with. */
  readonly prefix: string;
  /** Steps where it can take long. */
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
  /** Must be there as it is; `target` is what follows it. */
  readonly prefix: string;
}

export function withinEdits({ target, prefix, ...edits }: EditRange): TermTest {
  const wanted = codePointsOf(target);
  return {
    terms: undefined,
    prefix,
    accepts(term, meter) {
      // A character takes one or two units.
      const unitsMax = prefix.length + 2 * (wanted.length + edits.max);
      if (term.length > unitsMax || !term.startsWith(prefix)) return false;
      return isWithinEdits(codePointsOf(term.slice(prefix.length)), wanted, edits, meter);
    },
  };
}
