import type { Clock } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';
import { LRUCache } from 'lru-cache';
import { tooManyLogins } from './password-hash.ts';

/** The number of wrong passwords per user and address before throttling starts. */
const freeFailures = 5;
const delayMsMax = 60_000;
const perAddressMax = 50;
const windowMs = 60_000;
/**
 * The maximum number of tracked entries, which bounds the memory that an attacker with many addresses
 * can consume.
 */
const cachedMax = 10_000;

/** The maximum number of queued login attempts per address. */
const waitingMax = 100;

interface Attempts {
  failures: number;
  /** Whether the latest attempt had the right password. */
  hasSucceeded: boolean;
  /** The monotonic time until which attempts are rejected without checking the password. */
  blockedUntilMs: number;
}

interface Queue {
  length: number;
  tail: Promise<unknown>;
}

/**
 * Protects against brute-force password guessing. After five wrong passwords for one user from one
 * address, each further failure blocks that pair with exponential backoff, from one second up to a
 * minute. An address is blocked after fifty failures within a minute.
 *
 * The attempts of one address are serialized, so parallel guesses gain nothing, and an address takes only
 * one place in the queue of password checks. Other addresses are unaffected, so an attacker cannot lock a
 * user out. An IPv6 network of 64 bits counts as one address.
 */
export class LoginThrottle {
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  readonly #attempts = new LRUCache<string, Attempts>({ max: cachedMax });
  readonly #addresses = new LRUCache<string, { failures: number; sinceMs: number }>({
    max: cachedMax,
  });
  readonly #queues = new Map<string, Queue>();

  constructor(clock: Pick<Clock, 'monotonicMs'>) {
    this.#clock = clock;
  }

  /**
   * Runs one login attempt. `check` resolves to undefined if the password is wrong. It receives the
   * attempt's rank in the queue of password checks (see `#rankOf`).

   *
   * @throws TOO_MANY_REQUESTS if the user and address, or the address alone, is blocked.
   */
  async attempt<Result>(
    who: { readonly address: string; readonly user: string },
    check: (rank: number) => Promise<Result | undefined>,
  ): Promise<Result | undefined> {
    const address = networkOf(who.address);
    const queue = this.#queues.get(address) ?? { length: 0, tail: Promise.resolve() };
    if (queue.length >= waitingMax) throw tooManyLogins(waitingMax);
    queue.length++;
    this.#queues.set(address, queue);
    const turn = queue.tail.then(async () => {
      const attempts = this.#attemptsOf(`${address} ${who.user}`);
      this.#mustBeFree(attempts, address);
      const result = await check(this.#rankOf(attempts, address));
      attempts.hasSucceeded = result !== undefined;

      if (result === undefined) this.#failed(attempts, address);
      else attempts.failures = 0;
      return result;
    });
    queue.tail = turn.catch(() => undefined);
    try {
      return await turn;
    } finally {
      if (--queue.length === 0) this.#queues.delete(address);
    }
  }

  /**
   * Lets honest logins overtake a flood from many addresses. A user who last logged in successfully from
   * this address has rank 0. The rank of any other attempt rises with the recent failures of its address
   * and with the attempts that are queued behind it.
   */
  #rankOf({ hasSucceeded }: Attempts, address: string): number {
    if (hasSucceeded) return 0;
    return this.#queues.get(address)!.length + (this.#addresses.get(address)?.failures ?? 0);
  }

  #attemptsOf(name: string): Attempts {
    const known = this.#attempts.get(name);
    if (known !== undefined) return known;
    const attempts = { failures: 0, hasSucceeded: false, blockedUntilMs: 0 };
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

/** Reduces an IPv6 address to its first 64 bits, because a client can choose the remaining bits freely. */
function networkOf(address: string): string {
  if (!address.includes(':') || address.includes('.')) return address;
  const [head = [], tail = []] = address.split('::').map((half) => half.split(':').filter(Boolean));
  const zeros = Array.from({ length: 8 - head.length - tail.length }, () => '0');
  return [...head, ...zeros, ...tail].slice(0, 4).join(':');
}

function blocked(waitMs: number): Error {
  return themisError('TOO_MANY_REQUESTS', {
    message: `too many wrong passwords; try again in ${Math.ceil(waitMs / 1000)} s`,
    details: { limit: 'wrong passwords' },
    retryAfterMs: Math.ceil(waitMs),
  });
}
