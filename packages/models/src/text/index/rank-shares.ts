// The postings for a rank that sums the shares of its words, as `ts_rank` does for one word or for alternatives. A share
// depends on the weights of the word's positions. They are read once, after which the rank costs no more than BM25.
import type { Meter, Reads } from '@themisdb/base';
import type { RankShares } from '@themisdb/sql';
import type { TermTest } from '../term-test.ts';
import type { InvertedText } from './inverted-text.ts';
import { PostingList } from './posting-list.ts';

const float = new Float32Array(1);
const bits = new Uint32Array(float.buffer);

/** Decodes the count of a posting of `sharePostings`. Larger counts stand for larger shares. */
export function shareIn(count: number): number {
  bits[0] = count;
  return float[0]!;
}

function countFor(share: number): number {
  // The sign bit of -0 would make it the largest count.
  float[0] = Math.abs(share);
  return bits[0]!;
}

/** Returns the postings of a word below `end`, with its shares in place of its counts. */
export function* sharePostings(
  test: TermTest,
  shares: RankShares,
  text: InvertedText,
  end: number,
  meter: Meter,
): Reads<PostingList> {
  const selected = yield* text.select(test, end, meter);
  const positionsIn = yield* selected.positions();
  const list = new PostingList(selected.postings.length);
  for (const word = selected.postings.open(); word.slot < end; word.next()) {
    list.add(word.slot, countFor(shares.shareOf(positionsIn(word.slot))), word.textLength);
    if (meter.work(20 + word.textLength)) yield;
  }
  return list;
}
