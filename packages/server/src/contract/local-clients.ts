import { createHash, timingSafeEqual } from 'node:crypto';

/** A client that `pgConfig()` or `listen()` has connected. It may act as any role. */
export interface LocalClient {
  /** The password that a client of a port has to give. */
  readonly password?: string | undefined;
  /** The origins of the web pages that may call that port. */
  readonly origins?: readonly string[] | undefined;
  /** Whether the connection carries a request to a path of `mount()`. Such a client can act only as its signed token says. */
  readonly isMounted?: boolean | undefined;
  /** Whether a `PostgresRelay` stands before the client. It learns the `SessionState` from the parameter below. */
  readonly isRelayed?: boolean | undefined;
}

export const sessionStateParameter = 'themis.session_state';

export const localSuperuser = 'postgres';
export const localAddress = '127.0.0.1';

/** Compares in constant time. */
export function isSecret(given: unknown, secret: string): boolean {
  const hashOf = (text: string): Buffer => createHash('sha256').update(text).digest();
  return typeof given === 'string' && timingSafeEqual(hashOf(given), hashOf(secret));
}
