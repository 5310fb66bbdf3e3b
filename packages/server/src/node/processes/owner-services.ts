import type { AuditTrail, LoginThrottle, RequestLimit } from '@themisdb/auth';
import { hasCode, type Env } from '@themisdb/base';
import { assert } from '@themisdb/base/shared-state';
import type { OwnerLink } from '@themisdb/cluster';
import type { IndexOwner } from '@themisdb/storage';
import type { ArgumentOf, OwnerRequest, ResultOf } from './owner-requests.ts';

/** The services that a session process leaves to its owner. `OwnerDesk` is the other end. */
export class OwnerServices {
  /** The node has one hash chain. Its routes are served by the owner. */
  readonly audit: AuditTrail = {
    record: (event, details) => this.ask('recordEvent', { event, details }),
    count: (event, details) => this.tell('countEvent', { event, details }),
    close: () => Promise.resolve(),
    read: onlyInOwner,
    get head() {
      return onlyInOwner();
    },
    get openedMs() {
      return onlyInOwner();
    },
  };

  readonly loginThrottle: Pick<LoginThrottle, 'attempt'> = {
    attempt: async (who, check) => {
      const { ticket, rank } = await this.ask('beginLogin', who);
      let outcome: ArgumentOf<'endLogin'>['outcome'] = 'undecided';
      try {
        const result = await check(rank);
        outcome = result === undefined ? 'wrong' : 'right';
        return result;
      } finally {
        this.tell('endLogin', { ticket, outcome });
      }
    },
  };

  /** A request does not wait for the count. The user is refused once the owner has reported an excess. */
  readonly requestLimit: RequestLimit = {
    count: (user, nowMs) => {
      const refused = this.#refused.get(user);
      if (refused !== undefined && nowMs < refused.untilMs) throw refused.error;
      this.ask('countRequest', user).catch((error: unknown) => this.#noteExcess(user, error));
    },
  };

  readonly #link: OwnerLink;
  readonly #env: Pick<Env, 'clock' | 'timers'>;
  readonly #refused = new Map<string, { readonly error: Error; readonly untilMs: number }>();

  constructor(link: OwnerLink, env: Pick<Env, 'clock' | 'timers'>) {
    this.#link = link;
    this.#env = env;
  }

  get counts(): OwnerLink['counts'] {
    return this.#link.counts;
  }

  indexesOf(shard: number): IndexOwner {
    return {
      loadColumn: (index, name) => this.ask('loadColumn', { shard, index, name }),
      reportDamage: (index, what) => this.tell('reportDamage', { shard, index, what }),
    };
  }

  ask<Name extends OwnerRequest>(name: Name, argument: ArgumentOf<Name>): Promise<ResultOf<Name>> {
    return this.#link.ask([name, argument]) as Promise<ResultOf<Name>>;
  }

  /** For requests that fail only if the owner has ended, which ends this process too. */
  tell<Name extends OwnerRequest>(name: Name, argument: ArgumentOf<Name>): void {
    this.ask(name, argument).catch(() => undefined);
  }

  #noteExcess(user: string, error: unknown): void {
    if (!hasCode(error, 'TOO_MANY_REQUESTS') || this.#refused.has(user)) return;
    const { clock, timers } = this.#env;
    const leftMs = error.retryAfterMs ?? 0;
    this.#refused.set(user, { error, untilMs: clock.monotonicMs() + leftMs });
    timers.after(leftMs, () => this.#refused.delete(user));
  }
}

function onlyInOwner(): never {
  assert(false, 'only the owner reads the audit log');
}
