import { crc32c, utf8Encode } from '@themisdb/base';
import type { CollectionInfo } from '@themisdb/catalog';
import { transitHome, wholeHome } from '@themisdb/sharding';
import { PersistentMap } from './persistent-map.ts';

/** A part of the bitmap, which is stored under its number. */
export interface ForgottenPage {
  readonly number: number;
  readonly bits: Uint8Array;
}

const pageBytes = 64;
const pageBits = 8 * pageBytes;
const idEnd = 2 ** 32;
const filterBits = 2 ** 16;

/** The data that placement policies ask about: that of a co-located namespace, or that with a shard key. */
export type PlacedData = `colocated ${string}` | `sharded ${string}` | 'sharded';

export function placedDataOf({
  namespace,
  colocatedIn,
  home,
  shardKey,
}: CollectionInfo): PlacedData[] {
  const isGathered = home !== undefined && home !== wholeHome && home !== transitHome;
  if (colocatedIn !== undefined || isGathered) return [`colocated ${namespace}`];
  return shardKey === undefined ? [] : ['sharded', `sharded ${namespace}`];
}

function pageNumberOf(position: number): number {
  return Math.floor(position / pageBits);
}

function positionOf(subject: number | PlacedData): number {
  return typeof subject === 'number'
    ? subject
    : idEnd + ((crc32c(utf8Encode(subject)) >>> 0) % filterBits);
}

/**
 * The dropped collections whose entries have been deleted, as an immutable bitmap of their ids. A shard takes a collection
 * that it has never heard of for a new one, so without this bit a late writer could bring a dropped one back.
 *
 * The bits after those of the ids are a Bloom filter of their `PlacedData`, which may remain in files until a purge.
 */
export class Forgotten {
  readonly #pages: PersistentMap<ForgottenPage>;

  constructor(pages: PersistentMap<ForgottenPage> = new PersistentMap()) {
    this.#pages = pages;
  }

  has(subject: number | PlacedData): boolean {
    const position = positionOf(subject);
    const byte = this.#pages.get(pageNumberOf(position))?.bits[(position % pageBits) >> 3] ?? 0;
    return (byte & (1 << (position % 8))) !== 0;
  }

  /** Returns the union with some pages, which is the same object if they add nothing. */
  with(added: readonly ForgottenPage[]): Forgotten {
    let pages = this.#pages;
    for (const { number, bits } of added) {
      const old = pages.get(number)?.bits ?? new Uint8Array(pageBytes);
      if (bits.some((byte, i) => (byte & ~old[i]!) !== 0))
        pages = pages.with(number, { number, bits: old.map((byte, i) => byte | bits[i]!) });
    }
    return pages === this.#pages ? this : new Forgotten(pages);
  }

  /** Default: all pages. */
  pagesSince(earlier: Forgotten = new Forgotten()): ForgottenPage[] {
    return this.#pages.changesSince(earlier.#pages).map(({ after }) => after!);
  }
}

/** The bits that a collection leaves behind. */
export function pagesOf(info: CollectionInfo): ForgottenPage[] {
  return [info.id, ...placedDataOf(info)].map(positionOf).map((position) => {
    const bits = new Uint8Array(pageBytes);
    bits[(position % pageBits) >> 3] = 1 << (position % 8);
    return { number: pageNumberOf(position), bits };
  });
}
