import { ByteReader, unmetered, type Meter, type Steps, type Reads } from '@themisdb/base';
import type { SegmentBlocks, SegmentCache } from '@themisdb/storage';
import { ScoreHeap } from '../../vector/score-heap.ts';
import type { TermTest } from '../term-test.ts';
import {
  estimatedMax,
  type InvertedText,
  type PositionReader,
  type SelectedWords,
  type TextTotals,
  type WordSource,
} from './inverted-text.ts';
import { noSlot, PostingList, PostingUnion } from './posting-list.ts';
import {
  keyTag,
  nameOf,
  PostingDecoder,
  readKey,
  readWords,
  restOf,
  sectionsOf,
  type Sections,
  type StoredWord,
} from './stored-words.ts';

interface Head extends TextTotals {
  /** The first key of each dictionary block. */
  readonly fences: readonly string[];
  readonly byteLength: number;
}

const blocksAtOnce = 16;
/** The number of postings that are read together, unless a single word has more. */
const postingsAtOnce = 200_000;

/** The inverted index of one attribute in a segment on disk. `stored-words.ts` describes the format. */
export class StoredText implements InvertedText {
  readonly slots: number;
  readonly cache: SegmentCache;
  readonly #blocks: SegmentBlocks;
  readonly #sections: Sections;

  constructor(blocks: SegmentBlocks, attribute: number) {
    this.#blocks = blocks;
    this.#sections = sectionsOf(attribute);
    this.slots = blocks.count;
    this.cache = blocks.cache;
  }

  *select(test: TermTest, _end: number, meter: Meter): Reads<SelectedWords> {
    const words = yield* this.#wordsFor(test, meter);
    const union = new PostingUnion(meter);
    for (const some of inGroups(words))
      for (const [i, bytes] of (yield* this.#bytesOf(some, 'postings')).entries()) {
        yield* union.add(yield* decodePostings(bytes, some[i]!.documents, meter));
        if (meter.work(10)) yield;
      }
    return { postings: yield* union.finish(), positions: () => this.#positionsOf(words) };
  }

  *positions(test: TermTest, meter: Meter): Reads<PositionReader> {
    return yield* this.#positionsOf(yield* this.#wordsFor(test, meter));
  }

  *lengths(): Reads<Uint32Array> {
    const decode = ({ buffer }: Uint8Array): Uint32Array => new Uint32Array(buffer);
    return (yield* this.#blocks.cached(this.#sections.head, [1], decode))[0]!;
  }

  totals(): Reads<TextTotals> {
    return this.#head();
  }

  /** Uses only the blocks that are cached. A missing block is loaded for the next estimate. */
  estimate(terms: readonly string[], prefix: string | undefined): number {
    const steps = this.#count(terms, prefix);
    for (;;) {
      const { done, value } = steps.next();
      if (done === true) return value;
      if (value === undefined) continue;
      finishLater(steps, value).catch(() => undefined);
      return this.slots / 100;
    }
  }

  *words(newSlots: Int32Array): Reads<WordSource> {
    const nextBlock = this.#blocks.sequence(this.#sections.dictionary);
    const nextPostings = this.#blocks.sequence(this.#sections.postings);
    let blocksLeft = (yield* this.#head()).fences.length;
    let groups: StoredWord[][] = [];
    return {
      newSlots,
      *next() {
        if (groups.length === 0 && blocksLeft-- > 0)
          groups = inGroups(readWords(yield* nextBlock()));
        const words = groups.shift() ?? [];
        for (const [i, word] of words.entries())
          if (word.block >= 0)
            words[i] = {
              ...word,
              postings: yield* nextPostings(),
              positions: yield* nextPostings(),
            };
        return words;
      },
    };
  }

  *#count(terms: readonly string[], prefix: string | undefined): Reads<number> {
    let [documents, seen] = [0, 0];
    const starts = [...terms.map((term) => `${term}\0`), ...(prefix === undefined ? [] : [prefix])];
    for (const start of starts)
      yield* this.#scan(keyTag.word + start, unmetered, (words) => {
        for (const word of words) documents += word.documents;
        return (seen += words.length) < estimatedMax;
      });
    return documents;
  }

  *#wordsFor({ terms, forms, ...test }: TermTest, meter: Meter): Reads<StoredWord[]> {
    const words = new Map<string, StoredWord>();
    const referred = new Set<string>();
    const add = (word: StoredWord): void =>
      void (word.documents > 0 ? words.set(word.key, word) : referred.add(restOf(word)));
    for (const term of terms ?? [])
      for (const tag of [keyTag.word, keyTag.alias])
        yield* this.#scan(`${tag}${term}\0`, meter, (found) => {
          for (const word of found) if (word.nameLength === term.length) add(word);
        });
    if (terms === undefined) yield* this.#accept(keyTag.word, test, add, meter);
    if (forms !== undefined) {
      const addUnstemmed = (word: StoredWord): void =>
        restOf(word) === '' ? add(word) : undefined;
      yield* this.#accept(keyTag.word, forms, addUnstemmed, meter);
      yield* this.#accept(keyTag.form, forms, add, meter);
    }
    for (const key of referred)
      if (!words.has(key))
        yield* this.#scan(key, meter, ([first]) => {
          if (first?.key === key) add(first);
          return first === undefined;
        });
    return [...words.values()];
  }

  /** Passes the entries of one kind whose name a test accepts to `add`. */
  *#accept(
    tag: string,
    test: Pick<TermTest, 'prefix' | 'accepts' | 'rejectedPrefixOf'>,
    add: (word: StoredWord) => void,
    meter: Meter,
  ): Reads<void> {
    const start = tag + test.prefix;
    const { dictionary } = this.#sections;
    for (const numbers of yield* this.#blocksFor(start))
      for (const { words } of yield* this.#blocks.cached(dictionary, numbers, decodeDictionary))
        for (
          let i = firstFrom(words.length, (n) => words[n]!.key >= start);
          words[i]?.key.startsWith(start) === true;
        ) {
          if (meter.work(10)) yield;
          const word = words[i++]!;
          const result = test.accepts(nameOf(word), meter);
          if (result === true || (result !== false && (yield* result))) add(word);
          else {
            const rejected = test.rejectedPrefixOf?.(nameOf(word));
            if (rejected !== undefined) i = endOfPrefix(words, i, rejected);
          }
        }
  }

  /** Passes the entries whose key begins with `start` to `visit`, until it returns false. */
  *#scan(
    start: string,
    meter: Meter,
    visit: (words: readonly StoredWord[]) => boolean | void,
  ): Reads<void> {
    for (const numbers of yield* this.#blocksFor(start)) {
      if (visit(yield* this.#entries(numbers, start)) === false) return;
      if (meter.work(50)) yield;
    }
  }

  /** Returns the dictionary blocks that can have keys that begin with `start`, in groups to read together. */
  *#blocksFor(start: string): Reads<number[][]> {
    const { fences } = yield* this.#head();
    const first = firstFrom(fences.length, (i) => fences[i]! > start) - 1;
    const groups: number[][] = first < 0 ? [] : [[first]];
    for (let number = first + 1; fences[number]?.startsWith(start) === true; number++)
      if (groups.length > 0 && groups.at(-1)!.length < blocksAtOnce) groups.at(-1)!.push(number);
      else groups.push([number]);
    return groups;
  }

  *#entries(numbers: readonly number[], start: string): Reads<StoredWord[]> {
    const found: StoredWord[] = [];
    const { dictionary } = this.#sections;
    for (const { words } of yield* this.#blocks.cached(dictionary, numbers, decodeDictionary)) {
      let i = firstFrom(words.length, (n) => words[n]!.key >= start);
      for (; words[i]?.key.startsWith(start) === true; i++) found.push(words[i]!);
    }
    return found;
  }

  *#head(): Reads<Head> {
    return (yield* this.#blocks.cached(this.#sections.head, [0], decodeHead))[0]!;
  }

  *#bytesOf(words: readonly StoredWord[], part: 'postings' | 'positions'): Reads<Uint8Array[]> {
    const offset = part === 'postings' ? 0 : 1;
    const numbers = words.filter(({ block }) => block >= 0).map(({ block }) => block + offset);
    const read = yield* this.#blocks.cached(this.#sections.postings, numbers, (bytes) => bytes);
    return words.map((word) => (word.block < 0 ? word[part] : read.shift()!));
  }

  *#positionsOf(words: readonly StoredWord[]): Reads<PositionReader> {
    const decoders: PostingDecoder[] = [];
    for (const some of inGroups(words)) {
      const postings = yield* this.#bytesOf(some, 'postings');
      const positions = yield* this.#bytesOf(some, 'positions');
      postings.forEach((bytes, i) => decoders.push(new PostingDecoder(bytes, positions[i])));
    }
    const bySlot = new ScoreHeap();
    decoders.forEach((decoder, i) => decoder.next() && bySlot.push(i, decoder.slot));
    const terms = words.map(nameOf);
    return (slot, byTerm) => {
      const found: number[] = [];
      while (bySlot.lowest <= slot) {
        const i = bySlot.pop();
        const decoder = decoders[i]!;
        const start = found.length;
        for (; decoder.slot <= slot; decoder.next())
          if (decoder.slot === slot) decoder.readPositions(found);
        if (found.length > start) byTerm?.set(terms[i]!, found.slice(start));
        if (decoder.slot !== noSlot) bySlot.push(i, decoder.slot);
      }
      return decoders.length > 1 ? found.sort((a, b) => a - b) : found;
    };
  }
}

async function finishLater(steps: Reads<unknown>, pending: Promise<unknown>): Promise<void> {
  await pending;
  for (const step of steps) await step;
}

/** Returns the first number below `end` for which a monotonic condition holds, or `end`. */
function firstFrom(end: number, holds: (i: number) => boolean): number {
  let [low, high] = [0, end];
  while (low < high) {
    const middle = (low + high) >> 1;
    if (holds(middle)) high = middle;
    else low = middle + 1;
  }
  return low;
}

/** Skips the entries from `start` on that are of the same kind as the one before, and whose name has a prefix. */
function endOfPrefix(words: readonly StoredWord[], start: number, prefix: string): number {
  const key = words[start - 1]!.key.slice(0, 1 + prefix.length);
  if (words[start]?.key.startsWith(key) !== true) return start;
  return start + firstFrom(words.length - start, (n) => !words[start + n]!.key.startsWith(key));
}

function inGroups(words: readonly StoredWord[]): StoredWord[][] {
  const groups: StoredWord[][] = [];
  let postings = Infinity;
  for (const word of words) {
    if ((postings += word.documents + 500) > postingsAtOnce) {
      groups.push([]);
      postings = word.documents;
    }
    groups.at(-1)!.push(word);
  }
  return groups;
}

function* decodePostings(bytes: Uint8Array, documents: number, meter: Meter): Steps<PostingList> {
  const list = new PostingList(documents);
  for (const from = new PostingDecoder(bytes); from.next();) {
    list.add(from.slot, from.count, from.textLength);
    if (meter.work(1)) yield;
  }
  return list;
}

function decodeDictionary(bytes: Uint8Array): {
  readonly words: readonly StoredWord[];
  readonly byteLength: number;
} {
  const words = readWords(bytes);
  return {
    words,
    byteLength: words.reduce((sum, { key }) => sum + 320 + key.length, bytes.length),
  };
}

function decodeHead(bytes: Uint8Array): Head {
  const from = new ByteReader(bytes);
  const [documents, words] = [from.varint(), from.varint()];
  const fences: string[] = [];
  while (!from.isAtEnd) fences.push(readKey(from, ''));
  return { documents, words, fences, byteLength: 2 * bytes.length + 32 * fences.length };
}
