import { findNamed } from '@themisdb/catalog';
import { idOfReference, resolveReference } from '@themisdb/database';
import { looksLikeUrn, splitEntityId, tryUuid } from '@themisdb/protocol';
import { ringTokenOf, shardName, tokenOf, tokenOfShardKey, tokenText } from '@themisdb/sharding';
import type { RequestContext } from '../../routing/request-context.ts';

export interface ShardOfKey {
  readonly shard_id: string;
  /** The position on the hash ring, as 16 hexadecimal digits. */
  readonly token: string;
  readonly uuid?: string | undefined;
}

/** Finds the shard of an entity or of a shard key value; see `locate`. */
export function shardOfKey(ctx: RequestContext, key: string): ShardOfKey {
  const { token, uuid } = locate(ctx, key);
  const shard_id = shardName(ctx.services.data.shardMap.shardOf(token));
  return { shard_id, token: tokenText(token), ...(uuid !== undefined && { uuid }) };
}

/**
 * Returns the position of a key on the hash ring (its ring token).
 *
 * The key names an entity if it is a UUID, a URN, or `collection/key` with an existing collection. The
 * entity need not exist. Any other text is a shard key value. A UUID could be either, but both readings
 * give the same upper 32 bits of the position.
 *
 * @throws The errors of `resolveReference`, if the reference is invalid.
 */
export function locate(
  ctx: RequestContext,
  key: string,
): { readonly token: bigint; readonly uuid?: string } {
  const plain = tryUuid(key);
  if (plain !== undefined) return { token: tokenOf({}, plain), uuid: plain };
  const { catalog } = ctx.session;
  const name = splitEntityId(idOfReference(key))?.collection ?? '';
  if (
    !looksLikeUrn(key) &&
    findNamed(name, (each) => catalog.find(ctx.namespace, each)) === undefined
  )
    return { token: tokenOfShardKey(key) };
  const { collection, uuid } = resolveReference(catalog, ctx.namespace, key);
  return { token: ringTokenOf(collection.home, tokenOf(collection, uuid)), uuid };
}
