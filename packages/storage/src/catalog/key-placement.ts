import { keyTokensIn, ringTokenOf, type Home, type TokenRange } from '@themisdb/sharding';
import { getU32 } from '../format/codec/integers.ts';
import { ownedPrefixBytes, ownerBytes, ownerOf, space, spaceOf } from '../format/keys.ts';
import { RingFinder, tokenOfKey } from '../format/ring-keys.ts';

/** The part of a catalog that tells where keys lie. */
interface KeyCatalog {
  indexById(id: number): { readonly collectionId: number } | undefined;
  entry(id: number): { readonly info: { readonly home?: Home } } | undefined;
}

function collectionIn(catalog: KeyCatalog, where: number, owner: number): number | undefined {
  if (where === space.index || where === space.placed)
    return catalog.indexById(owner)?.collectionId;
  return where === space.record || where === space.history || where === space.series
    ? owner
    : undefined;
}

/** Returns the id of the collection to which a key belongs, if any. */
export function collectionOfKey(catalog: KeyCatalog, key: Uint8Array): number | undefined {
  return key.length < ownedPrefixBytes
    ? undefined
    : collectionIn(catalog, spaceOf(key), ownerOf(key));
}

function homeOf(catalog: KeyCatalog, id: number | undefined): Home {
  return id === undefined ? undefined : catalog.entry(id)?.info.home;
}

export function homeOfKey(catalog: KeyCatalog, key: Uint8Array): Home {
  return homeOf(catalog, collectionOfKey(catalog, key));
}

/** Returns the ring token that determines a key's shard, or undefined for per-shard data such as the catalog and counts. */
export function ringTokenOfKey(catalog: KeyCatalog, key: Uint8Array): bigint | undefined {
  const token = tokenOfKey(key);
  return token === undefined ? undefined : ringTokenOf(homeOfKey(catalog, key), token);
}

/** Tells which of many records, claims or index entries lie in some ring ranges, without creating a bigint. */
export class KeysInRanges {
  readonly #catalog: KeyCatalog;
  readonly #ranges: readonly TokenRange[];
  #region = -1;
  #finder: RingFinder | undefined;

  /** @param ranges Sorted and disjoint. */
  constructor(catalog: KeyCatalog, ranges: readonly TokenRange[]) {
    this.#catalog = catalog;
    this.#ranges = ranges;
  }

  /** @param start The offset of a whole key in `bytes`. */
  has(bytes: Uint8Array, start = 0, end: number = bytes.length): boolean {
    const where = bytes[start + ownedPrefixBytes - 5]!;
    const owner = getU32(bytes, start + ownedPrefixBytes - 4);
    const region = 256 * owner + where;
    if (region !== this.#region) {
      const home = homeOf(this.#catalog, collectionIn(this.#catalog, where, owner));
      this.#finder = new RingFinder(keyTokensIn(home, this.#ranges));
      this.#region = region;
    }
    const at = where === space.index ? end - ownerBytes : start + ownedPrefixBytes;
    return this.#finder!.find(bytes, at) >= 0;
  }
}
