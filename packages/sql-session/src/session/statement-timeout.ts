import type { TimerHandle, Timers } from '@themisdb/base';
import { sqlError } from '@themisdb/sql';
import type { SqlSettings } from '../settings/settings.ts';
import type { TransactionBlock } from '../statement/transaction-block.ts';

interface TimedSession {
  readonly parameters: SqlSettings;
  readonly block: TransactionBlock;
  cancel(reason: Error): void;
}

const tokenHint =
  'The limits for the holder of a token are the server settings limits.tokenStatementMs and limits.tokenTransactionMs.';

export function statementTimedOut(isTokenLimit: boolean): Error {
  const facts = isTokenLimit ? { hint: tokenHint } : undefined;
  return sqlError('57014', 'canceling statement due to statement timeout', facts);
}

/** Cancels the running statement of a session after its `statement_timeout`, or at the limits of a token's holder. */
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
    const { parameters, block } = this.#session;
    const ownMs = parameters.common.statementTimeoutMs ?? Infinity;
    const timeoutMs = Math.min(ownMs, block.statementMsMax);
    this.#timer?.cancel();
    if (timeoutMs < Infinity)
      this.#timer = this.#timers.after(timeoutMs, () =>
        this.#session.cancel(statementTimedOut(timeoutMs < ownMs)),
      );
  }

  stop(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
  }
}
