import { ByteWriter, type Meter, type Reads } from '@themisdb/base';
import type { SegmentOutput } from '@themisdb/storage';
import type { InvertedText, WordSource } from './inverted-text.ts';
import { noSlot } from './posting-list.ts';
import {
  PostingDecoder,
  PostingEncoder,
  restOf,
  sectionsOf,
  writeKey,
  writeWord,
  type Sections,
  type StoredWord,
} from './stored-words.ts';

const dictionaryBlockBytes = 4096;
/** Postings and positions up to this size are stored in the dictionary. */
const inlineBytesMax = 512;
const postingsAtOnce = 32_768;

export interface TextSource {
  readonly text: InvertedText;
  readonly newSlots: Int32Array;
}

interface WordCursor {
  readonly source: WordSource;
  words: readonly StoredWord[];
  at: number;
}

/** Writes one attribute of a new segment, by merging the sorted words of its sources. */
export function* writeText(
  sources: readonly TextSource[],
  attribute: number,
  out: SegmentOutput,
  meter: Meter,
): Reads<void> {
  const sections = sectionsOf(attribute);
  const dictionary = new DictionaryWriter(out, sections);
  yield* dictionary.begin(sources, meter);
  let cursors: WordCursor[] = [];
  for (const { text, newSlots } of sources) {
    const source = yield* text.words(newSlots, meter);
    cursors.push({ source, words: yield* source.next(), at: 0 });
  }
  const encoder = new PostingEncoder();
  /** The stemmed words that no document has any more. All words precede the entries that lead to them. */
  const vanished = new Set<string>();
  while ((cursors = cursors.filter(({ words }) => words.length > 0)).length > 0) {
    let word = cursors[0]!.words[cursors[0]!.at]!;
    for (const { words, at } of cursors) if (words[at]!.key < word.key) word = words[at]!;
    const holders = cursors.filter(({ words, at }) => words[at]!.key === word.key);
    let work = 50 + (word.postings.length >> 3);
    if (word.documents === 0) {
      if (!vanished.has(restOf(word))) yield* dictionary.add(word);
    } else if (holders.length === 1 && holders[0]!.source.newSlots === undefined) {
      yield* dictionary.addWord(word);
    } else {
      const runs = holders.map(
        ({ source, words, at }) => new SourcePostings(words[at]!, source.newSlots),
      );
      encoder.begin(false);
      while (mergePostings(runs, encoder)) yield;
      const [postings, positions] = [encoder.postings.subarray(), encoder.positions.subarray()];
      const { documents } = encoder;
      work += 2 * documents;
      if (documents > 0)
        yield* dictionary.addWord({
          key: word.key,
          nameLength: word.nameLength,
          documents,
          postings,
          positions,
        });
      else if (restOf(word) !== '') vanished.add(word.key);
    }
    if (meter.work(work)) yield;
    for (const cursor of holders)
      if (++cursor.at === cursor.words.length)
        Object.assign(cursor, { words: yield* cursor.source.next(), at: 0 });
  }
  yield* dictionary.finish();
}

/** The postings of a word in one source, without the documents that the new segment lacks. */
class SourcePostings {
  slot = 0;
  readonly decoder: PostingDecoder;
  readonly #newSlots: Int32Array | undefined;

  constructor({ postings, positions }: StoredWord, newSlots: Int32Array | undefined) {
    this.decoder = new PostingDecoder(postings, positions);
    this.#newSlots = newSlots;
    this.next();
  }

  next(): void {
    const { decoder } = this;
    do this.slot = decoder.next() ? (this.#newSlots?.[decoder.slot] ?? decoder.slot) : noSlot;
    while (this.slot < 0);
  }
}

/** Copies the next postings in slot order, and returns true if more may remain. */
function mergePostings(runs: readonly SourcePostings[], encoder: PostingEncoder): boolean {
  for (let left = postingsAtOnce; left > 0; left--) {
    let least = runs[0]!;
    for (let i = 1; i < runs.length; i++) if (runs[i]!.slot < least.slot) least = runs[i]!;
    if (least.slot === noSlot) return false;
    const { decoder } = least;
    encoder.add(least.slot, decoder.count, decoder.textLength);
    decoder.copyPositions(encoder.positions);
    least.next();
  }
  return true;
}

class DictionaryWriter {
  readonly #out: SegmentOutput;
  readonly #sections: Sections;
  readonly #head = new ByteWriter();
  readonly #block = new ByteWriter(2 * dictionaryBlockBytes);
  #previous = '';
  #blocks = 0;
  #postingBlocks = 0;

  constructor(out: SegmentOutput, sections: Sections) {
    this.#out = out;
    this.#sections = sections;
  }

  /** Writes the lengths of the texts, and their totals. */
  *begin(sources: readonly TextSource[], meter: Meter): Reads<void> {
    const lengths = new Uint32Array(this.#out.count);
    let [documents, words] = [0, 0];
    for (const { text, newSlots } of sources) {
      const old = yield* text.lengths();
      newSlots.forEach((newSlot, slot) => {
        if (newSlot < 0 || old[slot] === 0) return;
        words += lengths[newSlot] = old[slot]!;
        documents++;
      });
      if (meter.work(newSlots.length)) yield;
    }
    this.#head.varint(documents);
    this.#head.varint(words);
    yield* this.#out.put(this.#sections.head, 1, new Uint8Array(lengths.buffer));
  }

  *addWord(word: Omit<StoredWord, 'block'>): Reads<void> {
    const { key, nameLength, documents, postings, positions } = word;
    const block = postings.length + positions.length > inlineBytesMax ? this.#postingBlocks : -1;
    if (block >= 0)
      for (const bytes of [postings, positions])
        yield* this.#out.put(this.#sections.postings, this.#postingBlocks++, bytes);
    yield* this.add({ key, nameLength, documents, block, postings, positions });
  }

  *add(word: StoredWord): Reads<void> {
    if (this.#block.length === 0) writeKey(this.#head, word.key, '');
    writeWord(this.#block, word, this.#previous);
    this.#previous = word.key;
    if (this.#block.length >= dictionaryBlockBytes) yield* this.#flush();
  }

  *finish(): Reads<void> {
    if (this.#block.length > 0) yield* this.#flush();
    yield* this.#out.put(this.#sections.head, 0, this.#head.subarray());
  }

  *#flush(): Reads<void> {
    yield* this.#out.put(this.#sections.dictionary, this.#blocks++, this.#block.subarray());
    this.#block.length = 0;
    this.#previous = '';
  }
}
