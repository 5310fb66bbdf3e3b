import { themisError, type Mac } from '@themisdb/protocol';
import { fromBase64, toBase64 } from '../base64.ts';

const saltBytes = 24;
const keysMax = 255;
/** A fixed nonce is safe, because every value is encrypted with its own derived key. */
const gcm = { name: 'AES-GCM', length: 256, iv: new Uint8Array(12) };
const hmac = { name: 'HMAC', hash: 'SHA-256', length: 256 };

type Bytes = Uint8Array<ArrayBuffer>;

const bytesOf = (text: string): Bytes => new TextEncoder().encode(text);

/**
 * Encrypts strings with AES-256-GCM, using WebCrypto. Each value has its own key, which HKDF derives from a
 * root key and a random salt. New values use the newest root key, and older values can still be decrypted
 * with theirs. Search tokens (keyed hashes for lookups) always use the oldest root key, so that they do not
 * change when a key is added. The `context` argument names the location of a value; it is authenticated, so a
 * ciphertext cannot be moved elsewhere.
 */
export class ValueCipher {
  readonly #roots: readonly Promise<CryptoKey>[];
  #tokenKey: Promise<CryptoKey> | undefined;

  /**
   * @param keys - The base64-encoded root keys, oldest first.
   * @throws INVALID_FIELD unless there are 1 to 255 keys of 32 bytes each.
   */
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

  /** Encrypts `text`. Returns the root key number, salt, ciphertext and tag, encoded as base64. */
  async encrypt(context: string, text: string): Promise<string> {
    const head = crypto.getRandomValues(new Uint8Array(1 + saltBytes));
    head[0] = this.#roots.length;
    const options = { ...gcm, additionalData: bytesOf(context) };
    const sealed = await crypto.subtle.encrypt(options, await this.#key(head, gcm), bytesOf(text));
    return toBase64(await new Blob([head, sealed]).arrayBuffer());
  }

  /** Decrypts a value. Returns undefined if no key decrypts it in this context. */
  async decrypt(context: string, encrypted: string): Promise<string | undefined> {
    try {
      const bytes = fromBase64(encrypted);
      const key = await this.#key(bytes.subarray(0, 1 + saltBytes), gcm);
      const options = { ...gcm, additionalData: bytesOf(context) };
      const text = await crypto.subtle.decrypt(options, key, bytes.subarray(1 + saltBytes));
      return new TextDecoder().decode(text);
    } catch {
      return undefined;
    }
  }

  /** Returns a deterministic 128-bit search token for `text` in this context. */
  async token(context: string, text: string): Promise<string> {
    const key = await (this.#tokenKey ??= this.#key(Uint8Array.of(1), hmac));
    return toBase64((await crypto.subtle.sign(hmac, key, bytesOf(context + text))).slice(0, 16));
  }

  /**
   * Runs `make`, which needs to compute search tokens synchronously. WebCrypto is asynchronous, so `make` is
   * called twice. The first call only records the texts for which it requests tokens. These tokens are then
   * computed, and the second call receives them.
   */
  async withTokens<Result>(context: string, make: (mac: Mac) => Result): Promise<Result> {
    const tokens = new Map<string, string>();
    make((text) => tokens.set(text, '').get(text)!);
    await Promise.all(
      [...tokens.keys()].map(async (text) => tokens.set(text, await this.token(context, text))),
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
