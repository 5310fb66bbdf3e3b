import { utf8Encode, type Value } from '@themisdb/base';
import { uuidOfPlainKey, uuidV5, type Uuid } from '@themisdb/protocol';
import { tokensPerValue, valueBoundary, type ShardMap, type TokenRange } from './shard-map.ts';
import { hashOfText, tokenOfText } from './token.ts';
import { homeAt, overlapOf, rangesOfHome, type Home } from './home.ts';

/**
 * The part of a collection's definition that determines where its entities lie on the token ring.
 *
 * Entities with the same shard key value must be stored together, and must be found from `collection/_key` or
 * from their URN without a lookup. The shard key value is therefore the **prefix** of the `_key`, as `acme`
 * is in `acme:42`. The entity's uuid and its ring token (its position on the ring) both begin with the upper
 * 32 bits of xxh64(prefix). Each shard key value thus corresponds to one range of 2^31 ring tokens, which is
 * the same in every collection.
 *
 * In a co-located namespace, the upper 32 bits of the ring token come from the hash of the namespace's name
 * instead. Keys and uuids have their ordinary form.
 *
 * The placement rule is always taken from the definition and never inferred from the version of a uuid,
 * because users may supply their own version 8 UUIDs. `loadTokenHash` must have resolved before calling any
 * function in this file that computes a hash.
 */
export interface EntityPlacement {
  readonly uuidNamespace: Uint8Array;
  /** The name of the shard key attribute, if the collection has one. */
  readonly shardKey?: string | undefined;
  /** The name of the namespace, if it is co-located. A co-located collection cannot have a shard key. */
  readonly colocatedIn?: string | undefined;
  /** Set only for a collection that has neither of the two. */
  readonly home?: Home;
}

export const prefixBytesMax = 128;

/**
 * Converts a shard key value to the prefix that keys begin with: its text, with `%` and `:` percent-encoded.
 * Returns undefined if the value is not a string or an integer, or if the prefix would be empty or too long.
 */
export function prefixOfValue(value: Value | undefined): string | undefined {
  if (typeof value === 'bigint') return prefixOfValue(String(value));
  if (typeof value === 'number')
    return Number.isInteger(value) ? prefixOfValue(BigInt(value)) : undefined;
  if (typeof value !== 'string' || value === '' || value.length > prefixBytesMax) return undefined;
  const prefix = escaped(value);
  const fits = prefix.length * 3 <= prefixBytesMax || utf8Encode(prefix).length <= prefixBytesMax;
  return fits ? prefix : undefined;
}

function escaped(text: string): string {
  return text.replaceAll('%', '%25').replaceAll(':', '%3A');
}

/** Returns the text of a `_key` before its first colon. */
export function prefixOfKey(key: string): string {
  const colon = key.indexOf(':');
  return colon < 0 ? key : key.slice(0, colon);
}

/** Returns the prefix of the key in `collection/key`. */
export function prefixOfId(id: string): string {
  return prefixOfKey(id.slice(id.indexOf('/') + 1));
}

/** Returns the range of the hash ring that holds all entities whose keys have this shard key prefix. */
export function ringRangeOfPrefix(prefix: string): TokenRange {
  const start = valueBoundary(hashOfText(prefix));
  return { start, end: start + tokensPerValue };
}

/** Returns the ring ranges of some prefixes, in ascending order and without duplicates. */
export function ringRangesOfPrefixes(prefixes: Iterable<string>): TokenRange[] {
  const starts = new Set(Array.from(prefixes, (prefix) => ringRangeOfPrefix(prefix).start));
  return Array.from(BigUint64Array.from(starts).sort(), (start) => ({
    start,
    end: start + tokensPerValue,
  }));
}

/** Returns the ring token to which a request's `shardKey` option routes it. Any text is accepted. */
export function tokenOfShardKey(value: string | number): bigint {
  return ringRangeOfPrefix(escaped(String(value))).start;
}

/** Returns the uuid of a `_key`. */
export function uuidOfKey({ uuidNamespace, shardKey }: EntityPlacement, key: string): Uuid {
  if (shardKey === undefined) return uuidOfPlainKey(uuidNamespace, key);
  const high = (hashOfText(prefixOfKey(key)) >> 32n).toString(16).padStart(8, '0');
  const named = uuidV5(uuidNamespace, key);
  return `${high}${named.slice(8, 14)}8${named.slice(15)}` as Uuid;
}

/** Whether `uuidOfKey` can have returned a uuid for a collection with a shard key. */
export function hasShardKeyForm(uuid: string): boolean {
  return uuid[14] === '8';
}

/** Returns the token in the keys of an entity. Unless the collection has a `home`, that is its ring token. */
export function tokenOf(
  { shardKey, colocatedIn }: Omit<EntityPlacement, 'uuidNamespace'>,
  uuid: string,
): bigint {
  if (colocatedIn !== undefined)
    return tokenInTenant(tokenOfShardKey(colocatedIn), hashOfText(uuid));
  if (shardKey === undefined) return tokenOfText(uuid);
  return tokenInTenant(BigInt(`0x${uuid.slice(0, 8)}`) << 32n, hashOfText(uuid));
}

/** Maps a hash into the range of the tenant that has the ring token `near`. */
export function tokenInTenant(near: bigint, hash: bigint): bigint {
  return valueBoundary(near) | (BigInt.asUintN(32, hash) >> 1n);
}

/** The home of the collections that have been gathered in the range of their namespace. */
export function homeOfNamespace(namespace: string): number {
  return homeAt(ringRangeOfPrefix(namespace));
}

/** Returns the ring ranges that hold all data of a collection, or undefined if it is divided over the ring. */
export function rangesOfUndivided({
  colocatedIn,
  home,
}: Omit<EntityPlacement, 'uuidNamespace'>): readonly TokenRange[] | undefined {
  if (home !== undefined) return rangesOfHome(home);
  return colocatedIn === undefined ? undefined : [ringRangeOfPrefix(colocatedIn)];
}

/** A range that has all data of a collection, and its only owner. */
export interface SoleOwner {
  readonly shard: number;
  readonly range: TokenRange;
}

/** Returns the one shard among several that has all data of a collection, if there is such a shard. */
export function soleOwnerOf(
  map: ShardMap,
  collection: Omit<EntityPlacement, 'uuidNamespace'> | undefined,
): SoleOwner | undefined {
  if (collection === undefined || map.shards.length === 1) return undefined;
  const [range, second] = rangesOfUndivided(collection) ?? [];
  if (range === undefined || second !== undefined) return undefined;
  const { shard, end } = map.rangeOf(range.start);
  return end < range.end ? undefined : { shard, range };
}

/** Whether a shard can hold records or index entries of a collection. */
export function mayHold(
  map: ShardMap,
  shard: number,
  collection: Omit<EntityPlacement, 'uuidNamespace'>,
): boolean {
  const own = rangesOfUndivided(collection);
  if (own === undefined) return collection.shardKey !== undefined || !map.hasOnlyTenants(shard);
  // During a move, several shards own parts of these ranges.
  return map.rangesOf(shard).some((range) => own.some((part) => overlapOf(range, part)));
}
