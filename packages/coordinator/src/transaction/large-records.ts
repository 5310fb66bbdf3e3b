import { latin1Decode } from '@themisdb/base';
import { ownerOf, space, spaceOf } from '@themisdb/storage/format';

/** A thousand smaller records take little enough memory to be read together. */
export const largeRecordBytes: number = 16 * 1024;
const uuidBytes = 16;
const tablesMax = 256;

interface Table {
  /** By the bytes of the uuid. */
  readonly sizes: Map<string, number>;
  /** The largest size that has been dropped from `sizes`. Any record that is not listed may have it. */
  unlistedBytes: number;
}

/**
 * The sizes of the large records that this node's transactions have written or read. An engine tells the size of a record
 * only by returning it, which is too late to limit a read of many. Sizes are kept by record, because a mean would let small
 * records hide large ones, and a maximum would let one large record slow down all reads of its table.
 */
export class LargeRecords {
  readonly #tables = new Map<number, Table>();
  readonly #listedMax: number;

  /** @param listedMax The number of records that are listed for one table. */
  constructor(listedMax = 2048) {
    this.#listedMax = listedMax;
  }

  /** @param key Ends with the uuid of the record. */
  note(collectionId: number, key: Uint8Array, bytes: number): void {
    if (bytes < largeRecordBytes) return;
    let table = this.#tables.get(collectionId);
    if (table === undefined) {
      if (this.#tables.size === tablesMax) this.#tables.delete(this.#tables.keys().next().value!);
      this.#tables.set(collectionId, (table = { sizes: new Map(), unlistedBytes: 0 }));
    }
    const { sizes } = table;
    // A size never shrinks, because a smaller version may belong to an old snapshot, or be rolled back.
    if (bytes <= sizeIn(table, key)) return;
    if (sizes.set(uuidIn(key), bytes).size <= this.#listedMax) return;
    const median = Float64Array.from(sizes.values()).sort()[sizes.size >> 1]!;
    for (const [uuid, size] of sizes) if (size <= median) sizes.delete(uuid);
    table.unlistedBytes = median;
  }

  hasAnyIn(collectionId: number): boolean {
    return this.#tables.has(collectionId);
  }

  /** Returns the size to expect for the value of any key, or 0 if there is no reason to think it large. */
  bytesOf(key: Uint8Array): number {
    const table = spaceOf(key) === space.record ? this.#tables.get(ownerOf(key)) : undefined;
    return table === undefined ? 0 : sizeIn(table, key);
  }
}

function sizeIn({ sizes, unlistedBytes }: Table, key: Uint8Array): number {
  return sizes.get(uuidIn(key)) ?? unlistedBytes;
}

function uuidIn(key: Uint8Array): string {
  return latin1Decode(key.subarray(-uuidBytes));
}
