import type { Meter, Steps } from '@themisdb/base';
import type { SlotWords } from './slot-words.ts';
import { PostingEncoder, referencesTo, wordKey, type StoredWord } from './stored-words.ts';
import type { Vocabulary } from './vocabulary.ts';

/**
 * Converts the forward index of a segment in memory to the sorted words of a segment on disk, by a counting sort of
 * all occurrences. The postings have the slots in `newSlots`.
 */
export function* invertWords(
  vocabulary: Vocabulary,
  forward: SlotWords,
  newSlots: Int32Array,
  meter: Meter,
): Steps<StoredWord[]> {
  const order: number[] = [];
  for (let slot = 0; slot < newSlots.length; slot++) if (newSlots[slot]! >= 0) order.push(slot);
  order.sort((a, b) => newSlots[a]! - newSlots[b]!);
  const { words: ids, starts, lengths } = forward;
  /** For each word, first the number of its occurrences, then their start, and finally their end. */
  const ends = new Uint32Array(vocabulary.wordIdEnd);
  for (const slot of order) {
    for (let at = starts[slot]!, end = at + lengths[slot]!; at < end; at++) ends[ids[at]!]!++;
    if (meter.work(5 + lengths[slot]!)) yield;
  }
  let total = 0;
  ends.forEach((count, word) => {
    ends[word] = total;
    total += count;
  });
  /** The slot and the position of each occurrence. They are adjacent to save cache misses. */
  const cells = new Uint32Array(2 * total);
  const place = (slot: number): void => {
    for (let start = starts[slot]!, from = start; from < start + lengths[slot]!; from++) {
      const at = ends[ids[from]!]!++;
      cells[2 * at] = slot;
      cells[2 * at + 1] = forward.positionAt(from, start);
    }
  };
  for (const slot of order) {
    place(slot);
    if (meter.work(5 + lengths[slot]!)) yield;
  }
  const encoder = new PostingEncoder();
  const encode = (start: number, end: number): void => {
    encoder.begin(true);
    for (let at = start; at < end;) {
      const first = at;
      const slot = cells[2 * at]!;
      for (; at < end && cells[2 * at] === slot; at++)
        encoder.positions.varint(cells[2 * at + 1]! - (at === first ? 0 : cells[2 * at - 1]!));
      encoder.add(newSlots[slot]!, at - first, lengths[slot]!);
    }
  };
  const words: StoredWord[] = [];
  for (let word = 1; word < ends.length; word++) {
    if (ends[word] === ends[word - 1]) continue;
    const [postingsAt, positionsAt] = [encoder.postings.length, encoder.positions.length];
    encode(ends[word - 1]!, ends[word]!);
    const spelling = vocabulary.spellingOf(word);
    const stored = {
      key: wordKey(spelling),
      nameLength: spelling.term.length,
      documents: encoder.documents,
      block: -1,
      postings: encoder.postings.subarray(postingsAt),
      positions: encoder.positions.subarray(positionsAt),
    };
    words.push(stored, ...referencesTo(spelling));
    if (meter.work(50 + encoder.documents)) yield;
  }
  return words.sort((a, b) => (a.key < b.key ? -1 : 1));
}
