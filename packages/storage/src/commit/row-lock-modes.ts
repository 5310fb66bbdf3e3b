// As in PostgreSQL, an update that changes a key takes the lock of FOR UPDATE, and so conflicts with `key share`. A key is
// any column to which a foreign key could refer.

import { equalValues } from '@themisdb/base';
import type { AttributePath, CollectionInfo } from '@themisdb/catalog';
import { attributeOfColumn } from '@themisdb/protocol';
import { lockModes, modeOfWrite, type LockModes } from './lock-modes.ts';
import type { PendingRecord } from './write-buffer.ts';

/** Returns the mode that a buffered write needs on its row. */
export function modeOfRecord(record: PendingRecord): LockModes {
  const { collection, committed, body } = record.parts;
  if (committed === undefined || body === undefined) return modeOfWrite(body === undefined);
  for (const path of uniquePathsOf(collection))
    if (!equalValues(committed.read(path), record.after!.read(path))) return lockModes.update;
  return lockModes['no key update'];
}

/** Returns the mode for a row whose new values are not known yet. @param assigned The attributes that an update sets. */
export function modeOfAssignment(
  collection: CollectionInfo,
  assigned: readonly string[] = [],
): LockModes {
  const isKey = (name: string): boolean =>
    collection.sql?.primaryKey?.columns.includes(name) === true ||
    uniquePathsOf(collection).some(({ steps }) => steps[0] === name);
  return assigned.some(isKey) ? lockModes.update : lockModes['no key update'];
}

const knownPaths = new WeakMap<object, readonly AttributePath[]>();

/** A new primary key is not among these, because its row is removed and inserted. */
function uniquePathsOf({ sql }: CollectionInfo): readonly AttributePath[] {
  const indexes = sql?.indexes;
  if (indexes === undefined) return [];
  let paths = knownPaths.get(indexes);
  if (paths === undefined) {
    paths = indexes
      .filter(({ isUnique, predicate }) => isUnique && predicate === undefined)
      .filter(({ keys }) => keys.every(({ column }) => column !== undefined))
      .flatMap(({ keys }) => keys.map(({ column }) => ({ steps: [attributeOfColumn(column!)] })));
    knownPaths.set(indexes, paths);
  }
  return paths;
}
