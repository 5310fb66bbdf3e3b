import type { Meter, Steps } from '../contract/meter.ts';
import type { AnalysedValue } from './analysed-value.ts';
import type { Pattern, PatternLeaf, PhrasePart } from './pattern.ts';
import type { TermTest } from './term-test.ts';

/** How often each leaf of a pattern occurs in a text. */
export function* occurrencesOf(
  pattern: Pattern,
  text: AnalysedValue,
  meter: Meter,
): Steps<readonly number[]> {
  const out: number[] = [];
  for (const leaf of pattern.leaves) out.push(yield* occurrences(leaf, text, meter));
  return out;
}

/** Whether a text matches the pattern, given the frequency of each leaf in it. */
export function isMatch({ leaves, needed }: Pattern, occurrences: readonly number[]): boolean {
  let found = 0;
  for (let i = 0; i < leaves.length; i++) {
    if (occurrences[i] === 0) continue;
    if (leaves[i]!.isExcluded === true) return false;
    found++;
  }
  return found >= needed;
}

function* occurrences(leaf: PatternLeaf, text: AnalysedValue, meter: Meter): Steps<number> {
  switch (leaf.type) {
    case 'terms': {
      let count = 0;
      for (const list of yield* positionLists(leaf.test, text, meter)) count += list.length;
      return count;
    }
    case 'phrase': {
      const lists: (readonly number[])[] = [];
      for (const { test } of leaf.parts) {
        const found = yield* positionLists(test, text, meter);
        if (found.length === 0) return 0;
        lists.push(found.length === 1 ? found[0]! : found.flat());
      }
      return phraseStarts(leaf.parts, lists).length;
    }
    case 'sequence': {
      const lists = leaf.terms.map((term) => text.positions.get(term) ?? []);
      return hasSequence(lists, leaf.share) ? 1 : 0;
    }
    case 'scalar':
      return text.scalars.filter((value) => leaf.accepts(value)).length;
  }
}

function* positionLists(
  test: TermTest,
  { positions }: AnalysedValue,
  meter: Meter,
): Steps<(readonly number[])[]> {
  const found: (readonly number[])[] = [];
  if (test.terms !== undefined) {
    for (const term of test.terms) {
      const list = positions.get(term);
      if (list !== undefined) found.push(list);
    }
    return found;
  }
  for (const [term, list] of positions) {
    if (meter.work(1)) yield;
    const accepted = test.accepts(term, meter);
    if (accepted === true || (accepted !== false && (yield* accepted))) found.push(list);
  }
  return found;
}

/** Returns the positions at which a phrase starts, given the positions of each of its parts. */
export function phraseStarts(
  parts: readonly PhrasePart[],
  positions: readonly (readonly number[])[],
): readonly number[] {
  const [first, ...others] = positions;
  const sets = others.map((list) => new Set(list));
  const from = parts[0]!.offset;
  const isPhrase = (start: number): boolean =>
    sets.every((set, i) => set.has(start - from + parts[i + 1]!.offset));
  return [...new Set(first!.filter(isPhrase))];
}

/**
 * Whether at least `share` of the terms occur in order, possibly with gaps: n-gram similarity (Kondrak,
 * "N-gram similarity and distance", 2005). `positions` has the positions of each term.
 */
export function hasSequence(positions: readonly (readonly number[])[], share: number): boolean {
  // The smallest position at which an ordered choice of i + 1 terms can end.
  const ends: number[] = [];
  for (const list of positions) {
    // Iterate backwards, so that each term counts only once.
    for (let i = list.length - 1; i >= 0; i--) {
      const position = list[i]!;
      const at = firstNotBelow(ends, position);
      ends[at] = position;
    }
  }
  return ends.length >= share * positions.length;
}

function firstNotBelow(sorted: readonly number[], value: number): number {
  let [low, high] = [0, sorted.length];
  while (low < high) {
    const middle = (low + high) >> 1;
    if (sorted[middle]! < value) low = middle + 1;
    else high = middle;
  }
  return low;
}
