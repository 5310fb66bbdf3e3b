import type { ValueObject } from '@themisdb/base';
import type { CollectionInfo } from '@themisdb/catalog';
import { keyOfNew, toStored } from '@themisdb/storage/commit';
import type { TransactionDeps } from '../deps.ts';

/** Throws the error with which an empty collection would refuse a document. The collection need not exist yet. */
export function checkInsert(
  deps: TransactionDeps,
  collection: CollectionInfo,
  given: ValueObject,
): void {
  const prepared = deps.rulesOf(collection)?.prepare(given, { operation: 'insert' }) ?? given;
  const { key } = keyOfNew(() => deps.keyMaker.next(), collection, prepared);
  const document = toStored(collection, prepared, key);
  deps.arena.encode(collection, document, key);
  for (const index of collection.indexes) deps.encoderOf(index).check?.(document);
}
