import { ByteWriter, immediately, type Reads } from '@themisdb/base';
import type { CollectionInfo } from '@themisdb/catalog';
import type { InMemoryIndex, SlotSet } from '../../contract/search-index.ts';
import { roundedVersionOf } from '../../format/envelope.ts';
import { ownedPrefixBytes, ownerBytes } from '../../format/keys.ts';
import { CommittedRecord } from '../../format/record.ts';
import type { KeyWrite, OwnerRange } from '../memory/record-writes.ts';
import { SlotTable } from '../memory/slot-table.ts';
import { ownersPerPage } from './disk-segment.ts';
import type { ColumnBuilder } from './column.ts';
import type { OwnerPage, Segment } from './segment.ts';
import { without, type Deletions } from './slot-sets.ts';

/** The slots of an earlier segment that the writes to a segment in memory have superseded. */
export interface Superseded {
  /** Three numbers for each run of slots: its start, its end, and the log index of the write. */
  readonly runs: number[];
  /** The numbers of entities and ranges that have been looked up. */
  entities: number;
  ranges: number;
}

let lastId = 0;

/**
 * A segment that receives writes. It keeps all versions, so it serves every snapshot.
 *
 * A write may also supersede a version in an earlier segment. Finding that version requires reading from disk, for
 * which a commit must not wait. The segment therefore only lists such writes, and `supersededIn` looks them up when a
 * search or the sealing needs them.
 */
export class MemorySegment implements Segment {
  readonly id: number = ++lastId;
  readonly index: InMemoryIndex;
  readonly columns: Map<string, ColumnBuilder> = new Map();
  versionMin: number = Infinity;
  versionMax = 0;
  /** The size of the records that were indexed. */
  recordBytes = 0;
  /** The number of writes that a restart would have to repeat. */
  writes = 0;
  readonly #collection: () => CollectionInfo;
  readonly #table = new SlotTable();
  /** The entities that earlier segments may hold, each with its version in them and the log index of the write. */
  readonly #replaced = { owners: new ByteWriter(), versions: [] as number[], at: [] as number[] };
  readonly #cleared: (OwnerRange & { readonly at: number })[] = [];
  readonly #superseded = new WeakMap<Segment, Superseded>();

  constructor(collection: () => CollectionInfo, index: InMemoryIndex) {
    this.#collection = collection;
    this.index = index;
  }

  get count(): number {
    return this.#table.count;
  }

  get bytes(): number {
    const { owners, at } = this.#replaced;
    let bytes = this.#table.bytes + this.index.bytes + owners.bytes.length + 16 * at.length;
    for (const { byteLength } of this.columns.values()) bytes += byteLength;
    return bytes;
  }

  /** Applies a write of the batch that ends at log index `at`. */
  write({ key, value, previous }: KeyWrite, at: number): void {
    this.writes++;
    const old = this.#table.find(key, ownedPrefixBytes);
    if (old !== undefined) this.#table.kill(old, at);
    else if (previous !== 0) {
      this.#replaced.owners.raw(key.subarray(ownedPrefixBytes));
      this.#replaced.versions.push(previous);
      this.#replaced.at.push(at);
    }
    if (value === undefined) return;
    const slot = this.#table.add(key, ownedPrefixBytes, at);
    const record = new CommittedRecord(this.#collection(), key, value);
    this.index.put(slot, record);
    for (const column of this.columns.values()) column.put(slot, record);
    const version = roundedVersionOf(value);
    this.versionMin = Math.min(this.versionMin, version);
    this.versionMax = Math.max(this.versionMax, version);
    this.recordBytes += value.length;
  }

  /** Removes a range of entities from this segment and all earlier ones. */
  clear(range: OwnerRange, at: number): void {
    this.#table.killRange(range.gte, range.lt, at);
    this.replace(range, at);
  }

  /** Removes a range of entities from the earlier segments only. */
  replace(range: OwnerRange, at: number): void {
    this.writes++;
    this.#cleared.push({ ...range, at });
  }

  /** Whether any write may supersede a version in an earlier segment. */
  get supersedes(): boolean {
    return this.#replaced.at.length > 0 || this.#cleared.length > 0;
  }

  /** Looks up the writes so far in an earlier segment, which receives no writes any more. */
  *supersededIn(earlier: Segment): Reads<Superseded> {
    let known = this.#superseded.get(earlier);
    if (known === undefined)
      this.#superseded.set(earlier, (known = { runs: [], entities: 0, ranges: 0 }));
    const { owners, versions, at } = this.#replaced;
    const [entities, ranges] = [at.length, this.#cleared.length];
    // Concurrent callers may look up the same writes, and the first to finish records them.
    if (known.entities < entities) {
      const asked: number[] = [];
      for (let i = known.entities; i < entities; i++)
        if (!(versions[i]! < earlier.versionMin || versions[i]! > earlier.versionMax))
          asked.push(i);
      const ownerAt = (i: number): Uint8Array =>
        owners.bytes.subarray(i * ownerBytes, (i + 1) * ownerBytes);
      const slots = asked.length > 0 ? yield* earlier.slotsOf(asked.map(ownerAt), Infinity) : [];
      for (const [n, i] of asked.entries())
        if (i >= known.entities && slots[n]! >= 0)
          known.runs.push(slots[n]!, slots[n]! + 1, at[i]!);
      known.entities = Math.max(known.entities, entities);
    }
    while (known.ranges < ranges) {
      const i = known.ranges;
      const runs = yield* earlier.runsIn(this.#cleared[i]!);
      if (known.ranges > i) continue;
      for (let n = 0; n < runs.length; n += 2)
        known.runs.push(runs[n]!, runs[n + 1]!, this.#cleared[i]!.at);
      known.ranges++;
    }
    return known;
  }

  visibleAt(at: number, deletions: Deletions): SlotSet {
    const visible = this.#table.visibleAt(at);
    return deletions.count === 0 ? visible : without(visible, deletions);
  }

  ownersOf(slots: readonly number[]): Reads<Uint8Array[]> {
    return immediately(slots.map((slot) => this.#table.ownerOf(slot)));
  }

  slotsOf(owners: readonly Uint8Array[], at: number): Reads<number[]> {
    const index = Math.min(at, Number.MAX_SAFE_INTEGER);
    return immediately(owners.map((owner) => this.#table.findAt(owner, 0, index) ?? -1));
  }

  runsIn({ gte, lt }: OwnerRange): Reads<number[]> {
    return immediately(this.#table.livingIn(gte, lt).flatMap((slot) => [slot, slot + 1]));
  }

  ownerPages(): () => Reads<OwnerPage | undefined> {
    const table = this.#table;
    const sorted = table.livingIn(new Uint8Array(0), undefined).sort((a, b) => table.compare(a, b));
    let start = 0;
    return () => {
      const slots = sorted.slice(start, (start += ownersPerPage));
      const owners = new Uint8Array(slots.length * ownerBytes);
      slots.forEach((slot, i) => owners.set(table.ownerOf(slot), i * ownerBytes));
      return immediately(slots.length > 0 ? { owners, slots } : undefined);
    };
  }
}
