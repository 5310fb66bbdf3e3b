/** The user and credential to which a lease is charged. */
export interface Holder {
  readonly user: string;
  /** One of the user's credentials, such as an API key, or one of the people who share the user. */
  readonly credential: string;
  /** Set for such a person, who takes turns with others as a user does. */
  readonly person?: string | undefined;
}

/**
 * A limited resource that callers share, such as bytes of memory or slots for cursors.
 *
 * Fairness follows the dynamic threshold rule of Choudhury and Hahne (1998): each consumer may hold a
 * fixed multiple of the amount that is still free. A single consumer can thus use much of an idle
 * resource, but heavy consumers always leave room for a light one.
 *
 * The rule applies to each lease, each credential and each user. For example, if `share` is 0.5 and
 * there is no other load, one API key can take half of the total. All keys of its user together can take
 * three quarters, so that one busy key does not lock out the others.
 *
 * @example
 * const slots = new Quota(1000);
 * const lease = slots.lease({ user: 'anna', credential: keyId });
 * if (!lease.tryCharge(1)) throw tooMany();
 * lease.close();
 */
export class Quota {
  readonly max: number;
  /** The most that one lease can hold, even if it is the only one. */
  readonly leaseMax: number;
  /** Only leases may use it. */
  readonly ledger: Ledger;

  /** @param share The fraction of `max` that one credential may hold, between 0 and 1 exclusive. */
  constructor(max: number, share = 0.5) {
    this.max = max;
    this.leaseMax = Math.floor(max * share);
    this.ledger = {
      free: max,
      ratio: share / (1 - share),
      users: new Tally(),
      credentials: new Tally(),
    };
  }

  get used(): number {
    return this.max - this.ledger.free;
  }

  /** Returns an empty lease. Without a holder, the per-credential and per-user limits do not apply. */
  lease(holder?: Holder): Lease {
    return new Lease(this, holder);
  }
}

interface Ledger {
  free: number;
  /** A lease or credential may hold this multiple of `free`. */
  readonly ratio: number;
  readonly users: Tally;
  readonly credentials: Tally;
}

/** The amount of a quota that one consumer holds. Working memory is held by an `Account`. */
export class Lease {
  readonly quota: Quota;
  readonly #ledger: Ledger;
  readonly #holder: Holder | undefined;
  #used = 0;
  #peak = 0;
  #isClosed = false;

  constructor(quota: Quota, holder: Holder | undefined) {
    this.quota = quota;
    this.#ledger = quota.ledger;
    this.#holder = holder;
  }

  get used(): number {
    return this.#used;
  }

  get peak(): number {
    return this.#peak;
  }

  get isClosed(): boolean {
    return this.#isClosed;
  }

  /** Whether the quota's total is exceeded, or the share of this lease, its credential or its user. */
  get isOverdrawn(): boolean {
    const { free, ratio, users, credentials } = this.#ledger;
    // The extra 1 allows a consumer that holds nothing else to take the last slot.
    if (free < 0 || this.#used > ratio * free + 1) return true;
    const holder = this.#holder;
    if (holder === undefined) return false;
    return (
      credentials.of(holder.credential) > ratio * free + 1 ||
      users.of(holder.user) > (2 * ratio + 1) * free + 1
    );
  }

  /** The amount that can be added before the lease is overdrawn. It is negative if it already is. */
  get room(): number {
    const { free, ratio, users, credentials } = this.#ledger;
    const left = (held: number, multiple: number): number =>
      (multiple * free - held) / (multiple + 1);
    const holder = this.#holder;
    if (holder === undefined) return left(this.#used, ratio);
    return Math.min(
      left(credentials.of(holder.credential), ratio),
      left(users.of(holder.user), 2 * ratio + 1),
    );
  }

  /** Whether waiting for other leases could help a consumer that holds `held` in all, and wants `more` on this lease. */
  mayFitLater(more: number, held: number = this.#used): boolean {
    const { used, leaseMax } = this.quota;
    // If the consumer holds nearly all that is in use, little would be gained.
    return this.#used + more <= leaseMax && used - held >= held / 8;
  }

  /** Adds an amount without checking it. A negative amount is released. A closed lease ignores the call. */
  add(amount: number): void {
    if (amount === 0 || this.#isClosed) return;
    this.#used += amount;
    if (this.#used > this.#peak) this.#peak = this.#used;
    this.take(amount);
  }

  /** Takes an amount that was added from the quota. */
  protected take(amount: number): void {
    this.#ledger.free -= amount;
    if (this.#holder === undefined) return;
    this.#ledger.users.add(this.#holder.user, amount);
    this.#ledger.credentials.add(this.#holder.credential, amount);
  }

  /** Adds an amount if it fits. */
  tryCharge(amount: number): boolean {
    this.add(amount);
    if (!this.isOverdrawn) return true;
    this.add(-amount);
    return false;
  }

  /** Releases everything. May be called repeatedly. */
  close(): void {
    this.add(-this.#used);
    this.#isClosed = true;
  }
}

/**
 * The amount held by each user or credential. Entries at zero are removed in bulk rather than at once,
 * because most are needed again by the next request.
 */
class Tally {
  readonly #amounts = new Map<string, number>();
  #sweepSize = 1024;

  of(name: string): number {
    return this.#amounts.get(name) ?? 0;
  }

  add(name: string, amount: number): void {
    this.#amounts.set(name, this.of(name) + amount);
    if (this.#amounts.size < this.#sweepSize) return;
    for (const [other, held] of this.#amounts) if (held < 1) this.#amounts.delete(other);
    this.#sweepSize = Math.max(1024, 2 * this.#amounts.size);
  }
}
