import { type Value, type Meter, type Steps, immediately, type Reads } from '@themisdb/base';
import type { Cached, SegmentCache } from '@themisdb/storage';
import { LRUCache } from 'lru-cache';
import { eachWord } from '../analysed-value.ts';
import type { Analyzer } from '../analyzer.ts';
import type { TermTest } from '../term-test.ts';
import { nextWord } from '../words.ts';
import { invertWords } from './invert-words.ts';
import {
  estimatedMax,
  type InvertedText,
  type PositionReader,
  type SelectedWords,
  type WordSource,
} from './inverted-text.ts';
import { PostingList, PostingUnion } from './posting-list.ts';
import { countMax, Postings } from './postings.ts';
import { SlotWords } from './slot-words.ts';
import { Vocabulary, type Selection } from './vocabulary.ts';
import { WordCache } from './word-cache.ts';

const cacheBytesMax = 2 ** 20;

/** The inverted index of one attribute in a segment in memory. */
export class IndexedText implements InvertedText {
  readonly analyzer: Analyzer;
  readonly vocabulary: Vocabulary = new Vocabulary();
  readonly postings: Postings = new Postings();
  readonly forward: SlotWords = new SlotWords();
  readonly #cache = new LRUCache<string | number, Cached>({
    maxSize: cacheBytesMax,
    sizeCalculation: ({ byteLength }, key) => byteLength + String(key).length,
  });
  readonly cache: SegmentCache = this.#cache;
  /** Caches the id of each written word; 0 for a word that the analyzer drops. */
  readonly #ids = new WordCache((written) => {
    const spelling = this.analyzer.tokens.spellingOf!(written);
    return spelling === undefined ? 0 : this.vocabulary.add(spelling);
  });

  /** The slot and the offset in the forward index up to which the posting lists are complete. */
  #postedSlots = 0;
  #postedWords = 0;

  constructor(analyzer: Analyzer) {
    this.analyzer = analyzer;
  }

  /**
   * Adds the attribute of the next document, whose number in the index is `slot`, to the forward index. A long text
   * takes several time slices.
   */
  *add(slot: number, value: Value, meter: Meter): Steps<void> {
    this.forward.begin(slot);
    if (typeof value === 'string' && this.analyzer.tokens.spellingOf !== undefined)
      return yield* this.#addWords(value, meter);
    for (const each of eachWord(value, this.analyzer)) {
      if (typeof each === 'number') {
        if (meter.work(each)) yield;
        continue;
      }
      const { spelling, position } = each;
      const id = this.vocabulary.add(spelling);
      this.forward.add(id, position);
      if (meter.work(50)) yield;
    }
  }

  /**
   * Extends the posting lists to the documents below `end`, and returns true if the time slice ended first. Only
   * searches need these lists, so a segment that is written to disk before any search never builds them.
   */
  post(end: number, meter: Meter): boolean {
    const { vocabulary, postings } = this;
    const { words, starts, lengths } = this.forward;
    for (; this.#postedSlots < end; this.#postedSlots++) {
      const slot = this.#postedSlots;
      for (const last = starts[slot]! + lengths[slot]!; this.#postedWords < last;) {
        postings.add(vocabulary.termOf(words[this.#postedWords++]!), slot);
        if (meter.work(10)) return true;
      }
    }
    return vocabulary.sortRun();
  }

  get slots(): number {
    return this.forward.slots;
  }

  /**
   * Posting lists are stored per stem, so they are usually enough. If only some words with a given stem are selected
   * ("running" but not "runs"), the words of each document must be checked too.
   */
  *select(test: TermTest, end: number, meter: Meter): Reads<SelectedWords> {
    const { vocabulary, forward } = this;
    const selected = yield* vocabulary.select(test, meter);
    const { terms, partialTerms, words } = selected;
    const union = new PostingUnion(meter);
    for (const term of [...terms, ...partialTerms]) {
      const list = new PostingList(this.postings.lengthOf(term));
      const isWhole = terms.has(term);
      for (const reader = this.postings.open(term); reader.slot < end; reader.next()) {
        const { slot } = reader;
        const length = forward.lengths[slot]!;
        let count = isWhole ? this.#occurrences(term, slot, reader.count) : 0;
        if (!isWhole)
          forward.read(slot, (word) => {
            if (vocabulary.termOf(word) === term && words.has(word)) count++;
          });
        if (count > 0) list.add(slot, count, length);
        if (meter.work(isWhole ? 1 : 20 + length)) yield;
      }
      yield* union.add(list);
    }
    const positions = (): Reads<PositionReader> => immediately(this.#positionsOf(selected));
    return { postings: yield* union.finish(), positions };
  }

  *positions(test: TermTest, meter: Meter): Reads<PositionReader> {
    return this.#positionsOf(yield* this.vocabulary.select(test, meter));
  }

  #positionsOf({ terms, words }: Selection): PositionReader {
    const { vocabulary, forward } = this;
    return (slot, byTerm) => {
      const positions: number[] = [];
      forward.read(slot, (word, position) => {
        if (!terms.has(vocabulary.termOf(word)) && !words.has(word)) return;
        positions.push(position);
        if (byTerm === undefined) return;
        const term = vocabulary.terms.terms[vocabulary.termOf(word)]!;
        if (byTerm.get(term)?.push(position) === undefined) byTerm.set(term, [position]);
      });
      return positions;
    };
  }

  lengths(): Reads<Uint32Array> {
    return immediately(this.forward.lengths);
  }

  estimate(terms: readonly string[], prefix: string | undefined): number {
    const dictionary = this.vocabulary.terms;
    const ids = new Set(terms.map((term) => dictionary.find(term) ?? 0));
    for (const id of prefix === undefined ? [] : dictionary.startingWith(prefix)) {
      if (ids.add(id).size >= estimatedMax) break;
    }
    return [...ids].reduce((count, id) => count + this.postings.lengthOf(id), 0);
  }

  *words(newSlots: Int32Array, meter: Meter): Reads<WordSource> {
    const lists = [yield* invertWords(this.vocabulary, this.forward, newSlots, meter)];
    return { newSlots: undefined, next: () => immediately(lists.pop() ?? []) };
  }

  /** The fast path for analyzers that map words to terms one by one. */
  *#addWords(text: string, meter: Meter): Steps<void> {
    let position = 0;
    for (let word = nextWord(text, 0); word !== undefined; word = nextWord(text, word.end)) {
      if (meter.work(50)) yield;
      const id = this.#ids.numberOf(text, word.start, word.end);
      if (id === 0) continue;
      this.forward.add(id, position++);
    }
  }

  /**
   * Returns how often a term occurs in a document. `count` is the frequency stored in the posting list,
   * which is capped at `countMax`, so higher frequencies are recounted.
   */
  #occurrences(term: number, slot: number, count: number): number {
    if (count < countMax) return count;
    let exact = 0;
    this.forward.read(slot, (each) => {
      if (this.vocabulary.termOf(each) === term) exact++;
    });
    return exact;
  }

  get bytes(): number {
    return (
      this.vocabulary.bytes +
      this.postings.bytes +
      this.forward.bytes +
      this.#ids.bytes +
      this.#cache.calculatedSize
    );
  }
}
