import { emptyBytes, type ThemisError } from '@themisdb/base';
import { sqlError } from '@themisdb/sql';

export interface Frame {
  /** The letter of the message, or the empty string for a startup packet. */
  readonly type: string;
  readonly body: Uint8Array;
}

export function protocolViolation(message: string): ThemisError {
  return sqlError('08P01', message);
}

export function int32At(bytes: Uint8Array, at: number): number {
  return (bytes[at]! << 24) | (bytes[at + 1]! << 16) | (bytes[at + 2]! << 8) | bytes[at + 3]!;
}

/** The limit on messages before login, as in PostgreSQL. */
export const loginBytesMax = 10_000;

/** Splits the bytes from a client into messages. */
export class FrameReader {
  bytesMax: number = loginBytesMax;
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
    const typeBytes = isStartup ? 0 : 1;
    if (!this.#gather(typeBytes + 4)) return undefined;
    const length = int32At(this.#buffer, this.#at + typeBytes);
    if (length < (isStartup ? 8 : 4) || length > this.bytesMax) {
      throw sqlError(
        '08P01',
        isStartup ? 'invalid length of startup packet' : 'invalid message length',
        {
          detail: `The length is ${length >>> 0} bytes, and the limit is ${this.bytesMax}.`,
        },
      );
    }
    if (!this.#gather(typeBytes + length)) return undefined;
    const [buffer, start] = [this.#buffer, this.#at];
    this.#at += typeBytes + length;
    const body = buffer.subarray(start + typeBytes + 4, this.#at);
    if (this.#at === buffer.length) [this.#buffer, this.#at] = [emptyBytes, 0];
    return { type: isStartup ? '' : String.fromCharCode(buffer[start]!), body };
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
