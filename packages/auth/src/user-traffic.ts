import { callerNameOf, nameOf, type Principal } from '@themisdb/database';
import { themisError } from '@themisdb/protocol';
import type { AuditLog } from './audit/audit-log.ts';

const hourMs = 3_600_000;
const addressesMax = 100;

/**
 * Rate-limits each user on this node, or each of the people who share one. Once an hour, it also records in the audit log the addresses from
 * which each credential is used.
 */
export class UserTraffic {
  readonly #audit: Pick<AuditLog, 'count'>;
  readonly #limit: RequestLimit | undefined;
  readonly #addresses = new Map<string, Set<string>>();
  #hourEndsMs = 0;

  constructor(audit: Pick<AuditLog, 'count'>, limit: RequestLimit | undefined) {
    this.#audit = audit;
    this.#limit = limit;
  }

  /**
   * Counts a request. Operators are exempt from the limit, because they must be able to stop an abuse.
   *
   * @throws TOO_MANY_REQUESTS if the user has exceeded the limit.
   */
  admit(principal: Extract<Principal, { name: string }>, address: string, nowMs: number): void {
    if (this.#isNew(principal.token ?? principal.certificate ?? principal.name, address, nowMs)) {
      const { token, certificate } = principal;
      this.#audit.count('CREDENTIAL_USED', { who: nameOf(principal), token, certificate, address });
    }
    if (principal.type === 'user')
      this.#limit?.count(principal.person ? callerNameOf(principal) : principal.name, nowMs);
  }

  #isNew(credential: string, address: string, nowMs: number): boolean {
    if (nowMs >= this.#hourEndsMs) {
      this.#addresses.clear();
      this.#hourEndsMs = nowMs + hourMs;
    }
    const known = this.#addresses.get(credential) ?? new Set();
    if (known.has(address) || known.size >= addressesMax) return false;
    this.#addresses.set(credential, known.add(address));
    return true;
  }
}

export interface RequestLimit {
  /** @throws TOO_MANY_REQUESTS if the user has exceeded the limit. */
  count(user: string, nowMs: number): void;
}

/** Limits the requests of each user in each second. */
export class RequestsPerSecond implements RequestLimit {
  readonly #perSecond: number;
  readonly #requests = new Map<string, number>();
  #secondEndsMs = 0;

  constructor(perSecond: number) {
    this.#perSecond = perSecond;
  }

  count(user: string, nowMs: number): void {
    if (nowMs >= this.#secondEndsMs) {
      this.#requests.clear();
      this.#secondEndsMs = nowMs + 1000;
    }
    const count = (this.#requests.get(user) ?? 0) + 1;
    this.#requests.set(user, count);
    if (count <= this.#perSecond) return;
    throw themisError('TOO_MANY_REQUESTS', {
      message: `${user} has sent more than ${this.#perSecond} requests in a second (limits.userRequestsPerSecond)`,
      details: { limit: 'userRequestsPerSecond', max: this.#perSecond },
      retryAfterMs: Math.ceil(this.#secondEndsMs - nowMs),
    });
  }
}
