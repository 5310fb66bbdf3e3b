import { appended, type NetworkConnection } from '@themisdb/base';

const slabBytes = 65_536;
// Up to this size, a copy costs less than a separate write.
const copyBytesMax = 8_192;

/**
 * Batches the data sent in one event loop turn into a few large writes. Small pieces are copied into a
 * slab. Slab memory is never reused, because the network layer may still hold a reference to it.
 */
export class Outbox {
  #slab = new Uint8Array(slabBytes);
  #from = 0;
  #to = 0;
  #parts: Uint8Array[] = [];
  #partsBytes = 0;

  get bytes(): number {
    return this.#partsBytes + this.#to - this.#from;
  }

  /**
   * Reserves `length` bytes, at most 64 KiB, and returns the slab. The caller fills the `length`
   * bytes before `end`.
   */
  reserve(length: number): Uint8Array {
    if (this.#to + length > slabBytes) {
      this.#closeRun();
      this.#slab = new Uint8Array(slabBytes);
      this.#from = this.#to = 0;
    }
    this.#to += length;
    return this.#slab;
  }

  /** The offset in the slab just past the most recently reserved bytes. */
  get end(): number {
    return this.#to;
  }

  append(bytes: Uint8Array): void {
    if (bytes.length > copyBytesMax) {
      this.#closeRun();
      this.#add(bytes);
      return;
    }
    const slab = this.reserve(bytes.length);
    slab.set(bytes, this.#to - bytes.length);
  }

  /** Writes everything. Returns false if the connection is saturated. */
  writeTo(connection: NetworkConnection): boolean {
    this.#closeRun();
    const parts = this.#parts;
    this.#parts = [];
    this.#partsBytes = 0;
    let canWriteMore = true;
    for (const part of parts) canWriteMore = connection.write(part);
    return canWriteMore;
  }

  #closeRun(): void {
    if (this.#to > this.#from) this.#add(this.#slab.subarray(this.#from, this.#to));
    this.#from = this.#to;
  }

  #add(part: Uint8Array): void {
    this.#parts = appended(this.#parts, part);
    this.#partsBytes += part.length;
  }
}
