import { type Value, attribute, equalValues, type ValueObject } from '@themisdb/base';
import {
  prefixOfId,
  prefixOfKey,
  prefixOfValue,
  ringRangeOfPrefix,
  type TokenRange,
  prefixBytesMax,
} from '@themisdb/sharding';
import { stringifyJson, themisError } from '@themisdb/protocol';
import { type CollectionSpec, type IndexInfo, type CollectionInfo } from './catalog.ts';
import { shownNameOf } from './sql-names.ts';

export type ShardKeySpec = Pick<CollectionSpec, 'type' | 'shardKey' | 'disjoint'>;

/**
 * Whether the value of an attribute determines the shard key value, so that entities with equal values are
 * stored together.
 */
export function determinesPrefix(
  { type, shardKey, disjoint }: ShardKeySpec,
  name: string,
): boolean {
  if (shardKey === undefined) return false;
  if (name === shardKey || name === '_key') return true;
  return type === 'edge' && (name === '_from' || (name === '_to' && disjoint === true));
}

/**
 * Returns the shard key prefix of the entities in which an attribute has the given value, or undefined if
 * no entity can have that value. `determinesPrefix` must be true for the attribute.
 */
export function prefixOfAttribute(name: string, value: Value): string | undefined {
  if (!name.startsWith('_')) return prefixOfValue(value);
  if (typeof value !== 'string') return undefined;
  return name === '_key' ? prefixOfKey(value) : prefixOfId(value);
}

/**
 * Returns the ring ranges that can hold entities whose leading indexed values match `equal`. The result is
 * empty if no entity can have those values, and undefined if the entities can be anywhere on the ring.
 */
export function ringRangesOfEntries(
  { fields, routingField, colocatedIn }: IndexInfo,
  equal: readonly Value[],
): readonly TokenRange[] | undefined {
  if (colocatedIn !== undefined) return [ringRangeOfPrefix(colocatedIn)];
  if (routingField === undefined || routingField >= equal.length) return undefined;
  const prefix = prefixOfAttribute(fields[routingField]!, equal[routingField]!);
  return prefix === undefined ? [] : [ringRangeOfPrefix(prefix)];
}

/** Returns the prefix of a document's shard key value. @throws INVALID_SHARD_KEY */
export function mustPrefix(collection: CollectionInfo, document: ValueObject): string {
  const { shardKey } = collection;
  const value = attribute(document, shardKey!);
  const prefix = prefixOfValue(value);
  if (prefix !== undefined) return prefix;
  throw themisError('INVALID_SHARD_KEY', {
    message: `"${shardKey}" is the shard key of collection "${shownNameOf(collection)}", so it must be a string or an integer of 1 to ${prefixBytesMax} bytes, in which : and % count as three; ${value === null ? 'it is missing' : `given was ${shown(value)}`}`,
    details: { collection: collection.name, attribute: shardKey! },
  });
}

/**
 * Returns `key` unchanged.
 * @throws INVALID_SHARD_KEY if the key does not start with the expected shard key prefix.
 */
export function mustHavePrefix(collection: CollectionInfo, key: string, prefix: string): string {
  const { shardKey } = collection;
  if (prefixOfKey(key) === prefix) return key;
  throw themisError('INVALID_SHARD_KEY', {
    message: `in collection "${shownNameOf(collection)}" a _key begins with the value of the shard key "${shardKey}": use ${shown(`${prefix}:${key}`)} instead of ${shown(key)}, or leave _key out`,
    details: { collection: collection.name, attribute: '_key', prefix },
  });
}

/** @throws IMMUTABLE_ATTRIBUTE if a write changes or removes the value of the shard key. */
export function mustKeepShardKey(
  collection: CollectionInfo,
  before: ValueObject,
  after: ValueObject,
): void {
  const { shardKey } = collection;
  if (shardKey === undefined) return;
  const [old, now] = [attribute(before, shardKey), attribute(after, shardKey)];
  if (equalValues(old, now)) return;
  const advice =
    now === null ? 'include it in the document' : 'remove the entity and insert a new one';
  throw themisError('IMMUTABLE_ATTRIBUTE', {
    message: `"${shardKey}" is the shard key of collection "${shownNameOf(collection)}" and cannot change from ${shown(old)} to ${shown(now)}; ${advice}`,
    details: { collection: collection.name, attribute: shardKey, sqlstate: '42P10' },
  });
}

/**
 * @throws INVALID_EDGE if `_from` (or, in a disjoint collection, `_to`) has a different shard key prefix
 * from the edge's own `key`.
 */
export function checkEnds(collection: CollectionInfo, edge: ValueObject, key: string): void {
  const prefix = prefixOfKey(key);
  for (const end of ['_from', '_to']) {
    const id = edge[end] as string;
    if (!determinesPrefix(collection, end) || prefixOfId(id) === prefix) continue;
    throw themisError('INVALID_EDGE', {
      message: `in collection "${shownNameOf(collection)}" the key in ${end} must begin with the edge's value of the shard key "${collection.shardKey}", as in ${shown(`${prefix}:…`)}; given was ${shown(id)}`,
      details: { attribute: end, prefix },
    });
  }
}

function shown(value: Value): string {
  const text = stringifyJson(value);
  return text.length <= 160 ? text : `${text.slice(0, 60)}… (${text.length} characters)`;
}
