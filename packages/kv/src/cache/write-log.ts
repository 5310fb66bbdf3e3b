import { compareBytes } from '@themisdb/base';
import { assert } from '@themisdb/base/shared-state';
import type { KvBatch } from '../engine.ts';
import { isBulkWrite } from '../batch.ts';

const length = 1024;

/** The most recently written keys and ranges, used to check whether an earlier read is still valid. */
export class WriteLog {
  readonly #numbers: number[] = [];
  readonly #gte: Uint8Array[] = [];
  /** The end of each range, or undefined for a single key. */
  readonly #lt: (Uint8Array | undefined)[] = [];
  #next = 0;
  /** Writes up to this number have been dropped from the log. */
  #droppedUpTo = 0;

  add(number: number, batch: KvBatch): void {
    for (const operation of batch) {
      assert(!isBulkWrite(operation), 'the read cache lies beneath the layers');
      if (operation.type === 'deleteRange') this.#addOne(number, operation.gte, operation.lt);
      else this.#addOne(number, operation.key, undefined);
    }
  }

  #addOne(number: number, gte: Uint8Array, lt: Uint8Array | undefined): void {
    const at = this.#next++ % length;
    this.#droppedUpTo = this.#numbers[at] ?? this.#droppedUpTo;
    this.#numbers[at] = number;
    this.#gte[at] = gte;
    this.#lt[at] = lt;
  }

  /** Whether a write after sequence number `since` may have touched [from, to). */
  touchedSince(since: number, from: Uint8Array, to: Uint8Array | undefined): boolean {
    if (since < this.#droppedUpTo) return true;
    for (let i = this.#next - 1; i >= 0 && i >= this.#next - length; i--) {
      const at = i % length;
      if (this.#numbers[at]! <= since) return false;
      if (this.#touches(at, from, to)) return true;
    }
    return false;
  }

  keyTouchedSince(since: number, key: Uint8Array): boolean {
    if (since < this.#droppedUpTo) return true;
    for (let i = this.#next - 1; i >= 0 && i >= this.#next - length; i--) {
      const at = i % length;
      if (this.#numbers[at]! <= since) return false;
      const lt = this.#lt[at];
      const order = compareBytes(key, this.#gte[at]!);
      if (lt === undefined ? order === 0 : order >= 0 && compareBytes(key, lt) < 0) return true;
    }
    return false;
  }

  #touches(at: number, from: Uint8Array, to: Uint8Array | undefined): boolean {
    const gte = this.#gte[at]!;
    if (to !== undefined && compareBytes(gte, to) >= 0) return false;
    const lt = this.#lt[at];
    return compareBytes(lt ?? gte, from) >= (lt === undefined ? 0 : 1);
  }
}
