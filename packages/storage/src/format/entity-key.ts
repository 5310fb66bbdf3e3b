// The key of a changed entity. For a removal, the change log stores it, because the history may be deleted earlier.

import { makeObject, type Value, type ValueObject } from '@themisdb/base';
import type { CollectionInfo } from '@themisdb/catalog';
import type { Change } from '../contract/store.ts';
import type { CommittedRecord } from './record.ts';
import { openValue, sealValue } from './sealed-value.ts';
import { PathReader } from './codec/path-reader.ts';

type EntityKey = Pick<Change, 'key' | 'primaryKey'>;

const readers = new WeakMap<readonly string[], PathReader>();

export function keyOfRecord({ sql }: CollectionInfo, record: CommittedRecord): EntityKey {
  const columns = sql?.primaryKey?.columns;
  if (columns === undefined) return { key: record.key };
  let reader = readers.get(columns);
  if (reader === undefined)
    readers.set(columns, (reader = new PathReader(columns.map((name) => ({ steps: [name] })))));
  const values: Value[] = [];
  record.readPaths(reader, values);
  const primaryKey = makeObject();
  columns.forEach((name, i) => (primaryKey[name] = values[i]!));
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
