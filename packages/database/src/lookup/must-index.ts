import { themisError } from '@themisdb/protocol';
import { shownNameOf, type CollectionInfo, type IndexInfo } from '@themisdb/catalog';
import { sqlIndexNameOf } from '@themisdb/storage';

/** Looks up an index by name or id; the id may be a number or a string. @throws INDEX_NOT_FOUND */
export function mustIndex(collection: CollectionInfo, nameOrId: string | number): IndexInfo {
  const { indexes } = collection;
  const found =
    indexes.find((index) => index.name === nameOrId || String(index.id) === String(nameOrId)) ??
    indexes.find(({ name }) => sqlIndexNameOf(collection, name) === nameOrId);
  if (found !== undefined) return found;
  const shown = JSON.stringify(String(nameOrId).slice(0, 300));
  const names = indexes.map(({ name }) => sqlIndexNameOf(collection, name)).join(', ') || 'none';
  throw themisError('INDEX_NOT_FOUND', {
    message: `collection ${shownNameOf(collection)} has no index ${shown}; it has ${names}`,
    details: { collection: collection.name },
  });
}
