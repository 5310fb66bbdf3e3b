import { createHmac, hkdfSync, randomBytes } from 'node:crypto';
import { decrypt, encrypt, nonceBytes, tagBytes } from './xaes.ts';

/**
 * The location of a value. It is authenticated together with the ciphertext, so a ciphertext that is
 * copied to another location cannot be decrypted.
 */
export interface FieldLocation {
  /** `namespace/collection`. */
  readonly collection: string;
  /** Identifies the entity within the collection. */
  readonly entity: string;
  readonly field: string;
}

const keyBytes = 32;
const keysMax = 255;

/**
 * Field-level encryption of attribute values. The newest (last) key encrypts, and older keys still
 * decrypt. Each key also derives its own search tokens (a blind index) for equality lookups.
 *
 * @example
 * const location = { collection: 'default/people', entity: 'anna', field: 'email' };
 * const cipher = new FieldCipher([key]);
 * cipher.decrypt(location, cipher.encrypt(location, plaintext));
 */
export class FieldCipher {
  readonly #keys: readonly Uint8Array[];
  readonly #derived = new Map<string, Uint8Array>();

  constructor(keys: readonly Uint8Array[]) {
    this.#keys = keys;
  }

  /** The inverse of `withNewKey`. */
  static fromBytes(joined: Uint8Array): FieldCipher {
    return new FieldCipher(
      Array.from({ length: joined.length / keyBytes }, (_, n) =>
        joined.subarray(n * keyBytes, (n + 1) * keyBytes),
      ),
    );
  }

  /** The number of keys, which is also the version of the newest one. */
  get keyCount(): number {
    return this.#keys.length;
  }

  /** Whether all key versions are used up. */
  get isFull(): boolean {
    return this.#keys.length >= keysMax;
  }

  /** Concatenates the keys, and appends a new random one. */
  withNewKey(): Uint8Array {
    return Buffer.concat([...this.#keys, randomBytes(keyBytes)]);
  }

  /** Whether a ciphertext was encrypted with a key other than the newest. */
  isStale(encrypted: string | Uint8Array): boolean {
    const [version] =
      typeof encrypted === 'string' ? Buffer.from(encrypted.slice(0, 4), 'base64url') : encrypted;
    return version !== this.#keys.length;
  }

  /** Returns the result of `encryptBytes` as base64url. */
  encrypt(location: FieldLocation, text: Uint8Array): string {
    return this.encryptBytes(location, text).toString('base64url');
  }

  /** Returns the key version, nonce, ciphertext and authentication tag. */
  encryptBytes(location: FieldLocation, text: Uint8Array): Buffer {
    const version = this.#keys.length;
    const nonce = nextNonce();
    const key = this.#key(version, 'data', location.collection);
    const sealed = encrypt(key, nonce, { text, context: contextOf(location) });
    return Buffer.concat([Uint8Array.of(version), nonce, sealed]);
  }

  /** Returns undefined if no available key decrypts the value for this location. */
  decrypt(location: FieldLocation, encrypted: string): Uint8Array | undefined {
    return this.decryptBytes(location, Buffer.from(encrypted, 'base64url'));
  }

  decryptBytes(location: FieldLocation, bytes: Uint8Array): Uint8Array | undefined {
    const version = bytes[0] ?? 0;
    if (bytes.length < 1 + nonceBytes + tagBytes || version < 1 || version > this.#keys.length)
      return undefined;
    const nonce = bytes.subarray(1, 1 + nonceBytes);
    const sealed = bytes.subarray(1 + nonceBytes);
    const key = this.#key(version, 'data', location.collection);
    try {
      return decrypt(key, nonce, { sealed, context: contextOf(location) });
    } catch {
      return undefined;
    }
  }

  /**
   * Returns a 128-bit search token as base64url. It reveals only whether two values of one field are
   * equal.
   */
  token(
    { collection, field }: Omit<FieldLocation, 'entity'>,
    value: Uint8Array,
    version = 1,
  ): string {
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

/**
 * Encodes a location as authenticated data. The encoding is unambiguous because only the last part can
 * contain a zero byte.
 */
function contextOf({ collection, entity, field }: FieldLocation): Uint8Array {
  return Buffer.from(`${collection}\0${entity}\0${field}`);
}

const noncesPerDraw = 256;
let unusedNonces: Uint8Array = new Uint8Array();

/** A call of the random generator costs about as much as encrypting a short value, so it serves many. */
function nextNonce(): Uint8Array {
  if (unusedNonces.length === 0) unusedNonces = randomBytes(noncesPerDraw * nonceBytes);
  const nonce = unusedNonces.subarray(0, nonceBytes);
  unusedNonces = unusedNonces.subarray(nonceBytes);
  return nonce;
}
