// The key of a changed entity. For a removal, the change log stores it, because the history may be deleted earlier.

import { makeObject, type ValueObject } from '@themisdb/base';
import type { CollectionInfo } from '../contract/catalog.ts';
import type { Change } from '../contract/store.ts';
import type { CommittedRecord } from './record.ts';
import { openValue, sealValue } from './sealed-value.ts';

type EntityKey = Pick<Change, 'key' | 'primaryKey'>;

export function keyOfRecord({ sql }: CollectionInfo, record: CommittedRecord): EntityKey {
  if (sql?.primaryKey === undefined) return { key: record.key };
  const primaryKey = makeObject();
  for (const name of sql.primaryKey.columns) primaryKey[name] = record.read({ steps: [name] });
  return { key: record.key, primaryKey };
}

export function encodeRemovedKey(collection: CollectionInfo, record: CommittedRecord): Uint8Array {
  const { key, primaryKey } = keyOfRecord(collection, record);
  return sealValue(primaryKey === undefined ? [key!] : [key!, primaryKey]);
}

export function decodeRemovedKey(detail: Uint8Array): EntityKey {
  const [key, primaryKey] = openValue(detail, 'a removed key') as readonly [string, ValueObject?];
  return primaryKey === undefined ? { key } : { key, primaryKey };
}
