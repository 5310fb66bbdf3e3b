import type { Value } from '@themisdb/base';
import type { Meter, Steps } from '../../contract/meter.ts';
import { eachWord } from '../analysed-value.ts';
import type { Analyzer } from '../analyzer.ts';
import { nextWord } from '../words.ts';
import { Dictionary } from './dictionary.ts';
import { countMax, Postings } from './postings.ts';
import { SlotWords } from './slot-words.ts';
import { WordCache } from './word-cache.ts';

/** The inverted index of one attribute. */
export class IndexedText {
  readonly analyzer: Analyzer;
  readonly dictionary: Dictionary = new Dictionary();
  readonly postings: Postings = new Postings();
  readonly words: SlotWords = new SlotWords();
  /** Caches the term id of each word; 0 for a word that the analyzer drops. */
  readonly #terms = new WordCache((written) => {
    const term = this.analyzer.tokens.termOf!(written);
    return term === '' ? 0 : this.dictionary.add(term);
  });

  constructor(analyzer: Analyzer) {
    this.analyzer = analyzer;
  }

  /** Indexes the next slot. A long text takes several time slices. */
  *add(slot: number, value: Value, meter: Meter): Steps<void> {
    this.words.begin(slot);
    if (typeof value === 'string' && this.analyzer.tokens.termOf !== undefined)
      return yield* this.#addWords(slot, value, meter);
    for (const word of eachWord(value, this.analyzer)) {
      const term = this.dictionary.add(word.term);
      this.postings.add(term, slot);
      this.words.add(term, word.position);
      if (meter.work(50)) yield;
    }
  }

  /** The fast path for analyzers that map words to terms one by one. */
  *#addWords(slot: number, text: string, meter: Meter): Steps<void> {
    let position = 0;
    for (let word = nextWord(text, 0); word !== undefined; word = nextWord(text, word.end)) {
      if (meter.work(50)) yield;
      const term = this.#terms.numberOf(text, word.start, word.end);
      if (term === 0) continue;
      this.postings.add(term, slot);
      this.words.add(term, position++);
    }
  }

  /** Returns the exact frequency of a term in a slot, given the capped `count` of its posting. */
  occurrences(term: number, slot: number, count: number): number {
    if (count < countMax) return count;
    let exact = 0;
    this.words.read(slot, (each) => {
      if (each === term) exact++;
    });
    return exact;
  }

  get bytes(): number {
    return this.dictionary.bytes + this.postings.bytes + this.words.bytes + this.#terms.bytes;
  }
}
