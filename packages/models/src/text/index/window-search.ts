import type { Meter, Steps } from '@themisdb/base';
import type { SlotSet } from '@themisdb/storage';
import type { Scorer } from '../score.ts';
import type { BestHits } from './best-hits.ts';
import type { Cursor } from './cursor.ts';
import type { PostingCursor, PostingList } from './posting-list.ts';

/**
 * Documents are scored in windows of consecutive document numbers. This is the base-2 logarithm of the
 * window size.
 */
const windowBits = 13;
const windowSlots = 1 << windowBits;
/** The work of scoring a candidate exactly, and of comparing it with an equal one. */
const candidateUnits = 10;
/**
 * Scratch space for the current window: the score accumulated so far for each document, and a bitmap of
 * the documents that have one. All searches share these arrays, so both are cleared before a search
 * yields.
 */
const sums = new Float64Array(windowSlots);
const touched = new Int32Array(windowSlots / 32);

/** A word or phrase that is searched for in one attribute. */
export interface SearchedWord {
  readonly postings: PostingList;
  readonly scorer: Pick<Scorer, 'scoreOf'>;
  /** The scores of a group's terms are summed, then multiplied by the group's boost. */
  readonly group: number;
  readonly boost: number;
}

interface WindowWord extends SearchedWord {
  readonly reader: PostingCursor;
  /**
   * A second reader of the same posting list. While `reader` runs ahead to the end of a window, this one
   * looks up individual candidate documents.
   */
  readonly probe: PostingCursor;
  /** An upper bound on this term's score. */
  readonly max: number;
}

export interface WindowQuery {
  /** Sorted by group. */
  readonly terms: readonly SearchedWord[];
  /** The number of terms that a document must contain. */
  readonly needed: number;
  readonly excluded: readonly Cursor[];
  readonly visible: SlotSet;
  /** Replaces the sum of the scores, from which it differs only by rounding. Its calls have ascending slots. */
  readonly scoreOf?: (slot: number) => number;
}

/**
 * Finds the k documents with the highest scores. It processes one window of consecutive documents at a
 * time, in which each search term adds its scores to an array, as in Lucene's BooleanScorer.
 *
 * Once there are k hits, the search uses the MaxScore optimization (Turtle and Flood, 1995). A term
 * whose score is too low to bring a document into the top k is then looked up only for documents that
 * contain another term.
 *
 * Yields at the end of each time slice.
 */
export function* searchWindows(
  { terms: given, needed, excluded, visible, scoreOf }: WindowQuery,
  best: BestHits,
  accepts: (slot: number, score: number) => boolean,
  meter: Meter,
): Steps<void> {
  const terms = given.map((word): WindowWord => {
    const { postings, scorer, group, boost } = word;
    const max = scorer.scoreOf(postings.countMax, postings.textLengthMin);
    return {
      postings,
      scorer,
      group,
      boost,
      reader: postings.open(),
      probe: postings.open(),
      // The upper bound assumes the shortest text and the highest frequency.
      max: max * boost * (1 + rounding),
    };
  });
  const byMax = [...terms].sort((a, b) => a.max - b.max);
  /**
   * `reached[i]` is the highest score that a document can get from the i + 1 lowest-scoring terms
   * together.
   */
  const reached = byMax.map((_, i) => byMax.slice(0, i + 1).reduce((sum, { max }) => sum + max, 0));
  for (;;) {
    const { scoreMin } = best;
    const firstNeeded = reached.findIndex((sum) => sum >= scoreMin);
    if (firstNeeded < 0) return;
    const strong = byMax.slice(firstNeeded);
    const first = Math.min(...strong.map(({ reader }) => reader.slot));
    if (first >= visible.end) return;
    // Start with small windows, because every match is a candidate until the heap is full.
    const end = Math.min(
      first + (scoreMin > -Infinity ? windowSlots : Math.min(windowSlots, first + 256)),
      visible.end,
    );
    let visited = 0;
    for (const word of strong) visited += addScores(word, first, end);
    const candidates = takeCandidates(first, byMax.slice(0, firstNeeded), reached, scoreMin);
    for (const slot of candidates) {
      const score = scoreOf === undefined ? exactScore(terms, needed, slot) : scoreOf(slot);
      if (score === undefined || score < best.scoreMin || !accepts(slot, score)) continue;
      if (!excluded.some((each) => isAt(each, slot))) best.add({ slot, score });
    }
    if (meter.work(visited + candidateUnits * candidates.length + 100)) yield;
  }
}

/**
 * Adds a term's scores to the window, and returns the number of documents in the window that contain the
 * term.
 */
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

/**
 * Collects the documents of the window that can still enter the top k. The low-scoring terms have not
 * been added yet, so each document is assumed to get their maximum score.
 */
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
        // A low-scoring term is frequent, so it usually has a bitmap.
        if (!word.postings.mayHave(base + at)) continue;
        word.reader.seek(base + at);
        if (word.reader.slot === base + at) sum += scoreAt(word, word.reader) * word.boost;
      }
      if (sum >= least) slots.push(base + at);
    }
    touched[block] = 0;
  }
  return slots;
}

/**
 * Sums the scores in query order, because floating-point addition is not associative. Returns undefined
 * if too few terms match.
 */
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

/** A bound on the relative error from summing in a different order, or from summing up to 64 values as float4. */
const rounding = 1e-5;

function scoreAt({ scorer }: WindowWord, { count, textLength }: PostingCursor): number {
  return scorer.scoreOf(count, textLength);
}

function isAt(cursor: Cursor, slot: number): boolean {
  cursor.seek(slot);
  return cursor.slot === slot;
}
