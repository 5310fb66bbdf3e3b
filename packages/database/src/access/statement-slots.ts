/**
 * Limits the statements that one person runs on a node at the same time, if the credential is that of a browser. The
 * others wait in the order of their arrival, or are refused.
 *
 * A statement takes its slot on the node that runs it, and the statements of its stored code need none. A transaction that
 * holds locks keeps the slot between its statements, as it would keep a connection of a pool.
 *
 * Invariants:
 * S1. The holder of a slot never waits for another one.
 * S2. A client's transaction that holds locks never waits for a slot, because the statements in all slots may be waiting for that lock.
 * S3. A transaction keeps a slot only while it is open. That is read from its state, so no way of ending it can leak a slot.
 */
import { unlessAborted, type TimerHandle, type Timers } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';
import type { Transaction } from '@themisdb/storage';
import type { TokenLimits } from './browsers.ts';
import { callerNameOf, type Owner } from './principal.ts';

export const waitingStatementsMax = 1000;
/** The interval at which transactions are checked for having ended without a statement, as by a timeout. */
const sweepMs = 50;

type SlotLimits = Pick<TokenLimits, 'tokenConcurrencyMax' | 'tokenStatementMs'>;
type SlotTransaction = Pick<Transaction, 'state' | 'locks'>;

/** The sender of one statement at a time: a request or a connection. */
export interface SlotUser extends Owner {
  /** The client's open transaction, without the checks of permissions. */
  readonly openTransaction: SlotTransaction | undefined;
}

export class StatementSlots {
  readonly #timers: Pick<Timers, 'after'>;
  readonly #limitsOf: (owner: Owner) => SlotLimits | undefined;
  readonly #people = new Map<string, PersonSlots>();

  /** @param limitsOf Returns undefined for a caller who needs no slot. */
  constructor(timers: Pick<Timers, 'after'>, limitsOf: (owner: Owner) => SlotLimits | undefined) {
    this.#timers = timers;
    this.#limitsOf = limitsOf;
  }

  /** The slots that are taken, by all people together. */
  get taken(): number {
    return [...this.#people.values()].reduce((sum, { taken }) => sum + taken, 0);
  }

  /**
   * Takes a slot, unless `user` has one. Returns a promise only if it has to wait. Call `leave` even after an error.
   *
   * @param waiter Its signal ends the wait.
   * @param hasBegun Whether the statement continues after a `leave`. It is then never refused.
   * @throws TOO_MANY_REQUESTS
   */
  enter(
    user: SlotUser,
    waiter: { readonly signal: AbortSignal },
    hasBegun: boolean = false,
  ): Promise<void> | undefined {
    const limits = this.#limitsOf(user);
    if (limits === undefined) return undefined;
    const name = callerNameOf(user.principal);
    const person = this.#people.get(name) ?? this.#add(name, limits);
    if (person.tryEnter(user)) return undefined;
    if (!hasBegun && person.waiting >= waitingStatementsMax) throw tooManyStatements(name, limits);
    return this.#wait(person, user, waiter.signal, hasBegun ? undefined : limits);
  }

  #add(name: string, limits: SlotLimits): PersonSlots {
    const person = new PersonSlots(this.#timers, limits, () => this.#people.delete(name));
    this.#people.set(name, person);
    return person;
  }

  async #wait(
    person: PersonSlots,
    user: SlotUser,
    signal: AbortSignal,
    limits: SlotLimits | undefined,
  ): Promise<void> {
    let timer: TimerHandle | undefined;
    const entering = new Promise<void>((resolve, reject) => {
      person.enqueue(user, resolve);
      if (limits === undefined) return;
      // The rest of the request's time is left for the statement.
      timer = this.#timers.after(limits.tokenStatementMs / 2, () =>
        reject(tooManyStatements(callerNameOf(user.principal), limits)),
      );
    });
    try {
      await unlessAborted(entering, signal);
    } finally {
      timer?.cancel();
    }
  }

  /** Frees the slot of `user`, or its place in the queue, if it has one. */
  leave(user: SlotUser): void {
    if (this.#people.size > 0) this.#people.get(callerNameOf(user.principal))?.leave(user);
  }
}

class PersonSlots {
  readonly #timers: Pick<Timers, 'after'>;
  readonly #limits: SlotLimits;
  readonly #onUnused: () => void;
  readonly #running = new Set<SlotUser>();
  /** The transactions that keep a slot between two statements. */
  readonly #keeping = new Set<SlotTransaction>();
  readonly #waiting = new Map<SlotUser, () => void>();
  #sweep: TimerHandle | undefined;

  constructor(timers: Pick<Timers, 'after'>, limits: SlotLimits, onUnused: () => void) {
    this.#timers = timers;
    this.#limits = limits;
    this.#onUnused = onUnused;
  }

  get taken(): number {
    return this.#running.size + this.#keeping.size;
  }

  get waiting(): number {
    return this.#waiting.size;
  }

  /** A free slot goes to a waiter at once, so this never overtakes one. */
  tryEnter(user: SlotUser): boolean {
    if (this.#running.has(user)) return true;
    const transaction = this.#keeping.size === 0 ? undefined : user.openTransaction;
    const hasKept = transaction !== undefined && this.#keeping.delete(transaction);
    if (!hasKept && this.taken >= this.#limits.tokenConcurrencyMax) return false;
    this.#running.add(user);
    return true;
  }

  enqueue(user: SlotUser, proceed: () => void): void {
    this.#waiting.set(user, proceed);
  }

  leave(user: SlotUser): void {
    this.#waiting.delete(user);
    const transaction = this.#running.delete(user) ? user.openTransaction : undefined;
    if (transaction?.locks !== undefined) this.#keeping.add(transaction);
    this.#advance();
  }

  readonly #advance = (): void => {
    for (const transaction of this.#keeping)
      if (transaction.state !== 'open') this.#keeping.delete(transaction);
    for (const [user, proceed] of this.#waiting)
      if (this.tryEnter(user)) {
        this.#waiting.delete(user);
        proceed();
      } else if (this.#keeping.size === 0) break;
    this.#sweep?.cancel();
    this.#sweep = this.#keeping.size > 0 ? this.#timers.after(sweepMs, this.#advance) : undefined;
    if (this.taken === 0) this.#onUnused();
  };
}

function tooManyStatements(name: string, { tokenConcurrencyMax: max }: SlotLimits): Error {
  return themisError('TOO_MANY_REQUESTS', {
    message: `${name} already has ${max} running statements or SQL transactions (setting limits.tokenConcurrencyMax); send fewer at a time`,
    details: { limit: 'tokenConcurrency', max },
    retryAfterMs: 1000,
  });
}
