import { themisError } from '@themisdb/protocol';
import type { Chunk, ChunkOptions, LineError, Place } from './chunk.ts';
import type { TextSource } from './text-source.ts';

export interface JsonOptions extends ChunkOptions {
  /** Whether the values are elements of one array, rather than a sequence of top-level values. */
  readonly isArray: boolean;
}

/**
 * Converts JSON text to NDJSON, one value per line. Values are delimited by scanning brackets and quotes
 * rather than by parsing, so numbers keep their exact digits. The server validates the values.
 */
export async function* jsonChunks(
  source: TextSource,
  options: JsonOptions,
): AsyncIterableIterator<Chunk> {
  const scanner = new ValueScanner(options);
  for await (const piece of source.read(options.start.bytes, options.chunkBytes)) {
    scanner.push(piece);
    if (scanner.readyBytes >= options.chunkBytes) yield scanner.take();
  }
  scanner.finish();
  yield scanner.take();
}

const code = {
  newline: 0x0a,
  carriageReturn: 0x0d,
  space: 0x20,
  quote: 0x22,
  comma: 0x2c,
  openArray: 0x5b,
  backslash: 0x5c,
  closeArray: 0x5d,
  openObject: 0x7b,
  closeObject: 0x7d,
} as const;

const valueBytesMax = 64 * 1024 * 1024;
const lineEnd = Buffer.from('\n');

class ValueScanner {
  /** The nesting depth of the values to import: 1 if they are elements of an array, and otherwise 0. */
  readonly #floor: number;
  #depth: number;
  #isInString = false;
  #isEscaped = false;
  #hasOutside = false;
  #isAfterReturn = false;
  /** The position of the next byte. */
  #at: { bytes: number; line: number };
  readonly #start: Place;
  /** The position after the last complete value. */
  #end: Place;
  /** The value being scanned, and the line it starts on. */
  #value: Buffer[] = [];
  #valueBytes = 0;
  #valueLine = 0;
  #ready: Buffer[] = [];
  #lines: number[] = [];
  #refused: LineError[] = [];
  readyBytes = 0;

  constructor({ start, isArray }: JsonOptions) {
    this.#floor = isArray ? 1 : 0;
    this.#depth = isArray && start.bytes > 0 ? 1 : 0;
    this.#at = { ...start };
    this.#start = start;
    this.#end = start;
  }

  push(piece: Buffer): void {
    const { bytes } = this.#at;
    let from = this.#valueBytes > 0 ? 0 : -1;
    const endValue = (to: number): void => {
      this.#keep(piece.subarray(from, to));
      from = -1;
      this.#finishValue({ bytes: bytes + to, line: this.#at.line });
    };
    for (let i = 0; i < piece.length; i++) {
      const byte = piece[i]!;
      if (this.#isInString) {
        this.#stepInString(byte);
        // A raw newline in a string is invalid JSON, but it would also split the value over two NDJSON lines.
        // Replace it with a carriage return. The value then stays on one line, and the server still rejects
        // it as invalid.
        if (byte === code.newline) piece[i] = code.carriageReturn;
      } else if (byte <= code.space) {
        if (from >= 0 && this.#depth === this.#floor) endValue(i);
        if (byte === code.newline) piece[i] = code.space;
      } else if (this.#isBetween(byte)) {
        if (from >= 0) endValue(i);
        this.#end = { bytes: bytes + i + 1, line: this.#at.line };
      } else {
        if (from < 0) {
          from = i;
          this.#valueLine = this.#at.line;
        }
        if (this.#step(byte)) endValue(i + 1);
      }
      if (byte === code.carriageReturn || (byte === code.newline && !this.#isAfterReturn))
        this.#at.line++;
      this.#isAfterReturn = byte === code.carriageReturn;
    }
    if (from >= 0) this.#keep(piece.subarray(from));
    this.#at.bytes += piece.length;
  }

  finish(): void {
    if (this.#valueBytes > 0) this.#finishValue(this.#at);
    else if (this.#depth !== 0 && this.#at.bytes > this.#start.bytes)
      this.#refuse('the array is not closed: the end of the file may be missing');
    this.#end = { ...this.#at };
  }

  take(): Chunk {
    const lines = this.#lines;
    const chunk = {
      ndjson: Buffer.concat(this.#ready),
      lineOf: (index: number) => lines[index - 1]!,
      refused: this.#refused,
      end: this.#end,
    };
    this.#ready = [];
    this.#lines = [];
    this.#refused = [];
    this.readyBytes = 0;
    return chunk;
  }

  #stepInString(byte: number): void {
    if (this.#isEscaped) this.#isEscaped = false;
    else if (byte === code.backslash) this.#isEscaped = true;
    else if (byte === code.quote) this.#isInString = false;
  }

  /**
   * Whether the byte lies between values: a comma, one of the array's brackets, or text outside the
   * array.
   */
  #isBetween(byte: number): boolean {
    if (this.#floor === 0 || this.#depth > 1) return false;
    if (this.#depth === 1) {
      if (byte === code.closeArray) this.#depth = 0;
      return byte === code.comma || byte === code.closeArray;
    }
    if (byte === code.openArray) this.#depth = 1;
    else if (!this.#hasOutside) {
      this.#hasOutside = true;
      this.#refuse('there is text outside the array');
    }
    return true;
  }

  /** Consumes one byte and returns whether it ends a value. */
  #step(byte: number): boolean {
    if (byte === code.quote) this.#isInString = true;
    else if (byte === code.openArray || byte === code.openObject) this.#depth++;
    else if (byte === code.closeArray || byte === code.closeObject) {
      this.#depth = Math.max(this.#floor, this.#depth - 1);
      return this.#depth === this.#floor;
    }
    return false;
  }

  #keep(bytes: Buffer): void {
    this.#value.push(bytes);
    this.#valueBytes += bytes.length;
    if (this.#valueBytes <= valueBytesMax) return;
    throw themisError('LIMIT_EXCEEDED', {
      message: `the value that begins in line ${this.#valueLine} does not end within ${valueBytesMax} bytes; is a quote or a bracket missing?`,
      details: { line: this.#valueLine, max: valueBytesMax },
    });
  }

  #finishValue(end: Place): void {
    this.#ready.push(...this.#value, lineEnd);
    this.readyBytes += this.#valueBytes + 1;
    this.#lines.push(this.#valueLine);
    this.#value = [];
    this.#valueBytes = 0;
    this.#end = { ...end };
  }

  #refuse(message: string): void {
    this.#refused.push({ line: this.#at.line, error: { code: 'BAD_JSON', message } });
  }
}
