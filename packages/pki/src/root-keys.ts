import { FieldCipher, type FieldLocation } from './field-cipher.ts';

/** The owner of shared keys, which belong to no namespace. */
const sharedOwner = '';
const howToMake = 'make one with: openssl rand -base64 32';

/** A key by its place in the key file. A shared key has no namespace. */
export interface RootKeyName {
  readonly line: number;
  readonly namespace?: string;
}

/**
 * The key encryption keys, which are stored outside the database. They encrypt only collection keys and
 * other short values (envelope encryption), so they can be rotated without rewriting data. A namespace
 * with its own keys never encrypts with the shared ones.
 */
export class RootKeys {
  /** One cipher per key, by namespace, newest first. */
  readonly #ciphers = new Map<string, FieldCipher[]>();

  readonly #names = new Map<FieldCipher, RootKeyName>();

  private constructor(keys: readonly { owner: string; key: Uint8Array; line: number }[]) {
    for (const { owner, key, line } of keys) {
      const cipher = new FieldCipher([key]);
      this.#ciphers.set(owner, [cipher, ...this.#of(owner)]);
      this.#names.set(cipher, { line, ...(owner !== sharedOwner && { namespace: owner }) });
    }
  }

  /**
   * Parses 32-byte keys in base64, one per line and oldest first, each optionally preceded by a
   * namespace. Returns an error message if the text is invalid.
   */
  static parse(text: string): RootKeys | string {
    const keys = [];
    for (const [n, line] of text.split('\n').entries()) {
      if (line.trim() === '') continue;
      const match = /^(?:([\w-]+)\s+)?([A-Za-z0-9+/]{43}=)$/.exec(line.trim());
      if (match === null) return `line ${n + 1} is not a key of 32 bytes in base64; ${howToMake}`;
      keys.push({
        owner: match[1] ?? sharedOwner,
        key: Buffer.from(match[2]!, 'base64'),
        line: n + 1,
      });
    }
    return keys.length === 0 ? `it holds no key; ${howToMake}` : new RootKeys(keys);
  }

  /** Encrypts a value and binds it to `name`. Returns undefined if the namespace has no usable key. */
  encrypt(namespace: string, name: string, text: Uint8Array): string | undefined {
    return this.#usable(namespace)[0]?.encrypt(locationOf(name), text);
  }

  /**
   * Decrypts a value by trying every key, so that the order of the lines in the key file does not
   * matter. Returns undefined if no key matches.
   */
  decrypt(namespace: string, name: string, encrypted: string): Uint8Array | undefined {
    for (const cipher of this.#usable(namespace)) {
      const text = cipher.decrypt(locationOf(name), encrypted);
      if (text !== undefined) return text;
    }
    return undefined;
  }

  /** Encrypts the data keys of a collection, with a new one after the `earlier` ones. See `encrypt`. */
  wrapNewKey(
    namespace: string,
    name: string,
    earlier: FieldCipher = new FieldCipher([]),
  ): string | undefined {
    return this.encrypt(namespace, name, earlier.withNewKey());
  }

  /** The inverse of `wrapNewKey`. See `decrypt`. */
  unwrap(namespace: string, name: string, wrapped: string): FieldCipher | undefined {
    const joined = this.decrypt(namespace, name, wrapped);
    return joined && FieldCipher.fromBytes(joined);
  }

  hasOwn(namespace: string): boolean {
    return this.#ciphers.has(namespace);
  }

  /** Names the key with which `decrypt` succeeds. */
  nameOfKey(namespace: string, name: string, encrypted: string): RootKeyName | undefined {
    const cipher = this.#usable(namespace).find((each) =>
      each.decrypt(locationOf(name), encrypted),
    );
    return cipher && this.#names.get(cipher);
  }

  #usable(namespace: string): readonly FieldCipher[] {
    return [...this.#of(namespace), ...this.#of(sharedOwner)];
  }

  #of(owner: string): readonly FieldCipher[] {
    return this.#ciphers.get(owner) ?? [];
  }
}

function locationOf(name: string): FieldLocation {
  return { collection: '', entity: name, field: '' };
}
