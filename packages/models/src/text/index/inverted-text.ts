import type { Meter, Reads } from '@themisdb/base';
import type { SegmentCache } from '@themisdb/storage';
import type { TermTest } from '../term-test.ts';
import type { PostingList } from './posting-list.ts';
import type { StoredWord } from './stored-words.ts';

/** The inverted index of one attribute in one segment, in memory or on disk. */
export interface InvertedText {
  /** The number of documents that are indexed. */
  readonly slots: number;
  /** Holds the postings of recent searches. The attributes of a segment may share it. */
  readonly cache: SegmentCache;
  /** Finds the words for which `acceptsWord` holds, in the documents below `end`. */
  select(test: TermTest, end: number, meter: Meter): Reads<SelectedWords>;
  /** Like `SelectedWords.positions`, for a caller that needs no postings. */
  positions(test: TermTest, meter: Meter): Reads<PositionReader>;
  /** Returns the number of words in each document. */
  lengths(): Reads<Uint32Array>;
  /** Returns the totals of all documents, if they are known without reading `lengths`. */
  totals?(): Reads<TextTotals>;
  /** Estimates the number of documents with one of the terms, or with a term that starts with `prefix`. */
  estimate(terms: readonly string[], prefix: string | undefined): number;
  /** Prepares writing a new segment, in which the documents have the slots in `newSlots`. */
  words(newSlots: Int32Array, meter: Meter): Reads<WordSource>;
}

export interface SelectedWords {
  readonly postings: PostingList;
  /** Returns a function that lists the positions of the words in a document. Its calls must have ascending slots. */
  positions(): Reads<PositionReader>;
}

/** @param byTerm Receives the positions of each term. The analyzer must not keep several forms of a term. */
export type PositionReader = (slot: number, byTerm?: Map<string, number[]>) => number[];

export interface TextTotals {
  /** The number of documents that have words. */
  readonly documents: number;
  readonly words: number;
}

/** Reads all words of an attribute in the order of their keys. */
export interface WordSource {
  /** Maps the slots in the postings to those of the new segment. Undefined if they are mapped already. */
  readonly newSlots: Int32Array | undefined;
  /** Returns the next words, or an empty list at the end. */
  next(): Reads<readonly StoredWord[]>;
}

/** The maximum number of terms examined for an estimate. */
export const estimatedMax = 100;
