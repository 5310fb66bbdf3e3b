import { assert } from '@themisdb/base/shared-state';
import { uuidFromBytes, type Uuid } from '@themisdb/protocol';
import { getU32 } from '../../format/codec/integers.ts';
import type { SlotSet } from '../../contract/search-index.ts';
import { ownerBytes } from '../../format/keys.ts';

/**
 * A structure in memory refers to each version of an entity by a number, its slot. This table maps each slot to
 * its entity, and to the range of log indexes in which that version is visible. An entity is identified by
 * its "owner bytes": its ring token and uuid. The table takes 52 to 68 bytes per slot.
 */
export class SlotTable {
  /** The number of slots, including those of superseded versions. */
  count = 0;
  dead = 0;
  #owners = new Uint8Array(64 * ownerBytes);
  /** A slot is visible to snapshots whose log index is in [`born`, `died`). */
  #born = new Float64Array(64);
  #died = new Float64Array(64);
  /** For each slot, the previous slot of the same entity, plus one. */
  #previous = new Int32Array(64);
  /** A hash table with linear probing, from each entity to its newest slot plus one. */
  #buckets = new Int32Array(128);
  #entities = 0;
  /** The log index of the last slot creation or deletion. All later snapshots see the same slots. */
  #changedLast = 0;

  get living(): number {
    return this.count - this.dead;
  }

  get bytes(): number {
    const { byteLength: places } = this.#buckets;
    return this.#born.length * (ownerBytes + 8 + 8 + 4) + places;
  }

  /** Returns the slot of an entity's current version. The entity's ring token and uuid start at `key[at]`. */
  find(key: Uint8Array, at: number): number | undefined {
    const slot = this.#buckets[this.#bucketOf(key, at)]! - 1;
    return slot >= 0 && this.#died[slot] === Infinity ? slot : undefined;
  }

  /**
   * Adds a slot for an entity version that is visible from log index `born` on. The entity's previous version
   * must already be marked as superseded.
   */
  add(key: Uint8Array, at: number, born: number): number {
    if (this.count === this.#born.length) this.#growSlots();
    const slot = this.count++;
    this.#owners.set(key.subarray(at, at + ownerBytes), slot * ownerBytes);
    this.#born[slot] = born;
    this.#died[slot] = Infinity;
    this.#changedLast = Math.max(this.#changedLast, born);
    const bucket = this.#bucketOf(key, at);
    this.#previous[slot] = this.#buckets[bucket]!;
    this.#setNewest(bucket, slot);
    return slot;
  }

  /** Returns an entity's slot in the snapshot at a log index. */
  findAt(key: Uint8Array, at: number, index: number): number | undefined {
    let slot = this.#buckets[this.#bucketOf(key, at)]! - 1;
    while (slot >= 0 && this.#born[slot]! > index) slot = this.#previous[slot]! - 1;
    return slot >= 0 && this.#died[slot]! > index ? slot : undefined;
  }

  kill(slot: number, died: number): void {
    assert(this.#died[slot] === Infinity, 'a slot dies once');
    this.#changedLast = Math.max(this.#changedLast, died);
    this.#died[slot] = died;
    this.dead++;
  }

  /** Marks the current version of every entity in the key range as deleted at log index `died`. */
  killRange(gte: Uint8Array, lt: Uint8Array | undefined, died: number): void {
    for (const slot of this.livingIn(gte, lt)) this.kill(slot, died);
  }

  /** Returns the slots of the current versions in a key range. */
  livingIn(gte: Uint8Array, lt: Uint8Array | undefined): number[] {
    const slots: number[] = [];
    for (let slot = 0; slot < this.count; slot++) {
      if (this.#died[slot] !== Infinity || this.#compare(slot, gte) < 0) continue;
      if (lt === undefined || this.#compare(slot, lt) < 0) slots.push(slot);
    }
    return slots;
  }

  ownerOf(slot: number): Uint8Array {
    return this.#owners.subarray(slot * ownerBytes, (slot + 1) * ownerBytes);
  }

  /** See `SlotSet.compare`. */
  compare(a: number, b: number): number {
    return compareOwners(this.#owners, a, b);
  }

  uuidOf(slot: number): Uuid {
    return uuidFromBytes(this.#owners, slot * ownerBytes + 8);
  }

  /** Returns the slots visible to the snapshot at a log index. */
  visibleAt(index: number): SlotSet {
    const isWhole = this.dead === 0 && this.#changedLast <= index;
    return new VisibleSlots(
      { born: this.#born, died: this.#died, owners: this.#owners },
      { end: this.count, at: Math.min(index, this.#changedLast), isWhole },
    );
  }

  #setNewest(bucket: number, slot: number): void {
    if (this.#buckets[bucket] === 0) this.#entities++;
    this.#buckets[bucket] = slot + 1;
    if (this.#entities * 2 > this.#buckets.length) this.#growBuckets();
  }

  /**
   * Returns the entity's hash bucket, or the free bucket where it belongs. Its ring token is already a hash,
   * so no further hashing is needed.
   */
  #bucketOf(key: Uint8Array, at: number): number {
    const mask = this.#buckets.length - 1;
    for (let bucket = getU32(key, at + 4) & mask; ; bucket = (bucket + 1) & mask) {
      const slot = this.#buckets[bucket]! - 1;
      if (slot < 0 || this.#isOwner(slot, key, at)) return bucket;
    }
  }

  #isOwner(slot: number, key: Uint8Array, at: number): boolean {
    const from = slot * ownerBytes;
    for (let i = ownerBytes - 1; i >= 0; i--)
      if (this.#owners[from + i] !== key[at + i]) return false;
    return true;
  }

  /** Compares the ring token and uuid of a slot's entity with `bound`, up to the length of `bound`. */
  #compare(slot: number, bound: Uint8Array): number {
    const from = slot * ownerBytes;
    for (let i = 0; i < bound.length; i++) {
      const difference = (this.#owners[from + i] ?? -1) - bound[i]!;
      if (difference !== 0) return difference;
    }
    return 0;
  }

  /**
   * Enlarges the arrays. Existing `SlotSet`s keep the old arrays, so they do not see later deletions. That is
   * correct, because a version that is deleted later is still visible to their snapshots.
   */
  #growSlots(): void {
    const length = this.#born.length * 2;
    this.#owners = grown(this.#owners, new Uint8Array(length * ownerBytes));
    this.#born = grown(this.#born, new Float64Array(length));
    this.#died = grown(this.#died, new Float64Array(length));
    this.#previous = grown(this.#previous, new Int32Array(length));
  }

  #growBuckets(): void {
    const old = this.#buckets;
    this.#buckets = new Int32Array(old.length * 2);
    for (const entry of old) {
      if (entry === 0) continue;
      const at = (entry - 1) * ownerBytes;
      this.#buckets[this.#bucketOf(this.#owners, at)] = entry;
    }
  }
}

interface SlotArrays {
  readonly born: Float64Array;
  readonly died: Float64Array;
  readonly owners: Uint8Array;
}

class VisibleSlots implements SlotSet {
  readonly end: number;
  readonly at: number;
  readonly isWhole: boolean;
  readonly #born: Float64Array;
  readonly #died: Float64Array;
  readonly #owners: Uint8Array;

  constructor(
    { born, died, owners }: SlotArrays,
    { end, at, isWhole }: { readonly end: number; readonly at: number; readonly isWhole: boolean },
  ) {
    this.#born = born;
    this.#died = died;
    this.#owners = owners;
    this.end = end;
    this.at = at;
    this.isWhole = isWhole;
  }

  has(slot: number): boolean {
    if (this.isWhole) return slot < this.end;
    return slot < this.end && this.#born[slot]! <= this.at && this.#died[slot]! > this.at;
  }

  compare(a: number, b: number): number {
    return compareOwners(this.#owners, a, b);
  }
}

function compareOwners(owners: Uint8Array, a: number, b: number): number {
  for (let i = a * ownerBytes, j = b * ownerBytes, left = ownerBytes; left > 0; left--) {
    const difference = owners[i++]! - owners[j++]!;
    if (difference !== 0) return difference;
  }
  return 0;
}

export function grown<T extends Uint8Array | Uint32Array | Int32Array | Float64Array>(
  old: T,
  next: T,
): T {
  next.set(old as never);
  return next;
}
