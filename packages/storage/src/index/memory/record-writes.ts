import { compareBytes, emptyBytes, latin1Slice } from '@themisdb/base';
import { plainOperations, type KvBatch } from '@themisdb/kv';
import { eachEntityChange } from '../../format/change-codec.ts';
import {
  ownedPrefixBytes,
  ownerOf,
  rangeOf,
  recordKeyBytes,
  space,
  spaceOf,
  uuidOffsetInRecordKey,
  type KeySpace,
} from '../../format/keys.ts';

/** A range of the entities of a collection. The bounds are the parts of record keys that follow the collection's id. */
export interface OwnerRange {
  readonly gte: Uint8Array;
  /** Undefined for the end of the collection. */
  readonly lt: Uint8Array | undefined;
}

export interface KeyWrite {
  readonly key: Uint8Array;
  /** Undefined if the record is deleted. */
  readonly value: Uint8Array | undefined;
  /** The rounded version that the key had before the batch: 0 if it was absent, and NaN if that is not known. */
  previous: number;
}

/** A write to the records of a collection. A range is deleted. */
export type RecordWrite = KeyWrite | OwnerRange;

/** Extracts the writes to the records of some collections from a batch, in order, by collection id. */
export function recordWritesIn(
  batch: KvBatch,
  keys: KeySpace,
  collectionIds: ReadonlySet<number>,
): Map<number, RecordWrite[]> {
  const writes = new Map<number, RecordWrite[]>();
  const add = (id: number, write: RecordWrite): void => {
    if (writes.get(id)?.push(write) === undefined) writes.set(id, [write]);
  };
  const changes: Uint8Array[] = [];
  for (const operation of plainOperations(batch)) {
    if (operation.type === 'deleteRange') {
      if (spaceOf(operation.gte) !== space.record) continue;
      for (const id of collectionIds) {
        const range = partOf(operation, keys.owned(space.record, id));
        if (range !== undefined) add(id, range);
      }
      continue;
    }
    const { key } = operation;
    const value = operation.type === 'put' ? operation.value : undefined;
    if (spaceOf(key) === space.change && value !== undefined) changes.push(value);
    else if (spaceOf(key) === space.record && collectionIds.has(ownerOf(key)))
      add(ownerOf(key), { key, value, previous: NaN });
  }
  for (const [id, ofCollection] of writes) setPrevious(ofCollection, id, changes);
  return writes;
}

function partOf(
  { gte, lt }: { readonly gte: Uint8Array; readonly lt: Uint8Array },
  prefix: Uint8Array,
): OwnerRange | undefined {
  const whole = rangeOf(prefix);
  if (compareBytes(gte, whole.lt) >= 0 || compareBytes(lt, whole.gte) <= 0) return undefined;
  return {
    gte: compareBytes(gte, whole.gte) <= 0 ? emptyBytes : gte.slice(ownedPrefixBytes),
    lt: compareBytes(lt, whole.lt) >= 0 ? undefined : lt.slice(ownedPrefixBytes),
  };
}

/**
 * Takes the previous versions from the change log. Range moves and migrations write records without listing them in
 * it, so the log is used only if it accounts for every write.
 */
function setPrevious(
  writes: readonly RecordWrite[],
  collectionId: number,
  changes: readonly Uint8Array[],
): void {
  const first = new Map<string, number>();
  let count = 0;
  for (const bytes of changes)
    eachEntityChange(bytes, (id, at, previous) => {
      if (id !== collectionId) return;
      count++;
      const uuid = latin1Slice(bytes, at, at + 16);
      if (!first.has(uuid)) first.set(uuid, previous);
    });
  if (count !== writes.length || !writes.every((write) => 'key' in write)) return;
  for (const write of writes)
    write.previous =
      first.get(latin1Slice(write.key, uuidOffsetInRecordKey(), recordKeyBytes)) ?? NaN;
}
