import type { Awaitable } from '@themisdb/base';
import type { IndexOwner } from '@themisdb/storage';
import type { Services } from '../../requests/services.ts';
import type { ArgumentOf, OwnerRequest, ResultOf } from './owner-requests.ts';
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
  readonly #ids: OwnerIds;
  /** The logins whose passwords are being checked, by ticket. */
  readonly #logins = new Map<number, { readonly process: number; end(outcome: Outcome): void }>();
  #lastTicket = 0;

  constructor(services: Services, ids: OwnerIds) {
    this.#services = services;
    this.#ids = ids;
  }

  answer(request: unknown, asker: Asker): Awaitable<unknown> {
    const [name, argument] = request as [OwnerRequest, never];
    return this.#handlers[name](argument, asker);
  }

  /** Ends the logins that a process had begun, and its transaction ids once its last commits have settled. */
  endAllOf(ended: number, committing: Promise<void>): void {
    const ids = this.#ids.postedBy(ended);
    void committing.then(() => this.#ids.endAll(ids));
    for (const { process, end } of this.#logins.values()) if (process === ended) end('undecided');
  }

  readonly #handlers: Handlers = {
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
