import type { Meter, Steps } from '@themisdb/base';
import type { AnalysedValue, PlacedWord } from './analysed-value.ts';
import { isWanted, type LeafMatcher, type Pattern, type PhrasePart } from './leaf.ts';
import { acceptsWord, exactly, type TermTest } from './term-test.ts';

/** Counts how often each leaf (word or phrase) of a search pattern occurs in a text. */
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
function isMatch({ leaves, needed }: Pattern, occurrences: readonly number[]): boolean {
  let found = 0;
  for (let i = 0; i < leaves.length; i++) {
    if (occurrences[i] === 0) continue;
    if (leaves[i]!.isExcluded === true) return false;
    if (leaves[i]!.isOptional !== true) found++;
  }
  return found >= needed;
}

/** The frequency of each leaf of a pattern in one attribute. */
export interface AttributeOccurrences {
  readonly pattern: Pattern;
  readonly occurrences: readonly number[];
}

/**
 * Whether several attributes of a document, taken together, match a search. Each required word may occur
 * in any of the attributes, and an excluded word must occur in none. Every attribute has its own
 * pattern, because the attributes may use different analyzers.
 */
export function isMatchAcross(attributes: readonly AttributeOccurrences[]): boolean {
  const [first] = attributes;
  if (attributes.length === 1) return isMatch(first!.pattern, first!.occurrences);
  const sums = new Map<Pattern, readonly number[]>();
  for (const { pattern, occurrences } of attributes) {
    const sum = sums.get(pattern);
    sums.set(pattern, sum?.map((count, i) => count + occurrences[i]!) ?? occurrences);
  }
  // Different analyzers may split a search word differently, or drop it. The word counts as found if
  // all of its parts match under at least one analyzer.
  let missing: ReadonlySet<number | undefined> | undefined;
  let isFound = false;
  for (const [{ leaves, needed }, counts] of sums) {
    if (leaves.some(({ isExcluded }, i) => isExcluded === true && counts[i]! > 0)) return false;
    const wanted = leaves.flatMap((leaf, i) =>
      isWanted(leaf) ? [{ item: leaf.item, count: counts[i]! }] : [],
    );
    isFound ||= wanted.some(({ count }) => count > 0);
    if (needed < wanted.length) missing = new Set();
    const own = wanted.filter(({ item, count }) => count === 0 && missing?.has(item) !== false);
    missing = new Set(own.map(({ item }) => item));
  }
  return isFound && missing!.size === 0;
}

function* occurrences(leaf: LeafMatcher, text: AnalysedValue, meter: Meter): Steps<number> {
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
      const lists: (readonly number[])[] = [];
      for (const term of leaf.terms) {
        const found = yield* positionLists(exactly([term]), text, meter);
        lists.push(found.length === 1 ? found[0]! : found.flat().sort((a, b) => a - b));
      }
      return hasSequence(lists, leaf.share) ? 1 : 0;
    }
    case 'either': {
      let count = 0;
      for (const each of leaf.alternatives) count += yield* occurrences(each, text, meter);
      return count;
    }
    case 'positions': {
      for (const each of leaf.among) if ((yield* occurrences(each, text, meter)) === 0) return 0;
      const lists: number[][] = [];
      for (const test of leaf.tests) lists.push((yield* positionLists(test, text, meter)).flat());
      return leaf.accepts(lists) ? 1 : 0;
    }
    case 'scalar':
      return text.scalars.filter((value) => leaf.accepts(value)).length;
  }
}

function* positionLists(
  test: TermTest,
  { words }: AnalysedValue,
  meter: Meter,
): Steps<(readonly number[])[]> {
  const found = new Set<PlacedWord>();
  if (test.terms !== undefined && test.forms === undefined) {
    for (const term of test.terms) for (const word of words.get(term) ?? []) found.add(word);
  } else {
    for (const spellings of words.values()) {
      for (const word of spellings) {
        if (meter.work(4)) yield;
        if (yield* acceptsWord(test, word.spelling, meter)) found.add(word);
      }
    }
  }
  return Array.from(found, ({ positions }) => positions);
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
  // Find the longest subsequence of the terms that occurs in the text in order. `ends[i]` is the
  // earliest text position by which i + 1 of the terms seen so far have occurred in order. The final
  // length of `ends` is the length of that subsequence.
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
