import type { Value } from '@themisdb/base';
import { themisError } from './errors.ts';
import { decodeUtf8, JsonParser, type ChargeBytes, type JsonLimits } from './json.ts';

/** A parsed line: its value or its error. Blank lines are not reported. */
export type NdjsonLine =
  | { readonly line: number; readonly value: Value }
  | { readonly line: number; readonly error: unknown };

/** Receives lines in order. */
export interface NdjsonSink {
  /** Called before a line is parsed; return true to handle it yourself. `bytes` belongs to the reader. */
  take?(line: number, bytes: Uint8Array, start: number, end: number): boolean;
  add(line: NdjsonLine): void;
  /** Called with the memory that the next line uses, while that line is buffered and parsed. */
  readonly charge?: ChargeBytes | undefined;
}

/**
 * Parses newline-delimited JSON from arbitrarily split chunks. `push` returns the lines that a chunk
 * completes, and `finish` returns any line after the last newline. Line numbers start at 1.
 *
 * An invalid line is reported and skipped, with an error position relative to the start of the line. A line
 * that exceeds `lineBytesMax` bytes is also skipped, and reported as LIMIT_EXCEEDED. The reader may keep a
 * reference to a chunk until the chunk's last line is complete.
 */
export class NdjsonReader {
  readonly #parser: JsonParser;
  readonly #lineBytesMax: number;
  /** Chunks without a newline since the last complete line. */
  #open: Uint8Array[] = [];
  #openBytes = 0;
  #line = 0;
  /** True while the rest of a line that was too long is being skipped. */
  #isTooLong = false;

  constructor(options: { readonly lineBytesMax: number; readonly limits?: Partial<JsonLimits> }) {
    this.#lineBytesMax = options.lineBytesMax;
    this.#parser = new JsonParser(options.limits);
  }

  /** The size of the line that has not ended yet. */
  get openBytes(): number {
    return this.#openBytes;
  }

  push(chunk: Uint8Array): NdjsonLine[] {
    const out: NdjsonLine[] = [];
    this.pushTo({ add: (line) => out.push(line) }, chunk);
    return out;
  }

  finish(): NdjsonLine[] {
    const out: NdjsonLine[] = [];
    this.finishTo({ add: (line) => out.push(line) });
    return out;
  }

  /** Like `push`, but passes the lines to `sink`. */
  pushTo(sink: NdjsonSink, chunk: Uint8Array): void {
    const rest = this.#isTooLong ? this.#skip(sink, chunk) : chunk;
    const last = rest.lastIndexOf(newline);
    if (last === -1) {
      this.#keep(rest, sink);
      return;
    }
    const block = this.#take(rest.subarray(0, last + 1));
    this.#readBlock(block, sink);
    if (last + 1 < rest.length) this.#keep(rest.subarray(last + 1), sink);
  }

  finishTo(sink: NdjsonSink): void {
    if (this.#isTooLong) this.#refuseLong(sink);
    else this.#readBlock(this.#take(new Uint8Array(0)), sink);
  }

  #keep(bytes: Uint8Array, sink: NdjsonSink): void {
    if (this.#isTooLong) return;
    sink.charge?.(bytes.length + chunkBytes);
    this.#open.push(bytes);
    this.#openBytes += bytes.length;
    if (this.#openBytes <= this.#lineBytesMax) return;
    this.#isTooLong = true;
    this.#open = [];
    this.#openBytes = 0;
  }

  /** Skips the rest of a line that is too long, and returns the bytes after its end. */
  #skip(sink: NdjsonSink, chunk: Uint8Array): Uint8Array {
    const end = chunk.indexOf(newline);
    if (end === -1) return new Uint8Array(0);
    this.#refuseLong(sink);
    return chunk.subarray(end + 1);
  }

  #refuseLong(sink: NdjsonSink): void {
    this.#isTooLong = false;
    const line = ++this.#line;
    const error = themisError('LIMIT_EXCEEDED', {
      message: `the line is longer than ${this.#lineBytesMax} bytes`,
      details: { limit: 'line', max: this.#lineBytesMax },
    });
    sink.add({ line, error });
  }

  /** Concatenates the buffered chunks and `tail`, and empties the buffer. */
  #take(tail: Uint8Array): Uint8Array {
    if (this.#open.length === 0) return tail;
    const block = new Uint8Array(this.#openBytes + tail.length);
    let at = 0;
    for (const part of this.#open) {
      block.set(part, at);
      at += part.length;
    }
    block.set(tail, at);
    this.#open = [];
    this.#openBytes = 0;
    return block;
  }

  #readBlock(block: Uint8Array, sink: NdjsonSink): void {
    if (sink.take === undefined) this.#parseBlock(block, sink);
    else
      for (let start = 0; start < block.length;) {
        let end = block.indexOf(newline, start);
        if (end === -1) end = block.length;
        if (sink.take(this.#line + 1, block, start, end)) this.#line++;
        else this.#parseBytes(block.subarray(start, end), sink);
        start = end + 1;
      }
  }

  /**
   * Parses a block of lines. The block is decoded in one call, or line by line if it contains invalid
   * UTF-8, so that only the affected line fails.
   */
  #parseBlock(block: Uint8Array, sink: NdjsonSink): void {
    let text: string;
    try {
      text = decodeUtf8(block);
    } catch {
      for (const bytes of splitLines(block)) this.#parseBytes(bytes, sink);
      return;
    }
    let start = 0;
    while (start < text.length) {
      let end = text.indexOf('\n', start);
      if (end === -1) end = text.length;
      this.#parseLine(text, start, end, sink);
      start = end + 1;
    }
  }

  #parseBytes(bytes: Uint8Array, sink: NdjsonSink): void {
    let text: string;
    try {
      text = decodeUtf8(bytes);
    } catch (error) {
      sink.add({ line: ++this.#line, error });
      return;
    }
    this.#parseLine(text, 0, text.length, sink);
  }

  #parseLine(text: string, start: number, end: number, sink: NdjsonSink): void {
    const line = ++this.#line;
    if (isBlank(text, start, end)) return;
    let value: Value;
    try {
      value = this.#parser.parse(text, start, end, sink.charge);
    } catch (error) {
      sink.add({ line, error });
      return;
    }
    sink.add({ line, value });
  }
}

const newline = 0x0a;
/** The estimated heap overhead of one buffered chunk, in bytes. */
const chunkBytes = 256;

function isBlank(text: string, start: number, end: number): boolean {
  for (let at = start; at < end; at++) {
    const code = text.charCodeAt(at);
    if (code !== 0x20 && code !== 0x0d && code !== 0x09) return false;
  }
  return true;
}

function* splitLines(block: Uint8Array): Generator<Uint8Array> {
  let start = 0;
  while (start < block.length) {
    let end = block.indexOf(newline, start);
    if (end === -1) end = block.length;
    yield block.subarray(start, end);
    start = end + 1;
  }
}
