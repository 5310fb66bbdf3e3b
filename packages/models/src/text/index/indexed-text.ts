import type { Value } from '@themisdb/base';
import type { Meter, Steps } from '../../contract/meter.ts';
import { eachWord } from '../analysed-value.ts';
import type { Analyzer } from '../analyzer.ts';
import { nextWord } from '../words.ts';
import { countMax, Postings } from './postings.ts';
import { SlotWords } from './slot-words.ts';
import { Vocabulary } from './vocabulary.ts';
import { WordCache } from './word-cache.ts';

/** The inverted index of one attribute. */
export class IndexedText {
  readonly analyzer: Analyzer;
  readonly vocabulary: Vocabulary = new Vocabulary();
  readonly postings: Postings = new Postings();
  readonly words: SlotWords = new SlotWords();
  /** Caches the id of each written word; 0 for a word that the analyzer drops. */
  readonly #ids = new WordCache((written) => {
    const spelling = this.analyzer.tokens.spellingOf!(written);
    return spelling === undefined ? 0 : this.vocabulary.add(spelling);
  });

  constructor(analyzer: Analyzer) {
    this.analyzer = analyzer;
  }

  /**
   * Indexes the attribute of the next document, whose number in the index is `slot`. A long text takes
   * several time slices.
   */
  *add(slot: number, value: Value, meter: Meter): Steps<void> {
    this.words.begin(slot);
    if (typeof value === 'string' && this.analyzer.tokens.spellingOf !== undefined)
      return yield* this.#addWords(slot, value, meter);
    for (const each of eachWord(value, this.analyzer)) {
      if (typeof each === 'number') {
        if (meter.work(each)) yield;
        continue;
      }
      const { spelling, position } = each;
      const id = this.vocabulary.add(spelling);
      this.postings.add(this.vocabulary.termOf(id), slot);
      this.words.add(id, position);
      if (meter.work(50)) yield;
    }
  }

  /** The fast path for analyzers that map words to terms one by one. */
  *#addWords(slot: number, text: string, meter: Meter): Steps<void> {
    let position = 0;
    for (let word = nextWord(text, 0); word !== undefined; word = nextWord(text, word.end)) {
      if (meter.work(50)) yield;
      const id = this.#ids.numberOf(text, word.start, word.end);
      if (id === 0) continue;
      this.postings.add(this.vocabulary.termOf(id), slot);
      this.words.add(id, position++);
    }
  }

  /**
   * Returns how often a term occurs in a document. `count` is the frequency stored in the posting list,
   * which is capped at `countMax`, so higher frequencies are recounted.
   */
  occurrences(term: number, slot: number, count: number): number {
    if (count < countMax) return count;
    let exact = 0;
    this.words.read(slot, (each) => {
      if (this.vocabulary.termOf(each) === term) exact++;
    });
    return exact;
  }

  get bytes(): number {
    return this.vocabulary.bytes + this.postings.bytes + this.words.bytes + this.#ids.bytes;
  }
}
