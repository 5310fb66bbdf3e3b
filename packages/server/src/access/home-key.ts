import { createHash } from 'node:crypto';
import { shardsMax } from '@themisdb/cluster';
import { uuidFromBytes, type Uuid } from '@themisdb/protocol';
import { tokenOfBytes, tokensEnd } from '@themisdb/sharding';

/** The first tokens of the ring. Shard 1 has them in a new cluster of any size, and gives them away last. */
export const homeTokensEnd: bigint = tokensEnd / BigInt(shardsMax);

/**
 * The key under which a user, a login or an order of this name is stored: a UUID with one of the first tokens. So they
 * all are on one shard, and logging in or revoking needs no other. The last digits are counted up until the token fits.
 */
export function homeKey(name: string): Uuid {
  const text = Buffer.from(uuidFromBytes(createHash('sha256').update(name).digest(), 0));
  for (let n = 0; tokenOfBytes(text) >= homeTokensEnd; n++) {
    const digits = n.toString(16);
    text.write(digits, text.length - digits.length, 'latin1');
  }
  return text.toString() as Uuid;
}
