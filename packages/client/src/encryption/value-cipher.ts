import { themisError, type Mac } from '@themisdb/protocol';
import { fromBase64, toBase64 } from '../base64.ts';

const saltBytes = 24;
const keysMax = 255;
/** Each value has a key of its own, so the nonce need not differ. */
const gcm = { name: 'AES-GCM', length: 256, iv: new Uint8Array(12) };
const hmac = { name: 'HMAC', hash: 'SHA-256', length: 256 };

type Bytes = Uint8Array<ArrayBuffer>;

const bytesOf = (text: string): Bytes => new TextEncoder().encode(text);

/**
 * Encrypts texts on WebCrypto: AES-256-GCM under a key that HKDF derives from a root key and a random salt. The last
 * root key encrypts, all decrypt, and the first makes tokens. `place` binds a text to where it stands.
 */
export class ValueCipher {
  readonly #roots: readonly Promise<CryptoKey>[];
  #tokenKey: Promise<CryptoKey> | undefined;

  /** INVALID_FIELD unless each key has 32 bytes in base64. */
  constructor(keys: readonly string[]) {
    const fits = (key: unknown): boolean => /^\s*[A-Za-z0-9+/]{43}=\s*$/.test(String(key));
    if (!Array.isArray(keys) || keys.length === 0 || keys.length > keysMax || !keys.every(fits)) {
      throw themisError('INVALID_FIELD', {
        message: `keys must be a list of 1 to ${keysMax} keys of 32 bytes in base64; make one with: openssl rand -base64 32`,
      });
    }
    this.#roots = keys.map((key: string) =>
      crypto.subtle.importKey('raw', fromBase64(key), 'HKDF', false, ['deriveKey']),
    );
  }

  /** Returns base64 of: the number of the root key, salt, ciphertext, tag. */
  async encrypt(place: string, text: string): Promise<string> {
    const head = crypto.getRandomValues(new Uint8Array(1 + saltBytes));
    head[0] = this.#roots.length;
    const options = { ...gcm, additionalData: bytesOf(place) };
    const sealed = await crypto.subtle.encrypt(options, await this.#key(head, gcm), bytesOf(text));
    return toBase64(await new Blob([head, sealed]).arrayBuffer());
  }

  /** Undefined if no key decrypts it at this place. */
  async decrypt(place: string, encrypted: string): Promise<string | undefined> {
    try {
      const bytes = fromBase64(encrypted);
      const key = await this.#key(bytes.subarray(0, 1 + saltBytes), gcm);
      const options = { ...gcm, additionalData: bytesOf(place) };
      const text = await crypto.subtle.decrypt(options, key, bytes.subarray(1 + saltBytes));
      return new TextDecoder().decode(text);
    } catch {
      return undefined;
    }
  }

  /** The same 128 bits for equal texts at one place. */
  async token(place: string, text: string): Promise<string> {
    const key = await (this.#tokenKey ??= this.#key(Uint8Array.of(1), hmac));
    return toBase64((await crypto.subtle.sign(hmac, key, bytesOf(place + text))).slice(0, 16));
  }

  /** Runs `make` with the tokens of a place. WebCrypto is asynchronous, so a first run finds out which it needs. */
  async withTokens<Result>(place: string, make: (mac: Mac) => Result): Promise<Result> {
    const tokens = new Map<string, string>();
    make((text) => tokens.set(text, '').get(text)!);
    await Promise.all(
      [...tokens.keys()].map(async (text) => tokens.set(text, await this.token(place, text))),
    );
    return make((text) => tokens.get(text)!);
  }

  async #key(head: Bytes, algorithm: typeof gcm | typeof hmac): Promise<CryptoKey> {
    const info = bytesOf(`themisdb client ${algorithm.name}`);
    return crypto.subtle.deriveKey(
      { name: 'HKDF', hash: 'SHA-256', salt: head, info },
      await this.#roots[head[0]! - 1]!,
      algorithm,
      false,
      algorithm === gcm ? ['encrypt', 'decrypt'] : ['sign'],
    );
  }
}
