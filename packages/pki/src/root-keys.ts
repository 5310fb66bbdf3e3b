import { randomBytes } from 'node:crypto';
import { FieldCipher, keyBytes, keysMax, type FieldPlace } from './field-cipher.ts';

/** The owner of keys that name no namespace. */
const everybody = '';
const howToMake = 'make one with: openssl rand -base64 32';

/**
 * The keys that are kept outside the database. They encrypt only the keys of collections and other short texts, so
 * one can be replaced without touching the data. A namespace that has keys of its own encrypts with those alone.
 */
export class RootKeys {
  /** The keys without a namespace, the oldest first. Collections from before keyrings use them directly. */
  readonly shared: readonly Uint8Array[];
  /** One cipher for each key, by namespace, the newest first. */
  readonly #ciphers = new Map<string, FieldCipher[]>();

  private constructor(keys: readonly { owner: string; key: Uint8Array }[]) {
    this.shared = keys.filter(({ owner }) => owner === everybody).map(({ key }) => key);
    for (const { owner, key } of keys) {
      this.#ciphers.set(owner, [new FieldCipher([key]), ...this.#of(owner)]);
    }
  }

  /**
   * Reads keys of 32 bytes in base64, one a line, the oldest first. A namespace may stand before a key. Returns what
   * is wrong with the text, if anything.
   */
  static parse(text: string): RootKeys | string {
    const keys = [];
    for (const [n, line] of text.split('\n').entries()) {
      if (line.trim() === '') continue;
      const match = /^(?:([\w-]+)\s+)?([A-Za-z0-9+/]{43}=)$/.exec(line.trim());
      if (match === null) return `line ${n + 1} is no key of 32 bytes in base64; ${howToMake}`;
      keys.push({ owner: match[1] ?? everybody, key: Buffer.from(match[2]!, 'base64') });
    }
    return keys.length === 0 ? `it holds no key; ${howToMake}` : new RootKeys(keys);
  }

  /** Undefined if there is no key for the namespace. `name` says what the text is. */
  encrypt(namespace: string, name: string, text: Uint8Array): string | undefined {
    return this.#usable(namespace)[0]?.encrypt(placeOf(name), text);
  }

  /** Tries each key, so that lines can be removed. Undefined if none fits. */
  decrypt(namespace: string, name: string, encrypted: string): Uint8Array | undefined {
    for (const cipher of this.#usable(namespace)) {
      const text = cipher.decrypt(placeOf(name), encrypted);
      if (text !== undefined) return text;
    }
    // Earlier versions numbered the shared keys.
    return new FieldCipher(this.shared).decrypt(placeOf(name), encrypted);
  }

  #usable(namespace: string): readonly FieldCipher[] {
    return [...this.#of(namespace), ...this.#of(everybody)];
  }

  #of(owner: string): readonly FieldCipher[] {
    return this.#ciphers.get(owner) ?? [];
  }
}

function placeOf(name: string): FieldPlace {
  return { collection: '', entity: name, field: '' };
}

/** Joins keys, and a new random one after them while there is a number left for it. */
export function withNewKey(keys: readonly Uint8Array[]): Uint8Array | undefined {
  return keys.length < keysMax ? Buffer.concat([...keys, randomBytes(keyBytes)]) : undefined;
}

export function splitKeys(joined: Uint8Array): Uint8Array[] {
  return Array.from({ length: joined.length / keyBytes }, (_, n) =>
    joined.subarray(n * keyBytes, (n + 1) * keyBytes),
  );
}
