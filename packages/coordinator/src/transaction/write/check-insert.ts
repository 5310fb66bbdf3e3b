import type { ValueObject } from '@themisdb/base';
import type { CollectionInfo } from '@themisdb/catalog';
import { type ShardContext, keyOfNew, toStored } from '@themisdb/storage/commit';

/** Throws the error with which an empty collection would refuse a document. The collection need not exist yet. */
export function checkInsert(
  context: ShardContext,
  collection: CollectionInfo,
  given: ValueObject,
): void {
  const prepared = context.rulesOf(collection)?.prepare(given, { operation: 'insert' }) ?? given;
  const { key } = keyOfNew(() => context.keyMaker.next(), collection, prepared);
  const document = toStored(collection, prepared, key);
  context.arena.encode(collection, document, key);
  for (const index of collection.indexes) context.encoderOf(index).check?.(document);
}
