import { assert } from '@themisdb/base';
import { ownerBytes, recordKeyBytes, uuidOffsetInRecordKey, type KeyText } from '../format/keys.ts';

const uuidAt: number = uuidOffsetInRecordKey();

/** Finds rows by their uuids. */
export class RowTable {
  readonly #keys: Uint8Array;
  /** A hash table of row numbers plus one. The hash is taken from the last bytes of the ring token. */
  readonly #buckets: Int32Array;
  readonly #mask: number;

  /** `keys` are record keys, one after the other. */
  constructor(keys: Uint8Array) {
    const count = keys.length / recordKeyBytes;
    assert(Number.isInteger(count), 'the buffer holds whole record keys');
    const buckets = 2 ** Math.ceil(Math.log2(count * 2 + 2));
    this.#keys = keys;
    this.#buckets = new Int32Array(buckets);
    this.#mask = buckets - 1;
  }

  /** Adds a row and returns -1, or returns the earlier row that has the same uuid. */
  add(row: number): number {
    const keys = this.#keys;
    const at = row * recordKeyBytes;
    const hash =
      (keys[at + uuidAt - 3]! << 16) | (keys[at + uuidAt - 2]! << 8) | keys[at + uuidAt - 1]!;
    let bucket = hash & this.#mask;
    for (; this.#buckets[bucket] !== 0; bucket = (bucket + 1) & this.#mask) {
      const other = this.#buckets[bucket]! - 1;
      if (sameUuid(keys, at, other * recordKeyBytes)) return other;
    }
    this.#buckets[bucket] = row + 1;
    return -1;
  }

  /** Whether the key ends with the ring token and uuid of a row in this table. */
  hasOwnerOf(text: KeyText): boolean {
    const at = text.length - ownerBytes;
    if (at < 0) return false;
    const code = (i: number): number => text.charCodeAt(at + i);
    let bucket = ((code(5) << 16) | (code(6) << 8) | code(7)) & this.#mask;
    for (; this.#buckets[bucket] !== 0; bucket = (bucket + 1) & this.#mask)
      if (this.#isOwner((this.#buckets[bucket]! - 1) * recordKeyBytes + uuidAt - 8, text, at))
        return true;
    return false;
  }

  #isOwner(from: number, text: string, at: number): boolean {
    for (let i = 0; i < ownerBytes; i++)
      if (this.#keys[from + i] !== text.charCodeAt(at + i)) return false;
    return true;
  }
}

function sameUuid(keys: Uint8Array, a: number, b: number): boolean {
  for (let i = uuidAt; i < recordKeyBytes; i++) if (keys[a + i] !== keys[b + i]) return false;
  return true;
}
