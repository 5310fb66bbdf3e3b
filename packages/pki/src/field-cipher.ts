import { createHmac, hkdfSync, randomBytes } from 'node:crypto';
import { decrypt, encrypt, nonceBytes, tagBytes } from './xaes.ts';

/** Where a value stands. What is encrypted for one place cannot be read at another. */
export interface FieldPlace {
  /** `namespace/collection`. */
  readonly collection: string;
  /** Names the entity within the collection. */
  readonly entity: string;
  readonly field: string;
}

export const keyBytes = 32;
export const keysMax = 255;

/**
 * Encrypts the values of single attributes. The newest of the given keys encrypts;
 * older ones still decrypt. Each makes tokens of its own, by which values are found.
 */
export class FieldCipher {
  readonly #keys: readonly Uint8Array[];
  readonly #derived = new Map<string, Uint8Array>();

  constructor(keys: readonly Uint8Array[]) {
    this.#keys = keys;
  }

  /** Whether a text was encrypted with another key than the newest. */
  isStale(encrypted: string): boolean {
    return Buffer.from(encrypted.slice(0, 4), 'base64url')[0] !== this.#keys.length;
  }

  /** The encrypted text, as base64url: number of the key, nonce, ciphertext, tag. */
  encrypt(place: FieldPlace, text: Uint8Array): string {
    const version = this.#keys.length;
    const nonce = randomBytes(nonceBytes);
    const key = this.#key(version, 'data', place.collection);
    const sealed = encrypt(key, nonce, { text, context: contextOf(place) });
    return Buffer.concat([Uint8Array.of(version), nonce, sealed]).toString('base64url');
  }

  /** Undefined if no key at hand decrypts it at this place. */
  decrypt(place: FieldPlace, encrypted: string): Uint8Array | undefined {
    const bytes = Buffer.from(encrypted, 'base64url');
    const version = bytes[0] ?? 0;
    if (bytes.length < 1 + nonceBytes + tagBytes || version < 1 || version > this.#keys.length)
      return undefined;
    const nonce = bytes.subarray(1, 1 + nonceBytes);
    const sealed = bytes.subarray(1 + nonceBytes);
    const key = this.#key(version, 'data', place.collection);
    try {
      return decrypt(key, nonce, { sealed, context: contextOf(place) });
    } catch {
      return undefined;
    }
  }

  /** The same for equal values of one field, and says nothing else about them: 128 bits as base64url. */
  token({ collection, field }: Omit<FieldPlace, 'entity'>, value: Uint8Array, version = 1): string {
    const key = this.#key(version, 'token', collection);
    const mac = createHmac('sha256', key).update(`${field}\0`).update(value).digest();
    return mac.subarray(0, 16).toString('base64url');
  }

  #key(version: number, purpose: 'data' | 'token', collection: string): Uint8Array {
    const name = `themisdb ${purpose} ${version} ${collection}`;
    let key = this.#derived.get(name);
    if (key === undefined) {
      key = new Uint8Array(hkdfSync('sha256', this.#keys[version - 1]!, '', name, keyBytes));
      this.#derived.set(name, key);
    }
    return key;
  }
}

/** None of the parts can hold a zero byte, except the last. */
function contextOf({ collection, entity, field }: FieldPlace): Uint8Array {
  return Buffer.from(`${collection}\0${entity}\0${field}`);
}
