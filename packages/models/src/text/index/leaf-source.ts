import type { Meter, Steps } from '../../contract/meter.ts';
import { hasSequence, phraseStarts } from '../occurrences.ts';
import type { PatternLeaf, PhrasePart } from '../pattern.ts';
import type { TermTest } from '../term-test.ts';
import { IntersectionCursor, ListCursor, type Cursor } from './cursor.ts';
import type { IndexedText } from './indexed-text.ts';
import { countMax, noSlot, type PostingsReader } from './postings.ts';

/** Iterates over the slots that match a pattern leaf. `count` is the frequency in the current slot. */
export interface LeafCursor extends Cursor {
  readonly count: number;
}

/** Opens cursors for one pattern leaf. */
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

/** Resolves a pattern leaf against the index, ignoring slots from `end` on. */
export function* leafSource(
  leaf: PatternLeaf,
  text: IndexedText,
  end: number,
  meter: Meter,
): Steps<LeafSource> {
  switch (leaf.type) {
    case 'terms':
      return yield* unionSource(yield* termsOf(leaf.test, text, meter), text, end, meter);
    case 'phrase':
      return yield* phraseSource(leaf.parts, text, end, meter);
    case 'sequence':
      return yield* sequenceSource(leaf, text, end, meter);
    case 'scalar':
      return nowhere;
  }
}

/** Returns the ids of the terms that a test accepts. */
function* termsOf(
  test: TermTest,
  { dictionary }: IndexedText,
  meter: Meter,
): Steps<readonly number[]> {
  if (test.terms !== undefined) {
    return test.terms.map((term) => dictionary.find(term)).filter((id) => id !== undefined);
  }
  const found: number[] = [];
  for (const id of dictionary.startingWith(test.prefix)) {
    if (meter.work(2)) yield;
    const accepted = test.accepts(dictionary.terms[id]!, meter);
    if (accepted === true || (accepted !== false && (yield* accepted))) found.push(id);
  }
  return found;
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
  for (const term of terms) {
    const reader = text.postings.open(term);
    for (; reader.slot < end; reader.next()) {
      found.add(reader.slot, text.occurrences(term, reader.slot, reader.count));
      if (meter.work(1)) yield;
    }
  }
  return found.source();
}

/** Occurrences by slot, added in any order. */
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
 * Finds a phrase: intersects the postings of its parts, then checks the word positions in each candidate
 * slot.
 */
function* phraseSource(
  parts: readonly PhrasePart[],
  text: IndexedText,
  end: number,
  meter: Meter,
): Steps<LeafSource> {
  const terms: ReadonlySet<number>[] = [];
  const cursors: LeafCursor[] = [];
  for (const { test } of parts) {
    const found = yield* termsOf(test, text, meter);
    terms.push(new Set(found));
    cursors.push((yield* unionSource(found, text, end, meter)).open());
  }
  const found = new Occurrences(end);
  const both = new IntersectionCursor(cursors);
  for (; both.slot < end; both.seek(both.slot + 1)) {
    const positions = terms.map((): number[] => []);
    text.words.read(both.slot, (term, position) => {
      for (let i = 0; i < terms.length; i++) if (terms[i]!.has(term)) positions[i]!.push(position);
    });
    const count = phraseStarts(parts, positions).length;
    if (count > 0) found.add(both.slot, count);
    if (meter.work(20 + text.words.lengths[both.slot]! * terms.length)) yield;
  }
  return found.source();
}

function* sequenceSource(
  { terms, share }: Extract<PatternLeaf, { type: 'sequence' }>,
  text: IndexedText,
  end: number,
  meter: Meter,
): Steps<LeafSource> {
  const ids = terms.map((term) => text.dictionary.find(term));
  const present = new Occurrences(end);
  for (const id of ids) {
    if (id === undefined) continue;
    const reader = text.postings.open(id);
    for (; reader.slot < end; reader.next()) {
      present.add(reader.slot, 1);
      if (meter.work(1)) yield;
    }
  }
  const found = new Occurrences(end);
  const candidate = present.source().open();
  for (; candidate.slot !== noSlot; candidate.seek(candidate.slot + 1)) {
    if (candidate.count < share * terms.length) continue;
    const byTerm = new Map<number, number[]>();
    text.words.read(candidate.slot, (term, position) => {
      const known = byTerm.get(term);
      if (known === undefined) byTerm.set(term, [position]);
      else known.push(position);
    });
    const positions = ids.map((id) => (id === undefined ? [] : (byTerm.get(id) ?? [])));
    if (hasSequence(positions, share)) found.add(candidate.slot, 1);
    if (meter.work(20 + text.words.lengths[candidate.slot]! * 5)) yield;
  }
  return found.source();
}
