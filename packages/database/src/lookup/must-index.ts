import { themisError } from '@themisdb/protocol';
import type { CollectionInfo, IndexInfo } from '@themisdb/catalog';

/** Looks up an index by name or id; the id may be a number or a string. @throws INDEX_NOT_FOUND */
export function mustIndex(collection: CollectionInfo, nameOrId: string | number): IndexInfo {
  const found = collection.indexes.find(
    (index) => index.name === nameOrId || String(index.id) === String(nameOrId),
  );
  if (found !== undefined) return found;
  const shown = JSON.stringify(String(nameOrId).slice(0, 300));
  const names = collection.indexes.map((index) => index.name).join(', ') || 'none';
  throw themisError('INDEX_NOT_FOUND', {
    message: `collection ${collection.name} has no index ${shown}; it has ${names}`,
    details: { collection: collection.name },
  });
}
