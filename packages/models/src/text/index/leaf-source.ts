import type { Meter, Steps } from '../../contract/meter.ts';
import type { LeafMatcher, PhrasePart } from '../leaf.ts';
import { hasSequence, phraseStarts } from '../occurrences.ts';
import { exactly } from '../term-test.ts';
import { IntersectionCursor, ListCursor, type Cursor } from './cursor.ts';
import type { IndexedText } from './indexed-text.ts';
import { countMax, noSlot, type PostingsReader } from './postings.ts';
import type { Selection } from './vocabulary.ts';

/**
 * Iterates over the documents that match one leaf (a word or phrase) of a search pattern. `count` is the
 * number of matches in the current document.
 */
export interface LeafCursor extends Cursor {
  readonly count: number;
}

/** Opens cursors over the documents that match one leaf (a word or phrase) of a search pattern. */
export interface LeafSource {
  readonly length: number;
  /** The term id, if the leaf matches exactly one term. */
  readonly term?: number;
  open(): LeafCursor;
}

const nowhere: LeafSource = listSource(new Uint32Array(0), new Uint32Array(0));

function listSource(slots: Uint32Array, counts: Uint32Array): LeafSource {
  return { length: slots.length, open: () => new ListCursor(slots, counts) };
}

/**
 * Looks up one leaf (a word or phrase) of a search pattern in the index. Documents numbered `end` or
 * higher are ignored.
 */
export function* leafSource(
  leaf: LeafMatcher,
  text: IndexedText,
  end: number,
  meter: Meter,
): Steps<LeafSource> {
  // Any leaf other than a plain term needs an array with one element per document. Count the work of
  // allocating it.
  if (leaf.type !== 'terms' && meter.work(end >> 3)) yield;
  switch (leaf.type) {
    case 'terms':
      return yield* selectionSource(
        yield* text.vocabulary.select(leaf.test, meter),
        text,
        end,
        meter,
      );
    case 'phrase':
      return yield* phraseSource(leaf.parts, text, end, meter);
    case 'sequence':
      return yield* sequenceSource(leaf, text, end, meter);
    case 'either': {
      const found = new Occurrences(end);
      for (const each of leaf.alternatives) {
        const cursor = (yield* leafSource(each, text, end, meter)).open();
        for (; cursor.slot < end; cursor.seek(cursor.slot + 1)) {
          found.add(cursor.slot, cursor.count);
          if (meter.work(5)) yield;
        }
      }
      return found.source();
    }
    case 'scalar':
      return nowhere;
  }
}

/**
 * Finds the documents that contain any of the selected words. Posting lists are stored per stem, so they
 * are usually enough. If only some words with a given stem are selected ("running" but not "runs"), the
 * words of each document must be checked too.
 */
function* selectionSource(
  selection: Selection,
  text: IndexedText,
  end: number,
  meter: Meter,
): Steps<LeafSource> {
  const { terms, partialTerms, words } = selection;
  if (partialTerms.size === 0) return yield* unionSource([...terms], text, end, meter);
  const found = new Occurrences(end);
  yield* addPostings(found, terms, text, end, meter);
  const candidate = (yield* unionSource([...partialTerms], text, end, meter)).open();
  for (; candidate.slot < end; candidate.seek(candidate.slot + 1)) {
    const { slot } = candidate;
    text.words.read(slot, (word) => {
      if (words.has(word)) found.add(slot, 1);
    });
    if (meter.work(20 + text.words.lengths[slot]!)) yield;
  }
  return found.source();
}

function isSelected({ terms, words }: Selection, word: number, text: IndexedText): boolean {
  return terms.has(text.vocabulary.termOf(word)) || words.has(word);
}

function* unionSource(
  terms: readonly number[],
  text: IndexedText,
  end: number,
  meter: Meter,
): Steps<LeafSource> {
  const [first] = terms;
  if (first === undefined) return nowhere;
  if (terms.length === 1) {
    const open = (): LeafCursor => new TermCursor(text, first);
    return { length: text.postings.lengthOf(first), term: first, open };
  }
  const found = new Occurrences(end);
  yield* addPostings(found, terms, text, end, meter);
  return found.source();
}

function* addPostings(
  found: Occurrences,
  terms: Iterable<number>,
  text: IndexedText,
  end: number,
  meter: Meter,
): Steps<void> {
  for (const term of terms) {
    const reader = text.postings.open(term);
    for (; reader.slot < end; reader.next()) {
      found.add(reader.slot, text.occurrences(term, reader.slot, reader.count));
      if (meter.work(1)) yield;
    }
  }
}

/** Counts occurrences per slot (document number). Slots may be added in any order. */
class Occurrences {
  readonly #counts: Uint32Array;
  #length = 0;

  constructor(end: number) {
    this.#counts = new Uint32Array(end);
  }

  add(slot: number, count: number): void {
    if (this.#counts[slot] === 0) this.#length++;
    this.#counts[slot]! += count;
  }

  source(): LeafSource {
    const slots = new Uint32Array(this.#length);
    const counts = new Uint32Array(this.#length);
    for (let slot = 0, i = 0; i < slots.length; slot++) {
      if (this.#counts[slot] === 0) continue;
      slots[i] = slot;
      counts[i++] = this.#counts[slot]!;
    }
    return listSource(slots, counts);
  }
}

class TermCursor implements LeafCursor {
  readonly #text: IndexedText;
  readonly #term: number;
  readonly #reader: PostingsReader;

  constructor(text: IndexedText, term: number) {
    this.#text = text;
    this.#term = term;
    this.#reader = text.postings.open(term);
  }

  get slot(): number {
    return this.#reader.slot;
  }

  get count(): number {
    const { count } = this.#reader;
    return count < countMax ? count : this.#text.occurrences(this.#term, this.slot, count);
  }

  seek(target: number): void {
    this.#reader.seek(target);
  }
}

/**
 * Finds a phrase. It intersects the posting lists of the phrase's words, and then checks the word
 * positions in each remaining document.
 */
function* phraseSource(
  parts: readonly PhrasePart[],
  text: IndexedText,
  end: number,
  meter: Meter,
): Steps<LeafSource> {
  const terms: Selection[] = [];
  const cursors: LeafCursor[] = [];
  for (const { test } of parts) {
    const found = yield* text.vocabulary.select(test, meter);
    terms.push(found);
    const candidates = [...found.terms, ...found.partialTerms];
    cursors.push((yield* unionSource(candidates, text, end, meter)).open());
  }
  const found = new Occurrences(end);
  const both = new IntersectionCursor(cursors);
  for (; both.slot < end; both.seek(both.slot + 1)) {
    const positions = terms.map((): number[] => []);
    text.words.read(both.slot, (word, position) => {
      for (let i = 0; i < terms.length; i++)
        if (isSelected(terms[i]!, word, text)) positions[i]!.push(position);
    });
    const count = phraseStarts(parts, positions).length;
    if (count > 0) found.add(both.slot, count);
    if (meter.work(20 + text.words.lengths[both.slot]! * terms.length)) yield;
  }
  return found.source();
}

function* sequenceSource(
  { terms, share }: Extract<LeafMatcher, { type: 'sequence' }>,
  text: IndexedText,
  end: number,
  meter: Meter,
): Steps<LeafSource> {
  const present = new Occurrences(end);
  for (const term of terms) {
    const selection = yield* text.vocabulary.select(exactly([term]), meter);
    const cursor = (yield* selectionSource(selection, text, end, meter)).open();
    for (; cursor.slot < end; cursor.seek(cursor.slot + 1)) {
      present.add(cursor.slot, 1);
      if (meter.work(1)) yield;
    }
  }
  const found = new Occurrences(end);
  const candidate = present.source().open();
  for (; candidate.slot !== noSlot; candidate.seek(candidate.slot + 1)) {
    if (candidate.count < share * terms.length) continue;
    const byTerm = new Map(terms.map((term): [string, number[]] => [term, []]));
    text.words.read(candidate.slot, (word, position) => {
      for (const term of text.vocabulary.namesOf(word)) byTerm.get(term)?.push(position);
    });
    const positions = terms.map((term) => byTerm.get(term)!);
    if (hasSequence(positions, share)) found.add(candidate.slot, 1);
    if (meter.work(20 + text.words.lengths[candidate.slot]! * 5)) yield;
  }
  return found.source();
}
