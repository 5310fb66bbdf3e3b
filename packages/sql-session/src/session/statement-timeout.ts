import type { TimerHandle, Timers } from '@themisdb/base';
import { sqlError } from '@themisdb/sql';
import type { SqlSettings } from '../settings/settings.ts';

interface TimedSession {
  readonly parameters: SqlSettings;
  cancel(reason: Error): void;
}

/** Cancels the running statement of a session after its `statement_timeout`. */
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
    const timeoutMs = this.#session.parameters.timeoutMs('statement_timeout');
    this.#timer?.cancel();
    if (timeoutMs !== undefined)
      this.#timer = this.#timers.after(timeoutMs, () =>
        this.#session.cancel(sqlError('57014', 'canceling statement due to statement timeout')),
      );
  }

  stop(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
  }
}
