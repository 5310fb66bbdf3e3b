// Blocked Bloom filters (Bloom 1970; Putze et al. 2007). The hash and the bits are part of the format of run files.

const firstCapacity = 1 << 14;
const growth = 4;
/** With four bits set per key in one block, the false positive rate is 1 to 2%. */
const bitsPerKey = 11;
const blockBytes = 32;

/** FNV-1a, followed by a finalizer. */
export function filterHash(bytes: Uint8Array, start: number, end: number): number {
  let hash = 0x811c9dc5 | 0;
  for (let i = start; i < end; i++) hash = Math.imul(hash ^ bytes[i]!, 0x01000193);
  return mix(hash);
}

/** The finalizer of MurmurHash3 (public domain). */
function mix(value: number): number {
  let hash = Math.imul(value ^ (value >>> 16), 0x85ebca6b);
  hash = Math.imul(hash ^ (hash >>> 13), 0xc2b2ae35);
  return hash ^ (hash >>> 16);
}

export function emptyFilter(capacity: number): Uint8Array {
  return new Uint8Array(Math.ceil((capacity * bitsPerKey) / (8 * blockBytes)) * blockBytes);
}

function blockOf(filter: Uint8Array, hash: number): number {
  return Math.floor(((hash >>> 0) / 0x1_0000_0000) * (filter.length / blockBytes)) * blockBytes;
}

export function addToFilter(filter: Uint8Array, hash: number): void {
  const block = blockOf(filter, hash);
  for (let i = 0, bits = mix(hash ^ 0x9e3779b9); i < 4; i++, bits >>= 8)
    filter[block + (bits & 31)]! |= 1 << ((bits >> 5) & 7);
}

export function filterMayHave(filter: Uint8Array, hash: number): boolean {
  const block = blockOf(filter, hash);
  for (let i = 0, bits = mix(hash ^ 0x9e3779b9); i < 4; i++, bits >>= 8)
    if ((filter[block + (bits & 31)]! & (1 << ((bits >> 5) & 7))) === 0) return false;
  return true;
}

/** A Bloom filter that grows by adding larger ones. It has no false negatives. */
export class KeyFilter {
  /** The memory in use. */
  bytes = 0;
  readonly #filters: Uint8Array[] = [];
  #room = 0;

  /** Adds the key `bytes[start, end)`. */
  add(bytes: Uint8Array, start = 0, end: number = bytes.length): void {
    this.addHash(filterHash(bytes, start, end));
  }

  addHash(hash: number): void {
    if (this.#room === 0) {
      this.#room = firstCapacity * growth ** this.#filters.length;
      this.#filters.unshift(emptyFilter(this.#room));
      this.bytes += this.#filters[0]!.length;
    }
    this.#room--;
    addToFilter(this.#filters[0]!, hash);
  }

  mayHave(bytes: Uint8Array, start = 0, end: number = bytes.length): boolean {
    return this.mayHaveHash(filterHash(bytes, start, end));
  }

  mayHaveHash(hash: number): boolean {
    for (let i = 0; i < this.#filters.length; i++)
      if (filterMayHave(this.#filters[i]!, hash)) return true;
    return false;
  }
}
