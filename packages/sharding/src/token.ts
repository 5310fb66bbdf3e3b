import xxhash from 'xxhash-wasm';

/**
 * This bit is clear in the ring tokens of tenants, which are shard key values and co-located namespaces, and set in all
 * others. The range of a tenant therefore holds nothing of other collections, and can be placed without them.
 */
export const spreadBit: bigint = 2n ** 31n;

/** Hashes a uuid's 36-character lower-case text to its 64-bit token: xxh64 with seed 0, and `spreadBit` set. */
export type TokenHash = (uuid: string) => bigint;

/** Formats a ring token as 16 hexadecimal digits, as in the API. */
export function tokenText(token: bigint): string {
  return token.toString(16).padStart(16, '0');
}

let loaded: Promise<TokenHash> | undefined;
let hashText: ((text: string) => bigint) | undefined;
let hashBytes: ((text: Uint8Array) => bigint) | undefined;

/**
 * Loads the hash function, whose WebAssembly module is compiled once per process. No JavaScript is
 * generated from strings.
 */
export function loadTokenHash(): Promise<TokenHash> {
  loaded ??= xxhash().then(({ h64, h64Raw }) => {
    hashBytes = (text) => h64Raw(text);
    hashText = (text) => h64(text);
    return tokenOfText;
  });
  return loaded;
}

/** Computes the ring token from the text of a UUID as bytes. `loadTokenHash` must have resolved first. */
export function tokenOfBytes(text: Uint8Array): bigint {
  return hashOfBytes(text) | spreadBit;
}

/** Like `tokenOfBytes`, for a string. */
export function tokenOfText(text: string): bigint {
  return hashOfText(text) | spreadBit;
}

export function hashOfBytes(text: Uint8Array): bigint {
  if (hashBytes === undefined) throw new Error('loadTokenHash() comes first');
  return hashBytes(text);
}

export function hashOfText(text: string): bigint {
  if (hashText === undefined) throw new Error('loadTokenHash() comes first');
  return hashText(text);
}
