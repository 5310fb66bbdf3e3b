import type { KvEntry } from '../engine.ts';
import { contentBytes } from './cached-range.ts';

/** The target size of one cached key range. A write invalidates the whole range that contains its key. */
const runBytes = 16_384;

/** Tells the cache that [from, to) contains exactly `entries`, in ascending order. */
export type Admit = (
  from: Uint8Array,
  to: Uint8Array | undefined,
  entries: readonly KvEntry[],
) => void;

/**
 * Fills the cache from a scan of [lo, hi), by turning the scan's batches into adjacent cached ranges.
 * The latest batch is held back, because only the next batch or the end of the scan shows where its range ends.
 *
 * At most `bytesMax` bytes are cached per scan. A larger scan would otherwise evict its own beginning, and
 * would find nothing in the cache when repeated.
 */
export class ScanFiller {
  readonly #reverse: boolean;
  readonly #admit: Admit;
  readonly #bytesMax: number;
  /** The bound at which the scan ends, which also ends the last range to be cached. */
  readonly #end: Uint8Array | undefined;
  #begin: Uint8Array | undefined;
  #held: readonly KvEntry[] = [];
  #bytes = 0;

  constructor(
    lo: Uint8Array,
    hi: Uint8Array | undefined,
    options: { readonly reverse: boolean; readonly bytesMax: number; readonly admit: Admit },
  ) {
    this.#reverse = options.reverse;
    this.#admit = options.admit;
    this.#bytesMax = options.bytesMax;
    this.#begin = options.reverse ? hi : lo;
    this.#end = options.reverse ? lo : hi;
  }

  add(batch: readonly KvEntry[]): void {
    this.#release(batch[0]!.key);
    this.#held = batch;
  }

  /** Call this when the scan has reached the end of its range. */
  finish(): void {
    this.#flush(this.#end);
  }

  /** Call this when the scan stopped early, after the last entry it returned. */
  stop(): void {
    const last = this.#held.at(-1)?.key;
    if (last !== undefined) this.#flush(this.#reverse ? last : successor(last));
  }

  /** Caches the batch that was held back. Its range ends at `key`, where the next batch starts. */
  #release(key: Uint8Array): void {
    if (this.#held.length > 0) this.#flush(this.#reverse ? successor(key) : key);
  }

  #flush(edge: Uint8Array | undefined): void {
    const begin = this.#begin;
    const entries = this.#held;
    this.#begin = edge;
    this.#held = [];
    if (this.#reverse) this.#admitPieces(edge!, begin, [...entries].reverse());
    else this.#admitPieces(begin!, edge, entries);
  }

  #admitPieces(from: Uint8Array, to: Uint8Array | undefined, entries: readonly KvEntry[]): void {
    let first = 0;
    let bytes = 0;
    for (let i = 0; i < entries.length; i++) {
      const { key, value } = entries[i]!;
      if (bytes > 0 && bytes + key.length + value.length > runBytes) {
        this.#admitPiece(from, key, entries.slice(first, i));
        from = key;
        first = i;
        bytes = 0;
      }
      bytes += key.length + value.length;
    }
    this.#admitPiece(from, to, entries.slice(first));
  }

  #admitPiece(from: Uint8Array, to: Uint8Array | undefined, entries: readonly KvEntry[]): void {
    this.#bytes += contentBytes(entries);
    if (this.#bytes <= this.#bytesMax) this.#admit(from, to, entries);
  }
}

/** The smallest key above `key`. */
export function successor(key: Uint8Array): Uint8Array {
  const next = new Uint8Array(key.length + 1);
  next.set(key);
  return next;
}
