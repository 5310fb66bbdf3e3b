import { randomBytes } from 'node:crypto';
import { decrypt, encrypt, nonceBytes } from './xaes.ts';

const context = new Uint8Array(0);

/** Encrypts temporary files with a random key that exists only in this object and is never stored. */
export class EphemeralCipher {
  readonly #key = randomBytes(32);

  /** Returns the nonce, the ciphertext and the authentication tag. */
  encrypt(text: Uint8Array): Uint8Array {
    const nonce = randomBytes(nonceBytes);
    return Buffer.concat([nonce, encrypt(this.#key, nonce, { text, context })]);
  }

  /** Throws if `bytes` is not a result of this object's `encrypt`. */
  decrypt(bytes: Uint8Array): Uint8Array {
    const sealed = bytes.subarray(nonceBytes);
    const text = decrypt(this.#key, bytes.subarray(0, nonceBytes), { sealed, context });
    // Decoders are optimized for plain arrays, and a Buffer would slow them down for all callers.
    return new Uint8Array(text.buffer, text.byteOffset, text.length);
  }
}
