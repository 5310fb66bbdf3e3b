import { assert, utf8Decode, utf8Encode } from '@themisdb/base';
import type { FieldCipher, RootKeyName, RootKeys } from '@themisdb/pki';
import { themisError } from '@themisdb/protocol';
import { shownNameOf, withServerKeys, type CollectionInfo, type Keyring } from '@themisdb/catalog';
import type { Store } from '@themisdb/storage';

type Named = Pick<CollectionInfo, 'namespace' | 'name'>;
type Keyed = Pick<CollectionInfo, 'namespace'> & Partial<Pick<CollectionInfo, 'encryption'>>;

/**
 * Manages data keys. Each collection has its own random keys, stored in the catalog and wrapped by a
 * root key, so all nodes switch to a new key at the same commit. `key-rotation.ts` describes the
 * protocol.
 */
export class Keyrings {
  /**
   * The store that provides the latest catalog. It is set after construction, because the store needs
   * the encryption rules in order to open.
   */
  #store: Pick<Store, 'catalog'> | undefined;
  readonly #readRoots: (() => RootKeys) | undefined;
  #roots: RootKeys | undefined;
  readonly #ciphers = new WeakMap<CollectionInfo, FieldCipher>();

  /**
   * `readRoots` is called again whenever a data key is created, and when no cached root key can unwrap a
   * keyring.
   */
  constructor(readRoots?: () => RootKeys) {
    this.#readRoots = readRoots;
  }

  /** Makes ciphers use the latest keyrings of `store`. Call this once, as soon as the store is open. */
  followCatalogOf(store: Pick<Store, 'catalog'>): void {
    this.#store = store;
  }

  /** Returns the cipher of a collection. @throws ENCRYPTION_KEY_MISSING or ENCRYPTION_KEY_DESTROYED. */
  cipherOf(given: CollectionInfo): FieldCipher {
    // Always use the latest keyring, even for a read at an old timestamp. An older keyring might
    // contain keys that have since been destroyed, or be wrapped by a root key that is no longer
    // available.
    const newest = this.#store?.catalog().byId(given.id) ?? given;
    const collection = newest.schemaVersion >= given.schemaVersion ? newest : given;
    let cipher = this.#ciphers.get(collection);
    if (cipher === undefined) {
      this.#ciphers.set(collection, (cipher = this.#unwrap(collection)));
    }
    return cipher;
  }

  /**
   * Creates the keyring of a new collection.
   *
   * @param original The collection of which it is a copy. By default, it has the same key owner as the others of its namespace.
   */
  make(collection: Named, original?: Keyed): Keyring {
    const like = original ?? this.#store?.catalog().lookup(collection.namespace, withServerKeys)[0];
    const { wrapped, owner } = this.#wrapNewKey(collection, keyOwnerOf(like ?? collection));
    // The wrapped key starts with a random nonce, which serves as the keyring's id.
    return {
      id: wrapped.slice(2, 18),
      wrapped,
      ...(owner && { owner }),
      version: 1,
      state: 'ready',
    };
  }

  /** Tells for each collection which root key wraps its keys, if this node has that key. */
  rootKeysOf(collections: readonly CollectionInfo[]): (RootKeyName | undefined)[] {
    if (collections.length > 0) this.#roots = this.#readRoots?.();
    return collections.map((each) =>
      this.#roots?.nameOfKey(keyOwnerOf(each), labelOf(each), keyringOf(each).wrapped),
    );
  }

  /** Returns the collection's keyring with a new key appended, wrapped by the newest root key. */
  rotated(collection: CollectionInfo): Keyring {
    const cipher = this.#unwrap(collection);
    const { keyCount, isFull } = cipher;
    const { id, version: previous, needsPurge } = keyringOf(collection);
    assert(keyCount === previous, 'K1: a keyring has lost a key');
    if (isFull) {
      throw themisError('LIMIT_EXCEEDED', {
        message: `${shownNameOf(collection)} has had ${keyCount} keys, which is the maximum; copy it into a new collection`,
        details: { limit: 'keys', max: keyCount },
      });
    }
    const { wrapped, owner } = this.#wrapNewKey(collection, keyOwnerOf(collection), cipher);
    const version = keyCount + 1;
    return {
      id,
      wrapped,
      ...(owner && { owner }),
      version,
      tokenKeys: [...tokenKeysOf(collection), version],
      state: 'rewriting',
      ...(needsPurge && { needsPurge }),
    };
  }

  /** Encrypts text that is not part of a document. The same `name` is needed to decrypt it. */
  encryptText(namespace: string, name: string, text: string): string {
    return this.#withRoots(namespace, (roots) => roots.encrypt(namespace, name, utf8Encode(text)));
  }

  decryptText(namespace: string, name: string, encrypted: string): string {
    // The text may quote any collection of the namespace, so refuse if the keys of any were destroyed.
    for (const collection of this.#store?.catalog().collections(namespace) ?? [])
      mustHaveKeys(collection);
    return utf8Decode(
      this.#withRoots(namespace, (roots) => roots.decrypt(namespace, name, encrypted)),
    );
  }

  /** A copy becomes a tenant of its own once it has been given a root key. */
  #wrapNewKey(
    collection: Named,
    original: string,
    earlier?: FieldCipher,
  ): Pick<Keyring, 'wrapped' | 'owner'> {
    const { namespace } = collection;
    this.#roots = this.#readRoots?.();
    const owner = this.#roots?.hasOwn(namespace) === true ? namespace : original;
    const wrapped = this.#withRoots(owner, (roots) =>
      roots.wrapNewKey(owner, labelOf(collection), earlier),
    );
    return { wrapped, owner: owner === namespace ? undefined : owner };
  }

  #unwrap(collection: CollectionInfo): FieldCipher {
    mustHaveKeys(collection);
    const namespace = keyOwnerOf(collection);
    const { wrapped } = keyringOf(collection);
    return this.#withRoots(namespace, (roots) =>
      roots.unwrap(namespace, labelOf(collection), wrapped),
    );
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

/**
 * Returns the versions of the data keys from which the search tokens in the collection's indexes may
 * have been computed. There is more than one only during a key rotation.
 */
export function tokenKeysOf({ encryption }: CollectionInfo): readonly number[] {
  return encryption?.keyring?.tokenKeys ?? [1];
}

export function keyringOf({ encryption }: CollectionInfo): Keyring {
  assert(encryption?.keyring !== undefined, 'a collection that the server encrypts has a keyring');
  return encryption.keyring;
}

/** The namespace whose root key protects a collection. */
export function keyOwnerOf({ namespace, encryption }: Keyed): string {
  return encryption?.keyring?.owner ?? namespace;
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
