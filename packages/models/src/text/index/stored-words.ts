// The format of an attribute's words on disk.
//
// The dictionary is sorted by key, and has three kinds of entries:
//
// | Key | Meaning |
// |---|---|
// | `0` term NUL form | A word, with its postings. The form is empty if it equals the term. |
// | `1` form NUL key | Leads from a form that differs from its term to the word. |
// | `2` alias NUL key | Leads from an alias to the word. |
//
// A posting is the varint (slot increase × 2 + whether the count is 1), the count unless it is 1, and the length of
// the text. The positions are stored separately, as varint increases within each document. Short postings and their
// positions are part of the dictionary entry, and long ones are two blocks.
import { ByteReader, ByteWriter } from '@themisdb/base';
import type { Spelling } from '../analyzer.ts';
import { noSlot } from './posting-list.ts';

export const keyTag = { word: '0', form: '1', alias: '2' } as const;

/** The blocks of one attribute. */
export interface Sections {
  /** Block 0 has the totals and the first key of each dictionary block. Block 1 has the length of each text. */
  readonly head: number;
  readonly dictionary: number;
  readonly postings: number;
}

export function sectionsOf(attribute: number): Sections {
  return { head: 3 * attribute, dictionary: 3 * attribute + 1, postings: 3 * attribute + 2 };
}

export interface StoredWord {
  readonly key: string;
  /** The length of the first field of the key, which may itself contain NUL. */
  readonly nameLength: number;
  /** The number of postings, or 0 for an entry that leads to a word. */
  readonly documents: number;
  /** The number of the block with the postings, which precedes the block with the positions, or else -1. */
  readonly block: number;
  readonly postings: Uint8Array;
  readonly positions: Uint8Array;
}

const none = new Uint8Array(0);

export function wordKey({ term, form = term }: Spelling): string {
  return `${keyTag.word}${term}\0${form === term ? '' : form}`;
}

/** Returns the entries that lead to a word. */
export function referencesTo(spelling: Spelling): StoredWord[] {
  const { term, form = term, alias = term } = spelling;
  const reference = (tag: string, name: string): StoredWord[] => {
    if (name === term) return [];
    const key = `${tag}${name}\0${wordKey(spelling)}`;
    return [
      { key, nameLength: name.length, documents: 0, block: -1, postings: none, positions: none },
    ];
  };
  return [...reference(keyTag.form, form), ...reference(keyTag.alias, alias)];
}

/** Returns the term, form or alias under which an entry is sorted. */
export function nameOf({ key, nameLength }: StoredWord): string {
  return key.slice(1, 1 + nameLength);
}

/** Returns the second field of a key: the form of a word, or the key of the word to which the entry leads. */
export function restOf({ key, nameLength }: StoredWord): string {
  return key.slice(nameLength + 2);
}

/** Writes a key as the number of UTF-16 units that it shares with the previous key, followed by its other units. */
export function writeKey(out: ByteWriter, key: string, previous: string): void {
  let shared = 0;
  while (shared < key.length && key.charCodeAt(shared) === previous.charCodeAt(shared)) shared++;
  out.varint(shared);
  out.varint(key.length - shared);
  for (let i = shared; i < key.length; i++) out.varint(key.charCodeAt(i));
}

export function readKey(from: ByteReader, previous: string): string {
  let key = previous.slice(0, from.varint());
  for (let left = from.varint(); left > 0;) {
    const units: number[] = [];
    for (; left > 0 && units.length < 1024; left--) units.push(from.varint());
    key += String.fromCharCode(...units);
  }
  return key;
}

export function writeWord(out: ByteWriter, word: StoredWord, previous: string): void {
  writeKey(out, word.key, previous);
  out.varint(word.nameLength);
  out.varint(word.documents);
  if (word.documents === 0) return;
  out.varint(word.block + 1);
  if (word.block >= 0) return;
  out.sized(word.postings);
  out.sized(word.positions);
}

/** Decodes a block of the dictionary. */
export function readWords(bytes: Uint8Array): StoredWord[] {
  const words: StoredWord[] = [];
  for (let from = new ByteReader(bytes), key = ''; !from.isAtEnd;) {
    key = readKey(from, key);
    const nameLength = from.varint();
    const documents = from.varint();
    const block = documents === 0 ? -1 : from.varint() - 1;
    const isInline = documents > 0 && block < 0;
    const postings = isInline ? from.sized() : none;
    const positions = isInline ? from.sized() : none;
    words.push({ key, nameLength, documents, block, postings, positions });
  }
  return words;
}

/** Encodes the postings of one word after another. */
export class PostingEncoder {
  documents = 0;
  readonly postings: ByteWriter = new ByteWriter();
  readonly positions: ByteWriter = new ByteWriter();
  #slot = 0;

  /** Begins the next word. With `keepsBytes`, its bytes are appended to those of the earlier words. */
  begin(keepsBytes: boolean): void {
    this.documents = this.#slot = 0;
    if (!keepsBytes) this.postings.length = this.positions.length = 0;
  }

  add(slot: number, count: number, textLength: number): void {
    this.postings.varint(2 * (slot - this.#slot) + (count === 1 ? 1 : 0));
    if (count !== 1) this.postings.varint(count);
    this.postings.varint(textLength);
    this.#slot = slot;
    this.documents++;
  }
}

/** Decodes the postings of a word. It starts before the first one. */
export class PostingDecoder {
  slot = 0;
  count = 0;
  textLength = 0;
  readonly #postings: Uint8Array;
  readonly #positions: Uint8Array;
  #at = 0;
  #positionAt = 0;
  /** The number of positions before those of the current document that have not been read. */
  #skipped = 0;

  constructor(postings: Uint8Array, positions: Uint8Array = none) {
    this.#postings = postings;
    this.#positions = positions;
  }

  /** Returns false at the end, where `slot` becomes `noSlot`. */
  next(): boolean {
    if (this.#at >= this.#postings.length) {
      this.slot = noSlot;
      return false;
    }
    this.#skipped += this.count;
    const code = this.#varint();
    this.slot += code >>> 1;
    this.count = (code & 1) === 1 ? 1 : this.#varint();
    this.textLength = this.#varint();
    return true;
  }

  /** Appends the positions in the current document to a list. Call this at most once for a document. */
  readPositions(list: number[]): void {
    const from = new ByteReader(this.#positions.subarray(this.#takePositions(), this.#positionAt));
    for (let position = 0; !from.isAtEnd;) list.push((position += from.varint()));
  }

  /** Like `readPositions`, but keeps them encoded. */
  copyPositions(out: ByteWriter): void {
    const start = this.#takePositions();
    out.reserve(this.#positionAt - start);
    for (let i = start; i < this.#positionAt; i++) out.bytes[out.length++] = this.#positions[i]!;
  }

  /** Advances beyond the positions of the current document, and returns their start. */
  #takePositions(): number {
    const bytes = this.#positions;
    let at = this.#positionAt;
    for (let left = this.#skipped; left > 0; at++) if (bytes[at]! < 0x80) left--;
    const start = at;
    for (let left = this.count; left > 0; at++) if (bytes[at]! < 0x80) left--;
    this.#positionAt = at;
    this.#skipped = -this.count;
    return start;
  }

  #varint(): number {
    const bytes = this.#postings;
    let value = 0;
    for (let shift = 0; ; shift += 7) {
      const byte = bytes[this.#at++]!;
      value |= (byte & 0x7f) << shift;
      if (byte < 0x80) return value;
    }
  }
}
