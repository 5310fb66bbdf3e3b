import type { SlotSet } from '@themisdb/storage';
import type { Meter } from '../../meter.ts';
import type { Scorer } from '../score.ts';
import type { BestHits } from './best-hits.ts';
import type { Cursor } from './cursor.ts';
import type { IndexedText } from './indexed-text.ts';
import { countMax, type PostingsReader } from './postings.ts';

/** Slots looked at together. */
const windowBits = 12;
const windowSlots = 1 << windowBits;

/** A word that is searched for in one attribute. */
export interface SearchedWord {
  readonly text: IndexedText;
  readonly term: number;
  readonly scorer: Scorer;
  /** Scores of words in one group are added up before they are multiplied by its boost. */
  readonly group: number;
  readonly boost: number;
}

/** A word with its scores in the current window. */
interface WindowWord extends SearchedWord {
  readonly reader: PostingsReader;
  readonly scores: Float64Array;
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
    const { text, term, scorer, boost } = word;
    const most = text.postings.mostOf(term);
    const max = scorer.scoreOf(most < countMax ? most : Number.MAX_SAFE_INTEGER, 0);
    return {
      ...word,
      reader: text.postings.open(term),
      scores: new Float64Array(windowSlots),
      // The shortest text, and the most occurrences there are.
      max: max * boost * (1 + rounding),
    };
  });
  const byMax = [...terms].sort((a, b) => a.max - b.max);
  /** What the weakest words up to each reach together. */
  const reached = byMax.map((_, i) => byMax.slice(0, i + 1).reduce((sum, { max }) => sum + max, 0));
  const touched = new Uint32Array(windowSlots / 32);
  for (;;) {
    const { scoreMin } = best;
    const firstNeeded = reached.findIndex((sum) => sum >= scoreMin);
    if (firstNeeded < 0) return;
    const strong = byMax.slice(firstNeeded);
    const first = Math.min(...strong.map(({ reader }) => reader.slot));
    if (first >= visible.end) return;
    const base = first - (first % windowSlots);
    const end = Math.min(base + windowSlots, visible.end);
    let visited = 0;
    for (const { text, term, scorer, reader, scores } of strong) {
      const { lengths } = text.words;
      reader.visitUntil(end, (slot, count) => {
        const at = slot - base;
        const exact = count < countMax ? count : text.occurrences(term, slot, count);
        scores[at] = scorer.scoreOf(exact, lengths[slot]!);
        touched[at >> 5]! |= 1 << (at & 31);
        visited++;
      });
    }
    for (let block = 0; block < touched.length; block++) {
      for (let bits = touched[block]!; bits !== 0; bits &= bits - 1) {
        const at = (block << 5) + 31 - Math.clz32(bits & -bits);
        const slot = base + at;
        let sofar = 0;
        for (const { scores, boost } of strong) sofar += scores[at]! * boost;
        for (let i = firstNeeded - 1; i >= 0; i--) {
          if ((sofar + reached[i]!) * (1 + rounding) < scoreMin) break;
          const weak = byMax[i]!;
          lookUp(weak, slot, at);
          sofar += weak.scores[at]! * weak.boost;
        }
        // In the order of the query, since sums depend on it.
        let total = 0;
        let score = 0;
        let found = 0;
        for (let i = 0; i < terms.length; i++) {
          const { scores, group, boost } = terms[i]!;
          const own = scores[at]!;
          if (own > 0) {
            score += own;
            found++;
            scores[at] = 0;
          }
          if (terms[i + 1]?.group === group) continue;
          total += score * boost;
          score = 0;
        }
        if (found < needed || total < best.scoreMin || !accepts(slot, total)) continue;
        if (excluded.length === 0 || !excluded.some((each) => isAt(each, slot))) {
          best.add({ slot, score: total });
        }
      }
      touched[block] = 0;
    }
    if (meter.work(visited + 100)) yield;
  }
}

/** Sums in another order differ by less. */
const rounding = 1e-9;

function lookUp(
  { text, term, scorer, reader, scores }: WindowWord,
  slot: number,
  at: number,
): void {
  reader.seek(slot);
  if (reader.slot !== slot) return;
  const exact = text.occurrences(term, slot, reader.count);
  scores[at] = scorer.scoreOf(exact, text.words.lengths[slot]!);
}

function isAt(cursor: Cursor, slot: number): boolean {
  cursor.seek(slot);
  return cursor.slot === slot;
}
