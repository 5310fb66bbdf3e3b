import { thresholds, PartSize } from '@themisdb/base';
import type { Uuid } from '@themisdb/protocol';
import type { CollectionInfo } from '@themisdb/catalog';
import type { IndexEntry, StoredRecord, TableReader } from '@themisdb/storage';
import type { EntityLocation } from '../entity-id.ts';
import type { Execution } from '../operator.ts';

/**
 * Fetches records in input order, with one read per collection. An entry is undefined if the record is missing or has a
 * different key, since different keys can map to the same uuid.
 */
export async function fetchRecords(
  places: readonly (EntityLocation | undefined)[],
  run: Execution,
): Promise<(StoredRecord | undefined)[]> {
  const wanted = new Map<CollectionInfo, Map<Uuid, StoredRecord | undefined>>();
  for (const place of places) {
    if (place === undefined) continue;
    let records = wanted.get(place.collection);
    if (records === undefined) wanted.set(place.collection, (records = new Map()));
    records.set(place.uuid, undefined);
  }
  for (const [collection, records] of wanted) {
    const uuids = [...records.keys()];
    const found = await run.transaction.reader(collection).getMany(uuids);
    for (const [i, record] of found.entries()) {
      if (record === undefined) continue;
      run.counters.documentLookups++;
      records.set(uuids[i]!, record);
    }
  }
  return places.map((place) => place && ifAt(place, wanted.get(place.collection)!.get(place.uuid)));
}

/** Returns the record of a location's uuid, unless it has another key. */
export function ifAt(
  { key }: EntityLocation,
  record: StoredRecord | undefined,
): StoredRecord | undefined {
  return key === undefined || record?.read(keyPath) === key ? record : undefined;
}

const partRowsMax = 10_000;
const keyPath = { steps: ['_key'] };

/** Small records are read in one call. The shard stops a first part of large ones. */
export function newFetchSize(): PartSize {
  return new PartSize(partRowsMax, partRowsMax, thresholds.fetchedBytes);
}

/** Reads the records of the uuids or index entries from `start` on, but no more than a few megabytes of them. */
export async function fetchPart(
  collection: CollectionInfo,
  names: readonly (Uuid | IndexEntry)[],
  start: number,
  run: Pick<Execution, 'transaction' | 'fetchSize'>,
  reader: TableReader = run.transaction.reader(collection),
): Promise<(StoredRecord | undefined)[]> {
  // A transaction that can write keeps the result of `getMany`, for the writes and locks that follow.
  if (names.length === 1 && run.transaction.readOnly) {
    const name = names[0]!;
    return [await reader.get(typeof name === 'string' ? name : name.uuid)];
  }
  const size = run.fetchSize(collection);
  const part = names.slice(start, start + size.count);
  // The outer rows of a join often name the same few keys.
  const distinct = typeof part[0] === 'string' && part.length > 1 ? [...new Set(part)] : part;
  const records = await reader.getMany(distinct, true);
  let [count, bytes] = [0, 1];
  // If the records are larger than expected, the rest is read again later.
  while (count < records.length && bytes < 2 * thresholds.fetchedBytes)
    bytes += records[count++]?.byteLength ?? 0;
  size.note(count, bytes, count < distinct.length);
  if (distinct.length === part.length)
    return count === records.length ? records : records.slice(0, count);
  const found = new Map(distinct.slice(0, count).map((name, i) => [name, records[i]]));
  const end = part.findIndex((name) => !found.has(name));
  return part.slice(0, end < 0 ? undefined : end).map((name) => found.get(name));
}
