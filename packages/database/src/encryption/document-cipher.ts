import {
  isObject,
  makeObject,
  MemoryBudget,
  utf8Encode,
  type Value,
  type ValueObject,
} from '@themisdb/base';
import { encodeTuple } from '@themisdb/kv';
import type { FieldLocation, RootKeys } from '@themisdb/pki';
import {
  ciphertextName,
  themisError,
  tokenNames,
  type Uuid,
  prefixToken,
  rangeToken,
  type Mac,
} from '@themisdb/protocol';
import {
  shownNameOf,
  encryptionOf,
  hasServerKeys,
  type CollectionInfo,
  type IndexedTokens,
} from '@themisdb/catalog';
import type { RulesFactory, Rule, StoreCipher } from '@themisdb/storage';
import { mustBeEncrypted } from './client-encrypted.ts';
import { Keyrings, tokenKeysOf } from './keyrings.ts';
import { mustBeUniqueUnderOldKeys } from './mixed-tokens.ts';
import { PlaintextCache } from './plaintext-cache.ts';
import { decodePlaintext, encodePlaintext } from './plaintext-codec.ts';

/**
 * Describes the search tokens that an index stores for an encrypted attribute. `key` is the version of
 * the encryption key from which they are computed.
 */
type KeyedTokens = IndexedTokens & { readonly key: number };

/**
 * Encrypts and decrypts the attributes that a collection declares as encrypted (field-level encryption).
 */
export class DocumentCipher implements StoreCipher {
  readonly keyrings: Keyrings;
  readonly #cache: PlaintextCache;

  /**
   * @param readRoots Without root keys, every operation that needs one fails with ENCRYPTION_KEY_MISSING.
   * @param indexMemory The budget of the search indexes. Without it, no decrypted value is cached.
   */
  constructor(
    readRoots: (() => RootKeys) | undefined,
    indexMemory: MemoryBudget = new MemoryBudget(0),
  ) {
    this.#cache = new PlaintextCache(indexMemory);
    this.keyrings = new Keyrings(readRoots);
  }

  /** Extends the collection rules of `others` so that documents are encrypted before they are stored. */
  rules(others: RulesFactory): RulesFactory {
    return (collection, catalog) => [...others(collection, catalog), ...this.#rulesOf(collection)];
  }

  *#rulesOf(collection: CollectionInfo): Iterable<Rule> {
    if (collection.encryption === undefined) return;
    if (!hasServerKeys(collection))
      return yield {
        kind: 'encryption',
        encrypt: (document) => mustBeEncrypted(collection, document),
      };
    yield {
      kind: 'encryption',
      encrypt: (document, uuid) => this.encrypt(collection, uuid, document),
      decrypt: (document, uuid) => this.decrypt(collection, uuid, document),
    };
    if (tokenKeysOf(collection).length > 1)
      yield {
        kind: 'key rotation',
        afterWrite: (transaction, row) =>
          mustBeUniqueUnderOldKeys(this, transaction, collection, row),
      };
  }

  encrypt(collection: CollectionInfo, uuid: Uuid, document: ValueObject): ValueObject {
    const key = tokenKeysOf(collection).at(-1)!;
    return mapAttributes(document, (name, value) => {
      const searches = encryptionOf(collection, name);
      if (searches === undefined || value === null) return value;
      const out = makeObject();
      const text = encodePlaintext(collection, value);
      out[ciphertextName] = this.keyrings
        .cipherOf(collection)
        .encrypt(placeOf(collection, uuid, name), text);
      for (const search of searches) {
        out[tokenNames[search]] = this.token(collection, { attribute: name, search, key }, value);
      }
      return out;
    });
  }

  decrypt(collection: CollectionInfo, uuid: Uuid, document: ValueObject): ValueObject {
    return mapAttributes(document, (name, value) =>
      this.decryptValue(collection, uuid, name, value),
    );
  }

  /** Decrypts one stored attribute. @throws ENCRYPTION_KEY_MISSING if no key decrypts it. */
  decryptValue(collection: CollectionInfo, uuid: Uuid, name: string, stored: Value): Value {
    if (stored === null || encryptionOf(collection, name) === undefined) return stored;
    const encrypted = isObject(stored) ? stored[ciphertextName] : undefined;
    // This also keeps a destroyed key from reaching the cache.
    const cipher = this.keyrings.cipherOf(collection);
    const text =
      typeof encrypted === 'string'
        ? this.#cache.get({ collection, uuid, name }, encrypted, () =>
            cipher.decrypt(placeOf(collection, uuid, name), encrypted),
          )
        : undefined;
    if (text !== undefined) return decodePlaintext(collection, text);
    throw themisError('ENCRYPTION_KEY_MISSING', {
      message: `no key of this server decrypts ${name} of an entity in ${shownNameOf(collection)}`,
      details: { collection: collection.name, uuid },
    });
  }

  clearCache(): void {
    this.#cache.clear();
  }

  encryptBlock(collection: CollectionInfo, place: string, bytes: Uint8Array): Uint8Array {
    return this.keyrings.cipherOf(collection).encryptBytes(placeOfBlock(collection, place), bytes);
  }

  decryptBlock(collection: CollectionInfo, place: string, bytes: Uint8Array): Uint8Array {
    const cipher = this.keyrings.cipherOf(collection);
    const plain = cipher.decryptBytes(placeOfBlock(collection, place), bytes);
    if (plain !== undefined) return new Uint8Array(plain);
    throw themisError('ENCRYPTION_KEY_MISSING', {
      message: `no key of this server decrypts a block of ${shownNameOf(collection)}`,
      details: { collection: collection.name },
    });
  }

  /** Whether a stored document has an attribute that is not encrypted with the newest key. */
  isStale(collection: CollectionInfo, stored: ValueObject): boolean {
    const cipher = this.keyrings.cipherOf(collection);
    return Object.entries(stored).some(
      ([name, value]) =>
        encryptionOf(collection, name) !== undefined &&
        isObject(value) &&
        cipher.isStale(value[ciphertextName] as string),
    );
  }

  /**
   * Returns the search token of a plaintext value: the keyed hash that an index stores in place of the
   * value.
   */
  token(collection: CollectionInfo, tokens: KeyedTokens, value: Value): Value {
    if (value === null) return null;
    if (tokens.search === 'prefix') return prefixToken(this.mac(collection, tokens), value);
    if (tokens.search === 'range') return rangeToken(this.mac(collection, tokens), value);
    const place = { collection: nameOf(collection), field: tokens.attribute };
    return this.keyrings.cipherOf(collection).token(place, encodeTuple([value]), tokens.key);
  }

  /** Returns the MAC from which prefix and range tokens are built. */
  mac(collection: CollectionInfo, { attribute, search, key }: KeyedTokens): Mac {
    const cipher = this.keyrings.cipherOf(collection);
    // Append the kind of search to the collection name, so that each kind gets its own derived key.
    // Names cannot contain a space, so the result cannot clash with a real collection.
    const place = { collection: `${nameOf(collection)} ${search}`, field: attribute };
    return (text) => cipher.token(place, utf8Encode(text), key);
  }
}

function placeOf(collection: CollectionInfo, entity: Uuid, field: string): FieldLocation {
  return { collection: nameOf(collection), entity, field };
}

/** No entity has an empty uuid, so a block cannot pass for an attribute. */
function placeOfBlock(collection: CollectionInfo, place: string): FieldLocation {
  return { collection: nameOf(collection), entity: '', field: place };
}

function nameOf({ namespace, name }: CollectionInfo): string {
  return `${namespace}/${name}`;
}

function mapAttributes(
  document: ValueObject,
  change: (name: string, value: Value) => Value,
): ValueObject {
  const out = makeObject();
  for (const name of Object.keys(document)) out[name] = change(name, document[name]!);
  return out;
}
