import { assert } from '@themisdb/base';
import { uuidFromBytes, type Uuid } from '@themisdb/protocol';
import { getU32 } from '../codec/integers.ts';
import type { SlotSet } from '../contract/resident-index.ts';
import { ownerBytes } from '../keys.ts';

/**
 * The slots of one resident index: which entity each belongs to, and from which log index to which it is seen. An
 * entity is named by its owner bytes (token and uuid, as in its record key). 52 to 68 bytes a slot.
 */
export class SlotTable {
  /** Slots so far, dead ones included. */
  count = 0;
  dead = 0;
  #owners = new Uint8Array(64 * ownerBytes);
  /** Seen by snapshots of a log index from `born` on and before `died`. */
  #born = new Float64Array(64);
  #died = new Float64Array(64);
  /** For each slot the one before of the same entity, plus one. */
  #previous = new Int32Array(64);
  /** The newest slot of each entity plus one, at the place its token points to, or the next free one after it. */
  #places = new Int32Array(128);
  #entities = 0;
  /** The log index of the last birth or death: all later snapshots see the same. */
  #changedLast = 0;

  get living(): number {
    return this.count - this.dead;
  }

  get bytes(): number {
    const { byteLength: places } = this.#places;
    return this.#born.length * (ownerBytes + 8 + 8 + 4) + places;
  }

  /** The living slot of the entity whose owner bytes stand in `key` from `at` on. */
  find(key: Uint8Array, at: number): number | undefined {
    const slot = this.#places[this.#placeOf(key, at)]! - 1;
    return slot >= 0 && this.#died[slot] === Infinity ? slot : undefined;
  }

  /** A slot for a version seen from `born` on; the entity's last one is dead already. */
  add(key: Uint8Array, at: number, born: number): number {
    if (this.count === this.#born.length) this.#growSlots();
    const slot = this.#append(key, at, born, Infinity);
    const place = this.#placeOf(key, at);
    this.#previous[slot] = this.#places[place]!;
    this.#setNewest(place, slot);
    return slot;
  }

  /** The slot that the snapshot of a log index has for an entity. */
  findAt(key: Uint8Array, at: number, index: number): number | undefined {
    let slot = this.#places[this.#placeOf(key, at)]! - 1;
    while (slot >= 0 && this.#born[slot]! > index) slot = this.#previous[slot]! - 1;
    return slot >= 0 && this.#died[slot]! > index ? slot : undefined;
  }

  /** A slot for a version that was superseded before it got here. */
  addDead(key: Uint8Array, at: number, born: number, died: number): number {
    if (this.count === this.#born.length) this.#growSlots();
    this.dead++;
    const slot = this.#append(key, at, born, died);
    const place = this.#placeOf(key, at);
    let oldest = this.#places[place]! - 1;
    if (oldest < 0) this.#setNewest(place, slot);
    else {
      while (this.#previous[oldest] !== 0) oldest = this.#previous[oldest]! - 1;
      this.#previous[oldest] = slot + 1;
    }
    return slot;
  }

  kill(slot: number, died: number): void {
    assert(this.#died[slot] === Infinity, 'a slot dies once');
    this.#changedLast = Math.max(this.#changedLast, died);
    this.#died[slot] = died;
    this.dead++;
  }

  /** Ends all living slots whose entity is in a range of owner bytes. */
  killRange(gte: Uint8Array, lt: Uint8Array | undefined, died: number): void {
    for (let slot = 0; slot < this.count; slot++) {
      if (this.#died[slot] !== Infinity || this.#compare(slot, gte) < 0) continue;
      if (lt === undefined || this.#compare(slot, lt) < 0) this.kill(slot, died);
    }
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

  /** What the snapshot of a log index sees. */
  visibleAt(index: number): SlotSet {
    const isWhole = this.dead === 0 && this.#changedLast <= index;
    return new VisibleSlots(
      { born: this.#born, died: this.#died, owners: this.#owners },
      { end: this.count, at: Math.min(index, this.#changedLast), isWhole },
    );
  }

  #append(key: Uint8Array, at: number, born: number, died: number): number {
    const slot = this.count++;
    this.#owners.set(key.subarray(at, at + ownerBytes), slot * ownerBytes);
    this.#born[slot] = born;
    this.#changedLast = Math.max(this.#changedLast, died === Infinity ? born : died);
    this.#died[slot] = died;
    return slot;
  }

  #setNewest(place: number, slot: number): void {
    if (this.#places[place] === 0) this.#entities++;
    this.#places[place] = slot + 1;
    if (this.#entities * 2 > this.#places.length) this.#growPlaces();
  }

  /** Where the entity stands in `places`, or would. Tokens are hashes already. */
  #placeOf(key: Uint8Array, at: number): number {
    const mask = this.#places.length - 1;
    for (let place = getU32(key, at + 4) & mask; ; place = (place + 1) & mask) {
      const slot = this.#places[place]! - 1;
      if (slot < 0 || this.#isOwner(slot, key, at)) return place;
    }
  }

  #isOwner(slot: number, key: Uint8Array, at: number): boolean {
    const from = slot * ownerBytes;
    for (let i = ownerBytes - 1; i >= 0; i--)
      if (this.#owners[from + i] !== key[at + i]) return false;
    return true;
  }

  /** Compares as many bytes as `bound` has. */
  #compare(slot: number, bound: Uint8Array): number {
    const from = slot * ownerBytes;
    for (let i = 0; i < bound.length; i++) {
      const difference = (this.#owners[from + i] ?? -1) - bound[i]!;
      if (difference !== 0) return difference;
    }
    return 0;
  }

  /** New arrays, so that sets handed out keep theirs: what dies later was still seen by them. */
  #growSlots(): void {
    const length = this.#born.length * 2;
    this.#owners = grown(this.#owners, new Uint8Array(length * ownerBytes));
    this.#born = grown(this.#born, new Float64Array(length));
    this.#died = grown(this.#died, new Float64Array(length));
    this.#previous = grown(this.#previous, new Int32Array(length));
  }

  #growPlaces(): void {
    const old = this.#places;
    this.#places = new Int32Array(old.length * 2);
    for (const entry of old) {
      if (entry === 0) continue;
      const at = (entry - 1) * ownerBytes;
      this.#places[this.#placeOf(this.#owners, at)] = entry;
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
