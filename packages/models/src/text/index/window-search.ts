import type { SlotSet } from '@themisdb/storage';
import type { Meter } from '../../meter.ts';
import type { Scorer } from '../score.ts';
import type { BestHits } from './best-hits.ts';
import type { Cursor } from './cursor.ts';
import type { IndexedText } from './indexed-text.ts';
import { countMax, type PostingsReader } from './postings.ts';

/** Slots looked at together. */
const windowBits = 13;
const windowSlots = 1 << windowBits;
/** What the strong words add up to in each slot of a window, and a bit where that is not 0. Both are cleared before a pause. */
const sums = new Float64Array(windowSlots);
const touched = new Int32Array(windowSlots / 32);

/** A word that is searched for in one attribute. */
export interface SearchedWord {
  readonly text: IndexedText;
  readonly term: number;
  readonly scorer: Scorer;
  /** Scores of words in one group are added up before they are multiplied by its boost. */
  readonly group: number;
  readonly boost: number;
}

interface WindowWord extends SearchedWord {
  readonly reader: PostingsReader;
  /** Follows `reader`, for the slots that are worth a closer look. */
  readonly probe: PostingsReader;
  /** No slot scores more for it. */
  readonly max: number;
}

export interface WindowQuery {
  /** By group. */
  readonly terms: readonly SearchedWord[];
  /** How many of them a slot must have. */
  readonly needed: number;
  readonly excluded: readonly Cursor[];
  readonly visible: SlotSet;
}

/**
 * Finds the best slots for some words, window by window: each word adds its scores to an array, as in Lucene's
 * BooleanScorer. Once there are enough hits, words that cannot lift a slot above the worst of them are only looked up
 * where others occur (MaxScore, Turtle and Flood 1995). Yields when its turn is over.
 */
export function* searchWindows(
  { terms: given, needed, excluded, visible }: WindowQuery,
  best: BestHits,
  accepts: (slot: number, score: number) => boolean,
  meter: Meter,
): Generator<void, void, void> {
  const terms = given.map((word): WindowWord => {
    const { text, term, scorer, group, boost } = word;
    const most = text.postings.mostOf(term);
    const max = scorer.scoreOf(most < countMax ? most : Number.MAX_SAFE_INTEGER, 0);
    return {
      text,
      term,
      scorer,
      group,
      boost,
      reader: text.postings.open(term),
      probe: text.postings.open(term),
      // The shortest text, and the most occurrences there are.
      max: max * boost * (1 + rounding),
    };
  });
  const byMax = [...terms].sort((a, b) => a.max - b.max);
  /** What the weakest words up to each reach together. */
  const reached = byMax.map((_, i) => byMax.slice(0, i + 1).reduce((sum, { max }) => sum + max, 0));
  for (;;) {
    const { scoreMin } = best;
    const firstNeeded = reached.findIndex((sum) => sum >= scoreMin);
    if (firstNeeded < 0) return;
    const strong = byMax.slice(firstNeeded);
    const first = Math.min(...strong.map(({ reader }) => reader.slot));
    if (first >= visible.end) return;
    // The first windows are small, since all that is in them is a candidate.
    const end = Math.min(first + Math.min(windowSlots, first + 256), visible.end);
    let visited = 0;
    for (const word of strong) visited += addScores(word, first, end);
    for (const slot of takeCandidates(first, byMax.slice(0, firstNeeded), reached, scoreMin)) {
      const score = exactScore(terms, needed, slot);
      if (score === undefined || score < best.scoreMin || !accepts(slot, score)) continue;
      if (!excluded.some((each) => isAt(each, slot))) best.add({ slot, score });
    }
    if (meter.work(visited + 100)) yield;
  }
}

/** Returns how many slots of the window have the word. */
function addScores(word: WindowWord, base: number, end: number): number {
  const { reader, boost } = word;
  let count = 0;
  for (; reader.slot < end; reader.next(), count++) {
    const at = reader.slot - base;
    sums[at]! += scoreAt(word, reader) * boost;
    touched[at >> 5]! |= 1 << (at & 31);
  }
  return count;
}

/** The slots of the window that reach a score with the help of the weak words. */
function takeCandidates(
  base: number,
  weak: readonly WindowWord[],
  reached: readonly number[],
  scoreMin: number,
): number[] {
  const least = scoreMin * (1 - rounding);
  const slots: number[] = [];
  for (let block = 0; block < touched.length; block++) {
    for (let bits = touched[block]!; bits !== 0; bits &= bits - 1) {
      const at = (block << 5) + 31 - Math.clz32(bits & -bits);
      let sum = sums[at]!;
      sums[at] = 0;
      for (let i = weak.length - 1; i >= 0 && sum + reached[i]! >= least; i--) {
        const word = weak[i]!;
        word.reader.seek(base + at);
        if (word.reader.slot === base + at) sum += scoreAt(word, word.reader) * word.boost;
      }
      if (sum >= least) slots.push(base + at);
    }
    touched[block] = 0;
  }
  return slots;
}

/** Adds in the order of the query, since sums depend on it. Undefined where too few of the words are there. */
function exactScore(
  words: readonly WindowWord[],
  needed: number,
  slot: number,
): number | undefined {
  let total = 0;
  let score = 0;
  let found = 0;
  for (let i = 0; i < words.length; i++) {
    const word = words[i]!;
    if (isAt(word.probe, slot)) {
      score += scoreAt(word, word.probe);
      found++;
    }
    if (words[i + 1]?.group === word.group) continue;
    total += score * word.boost;
    score = 0;
  }
  return found < needed ? undefined : total;
}

/** Sums in another order differ by less. */
const rounding = 1e-9;

function scoreAt({ text, term, scorer }: WindowWord, { slot, count }: PostingsReader): number {
  return scorer.scoreOf(
    count < countMax ? count : text.occurrences(term, slot, count),
    text.words.lengths[slot]!,
  );
}

function isAt(cursor: Cursor, slot: number): boolean {
  cursor.seek(slot);
  return cursor.slot === slot;
}
