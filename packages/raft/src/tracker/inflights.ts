import { assert } from '@themisdb/base/shared-state';

/**
 * A sliding window of the append messages that were sent to one follower and are not yet acknowledged,
 * oldest first. The window is limited by both count and size. Each message is identified by its last
 * index, and acknowledging an index frees all messages up to that index.
 *
 * Invariant: the indexes ascend, and `#bytes` is the total size of the window. Leaked bytes would
 * accumulate and eventually stop replication permanently.
 */
export class Inflights {
  readonly #countMax: number;
  readonly #bytesMax: number;
  /** Ring buffers of equal power-of-two length, grown on demand: most followers need a few slots. */
  #indexes: number[] = [0];
  #sizes: number[] = [0];
  #start = 0;
  #count = 0;
  #bytes = 0;

  constructor(countMax: number, bytesMax: number) {
    this.#countMax = countMax;
    this.#bytesMax = bytesMax;
  }

  get count(): number {
    return this.#count;
  }

  get bytes(): number {
    return this.#bytes;
  }

  /**
   * Whether the window has no room for another message. The byte limit is soft: the message that crosses it
   * is still accepted, because an entry larger than the limit could otherwise never be sent.
   */
  get full(): boolean {
    return this.#count === this.#countMax || this.#bytes >= this.#bytesMax;
  }

  /** Notes a message ending at `lastIndex`. The caller has checked `full`. */
  add(lastIndex: number, bytes: number): void {
    assert(!this.full, 'inflights: added to a full window');
    const slots = this.#indexes.length;
    if (this.#count === slots) this.#grow();
    const at = (this.#start + this.#count) & (this.#indexes.length - 1);
    this.#indexes[at] = lastIndex;
    this.#sizes[at] = bytes;
    this.#count++;
    this.#bytes += bytes;
  }

  /** Frees the messages whose last index is at most `index`. */
  freeUpTo(index: number): void {
    const mask = this.#indexes.length - 1;
    while (this.#count > 0 && this.#indexes[this.#start]! <= index) {
      this.#bytes -= this.#sizes[this.#start]!;
      this.#start = (this.#start + 1) & mask;
      this.#count--;
    }
    assert(this.#count > 0 || this.#bytes === 0, 'inflights: an empty window holds bytes');
  }

  reset(): void {
    this.#start = 0;
    this.#count = 0;
    this.#bytes = 0;
  }

  #grow(): void {
    const at = (offset: number): number => (this.#start + offset) % this.#count;
    const length = this.#count * 2;
    this.#indexes = Array.from({ length }, (_, i) => (i < length / 2 ? this.#indexes[at(i)]! : 0));
    this.#sizes = Array.from({ length }, (_, i) => (i < length / 2 ? this.#sizes[at(i)]! : 0));
    this.#start = 0;
  }
}
