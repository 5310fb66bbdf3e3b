import { KeyFilter } from '@themisdb/kv';
import { ownerOf, spaceOf } from '../format/keys.ts';
import { lastPeriodAt, periodOfKey } from '../format/timed-keys.ts';
import type { Timestamp } from '../contract/transaction.ts';

const bytesMaxDefault: number = 64 * 1024 * 1024;

/**
 * Bloom filters for the collections and unique indexes that have been empty at some point since the
 * store was opened. Every key is added before it becomes visible and is never removed, so a key that the
 * filter rejects is in no snapshot. This saves most of the reads in a bulk import into a new collection.
 *
 * The newest periods of timed idempotency keys have filters too, so that a new key needs no read.
 */
export class KeyFilters {
  readonly #filters = new Map<number, KeyFilter>();
  readonly #bytesMax: number;
  readonly #periods = new Map<number, KeyFilter>();
  /** Every stored record of this period and of later ones has been added. */
  #firstCompletePeriod = Infinity;

  constructor(bytesMax: number = bytesMaxDefault) {
    this.#bytesMax = bytesMax;
  }

  /** Starts a filter for an empty collection or index. Every key written from now on must be added. */
  start(of: number, id: number): void {
    this.#filters.set(nameOf(of, id), new KeyFilter());
  }

  drop(of: number, id: number): void {
    this.#filters.delete(nameOf(of, id));
  }

  /** Returns the filter of a collection or index, if it has one. Call `shrink` after adding keys to it. */
  filterOf(of: number, id: number): KeyFilter | undefined {
    return this.#filters.get(nameOf(of, id));
  }

  /** Drops a filter that has grown too large. */
  shrink(of: number, id: number): void {
    const filter = this.filterOf(of, id);
    if (filter !== undefined && filter.bytes > this.#bytesMax) this.drop(of, id);
  }

  /** Drops all filters. */
  clear(): void {
    this.#filters.clear();
  }

  /** Call this when the shard has received records without `add`. Its state must be that of `timestamp`. */
  restartPeriods(timestamp: Timestamp): void {
    this.#firstCompletePeriod = timestamp === 0n ? 0 : lastPeriodAt(timestamp) + 1;
  }

  #addTimed(period: number, key: Uint8Array): void {
    if (period < this.#firstCompletePeriod) return;
    let filter = this.#periods.get(period);
    if (filter === undefined) {
      this.#periods.set(period, (filter = new KeyFilter()));
      this.#firstCompletePeriod = Math.max(this.#firstCompletePeriod, period - 1);
      for (const old of this.#periods.keys())
        if (old < this.#firstCompletePeriod) this.#periods.delete(old);
    }
    filter.add(key);
    if (filter.bytes > this.#bytesMax / 4) this.#firstCompletePeriod = period + 1;
  }

  add(key: Uint8Array): void {
    const period = periodOfKey(key);
    if (period !== undefined) return this.#addTimed(period, key);
    const name = nameOf(spaceOf(key), ownerOf(key));
    const filter = this.#filters.get(name);
    if (filter === undefined) return;
    filter.add(key);
    if (filter.bytes > this.#bytesMax) this.#filters.delete(name);
  }

  /** Returns true if no snapshot contains the key. If the result is false, the key must be looked up. */
  isSurelyAbsent(key: Uint8Array): boolean {
    const period = periodOfKey(key);
    if (period !== undefined)
      return (
        period >= this.#firstCompletePeriod && this.#periods.get(period)?.mayHave(key) !== true
      );
    const filter = this.#filters.get(nameOf(spaceOf(key), ownerOf(key)));
    return filter !== undefined && !filter.mayHave(key);
  }
}

function nameOf(of: number, id: number): number {
  return id * 256 + of;
}
