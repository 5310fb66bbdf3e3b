import type { Meter, Reads } from '@themisdb/base';
import type { LeafMatcher, PhrasePart } from '../leaf.ts';
import { hasSequence, phraseStarts } from '../occurrences.ts';
import { exactly, type TermTest } from '../term-test.ts';
import { IntersectionCursor, MinMatchCursor } from './cursor.ts';
import type { InvertedText, PositionReader } from './inverted-text.ts';
import { PostingList, PostingUnion, type PostingCursor } from './posting-list.ts';

/**
 * Looks up one leaf (a word or phrase) of a search pattern in a segment. Documents numbered `end` or
 * higher are ignored.
 */
export function* leafPostings(
  leaf: LeafMatcher,
  text: InvertedText,
  end: number,
  meter: Meter,
): Reads<PostingList> {
  switch (leaf.type) {
    case 'terms':
      return (yield* text.select(leaf.test, end, meter)).postings;
    case 'phrase':
      return yield* phrasePostings(leaf.parts, text, end, meter);
    case 'sequence':
      return yield* sequencePostings(leaf, text, end, meter);
    case 'either': {
      const union = new PostingUnion(meter);
      for (const each of leaf.alternatives)
        yield* union.add(yield* leafPostings(each, text, end, meter));
      return yield* union.finish();
    }
    case 'positions':
      return yield* acceptedPostings(leaf, text, end, meter);
    case 'scalar':
      return new PostingList(0);
  }
}

interface Positioned {
  readonly cursors: readonly PostingCursor[];
  /** Returns the positions of the words of each test in a document. Its calls must have ascending slots. */
  positionsIn(slot: number): number[][];
}

function* positioned(
  tests: readonly TermTest[],
  text: InvertedText,
  end: number,
  meter: Meter,
): Reads<Positioned> {
  const cursors: PostingCursor[] = [];
  const readers: PositionReader[] = [];
  for (const test of tests) {
    const selected = yield* text.select(test, end, meter);
    cursors.push(selected.postings.open());
    readers.push(yield* selected.positions());
    if (meter.work(100)) yield;
  }
  return { cursors, positionsIn: (slot) => readers.map((read) => read(slot)) };
}

/**
 * Finds a phrase. It intersects the posting lists of the phrase's words, and then checks the word
 * positions in each remaining document.
 */
function* phrasePostings(
  parts: readonly PhrasePart[],
  text: InvertedText,
  end: number,
  meter: Meter,
): Reads<PostingList> {
  const tests = parts.map(({ test }) => test);
  const { cursors, positionsIn } = yield* positioned(tests, text, end, meter);
  const found = new PostingList();
  for (const all = new IntersectionCursor(cursors); all.slot < end; all.seek(all.slot + 1)) {
    const { textLength } = cursors[0]!;
    const count = phraseStarts(parts, positionsIn(all.slot)).length;
    if (count > 0) found.add(all.slot, count, textLength);
    if (meter.work(20 + textLength * parts.length)) yield;
  }
  return found;
}

function* acceptedPostings(
  leaf: Extract<LeafMatcher, { type: 'positions' }>,
  text: InvertedText,
  end: number,
  meter: Meter,
): Reads<PostingList> {
  const cursors: PostingCursor[] = [];
  for (const each of leaf.among) cursors.push((yield* leafPostings(each, text, end, meter)).open());
  const { positionsIn } = yield* positioned(leaf.tests, text, end, meter);
  const found = new PostingList();
  for (const all = new IntersectionCursor(cursors); all.slot < end; all.seek(all.slot + 1)) {
    const { textLength } = cursors[0]!;
    if (leaf.accepts(positionsIn(all.slot))) found.add(all.slot, 1, textLength);
    if (meter.work((20 + textLength) * leaf.tests.length)) yield;
  }
  return found;
}

function* sequencePostings(
  { terms, share }: Extract<LeafMatcher, { type: 'sequence' }>,
  text: InvertedText,
  end: number,
  meter: Meter,
): Reads<PostingList> {
  const tests = terms.map((term) => exactly([term]));
  const { cursors, positionsIn } = yield* positioned(tests, text, end, meter);
  const found = new PostingList();
  for (const any = new MinMatchCursor(cursors, 1); any.slot < end; any.seek(any.slot + 1)) {
    const present = cursors.filter(({ slot }) => slot === any.slot);
    if (meter.work(2 + terms.length)) yield;
    if (present.length < share * terms.length) continue;
    const { textLength } = present[0]!;
    if (hasSequence(positionsIn(any.slot), share)) found.add(any.slot, 1, textLength);
    if (meter.work(20 + textLength * terms.length)) yield;
  }
  return found;
}
