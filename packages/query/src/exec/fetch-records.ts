import type { Uuid } from '@themisdb/protocol';
import type { CollectionInfo, StoredRecord } from '@themisdb/storage';
import type { EntityLocation } from './entity-id.ts';
import type { Run } from './operator.ts';

/**
 * Fetches records in input order, with one read per collection. An entry is undefined if the record is missing or has a
 * different key, since different keys can map to the same uuid.
 */
export async function fetchRecords(
  places: readonly (EntityLocation | undefined)[],
  run: Run,
): Promise<(StoredRecord | undefined)[]> {
  const wanted = new Map<CollectionInfo, Map<Uuid, StoredRecord | undefined>>();
  for (const place of places) {
    if (place === undefined) continue;
    let records = wanted.get(place.collection);
    if (records === undefined) wanted.set(place.collection, (records = new Map()));
    records.set(place.uuid, undefined);
  }
  for (const [collection, records] of wanted) {
    const found = await run.transaction.getMany(collection, [...records.keys()]);
    for (const record of found) {
      if (record === undefined) continue;
      run.counters.documentLookups++;
      records.set(record.uuid, record);
    }
  }
  return places.map((place) => {
    const record = place && wanted.get(place.collection)!.get(place.uuid);
    if (record === undefined || place!.key === undefined) return record;
    return record.read(keyPath) === place!.key ? record : undefined;
  });
}

const keyPath = { steps: ['_key'] };
