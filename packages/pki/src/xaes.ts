import { createCipheriv, createDecipheriv, type Cipher } from 'node:crypto';

/**
 * XAES-256-GCM (C2SP) is AES-256-GCM with 24-byte nonces, which are long enough to be chosen at random
 * without collisions.
 */
export const nonceBytes = 24;
export const tagBytes = 16;

/** Returns the ciphertext followed by the 16-byte authentication tag. */
export function encrypt(
  key: Uint8Array,
  nonce: Uint8Array,
  { text, context }: { readonly text: Uint8Array; readonly context: Uint8Array },
): Uint8Array {
  const cipher = createCipheriv('aes-256-gcm', keyFor(key, nonce), nonce.subarray(12));
  cipher.setAAD(context);
  return Buffer.concat([cipher.update(text), cipher.final(), cipher.getAuthTag()]);
}

/** Throws if the key, nonce, context or any byte of `sealed` differs from the call to `encrypt`. */
export function decrypt(
  key: Uint8Array,
  nonce: Uint8Array,
  { sealed, context }: { readonly sealed: Uint8Array; readonly context: Uint8Array },
): Uint8Array {
  const end = sealed.length - tagBytes;
  const options = { authTagLength: tagBytes };
  const cipher = createDecipheriv(
    'aes-256-gcm',
    keyFor(key, nonce),
    nonce.subarray(12, nonceBytes),
    options,
  );
  cipher.setAAD(context);
  cipher.setAuthTag(sealed.subarray(end));
  return Buffer.concat([cipher.update(sealed.subarray(0, end)), cipher.final()]);
}

/**
 * Derives a key from the first half of the nonce, with two CMAC blocks in counter mode (NIST SP
 * 800-108r1).
 */
function keyFor(key: Uint8Array, nonce: Uint8Array): Uint8Array {
  const { aes, mask } = cmacOf(key);
  const blocks = new Uint8Array(32);
  for (const [n, at] of [0, 16].entries()) {
    blocks.set([0, n + 1, 0x58, 0], at);
    blocks.set(nonce.subarray(0, 12), at + 4);
    for (let i = 0; i < 16; i++) blocks[at + i]! ^= mask[i]!;
  }
  return aes.update(blocks);
}

interface Cmac {
  readonly aes: Cipher;
  readonly mask: Uint8Array;
}

const cmacs = new WeakMap<Uint8Array, Cmac>();

/** Creating a cipher costs far more than using it, and in ECB mode it keeps no state between whole blocks. */
function cmacOf(key: Uint8Array): Cmac {
  let cmac = cmacs.get(key);
  if (cmac === undefined) {
    const aes = createCipheriv('aes-256-ecb', key, null).setAutoPadding(false);
    cmacs.set(key, (cmac = { aes, mask: doubled(aes.update(new Uint8Array(16))) }));
  }
  return cmac;
}

/** Multiplies by two in GF(2^128). */
function doubled(block: Uint8Array): Uint8Array {
  const out = new Uint8Array(16);
  let carry = 0;
  for (let i = 15; i >= 0; i--) {
    out[i] = (block[i]! << 1) | carry;
    carry = block[i]! >> 7;
  }
  out[15]! ^= carry * 0x87;
  return out;
}
