/** Reads a text from left to right, for the input routines of types that have a grammar. */
import { utf8Encode } from '@themisdb/base';
import { LRUCache } from 'lru-cache';
import { mustFitBudget } from '../budget.ts';
import { sqlError } from '../errors.ts';
import { decodeText, invalidBinary, quoted, isSpace } from './define.ts';

export class Scanner {
  readonly text: string;
  at = 0;

  constructor(text: string) {
    this.text = text;
  }

  get isAtEnd(): boolean {
    return this.at >= this.text.length;
  }

  /** Consumes a match of a sticky pattern. */
  read(pattern: RegExp): RegExpExecArray | undefined {
    pattern.lastIndex = this.at;
    const match = pattern.exec(this.text) ?? undefined;
    if (match !== undefined) this.at = pattern.lastIndex;
    return match;
  }

  skipSpace(): this {
    while (isSpace(this.text[this.at])) this.at++;
    return this;
  }

  /** Consumes white space, and then `token` if it follows. */
  accept(token: string): boolean {
    const isNext = this.text.startsWith(token, this.skipSpace().at);
    if (isNext) this.at += token.length;
    return isNext;
  }

  /** Consumes the characters before the next one that `stop` matches. A backslash escapes any character. */
  until(stop: RegExp): string {
    const { text } = this;
    let [start, result] = [this.at, ''];
    for (; this.at < text.length && !stop.test(text[this.at]!); this.at++) {
      if (text[this.at] !== '\\') continue;
      result += text.slice(start, this.at);
      start = ++this.at;
      if (this.isAtEnd) throw sqlError('42601', `there is no escaped character: ${quoted(text)}`);
    }
    return result + text.slice(start, this.at);
  }
}

/** Reads the fields of a binary value, and fails with 22P03 beyond its end. */
export class BinaryReader {
  readonly #bytes: Uint8Array;
  #at = 0;

  constructor(bytes: Uint8Array) {
    this.#bytes = bytes;
  }

  get isAtEnd(): boolean {
    return this.#at === this.#bytes.length;
  }

  take(length: number): Uint8Array {
    if (length < 0 || this.#at + length > this.#bytes.length) throw invalidBinary();
    return this.#bytes.subarray(this.#at, (this.#at += length));
  }

  /** Only an integer of four bytes has a sign. */
  integer(length: number): number {
    return this.take(length).reduce((value, byte) => (value << 8) | byte, 0);
  }

  /** A text that ends with a zero byte. */
  text(): string {
    const text = decodeText(this.take(this.#bytes.indexOf(0, this.#at) - this.#at));
    this.#at++;
    return text;
  }

  /** Reads a count of `countBytes` bytes, and that many items. */
  list<T>(countBytes: number, read: () => T): T[] {
    const [count, items] = [this.integer(countBytes), [] as T[]];
    mustFitBudget(4 * this.#bytes.length);
    while (items.length < count) items.push(read());
    return items;
  }
}

export function bigEndian(value: number, length: number): Uint8Array {
  return Uint8Array.from({ length }, (_, i) => value >> (8 * (length - 1 - i)));
}

export function byteLength(text: string): number {
  return /[^\0-\x7f]/.test(text) ? utf8Encode(text).length : text.length;
}

/** Remembers the trees of short texts, because a scan evaluates the same query for each row. */
export function cachedParser<Tree>(parse: (text: string) => Tree): (text: string) => Tree {
  const cache = new LRUCache<string, readonly [Tree]>({
    max: 256,
    maxSize: 2 ** 18,
    sizeCalculation: (_, text) => text.length + 1,
  });
  return (text) => {
    let known = cache.get(text);
    if (known === undefined) cache.set(text, (known = [parse(text)]));
    return known[0];
  };
}
