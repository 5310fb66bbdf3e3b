import type { Meter, Steps } from '../../contract/meter.ts';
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
  const order = Array.from(newSlots.keys()).filter((slot) => newSlots[slot]! >= 0);
  order.sort((a, b) => newSlots[a]! - newSlots[b]!);
  const { lengths } = forward;
  /** For each word, first the number of its occurrences, then their start, and finally their end. */
  const ends = new Uint32Array(vocabulary.wordIdEnd);
  for (const slot of order) {
    forward.read(slot, (word) => void ends[word]!++);
    if (meter.work(5 + lengths[slot]!)) yield;
  }
  let total = 0;
  ends.forEach((count, word) => {
    ends[word] = total;
    total += count;
  });
  const [slots, positions] = [new Uint32Array(total), new Uint32Array(total)];
  for (const slot of order) {
    forward.read(slot, (word, position) => {
      const at = ends[word]!++;
      slots[at] = slot;
      positions[at] = position;
    });
    if (meter.work(5 + lengths[slot]!)) yield;
  }
  const encoder = new PostingEncoder();
  const encode = (start: number, end: number): void => {
    encoder.begin(true);
    for (let at = start; at < end;) {
      const [first, slot] = [at, slots[at]!];
      for (; at < end && slots[at] === slot; at++)
        encoder.positions.varint(positions[at]! - (at === first ? 0 : positions[at - 1]!));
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
