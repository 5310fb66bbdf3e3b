import { hmac } from '@noble/hashes/hmac.js';
import { sha256 } from '@noble/hashes/sha2.js';
import { toHex, utf8Encode } from '@themisdb/base';

/** Returns the HMAC-SHA-256 of a text, in hexadecimal. This package also runs in browsers, which lack `node:crypto`. */
export function keyedHash(secret: string, text: string): string {
  return toHex(hmac(sha256, utf8Encode(secret), utf8Encode(text)));
}
