import { resolveReference } from '@themisdb/database';
import { themisError, tryUuid } from '@themisdb/protocol';
import { loadTokenHash, shardName, tokenText } from '@themisdb/sharding';
import type { RequestContext } from '../../routing/request-context.ts';

export interface ShardOfKey {
  readonly shard_id: string;
  /** The position on the hash ring, as 16 hexadecimal digits. */
  readonly token: string;
  readonly uuid: string;
}

/**
 * Finds the shard of an entity. The key is a UUID, a URN or `collection/key`; the entity need not exist,
 * but its collection must. Rejects with INVALID_KEY for any other text, and with the errors of
 * references.
 */
export async function shardOfKey(ctx: RequestContext, key: string): Promise<ShardOfKey> {
  const uuid = tryUuid(key) ?? uuidOfReference(ctx, key);
  const hash = await loadTokenHash();
  const token = hash(uuid);
  const shard = ctx.services.data.shardMap.shardOf(token);
  return { shard_id: shardName(shard), token: tokenText(token), uuid };
}

function uuidOfReference(ctx: RequestContext, key: string): string {
  if (!/[/:]/.test(key)) {
    throw themisError('INVALID_KEY', {
      message: `${JSON.stringify(key.slice(0, 100))} is not a shard key; it must be a UUID, a URN or collection/key`,
    });
  }
  return resolveReference(ctx.session.catalog, ctx.namespace, key).uuid;
}
