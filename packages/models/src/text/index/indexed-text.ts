import type { Value } from '@themisdb/base';
import type { Meter, Steps } from '../../meter.ts';
import { eachWord } from '../analysed-value.ts';
import type { Analyzer } from '../analyzer.ts';
import { Dictionary } from './dictionary.ts';
import { countMax, Postings } from './postings.ts';
import { SlotWords } from './slot-words.ts';

/** One attribute of all slots, with its words. */
export class IndexedText {
  readonly analyzer: Analyzer;
  readonly dictionary: Dictionary = new Dictionary();
  readonly postings: Postings = new Postings();
  readonly words: SlotWords = new SlotWords();

  constructor(analyzer: Analyzer) {
    this.analyzer = analyzer;
  }

  /** Takes in the next slot. A long text takes several turns. */
  *add(slot: number, value: Value, meter: Meter): Steps<void> {
    this.words.begin(slot);
    for (const word of eachWord(value, this.analyzer)) {
      const term = this.dictionary.add(word.term);
      this.postings.add(term, slot);
      this.words.add(term, word.position);
      if (meter.work(50)) yield;
    }
  }

  /** How often a term occurs in a slot, where its posting says `count`. */
  occurrences(term: number, slot: number, count: number): number {
    if (count < countMax) return count;
    let exact = 0;
    this.words.read(slot, (each) => {
      if (each === term) exact++;
    });
    return exact;
  }

  get bytes(): number {
    return this.dictionary.bytes + this.postings.bytes + this.words.bytes;
  }
}
