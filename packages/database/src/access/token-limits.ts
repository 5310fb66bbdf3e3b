import type { Authorizer } from './permission.ts';
import { loginOf, personOf, type Owner } from './principal.ts';

/**
 * The time limits of those who hold an OIDC token, in milliseconds. Such a caller may be any browser, so none of its options
 * or settings can raise them. The reference describes them as the settings `limits.token…`.
 */
export interface TokenLimits {
  readonly tokenStatementMs: number;
  readonly tokenLockWaitMs: number;
  /** Also the longest time for which a lock is held. */
  readonly tokenTransactionMs: number;
  readonly tokenIdleMs: number;
}

/** Those who may stop the queries of others are administrators, and are exempt. */
export function hasTokenLimits(owner: Owner, isAllowed: Authorizer): boolean {
  if (personOf(owner.principal) === undefined) return false;
  const { principal, namespace } = owner;
  return !isAllowed(loginOf(principal), { permission: 'query:manage', namespace });
}
