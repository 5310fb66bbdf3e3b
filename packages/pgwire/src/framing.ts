import { emptyBytes, noItems, type ThemisError } from '@themisdb/base';
import { decodeText, sqlError } from '@themisdb/sql';

/** A message, whose fields are read in order. Reading throws 08P01 beyond its end, and 22021 for bad UTF-8. */
export class Frame {
  /** The letter of the message, or the empty string for a startup packet. */
  readonly type: string;
  readonly #bytes: Uint8Array;
  readonly #start: number;
  readonly #end: number;
  #at: number;

  constructor(type: string, bytes: Uint8Array, start: number, end: number) {
    this.type = type;
    this.#bytes = bytes;
    this.#start = this.#at = start;
    this.#end = end;
  }

  get body(): Uint8Array {
    return this.#bytes.subarray(this.#start, this.#end);
  }

  /** The length of the body. */
  get length(): number {
    return this.#end - this.#start;
  }

  uint16(): number {
    const at = this.#take(2);
    return (this.#bytes[at]! << 8) | this.#bytes[at + 1]!;
  }

  int32(): number {
    return int32At(this.#bytes, this.#take(4));
  }

  letter(): string {
    return String.fromCharCode(this.#bytes[this.#take(1)]!);
  }

  string(): string {
    let end = this.#at;
    while (end < this.#end && this.#bytes[end] !== 0) end++;
    if (end === this.#end) throw protocolViolation('invalid string in message');
    const start = this.#take(end + 1 - this.#at);
    return start === end ? '' : decodeText(this.#bytes, start, end);
  }

  /** Bytes that follow their length. The length −1 means NULL. */
  sized(): Uint8Array | null {
    const length = this.int32();
    return length === -1 ? null : this.#bytes.subarray(this.#take(length), this.#at);
  }

  /** Like `sized`, for text. */
  sizedText(): string | null {
    const length = this.int32();
    return length === -1 ? null : decodeText(this.#bytes, this.#take(length), this.#at);
  }

  list<T>(read: (frame: Frame) => T): readonly T[] {
    const count = this.uint16();
    if (count === 0) return noItems;
    const items = new Array<T>(count);
    for (let i = 0; i < count; i++) items[i] = read(this);
    return items;
  }

  /** Checks that `message` has used the whole body. */
  end<T>(message: T): T {
    if (this.#at === this.#end) return message;
    throw protocolViolation('invalid message format');
  }

  #take(length: number): number {
    if (length < 0 || this.#at + length > this.#end)
      throw protocolViolation('insufficient data left in message');
    return (this.#at += length) - length;
  }
}

/** Stands for a message that was too long, and whose body has been skipped. */
export class SkippedFrame extends Frame {
  readonly skippedBytes: number;

  constructor(type: string, skippedBytes: number) {
    super(type, emptyBytes, 0, 0);
    this.skippedBytes = skippedBytes;
  }
}

export function protocolViolation(message: string): ThemisError {
  return sqlError('08P01', message);
}

export function int32At(bytes: Uint8Array, at: number): number {
  return (bytes[at]! << 24) | (bytes[at + 1]! << 16) | (bytes[at + 2]! << 8) | bytes[at + 3]!;
}

/** The limit on messages before login, as in PostgreSQL. */
export const loginBytesMax = 15_000;

/** PostgreSQL takes a longer message for garbage. */
const skippedBytesMax = 2 ** 30;

interface Skipping {
  readonly frame: SkippedFrame;
  bytesLeft: number;
}

/** Splits the bytes from a client into messages. */
export class FrameReader {
  bytesMax: number = loginBytesMax;
  /** The types of which a message above `bytesMax` is skipped, instead of ending the stream. */
  skippedTypes = '';
  #skipping: Skipping | undefined;
  #buffer = emptyBytes;
  #at = 0;
  /** Chunks that follow the buffer. They are joined only when they complete a message. */
  #later: Uint8Array[] = [];
  #laterBytes = 0;

  /** The number of bytes that have not been returned yet. */
  get buffered(): number {
    return this.#buffer.length - this.#at + this.#laterBytes;
  }

  push(chunk: Uint8Array): void {
    if (this.buffered === 0) {
      this.#buffer = chunk;
      this.#at = 0;
    } else {
      this.#later.push(chunk);
      this.#laterBytes += chunk.length;
    }
  }

  /**
   * Returns the next message if it is complete.
   *
   * @param isStartup Whether to read a startup packet, which has no type.
   * @throws 08P01 as soon as the length is known to be invalid. The stream cannot be read further.
   */
  next(isStartup = false): Frame | undefined {
    if (this.#skipping !== undefined) return this.#skip(this.#skipping);
    const typeBytes = isStartup ? 0 : 1;
    if (!this.#gather(typeBytes + 4)) return undefined;
    const length = int32At(this.#buffer, this.#at + typeBytes);
    if (length < (isStartup ? 8 : 4) || length > this.bytesMax) {
      const type = this.nextType!;
      if (length > this.bytesMax && length <= skippedBytesMax && this.skippedTypes.includes(type))
        return this.#skip({ frame: new SkippedFrame(type, length), bytesLeft: 1 + length });
      throw sqlError(
        '08P01',
        isStartup ? 'invalid length of startup packet' : 'invalid message length',
        {
          detail: `The length is ${length >>> 0} bytes, and the limit is ${this.bytesMax}.`,
        },
      );
    }
    if (!this.#gather(typeBytes + length)) return undefined;
    const start = this.#at;
    const type = isStartup ? '' : String.fromCharCode(this.#buffer[start]!);
    this.#at += typeBytes + length;
    const frame = new Frame(type, this.#buffer, start + typeBytes + 4, this.#at);
    if (this.buffered === 0) this.push(emptyBytes);
    return frame;
  }

  /** Drops what has arrived of a message, and returns its frame at its end. */
  #skip(skipping: Skipping): Frame | undefined {
    this.#gather(this.buffered);
    const count = Math.min(this.buffered, skipping.bytesLeft);
    this.#at += count;
    skipping.bytesLeft -= count;
    if (this.buffered === 0) this.push(emptyBytes);
    this.#skipping = skipping.bytesLeft > 0 ? skipping : undefined;
    return skipping.bytesLeft > 0 ? undefined : skipping.frame;
  }

  /** The type of the next message, if its beginning has arrived. */
  get nextType(): string | undefined {
    return this.#gather(1) ? String.fromCharCode(this.#buffer[this.#at]!) : undefined;
  }

  /** The length of the next message, or 0 until it is known. */
  get nextLength(): number {
    return this.#gather(5) ? int32At(this.#buffer, this.#at + 1) : 0;
  }

  /** Whether a Sync has arrived that only Flush messages precede. */
  get isSyncNext(): boolean {
    for (let offset = 0; this.#gather(offset + 5); offset += 5) {
      const type = String.fromCharCode(this.#buffer[this.#at + offset]!);
      if (type !== 'H') return type === 'S';
    }
    return false;
  }

  /** Makes `length` bytes contiguous, if they have arrived. */
  #gather(length: number): boolean {
    if (this.#buffer.length - this.#at >= length) return true;
    if (this.buffered < length) return false;
    const joined = new Uint8Array(this.buffered);
    let end = 0;
    for (const chunk of [this.#buffer.subarray(this.#at), ...this.#later]) {
      joined.set(chunk, end);
      end += chunk.length;
    }
    [this.#buffer, this.#at, this.#later, this.#laterBytes] = [joined, 0, [], 0];
    return true;
  }
}
