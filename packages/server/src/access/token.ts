import { createHash, randomBytes } from 'node:crypto';

/**
 * API keys last until they are removed, logins for some hours. A code is good for one login within a
 * minute.
 */
export type TokenKind = 'key' | 'login' | 'code';

const prefixes: Readonly<Record<TokenKind, string>> = { key: 'thk', login: 'thl', code: 'thc' };

export interface Token {
  /** Names the token in lists and logs. It is not secret. */
  readonly id: string;
  /** What the client sends: `thk_<id>_<256 random bits>`. It is never stored. */
  readonly text: string;
}

export function makeToken(kind: TokenKind): Token {
  const id = randomBytes(9).toString('hex');
  return { id, text: `${prefixes[kind]}_${id}_${randomBytes(32).toString('base64url')}` };
}

/** The id in the text of a token; undefined if it is none. */
export function idOfToken(text: string): string | undefined {
  return /^th[klc]_([0-9a-f]{18})_[\w-]{43}$/.exec(text)?.[1];
}

/** What is stored of a token. Its secret is random, so a plain hash is enough. */
export function hashToken(text: string): string {
  return createHash('sha256').update(text).digest('base64url');
}

/** Tells a stored password from every other, and from having none, as a user of the OIDC issuer. */
export function passwordIdOf(stored: string | undefined): string {
  return hashToken(stored ?? '');
}
