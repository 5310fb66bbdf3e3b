import { compareBytes } from '@themisdb/base';
import { ownerBytes } from '../../format/keys.ts';
import type { OwnerRange } from './record-writes.ts';
import { grown } from './slot-table.ts';

/**
 * The slots of the entities of one snapshot, which are added in scan order. Unlike a `SlotTable`, it needs no hash table
 * and no times of creation, so it takes 24 bytes per slot, and 8 more once any entity is superseded.
 */
export class LoadedSlots {
  count = 0;
  dead = 0;
  #owners: Uint8Array;
  /** The log index at which each slot was superseded. It is 0, or missing, while the slot is current. */
  #died = new Float64Array(0);

  constructor(capacity: number) {
    this.#owners = new Uint8Array(capacity * ownerBytes);
  }

  get bytes(): number {
    return this.#owners.byteLength + this.#died.byteLength;
  }

  add(owner: Uint8Array): number {
    if (this.count * ownerBytes === this.#owners.length)
      this.#owners = grown(this.#owners, new Uint8Array((2 * this.count + 1) * ownerBytes));
    this.#owners.set(owner, this.count * ownerBytes);
    return this.count++;
  }

  find(owner: Uint8Array): number | undefined {
    const slot = this.#countBelow(owner);
    return slot < this.count && compareBytes(this.ownerOf(slot), owner) === 0 ? slot : undefined;
  }

  /** Marks a slot as superseded at log index `at`, unless it is already. */
  kill(slot: number, at: number): void {
    if (!this.isVisible(slot, Infinity)) return;
    if (slot >= this.#died.length)
      this.#died = grown(this.#died, new Float64Array(this.#owners.length / ownerBytes));
    this.#died[slot] = at;
    this.dead++;
  }

  killRange({ gte, lt }: OwnerRange, at: number): void {
    const end = lt === undefined ? this.count : this.#countBelow(lt);
    for (let slot = this.#countBelow(gte); slot < end; slot++) this.kill(slot, at);
  }

  /** @param at The log index of a snapshot, which is not older than the loaded one. */
  isVisible(slot: number, at: number): boolean {
    return slot >= this.#died.length || this.#died[slot] === 0 || this.#died[slot]! > at;
  }

  ownerOf(slot: number): Uint8Array {
    return this.#owners.subarray(slot * ownerBytes, (slot + 1) * ownerBytes);
  }

  #countBelow(bound: Uint8Array): number {
    let low = 0;
    for (let high = this.count; low < high;) {
      const middle = (low + high) >> 1;
      if (compareBytes(this.ownerOf(middle), bound) < 0) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}
