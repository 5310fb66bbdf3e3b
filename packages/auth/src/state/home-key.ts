import { createHash } from 'node:crypto';
import { shardsMax } from '@themisdb/cluster';
import { uuidFromBytes, type Uuid } from '@themisdb/protocol';
import { tokenOfBytes, tokensEnd } from '@themisdb/sharding';

/**
 * The end of the first range of the hash ring. In a new cluster this range belongs to shard 1, and it is
 * the last range that rebalancing would take away from that shard.
 */
export const homeTokensEnd: bigint = tokensEnd / BigInt(shardsMax);

/**
 * Returns the storage key for an auth record or a signed request. The key is a UUID that hashes into the
 * first range of the hash ring, which is found by incrementing the last digits of the UUID until it
 * does. All such records thus live on one shard, so logins and revocations keep working while other
 * shards are down.
 */
export function homeKey(name: string): Uuid {
  const text = Buffer.from(uuidFromBytes(createHash('sha256').update(name).digest(), 0));
  for (let n = 0; tokenOfBytes(text) >= homeTokensEnd; n++) {
    const digits = n.toString(16);
    text.write(digits, text.length - digits.length, 'latin1');
  }
  return text.toString() as Uuid;
}
