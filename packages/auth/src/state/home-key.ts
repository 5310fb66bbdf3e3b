import { createHash } from 'node:crypto';
import { shardsMax } from '@themisdb/cluster';
import { uuidFromBytes, type Uuid } from '@themisdb/protocol';
import { tokenOfBytes, tokensEnd } from '@themisdb/sharding';

/**
 * The end of the first range of ring tokens. Shard 1 owns this range in every new cluster, and gives it
 * up last.
 */
export const homeTokensEnd: bigint = tokensEnd / BigInt(shardsMax);

/**
 * Returns the storage key for an auth record or signed request: a UUID whose ring token lies in the
 * first range. All such records therefore live on one shard, and logins and revocations work while other
 * shards are down. The UUID's last digits are incremented until its ring token falls in the range.
 */
export function homeKey(name: string): Uuid {
  const text = Buffer.from(uuidFromBytes(createHash('sha256').update(name).digest(), 0));
  for (let n = 0; tokenOfBytes(text) >= homeTokensEnd; n++) {
    const digits = n.toString(16);
    text.write(digits, text.length - digits.length, 'latin1');
  }
  return text.toString() as Uuid;
}
