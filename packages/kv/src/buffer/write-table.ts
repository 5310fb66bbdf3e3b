import { compareBytes, equalBytes } from '@themisdb/base';
import { hashKey } from '../cache/point-map.ts';
import type { KvOperation, KvRange } from '../engine.ts';
import { SortedMap } from '../sorted-map.ts';

export type PointWrite = Exclude<KvOperation, { type: 'deleteRange' }>;

interface Version {
  write: PointWrite;
  sequence: number;
  older: Version | undefined;
}

/** The newest version of a key. */
interface Slot extends Version {
  /** Another key with the same hash. */
  readonly next: Slot | undefined;
}

/** V8 stores integers of this size without allocating. */
const smallIntegerMask = 0x3fff_ffff;

/** All versions of some recently written keys, in a hash table. The keys are sorted only when a scan needs them. */
export class WriteTable {
  operations = 0;
  bytes = 0;
  readonly #byHash = new Map<number, Slot>();
  readonly #slots: Slot[] = [];
  readonly #sorted = new SortedMap<Slot>();
  #sortedCount = 0;

  /** Sequence numbers must not decrease. */
  add(write: PointWrite, sequence: number): void {
    this.operations++;
    this.bytes += sizeOf(write);
    const hash = hashKey(write.key) & smallIntegerMask;
    const next = this.#byHash.get(hash);
    const slot = slotOf(write.key, next);
    if (slot === undefined) {
      const added = { write, sequence, older: undefined, next };
      this.#byHash.set(hash, added);
      this.#slots.push(added);
      return;
    }
    if (slot.sequence < sequence)
      slot.older = { write: slot.write, sequence: slot.sequence, older: slot.older };
    slot.write = write;
    slot.sequence = sequence;
  }

  /** Returns the last write of a key up to `sequence`. */
  find(key: Uint8Array, sequence: number): PointWrite | undefined {
    if (this.operations === 0) return undefined;
    return writeAt(slotOf(key, this.#byHash.get(hashKey(key) & smallIntegerMask)), sequence);
  }

  /** Like `find`, for all keys of a range, in ascending order. */
  slice({ gte, lt }: KvRange, sequence: number): PointWrite[] {
    const writes: PointWrite[] = [];
    if (this.operations === 0) return writes;
    while (this.#sortedCount < this.#slots.length) {
      const slot = this.#slots[this.#sortedCount++]!;
      this.#sorted.put(slot.write.key, slot);
    }
    for (const { value } of this.#sorted.read(gte, lt, Infinity, false)) {
      const write = writeAt(value, sequence);
      if (write !== undefined) writes.push(write);
    }
    return writes;
  }

  /** Returns the last write of every key. */
  newest(): PointWrite[] {
    return this.#slots.map(({ write }) => write);
  }
}

export function sizeOf(write: PointWrite): number {
  return write.key.length + (write.type === 'put' ? write.value.length : 0);
}

/** Merges two ascending lists. For equal keys, the newer write wins. */
export function mergeWrites(older: PointWrite[], newer: PointWrite[]): PointWrite[] {
  if (older.length === 0) return newer;
  // The sort is stable, and takes linear time for two sorted runs.
  const all = newer.concat(older).sort((a, b) => compareBytes(a.key, b.key));
  return all.filter(({ key }, i) => i === 0 || !equalBytes(key, all[i - 1]!.key));
}

function slotOf(key: Uint8Array, first: Slot | undefined): Slot | undefined {
  let slot = first;
  while (slot !== undefined && !equalBytes(slot.write.key, key)) slot = slot.next;
  return slot;
}

function writeAt(newest: Version | undefined, sequence: number): PointWrite | undefined {
  let version = newest;
  while (version !== undefined && version.sequence > sequence) version = version.older;
  return version?.write;
}
