import type { Awaitable, ValueObject } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';
import {
  tryTimestamp,
  type Timestamp,
  type Transaction,
  type WriteOptions,
  type WriteResult,
} from '@themisdb/storage';
import { mustBeExternal } from '@themisdb/models';
import { shownNameOf } from '@themisdb/catalog';
import { checkKeyOf, withKeyOf, type Target } from '../lookup/reference.ts';

/**
 * `put` creates or replaces the entity. `insert` fails with KEY_EXISTS if it exists; `replace` and
 * `update` fail with ENTITY_NOT_FOUND if it does not.
 */
export type WriteMode = 'put' | 'insert' | 'replace' | 'update';

export interface WriteEntityOptions extends Pick<
  WriteOptions,
  'ifVersion' | 'check' | 'removeNulls' | 'mergeObjects'
> {
  readonly mode: WriteMode;
}

/**
 * Writes one entity in `transaction`. `before` of the result is undefined if the entity was created.
 */
export function writeIn(
  transaction: Transaction,
  target: Target,
  document: ValueObject,
  { mode, ifVersion, check, removeNulls, mergeObjects }: WriteEntityOptions,
): Awaitable<WriteResult> {
  const { collection, uuid, key } = target;
  mustBeExternal(collection, document);
  const options = { key, ifVersion, check, removeNulls, mergeObjects };
  const isUnnamed = key === undefined && document['_key'] === undefined;
  if (isUnnamed && collection.shardKey !== undefined && (mode === 'insert' || mode === 'put')) {
    // The _key cannot be derived from the uuid, so only an existing entity can be written.
    options.check = (current) => {
      check?.(current);
      if (current !== undefined && mode === 'put') return;
      throw themisError('INVALID_SHARD_KEY', {
        message: `collection "${shownNameOf(collection)}" has a shard key, so a URN alone cannot create an entity; add its _key to the document, or address it as ${shownNameOf(collection)}/<_key>`,
        details: { collection: collection.name, attribute: '_key' },
      });
    };
    return transaction.writer(collection).replace(uuid, document, options);
  }
  if (mode === 'insert')
    return transaction.writer(collection).insert(withKeyOf(target, document), { check });
  if (mode === 'put')
    return transaction.writer(collection).put(withKeyOf(target, document), options);
  checkKeyOf(target, document);
  return transaction.writer(collection)[mode](uuid, document, options);
}

/** Parses a `_rev`. @throws INVALID_FIELD if it is malformed. */
export function versionOf(rev: string | undefined, field: string): Timestamp | undefined {
  if (rev === undefined) return undefined;
  const version = tryTimestamp(rev);
  if (version !== undefined) return version;
  throw themisError('INVALID_FIELD', {
    message: `${field} must be a _rev of 16 hexadecimal digits`,
    details: { path: [field] },
  });
}
