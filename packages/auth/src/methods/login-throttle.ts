import type { Clock } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';
import { LRUCache } from 'lru-cache';

/** The number of wrong passwords per user and address before throttling starts. */
const freeFailures = 5;
const delayMsMax = 60_000;
const perAddressMax = 50;
const windowMs = 60_000;
/** Bounds the memory that an attacker with many addresses can consume. */
const cachedMax = 10_000;

interface Attempts {
  failures: number;
  /** The monotonic time until which attempts are rejected without checking the password. */
  blockedUntilMs: number;
  tail: Promise<unknown>;
}

/**
 * Protects against brute-force password guessing. After five wrong passwords for one user from one
 * address, each further failure blocks that pair with exponential backoff, from one second up to a
 * minute. An address is blocked after fifty failures within a minute.
 *
 * Attempts of one pair are serialized, so parallel guesses gain nothing. Other addresses are unaffected,
 * so an attacker cannot lock a user out.
 */
export class LoginThrottle {
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  readonly #attempts = new LRUCache<string, Attempts>({ max: cachedMax });
  readonly #addresses = new LRUCache<string, { failures: number; sinceMs: number }>({
    max: cachedMax,
  });

  constructor(clock: Pick<Clock, 'monotonicMs'>) {
    this.#clock = clock;
  }

  /**
   * Runs one login attempt. `check` resolves to undefined if the password is wrong.
   *
   * @throws TOO_MANY_REQUESTS if the user and address, or the address alone, is blocked.
   */
  async attempt<Result>(
    who: { readonly address: string; readonly user: string },
    check: () => Promise<Result | undefined>,
  ): Promise<Result | undefined> {
    const attempts = this.#attemptsOf(`${who.address} ${who.user}`);
    const turn = attempts.tail.then(async () => {
      this.#mustBeFree(attempts, who.address);
      const result = await check();
      if (result === undefined) this.#failed(attempts, who.address);
      else attempts.failures = 0;
      return result;
    });
    attempts.tail = turn.catch(() => undefined);
    return turn;
  }

  #attemptsOf(name: string): Attempts {
    const known = this.#attempts.get(name);
    if (known !== undefined) return known;
    const attempts = { failures: 0, blockedUntilMs: 0, tail: Promise.resolve() };
    this.#attempts.set(name, attempts);
    return attempts;
  }

  #mustBeFree({ blockedUntilMs }: Attempts, address: string): void {
    const now = this.#clock.monotonicMs();
    if (blockedUntilMs > now) throw blocked(blockedUntilMs - now);
    const recent = this.#addresses.get(address);
    if (recent === undefined || recent.failures < perAddressMax) return;
    const leftMs = recent.sinceMs + windowMs - now;
    if (leftMs > 0) throw blocked(leftMs);
    this.#addresses.delete(address);
  }

  #failed(attempts: Attempts, address: string): void {
    const now = this.#clock.monotonicMs();
    const beyond = ++attempts.failures - freeFailures;
    if (beyond > 0) {
      attempts.blockedUntilMs = now + Math.min(delayMsMax, 1000 * 2 ** Math.min(beyond - 1, 10));
    }
    const recent = this.#addresses.get(address);
    if (recent === undefined || now - recent.sinceMs > windowMs) {
      this.#addresses.set(address, { failures: 1, sinceMs: now });
    } else recent.failures++;
  }
}

function blocked(waitMs: number): Error {
  return themisError('TOO_MANY_REQUESTS', {
    message: `too many wrong passwords; try again in ${Math.ceil(waitMs / 1000)} s`,
    details: { limit: 'wrong passwords' },
    retryAfterMs: Math.ceil(waitMs),
  });
}
