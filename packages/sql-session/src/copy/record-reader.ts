import { ByteWriter, utf8Encode } from '@themisdb/base';
import { sqlError, unsupported } from '@themisdb/sql';
import { escapes, type CopyFormat } from './copy-format.ts';

/** Some rows of the input. They are valid until the reader's next call. */
export interface Records {
  readonly bytes: Uint8Array;
  /** The start and the end of each field, row after row. The start of a null is negative. */
  readonly bounds: Int32Array;
  /** The line on which each row ends. */
  readonly lines: readonly number[];
}

const recordBytesMax = 16 * 2 ** 20;

export function mustFit(length: number): number {
  if (length < 0) throw sqlError('22P04', 'invalid field size');
  if (length > recordBytesMax)
    throw sqlError('54000', `a row of COPY is longer than ${recordBytesMax} bytes`);
  return length;
}

/** Splits chunks of any size into the fields of rows, without creating strings. */
export abstract class RecordReader {
  /** The line that is being read. */
  line = 1;
  /** The size of the longest row so far, complete or not. */
  longestBytes = 0;
  protected readonly input: ByteWriter = new ByteWriter(1_024);
  /** The start of the next row. */
  protected start = 0;
  protected hasEnded = false;
  protected readonly width: number;
  #bounds = new Int32Array();
  /** An incomplete row is read again only when its input has doubled, which keeps the work linear. */
  #awaitedBytes = 0;

  constructor(columns: number) {
    this.width = columns;
  }

  /** The size of the input that `take` has not returned. */
  get pendingBytes(): number {
    return this.input.length - this.start;
  }

  /** Undefined stands for the end of the input. */
  push(chunk: Uint8Array | undefined): void {
    const { input, start } = this;
    if (start > 0) input.bytes.copyWithin(0, start, input.length);
    input.length -= start;
    this.start = 0;
    if (chunk === undefined) this.hasEnded = true;
    else input.raw(chunk);
  }

  /** Returns the next complete rows, if there are any. @throws 22P04, 54000 */
  take(rowsMax: number): Records | undefined {
    if (!this.hasEnded && this.pendingBytes < this.#awaitedBytes) return undefined;
    const stride = 2 * this.width;
    const needed =
      stride * Math.min(rowsMax, Math.ceil(this.pendingBytes / (this.width || 1)) + 1) + 2;
    if (this.#bounds.length < needed) this.#bounds = new Int32Array(needed);
    const bounds = this.#bounds;
    const lines: number[] = [];
    let { start } = this;
    while (lines.length < rowsMax && this.readRow(bounds, stride * lines.length)) {
      lines.push(this.line++);
      this.longestBytes = Math.max(this.longestBytes, this.start - start);
      start = this.start;
    }
    if (lines.length < rowsMax) this.longestBytes = Math.max(this.longestBytes, this.pendingBytes);
    this.#awaitedBytes =
      lines.length === rowsMax ? 0 : Math.min(2 * mustFit(this.pendingBytes), recordBytesMax);
    return lines.length === 0 ? undefined : { bytes: this.input.bytes, bounds, lines };
  }

  /** Puts the fields of the row at `start` into `bounds` from `first` on, and moves past it. Returns false if there is no complete row. */
  protected abstract readRow(bounds: Int32Array, first: number): boolean;
}

const [lineFeed, carriageReturn, backslash, period] = [0x0a, 0x0d, 0x5c, 0x2e];

/** Skips bytes other than `a`, `b` and those up to a carriage return, four at a time. It stops before the last byte. */
function skipPlain(view: DataView, start: number, end: number, a: number, b: number): number {
  let at = start;
  for (; at + 4 < end; at += 4) {
    const word = view.getInt32(at, true);
    const x = word ^ (a * 0x01010101);
    const y = word ^ (b * 0x01010101);
    // The lowest bit marks the first byte that is less than what is subtracted from it ("Bit Twiddling Hacks").
    const found = ((x - 0x01010101) | (y - 0x01010101) | (word - 0x0e0e0e0e)) & ~word & 0x80808080;
    if (found !== 0) return at + ((31 - Math.clz32(found & ~(found - 1))) >> 3);
  }
  return at;
}

/** Reads the text and CSV formats. Quotes and escapes are removed in place. */
export class TextReader extends RecordReader {
  readonly #format: CopyFormat;
  readonly #columns: readonly { readonly name: string }[];
  readonly #null: Uint8Array;
  readonly #delimiter: number;
  /** The quote of CSV, or the backslash. */
  readonly #special: number;
  readonly #escape: number;
  #isHeader: boolean;
  #isAfterMarker = false;
  /** Whether the last row contains `#special`. */
  #hasSpecial = false;

  constructor(format: CopyFormat, columns: readonly { readonly name: string }[]) {
    super(columns.length);
    this.#format = format;
    this.#columns = columns;
    this.#null = utf8Encode(format.null);
    this.#delimiter = format.delimiter.charCodeAt(0);
    this.#special = format.isCsv ? format.quote.charCodeAt(0) : backslash;
    this.#escape = format.escape.charCodeAt(0);
    this.#isHeader = format.hasHeader;
  }

  protected readRow(bounds: Int32Array, first: number): boolean {
    const { bytes, length } = this.input;
    if (this.#isAfterMarker) this.start = length;
    const { start } = this;
    const end = start >= length ? first : this.#split(bounds, first);
    if (end === first) return false;
    mustFit(this.start - start);
    this.#isAfterMarker =
      bytes[start] === backslash && bytes[start + 1] === period && bounds[end - 1] === start + 2;
    if (this.#isAfterMarker || this.#isHeader) {
      this.#isHeader = false;
      this.line++;
      return this.readRow(bounds, first);
    }
    if (this.width === 0 && bounds[first + 1] === start) return true;
    const count = (end - first) / 2;
    if (count > this.#columns.length)
      throw sqlError('22P04', 'extra data after last expected column');
    if (count < this.#columns.length)
      throw sqlError('22P04', `missing data for column "${this.#columns[count]!.name}"`);
    const nullLength = this.#null.length;
    for (let at = first; at < end; at += 2)
      if (this.#hasSpecial || bounds[at + 1]! - bounds[at]! === nullLength)
        this.#decode(bounds, at, (at - first) / 2);
    return true;
  }

  /** Finds the fields of a row as they are spelled. Returns their end in `bounds`, or `first` if it is incomplete. */
  #split(bounds: Int32Array, first: number): number {
    const { bytes, view, length } = this.input;
    const delimiter = this.#delimiter;
    const special = this.#special;
    const boundsMax = first + 2 * this.width;
    let to = first;
    let at = this.start;
    let field = at;
    let specialEnd = -1;
    for (; at < length; at++) {
      at = skipPlain(view, at, length, delimiter, special);
      const byte = bytes[at]!;
      if (byte === lineFeed) break;
      if (byte === special) specialEnd = at = this.#format.isCsv ? this.#closingQuote(at) : at + 1;
      else if (byte === delimiter && to < boundsMax) {
        bounds[to++] = field;
        bounds[to++] = at;
        field = at + 1;
      } else if (byte === carriageReturn && at + 1 < length && bytes[at + 1] !== lineFeed)
        throw this.#strayReturn();
    }
    if (at >= length && !this.hasEnded) return first;
    if (specialEnd >= 0) this.#countLines(Math.min(specialEnd + 1, length - 1));
    if (at > length)
      throw sqlError(
        '22P04',
        this.#format.isCsv ? 'unterminated CSV quoted field' : 'the data ends with a backslash',
      );
    const hasReturn = at > field && at - 1 > specialEnd && bytes[at - 1] === carriageReturn;
    bounds[to++] = field;
    bounds[to++] = hasReturn ? at - 1 : at;
    this.#hasSpecial = specialEnd >= 0;
    this.start = Math.min(length, at + 1);
    return to;
  }

  /** Counts the line feeds within the current row, which are quoted or escaped. */
  #countLines(end: number): void {
    const { bytes, view } = this.input;
    for (let at = this.start; at < end; at++) {
      at = skipPlain(view, at, end, lineFeed, lineFeed);
      if (bytes[at] === lineFeed) this.line++;
    }
  }

  /** PostgreSQL takes a carriage return in the first line for the end of all lines. */
  #strayReturn(): Error {
    const hint = `End each line with a line feed, and write a carriage return in a value ${this.#format.isCsv ? 'inside quotes' : 'as \\r'}.`;
    return this.line === 1
      ? unsupported('a line of COPY that ends with only a carriage return', hint)
      : sqlError('22P04', 'literal carriage return found in data', { hint });
  }

  /** Returns the length of the input if the quote is still open there. */
  #closingQuote(opening: number): number {
    const { bytes, view, length } = this.input;
    for (let at = opening + 1; at < length; at++) {
      at = skipPlain(view, at, length, this.#special, this.#escape);
      if (this.#isEscape(bytes, at, length)) at++;
      else if (bytes[at] === this.#special) return at;
    }
    return length;
  }

  #isEscape(bytes: Uint8Array, at: number, end: number): boolean {
    return (
      bytes[at] === this.#escape &&
      at + 1 < end &&
      (bytes[at + 1] === this.#special || bytes[at + 1] === this.#escape)
    );
  }

  #decode(bounds: Int32Array, at: number, column: number): void {
    const { bytes } = this.input;
    const { isCsv, forced } = this.#format;
    const start = bounds[at]!;
    const rawEnd = bounds[at + 1]!;
    const end = isCsv ? this.#unquote(bytes, start, rawEnd) : rawEnd;
    let isNull =
      end - start === this.#null.length &&
      (end === rawEnd
        ? forced.force_not_null?.has(column) !== true
        : forced.force_null?.has(column) === true);
    for (let i = start; isNull && i < end; i++) isNull = bytes[i] === this.#null[i - start];
    if (isNull) bounds[at] = -1;
    else bounds[at + 1] = isCsv ? end : unescape(bytes, start, end);
  }

  /** Returns the new end of the field. */
  #unquote(bytes: Uint8Array, start: number, end: number): number {
    let to = start;
    for (let at = start, isQuoted = false; at < end; at++) {
      const plainEnd = skipPlain(this.input.view, at, end, this.#special, this.#escape);
      if (plainEnd > at && to < at) bytes.copyWithin(to, at, plainEnd);
      to += plainEnd - at;
      at = plainEnd;
      if (isQuoted && this.#isEscape(bytes, at, end)) bytes[to++] = bytes[++at]!;
      else if (bytes[at] === this.#special) isQuoted = !isQuoted;
      else bytes[to++] = bytes[at]!;
    }
    return to;
  }
}

/** Returns the new end of the field. Octal and hexadecimal escapes are bytes, so a character can take several. */
function unescape(bytes: Uint8Array, start: number, end: number): number {
  let to = start;
  for (let at = start; at < end; at++) {
    if (bytes[at] !== backslash) {
      bytes[to++] = bytes[at]!;
      continue;
    }
    const letter = String.fromCharCode(bytes[++at]!);
    if (letter === '.') throw sqlError('22P04', 'end-of-copy marker is not alone on its line');
    const isHex = letter === 'x';
    const code =
      isHex || (letter >= '0' && letter <= '7')
        ? /^([0-7]+|x[\da-fA-F]+)/.exec(
            String.fromCharCode(...bytes.subarray(at, Math.min(end, at + 3))),
          )?.[0]
        : undefined;
    bytes[to++] =
      code === undefined
        ? (escapes[letter] ?? letter).charCodeAt(0)
        : isHex
          ? parseInt(code.slice(1), 16)
          : parseInt(code, 8);
    at += (code?.length ?? 1) - 1;
  }
  return to;
}
