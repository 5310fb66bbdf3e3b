import { createHash, randomBytes } from 'node:crypto';

/**
 * An API key is long-lived, a login token lasts some hours, and a one-time code allows one login within
 * a minute.
 */
export type TokenKind = 'key' | 'login' | 'code';

const prefixes: Readonly<Record<TokenKind, string>> = { key: 'thk', login: 'thl', code: 'thc' };

export interface Token {
  /** Identifies the token in lists and logs. It is not secret. */
  readonly id: string;
  /** The secret that the client sends: `thk_<id>_<256 random bits>`. It is never stored. */
  readonly text: string;
}

export function makeToken(kind: TokenKind): Token {
  const id = randomBytes(9).toString('hex');
  return { id, text: `${prefixes[kind]}_${id}_${randomBytes(32).toString('base64url')}` };
}

/** Extracts the ID from a token; returns undefined if the text is not a token. */
export function idOfToken(text: string): string | undefined {
  return /^th[klc]_([0-9a-f]{18})_[\w-]{43}$/.exec(text)?.[1];
}

export function isLoginToken(text: string): boolean {
  return text.startsWith(`${prefixes.login}_`);
}

/** Hashes a token for storage. The token is random, so it needs neither salt nor a slow hash. */
export function hashToken(text: string): string {
  return createHash('sha256').update(text).digest('base64url');
}

/**
 * Returns a fingerprint of a stored password hash, which changes with the password. All users without a
 * password have the same fingerprint.
 */
export function passwordIdOf(stored: string | undefined): string {
  return hashToken(stored ?? '');
}
