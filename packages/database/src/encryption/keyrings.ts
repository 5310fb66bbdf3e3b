import { utf8Decode, utf8Encode } from '@themisdb/base';
import { FieldCipher, splitKeys, withNewKey, type RootKeys } from '@themisdb/pki';
import { themisError } from '@themisdb/protocol';
import type { Catalog, CollectionInfo, Keyring } from '@themisdb/storage';

type Named = Pick<CollectionInfo, 'namespace' | 'name'>;

/**
 * The keys of collections. Each collection has random keys of its own, which stand in the catalog, wrapped by a
 * root key. All nodes therefore change to a new key at the same commit.
 */
export class Keyrings {
  /** The newest catalog; set once the store is open. */
  catalog: () => Catalog | undefined = () => undefined;
  readonly #readRoots: (() => RootKeys) | undefined;
  #roots: RootKeys | undefined;
  readonly #ciphers = new WeakMap<CollectionInfo, FieldCipher>();

  /** `readRoots` is asked again when keys are made, and when no root key fits. */
  constructor(readRoots?: () => RootKeys) {
    this.#readRoots = readRoots;
  }

  /** ENCRYPTION_KEY_MISSING, ENCRYPTION_KEY_DESTROYED. */
  cipherOf(given: CollectionInfo): FieldCipher {
    // A read of an earlier moment must not bring back keys that were destroyed, nor need a retired root key.
    const newest = this.catalog()?.byId(given.id) ?? given;
    const collection = newest.schemaVersion >= given.schemaVersion ? newest : given;
    let cipher = this.#ciphers.get(collection);
    if (cipher === undefined) {
      this.#ciphers.set(collection, (cipher = new FieldCipher(this.#keysOf(collection))));
    }
    return cipher;
  }

  /** The keyring for a new collection. */
  make(collection: Named): Keyring {
    const wrapped = this.#wrap(collection, []);
    // The text begins with a random nonce.
    return { id: wrapped.slice(2, 18), wrapped, version: 1, state: 'ready' };
  }

  /** The keyring with one more key, wrapped by the newest root key. */
  rotated(collection: CollectionInfo): Keyring {
    const keys = this.#keysOf(collection);
    const id = collection.encryption?.keyring?.id ?? '';
    const wrapped = this.#wrap(collection, keys);
    const version = keys.length + 1;
    return {
      id,
      wrapped,
      version,
      tokenKeys: [...tokenKeysOf(collection), version],
      state: 'rewriting',
    };
  }

  /** Encrypts a text that is no part of a document; `name` says what it is. */
  encryptText(namespace: string, name: string, text: string): string {
    return this.#withRoots(namespace, (roots) => roots.encrypt(namespace, name, utf8Encode(text)));
  }

  decryptText(namespace: string, name: string, encrypted: string): string {
    // The text may repeat what stood in any collection of the namespace.
    for (const collection of this.catalog()?.collections(namespace) ?? []) mustHaveKeys(collection);
    return utf8Decode(
      this.#withRoots(namespace, (roots) => roots.decrypt(namespace, name, encrypted)),
    );
  }

  #wrap(collection: Named, keys: readonly Uint8Array[]): string {
    const { namespace, name } = collection;
    const joined = withNewKey(keys);
    if (joined === undefined) {
      throw themisError('LIMIT_EXCEEDED', {
        message: `${name} has had ${keys.length} keys, which is the most; copy it into a new collection`,
        details: { limit: 'keys', max: keys.length },
      });
    }
    this.#roots = this.#readRoots?.();
    return this.#withRoots(namespace, (roots) =>
      roots.encrypt(namespace, labelOf(collection), joined),
    );
  }

  #keysOf(collection: CollectionInfo): readonly Uint8Array[] {
    mustHaveKeys(collection);
    const { namespace, encryption } = collection;
    const wrapped = encryption?.keyring?.wrapped;
    return this.#withRoots(namespace, (roots) => {
      if (wrapped === undefined) return roots.shared.length === 0 ? undefined : roots.shared;
      const joined = roots.decrypt(namespace, labelOf(collection), wrapped);
      return joined && splitKeys(joined);
    });
  }

  #withRoots<Result>(namespace: string, use: (roots: RootKeys) => Result | undefined): Result {
    const known = this.#roots && use(this.#roots);
    if (known !== undefined) return known;
    this.#roots = this.#readRoots?.();
    const result = this.#roots && use(this.#roots);
    if (result !== undefined) return result;
    throw themisError('ENCRYPTION_KEY_MISSING', {
      message: `this server lacks the key for encrypted attributes in the namespace ${namespace}; all nodes need the same keys, named by the setting encryptionKeys`,
    });
  }
}

/** More than one only during a rotation. */
export function tokenKeysOf({ encryption }: CollectionInfo): readonly number[] {
  return encryption?.keyring?.tokenKeys ?? [1];
}

function labelOf({ namespace, name }: Named): string {
  return `keyring of ${namespace}/${name}`;
}

function mustHaveKeys({ namespace, encryption }: CollectionInfo): void {
  if (encryption?.keyring?.state !== 'destroyed') return;
  throw themisError('ENCRYPTION_KEY_DESTROYED', {
    message: `the keys of the namespace ${namespace} were destroyed; its encrypted collections can only be dropped`,
  });
}
