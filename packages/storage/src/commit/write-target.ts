// The checks of the entity that a write names.
import type { ValueObject } from '@themisdb/base';
import { themisError, type Uuid } from '@themisdb/protocol';
import { uuidOfKey } from '@themisdb/sharding';
import { shownNameOf, type CollectionInfo } from '@themisdb/catalog';
import type { WriteOptions } from '../contract/transaction.ts';
import type { AnyRecord } from '../format/record.ts';
import { formatTimestamp } from '../format/timestamp.ts';
import { mustKey } from './document.ts';

/** Derives the uuid from the document's `_key`, if it has one. @throws INVALID_KEY */
export function uuidIn(collection: CollectionInfo, document: ValueObject): Uuid | undefined {
  if (!Object.hasOwn(document, '_key')) return undefined;
  return uuidOfKey(collection, mustKey(document['_key']!));
}

/** @throws ENTITY_NOT_FOUND, PRECONDITION_FAILED */
export function mustMatch(
  collection: CollectionInfo,
  uuid: Uuid,
  record: AnyRecord | undefined,
  { ifVersion, key }: WriteOptions,
): asserts record is AnyRecord {
  if (record === undefined)
    throw themisError('ENTITY_NOT_FOUND', {
      message: `collection "${shownNameOf(collection)}" has no entity with the ${nameOf(uuid, key)}`,
      details: { collection: collection.name, uuid },
    });
  if (ifVersion === undefined || record.version === ifVersion) return;
  throw themisError('PRECONDITION_FAILED', {
    message: `the entity of collection "${shownNameOf(collection)}" with the ${nameOf(uuid, record.key)} has version ${formatTimestamp(record.version)}, not ${formatTimestamp(ifVersion)}`,
    details: { uuid, version: formatTimestamp(record.version) },
  });
}

function nameOf(uuid: Uuid, key: string | undefined): string {
  return key === undefined ? `uuid ${uuid}` : `key ${JSON.stringify(key)}`;
}
