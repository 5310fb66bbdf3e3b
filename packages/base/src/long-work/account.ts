import { Lease, type Holder, type Quota } from '../quota.ts';

/** What an account holds memory for. `@themisdb/protocol` defines the kinds, because it has the errors. */
export interface AccountKind {
  /** For messages, such as "the transaction". */
  readonly name: string;
  /** The account can always hold this much. */
  readonly guaranteedBytes?: number;
  /** Returns the error for a charge that does not fit. @param what The plural name of what the bytes are for. */
  refusal(account: Account, bytes: number, what?: string): Error;
}

/** A request or a session. It may create its account only when that is asked for. */
export interface AccountOwner {
  readonly memory?: Account | undefined;
}

/** A smaller account is never named as the cause of a refusal. */
const largeBytes = 64 * 1024;

/**
 * The working memory that one part of a request or a session holds, such as its body, its transaction or a statement.
 *
 * The quota admits each account by its rule of fairness. The accounts under one root are also added up, so that a refusal
 * can tell their memory from that of other requests. An account can outlive its parent, as a cursor outlives its request.
 */
export class Account extends Lease {
  readonly kind: AccountKind;
  readonly #root: Account;
  /** The remaining fields are used only in a root. */
  #totalBytes = 0;
  #large: Set<Account> | undefined;

  constructor(quota: Quota, kind: AccountKind, holder: Holder | undefined, parent?: Account) {
    super(quota, holder);
    this.kind = kind;
    this.#root = parent === undefined ? this : parent.#root;
  }

  /** The bytes of all accounts under the same root. */
  get totalBytes(): number {
    return this.#root.#totalBytes;
  }

  /** Returns the largest account under the same root, if this one had `moreBytes` more. */
  largestWith(moreBytes: number): Account {
    const [largest] = [...(this.#root.#large ?? [])].sort((a, b) => b.used - a.used);
    return largest !== undefined && largest.used > this.used + moreBytes ? largest : this;
  }

  /**
   * A negative amount is released.
   * @throws The refusal of its kind, without charging anything.
   */
  charge(bytes: number, what?: string): void {
    if (bytes <= 0 || this.used + bytes <= (this.kind.guaranteedBytes ?? 0)) this.add(bytes);
    else if (!super.tryCharge(bytes)) throw this.refusal(bytes, what);
  }

  /** Charges or releases the difference to what the account holds. */
  resize(bytes: number): void {
    this.charge(bytes - this.used);
  }

  /** Releases everything, or the given part of it. */
  release(bytes: number = this.used): void {
    this.add(-bytes);
  }

  protected refusal(bytes: number, what?: string): Error {
    return this.kind.refusal(this, bytes, what);
  }

  protected override take(amount: number): void {
    super.take(amount);
    const root = this.#root;
    const { used } = this;
    const before = used - amount;
    root.#totalBytes += amount;
    if (before < largeBytes && used >= largeBytes) (root.#large ??= new Set()).add(this);
    else if (before >= largeBytes && used < largeBytes) root.#large?.delete(this);
  }
}
