import { crc32c } from '@themisdb/base';
import type { IndexInfo, IndexStatistics } from '@themisdb/catalog';
import { ownedPrefixBytes, ownerBytes } from '../format/keys.ts';

/**
 * Estimates of the entries and distinct keys in each index. They are local to this node, kept in memory,
 * and saved at checkpoints.
 *
 * Distinct keys are counted with HyperLogLog (Flajolet et al. 2007), using 1,024 registers for a
 * standard error of 3%. Registers never decrease, so selectivity is computed over all entries ever
 * added. This is accurate if removed entries had the same distribution as the rest.
 */
export class IndexStatisticsCache {
  readonly #sketches = new Map<number, Sketch>();
  readonly #replaced = new Map<number, number>();

  /** Records that a commit added (`change` is 1), replaced (0) or removed (-1) an entry. */
  note(indexId: number, key: Uint8Array, isUnique: boolean, change: number): void {
    if (change === 0) return;
    const sketch = this.#sketch(indexId);
    if (change < 0) {
      sketch.entries = Math.max(0, sketch.entries - 1);
      return;
    }
    sketch.entries++;
    sketch.added++;
    if (!isUnique) sketch.add(hashOf(key, ownedPrefixBytes, key.length - ownerBytes));
  }

  /** Records an entry whose key, without the prefix of its index, is `bytes[start, end)`. */
  notePut(indexId: number, bytes: Uint8Array, start: number, end: number): void {
    const sketch = this.#sketch(indexId);
    sketch.entries++;
    sketch.added++;
    sketch.add(hashOf(bytes, start, end - ownerBytes));
  }

  /** Records that a commit updated or removed a record. */
  noteReplaced(collectionId: number, count = 1): void {
    this.#replaced.set(collectionId, this.replaced(collectionId) + count);
  }

  /** About the number of a collection's records that were updated or removed since the replica was opened. */
  replaced(collectionId: number): number {
    return this.#replaced.get(collectionId) ?? 0;
  }

  noteRemoved(indexId: number, count: number): void {
    const sketch = this.#sketch(indexId);
    sketch.entries = Math.max(0, sketch.entries - count);
  }

  drop(indexId: number): void {
    this.#sketches.delete(indexId);
  }

  of(index: IndexInfo): IndexStatistics {
    return IndexStatisticsCache.combined([this], index);
  }

  /** Returns the statistics of several shards together. A key that occurs in more than one counts once. */
  static combined(caches: readonly IndexStatisticsCache[], index: IndexInfo): IndexStatistics {
    const parts = caches.flatMap((cache) => cache.#sketches.get(index.id) ?? []);
    const sketch = parts.length === 1 ? parts[0]! : new Sketch();
    if (parts.length > 1) for (const part of parts) sketch.merge(part);
    if (sketch.added === 0) return { entries: 0, selectivity: 1 };
    return {
      entries: sketch.entries,
      selectivity: index.unique ? 1 : Math.min(1, sketch.distinct() / sketch.added),
    };
  }

  ids(): readonly number[] {
    return [...this.#sketches.keys()];
  }

  save(indexId: number, removed = 0): Uint8Array {
    return this.#sketch(indexId).encode(removed);
  }

  /** Ignores damaged statistics, which later writes rebuild. */
  load(indexId: number, bytes: Uint8Array): void {
    const sketch = Sketch.tryDecode(bytes);
    if (sketch !== undefined) this.#sketches.set(indexId, sketch);
  }

  /** Adds what another cache has saved, less the number of entries that were removed. */
  merge(indexId: number, bytes: Uint8Array): void {
    this.#sketch(indexId).merge(Sketch.tryDecode(bytes));
    this.noteRemoved(indexId, 0);
  }

  replace(by: IndexStatisticsCache): void {
    this.#sketches.clear();
    for (const [id, sketch] of by.#sketches) this.#sketches.set(id, sketch);
  }

  #sketch(indexId: number): Sketch {
    let sketch = this.#sketches.get(indexId);
    if (sketch === undefined) this.#sketches.set(indexId, (sketch = new Sketch()));
    return sketch;
  }
}

const registerBits = 10;
const registerCount: number = 1 << registerBits;
const savedBytes: number = 4 + 8 + 8 + registerCount;

/** Saved as `[crc32c u32][entries f64][added f64][registers]`. */
class Sketch {
  entries = 0;
  added = 0;
  readonly #registers: Uint8Array;
  /** Undefined after a register has changed. */
  #distinct: number | undefined;

  constructor(registers: Uint8Array = new Uint8Array(registerCount)) {
    this.#registers = registers;
  }

  add(hash: number): void {
    const register = hash >>> (32 - registerBits);
    const rank = Math.clz32((hash << registerBits) | (1 << (registerBits - 1))) + 1;
    if (rank <= this.#registers[register]!) return;
    this.#registers[register] = rank;
    this.#distinct = undefined;
  }

  merge(other: Sketch | undefined): void {
    if (other === undefined) return;
    this.entries += other.entries;
    this.added += other.added;
    this.#distinct = undefined;
    for (let i = 0; i < registerCount; i++)
      this.#registers[i] = Math.max(this.#registers[i]!, other.#registers[i]!);
  }

  distinct(): number {
    return (this.#distinct ??= this.#estimate());
  }

  #estimate(): number {
    let sum = 0;
    let empty = 0;
    for (const rank of this.#registers) {
      sum += 2 ** -rank;
      if (rank === 0) empty++;
    }
    const m = registerCount;
    const raw = ((0.7213 / (1 + 1.079 / m)) * m * m) / sum;
    return raw <= 2.5 * m && empty > 0 ? m * Math.log(m / empty) : raw;
  }

  encode(removed: number): Uint8Array {
    const out = new Uint8Array(savedBytes);
    const view = new DataView(out.buffer);
    view.setFloat64(4, this.entries - removed);
    view.setFloat64(12, this.added);
    out.set(this.#registers, 20);
    view.setUint32(0, crc32c(out, 4));
    return out;
  }

  static tryDecode(bytes: Uint8Array): Sketch | undefined {
    const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
    if (bytes.length !== savedBytes || view.getUint32(0) !== crc32c(bytes, 4)) return undefined;
    const sketch = new Sketch(bytes.slice(20));
    sketch.entries = view.getFloat64(4);
    sketch.added = view.getFloat64(12);
    return sketch;
  }
}

/** FNV-1a over the bytes, then the finaliser of MurmurHash3 (public domain) to spread the bits. */
function hashOf(bytes: Uint8Array, start: number, end: number): number {
  let hash = 0x811c9dc5;
  for (let i = start; i < end; i++) hash = Math.imul(hash ^ bytes[i]!, 0x01000193);
  hash ^= hash >>> 16;
  hash = Math.imul(hash, 0x85ebca6b);
  hash ^= hash >>> 13;
  hash = Math.imul(hash, 0xc2b2ae35);
  return (hash ^ (hash >>> 16)) >>> 0;
}
