import { isThemisError, type Awaitable } from '@themisdb/base';
import { assert } from '@themisdb/base/shared-state';
import type { CollectionInfo } from '@themisdb/catalog';
import { LeasedSequences } from '@themisdb/coordinator';
import { retryError } from '@themisdb/protocol';
import type { IndexOwner, SequencePosition, SequenceWaiter } from '@themisdb/storage';
import type { Services } from '../../requests/services.ts';
import {
  loanMs,
  type ArgumentOf,
  type OwnerRequest,
  type ResultOf,
  type SentPosition,
  type SentWaiter,
} from './owner-requests.ts';
import type { OwnerIds } from './shared-ids.ts';

/** The process that has sent a request. The signal aborts if it ends before the response. */
interface Asker {
  readonly process: number;
  readonly signal: AbortSignal;
}

type Handlers = {
  readonly [Name in OwnerRequest]: (
    argument: ArgumentOf<Name>,
    asker: Asker,
  ) => Awaitable<ResultOf<Name>>;
};

type Outcome = ArgumentOf<'endLogin'>['outcome'];

/** Serves the `OwnerServices` of the session processes. */
export class OwnerDesk {
  readonly #services: Services;
  readonly #sequences: LeasedSequences;
  readonly #ids: OwnerIds;
  /** The logins whose passwords are being checked, by ticket. */
  readonly #logins = new Map<number, { readonly process: number; end(outcome: Outcome): void }>();
  /** The blocks of sequence values that are in use, by ticket. */
  readonly #loans = new Map<
    number,
    { readonly process: number; end(unused: readonly bigint[]): void }
  >();
  #lastTicket = 0;

  constructor(services: Services, ids: OwnerIds) {
    const { sequences } = services.data.coordinator;
    assert(sequences instanceof LeasedSequences, 'the owner leases the values of sequences');
    this.#services = services;
    this.#sequences = sequences;
    this.#ids = ids;
  }

  answer(request: unknown, asker: Asker): Awaitable<unknown> {
    const [name, argument] = request as [OwnerRequest, never];
    return this.#handlers[name](argument, asker);
  }

  /** Ends the logins that a process had begun, its loans, and its transaction ids once its last commits have settled. */
  endAllOf(ended: number, committing: Promise<void>): void {
    const ids = this.#ids.postedBy(ended);
    void committing.then(() => this.#ids.endAll(ids));
    for (const { process, end } of this.#logins.values()) if (process === ended) end('undecided');
    for (const [loan, { process }] of this.#loans) if (process === ended) this.#endLoan(loan, []);
  }

  readonly #handlers: Handlers = {
    drawValues: async ({ id, count, waiter }, asker) =>
      count === 1
        ? { values: await this.#draw(id, 1, waiterOf(waiter, asker)) }
        : await this.#lend(id, count, waiterOf(waiter, asker, count), asker),
    endLoan: ({ loan, unused }) => this.#endLoan(loan, unused.map(BigInt)),
    setSequence: ({ id, position: { next, isCalled }, waiter }, asker) =>
      this.#sequences.set(
        this.#sequence(id),
        { next: BigInt(next), isCalled },
        waiterOf(waiter, asker),
      ),
    sequencePosition: async (id) => sent(await this.#sequences.position(this.#sequence(id))),
    reclaimSequence: async (id) => {
      const sequence = this.#services.data.store.catalog().byId(id);
      const position = sequence && (await this.#sequences.reclaim(sequence));
      return position === undefined ? null : sent(position);
    },
    releaseSequences: () => this.#sequences.release(),
    endIds: (ids) => this.#ids.endAll(ids.map(BigInt)),
    recoverSchema: (cancelled) => this.#services.data.store.recoverSchema(cancelled),
    loadColumn: ({ shard, index, name }) => this.#indexesOf(shard).loadColumn(index, name),
    reportDamage: ({ shard, index, what }) => this.#indexesOf(shard).reportDamage(index, what),
    recordEvent: ({ event, details }) => this.#services.audit.record(event, details),
    countEvent: ({ event, details }) => this.#services.audit.count(event, details),
    beginLogin: (who, asker) => this.#beginLogin(who, asker),
    endLogin: ({ ticket, outcome }) => this.#logins.get(ticket)?.end(outcome),
    countRequest: (user) => {
      const { requestLimit, env } = this.#services;
      requestLimit?.count(user, env.clock.monotonicMs());
    },
  };

  async #lend(
    id: number,
    count: number,
    waiter: SequenceWaiter,
    { process }: Asker,
  ): Promise<ResultOf<'drawValues'>> {
    const loan = ++this.#lastTicket;
    this.#loans.set(loan, { process, end: this.#sequences.lend(this.#sequence(id), loanMs) });
    try {
      return { values: await this.#draw(id, count, waiter), loan };
    } catch (error) {
      this.#endLoan(loan, []);
      throw error;
    }
  }

  #endLoan(loan: number, unused: readonly bigint[]): void {
    this.#loans.get(loan)?.end(unused);
    this.#loans.delete(loan);
  }

  async #draw(id: number, count: number, waiter: SequenceWaiter): Promise<string[]> {
    const values: string[] = [];
    try {
      while (values.length < count) {
        const drawing = this.#sequences.next(this.#sequence(id), waiter);
        values.push(String(drawing instanceof Promise ? await drawing : drawing));
      }
    } catch (error) {
      // The statement may need no more than these. Otherwise, its next request gets the error.
      if (values.length === 0 || !isThemisError(error)) throw error;
    }
    return values;
  }

  #sequence(id: number): CollectionInfo {
    const sequence = this.#services.data.store.catalog().byId(id);
    if (sequence !== undefined) return sequence;
    throw retryError(
      'stale catalog',
      'a sequence was changed during the transaction; run it again',
    );
  }

  #indexesOf(shard: number): IndexOwner {
    return this.#services.data.shards.get(shard)!.store.context.searchIndexes.forMirrors;
  }

  #beginLogin(
    who: ArgumentOf<'beginLogin'>,
    { process, signal }: Asker,
  ): Promise<ResultOf<'beginLogin'>> {
    return new Promise((admit, refuse) => {
      const check = async (rank: number): Promise<true | undefined> => {
        signal.throwIfAborted();
        const ticket = ++this.#lastTicket;
        admit({ ticket, rank });
        const outcome = await new Promise<Outcome>((end) =>
          this.#logins.set(ticket, { process, end }),
        );
        this.#logins.delete(ticket);
        if (outcome === 'undecided') throw new Error('the password was not checked');
        return outcome === 'right' || undefined;
      };
      this.#services.loginThrottle.attempt(who, check).catch(refuse);
    });
  }
}

function waiterOf(
  { session, timeoutMs }: SentWaiter,
  { signal }: Asker,
  draws = 1,
): SequenceWaiter {
  return {
    lockSession: () => session,
    lockWait: () => ({ signal, timeoutMs: timeoutMs ?? undefined }),
    wait: (renewal) => renewal,
    expectedDraws: () => draws,
  };
}

function sent({ next, isCalled }: SequencePosition): SentPosition {
  return { next: String(next), isCalled };
}
