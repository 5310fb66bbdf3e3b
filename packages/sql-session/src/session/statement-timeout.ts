import type { TimerHandle, Timers } from '@themisdb/base';
import { limitsOf } from '@themisdb/catalog';
import type { Session } from '@themisdb/database';
import { sqlError } from '@themisdb/sql';
import type { SqlSettings } from '../settings/settings.ts';
import type { TransactionBlock } from '../statement/transaction-block.ts';

interface TimedSession {
  readonly parameters: SqlSettings;
  readonly block: TransactionBlock;
  readonly access: Session;
  cancel(reason: Error): void;
}

const hints = {
  session: undefined,
  token:
    'The limits for the holder of a token are the server settings limits.tokenStatementMs and limits.tokenTransactionMs.',
  database:
    'The limit is the runtime_limit of the database, which only an administrator can raise.',
};

export function statementTimedOut(limit: keyof typeof hints): Error {
  return sqlError('57014', 'canceling statement due to statement timeout', { hint: hints[limit] });
}

/** Cancels the running statement of a session after its `statement_timeout`, or at the limits of its database or of a token's holder. */
export class StatementTimeout {
  readonly #timers: Pick<Timers, 'after'>;
  readonly #session: TimedSession;
  #timer: TimerHandle | undefined;

  constructor(timers: Pick<Timers, 'after'>, session: TimedSession) {
    this.#timers = timers;
    this.#session = session;
  }

  get isRunning(): boolean {
    return this.#timer !== undefined;
  }

  /** Each statement of a script has its own timeout. */
  restart(): void {
    const { parameters, block, access } = this.#session;
    const ownMs = parameters.common.statementTimeoutMs ?? Infinity;
    const databaseMs =
      limitsOf(access.database.store.catalog(), access.namespace)?.runtimeMsMax ?? Infinity;
    const timeoutMs = Math.min(ownMs, databaseMs, block.statementMsMax);
    const limit = timeoutMs === ownMs ? 'session' : timeoutMs === databaseMs ? 'database' : 'token';
    this.#timer?.cancel();
    if (timeoutMs < Infinity)
      this.#timer = this.#timers.after(timeoutMs, () =>
        this.#session.cancel(statementTimedOut(limit)),
      );
  }

  stop(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
  }
}
