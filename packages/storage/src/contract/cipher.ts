import type { Value, ValueObject } from '@themisdb/base';
import { themisError, type Uuid } from '@themisdb/protocol';
import { shownNameOf, type CollectionInfo } from '@themisdb/catalog';

/**
 * The keys of the collections that the server encrypts. Records arrive encrypted, but the store itself derives search
 * indexes from their values, and compresses points. It encrypts those in blocks.
 *
 * Each method throws ENCRYPTION_KEY_MISSING or ENCRYPTION_KEY_DESTROYED if this node cannot do its work.
 */
export interface StoreCipher {
  decrypt(collection: CollectionInfo, uuid: Uuid, stored: ValueObject): ValueObject;
  decryptValue(collection: CollectionInfo, uuid: Uuid, name: string, stored: Value): Value;
  /** @param place Is authenticated with the block, which therefore cannot be moved. */
  encryptBlock(collection: CollectionInfo, place: string, bytes: Uint8Array): Uint8Array;
  /** The result has a buffer of its own. */
  decryptBlock(collection: CollectionInfo, place: string, bytes: Uint8Array): Uint8Array;
  /** Forgets the decrypted values of the attributes with a search index. It never throws. */
  clearCache(): void;
}

/** The methods of a `StoreCipher` for the blocks of one series or index. */
export interface BlockCipher {
  encrypt(place: string, bytes: Uint8Array): Uint8Array;
  decrypt(place: string, bytes: Uint8Array): Uint8Array;
}

export const keyErrors = ['ENCRYPTION_KEY_MISSING', 'ENCRYPTION_KEY_DESTROYED'] as const;

function lacksKey(collection: CollectionInfo): never {
  throw themisError('ENCRYPTION_KEY_MISSING', {
    message: `this store has no key for ${shownNameOf(collection)}`,
  });
}

export const withoutKeys: StoreCipher = {
  decrypt: lacksKey,
  decryptValue: lacksKey,
  encryptBlock: lacksKey,
  decryptBlock: lacksKey,
  clearCache: () => undefined,
};
